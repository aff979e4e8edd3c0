// SPDX-License-Identifier: Apache-2.0
// Questions to orchestrator.  Everything goes below the prefix that the pages
// came from; nothing goes to another host.

import * as live from "./live.js";

const LIMIT_MS = 20000;
// Changes of servers may take their time: a replica catches up first.
const CHANGE_LIMIT_MS = 15 * 60000;

export class Failure extends Error {
	constructor(message, status, details) {
		super(message);
		this.status = status;
		this.details = details;
	}
}

// "." and ".." would be taken as folders, even encoded.
function segment(word) {
	const text = String(word);
	if (text === "" || text === "." || text === "..")
		throw new Failure(`"${text}" cannot be used in a URL`);
	return encodeURIComponent(text);
}

// For links too: place("cluster", name).
export function place(...words) {
	return words.map(segment).join("/");
}

function address(words, query) {
	const url = new URL(`../api/${place(...words)}`, document.baseURI);
	for (const [name, value] of Object.entries(query ?? {}))
		if (value !== undefined && value !== "")
			url.searchParams.set(name, value);
	return url;
}

async function read(reply) {
	const type = reply.headers.get("content-type") ?? "";
	if (!type.startsWith("application/json"))
		throw new Failure(`${reply.status} ${reply.statusText}`, reply.status);
	const body = await reply.json();
	if (!reply.ok)
		throw new Failure(body?.Message || `status ${reply.status}`,
			reply.status, body?.Details);
	return body;
}

async function ask(words, query, limit) {
	const url = address(words, query);
	let reply;
	try {
		reply = await fetch(url, {
			// Proves that no other site sent the request.
			headers: { "X-Requested-With": "orchestrator" },
			signal: AbortSignal.timeout(limit),
		});
	} catch (error) {
		live.silent();
		throw new Failure(error.name === "TimeoutError" ?
				"the request timed out" :
				"cannot connect to orchestrator",
			0);
	}
	live.heard();
	return read(reply);
}

export function get(words, query) {
	return ask(words, query, LIMIT_MS);
}

// What an envelope holds: {"Code","Message","Details"}.
export async function details(words, query) {
	return (await get(words, query)).Details;
}

// For what an older or smaller orchestrator may not have: null then.
export async function maybe(words, query) {
	try {
		return await get(words, query);
	} catch (error) {
		if (error.status === 0)
			throw error;
		return null;
	}
}

// Something is changed.
export function change(words, query) {
	return ask(words, query, CHANGE_LIMIT_MS);
}
