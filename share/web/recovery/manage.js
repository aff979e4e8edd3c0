// SPDX-License-Identifier: Apache-2.0
// The menu of a cluster: its policy, a rolling restart, a scheduled switchover.

import {mayAdminister, mayOperate} from "../base/access.js";
import {get} from "../base/api.js";
import {el, show} from "../base/dom.js";
import {note, table} from "../base/parts.js";
import {DURATIONS} from "../server/actions.js";
import {ask} from "../server/ask.js";
import {propose} from "../server/propose.js";

/**
 * @typedef {object} Cluster An answer of /api/cluster-status.
 * @property {number} ClusterId
 * @property {string} ClusterAlias
 * @property {{Server: string, Role: string, Key: import("./record.js").Key}[]} Members
 *
 * @typedef {object} Setting An entry of /api/cluster-policy.
 * @property {string} Key
 * @property {string} Value
 * @property {string} Origin
 * @property {string} Owner
 * @property {string} Reason
 * @property {string} Ignored
 */

/** @param {Cluster} cluster */
const hintOf = (cluster) => `id:${cluster.ClusterId}`;

/**
 * @param {Cluster} cluster
 * @param {Setting} setting
 */
function changeDialog(cluster, { Key, Value }) {
	const isSwitch = Value === "true" || Value === "false";
	return {
		heading: `Change ${Key} of ${cluster.ClusterAlias}`,
		fields: [
			{
				name: "value",
				label: "Value",
				value: Value,
				options: isSwitch && [["true"], ["false"]]
			},
			{ name: "reason", label: "Reason" },
		],
		go: "Change",
		/** @param {Record<string, string>} v */
		request: (v) => [
			["set-cluster-policy", hintOf(cluster), `${Key}=${v.value.trim()}`],
			{ reason: v.reason }]
	};
}

/**
 * @param {Cluster} cluster
 * @param {Setting} setting
 */
function resetDialog(cluster, { Key }) {
	return {
		heading: `Reset ${Key} of ${cluster.ClusterAlias}`,
		text: "The value of the configuration file applies again.",
		go: "Reset",
		request: () => [["reset-cluster-policy", hintOf(cluster), Key]]
	};
}

/** @param {Setting} s */
function originOf(s) {
	return [
		s.Origin, s.Owner && ` by ${s.Owner}`, s.Reason && `: ${s.Reason}`,
		s.Ignored && ` (ignored: ${s.Ignored})`
	];
}

/**
 * @param {HTMLElement} body
 * @param {Cluster} cluster
 */
async function drawPolicy(body, cluster) {
	const button = (/** @type {string} */ label, /** @type {any} */ dialog) =>
		el("button", {
			type: "button",
			"aria-label": dialog.heading,
			click: () => ask(dialog).then(() => drawPolicy(body, cluster))
		},
			label);
	const actions = (/** @type {Setting} */ s) => [button("Change…",
													   changeDialog(
														   cluster, s)),
		" ",
		s.Origin === "override" && button("Reset…", resetDialog(cluster, s))];
	/** @type {[string, (s: Setting) => unknown][]} */
	const columns = [
		["Key", (s) => s.Key], ["Value", (s) => s.Value], ["Origin", originOf]
	];
	if (mayAdminister())
		columns.push(["Action", actions]);
	try {
		const { Settings } = await get(["cluster-policy", hintOf(cluster)]);
		show(body, table(columns, Settings));
	} catch (error) {
		show(body, note("bad", /** @type {Error} */ (error).message));
	}
}

/** @param {Cluster} cluster */
async function showPolicy(cluster) {
	const heading = `Policy of ${cluster.ClusterAlias}`;
	const body = el("div");
	const dialog = el("dialog", {
		class: "policy",
		"aria-label": heading,
		close: () => dialog.remove()
	},
		el("h2", null, heading), body,
		el("div", { class: "buttons" },
			el("button", { type: "button", click: () => dialog.close() },
				"Close")));
	await drawPolicy(body, cluster);
	document.body.append(dialog);
	dialog.showModal();
}

/**
 * The choices of propose() for a job that ends with another primary.
 * @param {Cluster} cluster
 * @param {string} route
 * @param {object} [query]
 */
function candidateChoices(cluster, route, query) {
	const words = [route, hintOf(cluster)];
	const replicas = cluster.Members.filter((m) => m.Role === "replica");
	return [
		{ label: "Promote the best replica at that time", words, query },
		...replicas.map(({ Server, Key }) => ({
			label: `Promote ${Server}`,
			words: [...words, Key.Hostname, Key.Port],
			query
		}))
	];
}

/** @param {Cluster} cluster */
function rollingRestart(cluster) {
	return propose({
		heading: `Rolling restart of ${cluster.ClusterAlias}`,
		text: "Every server is restarted in turn, and the primary changes.",
		cluster: cluster.ClusterAlias,
		danger: true,
		choices: candidateChoices(cluster, "rolling-restart")
	});
}

/** @param {Cluster} cluster */
async function scheduleSwitchover(cluster) {
	const heading = `Schedule a switchover of ${cluster.ClusterAlias}`;
	const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
	const query = { at: "", duration: "" };
	/** @type {any} */
	const dialog = {
		heading,
		fields: [
			{
				name: "at",
				label: "Start",
				type: "datetime-local",
				required: true,
				hint: `Time zone: ${zone}`
			},
			{ name: "duration", label: "Window", options: DURATIONS },
		],
		go: "Show the plan",
		/** @param {Record<string, string>} v */
		request(v) {
			query.at = new Date(v.at).toISOString();
			query.duration = v.duration;
			return null;
		}
	};
	if (!await ask(dialog))
		return;
	await propose({
		heading,
		cluster: cluster.ClusterAlias,
		danger: true,
		choices: candidateChoices(cluster, "schedule-switchover", query)
	});
}

/**
 * @param {() => Cluster} current The status at the time of a click.
 * @param {() => void} changed
 */
export function manageMenu(current, changed) {
	/** @type {(label: string, open: (c: Cluster) => Promise<unknown>) => Node} */
	const item = (label, open) => el("button",
		{ type: "button", click: () => open(current()).then(changed) }, label);
	return el("details", { class: "more manage" },
		el("summary", null, "Manage"),
		el("div", { class: "menu" }, item("Policy…", showPolicy),
			mayOperate() && [
				item("Rolling restart…", rollingRestart),
				item("Schedule a switchover…", scheduleSwitchover)
			]));
}
