// SPDX-License-Identifier: Apache-2.0
// Everything that can be done to a server, one row each.
//
//	label, group
//	fits(server, see)	is it offered?
//	danger			it wants the cluster's name
//	words(server)		path of the operation: its plan is shown first
//	run(server, see)	or: how it is done, where there is no plan
//
// see: { cluster: info, servers: of the cluster, maintenance(server) }

import {details, get} from "../base/api.js";
import {keyText, sameKey, shownKey} from "../base/names.js";
import {session} from "../base/settings.js";
import {ask, tell} from "./ask.js";
import {propose, proposeMove} from "./propose.js";
import {hasSource, replicates} from "./state.js";

const address = (server) => [server.Key.Hostname, server.Key.Port];
const isReplica = (server) => hasSource(server);
const runs = (server) =>
	server.ReplicationSQLThreadRuning || server.ReplicationIOThreadRuning;
const isWell = (server) => server.IsLastCheckValid;
const replicas = (server) => server.Replicas?.length ?? 0;
const sourceIn = (server, see) =>
	see.servers.find((s) => sameKey(s.Key, server.MasterKey));

export const DURATIONS = [
	["10m", "10 minutes"], ["30m", "30 minutes"], ["1h", "1 hour"],
	["4h", "4 hours"], ["24h", "a day"], ["2d", "2 days"], ["7d", "a week"]
];

function downtime(server) {
	return ask({
		heading: `Downtime of ${shownKey(server.Key)}`,
		text: "It is left out of alarms, and no recovery is begun for it.",
		fields: [
			{
				name: "owner",
				label: "Owner",
				value: session.User,
				required: true
			},
			{ name: "reason", label: "Reason", required: true },
			{ name: "duration", label: "For", options: DURATIONS, value: "1h" },
		],
		go: "Begin downtime",
		request: (v) => [[
			"begin-downtime", ...address(server), v.owner, v.reason, v.duration
		]],
	});
}

function candidate(server) {
	return ask({
		heading: `Promotion of ${shownKey(server.Key)}`,
		text:
			"How much it is wanted as primary. It is forgotten after a while, " +
			"unless it is said again.",
		fields: [{
			name: "rule",
			label: "Rule",
			value: server.PromotionRule,
			options: [
				["prefer", "preferred"], ["neutral"],
				["prefer_not", "rather not"], ["must_not", "never"]
			]
		}],
		request: (v) => [["register-candidate", ...address(server), v.rule]],
	});
}

function tag(server) {
	return ask({
		heading: `Tag of ${shownKey(server.Key)}`,
		fields: [{ name: "tag", label: "Name, or name=value", required: true }],
		go: "Set it",
		request: (v) => [["tag", ...address(server)], { tag: v.tag }],
	});
}

function delay(server) {
	return ask({
		heading: `Delay of ${shownKey(server.Key)}`,
		fields: [{
			name: "seconds",
			label: "Seconds behind its source",
			value: String(server.SQLDelay),
			required: true
		}],
		request: (v) => [["delay-replication", ...address(server), v.seconds]],
	});
}

function plain(heading, word, text) {
	return (server) => ask({
		heading: `${heading}: ${shownKey(server.Key)}`,
		text,
		request: () => [[word, ...address(server)]]
	});
}

function forget(server, see) {
	return ask({
		heading: `Forget ${shownKey(server.Key)}`,
		danger: true,
		text:
			"What is known about it is dropped. Nothing is done to the server; " +
			"it comes back when something that is known replicates from it or to it.",
		typed: see.cluster.ClusterAlias || see.cluster.ClusterName,
		request: () => [["forget", ...address(server)]],
	});
}

// Without a mouse: the same as dragging it.
async function move(server, see) {
	const targets = await get(["v2", "targets", ...address(server)]);
	const can = targets.filter((t) => t.Can);
	const heading = `Move ${shownKey(server.Key)} below…`;
	if (can.length === 0)
		return tell(heading, "No server of this cluster can take it:",
			targets.map((t) => `${t.Server}: ${t.Why}`));
	let chosen;
	const done = await ask({
		heading,
		fields: [{
			name: "to",
			label: "New source",
			options: can.map((t) => [t.Server, `${t.Server} (${t.How})`])
		}],
		go: "Show the plan",
		request: (v) => {
			chosen = see.servers.find((s) => keyText(s.Key) === v.to);
			return null;
		},
	});
	return done && chosen !== undefined &&
		proposeMove(server, chosen, see.cluster.ClusterAlias);
}

