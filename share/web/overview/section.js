// SPDX-License-Identifier: Apache-2.0
// Redraws a part of a page without disturbing its reader.

import {el} from "../base/dom.js";

/**
 * Replaces the content of node only if it has changed, so that a selection
 * survives. The keyboard focus stays on the element with the same data-key.
 * @param {HTMLElement} node
 * @param {unknown} content
 */
export function updateSection(node, content) {
	const fresh = el("div", null, content);
	if (fresh.innerHTML === node.innerHTML)
		return;
	const focused = node.querySelector(":focus")?.getAttribute("data-key");
	node.replaceChildren(...fresh.childNodes);
	for (const child of node.querySelectorAll("[data-key]"))
		if (child.getAttribute("data-key") === focused)
			/** @type {HTMLElement} */ (child).focus({ preventScroll: true });
}
