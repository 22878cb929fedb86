// The groups of a queue's jobs, why each is held back, and the cancellation of its backlog.
// These groups are unrelated to the consumer groups of streams.
import { failure } from "./api.js";
import { isRunning, runBatches } from "./batches.js";
import { readNow, Refusal } from "./confirm.js";
import { html } from "./html.js";
import { errorText } from "./jobs.js";
import { loaded, may, write } from "./listing.js";
import { encodeName, pathOf } from "./names.js";
import { ArrivalConsent, runAction } from "./queuewrite.js";
import { loadScan, maxPageRows, readPages } from "./scan.js";
import { number, plural, printable, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */

/**
 * A row of a stack's groups. `waiting` includes `parked`. `job`, `error` and `deliveries` belong to
 * a retry.
 * @typedef {{name:string, waiting:number, parked?:number, reserved:number, delayed:number, job?:number, error?:string, deliveries?:number}} JobGroup
 */

/**
 * The groups in the order of the card. `isPartial` is set if the queue has more than were read.
 * @typedef {{groups:JobGroup[], isPartial:boolean}} Ranking
 */

const groupsShown = 10; // at a time
const maxGroupsRead = 20_000;

/** @type {(queue:string, prefix:string)=>string} */
const groupsPath = (queue, prefix) =>
  pathOf("stacks", queue, `/groups?prefix=${encodeName(prefix)}`);

/**
 * Reads the groups with a prefix, or else those with parked jobs. The groups that a retry blocks come
 * first, and then the largest. The API has no such order, so the page sorts them.
 * @type {(app:App, queue:string, prefix:string, isWanted:()=>boolean)=>Promise<Ranking>}
 */
async function rankGroups(app, queue, prefix, isWanted) {
  /** @type {Map<string, JobGroup>} */
  const byName = new Map();
  const add = (/** @type {JobGroup} */ group) => byName.set(group.name, group);
  let isPartial = false;
  for await (const { body } of readPages(app, groupsPath(queue, prefix))) {
    body.groups.forEach(add);
    isPartial = Boolean(body.next);
    if (byName.size >= maxGroupsRead || !isWanted()) break;
  }
  if (isPartial && !prefix) {
    const largest = pathOf("stacks", queue, `/groups?order=largest&limit=${maxPageRows}`);
    (await readNow(app, largest)).body.groups.forEach(add);
  }
  const isBlocked = (/** @type {JobGroup} */ group) => Number(blockerOf(group) === "retry");
  const groups = [...byName.values()].filter((group) => prefix || group.parked);
  groups.sort((a, b) => isBlocked(b) - isBlocked(a) || (b.parked || 0) - (a.parked || 0));
  return { groups, isPartial };
}

/**
 * Lists a queue's groups. It sends no request unless the queue has parked jobs.
 * @param {{app:App, row:Queue}} p
 */
export function JobGroups({ app, row }) {
  const { name } = row;
  if (!row.parked) return null;
  if (app.memory.jobGroups?.name !== name) app.memory.jobGroups = { name, prefix: "", offset: 0 };
  /** @type {{prefix:string, offset:number}} */
  const position = app.memory.jobGroups;
  const { prefix } = position;
  const search = (/** @type {any} */ e) => {
    position.prefix = e.target.value;
    position.offset = 0;
    app.draw();
  };
  const reply = loadScan(app, "job groups", JSON.stringify([name, prefix]), (isWanted) =>
    rankGroups(app, name, prefix, isWanted),
  );
  const list = (/** @type {Ranking} */ ranking) =>
    html`<${GroupList} app=${app} row=${row} position=${position} ...${ranking} />`;
  return html`<details class="job-groups" open>
    <summary>Groups <small>(blocked first, then by parked jobs)</small></summary>
    <input type="search" dir="auto" maxlength="256" aria-label="Search groups by prefix"
      placeholder="Search groups by prefix" value=${prefix} onInput=${search} />
    ${loaded(reply, list)}</details>`;
}

/** @param {{app:App, row:Queue, position:{offset:number}} & Ranking} p */
function GroupList({ app, row, position, groups, isPartial }) {
  if (groups.length === 0) return html`<p class="none">There is no such group.</p>`;
  if (position.offset >= groups.length) position.offset = 0; // the list has shrunk below this page
  const { offset } = position;
  const end = Math.min(offset + groupsShown, groups.length);
  const turn = (/** @type {number} */ by) => () => {
    position.offset = offset + by;
    app.draw();
  };
  const item = (/** @type {JobGroup} */ group) =>
    html`<${GroupItem} key=${group.name} app=${app} row=${row} group=${group} />`;
  const pager = html`<div class="buttons pager">
    <button type="button" disabled=${offset === 0} onClick=${turn(-groupsShown)}>Previous</button>
    <small>${number(offset + 1)} to ${number(end)} of ${number(groups.length)}</small>
    <button type="button" disabled=${end === groups.length} onClick=${turn(groupsShown)}>Next</button></div>`;
  const partialNote = html`<p class="none">Only the first ${number(maxGroupsRead)} groups by name
    ${" "}were checked for retries. Search for any other group, or see the tab Delayed.</p>`;
  return html`<ul>${groups.slice(offset, end).map(item)}</ul>
    ${groups.length > groupsShown && pager}${isPartial && partialNote}`;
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
  const { name, waiting, reserved, delayed, job, error, deliveries = 0 } = group;
  const blocker = blockerOf(group);
  const reasons = [
    row.paused && "The queue is paused.",
    blocker === "concurrency" && "At its concurrency.",
    blocker === "retry" && `Behind the retry of job ${job}.`,
    blocker === "retry" &&
      deliveries > 1 &&
      `It has failed ${number(deliveries)} times. To skip it, cancel it in the tab Delayed.`,
  ].filter(Boolean);
  const counts = [
    `${number(waiting)} waiting`,
    reserved > 0 && `${number(reserved)} reserved`,
    delayed > 0 && `${number(delayed)} delayed`,
  ].filter(Boolean);
  const isCancelling = isRunning({ queue: row.name, group: name });
  const title = isCancelling ? "Cancelling…" : "Cancel jobs";
  const button = html`<button type="button" class="danger" aria-disabled=${isCancelling}
    aria-label=${`${title}: group ${printable(name)}`}
    onClick=${() => isCancelling || cancelGroup(app, row.name, name)}>${title}</button>`;
  const idle = waiting > 0 ? "Its next job is in line." : "No job of it is waiting.";
  return html`<li><div class="name">${shown(name)}</div>
    <small class="counts">${counts.join(", ")}</small>
    <small class="reason">${reasons.length > 0 ? html`<b class="warning">${reasons.join(" ")}</b>` : idle}</small>
    ${may(app, "write") && countBacklog(group) > 0 && button}
    ${blocker === "retry" && error && errorText(error)}</li>`;
}

/** Returns the number of jobs that a cancel of a group deletes. @param {JobGroup} group */
const countBacklog = ({ parked = 0, delayed }) => parked + delayed;

/** Returns a group as it is now. One that has ended has no jobs. @type {(app:App, queue:string, name:string)=>Promise<JobGroup>} */
async function readGroup(app, queue, name) {
  const { body } = await readNow(app, `${groupsPath(queue, name)}&limit=1`);
  const [group] = body.groups;
  return group?.name === name ? group : { name, waiting: 0, reserved: 0, delayed: 0 };
}

/** Asks for a confirmation, and deletes a group's parked and delayed jobs. @type {(app:App, queue:string, name:string)=>Promise<void>} */
function cancelGroup(app, queue, name) {
  const arrivals = new ArrivalConsent();
  const describe = (/** @type {JobGroup} */ { parked = 0, delayed }) => {
    const lost = `${plural(parked, "parked job")} and ${plural(delayed, "delayed job")}`;
    return html`${lost} of the group <b>${shown(name)}</b> in ${shown(queue)} will be gone for good.
      ${" "}Delayed jobs include retries.
      <span class="group-note">The group’s reserved and dead jobs stay, and so does its next job if
        ${" "}that is already in line. Kept names stay taken.</span>
      ${arrivals.checkbox("Also cancel the jobs that join the group until it is empty")}`;
  };
  return runAction(app, {
    title: "Cancel the group’s jobs",
    read: async () => {
      const group = await readGroup(app, queue, name);
      if (countBacklog(group) > 0) return group;
      throw new Refusal("The group has no parked or delayed jobs any more.");
    },
    describe,
    compare: (before, now) => {
      const growth = countBacklog(now) - countBacklog(before);
      if (growth <= 0 || arrivals.isGiven) return "";
      arrivals.isOffered = true;
      return `The group’s backlog has grown by ${plural(growth, "job")}.`;
    },
    send: (_, now) => {
      const total = countBacklog(now);
      const batches = deleteBacklog(app, queue, name, arrivals.isGiven ? Infinity : total);
      return runBatches(app, { queue, group: name, verb: "cancelled", total }, batches);
    },
  });
}

/**
 * Repeats the cancel until nothing is left, since one request deletes at most 1,000 jobs, and yields
 * the number of jobs of each request. A cancel deletes the newest jobs first, so it has to stop as
 * soon as jobs join the group for which there is no consent.
 * @param {App} app
 * @param {string} queue
 * @param {string} group
 * @param {number} allowed how many jobs the user has agreed to delete
 */
async function* deleteBacklog(app, queue, group, allowed) {
  for (;;) {
    const reply = await write(app, "POST", pathOf("stacks", queue, "/cancel"), { group });
    if (failure(reply)) throw new Refusal(failure(reply));
    const { removed = 0, left = 0 } = reply.body;
    yield removed;
    if (left === 0) return;
    if (allowed === Infinity) continue;
    const backlog = countBacklog(await readGroup(app, queue, group));
    if (removed + left > allowed || backlog > left) {
      throw new Refusal("New jobs have joined the group.");
    }
    allowed = backlog;
  }
}

/** Explains why the list of waiting jobs is shorter than their count. @param {{row:Queue}} p */
export function ParkedNote({ row: { parked = 0 } }) {
  if (parked === 0) return null;
  return html`<p class="none">Not listed: ${plural(parked, "parked job")}. A group has at most one
    ${" "}job in line, and its other waiting jobs are parked until their turn.</p>`;
}
