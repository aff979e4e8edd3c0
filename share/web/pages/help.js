// SPDX-License-Identifier: Apache-2.0
// Short answers for who has a problem now.

import {el, show} from "../base/dom.js";

const ANSWERS = [
	[
		"A primary is down. What should I do?",
		[
			"Open its cluster. The first line shows whether automatic failover is " +
				"possible, which replica would be promoted, or what prevents it.",
			"To fail over manually, click the failed server and choose \"Recover\" or " +
				"\"Force failover\". The plan is shown before anything is changed.",
		]
	],
	[
		"Why was there no automatic failover?",
		[
			"The cluster page names the reason. Common reasons: recovery is disabled " +
				"globally (see Status); the cluster does not match " +
				"RecoverMasterClusterFilters; an earlier recovery has not been " +
				"acknowledged; the server is in downtime; the replicas are still connected " +
				"to the primary; a failover could lose acknowledged transactions.",
		]
	],
	[
		"How do I relocate a replica?",
		[
			"Drag it onto its new source. Servers that cannot be its source are dimmed " +
				"and show the reason. Nothing is changed until you confirm the plan.",
			"With the keyboard: select the server with the arrow keys, press Enter, and " +
				"choose \"Relocate\".",
		]
	],
	[
		"What do the colors mean?",
		[
			"The dot shows the state of a server. Green: healthy. Yellow: lagging, or has " +
				"errant transactions. Orange: not replicating. Red: unreachable. Gray: not " +
				"checked recently, or in downtime. The left edge shows the data center, " +
				"and a dashed line is replication between data centers.",
		]
	],
	[
		"Which failures does orchestrator detect?",
		[
			"Failed and unreachable primaries, co-primaries, intermediate sources and " +
				"Group Replication members; stopped or lagging replicas; primaries that " +
				"lack semi-sync replicas; split brain. It also warns about topologies that " +
				"cannot fail over. \"orchestrator -x analysis\" lists all codes.",
		]
	],
	[
		"Keyboard shortcuts",
		[
			"/ searches the topology; the arrow keys select a server; Enter opens it; " +
				"Space collapses its replicas; + and − zoom; 0 fits the topology to the " +
				"window; Escape closes a panel or dialog.",
		]
	],
	[
		"Which API and commands are available?",
		[
			"The API and the commands are compatible with orchestrator 3. " +
				"\"orchestrator-client -h\" lists the commands.",
		]
	],
];

export const help = {
	title: () => "Help",
	load: () => null,
	draw(root) {
		show(root,
			el("div", { class: "text" },
				ANSWERS.map(([question, answers]) => [el("h2", null, question),
								answers.map((text) => el("p", null, text))])));
	},
	wants: () => false,
};
