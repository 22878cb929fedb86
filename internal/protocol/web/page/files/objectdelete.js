// Deleting a name of any type, in any database. The store has conditions only for the strings and
// the lists of database 0. For the others, the page compares the object right before the request.
// It compares the size and up to 100 members, and only the first 4,096 bytes of a long value. So it
// misses a change elsewhere in the object, and a change between that read and the request.
import { checkNoAlarms, deleteAroundAlarms, noNewAlarm } from "./alarms.js";
import { failure } from "./api.js";
import { confirmCurrent, conflict, readNow, Refusal } from "./confirm.js";
import { html } from "./html.js";
import {
  BusyKey,
  compareVersions,
  deleteKey,
  describeVersion,
  isConflict,
  preview,
  readKey,
} from "./keyversion.js";
import { refresh, write } from "./listing.js";
import { base64Name, pathOf } from "./names.js";
import { amount, types } from "./objecttypes.js";
import { describeLimitChange, LimitWarning } from "./queuelimit.js";
import { ArrivalConsent } from "./queuewrite.js";
import { decoded, plural, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */

/**
 * The object on a card.
 * @typedef {Object} Target
 * @property {number} db
 * @property {string} name
 * @property {string} type
 * @property {number} offset of the first member that the card shows
 */

/**
 * An object as it was read.
 * @typedef {Object} State
 * @property {string} type
 * @property {number} size
 * @property {{value:string, encoding?:string}[]} members from the card's offset on
 * @property {import("./keyversion.js").Version} [key] of a string in database 0
 * @property {any} [stack] the description of a list in database 0
 */

const membersCompared = 100; // the most that one request returns

/** The jobs of a stack that its size as a list may omit. */
const hiddenJobs = ["reserved", "delayed", "parked"];

/** @type {(app:App, target:Target)=>Promise<State>} */
async function read(app, { db, name, type, offset }) {
  refresh(app); // so that the card agrees with the dialog
  const query = `?db=${db}&limit=${membersCompared}&offset=${offset}`;
  const { status, body } = await readNow(app, pathOf("objects", name, query), [404]);
  const gone = new Refusal(`The ${types[type].title} does not exist any more.`);
  if (status === 404) throw gone;
  if (body.type !== type) {
    throw new Refusal(`Another client has replaced it with a ${types[body.type].title}.`);
  }
  if (db === 0 && type === "list") {
    await checkNoAlarms(app, name);
    return { ...body, stack: (await readNow(app, pathOf("stacks", name))).body };
  }
  if (db === 0 && type === "string") {
    try {
      const key = await readKey(app, name);
      if (!key.revision) throw gone;
      return { ...body, key };
    } catch (error) {
      if (!(error instanceof BusyKey)) throw error; // a busy key is compared like any other object
    }
  }
  return body;
}

/** @type {(target:Target, state:State)=>any} */
function describe({ db, name }, state) {
  const { type, members, key, stack } = state;
  const lost = html`${shown(name)} in database ${db} will be gone for good`;
  if (key) return html`${lost}. ${describeVersion(key)}`;
  if (!stack) {
    const value = type === "string" && decoded(members[0].value, members[0].encoding);
    return html`${lost}, with its ${amount(state)}. ${value && preview(value)}`;
  }
  const { reserved = 0, delayed = 0, parked = 0, paused, limit } = stack;
  return html`${lost}, with its ${amount(state)}, ${plural(reserved, "reserved job")},${" "}
    ${plural(delayed, "delayed job")}, and any kept names.
    ${parked > 0 && html`<b class="group-note">This also deletes ${plural(parked, "parked job")} of its groups.</b>`}
    ${paused && html` <b>This also ends the pause, so workers will get new jobs at once.</b>`}
    <${LimitWarning} limit=${limit} />`;
}

/** @type {(a:any, b:any)=>boolean} */
const differ = (a, b) => JSON.stringify(a) !== JSON.stringify(b);

/** Returns a sentence on how an object has changed, or "". @type {(old:State, current:State)=>string} */
function compare(old, current) {
  if (old.key && current.key) return compareVersions(old.key, current.key);
  if (old.size !== current.size) return `It had ${amount(old)}, and now has ${amount(current)}.`;
  if (differ(old.members, current.members)) {
    return `Another client has changed its ${types[old.type].units?.[1] || "value"}.`;
  }
  const jobs = hiddenJobs.find((kind) => old.stack?.[kind] !== current.stack?.[kind]);
  if (jobs) {
    const [before, now] = [old.stack[jobs] || 0, current.stack[jobs] || 0];
    return `It had ${plural(before, `${jobs} job`)}, and now has ${plural(now, `${jobs} job`)}.`;
  }
  return differ(old.stack, current.stack) ? "Another client has changed the queue." : "";
}

/** Returns a sentence if a list has a new pause or limit, or "". @type {(old:State, current:State)=>string} */
function compareSettings({ stack: before }, { stack: now }) {
  if (now?.paused && !before.paused) return "Another client has paused the queue.";
  return now?.limit ? describeLimitChange(before.limit, now.limit) : "";
}

/**
 * Sends the request, with a condition if the store has one. With `isForced`, the content may differ.
 * @type {(app:App, target:Target, state:State, isForced:boolean)=>Promise<import("./api.js").Reply>}
 */
function send(app, { db, name }, { key, stack, size }, isForced) {
  if (key && !isForced) return deleteKey(app, name, key);
  if (!stack) return write(app, "DELETE", pathOf("objects", name, `?db=${db}`));
  const subject = { stack: base64Name(name), name_encoding: "base64" };
  return write(app, "POST", "v1/txn", {
    if: [...(isForced ? [] : [{ ...subject, size }]), ...noNewAlarm(app, name)],
    then: [{ ...subject, do: "delete" }],
  });
}

/**
 * Deletes an object after a question, and reports whether it has.
 * @type {(app:App, target:Target)=>Promise<boolean>}
 */
export async function deleteObject(app, target) {
  const isStack = target.db === 0 && target.type === "list";
  if (isStack && (await deleteAroundAlarms(app, target.name))) return false;
  const changes = new ArrivalConsent();
  const reply = await confirmCurrent(app, {
    title: `Delete the ${types[target.type].title}`,
    read: () => read(app, target),
    describe: (state) => [
      describe(target, state),
      changes.checkbox("Delete it even if its content changes again"),
    ],
    compare: (old, current) => {
      if (changes.isGiven) return compareSettings(old, current);
      const change = compare(old, current);
      changes.isOffered ||= change !== "";
      return change;
    },
    send: async (state) => {
      const r = await send(app, target, state, changes.isGiven);
      return (isConflict(r) && !changes.isGiven) || r.body?.succeeded === false ? conflict : r;
    },
  });
  if (!reply) return false;
  app.say(failure(reply) || "Deleted.");
  return !failure(reply);
}
