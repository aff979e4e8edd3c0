// SPDX-License-Identifier: Apache-2.0
// Boxes and links as SVG.  What is drawn stays and moves; only a box that says
// something else now is drawn anew, and flashes.

import {flash, plural, svg} from "../base/dom.js";
import {keyText, shownKey} from "../base/names.js";
import {span} from "../base/time.js";
import {
	badgesOf,
	countProblems,
	hasSource,
	lagOf,
	roleOf,
	shortVersion,
	stateOf
} from "../server/state.js";
import {keyOf} from "./past.js";
import {SIZE, cellPlace} from "./place.js";
import {fitName, fitText, widthOf} from "./text.js";

const ROOM = SIZE.width - 34;

function label(x, y, name, text, size, room = ROOM, weight = 400) {
	const fit = name === "name" ? fitName : fitText;
	return svg("text", { x, y, class: name }, fit(text, room, size, weight));
}

function badges(list) {
	const out = [];
	let x = 14;
	for (const badge of list) {
		const width = widthOf(badge.text, 10, 600) + 8;
		if (x + width > SIZE.width - 8) {
			out.push(svg("text", { x, y: 51, class: "more" }, "…"));
			break;
		}
		out.push(svg("g", { class: `badge ${badge.level ?? ""}` },
			svg("title", null, badge.title),
			svg("rect", { x, y: 41, width, height: 13, rx: 3 }),
			svg("text", { x: x + 4, y: 51 }, badge.text)));
		x += width + 4;
	}
	return out;
}

function lagText(server) {
	const lag = lagOf(server);
	if (!hasSource(server) || server.IsPast)
		return "";
	return lag === null ? "lag unknown" :
		lag > 0			? `lag ${span(lag)}` :
						  "no lag";
}

// The edge in the colour of the data centre.
function side(height) {
	return svg("path", {
		class: "side",
		d: `M5 1.5h-1a3 3 0 0 0-3 3v${height - 9}` +
			"a3 3 0 0 0 3 3h1z"
	});
}

function serverBody({ box, height }, see) {
	const server = box.server, state = stateOf(server);
	const facts = [
		roleOf(server), lagText(server),
		`${server.FlavorName} ${shortVersion(server.Version)}`
	].filter(Boolean).join(" · ");
	return [
		svg("title", null,
			[server.DataCenter, server.Region, server.PhysicalEnvironment]
				.filter(Boolean)
				.join(" / ")),
		svg("rect", { class: "back", width: SIZE.width, height, rx: 7 }),
		side(height),
		svg("circle", { class: "light", cx: 18, cy: 15, r: 4.5 }),
		label(28, 19, "name", shownKey(server.Key, server.InstanceAlias), 13,
			ROOM - 6, 600),
		label(14, 34, "facts", state.words[0] ?? facts, 11, SIZE.width - 28,
			state.words.length > 0 ? 600 : 400),
		badges(badgesOf(server, see.more(server))),
		box.hidden && cells(box, box.hidden, see),
	];
}

function missingBody({ box, height }) {
	return [
		svg("rect", { class: "back", width: SIZE.width, height, rx: 7 }),
		label(14, 23, "name", shownKey(keyOf(box.id)), 13, ROOM, 600),
		label(14, 40, "facts", "undiscovered source", 11),
	];
}

// A small square for each server; the line below it is its data centre.
function cells(box, servers, see) {
	return servers.map((server, i) => {
		const { x, y, size } = cellPlace(box, i);
		return svg("g", {
			class: `cell ${stateOf(server).level} ` +
				see.dcClass(server.DataCenter),
			"data-server": keyText(server.Key)
		},
			svg("title", null,
				[
					shownKey(server.Key, server.InstanceAlias),
					...stateOf(server).words
				].join(", ")),
			svg("rect", { x, y, width: size, height: size, rx: 1.5 }),
			svg("path", { d: `M${x} ${y + size}h${size}` }));
	});
}

function groupBody({ box, height }, see) {
	const how = box.level === "good" ?
		"all healthy" :
		countProblems(box.servers).map(([, what]) => what).join(", ");
	return [
		svg("rect", { class: "back", width: SIZE.width, height, rx: 7 }),
		side(height),
		label(14, 17, "name",
			`${plural(box.servers.length, "replica")}, ${how}`, 12,
			SIZE.width - 24, 600),
		cells(box, box.servers, see),
	];
}

const BODY = {
	server: serverBody,
	missing: missingBody,
	group: groupBody
};

// The small circle at the right: folds what is below.
function fold(placed) {
	const { box, height } = placed;
	if (box.children.length === 0 && !box.hidden)
		return null;
	const text = box.hidden ? `+${box.hidden.length}` : "–";
	return svg("g",
		{ class: "fold", transform: `translate(${SIZE.width}, ${height / 2})` },
		svg("title", null,
			box.hidden ? "Expand replicas" : "Collapse replicas"),
		svg("circle", { r: box.hidden ? 13 : 8 }),
		svg("text", { y: 3.5 }, text));
}

