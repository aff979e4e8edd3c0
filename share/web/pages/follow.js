// SPDX-License-Identifier: Apache-2.0
// A cluster is named after its primary.  After a failover the old name leads to a
// dead server that stands alone: whoever watched goes along with the others.

import {get, place} from "../base/api.js";
import {el} from "../base/dom.js";
import {keyText} from "../base/names.js";

// Once a page has shown the recorded primary, it is loaded by cluster id, and its
// address follows the cluster's name. A page opened on a former primary stays.
export function follow({ info, state }, args) {
	if (!state || state.ClusterName !== info.ClusterName)
		return;
	const renamed = args.followed && args.followed.name !== info.ClusterName;
	args.followed = { hint: `id:${state.ClusterId}`, name: info.ClusterName };
	if (renamed && !args.alias && args.name !== args.followed.hint)
		history.replaceState(null, "", place("cluster", info.ClusterName));
}

// For who comes later, by an old bookmark: where the others went.
export async function successorOf(servers) {
	if (servers.length !== 1 || servers[0].IsLastCheckValid)
		return null;
	const list = await get(
		["audit-recovery", "cluster", servers[0].ClusterName,
			0]).catch(() => []);
	return list.find((r) => r.IsSuccessful)?.SuccessorKey ?? null;
}

export function successorNote(key) {
	return key &&
		el("div", { class: "note warn" },
			"This server was replaced in a failover. The cluster continues ",
			el("a",
				{ href: place("cluster", "instance", key.Hostname, key.Port) },
				`with ${keyText(key)}`),
			".");
}