// Servers at whose logs this one's place is known, from earlier moves.
async function moveBack(server) {
	const at = server.ExecBinlogCoordinates;
	const places = await details([
		"master-equivalent", server.MasterKey.Hostname, server.MasterKey.Port,
		at.LogFile, at.LogPos
	]) ??
		[];
	const heading = `${shownKey(server.Key)} back to an equal place`;
	if (places.length === 0)
		return tell(heading, "No equal place on another server is known.");
	return propose({
		heading,
		choices: places.map((p) => ({
			label: `below ${keyText(p.Key)}`,
			words: [
				"move-equivalent", ...address(server), p.Key.Hostname,
				p.Key.Port
			]
		}))
	});
}

const isPrimaryOf = (server, see) =>
	!isReplica(server) && replicas(server) > 0 && see.servers.length > 1;

function takeover(server, see) {
	const primary = sourceIn(server, see);
	const to = address(server);
	return propose({
		heading:
			`${shownKey(server.Key)} takes over from ${shownKey(primary.Key)}`,
		danger: true,
		cluster: see.cluster.ClusterAlias || see.cluster.ClusterName,
		text: "Writes stop for a moment; then this one is the primary.",
		choices: [
			{
				label: "and the old primary replicates from it",
				words: [
					"graceful-master-takeover-auto", ...address(primary), ...to
				]
			},
			{
				label: "and the old primary stays below it, stopped",
				words: ["graceful-master-takeover", ...address(primary), ...to]
			},
		],
	});
}

// Those that could be wanted: direct replicas that are well and log.
function heirs(server, see) {
	return see.servers.filter((s) => isWell(s) &&
			sameKey(s.MasterKey, server.Key) && s.LogBinEnabled &&
			s.LogReplicationUpdatesEnabled);
}

function failover(server, see) {
	return propose({
		heading: `Fail over from ${shownKey(server.Key)} now`,
		danger: true,
		cluster: see.cluster.ClusterAlias || see.cluster.ClusterName,
		text: "It is taken for dead, however it is, and a replica is promoted.",
		choices: [
			{
				label: "to the fittest replica",
				words: ["force-master-failover", ...address(server)]
			},
			...heirs(server, see).map((s) => ({
				label: `to ${shownKey(s.Key)}`,
				words:
					["force-master-takeover", ...address(server), ...address(s)]
			})),
		],
	});
}

const plan = (word) => (server) => [word, ...address(server)];

