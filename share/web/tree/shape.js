// SPDX-License-Identifier: Apache-2.0
// From the servers of a cluster to a picture's boxes: who stands below whom,
// whatever replicates from whatever.  Pure.
//
// A box: { id, kind, server, servers, children, ring, dc }
//	server	one server
//	missing	a source that nobody knows, known by its replicas only
//	group	leaves beside each other in one state

import {keyText} from "../base/names.js";
import {stateOf} from "../server/state.js";

export const GROUP_MIN = 2;		 // fewer are not worth a group
export const AUTO_COMPACT = 40;	 // servers; from here on leaves are grouped
const ROWS_MAX = 16;			 // that a page can hold

// A secondary of a replication group stands below the group's primary.
function sourceOf(server) {
	const primary = server.ReplicationGroupPrimaryInstanceKey;
	if (server.ReplicationGroupName && primary?.Hostname &&
		keyText(primary) !== keyText(server.Key))
		return keyText(primary);
	if (!server.MasterKey?.Hostname || server.IsDetachedMaster)
		return null;
	return keyText(server.MasterKey);
}

function box(server) {
	const id = keyText(server.Key);
	return {
		id,
		kind: "server",
		server,
		servers: [server],
		children: [],
		source: sourceOf(server),
		dc: server.DataCenter
	};
}

function missing(id) {
	return {
		id,
		kind: "missing",
		server: null,
		servers: [],
		children: [],
		source: null,
		dc: ""
	};
}

// The boxes that replicate in a circle, in its order; each has one source, so a
// box that leads to itself is in one.
function ringOf(from, boxes) {
	const ring = [];
	let at = from;
	do {
		ring.push(at);
		at = boxes.get(at.source);
	} while (at !== undefined && !ring.includes(at));
	return at === from ? ring : null;
}

// Members of a ring stand at the top side by side, the one that the cluster is
// named after first.
function markRings(boxes) {
	for (const each of boxes.values()) {
		if (each.ring || each.source === null || each.seen)
			continue;
		const trail = [];
		let at = each;
		while (at !== undefined && !at.seen) {
			at.seen = true;
			trail.push(at);
			at = boxes.get(at.source);
		}
		if (at === undefined || !trail.includes(at))
			continue;
		const ring = ringOf(at, boxes);
		const first = ring.findIndex((b) => b.server?.ClusterName === b.id);
		const turned =
			first < 0 ? ring : [...ring.slice(first), ...ring.slice(0, first)];
		turned.forEach((b, i) => {
			b.ring = { place: i, of: turned.map((m) => m.id) };
		});
	}
}

// Those with replicas first, then by name, so that a picture stays as it is.
function byWeight(a, b) {
	return (a.ring?.place ?? 0) - (b.ring?.place ?? 0) ||
		(b.children.length > 0) - (a.children.length > 0) ||
		a.id.localeCompare(b.id, undefined, { numeric: true });
}

// All tops; usually one.
export function forest(servers) {
	const boxes = new Map(servers.map((s) => [keyText(s.Key), box(s)]));
	for (const each of [...boxes.values()])
		if (each.source !== null && !boxes.has(each.source))
			boxes.set(each.source, missing(each.source));
	markRings(boxes);
	const tops = [];
	for (const each of boxes.values()) {
		const source = each.ring ? undefined : boxes.get(each.source);
		(source?.children ?? tops).push(each);
	}
	for (const each of boxes.values())
		each.children.sort(byWeight);
	return tops.sort(byWeight);
}

function canGroup(each) {
	return each.kind === "server" && each.children.length === 0 && !each.ring;
}

const byCenter = (a, b) =>
	(a.DataCenter ?? "").localeCompare(b.DataCenter ?? "") ||
	keyText(a.Key).localeCompare(keyText(b.Key), undefined, { numeric: true });

// Leaves of one parent and state become one box, unless it was opened (its id is
// in open).
function grouped(parent, open) {
	const lots = new Map();
	for (const each of parent.children.filter(canGroup)) {
		const { level } = stateOf(each.server);
		const id = `${parent.id} ${level}`;
		const lot = lots.get(id) ?? {
			id,
			kind: "group",
			server: null,
			level,
			servers: [],
			children: [],
			members: []
		};
		lot.servers.push(each.server);
		lot.members.push(each);
		lots.set(id, lot);
	}
	const out = parent.children.filter((each) => !canGroup(each));
	for (const lot of lots.values()) {
		const centers = new Set(lot.servers.map((s) => s.DataCenter));
		lot.dc = centers.size === 1 ? [...centers][0] : "";
		lot.servers.sort(byCenter);
		if (lot.members.length < GROUP_MIN || open.has(lot.id))
			out.push(...lot.members);
		else
			out.push(lot);
	}
	return out;
}

// Every server below a box.
export function below(each) {
	return each.hidden ??
		each.children.flatMap((c) => [...c.servers, ...below(c)]);
}

// It shows those below as small squares instead.
function fold(each) {
	return {...each, children: [], hidden: below(each) };
}

function isWell(each) {
	return below(each).every((s) => ["good", "off"].includes(stateOf(s).level));
}

function rows(tops) {
	return tops.reduce((n, each) => n + Math.max(1, rows(each.children)), 0);
}

// Fold what is well at that depth and has something below.
function foldAt(tops, depth, unfolded) {
	return tops.map((each) => {
		if (depth > 0)
			return {
				...each,
				children: foldAt(each.children, depth - 1, unfolded)
			};
		return each.children.length > 0 && !unfolded.has(each.id) &&
				isWell(each) ?
			fold(each) :
			each;
	});
}

// Healthy siblings that were folded to save space become one group.
function groupFolded(parent, folded, open) {
	const id = `${parent.id} branches`;
	const lot = parent.children.filter((c) => c.hidden && !folded.has(c.id) &&
			stateOf(c.server).level === "good");
	const merges = lot.length >= GROUP_MIN && !open.has(id);
	const children = parent.children.filter((c) => !(merges && lot.includes(c)))
						 .map((c) => groupFolded(c, folded, open));
	if (merges)
		children.push({
			id,
			kind: "group",
			server: null,
			level: "good",
			dc: "",
			servers: [...lot.map((c) => c.server), ...lot.flatMap((c) => c.hidden)],
			children: []
		});
	return {...parent, children };
}

function depthOf(tops) {
	return tops.reduce((d, each) => Math.max(d, 1 + depthOf(each.children)), 0);
}

// What is to be seen.  folded, unfolded and open hold the ids that the viewer
// folded, unfolded and opened.  When compact, leaves are grouped, and where it is
// still too much for a page, what is well is folded, the deepest first: trouble
// stays in sight.
export function visible(tops, {compact, folded, unfolded, open}) {
	const see = (each) => {
		if (folded.has(each.id) && each.children.length > 0)
			return fold(each);
		const children = compact ? grouped(each, open) : each.children;
		return {...each, children: children.map(see) };
	};
	let out = tops.map(see);
	for (let depth = depthOf(out) - 2;
		 compact && depth > 0 && rows(out) > ROWS_MAX; depth--)
		out = foldAt(out, depth, unfolded);
	return compact && rows(out) > 2 * ROWS_MAX ?
		out.map((top) => groupFolded(top, folded, open)) :
		out;
}

// All boxes, each before those below it.
export function walk(tops, fn, depth = 0) {
	for (const each of tops) {
		fn(each, depth);
		walk(each.children, fn, depth + 1);
	}
}
