// SPDX-License-Identifier: Apache-2.0
// The daemon suggests commands in the form "-c NAME", which never asks. The pages
// show the short form, which prints its plan and asks; see doc/client.md.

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
};

/** @param {string} message */
export function withShortCommands(message) {
	return message.replace(
		/(orchestrator-client) -c ([a-z-]+)(?: -[ia](?= ))?/g,
		(_, program, name) => `${program} ${SHORT_NAMES[name] ?? name}`);
}
