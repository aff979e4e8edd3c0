// SPDX-License-Identifier: Apache-2.0
// orchestrator itself: this node, its group, what it is at, and about it.

import {change, details, get, maybe} from "../base/api.js";
import {el, plural, show} from "../base/dom.js";
import {light, note, table} from "../base/parts.js";
import {session} from "../base/settings.js";
import {time} from "../base/time.js";
import {ask} from "../server/ask.js";
import {runBody} from "../server/plan.js";

function button(label, heading, text, words, after) {
	return session.Authorized &&
		el("button", {
			type: "button",
			click: async () => {
				if (await ask({ heading, text, request: () => [words] }))
					after();
			}
		},
			label);
}

async function health() {
	try {
		return await get(["health"]);
	} catch (error) {
		if (error.details)
			return { Message: error.message, Details: error.details };
		throw error;
	}
}

export const status = {
	title: () => "Status",
	async load() {
		const [state, progress, recoveries] = await Promise.all([
			health(), maybe(["discovery-progress"]),
			details(["check-global-recoveries"])
		]);
		return { state, progress: progress?.Details ?? progress, recoveries };
	},
	draw(root, {state, progress, recoveries}, args, again) {
		const { Details: h, Message } = state, on = recoveries === "enabled";
		show(root, note(h.Healthy ? "good" : "bad", Message),
			note(on ? "good" : "bad", "Automated recoveries are ",
				el("b", null, on ? "enabled" : "disabled"),
				" for all clusters. ",
				on ?
					button("Disable them…", "No automated recoveries",
						"Whatever fails from now on is left as it is, in every cluster.",
						["disable-global-recoveries"], again) :
					button("Enable them…", "Automated recoveries again",
						undefined, ["enable-global-recoveries"], again)),
			el("h2", null, "Nodes"),
			table(
				[
					[
						"Node",
						(n) => [light("good"), n.Hostname,
							n.Token === h.Token &&
								el("span", { class: "badge good" }, "this one"),
							n.Hostname === h.ActiveNode?.Hostname &&
								el("span", { class: "badge good" }, "acts")]
					],
					["Since", (n) => time(n.FirstSeenActive)],
					["Version", (n) => n.AppVersion],
					["Store", (n) => n.DBBackend],
				],
				h.AvailableNodes ?? []),
			progress &&
				[
					el("h2", null, "Discovery"),
					el("table", { class: "facts" },
						Object.entries(progress).map(
							([name, value]) => el("tr", null,
								el("th", { scope: "row" },
									name.replace(/([a-z])([A-Z])/g, "$1 $2")),
								el("td", null, String(value)))))
				],
			el("p", null,
				`You are ${session.User || "nobody in particular"} and may ` +
					(session.Authorized ? "change things." : "only look.")),
			el("p", { class: "actions" },
				button("Reload the configuration",
					"Read the configuration files again", undefined,
					["reload-configuration"], again),
				button("Forget resolved names", "Forget resolved host names",
					undefined, ["reset-hostname-resolve-cache"], again),
				button("Elect anew", "Choose the active node anew", undefined,
					["reelect"], again)));
	},
	wants: (news) => news.kind !== "operation",
};

// How far a member's log is behind the leader's; only the leader knows.
function behind(m, { State, CommitIndex }) {
	if (State !== "Leader")
		return "the leader knows";
	const entries = Math.max(0, CommitIndex - m.LogIndex);
	return entries === 0 ? "no" : plural(entries, "entry", "entries");
}

function yieldTo(m, again) {
	return button("Make it lead", `${m.Address} leads`,
		"The others follow it from then on.", ["raft-yield", m.Address], again);
}

function removal(m, again) {
	return session.Authorized &&
		el("button", {
			type: "button",
			class: "danger",
			click: async () => {
				if (await ask({
						heading: `Remove ${m.Address}`,
						typed: m.Address,
						text:
							"The others go on without it; a majority is one of fewer.",
						request: () => [["raft-remove-peer", m.Address]]
					}))
					again();
			}
		},
			"Remove…");
}

