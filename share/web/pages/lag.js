// SPDX-License-Identifier: Apache-2.0
// The graph of a cluster's replica lag in the last hour, with its outages.

import {el, svg} from "../base/dom.js";
import {clock, span} from "../base/time.js";
import {msOf} from "../recovery/incident.js";

/**
 * @typedef {import("../recovery/incident.js").Incident} Incident
 * @typedef {{LastSample: string, IntervalSeconds: number, LagSeconds: (?number)[]}} Lag
 */

const HEIGHT = 100;
// The ends of the vertical axis, in seconds. Half of each is a round time too.
const SCALES = [2, 4, 10, 20, 60, 120, 240, 600, 1200, 3600];
const TWO_HOURS = 7200;
const TICKS = [0, 0.5, 1];

/**
 * @param {Lag} lag
 * @param {Incident[]} incidents
 */
export function lagGraph({LastSample, IntervalSeconds, LagSeconds}, incidents) {
	const width = LagSeconds.length, end = msOf(LastSample),
		  step = IntervalSeconds * 1000;
	const highest = Math.max(...LagSeconds.map((lag) => lag ?? -1));
	const top = SCALES.find((scale) => scale >= highest) ??
		Math.ceil(highest / TWO_HOURS) * TWO_HOURS;
	const x = (/** @type {?string} */ at) =>
		Math.min(width - 1, width + (msOf(at) - end) / step);
	const y = (/** @type {number} */ lag) => HEIGHT * (1 - lag / top);
	const line = LagSeconds.map((lag, i) => lag === null ?
			"" :
			`${typeof LagSeconds[i - 1] === "number" ? "L" : "M"}${i} ${
				y(lag)}h1`);
	const summary =
		highest < 0 ? "No lag has been measured yet" : `Up to ${span(highest)}`;
	const outages = incidents.filter(({ Ended }) => x(Ended) >= 0).map(({
		Began,
		Ended
	}) => {
		const left = Math.max(0, x(Began));
		return svg("rect",
			{ x: left, width: Math.max(1, x(Ended) - left), height: HEIGHT });
	});
	return el("figure", { class: "card lag" },
		el("h2", null, "Replica lag in the last hour"), el("p", null, summary),
		el("div", { class: "plot" },
			el("div", { class: "axis y" },
				TICKS.map((t) => el("span", null, span(t * top)))),
			svg("svg", {
				viewBox: `0 0 ${width} ${HEIGHT}`,
				preserveAspectRatio: "none",
				role: "img",
				"aria-label": summary
			},
				TICKS.map((t) => svg("line",
							  { x2: width, y1: y(t * top), y2: y(t * top) })),
				outages, svg("path", { d: line.join("") })),
			el("div", { class: "axis x" },
				TICKS.map((t) => el("span", null,
							  clock(end - (1 - t) * width * step))))),
		el("figcaption", { class: "quiet" },
			el("span", { class: "key-lag" }, "Highest lag of the replicas"),
			el("span", { class: "key-outage" }, "Outage"),
			el("span", null, "No line: not measured by this node")));
}
