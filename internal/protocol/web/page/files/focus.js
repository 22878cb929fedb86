// Keeps the keyboard's place on a queue's card when an action removes the button that began it.

/** @typedef {import("./main.js").App} App */

/** Records the focused button, and the rows that can take its place. @param {App} app */
export function rememberFocus(app) {
  const button = document.activeElement;
  if (!(button instanceof HTMLButtonElement)) return;
  const row = button.closest("li");
  const neighbors = [row?.nextElementSibling, row?.previousElementSibling];
  app.memory.focus = { button, neighbors };
}

/**
 * Moves the focus to a neighboring row, or else to the open tab, if the recorded button is gone and
 * the user has focused nothing else. The card calls it in each frame.
 * @param {App} app
 */
export function restoreFocus(app) {
  /** @type {{button:Element, neighbors:(Element|null|undefined)[]}|undefined} */
  const focus = app.memory.focus;
  if (!focus || focus.button.isConnected || app.question) return;
  app.memory.focus = undefined;
  if (document.activeElement !== document.body) return;
  const neighbor = focus.neighbors.find((row) => row?.isConnected)?.querySelector("button");
  const target = neighbor || document.querySelector('.parts [aria-pressed="true"]');
  if (target instanceof HTMLElement) target.focus({ preventScroll: true });
}
