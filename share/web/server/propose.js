// SPDX-License-Identifier: Apache-2.0
// Nothing is done to a server before its plan was seen: it is fetched as a dry run,
// and only then can it be carried out.  What is dangerous wants the cluster's name.

import {mayOperate} from "../base/access.js";
import {change, get, maybe} from "../base/api.js";
import {el, plural, show} from "../base/dom.js";
import {keyText, sameKey, shownKey} from "../base/names.js";
import {FAILOVER_ROUTES, lossNote} from "../recovery/loss.js";
import {planBody, runBody} from "./plan.js";
import {hasSource} from "./state.js";

const LOOK_MS = 700;

// The query parameters that a plan can list in Consent.
const CONSENT = {
	"accept-loss": "I accept the known or possible loss of transactions",
	"accept-unfenced": "No client can write to the servers that cannot be fenced",
};

class Proposal {
	constructor({ heading, choices, danger, cluster, text }) {
		this.choices = choices.map((choice) => ({ danger, ...choice }));
		this.cluster = cluster;
		this.consent = [];
		this.body = el("div", { class: "body", "aria-live": "polite" });
		this.go = el("button", {
			type: "button",
			class: "primary",
			disabled: true,
			click: () => this.run()
		},
			"Execute");
		this.stop = el("button",
			{ type: "button", click: () => this.dialog.close() }, "Cancel");
		this.name = this.nameField();
		this.dialog = el("dialog",
			{ class: "plan", close: () => this.over(), "aria-label": heading },
			el("h2", null, heading), text && el("p", null, text),
			choices.length > 1 && this.chooser(), this.body,
			el("div", { class: "buttons" }, this.name, this.stop, this.go));
		this.ended = new Promise((resolve) => {
			this.resolve = resolve;
		});
	}

	chooser() {
		const select = el("select", {
			change: () => this.choose(this.choices[select.selectedIndex])
		},
			this.choices.map((c) => el("option", null, c.label)));
		return el("p", null, el("label", null, "Action: ", select));
	}

	nameField() {
		this.typed = el("input", {
			type: "text",
			autocomplete: "off",
			spellcheck: "false",
			input: () => this.allow(),
			"aria-label": "Name of the cluster"
		});
		this.risks = el("span");
		return el("p", { class: "confirm", hidden: true }, this.risks,
			el("label", null, "To confirm, type ",
				el("b", null, this.cluster), " ", this.typed));
	}

	consentFields(plan) {
		this.consent = (plan.Consent ?? []).map((name) =>
			el("input", { type: "checkbox", name, change: () => this.allow() }));
		return this.consent.map((box) =>
			el("label", { class: "consent" }, box, " ", CONSENT[box.name]));
	}

	allow() {
		this.go.disabled = !this.ready || !mayOperate() ||
			this.consent.some((box) => !box.checked) ||
			(this.choice.danger && this.typed.value.trim() !== this.cluster);
	}

	async choose(choice) {
		this.choice = choice;
		this.ready = false;
		this.name.hidden = !choice.danger;
		this.go.className = choice.danger ? "danger" : "primary";
		this.allow();
		show(this.body, el("p", { class: "quiet" }, "Planning…"));
		let shown;
		try {
			const { Details: plan } =
				await get(choice.words, {...choice.query, "dry-run": "true" });
			// planBody() reports a loss that is known or cannot be determined.
			const loss = FAILOVER_ROUTES.includes(choice.words[0]) &&
				plan.Loss === "" && await lossNote(this.cluster);
			if (this.choice !== choice)
				return;
			shown = [loss, planBody(plan)];
			show(this.risks, ...this.consentFields(plan));
			this.title = plan.Title;
			this.words = choice.confirmed?.(plan) ?? choice.words;
			this.ready = true;
		} catch (error) {
			shown = el("p", { class: "note bad" }, el("b", null, "Refused: "),
				error.message);
		}
		if (this.choice !== choice)
			return;
		show(this.body, shown);
		this.name.hidden ||= !this.ready;
		this.allow();
	}

	// What is under way now, while the answer is awaited.
	async look() {
		const all = await maybe(["operations"]).catch(() => null);
		const mine = all?.find((o) => o.Title === this.title);
		if (this.running && mine !== undefined)
			show(this.body, runBody(mine.Run));
	}