export const ACTIONS = [
	{
		group: "Recovery",
		label: "Recover",
		danger: true,
		fits: (s) => !isWell(s) && replicas(s) > 0,
		words: plan("recover")
	},
	{
		group: "Recovery",
		label: "Let it follow the new primary",
		fits: (s) => isWell(s) && s.IsDowntimed &&
			s.DowntimeReason === "lost-in-recovery",
		words: plan("rejoin")
	},
	{
		group: "Recovery",
		label: "What if it died?",
		fits: isPrimaryOf,
		run: (server, see) => see.whatIf(server)
	},
	{
		group: "Recovery",
		label: "Make it the primary…",
		danger: true,
		run: takeover,
		fits: (s, see) => isWell(s) && isReplica(s) &&
			sourceIn(s, see) !== undefined &&
			(!isReplica(sourceIn(s, see)) || (s.IsCoMaster && s.ReadOnly))
	},
	{
		group: "Recovery",
		label: "Fail over from it…",
		danger: true,
		run: failover,
		fits: isPrimaryOf
	},
	{
		group: "Recovery",
		label: "Begin downtime…",
		run: downtime,
		fits: (s) => !s.IsDowntimed
	},
	{
		group: "Recovery",
		label: "End downtime",
		fits: (s) => s.IsDowntimed,
		run: plain("End downtime", "end-downtime")
	},
	{
		group: "Recovery",
		label: "Promotion rule…",
		run: candidate,
		fits: () => true
	},
	{
		group: "Recovery",
		label: "End the lock",
		fits: (s, see) => see.maintenance(s) !== undefined,
		run: plain("End the lock", "end-maintenance",
			"Whoever holds it may be at work on this server.")
	},

	{group: "Place", label: "Move below…", run: move, fits: isReplica},
	{
		group: "Place",
		label: "Take its siblings",
		fits: (s) => isReplica(s) && s.LogReplicationUpdatesEnabled,
		words: plan("take-siblings")
	},
	{
		group: "Place",
		label: "Change places with its source",
		fits: (s, see) => isReplica(s) && sourceIn(s, see) !== undefined &&
			isReplica(sourceIn(s, see)),
		words: plan("take-master")
	},
	{
		group: "Place",
		label: "Regroup its replicas",
		fits: (s) => replicas(s) > 1,
		words: plan("regroup-replicas")
	},
	{
		group: "Place",
		label: "Back to an equal place…",
		run: moveBack,
		fits: (s) => isReplica(s) && !runs(s)
	},
	{
		group: "Place",
		label: "Detach",
		fits: isReplica,
		words: plan("detach-replica")
	},
	{
		group: "Place",
		label: "Attach again",
		fits: (s) => s.IsDetachedMaster || s.IsDetached,
		words: plan("reattach-replica")
	},
	{
		group: "Place",
		label: "Forget its source",
		danger: true,
		fits: isReplica,
		words: plan("reset-replica")
	},

	{
		group: "Replication",
		label: "Start",
		fits: (s) => isReplica(s) && !replicates(s),
		words: plan("start-replica")
	},
	{
		group: "Replication",
		label: "Stop",
		fits: (s) => isReplica(s) && runs(s),
		words: plan("stop-replica")
	},
	{
		group: "Replication",
		label: "Restart",
		fits: (s) => isReplica(s) && runs(s),
		words: plan("restart-replica")
	},
	{
		group: "Replication",
		label: "Skip the failing query",
		danger: true,
		fits: (s) => Boolean(s.LastSQLError),
		words: plan("skip-query")
	},
	{group: "Replication", label: "Delay…", run: delay, fits: isReplica},
	{
		group: "Replication",
		label: "Use GTID",
		words: plan("enable-gtid"),
		fits: (s) => isReplica(s) && !s.UsingOracleGTID &&
			!s.UsingMariaDBGTID &&
			(s.SupportsOracleGTID || s.FlavorName === "MariaDB")
	},
	{
		group: "Replication",
		label: "Use file and position",
		fits: (s) => isReplica(s) && (s.UsingOracleGTID || s.UsingMariaDBGTID),
		words: plan("disable-gtid")
	},
	{
		group: "Replication",
		label: "Errant transactions: inject empty ones",
		fits: (s) => Boolean(s.GtidErrant),
		words: plan("gtid-errant-inject-empty")
	},
	{
		group: "Replication",
		label: "Errant transactions: reset its log",
		danger: true,
		fits: (s) => Boolean(s.GtidErrant),
		words: plan("gtid-errant-reset-master")
	},

	{
		group: "Server",
		label: "Set read-only",
		danger: (s) => !isReplica(s),
		fits: (s) => !s.ReadOnly,
		words: plan("set-read-only")
	},
	{
		group: "Server",
		label: "Set writable",
		danger: isReplica,
		fits: (s) => s.ReadOnly,
		words: plan("set-writeable")
	},
	{
		group: "Server",
		label: "Probe now",
		run: plain("Probe now", "refresh"),
		fits: () => true
	},
	{group: "Server", label: "New tag…", run: tag, fits: () => true},
	{
		group: "Server",
		label: "Forget it…",
		danger: true,
		run: forget,
		fits: () => true
	},
];

export function isDanger(action, server) {
	return typeof action.danger === "function" ? action.danger(server) :
												 Boolean(action.danger);
}

export function act(action, server, see) {
	if (action.run)
		return action.run(server, see);
	return propose({
		heading: `${action.label}: ${shownKey(server.Key)}`,
		danger: isDanger(action, server),
		cluster: see.cluster.ClusterAlias || see.cluster.ClusterName,
		choices: [{ label: "", words: action.words(server) }],
	});
}
