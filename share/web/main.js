// SPDX-License-Identifier: Apache-2.0
// Which page is shown, and when it is asked for again.

import {el, show} from "./base/dom.js";
import * as live from "./base/live.js";
import {span} from "./base/time.js";
import {header, markMenu, messages, whoIsHere} from "./header.js";
import {find} from "./routes.js";

const AGAIN_MS = 15000;	 // also without news: ages and lags go on
const CALM_MS = 700;	 // news that come together are one
const root = new URL(".", document.baseURI);  // ".../web/"
const main = el("main", { id: "main", tabindex: -1 });
const lost = el("div", { class: "lost", role: "alert", hidden: true });
let shown = null;  // { page, args, box, data, timer, busy, late, took }

function fail(error) {
	if (shown.data === undefined)
		show(shown.box, el("div", { class: "note bad" }, error.message));
	tellLost();
}

async function refresh() {
	const now = shown;
	clearTimeout(now.timer);
	if (now.busy) {
		now.late = true;
		return;
	}
	now.busy = true;
	now.late = false;
	const began = performance.now();
	try {
		const data = await now.page.load(now.args);
		if (now !== shown)
			return;
		now.page.draw(now.box, data, now.args, refresh);
		now.data = data;
		document.title = `${now.page.title(now.args, data)} – orchestrator`;
	} catch (error) {
		if (now !== shown)
			return;
		if (error.status === undefined)
			console.error(error);
		fail(error);
	}
	now.busy = false;
	// A large cluster takes its time: it is asked for less often.
	now.took = performance.now() - began;
	now.timer = setTimeout(refresh, now.late ? pause(now) : AGAIN_MS);
}

function pause({ took }) {
	return Math.max(CALM_MS, took * 4);
}

function onNews(news) {
	if (shown === null ||
		!(news.kind === "all" || shown.page.wants(news, shown.data)))
		return;
	if (shown.busy) {
		shown.late = true;
		return;
	}
	if (!shown.late) {
		shown.late = true;
		clearTimeout(shown.timer);
		shown.timer = setTimeout(refresh, pause(shown));
	}
}

function open() {
	clearTimeout(shown?.timer);
	const path = location.pathname.slice(root.pathname.length);
	const { page, args } = find(path, new URLSearchParams(location.search));
	const box = el("div", { class: page.wide ? "page wide" : "page" });
	const title = page.title(args);
	shown = { page, args, box, busy: false, late: false, took: 0 };
	show(main, !page.wide && el("h1", null, title), box);
	document.title = `${title} – orchestrator`;
	markMenu(path.split("/")[0]);
	refresh();
}

function go(url) {
	history.pushState(null, "", url);
	open();
	main.focus({ preventScroll: true });
	scrollTo(0, 0);
}

function isPage(url) {
	return url.origin === root.origin && url.pathname.startsWith(root.pathname);
}

// Links and forms lead from page to page without a new start.
function onClick(event) {
	const link = event.target.closest?.("a[href]");
	if (link === null || event.button !== 0 || event.ctrlKey || event.metaKey ||
		event.shiftKey || event.altKey || event.defaultPrevented || link.hash)
		return;
	const url = new URL(link.href);
	if (isPage(url)) {
		event.preventDefault();
		go(url);
	}
}

function onSubmit(event) {
	const form = event.target;
	if (!form.hasAttribute("data-go"))
		return;
	event.preventDefault();
	const url = new URL(form.getAttribute("action"), root);
	for (const [name, value] of new FormData(form))
		url.searchParams.set(name, value);
	go(url);
}

function onKey(event) {
	if (event.key !== "/" ||
		event.target.closest("input, select, textarea, dialog"))
		return;
	const field = document.querySelector("[data-search]") ??
		document.querySelector("header input");
	event.preventDefault();
	field.focus();
}

// Nothing heard for a while: say so, and how old it is what stands there.
function tellLost() {
	const ms = live.silence();
	lost.hidden = ms === 0;
	document.body.classList.toggle("stale", ms > 0);
	if (ms > 0)
		show(lost, el("b", null, "No connection to orchestrator. "),
			`The data shown is ${span(ms / 1000)} old.`);
}

document.body.replaceChildren(header(), lost, messages, main);
document.addEventListener("click", onClick);
document.addEventListener("submit", onSubmit);
document.addEventListener("keydown", onKey);
addEventListener("popstate", open);
live.listen(onNews);
setInterval(tellLost, 1000);
await whoIsHere();
open();
live.start();
