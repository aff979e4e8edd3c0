// SPDX-License-Identifier: Apache-2.0
// Which buttons a user gets. The daemon makes the decision (src/ops/framework/access.h).

import {session} from "./settings.js";

/**
 * @typedef {object} Token An entry of /api/tokens.
 * @property {string} Name
 * @property {string} Role
 * @property {{ClusterId: number, ClusterAlias: string}[]} Clusters
 * @property {string} CreatedBy
 * @property {string} Created
 * @property {string} Expires Empty if the token never expires.
 * @property {boolean} Expired
 */

/** @type {number | undefined} */
let shownCluster;

/** @returns {?Token} */
export const ownToken = () => session.Token;

/** @param {number | undefined} id The cluster of the page, if it has one. */
export function setShownCluster(id) {
	shownCluster = id;
}

/** @param {number | undefined} cluster Its id; undefined if it is unknown. */
export function mayOperate(cluster = shownCluster) {
	const limit = ownToken()?.Clusters ?? [];
	return session.Authorized &&
		(limit.length === 0 || cluster === undefined ||
			limit.some((c) => c.ClusterId === cluster));
}

/** @param {number | undefined} cluster */
export function mayAdminister(cluster = shownCluster) {
	return mayOperate(cluster) && (ownToken()?.Role ?? "admin") === "admin";
}

export function isFleetAdmin() {
	return mayAdminister() && !ownToken()?.Clusters.length;
}
