// Retries or deletes all dead jobs of a queue. The page lists them before it asks, and then acts on
// exactly those, so a job that dies later stays and the user is never asked twice.
import { noNewAlarm } from "./alarms.js";
import { failure } from "./api.js";
import { isRunning, runBatches } from "./batches.js";
import { readNow, Refusal } from "./confirm.js";
import { html } from "./html.js";
import { write } from "./listing.js";
import { pathOf } from "./names.js";
import { readQueue, runAction, stackField } from "./queuewrite.js";
import { readPages } from "./scan.js";
import { plural, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{job?:number, value:string, group?:string}} DeadJob */

/**
 * The dead jobs that a dialog has counted. `counts` has the number of jobs for each `keyOf`.
 * @typedef {{counts:Map<number|string, number>, total:number, hasGroups:boolean}} Listed
 */

/**
 * The steps of a transaction that retry or delete one job by its ID, or the oldest jobs.
 * @typedef {{byId:(job?:number)=>Object, oldest:(count:number)=>Object}} Steps
 */

const maxSteps = 128; // of a transaction
const maxBatchLength = 4 << 20; // of the values in a transaction, which may move 16 MiB
const maxConflicts = 20; // in a row

/** A job that a client has pushed onto NAME.dead has no ID, only its value. @param {DeadJob} job */
const keyOf = (job) => job.job || job.value;

/** @param {{app:App, name:string}} p */
export function DeadActions({ app, name }) {
  const isBusy = isRunning({ queue: name });
  return html`<div class="buttons">
    <button type="button" aria-disabled=${isBusy}
      onClick=${() => isBusy || retryAll(app, name)}>Retry all dead jobs</button>
    <button type="button" class="danger" aria-disabled=${isBusy}
      onClick=${() => isBusy || deleteAll(app, name)}>Delete dead jobs</button></div>`;
}

/** @type {(app:App, name:string)=>Promise<number>} */
async function countDead(app, name) {
  const { body } = await readNow(app, pathOf("stacks", `${name}.dead`, "/size"), [404]);
  return body.size || 0;
}

/**
 * Yields the dead jobs of a queue in pages, oldest first.
 * @param {App} app
 * @param {string} name
 * @returns {AsyncGenerator<DeadJob[]>}
 */
async function* readDead(app, name) {
  for await (const { body } of readPages(app, pathOf("stacks", name, "/dead"))) yield body.dead;
}

/** @type {(app:App, name:string)=>Promise<Listed>} */
async function listDead(app, name) {
  const size = await countDead(app, name);
  /** @type {Listed} */
  const listed = { counts: new Map(), total: 0, hasGroups: false };
  for await (const jobs of readDead(app, name)) {
    for (const job of jobs) {
      listed.counts.set(keyOf(job), (listed.counts.get(keyOf(job)) || 0) + 1);
      listed.hasGroups ||= Boolean(job.group);
    }
    listed.total += jobs.length;
    if (listed.total >= size) break; // jobs may die faster than the page lists them
  }
  if (listed.total === 0) throw new Refusal("The queue has no dead jobs any more.");
  return listed;
}

/** Removes a job from the listed ones, and reports whether it was among them. @type {(listed:Listed, job:DeadJob)=>boolean} */
function take({ counts }, job) {
  const count = counts.get(keyOf(job)) || 0;
  if (count > 1) counts.set(keyOf(job), count - 1);
  else counts.delete(keyOf(job));
  return count > 0;
}

/** Splits jobs into the batches that fit a transaction. @param {DeadJob[]} jobs */
function splitBatches(jobs) {
  /** @type {DeadJob[][]} */
  const batches = [];
  let length = 0;
  for (const job of jobs) {
    length += job.value.length;
    if (batches.length === 0 || batches.at(-1)?.length === maxSteps || length > maxBatchLength) {
      batches.push([]);
      length = job.value.length;
    }
    batches.at(-1)?.push(job);
  }
  return batches;
}

/** Sends a transaction, and returns its number of jobs, or null if its condition has failed. @type {(app:App, txn:Object)=>Promise<number|null>} */
async function sendBatch(app, txn) {
  const reply = await write(app, "POST", "v1/txn", txn);
  if (failure(reply)) throw new Refusal(failure(reply));
  if (!reply.body.succeeded) return null;
  let count = 0;
  for (const { moved, values, cancelled } of reply.body.results) {
    count += moved ?? values?.length ?? Number(cancelled);
  }
  return count;
}

