// SPDX-License-Identifier: Apache-2.0
// Former primaries and lost replicas: members of the cluster record that do not
// replicate from its primary. They are shown inside their cluster.

import {maybe} from "../base/api.js";
import {el} from "../base/dom.js";
import {keyText, sameKey, serverLink} from "../base/names.js";
import {note} from "../base/parts.js";

import {remedyButton} from "./remedy.js";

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

/** @type {Record<string, string>} */
const FIXES = {
	start:
		"Start the server. Only if it is stopped for good, click it in the " +
		"topology and remove it from orchestrator",
	"set-read-only": "Make it read-only, or stop it",
	rejoin: "It becomes a replica of the primary",
	rebuild: "Its extra transactions are saved, and then all its data is " +
		"replaced by a copy of the cluster",
};

// Each needs a request; a failover rarely leaves more behind.
const SHOWN_MAX = 20;

/** @param {State} state */
function formerMembers(state) {
	return state.Members.filter((m) => m.Role in ROLES &&
			!state.OtherWriters.some((key) => sameKey(key, m.Key)));
}

/** @param {Member} member */
function formerRole(member) {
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
 * The writable servers besides the recorded primary.
 * @param {State} state
 */
export async function loadOtherWriters(state) {
	const servers = await Promise.all(
		state.OtherWriters.slice(0, SHOWN_MAX)
			.map((key) => maybe(["instance", key.Hostname, key.Port])));
	return servers.filter(Boolean).map(
		(server) => ({...server, Problems: ["second_writer"] }));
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
			advice: primary ? "Start it; it is then fenced (set read-only)." :
							  "Start it; it is then checked for divergence."
		};
	if (primary && !ReadOnly)
		return {
			level: "dead",
			status: "not fenced",
			advice: "It accepts writes.",
			action: "set-read-only"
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
		advice: "It has, or may have, transactions that the primary lacks.",
		action: "rebuild"
	};
}

/**
 * @param {Server} server
 * @param {Info} info
 * @param {() => void} changed
 */
export function formerNote(server, info, changed) {
	const { level, status, advice, action } = condition(server);
	const name = keyText(server.Key);
	/** @type {any} */
	const remedy = {
		Code: formerRole(server.Member),
		Message: `${name} is ${status}`,
		Fix: FIXES[action ?? "start"],
		Command: action ? `orchestrator-client -c ${action} -i ${name}` : ""
	};
	return note(`${level} former action`,
		el("span", null, `${formerRole(server.Member)} `,
			serverLink(server.Key), ": ", el("b", null, status), `. ${advice}`),
		remedyButton(remedy, info.ClusterAlias || info.ClusterName, changed));
}
