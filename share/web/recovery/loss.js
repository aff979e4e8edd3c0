// SPDX-License-Identifier: Apache-2.0
// The note of a failover dialog that says whether transactions can be lost.

import {maybe} from "../base/api.js";
import {el} from "../base/dom.js";
import {note} from "../base/parts.js";

/** The routes that promote a replica without waiting for the primary. */
export const FAILOVER_ROUTES =
	["force-master-failover", "force-master-takeover", "promote", "recover"];

/**
 * A plan compares only the transactions that orchestrator has seen. Whether
 * later commits are safe follows from the durability of the cluster.
 * @param {string} cluster Its alias or name.
 */
export async function lossNote(cluster) {
	/** @type {?import("./status.js").Status} */
	const status = await maybe(["cluster-status", cluster]).catch(() => null);
	if (status === null)
		return note("warn loss", el("b", null, "Transactions may be lost."),
			" The durability of the cluster is unknown.");
	const isSafe = status.Durable && !status.Asynchronous;
	const risks = status.Conditions.filter((c) => c.Dimension === "durable");
	return note(`${isSafe && risks.length === 0 ? "good" : "warn"} loss`,
		el("b", null,
			isSafe ? "No loss of acknowledged transactions is expected." :
					 "Transactions can be lost."),
		status.Durability &&
			` ${status.Durability.replace(/^./, (c) => c.toUpperCase())}.`,
		risks.length > 0 &&
			el("ul", null, risks.map((c) => el("li", null, c.Message))));
}
