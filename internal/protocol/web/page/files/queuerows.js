// Loads the counts of queues, and records their lengths and rates.
import { decodeHistory, nodeStepMs, recordLength, recordMissing } from "./lengths.js";
import { load, Pages, rowsOf } from "./listing.js";
import { Live } from "./live.js";
import { encodeName, nameOf, pathOf } from "./names.js";
import { prependHistory, ratesOf, sampleRates } from "./rates.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./api.js").Reply} Reply */
/** @typedef {{db:number, name:string, group?:string}} QueueName */

/**
 * A row of v1/queues, with its rates. A figure that the cluster does not have is missing. `waiting`
 * includes `parked`, the jobs that are not in the stack until their group's turn.
 * @typedef {QueueName & {waiting:number, reserved?:number, delayed?:number, dead?:number, oldest_ms?:number, paused?:boolean,
 *   done?:number, failed?:number, kept?:number, parked?:number,
 *   limit?:import("./queuelimit.js").Limit, throttled_ms?:number} & import("./rates.js").Rates} Queue
 */

/** @typedef {Exclude<keyof Queue, "paused"|"group"|"recent"|"limit">} Column */

export const refreshMs = 2000;
const queuesSince = 6; // the cluster version
const uniqueJobsSince = 10;
const freeNamesSince = 11;
const itemsFromBottomSince = 12;
const limitsSince = 12;
const queuesShown = 200; // at a time

/** The state of the view Queues. @type {(app:App)=>{pages:Pages, chosen:QueueName|null, column:Column, descending:boolean}} */
export const queuesState = (app) =>
  (app.memory.queues ||= { pages: new Pages(), chosen: null, column: "db", descending: false });

/** @type {(a:QueueName, b:QueueName|null)=>boolean} */
export const sameQueue = (a, b) => a.db === b?.db && a.name === b.name && a.group === b.group;

/** Reports whether the cluster has a version. It notices the end of an upgrade. @type {(app:App, version:number)=>boolean} */
function hasVersion(app, version) {
  const status = app.source instanceof Live ? app.source.status : null;
  return (
    status?.cluster_version >= version ||
    load(app, "version", "v1/status", 5 * refreshMs)?.body.cluster_version >= version
  );
}

/** Reports whether the cluster has ages, job IDs, errors and pauses. @param {App} app */
export const hasQueueDetails = (app) => hasVersion(app, queuesSince);

/** Reports whether the cluster has unique jobs, counts of jobs, and dead letters in reverse order. @param {App} app */
export const hasUniqueJobs = (app) => hasVersion(app, uniqueJobsSince);

/** Reports whether the cluster can free a kept name. @param {App} app */
export const canFreeNames = (app) => hasVersion(app, freeNamesSince);

/** Reports whether the cluster can list a stack's items from the bottom. @param {App} app */
export const canListFromBottom = (app) => hasVersion(app, itemsFromBottomSince);

/** Reports whether the cluster can limit a queue. @param {App} app */
export const hasLimits = (app) => hasVersion(app, limitsSince);

/**
 * Converts the stacks of v1/browse. That route cannot tell an idle queue from a list whose library
 * keeps its jobs elsewhere, so three zeros count as unknown.
 * @type {(body:any)=>Queue[]}
 */
function fromBrowse(body) {
  const rows = rowsOf(body);
  const counted = new Set(rows.map((row) => `${row.name}.dead`));
  return rows
    .filter((row) => !counted.has(row.name))
    .map(({ name, size, reserved, delayed = 0, dead }) => ({
      name,
      db: 0,
      waiting: size,
      ...(reserved + delayed + dead > 0 && { reserved, delayed, dead }),
    }));
}

/** @type {(app:App, slot:string, path:string)=>{reply:Reply|null, rows:Queue[]}} */
function loadRows(app, slot, path) {
  const reply = load(app, slot, path, refreshMs);
  if (reply?.status !== 200) return { reply, rows: [] };
  const { body } = reply;
  if (!body.decoded) {
    body.decoded = body.queues ? rowsOf({ rows: body.queues }) : fromBrowse(body);
    for (const row of body.decoded) {
      row.group &&= nameOf(row.group, row.encoding);
      recordLength(row, reply.received);
      sampleRates(row, reply.received);
    }
  }
  // The history of the open queue may have arrived since the reply.
  for (const row of body.decoded) Object.assign(row, ratesOf(row));
  return { reply, rows: body.decoded };
}

