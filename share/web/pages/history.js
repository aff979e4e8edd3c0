// SPDX-License-Identifier: Apache-2.0
// Outages as timelines, the lag of the last hour, and the event log.

import {get, place} from "../base/api.js";
import {el, show, svg} from "../base/dom.js";
import {light, table} from "../base/parts.js";
import {clock, now, parse, span, time} from "../base/time.js";

/**
 * @typedef {{Time: string, Kind: string, Message: string}} Entry
 * @typedef {object} Incident An element of /api/incidents.
 * @property {number} ClusterId
 * @property {string} ClusterAlias
 * @property {string} Began
 * @property {?string} Ended
 * @property {?string} Redundant
 * @property {number} OutageSeconds
 * @property {number} RecoveryId
 * @property {Entry[]} Timeline
 *
 * @typedef {{LastSample: string, IntervalSeconds: number, LagSeconds: (?number)[]}} Lag
 * @typedef {{cluster?: string, before?: string}} Args
 */

/** @type {Record<string, string>} */
const LEVELS = {
	healthy: "good",
	"outage-began": "dead",
	"outage-wait": "bad",
	"outage-ended": "good",
	redundant: "good",
	"condition-ended": "good",
	critical: "dead",
	warning: "warn",
};
const GRAPH_HEIGHT = 100;
const EVENTS_PER_PAGE = 100;

const duration = (/** @type {number} */ seconds) => Math.abs(seconds) < 100 ?
	`${seconds.toFixed(1)} s` :
	`${seconds < 0 ? "-" : ""}${span(Math.abs(seconds))}`;
/** A time that has not come yet counts as now. */
const msOf = (/** @type {?string} */ text) => parse(text) ?? now();
const only = (/** @type {Args} */ { cluster }) => cluster ? [cluster] : [];

/**
 * @param {string} level
 * @param {number} ms
 * @param {string} label
 */
function phase(level, ms, label) {
	const part =
		el("span", { class: level }, `${label}: ${duration(ms / 1000)}`);
	part.style.flexGrow = String(Math.max(1, ms));
	return part;
}

/** @param {Incident} incident */
function phases({ OutageSeconds, Ended, Redundant }) {
	return el("p", { class: "phases" },
		phase("dead", OutageSeconds * 1000, "Not writable"),
		Redundant &&
			phase("warn", msOf(Redundant) - msOf(Ended), "Not redundant"));
}

/** @param {Incident} incident */
function incidentCard(incident) {
	const { Began, ClusterAlias, ClusterId, Ended, RecoveryId } = incident;
	const row = (/** @type {Entry} */ { Time, Kind, Message }) => el("li", null,
		el("time", { title: clock(msOf(Time)) },
			duration((msOf(Time) - msOf(Began)) / 1000)),
		light(LEVELS[Kind] ?? "off"), el("span", null, Message));
	return el("article", { class: `card incident ${Ended ? "" : "dead"}` },
		el("h2", null,
			el("a", { href: place("history", `id:${ClusterId}`) },
				ClusterAlias),
			`: no writable primary for ${duration(incident.OutageSeconds)}`,
			!Ended && " so far"),
		el("p", { class: "quiet" }, time(Began),
			RecoveryId > 0 &&
				[
					" · ",
					el("a", { href: place("audit-recovery", "id", RecoveryId) },
						"Steps of the recovery")
				]),
		phases(incident), el("ol", null, incident.Timeline.map(row)),
		Ended && !incident.Redundant &&
			el("p", { class: "quiet" }, "Full redundancy has not returned."));
}

/**
 * @param {Lag} lag
 * @param {Incident[]} incidents
 */
