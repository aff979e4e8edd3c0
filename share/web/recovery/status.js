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
const SHOWN_SEPARATELY = [
	"multiple-primaries", "former-primary-writable", "former-primary",
	"lost-replica", "diverged"
];

const CLUSTER_PAGE_MAX = 3;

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
 * For the cluster page, whose verdict explains the readiness to fail over.
 * @param {Status} status
 */
export function statusNotes(status) {
	const shown = obstacles(status).filter(
		(c) => c.Dimension !== "ready-to-fail-over" &&
			!SHOWN_SEPARATELY.includes(c.Code));
	const more = shown.length - CLUSTER_PAGE_MAX;
	return [
		statusLine(status), shown.slice(0, CLUSTER_PAGE_MAX).map(conditionNote),
		more > 0 &&
			note("warn", el("a", { href: "problems" }, `${more} more problems`))
	];
}