function spoken(placed) {
	const { box } = placed;
	if (box.kind === "missing")
		return `${box.id}, undiscovered source`;
	if (box.kind === "group")
		return `${plural(box.servers.length, "replica")}, ${
				   box.level}; Enter ` +
			"shows each of them";
	const server = box.server;
	return [
		shownKey(server.Key, server.InstanceAlias),
		roleOf(server, server.Replicas?.length),
		server.ReadOnly ? "read-only" : "writable", ...stateOf(server).words,
		server.IsDowntimed && "in downtime", server.DataCenter,
		box.hidden && `${box.hidden.length} more are collapsed`
	].filter(Boolean)
		.join(", ");
}

function classOf({ box }, see) {
	const level = box.kind === "server" ? stateOf(box.server).level :
										  box.level ?? "unknown";
	return [
		"box", box.kind, level, see.dcClass(box.dc),
		box.id === see.marked ? "marked" : "", see.matches(box) ? "" : "faded"
	].filter(Boolean)
		.join(" ");
}

// What happened to a server, as opposed to what time does to it.
function newsOf(server, see) {
	return [
		server.Problems, roleOf(server), server.ReadOnly, server.Version,
		server.IsDowntimed,
		badgesOf(server, see.more(server)).map((b) => b.text)
	];
}

const cellSum = (servers) => servers?.map((s) => [s.Key, stateOf(s).level]);

// Of the box itself, and of those folded in it.
function sumOf({ box }, see) {
	return {
		own: JSON.stringify(box.kind === "server" ? newsOf(box.server, see) :
													cellSum(box.servers)),
		below: JSON.stringify(cellSum(box.hidden))
	};
}

// To fold something is no news.
function isNews(was, is) {
	return was !== undefined &&
		(was.own !== is.own ||
			(was.below && is.below && was.below !== is.below));
}

// How it is drawn may change while nothing happened.
function formOf(placed, see) {
	const { box, height } = placed;
	return [
		see.look, height, box.children.length > 0, spoken(placed),
		box.server && lagText(box.server)
	].join();
}

function link(from, to) {
	const x1 = from.x + SIZE.width, y1 = from.y + from.height / 2;
	const x2 = to.x, y2 = to.y + to.height / 2, half = (x1 + x2) / 2;
	return `M${x1} ${y1}C${half} ${y1} ${half} ${y2} ${x2} ${y2}`;
}

// Who follows whom in a ring, beside the boxes of its members.
function ringLink(from, to) {
	const y1 = from.y + from.height / 2, y2 = to.y + to.height / 2;
	const out = 26 + Math.min(40, Math.abs(y2 - y1) / 12);
	const shift = y1 < y2 ? -6 : 6;
	return `M${from.x} ${y1 + shift}C${from.x - out} ${y1 + shift} ` +
		`${to.x - out} ${y2 + shift} ${to.x} ${y2 + shift}`;
}

function linkClass(from, to) {
	const server = to.box.server;
	const stopped = server !== null && server !== undefined &&
		stateOf(server).level !== "good" && !server.ReplicationIOThreadRuning;
	const far = from.box.dc && to.box.dc && from.box.dc !== to.box.dc;
	return ["link", far ? "far" : "", stopped ? "stopped" : ""]
		.filter(Boolean)
		.join(" ");
}

function drawLinks(layer, boxes) {
	const at = new Map(boxes.map((b) => [b.box.id, b]));
	const paths = [];
	for (const to of boxes) {
		const from = at.get(to.parent);
		if (from !== undefined)
			paths.push(
				svg("path", { class: linkClass(from, to), d: link(from, to) }));
		const source = to.box.ring && at.get(to.box.source);
		if (source)
			paths.push(svg("path", {
				class: `${linkClass(source, to)} ring`,
				d: ringLink(source, to)
			}));
	}
	layer.replaceChildren(...paths);
}

function drawBox(node, placed, see) {
	const sum = sumOf(placed, see), form = formOf(placed, see);
	if (node.sum?.own !== sum.own || node.sum.below !== sum.below ||
		node.form !== form) {
		node.replaceChildren(
			...[BODY[placed.box.kind](placed, see), fold(placed)]
				.flat(Infinity)
				.filter(Boolean));
		node.setAttribute("aria-label", spoken(placed));
		if (isNews(node.sum, sum))
			flash(node);
		node.sum = sum;
		node.form = form;
	}
	const name = classOf(placed, see);
	if (node.look !== name) {
		const flashing = node.classList.contains("flash");
		node.setAttribute("class", flashing ? `${name} flash` : name);
		node.look = name;
	}
	// A style, not an attribute: it moves there.
	node.style.transform = `translate(${placed.x}px, ${placed.y}px)`;
	node.placed = placed;
}

// see: what the picture depends on besides the servers:
//	dcClass(name), more(server), matches(box), marked,
//	look (text; another one draws all anew)
export function draw(layers, boxes, see) {
	const old = new Map([...layers.boxes.children].map((n) => [n.id0, n]));
	const nodes = boxes.map((placed) => {
		const node = old.get(placed.box.id) ??
			svg("g", { role: "treeitem", tabindex: -1 });
		node.id0 = placed.box.id;
		drawBox(node, placed, see);
		return node;
	});
	drawLinks(layers.links, boxes);
	const same = nodes.length === layers.boxes.children.length &&
		nodes.every((n, i) => n === layers.boxes.children[i]);
	if (!same)
		layers.boxes.replaceChildren(...nodes);
	return nodes;
}
