// Confirmation of a write. The write applies only to the state that its dialog has shown.
import { failure } from "./api.js";
import { html } from "./html.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./api.js").Reply} Reply */

/** An action cannot go on. The message gives the cause, and is shown to the user. */
export class Refusal extends Error {}

/**
 * Sends a GET for Action.read, and returns its reply.
 * @param {App} app
 * @param {string} path
 * @param {number[]} [expected] the error statuses that describe a state, such as 404
 * @throws {Refusal} after any other error
 */
export async function readNow(app, path, expected = []) {
  const reply = await app.source.call("GET", path, undefined, { "Drystone-Timeout": "3s" });
  if (failure(reply) && !expected.includes(reply.status)) throw new Refusal(failure(reply));
  return reply;
}

/** The result of Action.send if the store has refused the write's condition. */
export const conflict = Symbol("conflict");

/**
 * A write that needs the user's consent.
 * @template State, Result
 * @typedef {Object} Action
 * @property {string} title the heading of the dialog, and the label of its button
 * @property {State} [state] what the page shows already. Without it, `read` is called first.
 * @property {()=>Promise<State>} read returns the current state, or throws a Refusal if it cannot be
 *   read or the action no longer applies
 * @property {(state:State)=>any} describe returns the text of the dialog
 * @property {(shown:State, current:State)=>any} compare returns a sentence on what has changed, or ""
 *   if the consent still holds
 * @property {(shown:State, current:State)=>Promise<Result|typeof conflict>} send makes the write,
 *   with a condition wherever the store has one. After it has changed anything, it must neither
 *   throw a Refusal nor return `conflict`.
 */

/**
 * Asks for consent, reads the state again, and sends the write. If the state has changed in between,
 * or the store refuses the condition, the dialog says what has changed and asks again.
 * @template State, Result
 * @param {App} app
 * @param {Action<State, Result>} action
 * @returns {Promise<Result|null>} null if the user has declined, or has been shown a Refusal
 */
export async function confirmCurrent(app, action) {
  const { source, view } = app;
  const href = location.href;
  const hasLeft = () => app.source !== source || app.view !== view || location.href !== href;
  try {
    let shown = action.state ?? (await action.read());
    let change = "";
    while (await ask(app, action.title, change, () => action.describe(shown), hasLeft)) {
      let current = await action.read();
      if (app.source !== source) return null;
      change = action.compare(shown, current);
      if (!change) {
        const result = await action.send(shown, current);
        if (result !== conflict) return /** @type {Result} */ (result);
        current = await action.read();
        change = action.compare(shown, current) || "Another client has made a change.";
      }
      shown = current;
    }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    app.say(`Nothing was changed. ${error.message}`);
  }
  return null;
}

/**
 * Opens the dialog, unless the user has left the screen to which it belongs.
 * @param {App} app
 * @param {string} title
 * @param {any} change
 * @param {()=>any} describe
 * @param {()=>boolean} hasLeft
 */
async function ask(app, title, change, describe, hasLeft) {
  if (hasLeft()) {
    if (change) app.say("Nothing was changed, because another client had made a change.");
    return false;
  }
  const notice =
    change && html`<b class="changed" role="alert">Nothing was done yet. ${change}</b>`;
  return app.confirm(title, () => html`${notice}${describe()}`);
}
