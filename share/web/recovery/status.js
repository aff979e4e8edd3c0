// SPDX-License-Identifier: Apache-2.0
// The cluster status: its four answers, and the conditions behind each "no".

import {el} from "../base/dom.js";
import {light, note} from "../base/parts.js";

/**
 * @typedef {object} Condition
 * @property {string} Code
 * @property {string} Dimension
 * @property {string} Severity
 * @property {string} Message
 * @property {string} Command
 * @property {string} RunOn
 * @property {string} Fix
 *
 * @typedef {object} Status An answer of /api/cluster-status.
 * @property {string} ClusterName
 * @property {string} ClusterAlias
 * @property {string} Severity
 * @property {Condition[]} Conditions
 */

const DIMENSIONS = [
	["writable", "Writable", "Not writable"],
	["durable", "Durable", "Not durable"],
	["redundant", "Redundant", "Not redundant"],
	["ready-to-fail-over", "Ready to fail over", "Not ready to fail over"],
];

// The cluster page has a note with buttons for each of these.
const SHOWN_SEPARATELY = ["multiple-primaries", "former-primary-writable"];

/** @param {Condition | undefined} condition */
function levelOf(condition) {
	if (condition === undefined)
		return "good";
	if (condition.Code === "failover-not-configured")
		return "off";
	return condition.Severity === "critical" ? "dead" : "warn";
}

/** @param {Status} status */
function obstacles(status) {
	return status.Conditions.filter((c) => c.Severity !== "notice");
}

/**
 * The obstacles, but none to a failover that is not meant to happen.
 * @param {Status} status
 */
export function problemsOf(status) {
	const all = obstacles(status);
	return all.some((c) => c.Code === "failover-not-configured") ?
		all.filter((c) => c.Dimension !== "ready-to-fail-over") :
		all;
}

/** @param {Status} status */
export function statusLine(status) {
	return el("p", { class: "status" }, DIMENSIONS.map(([name, yes, no]) => {
		const first = obstacles(status).find((c) => c.Dimension === name);
		return el("span", { class: levelOf(first) }, light(levelOf(first)),
			first === undefined ? yes : no);
	}));
}

/** @param {Condition} c */
export function conditionNote(c) {
	return note(`${levelOf(c)} condition`, el("b", null, c.Code),
		`: ${c.Message}. ${c.Fix}.`, c.Command && " ",
		c.RunOn && `On ${c.RunOn}: `, c.Command && el("code", null, c.Command));
}

/**
 * For the cluster page. Its topology shows the redundancy, and its verdict the
 * readiness to fail over.
 * @param {Status} status
 */
export function statusNotes(status) {
	const shown = obstacles(status).filter(
		(c) => ["writable", "durable"].includes(c.Dimension) &&
			!SHOWN_SEPARATELY.includes(c.Code));
	return [statusLine(status), shown.map(conditionNote)];
}

/**
 * Whether an entry of the analysis only repeats one of those conditions.
 * @param {{Analysis: string}} entry
 */
export function repeatsStatus(entry) {
	return /^(LockedSemiSync|MasterLostTransactions)/.test(entry.Analysis);
}
