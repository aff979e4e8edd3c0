// SPDX-License-Identifier: Apache-2.0
// A button that is replaced or moved while it is pressed loses its click. Whatever
// changes the layout without the user's action therefore waits for the release.

const PRESS_MAX_MS = 1000;

/** @type {Promise<unknown>} */
let ended = Promise.resolve();

function onPress() {
	ended = new Promise((end) => {
		setTimeout(end, PRESS_MAX_MS);
		addEventListener(
			"pointerup", () => setTimeout(end), { once: true, capture: true });
	});
}

/** @returns {Promise<unknown>} settles as soon as no pointer is pressed */
export function pressEnded() {
	return ended;
}

addEventListener("pointerdown", onPress, { capture: true });
