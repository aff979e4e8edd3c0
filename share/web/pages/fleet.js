// SPDX-License-Identifier: Apache-2.0
// The data of the dashboard. In a large fleet, only the clusters that have
// changed are requested again.

import {details, get, maybe} from "../base/api.js";
import * as live from "../base/live.js";
import {statusDigest} from "../recovery/status.js";

/**
 * @typedef {import("../recovery/status.js").Status & {Successor: string}} Status
 * @typedef {object} Cluster The answers of the API about one cluster.
 * @property {any} info
 * @property {any[]} analysis
 * @property {any[]} problems
 * @property {any} verdict
 * @property {any} state
 */

// The lists of so few clusters are cheap, and so are requests for so few.
const FEW_CLUSTERS = 20;
// For the details that are not part of the status, such as the domain.
const RELOAD_MS = 60000;

/** @type {Map<string, Cluster>} */
let clusters = new Map();
/** @type {Map<string, string>} */
const digests = new Map();
/** @type {Set<string>} */
const outdated = new Set();
let cursor = "";
let reloadAt = 0;

live.listen((/** @type {{kind: string, Name: string}} */ news) => {
	if (news.kind === "analysis" && clusters.has(news.Name))
		outdated.add(news.Name);
});

/** @param {Status} status */
function noteStatus(status) {
	const name = status.ClusterName;
	const digest =
		[status.ClusterAlias, status.Successor, statusDigest(status)].join();
	if (digests.get(name) !== digest)
		outdated.add(name);
	digests.set(name, digest);
}

/**
 * An answer that arrives late only makes the next request repeat some changes.
 * @param {{Complete: boolean, Cursor: string, Clusters: Status[]}} changes
 */
function noteChanges(changes) {
	if (changes.Complete) {
		digests.clear();
		reloadAt = 0;
	}
	cursor = changes.Cursor;
	changes.Clusters.forEach(noteStatus);
}

/** Whether the status of a cluster has changed since the last load. */
export async function fleetChanged() {
	const changes = await maybe(["status-changes"], { since: cursor });
	if (changes === null)
		return false;
	noteChanges(changes);
	return changes.Complete || outdated.size > 0;
}

/**
 * Every rotated binary log is news of the kind "cluster".
 * @param {{kind: string}} news
 */
export function fleetWants(news) {
	return news.kind !== "cluster" || clusters.size <= FEW_CLUSTERS;
}

/** @param {string[]} name One cluster, or none for all. */
async function request(...name) {
	const one = name.length > 0;
	const [infos, analysis, problems, verdicts, states] = await Promise.all([
		get([one ? "cluster-info" : "clusters-info", ...name]),
		details(["replication-analysis", ...name]),
		get(["problems", ...name]),
		maybe(["failover-verdict", ...name]),
		maybe([one ? "cluster-state" : "cluster-states", ...name]),
	]);
	/** @type {Map<string, Cluster>} */
	const found = new Map([infos].flat().map((info) => [info.ClusterName, {
		info,
		analysis: [],
		problems: [],
		verdict: undefined,
		state: undefined
	}]));
	for (const entry of analysis ?? [])
		found.get(entry.ClusterDetails.ClusterName)?.analysis.push(entry);
	for (const server of problems ?? [])
		found.get(server.ClusterName)?.problems.push(server);
	for (const verdict of verdicts ?? [])
		Object.assign(found.get(verdict.ClusterName) ?? {}, { verdict });
	for (const state of [states ?? []].flat())
		Object.assign(found.get(state.ClusterName) ?? {}, { state });
	return found;
}

/**
 * @param {string} name
 * @returns {Promise<boolean>} false if the cluster is new, renamed or gone.
 */
async function update(name) {
	const cluster = clusters.has(name) &&
		(await request(name).catch(() => null))?.get(name);
	if (cluster)
		clusters.set(name, cluster);
	return Boolean(cluster);
}

async function reload() {
	reloadAt = 0;  // in case the request fails
	clusters = await request();
	reloadAt = Date.now() + RELOAD_MS;
}

/** @returns {Promise<Cluster[]>} */
export async function loadFleet() {
	await fleetChanged();
	const names = [...outdated];
	outdated.clear();
	const updated = Date.now() < reloadAt && clusters.size > FEW_CLUSTERS &&
		names.length <= FEW_CLUSTERS &&
		(await Promise.all(names.map(update))).every(Boolean);
	if (!updated)
		await reload();
	return [...clusters.values()];
}
