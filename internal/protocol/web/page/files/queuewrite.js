// What the writes of a queue's card share: the confirmation, a note while the cluster is slow, and
// the steps of transactions.
import { confirmCurrent, readNow } from "./confirm.js";
import { rememberFocus } from "./focus.js";
import { html } from "./html.js";
import { encodeName, nameOf } from "./names.js";
import { sameQueue } from "./queuerows.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */

const waitingNote = "Waiting for the cluster…";
const waitingNoteMs = 700; // until the note appears, and between its renewals

/**
 * Returns the result of some requests. If they take long, the page shows that it is waiting.
 * @template T
 * @param {App} app
 * @param {Promise<T>} requests
 */
export async function showWait(app, requests) {
  const earlier = app.told;
  const show = () => {
    if (["", earlier, waitingNote].includes(app.told)) app.say(waitingNote); // a newer message stays
  };
  const timer = setInterval(show, waitingNoteMs);
  try {
    return await requests;
  } finally {
    clearInterval(timer);
    if (app.told === waitingNote) app.say("");
  }
}

/**
 * Confirms and sends a write, and shows the message that its `send` returns.
 * @template State
 * @param {App} app
 * @param {import("./confirm.js").Action<State, string>} action
 */
export async function runAction(app, action) {
  rememberFocus(app);
  const outcome = await confirmCurrent(app, {
    ...action,
    read: () => showWait(app, action.read()),
    send: (shown, current) => showWait(app, action.send(shown, current)),
  });
  if (outcome) app.say(outcome);
}

/**
 * Returns the current row of a stack in database 0, or null if it has none. A deleted stack keeps
 * its row while it has dead jobs.
 * @type {(app:App, name:string)=>Promise<Queue|null>}
 */
export async function readQueue(app, name) {
  const which = { db: 0, name };
  const { body } = await readNow(app, `v1/queues?after=0:&limit=1&prefix=${encodeName(name)}`);
  const row = body.queues[0];
  if (!row) return null;
  row.name = nameOf(row.name, row.encoding);
  return sameQueue(row, which) ? row : null;
}

/**
 * Returns the fields that name a stack in a transaction. Base64 can carry a name of any bytes.
 * @param {string} name
 */
export function stackField(name) {
  const bytes = encodeName(name).replace(/%(..)/g, (_, hex) =>
    String.fromCharCode(parseInt(hex, 16)),
  );
  return { stack: btoa(bytes), name_encoding: "base64" };
}

/**
 * The user's consent to destroy data that a dialog has not shown. Without it, a name that clients
 * still write to would ask again for ever. The dialog offers it once new data has arrived.
 */
export class ArrivalConsent {
  isOffered = false;
  isGiven = false;

  /** Returns the checkbox, if it is offered. @param {string} label */
  checkbox(label) {
    const toggle = (/** @type {any} */ e) => {
      this.isGiven = e.target.checked;
    };
    return (
      this.isOffered &&
      html`<label class="check arrivals">
        <input type="checkbox" checked=${this.isGiven} onChange=${toggle} />${label}</label>`
    );
  }
}
