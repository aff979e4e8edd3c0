// SPDX-License-Identifier: Apache-2.0
// The dashboard: every cluster on a card, those in trouble first.

import {details, maybe, place} from "../base/api.js";
import {el, plural, show, showEach} from "../base/dom.js";
import {keyText, sameKey, shownCluster, shownKey} from "../base/names.js";
import {choose, setting} from "../base/settings.js";
import {
	bySeverity,
	causeOf,
	entryLines,
	entryShort,
	isFailure,
	isSwitchover,
	levelOf
} from "../recovery/analysis.js";
import {formerMembers, formerRole} from "../recovery/former.js";
import {
	isByHand,
	verdictLevel,
	verdictText
} from "../recovery/verdict.js";
import {countProblems} from "../server/state.js";
import {fleetChanged, fleetWants, loadFleet} from "./fleet.js";

const SORTS = [
	["trouble", "Problems first"], ["count", "Largest first"],
	["alias", "By name"]
];

// From the cluster record: [level, text, link].
function remarksOf(state, recoveries) {
	if (state === undefined)
		return [];
	const isMember = (key) => state.Members.some((m) => sameKey(m.Key, key));
	const open = recoveries.filter((r) => !isSwitchover(r.AnalysisEntry) &&
			isMember(r.AnalysisEntry.AnalyzedInstanceKey));
	return [
		...state.Conflict ? [["dead", "Conflict: the primary is ambiguous"]] : [],
		...state.Pause ? [["warn", "Paused: no automatic failover"]] : [],
		...formerMembers(state).map(
			(m) => ["warn", `${formerRole(m)} ${shownKey(m.Key)} has not rejoined`]),
		...open.slice(0, 1).map((r) => ["warn",
			`Unacknowledged recovery (${causeOf(r.AnalysisEntry)})`,
			place("audit-recovery", "uid", r.UID)]),
	];
}

async function load() {
	const [fleet, recoveries] = await Promise.all(
		[loadFleet(), maybe(["audit-recovery"], { unacknowledged: "true" })]);
	return fleet.map(({ info, state, analysis, problems, verdict }) => ({
		info,
		remarks: remarksOf(state, recoveries ?? []),
		entries: analysis.sort(bySeverity),
		problems: countProblems(problems),
		verdict
	}));
}

const WEIGHT = {
	dead: 100,
	bad: 30,
	warn: 1,
	unknown: 1,
	off: 0
};

function cannotFailOver(info, verdict) {
	return info.HasAutomatedMasterRecovery && verdict !== undefined &&
		verdictLevel(verdict) === "bad";
}

// A failure counts for more than any number of servers with problems.
function trouble({ entries, problems, remarks, info, verdict }) {
	const failures = entries.map((e) => levelOf(e) === "off" ? 0 :
			isFailure(e)									 ? 1e6 :
															   10);
	const servers = problems.map(([level, , n]) => n * WEIGHT[level]);
	const others = remarks.length + (cannotFailOver(info, verdict) ? 30 : 0);
	return [...failures, ...servers].reduce((a, b) => a + b, others);
}

const byName = (a, b) => shownCluster(a.info).localeCompare(
	shownCluster(b.info), undefined, { numeric: true });
const ORDER = {
	trouble: (a, b) => trouble(b) - trouble(a) || byName(a, b),
	count: (a, b) =>
		b.info.CountInstances - a.info.CountInstances || byName(a, b),
	alias: byName,
};

// Ages and lags go on by themselves: that is no news.
function newsOf({ info, entries, problems, remarks, verdict }) {
	return [
		info, entries.map((e) => [e.Analysis, e.StructureAnalysis]), problems,
		remarks, verdict && verdictText({...verdict, Seconds: 0 })
	];
}

// What happens when its primary dies.
function readiness(info, verdict) {
	if (!info.HasAutomatedMasterRecovery || (verdict && isByHand(verdict)))
		return el("p", { class: "verdict" }, "Manual failover only");
	return el("p", { class: `verdict ${verdict ? verdictLevel(verdict) : ""}` },
		verdict ? verdictText(verdict).split(". ")[0] : "Automatic failover is configured");
}

