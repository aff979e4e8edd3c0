// SPDX-License-Identifier: Apache-2.0
// What stands above every page: menus, who looks, and what everybody must know.

import {details, maybe} from "./base/api.js";
import {el, plural, show} from "./base/dom.js";
import * as live from "./base/live.js";
import {choose, onChoice, session, setting} from "./base/settings.js";

const MENU = [
	["clusters", "Clusters"],
	["problems", "Problems"],
	["clusters-analysis", "Analysis"],
	["audit-recovery", "Recoveries"],
	["audit-failure-detection", "Detections"],
	["operations", "Operations"],
	["audit", "Audit"],
	["discover", "Discover"],
	["status", "Status"],
	["raft", "Raft"],
	["faq", "Help"],
];


const menu = el("nav", { "aria-label": "Pages" },
	MENU.map(([href, text]) => el("a", { href }, text)));

const who = el("span", { class: "who" });
export const messages = el("div", {class: "messages"});

function theme() {
	const chosen = setting("theme");
	if (chosen === "auto")
		delete document.documentElement.dataset.theme;
	else
		document.documentElement.dataset.theme = chosen;
}

export function header() {
	const pick = el("select", {
		"aria-label": "Color theme",
		change: () => choose("theme", pick.value)
	},
		[["auto", "Auto"], ["light", "Light"], ["dark", "Dark"]].map(
			([value, text]) => el("option",
				{ value, selected: value === setting("theme") }, text)));
	return el("header", { class: "top" },
		el("a", { class: "skip", href: `${location.pathname}#main` },
			"Skip to content"),
		el("a", { class: "logo", href: "clusters" },
			el("img", { src: "icon.svg", alt: "" }), "orchestrator"),
		menu,
		el("form", { action: "search", "data-go": true, role: "search" },
			el("input", {
				type: "search",
				name: "s",
				placeholder: "Find server",
				"aria-label": "Find a server in any cluster"
			})),
		pick, who);
}

// The page that is open, by its first word.
export function markMenu(word) {
	for (const link of menu.children)
		if (link.getAttribute("href") === word)
			link.setAttribute("aria-current", "page");
		else
			link.removeAttribute("aria-current");
}

// WebMessage, and the switch that keeps every cluster from failing over.
async function showMessages() {
	const recoveries =
		await details(["check-global-recoveries"]).catch(() => "");
	show(messages,
		recoveries === "disabled" &&
			el("div", { class: "note bad" },
				el("b", null,
					"Automatic recovery is disabled globally. "),
				el("a", { href: "status" }, "Status")),
		session.WebMessage &&
			el("div", { class: "note warn message" }, session.WebMessage));
}

async function countOperations() {
	const list = await maybe(["operations"]).catch(() => null);
	const link =
		[...menu.children].find((a) => a.getAttribute("href") === "operations");
	link.textContent = list?.length > 0 ?
		`Operations (${list.length})` :
		"Operations";
}

function onNews({ kind }) {
	if (kind === "operation" || kind === "all")
		countOperations();
	if (kind === "control" || kind === "all")
		showMessages();
}

export async function whoIsHere() {
	Object.assign(
		session, await maybe(["v2", "session"]).catch(() => null) ?? {});
	who.textContent = [
		session.User, session.Authorized ? "" : "read-only"
	].filter(Boolean).join(", ");
	theme();
	onChoice(theme);
	live.listen(onNews);
	onNews({ kind: "all" });
}