/**
 * Acts on the listed jobs that are still dead, and yields the number of jobs of each request. It
 * reads each page again right before it acts, because an ID also finds a job that another client has
 * retried, and that now waits in a backoff. Later jobs are on top, so it ends at a page of those.
 * @param {App} app
 * @param {string} name
 * @param {Listed} listed
 * @param {Steps} steps
 */
async function* actOnListed(app, name, listed, steps) {
  let conflicts = 0;
  while (listed.counts.size > 0) {
    const size = await countDead(app, name);
    /** @type {DeadJob[]} */
    const page = (await readDead(app, name).next()).value || [];
    const withId = page.filter((job) => job.job && take(listed, job));
    for (const batch of splitBatches(withId)) {
      yield (await sendBatch(app, { then: batch.map(({ job }) => steps.byId(job)) })) || 0;
    }
    if (withId.length > 0) continue;
    if (!page.some((job) => listed.counts.has(keyOf(job)))) return;

    // Jobs without an ID go by their position, on the condition that the stack has kept its size.
    const rest = { ...listed, counts: new Map(listed.counts) };
    const end = page.findIndex((job) => !take(rest, job));
    const oldest = end < 0 ? page : page.slice(0, end);
    if (oldest.length === 0) throw new Refusal("Another client has pushed a job below them.");
    const sameSize = { ...stackField(`${name}.dead`), size };
    const count = await sendBatch(app, { if: [sameSize], then: [steps.oldest(oldest.length)] });
    conflicts = count === null ? conflicts + 1 : 0;
    if (conflicts === maxConflicts) {
      throw new Refusal("Jobs without an ID need a moment in which no job dies. Pause the queue.");
    }
    for (const job of oldest.slice(0, count || 0)) take(listed, job);
    yield count || 0;
  }
}

/**
 * @param {App} app
 * @param {string} name
 * @param {Object} action
 * @param {string} action.title
 * @param {string} action.verb
 * @param {(listed:Listed)=>any} action.describe
 * @param {(listed:Listed)=>AsyncIterable<number>} action.batches
 */
function runOnDead(app, name, { title, verb, describe, batches }) {
  /** @type {Listed|undefined} */
  let first;
  return runAction(app, {
    title,
    read: async () => (first ||= await listDead(app, name)), // actOnListed reads them again
    describe: (listed) => html`${describe(listed)}
      <span class="group-note">Jobs that die from now on are not included.</span>`,
    compare: () => "",
    send: (listed) => runBatches(app, { queue: name, verb, total: listed.total }, batches(listed)),
  });
}

/** @type {(app:App, name:string)=>Promise<void>} */
function retryAll(app, name) {
  const requeue = { do: "requeue", ...stackField(name) };
  /** @type {Steps} */
  const steps = {
    byId: (job) => ({ ...requeue, job }),
    oldest: (count) => ({ ...requeue, count }),
  };
  const groupNote = html`<span class="group-note">
    A job with a group keeps it, and joins the back of that group.</span>`;
  return runOnDead(app, name, {
    title: "Retry all",
    verb: "requeued",
    describe: ({ total, hasGroups }) =>
      html`Workers of ${shown(name)} will get ${plural(total, "dead job")} again.${hasGroups && groupNote}`,
    batches: (listed) => actOnListed(app, name, listed, steps),
  });
}

/** `note` ends the text of the dialog. @type {(app:App, name:string, note?:any)=>Promise<void>} */
export function deleteAll(app, name, note) {
  /** @type {Steps} */
  const steps = {
    byId: (job) => ({ do: "cancel", ...stackField(name), job }),
    oldest: (count) => ({ do: "pop", ...stackField(`${name}.dead`), end: "bottom", count }),
  };
  return runOnDead(app, name, {
    title: "Delete the dead jobs",
    verb: "deleted",
    describe: ({ total }) =>
      html`${plural(total, "dead job")} of ${shown(name)} will be gone for good. ${note}`,
    async *batches(listed) {
      yield* actOnListed(app, name, listed, steps);
      await deleteIfUnused(app, name);
    },
  });
}

/**
 * Deletes the dead-letter stack of a deleted queue if it holds nothing, since it would keep the queue
 * in the list.
 * @type {(app:App, name:string)=>Promise<void>}
 */
export async function deleteIfUnused(app, name) {
  const dead = `${name}.dead`;
  const row = await readQueue(app, dead).catch(() => null); // an empty stack may as well stay
  if (!row || row.waiting || row.reserved || row.delayed || row.kept) return;
  if (row.paused || row.limit) return;
  const stack = stackField(dead);
  await write(app, "POST", "v1/txn", {
    if: [{ ...stack, size: 0 }, ...noNewAlarm(app, dead)],
    then: [{ do: "delete", ...stack }],
  });
}