function addition(again) {
	return session.Authorized &&
		el("button", {
			type: "button",
			click: async () => {
				if (await ask({
						heading: "Add a node",
						text:
							"The node must list a member of this group in RaftNodes.",
						fields: [{
							name: "address",
							label: "Host, or host:port",
							required: true
						}],
						request: (v) => [["raft-add-peer", v.address]]
					}))
					again();
			}
		},
			"Add a node…");
}

const members = (state, again) => [[
	"Node",
	(m) => [light(m.Connected || m.Address === state.RaftAdvertise ? "good" :
																	 "dead"),
		m.URI ? el("a", { href: m.URI }, m.Address) : m.Address]
],
	[
		"",
		(m) => [m.Address === state.Leader &&
				el("span", { class: "badge good" }, "leader"),
			m.Address === state.RaftAdvertise &&
				el("span", { class: "badge" }, "this one"),
			!m.Votes &&
				el("span", { class: "badge warn" }, "learns, has no vote")]
	],
	["Behind", (m) => behind(m, state)],
	[
		"",
		(m) => [m.Address !== state.Leader && yieldTo(m, again), " ",
			removal(m, again)]
	],
];

export const raft = {
	title: () => "Raft group",
	async load() {
		const { Details: h } = await health();
		return h.RaftAdvertise ? get(["raft-status"]) : null;
	},
	draw(root, state, args, again) {
		if (state === null) {
			show(root,
				note("",
					"This node is no member of a raft group: it acts by " +
						"itself. Several nodes in a group agree on what is done, and one goes " +
						"on when another fails."));
			return;
		}
		show(root,
			note(state.Healthy ? "good" : "dead",
				state.Healthy ?
					`The group has a leader, ${state.Leader}, and a majority.` :
					"This node sees no leader with a majority: it does not act."),
			state.Problem ? note("bad", state.Problem) : null,
			table(members(state, again), state.Members),
			el("p", null, addition(again)),
			el("p", { class: "quiet" },
				`Term ${state.Term}, entry ${state.CommitIndex}`));
	},
	wants: (news) => news.kind === "raft",
};

export const operations = {
	title: () => "Under way",
	load: () => get(["operations"]),
	draw(root, list, args, again) {
		show(root,
			list.length === 0 &&
				el("p", { class: "empty" },
					"No server is being changed by orchestrator now."),
			list.map((o) => el("section", { class: "card wide" },
						 el("h2", null, o.Title),
						 el("p", { class: "quiet" }, o.User && `by ${o.User}, `,
							 "since ", time(o.BeganAt)),
						 runBody(o.Run),
						 button("Cancel it…", `Cancel: ${o.Title}`,
							 "What was done is undone, as far as it can be.",
							 ["cancel-operation", o.Id], again))));
	},
	wants: (news) => news.kind === "operation",
};

export const about = {
	title: () => "About",
	load: () => null,
	draw(root) {
		show(root, el("h2", null, `orchestrator ${session.Version}`),
			el("p", null,
				"Finds out which MySQL and MariaDB servers replicate from " +
					"which, keeps watching them, moves them, and lets a replica take over " +
					"when a primary fails."),
			el("p", null,
				"The same commands and the same API as orchestrator 3, " +
					"written anew in C. Apache License 2.0. The picture is laid out by " +
					"d3-hierarchy."),
			el("p", null, `This page comes from ${session.Hostname}.`));
	},
	wants: () => false,
};

export const keepCalm = {
	title: () => "Keep calm",
	load: () => get(["clusters-info"]),
	draw(root, infos) {
		show(root,
			el("p", { class: "calm" }, "Keep calm and look at the topology"),
			el("p", { class: "center" },
				el("a", { class: "button", href: "clusters" },
					plural(infos.length, "cluster"))));
	},
	wants: () => false,
};
