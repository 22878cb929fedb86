// The largest groups of a queue's jobs, why each is held back, and the cancellation of its backlog.
// These groups are unrelated to the consumer groups of streams.
import { failure } from "./api.js";
import { html } from "./html.js";
import { errorText } from "./jobs.js";
import { load, loaded, may, write } from "./listing.js";
import { pathOf } from "./names.js";
import { refreshMs } from "./queuerows.js";
import { number, plural, printable, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */

/**
 * A row of a stack's groups. `waiting` includes `parked`. `job` and `error` belong to a retry.
 * @typedef {{name:string, waiting:number, parked?:number, reserved:number, delayed:number, job?:number, error?:string}} JobGroup
 */

const groupsShown = 10;

/** The groups whose jobs this page is deleting, by `groupKey`. @type {Set<string>} */
const cancelling = new Set();

/** @type {(row:Queue, group:JobGroup)=>string} */
const groupKey = (row, group) => JSON.stringify([row.name, group.name]);

/**
 * Lists the groups with the most parked jobs. It sends no request unless the queue has parked jobs,
 * which also rules out a cluster below version 14.
 * @param {{app:App, row:Queue}} p
 */
export function JobGroups({ app, row }) {
  if (!row.parked) return null;
  const path = pathOf("stacks", row.name, `/groups?order=largest&limit=${groupsShown}`);
  const item = (/** @type {JobGroup} */ group) =>
    html`<${GroupItem} key=${group.name} app=${app} row=${row} group=${group} />`;
  return html`<details class="job-groups" open>
    <summary>Largest groups <small>(up to ${groupsShown}, by parked jobs)</small></summary>
    ${loaded(load(app, "job groups", path, refreshMs), (body) => html`<ul>${body.groups.map(item)}</ul>`)}
  </details>`;
}

/**
 * Returns why a group's next job cannot start, or "" if that job is in the stack and only waits for
 * a worker. The reply has no concurrency, but only a lease or a retry keeps a group out of the stack.
 * @param {JobGroup} group
 * @returns {"concurrency"|"retry"|""}
 */
function blockerOf({ waiting, parked = 0, reserved, job }) {
  if (waiting > parked) return "";
  if (reserved > 0) return "concurrency";
  return job ? "retry" : "";
}

/** @param {{app:App, row:Queue, group:JobGroup}} p */
function GroupItem({ app, row, group }) {
  const { name, waiting, reserved, delayed, job, error } = group;
  const blocker = blockerOf(group);
  const reasons = [
    row.paused && "The queue is paused.",
    blocker === "concurrency" && "At its concurrency.",
    blocker === "retry" && `Behind the retry of job ${job}.`,
  ].filter(Boolean);
  const counts = [
    `${number(waiting)} waiting`,
    reserved > 0 && `${number(reserved)} reserved`,
    delayed > 0 && `${number(delayed)} delayed`,
  ].filter(Boolean);
  const isCancelling = cancelling.has(groupKey(row, group));
  const title = isCancelling ? "Cancelling…" : "Cancel jobs";
  const button = html`<button type="button" class="danger" disabled=${isCancelling}
    aria-label=${`${title}: group ${printable(name)}`}
    onClick=${() => cancelGroup(app, row, group)}>${title}</button>`;
  return html`<li><div class="name">${shown(name)}</div>
    <small class="counts">${counts.join(", ")}</small>
    <small class="reason">${reasons.length > 0 ? html`<b class="warning">${reasons.join(" ")}</b>` : "Its next job is in line."}</small>
    ${may(app, "write") && button}
    ${blocker === "retry" && error && errorText(error)}</li>`;
}

/** Asks for a confirmation, and deletes a group's parked and delayed jobs. @type {(app:App, row:Queue, group:JobGroup)=>Promise<void>} */
async function cancelGroup(app, row, group) {
  const { name, parked = 0, delayed } = group;
  const lost = `${plural(parked, "parked job")} and ${plural(delayed, "delayed job")}`;
  const text = html`${lost} of the group <b>${shown(name)}</b> in ${shown(row.name)} will be gone for good,
    ${" "}with any that join them meanwhile. Delayed jobs include retries.
    <span class="group-note">The group’s reserved and dead jobs stay, and so does its next job if
      ${" "}that is already in line. Kept names stay taken.</span>`;
  if (!(await app.confirm("Cancel the group’s jobs", text))) return;
  const key = groupKey(row, group);
  cancelling.add(key);
  app.draw();
  const outcome = await deleteBacklog(app, row.name, name);
  cancelling.delete(key);
  app.say(outcome);
}

/**
 * Repeats the cancel until nothing is left, since one request deletes at most 1,000 jobs. It returns
 * the outcome for the user.
 * @type {(app:App, stack:string, group:string)=>Promise<string>}
 */
async function deleteBacklog(app, stack, group) {
  let removed = 0;
  for (;;) {
    const r = await write(app, "POST", pathOf("stacks", stack, "/cancel"), { group });
    if (failure(r)) {
      const progress = `Cancelled ${plural(removed, "job")}, and then a request failed. `;
      return `${removed > 0 ? progress : ""}${failure(r)} Cancel again if jobs are left.`;
    }
    removed += r.body.removed || 0;
    if (!r.body.left) break;
  }
  return removed > 0
    ? `Cancelled ${plural(removed, "job")}.`
    : "Nothing was changed: the group has no parked or delayed jobs any more.";
}

/** Explains why the list of waiting jobs is shorter than their count. @param {{row:Queue}} p */
export function ParkedNote({ row: { parked = 0 } }) {
  if (parked === 0) return null;
  return html`<p class="none">Not listed: ${plural(parked, "parked job")}. A group has at most one
    ${" "}job in line, and its other waiting jobs are parked until their turn.</p>`;
}
