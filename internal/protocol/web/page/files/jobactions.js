// The actions on one job. Each looks the job up again after the consent, because the store finds a
// job by its ID in any state: a Delete of a dead job would also cancel its retry.
import { failure } from "./api.js";
import { Refusal } from "./confirm.js";
import { html } from "./html.js";
import { write } from "./listing.js";
import { pathOf } from "./names.js";
import { runAction } from "./queuewrite.js";
import { readPages } from "./scan.js";
import { decoded, shown } from "./text.js";

/** @typedef {import("./jobs.js").Job} Job */
/** @typedef {import("./jobs.js").Stack} Stack */
/** @typedef {"reserved"|"delayed"|"dead"} State */

/**
 * A job in one of a queue's lists. `after` requests the page on which it was last found.
 * @typedef {Stack & {job:Job, state:State, after?:string}} Target
 */

/** The route of each state's list, which is also the field of its reply. */
export const routes = { reserved: "leases", delayed: "delayed", dead: "dead" };

/** Returns the path of a list, in the order of the card. @type {(name:string, state:State)=>string} */
export function listPath(name, state) {
  const order = state === "dead" ? "?order=newest" : "";
  return pathOf("stacks", name, `/${routes[state]}${order}`);
}

/**
 * Searches a list for a job, and returns it as it is now, or null.
 * @param {Omit<Target, "job"> & {job:{job?:number, id?:number}}} target
 * @returns {Promise<Target|null>}
 */
export async function findJob(target) {
  const { app, job, state } = target;
  const isSame = (/** @type {Job} */ other) =>
    job.job ? other.job === job.job : other.id === job.id;
  for await (const { body, after } of readPages(app, listPath(target.name, state), target.after)) {
    const found = body[routes[state]].find(isSame);
    if (found) return { ...target, job: found, after };
  }
  return target.after ? findJob({ ...target, after: "" }) : null; // a new run moves a job
}

/** Returns the buttons for a job. A job in any other state has none. @param {Target} target */
export function jobButtons(target) {
  const { job, state } = target;
  /** @type {(title:string, act:(target:Target)=>void)=>any} */
  const button = (title, act) => html`<button type="button" key=${title}
    class=${act === requeue ? "" : "danger"} aria-label=${`${title}: job ${idOf(job)}`}
    onClick=${() => act(target)}>${title}</button>`;
  return (
    {
      reserved: [button("Give up", giveUp)],
      delayed: [Boolean(job.job) && button("Run now", requeue), button("Cancel", cancel)],
      dead: [button("Retry", requeue), button("Delete", deleteDead)],
    }[state] || []
  );
}

/** @param {Job} job */
const idOf = (job) => job.job || job.id;

/** @param {Job} job */
const preview = (job) => shown(decoded(job.value ?? "", job.encoding, 100));

/** Removing a job by its ID does not free its name. @param {Job} job */
const keptNote = (job) =>
  job.unique ? " If its name is kept, the name stays taken, and a new push of it adds no job." : "";

/** Returns what an action does to the order of a job's group, if it has one. @type {(job:Job, effect:string)=>any} */
const groupNote = (job, effect) =>
  job.group &&
  html`<span class="group-note">It is in the group ${shown(job.group)}. ${effect}</span>`;

const skipsJob = "The group’s later jobs will run without it.";

/** Returns a sentence if a job has been delivered again between two reads. @type {(before:Job, now:Job)=>string} */
function describeNewRun(before, now) {
  if (before.lease !== now.lease) return "That run has ended, and the job is running again.";
  const isSame = before.id === now.id && before.failed_at === now.failed_at;
  return isSame ? "" : "The job has run again meanwhile, and has not succeeded.";
}

/**
 * @param {Target} target
 * @param {Object} action
 * @param {string} action.title
 * @param {(job:Job)=>any} action.describe
 * @param {string} action.route below the stack
 * @param {(job:Job)=>Object} action.body
 * @param {(body:any)=>string|false} action.outcome is false if the store has not found the job
 */
function runOnJob(target, { title, describe, route, body, outcome }) {
  const { app, name, job, state } = target;
  const gone = new Refusal(`Job ${idOf(job)} is no longer ${state}.`);
  return runAction(app, {
    title,
    state: job.value === undefined ? undefined : job,
    read: async () => {
      const found = await findJob(target);
      if (!found) throw gone;
      target = found;
      return found.job;
    },
    describe,
    compare: describeNewRun,
    send: async (confirmed) => {
      const reply = await write(app, "POST", pathOf("stacks", name, route), body(confirmed));
      const message = reply.status !== 410 && (failure(reply) || outcome(reply.body));
      if (!message) throw gone;
      return message;
    },
  });
}

/** Makes a dead or delayed job wait again. The cluster keeps the job's group. @param {Target} target */
function requeue(target) {
  const describe = (/** @type {Job} */ job) => {
    const isRetry = target.state === "delayed" && job.deliveries > 0;
    const note = groupNote(
      job,
      isRetry
        ? "It goes in front of the group’s parked jobs."
        : "It joins the back of the group, so the group’s waiting jobs run first.",
    );
    const when = note ? "in its turn" : "now";
    return html`Job ${job.job}, ${preview(job)}, will go to the workers of ${shown(target.name)} ${when}.${note}`;
  };
  return runOnJob(target, {
    title: "Run the job",
    describe,
    route: "/requeue",
    body: ({ job }) => ({ job }),
    outcome: ({ moved }) => moved > 0 && `Job ${target.job.job} is waiting now.`,
  });
}

/** @param {Target} target */
const giveUp = (target) =>
  runOnJob(target, {
    title: "Give up the job",
    describe: (job) => html`Job ${job.job} of ${shown(target.name)}, ${preview(job)}, will become a
      ${" "}dead job, which you can retry. Its worker notices when it next renews the lease.
      ${groupNote(job, skipsJob)}`,
    route: "/nack",
    body: ({ lease }) => ({ lease, dead: true, error: "given up on the dashboard" }),
    outcome: ({ dead_blocked }) =>
      dead_blocked
        ? `Job ${target.job.job} will be retried: the name for this queue’s dead jobs is too long, or belongs to another type.`
        : `Job ${target.job.job} is dead now.`,
  });

/** @param {Target} target */
const deleteDead = (target) =>
  runOnJob(target, {
    title: "Delete the job",
    describe: (job) => html`Job ${job.job} of ${shown(target.name)}, ${preview(job)}, will be gone
      ${" "}for good.${keptNote(job)}`,
    route: "/cancel",
    body: ({ job }) => ({ job }),
    outcome: ({ cancelled }) => cancelled && `Job ${target.job.job} is deleted.`,
  });

/** @param {Target} target */
const cancel = (target) =>
  runOnJob(target, {
    title: "Cancel the job",
    describe: (job) => html`The delayed job ${preview(job)} of ${shown(target.name)} will be gone
      ${" "}for good.${keptNote(job)}${groupNote(job, skipsJob)}
      ${target.name.endsWith(".dead") && " If it is the alarm of a pending job, that job can then expire without a trace."}`,
    route: "/cancel",
    body: ({ id }) => ({ id }),
    outcome: ({ cancelled }) => cancelled && "The job is cancelled.",
  });
