// SPDX-License-Identifier: Apache-2.0
// The proxies of a cluster, and whether they follow its routing.

import {el, plural} from "../base/dom.js";
import {shownKey} from "../base/names.js";
import {light} from "../base/parts.js";

/**
 * @typedef {{Name: string, InSync: boolean, State: string}} LoadBalancer
 * @typedef {{Address: string, InSync: boolean, Problem: string}} ProxySQL
 *
 * @typedef {object} Routing An answer of /api/routing.
 * @property {?object} Writer
 * @property {object[]} Readers
 * @property {ProxySQL[]} ProxySQL
 * @property {LoadBalancer[]} LoadBalancers
 */

/**
 * Why a load balancer in each state is not in sync.
 * @type {Record<string, string>}
 */
const PROBLEMS = {
	checking: "does not check every server",
	rejected: "its checks are rejected",
	silent: "its checks have stopped"
};

/**
 * @param {string} name
 * @param {boolean} inSync
 * @param {string} problem
 */
const proxyItem = (name, inSync, problem) =>
	el("li", null, el("span", null, light(inSync ? "good" : "warn"), name), " ",
		el("span", { class: "quiet" }, inSync ? "in sync" : problem));

/** @param {Routing} routing */
export function proxyList({Writer, Readers, ProxySQL, LoadBalancers}) {
	const items = [
		...LoadBalancers.map(
			(p) => proxyItem(p.Name, p.InSync, PROBLEMS[p.State] ?? p.State)),
		...ProxySQL.map(
			(p) => proxyItem(`ProxySQL ${p.Address}`, p.InSync, p.Problem))
	];
	return [
		items.length > 0 ?
			el("ul", { class: "plain proxies" }, items) :
			el("p", { class: "quiet" }, "This node knows no proxy."),
		el("p", { class: "quiet" },
			Writer ? `Writer ${shownKey(Writer)}` : "No writer",
			`, ${plural(Readers.length, "reader")}.`)
	];
}
