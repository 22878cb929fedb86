// Keeps the deletion of a stack NAME.dead from destroying the alarms of pending jobs, which are its
// delayed items. A transaction has no condition on those. But the transaction that pushes an alarm
// also creates NAME, so the page deletes NAME.dead only on the condition that NAME is missing.
import { readNow, Refusal } from "./confirm.js";
import { deleteAll } from "./deadjobs.js";
import { html } from "./html.js";
import { Live } from "./live.js";
import { pathOf } from "./names.js";
import { showWait, stackField } from "./queuewrite.js";
import { printable, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */

const suffix = ".dead";

/** Returns the queue whose dead jobs a stack holds, or "" if there is none that the token may use. @type {(app:App, stack:string)=>string} */
function queueOf({ source }, stack) {
  const queue = stack.endsWith(suffix) ? stack.slice(0, -suffix.length) : "";
  return source instanceof Live && !queue.startsWith(source.prefix) ? "" : queue;
}

/** Returns the conditions for the deletion of a stack that had no alarm when it was read. @type {(app:App, stack:string)=>Object[]} */
export function noNewAlarm(app, stack) {
  const queue = queueOf(app, stack);
  return queue ? [{ ...stackField(queue), exists: false }] : [];
}

/** Reports whether a stack has alarms, or may get one at any moment. @type {(app:App, stack:string)=>Promise<boolean>} */
async function mustStay(app, stack) {
  if (!stack.endsWith(suffix)) return false;
  const read = (/** @type {string} */ name) => readNow(app, pathOf("stacks", name), [404, 409]);
  const queue = queueOf(app, stack);
  if (queue && (await read(queue)).status === 200) return true;
  return (await read(stack)).body.delayed > 0;
}

const reason =
  "stays, because its queue stores the alarms of pending jobs in it, whenever it has any.";

/** Throws a Refusal if a stack must stay. @type {(app:App, stack:string)=>Promise<void>} */
export async function checkNoAlarms(app, stack) {
  if (await mustStay(app, stack)) throw new Refusal(`The stack ${printable(stack)} ${reason}`);
}

/**
 * If a stack must stay, offers to delete only its dead jobs. Reports whether the caller is done.
 * @type {(app:App, stack:string)=>Promise<boolean>}
 */
export async function deleteAroundAlarms(app, stack) {
  const queue = queueOf(app, stack);
  try {
    if (!queue || !(await showWait(app, mustStay(app, stack)))) return false;
    const { body } = await readNow(app, pathOf("stacks", stack), [404]);
    if (!body.size) return false;
  } catch (error) {
    if (error instanceof Refusal) return false; // the caller reads again, and shows the cause
    throw error;
  }
  await deleteAll(app, queue, html`The stack ${shown(stack)} ${reason}`);
  return true;
}