function lagGraph({ LastSample, IntervalSeconds, LagSeconds }, incidents) {
	const width = LagSeconds.length, end = msOf(LastSample),
		  step = IntervalSeconds * 1000;
	const highest = Math.max(...LagSeconds.map((lag) => lag ?? -1));
	const x = (/** @type {?string} */ at) =>
		Math.min(width - 1, width + (msOf(at) - end) / step);
	const y = (/** @type {number} */ lag) =>
		GRAPH_HEIGHT * (0.98 - 0.95 * lag / Math.max(1, highest));
	const line = LagSeconds.map((lag, i) => lag === null ?
			"" :
			`${typeof LagSeconds[i - 1] === "number" ? "L" : "M"}${i} ${
				y(lag)}h1`);
	const summary =
		highest < 0 ? "No lag has been measured yet" : `Up to ${span(highest)}`;
	return el("figure", { class: "card lag" },
		el("h2", null, "Replica lag in the last hour"), el("p", null, summary),
		svg("svg", {
			viewBox: `0 0 ${width} ${GRAPH_HEIGHT}`,
			preserveAspectRatio: "none",
			role: "img",
			"aria-label": summary
		},
			incidents.map(({ Began, Ended }) => svg("rect", {
				x: x(Began),
				width: Math.max(1, x(Ended) - x(Began)),
				height: GRAPH_HEIGHT
			})),
			svg("path", { d: line.join("") })),
		el("figcaption", { class: "quiet" },
			el("span", null, clock(end - width * step)),
			el("span", null, "Outages are red"), el("span", null, clock(end))));
}

const wants = (/** @type {{kind: string}} */ news) => news.kind === "control";

export const outages = {
	title: (/** @type {Args} */ {cluster}) =>
		cluster ? `Outages of ${cluster}` : "Outages",
	/** @param {Args} args */
	async load(args) {
		const [incidents, lag] = await Promise.all([
			get(["incidents", ...only(args)]),
			args.cluster && get(["lag-history", args.cluster])
		]);
		return { incidents: incidents.reverse(), lag };
	},
	/**
	 * @param {HTMLElement} root
	 * @param {{incidents: Incident[], lag?: Lag}} data
	 * @param {Args} args
	 */
	draw(root, {incidents, lag}, {cluster}) {
		show(root,
			cluster &&
				el("p", null,
					el("a", { href: place("cluster", cluster) },
						"Cluster page"),
					" · ",
					el("a", { href: place("events", cluster) },
						"Events of this cluster")),
			el("div", { class: "outages" },
				el("div", null, incidents.map(incidentCard),
					incidents.length === 0 &&
						el("p", { class: "empty" }, "No outage is recorded.")),
				lag && lagGraph(lag, incidents)));
	},
	wants,
};

/** @type {[string, (event: Record<string, string>) => unknown][]} */
const EVENT_COLUMNS = [
	["Time", (e) => time(e.Time)],
	[
		"Cluster",
		(e) => e.ClusterAlias &&
			el("a", { href: place("events", `id:${e.ClusterId}`) },
				e.ClusterAlias)
	],
	[
		"Event",
		(e) => [light(
					LEVELS[e.Kind] ?? LEVELS[e.Severity] ?? "off", e.Severity),
			e.Kind]
	],
	["Message", (e) => [e.Message, e.Reason && ` (reason: ${e.Reason})`]],
	["User", (e) => [e.User, e.Address].filter(Boolean).join(" from ")],
	["Result", (e) => e.Result],
];

export const events = {
	title: (/** @type {Args} */ {cluster}) =>
		cluster ? `Events of ${cluster}` : "Events",
	load: (/** @type {Args} */ args) =>
		get(["event-log", ...only(args)], {before: args.before}),
	/**
	 * @param {HTMLElement} root
	 * @param {Record<string, string>[]} list
	 * @param {Args} args
	 */
	draw(root, list, args) {
		show(root,
			table(EVENT_COLUMNS, [...list].reverse(),
				{ empty: "No event is recorded.", name: "events" }),
			list.length === EVENTS_PER_PAGE &&
				el("p", null,
					el("a", {
						href:
							place("events", ...only(args), "before", list[0].Id)
					},
						"Older events")));
	},
	wants,
};
