// SPDX-License-Identifier: Apache-2.0
// What orchestrator makes of a failure, in words; codes stand beside them.

import {el} from "../base/dom.js";
import {serverLink} from "../base/names.js";
import {span} from "../base/time.js";

const STRUCTURE = {
	StatementAndMixedLoggingReplicasStructureWarning:
		"replicas mix binlog_format STATEMENT and MIXED",
	StatementAndRowLoggingReplicasStructureWarning:
		"replicas mix binlog_format STATEMENT and ROW",
	MixedAndRowLoggingReplicasStructureWarning:
		"replicas mix binlog_format MIXED and ROW",
	MultipleMajorVersionsLoggingReplicasStructureWarning:
		"candidate replicas run different major versions",
	NoLoggingReplicasStructureWarning: "no replica has log_replica_updates=ON",
	DifferentGTIDModesStructureWarning: "GTID modes differ",
	ErrantGTIDStructureWarning: "replicas have errant transactions",
	NoFailoverSupportStructureWarning:
		"a replica uses neither GTID nor Pseudo-GTID, and can be lost in a failover",
	NoWriteableMasterStructureWarning: "no primary is writable",
	NotEnoughValidSemiSyncReplicasStructureWarning:
		"too few healthy semi-sync replicas",
};

export function structureWords(code) {
	return STRUCTURE[code] ?? code;
}

// A planned switchover is recorded as DeadMaster, as in orchestrator 3.
export function isSwitchover(entry) {
	return Boolean(entry.CommandHint?.startsWith("graceful"));
}

export function causeOf(entry) {
	if (entry.CommandHint === "promote")
		return "Promotion by an operator";
	return isSwitchover(entry) ? "Planned switchover" : entry.Analysis;
}

export function isFailure(entry) {
	return entry.Analysis !== "NoProblem";
}

export function isSplitBrain(entry) {
	return entry.Analysis === "MultipleWritableMasters";
}

function levelOf(entry) {
	if (isSplitBrain(entry))
		return "dead";
	if (entry.IsDowntimed || entry.SkippableDueToDowntime)
		return "off";
	return isFailure(entry) ? "dead" : "warn";
}

const structureOf = (entry) =>
	(entry.StructureAnalysis ?? []).map(structureWords).join("; ");

function entryLine(entry) {
	const structure = structureOf(entry);
	return el("div", { class: `note ${levelOf(entry)}` },
		isFailure(entry) && el("b", null, entry.Analysis),
		isFailure(entry) && " at ", !isFailure(entry) && "Structure warning for ",
		serverLink(entry.AnalyzedInstanceKey), ": ",
		isFailure(entry) && entry.Description,
		isFailure(entry) && structure && "; ", structure,
		!isFailure(entry) && entry.Advice && `. ${entry.Advice}`,
		entry.IsDowntimed &&
			el("span", { class: "quiet" },
				` (downtime for ${
					span(entry.DowntimeRemainingSeconds)} more)`));
}

// Replicas that cannot connect to their primary share one line.
export function entryLines(entries) {
	const isCutOff = (e) => e.Analysis === "FirstTierReplicaFailingToConnectToMaster";
	const replicas = entries.filter(isCutOff);
	if (replicas.length < 2)
		return entries.map(entryLine);
	return [
		entries.filter((e) => !isCutOff(e)).map(entryLine),
		el("div", { class: "note bad" },
			`${replicas.length} replicas cannot connect to the primary: `,
			replicas.map((e, i) => [i > 0 && ", ", serverLink(e.AnalyzedInstanceKey)]))
	];
}

// Failures first, downtimed ones last.
export function bySeverity(a, b) {
	const rank = { dead: 0, warn: 1, off: 2 };
	return rank[levelOf(a)] - rank[levelOf(b)] ||
		b.CountReplicas - a.CountReplicas;
}
