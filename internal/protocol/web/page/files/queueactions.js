// The actions on a whole queue: pause, resume and delete.
import { checkNoAlarms, deleteAroundAlarms, noNewAlarm } from "./alarms.js";
import { failure } from "./api.js";
import { conflict, readNow, Refusal } from "./confirm.js";
import { deleteIfUnused } from "./deadjobs.js";
import { html } from "./html.js";
import { write } from "./listing.js";
import { pathOf } from "./names.js";
import { describeLimitChange, LimitButton, LimitWarning } from "./queuelimit.js";
import { ArrivalConsent, readQueue, runAction, showWait, stackField } from "./queuewrite.js";
import { number, plural, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */

/** These keep their place on every tab. @param {{app:App, row:Queue, close:()=>void}} p */
export function QueueActions({ app, row, close }) {
  const { name, paused } = row;
  return html`<div class="buttons">
    ${
      paused !== undefined &&
      html`<button type="button" class=${paused ? "strong" : ""}
      onClick=${() => (paused ? resume : pause)(app, name)}>${paused ? "Resume" : "Pause"}</button>`
    }
    <${LimitButton} app=${app} row=${row} />
    <button type="button" class="danger"
      onClick=${() => deleteQueue(app, name, close)}>Delete queue</button></div>`;
}

/** @type {(app:App, name:string)=>Promise<Queue>} */
async function readExisting(app, name) {
  const row = await readQueue(app, name);
  if (!row) throw new Refusal("The queue does not exist any more.");
  return row;
}

/** @type {(app:App, name:string)=>Promise<void>} */
const pause = (app, name) =>
  runAction(app, {
    title: "Pause the queue",
    read: async () => {
      const row = await readExisting(app, name);
      if (row.paused) throw new Refusal("Another client has paused the queue already.");
      return row;
    },
    describe: () => html`Workers that reserve from ${shown(name)} will get no jobs until you resume
      ${" "}it. Pushes, pops and running jobs go on, so Redis clients such as Celery and BullMQ still
      ${" "}take jobs.`,
    compare: () => "",
    send: async () =>
      failure(await write(app, "POST", pathOf("stacks", name, "/pause"))) ||
      "The queue is paused, but not for Redis clients.",
  });

/** @type {(app:App, name:string)=>Promise<void>} */
async function resume(app, name) {
  const reply = await showWait(app, write(app, "POST", pathOf("stacks", name, "/resume")));
  app.say(failure(reply) || "The queue is resumed.");
}

/** Returns the number of jobs that a deletion destroys. @param {Queue} row */
const countJobs = ({ waiting, reserved = 0, delayed = 0 }) => waiting + reserved + delayed;

/**
 * Returns how many jobs have arrived between two rows, at least. The finished jobs count too, since
 * new jobs may have taken their place.
 * @type {(before:Queue, now:Queue)=>number}
 */
function countArrivals(before, now) {
  if (countJobs(now) === 0) return 0;
  const done = (now.done || 0) - (before.done || 0);
  if (done < 0) return countJobs(now); // the queue was deleted and created again
  const died = Math.max(0, (now.dead || 0) - (before.dead || 0));
  return Math.max(0, countJobs(now) - countJobs(before) + done + died);
}

/** A queue's row, the values at both its ends, and its number of pending jobs. @typedef {Queue & {ends:string[], pending:number}} Contents */

/** @type {(app:App, name:string)=>Promise<Contents>} */
async function readContents(app, name) {
  const row = await readExisting(app, name);
  await checkNoAlarms(app, name);
  const dead = await readNow(app, pathOf("stacks", `${name}.dead`), [400, 404, 409]);
  const readEnd = (/** @type {string} */ end) =>
    readNow(app, pathOf("stacks", name, `/items?limit=1&end=${end}`), [404]);
  const replies = await Promise.all([readEnd("top"), readEnd("bottom")]);
  const ends = replies.map(({ body }) => body.values?.[0] ?? "");
  return { ...row, ends, pending: dead.body.delayed || 0 };
}

/**
 * Reports whether pushes may have replaced popped jobs, which no count shows.
 * @type {(before:Contents, now:Contents)=>boolean}
 */
const hasOtherEnds = (before, now) =>
  now.waiting > 0 && now.ends.some((value, i) => value !== before.ends[i]);

/** @type {(row:Contents)=>any} */
function describeDeletion(row) {
  const { name, waiting, reserved = 0, delayed = 0, dead, pending, kept = 0, paused } = row;
  const lost =
    `${plural(waiting, "waiting job")}, ${plural(reserved, "reserved job")} and ` +
    plural(delayed, "delayed job");
  return html`${lost} of ${shown(name)} will be gone for good.
    ${dead ? " Its dead jobs stay." : ""}
    ${pending > 0 && " Its pending jobs stay, and create the queue again when their parts arrive."}
    ${
      kept > 0 &&
      html` <b>This frees ${plural(kept, "kept name")}, so a job that has run can be pushed and run again.</b>`
    }
    ${
      paused &&
      html`<b class="lost-limit">This also ends the pause, so workers will take new jobs at once.</b>`
    }
    <${LimitWarning} limit=${row.limit} />`;
}

/** @type {(app:App, name:string, close:()=>void)=>Promise<void>} */
async function deleteQueue(app, name, close) {
  const href = location.href;
  if (await deleteAroundAlarms(app, name)) return;
  const arrivals = new ArrivalConsent();
  /** @type {(before:Contents, now:Contents)=>string} */
  const compare = (before, now) => {
    const jobs = arrivals.isGiven ? 0 : countArrivals(before, now);
    const names = arrivals.isGiven ? 0 : (now.kept || 0) - (before.kept || 0);
    const isReplaced = !arrivals.isGiven && jobs === 0 && hasOtherEnds(before, now);
    arrivals.isOffered ||= jobs > 0 || names > 0 || isReplaced;
    const changes = [
      jobs > 0 && `The queue has received ${plural(jobs, "new job")}.`,
      isReplaced && "The waiting jobs have changed.",
      names > 0 && `The number of kept names has risen to ${number(now.kept || 0)}.`,
      now.paused && !before.paused && "Another client has paused the queue.",
      now.limit && describeLimitChange(before.limit, now.limit),
    ];
    return changes.filter(Boolean).join(" ");
  };
  /** @type {(before:Contents, now:Contents)=>Promise<string|typeof conflict>} */
  const send = async (before, now) => {
    const stack = stackField(name);
    const then = ["describe", "delete"].map((step) => ({ do: step, ...stack }));
    const guard = noNewAlarm(app, name);
    const sameSize = { ...stack, size: now.waiting - (now.parked || 0) };
    let reply = await write(app, "POST", "v1/txn", { if: [sameSize, ...guard], then });
    if (!failure(reply) && !reply.body.succeeded) {
      // The store can test only for an equal size, which busy workers may never leave it.
      if (compare(before, await readContents(app, name))) return conflict;
      reply = await write(app, "POST", "v1/txn", { if: guard, then });
      if (reply.body.succeeded === false) return conflict;
    }
    const isGone = reply.body.code === "no_such_stack";
    if (isGone || !failure(reply)) await deleteIfUnused(app, name);
    if (isGone) throw new Refusal("The queue is deleted already.");
    if (failure(reply)) return failure(reply);
    if (location.href === href) close();
    const { size, parked = 0, reserved = 0, delayed = 0 } = reply.body.results[0];
    return `Deleted the queue with ${plural(size + parked + reserved + delayed, "job")}.`;
  };
  return runAction(app, {
    title: "Delete the queue",
    read: () => readContents(app, name),
    describe: (row) => [
      describeDeletion(row),
      arrivals.isOffered &&
        html`<span class="group-note">The next push will create the queue again, so stop its
          ${" "}producers if it should stay deleted.</span>`,
      arrivals.checkbox("Also delete the jobs and kept names that arrive until the deletion"),
    ],
    compare,
    send,
  });
}