/** Loads the current page of the view Queues. @param {App} app */
export function loadQueues(app) {
  const { pages } = queuesState(app);
  const { reply, rows } = loadRows(
    app,
    "queues",
    hasQueueDetails(app)
      ? `v1/queues?prefix=${encodeName(pages.prefix)}&limit=${queuesShown}&after=${pages.afters.at(-1)}`
      : pages.browse("stack"),
  );
  if (reply?.status === 200 && !reply.body.next && pages.afters.length === 1)
    recordMissing(rows, pages.prefix, reply.received);
  return { reply, rows };
}

/** Loads one queue. A missing one is empty, since Redis deletes a list with its last item. @type {(app:App, which:QueueName, slot?:string)=>{reply:Reply|null, row:Queue, exists:boolean}} */
function loadQueue(app, { db, name }, slot = "queue") {
  const route = hasQueueDetails(app) ? `queues?after=${db}:` : "browse?type=stack";
  const { reply, rows } = loadRows(app, slot, `v1/${route}&limit=1&prefix=${encodeName(name)}`);
  const found = rows.find((row) => sameQueue(row, { db, name }));
  const row = found || { db, name, waiting: 0 };
  if (!found && reply?.status === 200) {
    recordLength(row, reply.received);
    // The row of a deleted stack with dead letters may follow other names with its prefix.
    const dead =
      db === 0 ? load(app, `${slot} dead`, pathOf("stacks", `${name}.dead`), refreshMs) : null;
    if (dead?.status === 200) Object.assign(row, { reserved: 0, delayed: 0, dead: dead.body.size });
  }
  return { reply, row, exists: Boolean(found) };
}

/**
 * Loads a queue with its history. Call it only for an open queue: a node with too many queues
 * prefers to sample those whose history is requested.
 * @type {(app:App, which:QueueName)=>ReturnType<typeof loadQueue> & {past:import("./lengths.js").Sample[]}}
 */
export function loadOpenQueue(app, { db, name }) {
  const queue = loadQueue(app, { db, name });
  const path = pathOf("stacks", name, `/history?db=${db}`);
  const reply = app.source instanceof Live && load(app, "history", path, nodeStepMs);
  if (app.memory.history?.path !== path) {
    app.memory.history = { path, past: [] };
    app.memory.chartAt = undefined;
  }
  // After an error, such as the 404 of a node of release 0.12, the last history stays.
  const m = app.memory.history;
  if (reply && reply.status === 200 && reply !== m.reply) {
    m.reply = reply;
    m.past = decodeHistory(reply);
  }
  // New counts need the history too, because they may have replaced samples from before a sleep.
  if (queue.reply?.status === 200) {
    prependHistory(queue.row, m.past);
    Object.assign(queue.row, ratesOf(queue.row));
  }
  return { ...queue, past: m.past };
}

/**
 * Loads a consumer group, which need not be on the current page of the list.
 * @type {(app:App, which:QueueName)=>{reply:Reply|null, row?:Queue}}
 */
export function loadGroup(app, which) {
  const query = `after=${which.db}:&limit=${queuesShown}&prefix=${encodeName(which.name)}`;
  const { reply, rows } = loadRows(app, "queue", `v1/queues?${query}`);
  return { reply, row: rows.find((row) => sameQueue(row, which)) };
}

/** Records lengths while another view or tab is in front. The ring is exempt: it would show these requests. @param {App} app */
export function sampleQueues(app) {
  const { source, view } = app;
  if (!(source instanceof Live) || source.closed || !source.data || !source.may("read")) return;
  if (!view || view === "raft" || (view === "queues" && !document.hidden)) return;
  const { chosen } = queuesState(app);
  loadQueues(app);
  if (chosen && chosen.group === undefined) loadQueue(app, chosen, "sample");
}
