// SPDX-License-Identifier: Apache-2.0
// News from orchestrator as they happen, and how old is what we show.
//
// One stream while the page is in sight.  The browser opens it again by itself
// and says what it saw last, so nothing is missed.  Where streams are cut (by a
// proxy, or an older orchestrator) everything is asked for every 1.5 seconds.

import {learnServerTime} from "./time.js";

const STALE_MS = 1800;	 // main.js asks something more often than this
const STREAM_QUIET_MS = 7000;  // the stream has an event every 5 s
const POLL_MS = 1500;
const KINDS =
	["cluster", "analysis", "recovery", "operation", "control", "raft"];

const listeners = new Set();
let stream = null;
let lastHeard = Date.now();
let worksUntil = 0;	 // the stream is trusted until then

export function heard() {
	lastHeard = Date.now();
}

// A question had no answer: do not wait for the clock to notice.
export function silent() {
	lastHeard = Math.min(lastHeard, Date.now() - STALE_MS);
}

// How long nothing was heard, in ms; 0 while all is well.
export function silence() {
	const ms = Date.now() - lastHeard;
	return ms < STALE_MS ? 0 : ms;
}

// fn({ kind, ...what }); kind "all": anything may have changed.
export function listen(fn) {
	listeners.add(fn);
	return () => listeners.delete(fn);
}

function tell(news) {
	for (const fn of [...listeners])
		fn(news);
}

function on(kind, event) {
	worksUntil = Date.now() + STREAM_QUIET_MS;
	heard();
	tell({ kind, ...JSON.parse(event.data) });
}

function open() {
	stream = new EventSource(new URL("../api/v2/events", document.baseURI));
	for (const kind of KINDS)
		stream.addEventListener(kind, (event) => on(kind, event));
	stream.addEventListener("alive", (event) => {
		worksUntil = Date.now() + STREAM_QUIET_MS;
		heard();
		learnServerTime(JSON.parse(event.data).Now);
	});
	// It does not know what we saw last: it was started anew, perhaps.
	stream.addEventListener("all", () => on("all", { data: "{}" }));
	stream.addEventListener("error", () => {
		worksUntil = 0;
	});
}

function close() {
	stream?.close();
	stream = null;
}

export function start() {
	open();
	document.addEventListener("visibilitychange", () => {
		if (document.hidden) {
			close();
			return;
		}
		lastHeard = Date.now();
		if (stream === null)
			open();
		tell({ kind: "all" });
	});
	setInterval(() => {
		if (document.hidden || Date.now() < worksUntil)
			return;
		if (stream.readyState === EventSource.CLOSED)
			open();
		tell({ kind: "all" });
	}, POLL_MS);
}