function card({ info, entries, problems, remarks, verdict }) {
	const name = shownCluster(info);
	const level = entries.some((e) => levelOf(e) === "dead") ? "dead" :
		problems.some(([l]) => l === "dead" || l === "bad")	 ? "bad" :
		cannotFailOver(info, verdict)						 ? "bad" :
		entries.length + problems.length + remarks.length > 0 ? "warn" :
															   "good";
	return el("article", { class: `card ${level}` },
		el("h2", null, el("i", { class: `light ${level}` }),
			el("a", { href: place("cluster", info.ClusterName) }, name)),
		el("p", { class: "quiet" }, plural(info.CountInstances, "server"),
			info.ClusterAlias !== info.ClusterName && !setting("anonymous") &&
				` · ${info.ClusterName}`,
			info.ClusterDomain && ` · ${info.ClusterDomain}`),
		entries.length > 0 && entryShort(entries),
		problems.map(([l, what, n]) => el("p", { class: `problem ${l}` },
						 el("i", { class: `light ${l}` }), `${n} ${what}`)),
		remarks.map(([l, text, href]) => el("p", { class: `problem ${l}` },
						el("i", { class: `light ${l}` }),
						href ? el("a", { href }, text) : text)),
		readiness(info, verdict));
}

function draw(root, cards) {
	if (root.childElementCount === 0) {
		const search = el("input", {
			type: "search",
			placeholder: "Find a cluster",
			"aria-label": "Find a cluster",
			"data-search": true,
			input: () => draw(root, root.cards)
		});
		const sort = el("select", {
			"aria-label": "Order",
			change: () => {
				choose("sort", sort.value);
				draw(root, root.cards);
			}
		},
			SORTS.map(
				([value, text]) => el("option",
					{ value, selected: value === setting("sort") }, text)));
		root.search = search;
		root.sum = el("p", { class: "sum" });
		root.list = el("div", { class: "cards" });
		root.append(
			el("div", { class: "bar" }, root.sum, search, sort), root.list);
	}
	root.cards = cards;
	const wanted = root.search.value.toLowerCase();
	const shown = cards.filter(({ info }) => wanted === "" ||
			`${info.ClusterAlias} ${info.ClusterName} ${info.ClusterDomain}`
				.toLowerCase()
				.includes(wanted));
	const ill = cards.filter((c) => trouble(c) > 0).length;
	const servers = cards.reduce((n, c) => n + c.info.CountInstances, 0);
	show(root.sum,
		el("b", null,
			servers === 0 ? "No servers are monitored" :
			ill === 0 ? "No problems detected" :
						`${plural(ill, "cluster")} with problems`),
		` · ${plural(cards.length, "cluster")}, ${plural(servers, "server")}`);
	showEach(root.list, shown.sort(ORDER[setting("sort")] ?? ORDER.trouble),
		(c) => c.info.ClusterName, newsOf, card);
	if (cards.length === 0)
		show(root.list,
			el("p", { class: "empty" }, "No clusters have been discovered. ",
				el("a", { href: "discover" }, "Discover a server"),
				" to find its topology."));
}

export const clusters = {
	title: () => "Clusters",
	load,
	draw,
	changed: fleetChanged,
	wants: fleetWants,
};

export const analysis = {
	title: () => "Failure analysis",
	async load() {
		const [entries, blocked] = await Promise.all(
			[details(["replication-analysis"]), maybe(["blocked-recoveries"])]);
		return { entries: entries.sort(bySeverity), blocked: blocked ?? [] };
	},
	draw(root, {entries, blocked}) {
		const clustersOf = new Map();
		for (const e of entries) {
			const name = e.ClusterDetails.ClusterName;
			clustersOf.set(name, [...clustersOf.get(name) ?? [], e]);
		}
		show(root,
			blocked.map(
				(b) => el("div", { class: "note bad" },
					`${b.Analysis} of ${
						keyText(
							b.FailedInstanceKey)}: recovery is blocked by `,
					el("a", {
						href:
							place("audit-recovery", "id", b.BlockingRecoveryId)
					},
						"an earlier recovery"),
					". Acknowledge it to unblock.")),
			[...clustersOf].map(
				([name, list]) => el("section", { class: "card wide" },
					el("h2", null,
						el("a", { href: place("cluster", name) },
							shownCluster(list[0].ClusterDetails))),
					entryLines(list))),
			entries.length === 0 &&
				el("div", { class: "note good" },
					el("b", null,
						"No failures or structure warnings. "),
					"For what is detected, ",
					el("a", { href: "faq" }, "see the help"), "."));
	},
	wants: (news) => news.kind !== "operation",
};
