// The card of one queue: its age and length, its jobs, and the actions on all of them.
import { failure } from "./api.js";
import { html } from "./html.js";
import { JobGroups, ParkedNote } from "./jobgroups.js";
import { Dead, Delayed, FindJob, Items, Leases, listsGroups } from "./jobs.js";
import { Detail, loaded, may, Pages, write } from "./listing.js";
import { pathOf } from "./names.js";
import { ObjectContent } from "./objects.js";
import { Charts } from "./queuecharts.js";
import { LimitButton, LimitForm, LimitSummary, LimitWarning, loadStack } from "./queuelimit.js";
import {
  hasLimits,
  hasQueueDetails,
  hasUniqueJobs,
  loadGroup,
  loadOpenQueue,
} from "./queuerows.js";
import { hasHadWorker } from "./rates.js";
import { number, plural, shown, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */
/** @typedef {"waiting"|"reserved"|"delayed"|"dead"} Part */
/** @typedef {import("./queuelink.js").Selection} Selection */

/**
 * The view Queues keeps the selection in the URL. Without `select`, the card keeps it.
 * @typedef {{selection?:Selection, select?:(change:Selection)=>void}} Selector
 */

const maxRequeued = 10_000; // by one request, which also stops at 16 MiB

export const libraryNote =
  "A library such as BullMQ, asynq or Celery keeps further ready, running and failed jobs under other names, " +
  "which are not counted here. Its own dashboard has the whole picture.";

/** @type {[Part, string][]} */
const parts = [
  ["waiting", "Waiting"],
  ["reserved", "Reserved"],
  ["delayed", "Delayed"],
  ["dead", "Dead"],
];

/** @param {{app:App, db:number, name:string, close:()=>void} & Selector} p */
export function StackCard({ app, db, name, close, selection, select }) {
  const { reply, row, exists, past } = loadOpenQueue(app, { db, name });
  const redisOnly = row.dead === undefined && hasQueueDetails(app);
  return html`<${Detail} app=${app} title=${shown(name)} close=${close}>${loaded(
    reply,
    () => html`
    ${
      redisOnly &&
      (exists
        ? html`<p><b>This is only one Redis list.</b> ${libraryNote}</p>`
        : html`<p><b>Database ${db} has no such queue.</b> Redis deletes a list that is empty.</p>`)
    }
    <div class="state"><${Summary} row=${row} redisOnly=${redisOnly} />
      ${
        !redisOnly &&
        may(app, "write") &&
        html`<${QueueActions} app=${app} row=${row} close=${close} />`
      }</div>
    ${!redisOnly && may(app, "write") && html`<${LimitForm} app=${app} row=${row} />`}
    <${Charts} app=${app} queue=${row} past=${past} />
    <${JobGroups} app=${app} row=${row} />
    ${
      !redisOnly
        ? html`<${Parts} app=${app} row=${row} selection=${selection} select=${select} />`
        : exists &&
          html`<${ObjectContent} app=${app} db=${db} name=${name} units=${["job", "jobs"]} close=${close} />`
    }`,
  )}<//>`;
}

/** Returns a sentence if jobs wait, and none is done. @param {Queue} row */
function describeStall(row) {
  if (!row.stalledMs) return "";
  if (!hasHadWorker(row)) return "No worker has run a job of this queue yet. ";
  if (row.parked === row.waiting) {
    return `All waiting jobs are held back by their groups, and none was done for at least ${timeSpan(row.stalledMs)}. `;
  }
  const state = row.reserved
    ? "Jobs are waiting, but"
    : "Jobs are waiting, but none is reserved, and";
  return `${state} none was done for at least ${timeSpan(row.stalledMs)}. `;
}

/** Returns a sentence if jobs fail, and none is done. @param {Queue} row */
function describeFailures({ waiting, reserved, delayed, dead, done, failed, recent }) {
  if (recent?.failed && !recent.done) {
    const failures = plural(recent.failed, "failure");
    return `Jobs are failing: ${failures} and no success in the last ${timeSpan(recent.ms)}. `;
  }
  // During a long backoff, only the totals show the failures.
  if (failed && !done && (waiting || reserved || delayed || dead)) {
    return `Jobs are failing: ${plural(failed, "failure")} and no success so far. `;
  }
  return "";
}

/** @param {{row:Queue, redisOnly:boolean}} p */
function Summary({ row, redisOnly }) {
  const { paused, waiting, oldest_ms, kept } = row;
  const failures = describeFailures(row);
  const warnings = [
    paused && "Paused: drystone’s own workers get no jobs, but Redis clients still pop them. ",
    describeStall(row),
    failures,
  ];
  return html`<p class="none"><b class="warning">${warnings}</b>
    ${waiting === 0 && !failures && `No job is waiting${redisOnly ? " in this list" : ""}.`}
    ${waiting > 0 && oldest_ms !== undefined && `The oldest job has waited ${timeSpan(oldest_ms)}.`}
    ${kept ? ` The queue uses quota for ${plural(kept, "kept name")}.` : ""}
    <${LimitSummary} row=${row} /></p>`;
}

/** @param {{app:App, db:number, name:string, group:string, row?:Queue, close:()=>void}} p */
export function GroupCard({ app, db, name, group, row: listed, close }) {
  const { reply, row = listed } = loadGroup(app, { db, name, group });
  const state = !row
    ? "was not found"
    : `has a lag of ${number(row.waiting)}, and ${number(row.reserved || 0)} pending`;
  return html`<${Detail} app=${app} title=${shown(name)} close=${close}>
    ${loaded(reply, () => html`<p class="none">The group ${shown(group)} ${state}.</p>`)}
    ${row && html`<${Charts} app=${app} queue=${row} />`}
    <p class="none">The stream, which all its groups share:</p>
    <${ObjectContent} app=${app} db=${db} name=${name} close=${close} /><//>`;
}

/** @param {{app:App, row:Queue} & Selector} p */
function Parts({ app, row, selection, select }) {
  const { name } = row;
  if (app.memory.stack?.name !== name) {
    const first = row.dead && !row.waiting ? "dead" : parts.find(([part]) => row[part])?.[0];
    app.memory.stack = { name, first: first || "waiting", selection: {} };
  }
  /** @type {{first:Part, selection:Selection, part:Part, offset:number, pages:Pages}} */
  const m = app.memory.stack;
  const { tab, unique = "" } = selection || m.selection;
  const change =
    select ||
    ((/** @type {Selection} */ fields) => {
      Object.assign(m.selection, fields);
      app.draw();
    });
  const part = parts.find(([id]) => id === tab)?.[0] || m.first;
  if (part !== m.part) Object.assign(m, { part, offset: 0, last: undefined, pages: new Pages() });
  const Jobs = {
    waiting: null,
    reserved: Leases,
    delayed: Delayed,
    dead: hasQueueDetails(app) ? Dead : null,
  }[m.part];
  const count = row[part] || 0;
  const listed = part === "waiting" ? count - (row.parked || 0) : count; // items omits parked jobs
  return html`${
    hasUniqueJobs(app) &&
    html`<${FindJob} app=${app} row=${row} unique=${unique}
      find=${(/** @type {string} */ text) => change({ unique: text })} />`
  }
    <div class="parts"><div class="choice">${parts.map(
      ([id, title]) => html`<button type="button"
        key=${id} aria-pressed=${id === part} onClick=${() => change({ tab: id })}>
        ${title} <small>${row[id] === undefined ? "–" : number(row[id] || 0)}</small></button>`,
    )}
      </div>
      ${
        part === "dead" &&
        Boolean(row.dead) &&
        may(app, "write") &&
        html`<${DeadActions} app=${app} row=${row} />`
      }</div>
    ${part === "waiting" && html`<${ParkedNote} row=${row} />`}
    ${
      listed === 0
        ? count === 0 && html`<p class="none">There are none.</p>`
        : Jobs
          ? html`<${Jobs} app=${app} name=${name} pages=${m.pages} />`
          : html`<${Items} app=${app} name=${m.part === "dead" ? `${name}.dead` : name} position=${m} count=${listed} />`
    }`;
}

/** These keep their place on every tab. @param {{app:App, row:Queue, close:()=>void}} p */
function QueueActions({ app, row, close }) {
  const { name, waiting, reserved = 0, delayed = 0, dead, kept, paused } = row;
  const togglePause = async () => {
    if (
      !paused &&
      !(await app.confirm(
        "Pause the queue",
        html`Workers that reserve from ${shown(name)} will get no jobs until you resume it. Pushes, pops and running jobs go on, so Redis clients such as Celery and BullMQ still take jobs.`,
      ))
    )
      return;
    const r = await write(app, "POST", pathOf("stacks", name, paused ? "/resume" : "/pause"));
    app.say(
      failure(r) ||
        (paused ? "The queue is resumed." : "The queue is paused, but not for Redis clients."),
    );
  };
  const remove = async () => {
    const lost =
      `${plural(waiting, "waiting job")}, ${plural(reserved, "reserved job")} and ` +
      plural(delayed, "delayed job");
    // An older cluster does not count kept names.
    const names = kept === undefined ? "any kept names" : plural(kept, "kept name");
    const text = html`${lost} of ${shown(name)} will be gone for good.
      ${dead ? " Its dead jobs stay." : ""}
      ${
        kept !== 0 &&
        hasUniqueJobs(app) &&
        html` <b>This frees ${names}, so a job that has run can be pushed and run again.</b>`
      }
      <${LimitWarning} limit=${row.limit} />`;
    if (!(await app.confirm("Delete the queue", text))) return;
    const r = await write(app, "DELETE", pathOf("stacks", name));
    app.say(failure(r) || "Deleted.");
    if (!failure(r)) close();
  };
  return html`<div class="buttons">
    ${
      paused !== undefined &&
      html`<button type="button" class=${paused ? "strong" : ""}
      onClick=${togglePause}>${paused ? "Resume" : "Pause"}</button>`
    }
    ${hasLimits(app) && html`<${LimitButton} app=${app} row=${row} />`}
    <button type="button" class="danger" onClick=${remove}>Delete queue</button></div>`;
}

/** @param {{app:App, row:Queue}} p */
function DeadActions({ app, row: { name, dead = 0, parked } }) {
  const requeue = async () => {
    const note =
      (parked || listsGroups(app)) &&
      html`<span class="group-note">A job with a group keeps it, and joins the back of that group.</span>`;
    if (
      !(await app.confirm(
        "Retry all",
        html`Workers of ${shown(name)} will get ${plural(dead, "dead job")} again.${note}`,
      ))
    )
      return;
    let moved = 0;
    while (moved < dead) {
      const r = await write(app, "POST", pathOf("stacks", name, "/requeue"), {
        count: Math.min(dead - moved, maxRequeued),
      });
      if (failure(r)) {
        app.say(
          `${moved ? `Requeued only ${number(moved)} of ${plural(dead, "job")}. ` : ""}${failure(r)}`,
        );
        return;
      }
      if (r.body.moved === 0) break; // another client has taken the rest
      moved += r.body.moved;
    }
    app.say(`Requeued ${plural(moved, "job")}.`);
  };
  const remove = async () => {
    // The dead jobs are a stack too, which may have a limit of its own.
    const text = () => html`${plural(dead, "dead job")} of ${shown(name)} will be gone for good.
      <${LimitWarning} limit=${loadStack(app, `${name}.dead`).limit} />`;
    if (!(await app.confirm("Delete the dead jobs", text))) return;
    app.say(failure(await write(app, "DELETE", pathOf("stacks", `${name}.dead`))) || "Deleted.");
  };
  return html`<div class="buttons">
    <button type="button" onClick=${requeue}>Retry all dead jobs</button>
    <button type="button" class="danger" onClick=${remove}>Delete dead jobs</button></div>`;
}
