// SPDX-License-Identifier: Apache-2.0
// The daemon suggests commands in the form "-c NAME", which never asks. The pages
// show the short form, which prints its plan and asks; see src/base/suggestion.h.

/**
 * The commands whose short form has another name.
 * @type {Record<string, string>}
 */
const SHORT_NAMES = {
	"ack-cluster-recoveries": "ack",
	"begin-downtime": "downtime",
	"cancel-job": "cancel",
	"cluster-status": "status",
	"failover-verdict": "verdict",
	"force-master-failover": "failover",
	"resume-cluster": "resume",
	"set-cluster-policy": "policy",
};

/** @type {Record<string, string>} */
const SHORT_FLAGS = {
	" -d ": " --to ",
	" -k ": " "
};

/** @param {string} message */
export function withShortCommands(message) {
	return message.replace(
		/(orchestrator-client) -c ([a-z-]+)(?: -i( \S+)( -[dk] )?)?/g,
		(_, program, name, server, flag) =>
			`${program} ${SHORT_NAMES[name] ?? name}${server ?? ""}${
				SHORT_FLAGS[flag] ?? ""}`);
}
