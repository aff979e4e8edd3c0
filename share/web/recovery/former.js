// SPDX-License-Identifier: Apache-2.0
// Former primaries and lost replicas: members of the cluster record that do not
// replicate from its primary. They are shown inside their cluster.

import {maybe} from "../base/api.js";
import {el} from "../base/dom.js";
import {keyText, sameKey, serverLink} from "../base/names.js";
import {note} from "../base/parts.js";
import {session} from "../base/settings.js";
import {forget} from "../server/actions.js";
import {propose} from "../server/propose.js";

/**
 * @typedef {{Hostname: string, Port: number}} Key
 * @typedef {{Key: Key, Role: string, Divergence: string, Detail: string}} Member
 * @typedef {{Members: Member[], OtherWriters: Key[]}} State
 * @typedef {{ClusterName: string, ClusterAlias: string}} Info
 *
 * @typedef {object} Server An answer of /api/instance, with its record entry.
 * @property {Key} Key
 * @property {boolean} IsLastCheckValid
 * @property {boolean} ReadOnly
 * @property {Member} Member
 */

/** @type {Record<string, string>} */
const ROLES = {
	"former-primary": "Former primary",
	lost: "Lost replica"
};

// Each needs a request; a failover rarely leaves more behind.
const SHOWN_MAX = 20;

/** @param {State} state */
export function formerMembers(state) {
	return state.Members.filter((m) => m.Role in ROLES &&
			!state.OtherWriters.some((key) => sameKey(key, m.Key)));
}

/** @param {Member} member */
export function formerRole(member) {
	return ROLES[member.Role];
}

/**
 * @param {State} state
 * @returns {Promise<Server[]>}
 */
export async function loadFormer(state) {
	const load = async (/** @type {Member} */ member) => {
		const server =
			await maybe(["instance", member.Key.Hostname, member.Key.Port]);
		return server ? [{...server, Member: member }] : [];
	};
	const members = formerMembers(state).slice(0, SHOWN_MAX);
	return (await Promise.all(members.map(load))).flat();
}

/**
 * @param {Server} server
 * @returns {{level: string, status: string, advice: string, action?: string}}
 */
function condition({ IsLastCheckValid, ReadOnly, Member }) {
	const primary = Member.Role === "former-primary";
	const fenced = ReadOnly ? primary ? "fenced" : "read-only" : "writable";
	if (!IsLastCheckValid)
		return {
			level: "warn",
			status: "unreachable",
			advice: primary ? "It is fenced (set read-only) when it returns." :
							  "It is checked for divergence when it returns.",
			action: "remove"
		};
	if (primary && !ReadOnly)
		return {
			level: "dead",
			status: "not fenced",
			advice: "It accepts writes. Set read_only=1 on it, or stop it."
		};
	if (Member.Divergence === "none")
		return {
			level: "warn",
			status: `${fenced}, rejoinable`,
			advice: "It has no transactions that the primary lacks.",
			action: "rejoin"
		};
	if (Member.Divergence === "unknown")
		return {
			level: "warn",
			status: fenced,
			advice: Member.Detail || "It has not been checked for divergence.",
			action: "rejoin"
		};
	return {
		level: "bad",
		status: `${fenced}, diverged`,
		advice: `Details: ${Member.Detail}`,
		action: "remove"
	};
}

/**
 * @param {Server} server
 * @param {Info} info
 * @param {() => void} changed
 */
export function formerNote(server, info, changed) {
	const { level, status, advice, action } = condition(server);
	const rejoin = {
		heading: `Rejoin ${keyText(server.Key)} as a replica`,
		choices: [{
			label: "",
			words: ["rejoin", server.Key.Hostname, server.Key.Port]
		}]
	};
	const click = async () => {
		await (action === "rejoin" ? propose(rejoin) :
									 forget(server, { cluster: info }));
		changed();
	};
	return note(`${level} former`, `${formerRole(server.Member)} `,
		serverLink(server.Key), ": ", el("b", null, status), `. ${advice} `,
		action && session.Authorized &&
			el("button", { type: "button", click },
				action === "rejoin" ? "Rejoin…" : "Remove from orchestrator…"));
}