	// The cluster may have changed while the dialog was open.
	async checkPlan() {
		const { words, choice: { query } } = this;
		const { Details: plan } = await get(words, {...query, "dry-run": "true" });
		if (plan.Title !== this.title)
			throw new Error(`Nothing was changed, because the plan is now: ${plan.Title}`);
	}

	async run() {
		const { words, choice: { query } } = this;
		this.running = true;
		this.go.disabled = true;
		this.name.hidden = true;
		this.stop.textContent = "Close (keeps running)";
		show(this.body, el("p", null, "Running…"));
		const timer = setInterval(() => this.look(), LOOK_MS);
		let note, report;
		try {
			await this.checkPlan();
			const given = Object.fromEntries(this.consent.map((box) => [box.name, "true"]));
			const answer = await change(words, {...query, ...given, details: "report" });
			note = el("p", { class: answer.Warning ? "note warn" : "note good" },
				answer.Message ?? "Done");
			report = answer.Details;
		} catch (error) {
			note = el("p", { class: "note bad" }, el("b", null, "Failed: "),
				error.message);
			report = error.details;
		}
		clearInterval(timer);
		this.running = false;
		show(this.body, note, report?.Run && runBody(report.Run));
		this.stop.textContent = "Close";
		this.go.hidden = true;
	}

	over() {
		this.dialog.remove();
		this.resolve();
	}

	open() {
		document.body.append(this.dialog);
		this.dialog.showModal();
		this.choose(this.choices[0]);
		return this.ended;
	}
}

// choices: [{ label, words, query, danger }]; words are the operation's path.
// confirmed(plan), if a choice has it, gives the words that run exactly that plan.
// danger beside them holds for those that do not say.
// Resolves when the dialog is closed.
export function propose(what) {
	return new Proposal(what).open();
}

// The primary itself, dropped on its replica.
function crosswise(server, target) {
	const from = [server.Key.Hostname, server.Key.Port];
	const to = [target.Key.Hostname, target.Key.Port];
	return [
		{
			label: `Switch over to ${shownKey(target.Key)}`,
			danger: true,
			words: ["graceful-master-takeover-auto", ...from, ...to]
		},
		{
			label: "Make co-primaries (circular replication)",
			words: ["make-co-master", ...to]
		},
	];
}

function ways(server, target) {
	const from = [server.Key.Hostname, server.Key.Port];
	const to = [target.Key.Hostname, target.Key.Port];
	const choices = [
		{ label: "Automatic", words: ["relocate", ...from, ...to] },
		{ label: "GTID", words: ["move-below-gtid", ...from, ...to] },
		{ label: "Pseudo-GTID", words: ["match", ...from, ...to] },
		{
			label: "Binlog position (siblings only)",
			words: ["move-below", ...from, ...to]
		},
	];
	if (server.Replicas?.length > 0)
		choices.push({
			label: `Relocate only its ${
				plural(server.Replicas.length, "replica")}`,
			words: ["relocate-replicas", ...from, ...to]
		});
	if (sameKey(server.MasterKey, target.Key))
		choices.unshift(hasSource(target) ?
				{
					label: "Swap with source",
					words: ["take-master", ...from]
				} :
				{
					danger: true,
					label: "Switch over to this replica",
					words: ["graceful-master-takeover-auto", ...to, ...from]
				});
	return choices;
}

export function isCrosswise(server, target) {
	return !hasSource(server) && sameKey(target.MasterKey, server.Key);
}

// "Move a below b", in all ways there are.
export function proposeMove(server, target, cluster) {
	const swaps = sameKey(server.MasterKey, target.Key) || isCrosswise(server, target);
	const [from, to] = [shownKey(server.Key), shownKey(target.Key)];
	return propose({
		cluster,
		choices: isCrosswise(server, target) ? crosswise(server, target) :
											   ways(server, target),
		heading: swaps ? `Change the roles of ${from} and ${to}` :
						 `Relocate ${from} to ${to}`
	});
}

// Several replicas of one source, by a pattern that fits no other.
export function proposeLot(servers, target, cluster) {
	const source = servers[0].MasterKey;
	const names = servers.map(
		(s) => keyText(s.Key).replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
	return propose({
		cluster,
		choices: [{
			label: "",
			words: [
				"relocate-replicas", source.Hostname, source.Port,
				target.Key.Hostname, target.Key.Port
			],
			query: { pattern: `^(${names.join("|")})$` }
		}],
		heading:
			`Relocate ${plural(servers.length, "replica")} to ${shownKey(target.Key)}`
	});
}
