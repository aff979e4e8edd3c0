// SPDX-License-Identifier: Apache-2.0
// What orchestrator makes of a failure, in words; codes stand beside them.

import {el} from "../base/dom.js";
import {serverLink} from "../base/names.js";
import {span} from "../base/time.js";

const STRUCTURE = {
	StatementAndMixedLoggingReplicasStructureWarning:
		"replicas log in STATEMENT and MIXED format",
	StatementAndRowLoggingReplicasStructureWarning:
		"replicas log in STATEMENT and ROW format",
	MixedAndRowLoggingReplicasStructureWarning:
		"replicas log in MIXED and ROW format",
	MultipleMajorVersionsLoggingReplicasStructureWarning:
		"replicas that could take over have several versions",
	NoLoggingReplicasStructureWarning: "no replica logs what it replicates",
	DifferentGTIDModesStructureWarning: "GTID modes differ",
	ErrantGTIDStructureWarning: "replicas have errant transactions",
	NoFailoverSupportStructureWarning:
		"replicas can only be moved by hand: neither GTID nor Pseudo-GTID",
	NoWriteableMasterStructureWarning: "no primary is writable",
	NotEnoughValidSemiSyncReplicasStructureWarning:
		"too few semi-sync replicas are well",
};

export function structureWords(code) {
	return STRUCTURE[code] ?? code;
}

// A planned switchover is recorded as DeadMaster, as in orchestrator 3.
export function causeOf(entry) {
	return entry.CommandHint?.startsWith("graceful") ? "Planned switchover" :
													   entry.Analysis;
}

export function isFailure(entry) {
	return entry.Analysis !== "NoProblem";
}

export function isSplitBrain(entry) {
	return entry.Analysis === "MultipleWritableMasters";
}

export function levelOf(entry) {
	if (isSplitBrain(entry))
		return "dead";
	if (entry.IsDowntimed || entry.SkippableDueToDowntime)
		return "off";
	return isFailure(entry) ? "dead" : "warn";
}

const structureOf = (entry) =>
	(entry.StructureAnalysis ?? []).map(structureWords).join("; ");

export function entryLine(entry) {
	const structure = structureOf(entry);
	return el("div", { class: `note ${levelOf(entry)}` },
		isFailure(entry) && el("b", null, entry.Analysis),
		isFailure(entry) && " at ", !isFailure(entry) && "Structure below ",
		serverLink(entry.AnalyzedInstanceKey), ": ",
		isFailure(entry) && entry.Description,
		isFailure(entry) && structure && "; ", structure,
		!isFailure(entry) && entry.Advice && `. ${entry.Advice}`,
		entry.IsDowntimed &&
			el("span", { class: "quiet" },
				` (downtime for ${
					span(entry.DowntimeRemainingSeconds)} more)`));
}

// Of the worst one, what and where; how it is known stands on the cluster's page.
export function entryShort([entry, ...others]) {
	return el("div", { class: `note ${levelOf(entry)}` },
		isFailure(entry) ?
			[
				el("b", null, entry.Analysis), " ",
				serverLink(entry.AnalyzedInstanceKey), el("br"),
				(entry.Description ?? "").replace(/( \(|\. ).*/s, "")
			] :
			structureOf(entry),
		others.length > 0 &&
			el("span", { class: "quiet" }, `; ${others.length} more`));
}

// Failures first, downtimed ones last.
export function bySeverity(a, b) {
	const rank = { dead: 0, warn: 1, off: 2 };
	return rank[levelOf(a)] - rank[levelOf(b)] ||
		b.CountReplicas - a.CountReplicas;
}
