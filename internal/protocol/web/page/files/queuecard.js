// The card of one queue: its age and length, its jobs, and the actions on all of them.
import { failure } from "./api.js";
import { html } from "./html.js";
import { Dead, Delayed, FindJob, Items, Leases } from "./jobs.js";
import { LengthChart } from "./lengths.js";
import { Detail, loaded, may, Pages, write } from "./listing.js";
import { pathOf } from "./names.js";
import { ObjectContent } from "./objects.js";
import { hasQueueDetails, hasUniqueJobs, loadQueue } from "./queuerows.js";
import { number, plural, shown, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */
/** @typedef {"waiting"|"reserved"|"delayed"|"dead"} Part */

const maxRequeued = 10_000; // by one request, which also stops at 16 MiB

export const libraryNote = "A library such as BullMQ, asynq or Celery keeps further ready, running and failed jobs under other names, "
  + "which are not counted here. Its own dashboard has the whole picture.";

/** @type {[Part, string][]} */
const parts = [["waiting", "Waiting"], ["reserved", "Reserved"], ["delayed", "Delayed"], ["dead", "Dead"]];

/** @param {{app:App, db:number, name:string, close:()=>void}} p */
export function StackCard({ app, db, name, close }) {
  const { reply, row, exists } = loadQueue(app, { db, name });
  const redisOnly = row.dead === undefined && hasQueueDetails(app);
  return html`<${Detail} app=${app} title=${shown(name)} close=${close}>${loaded(reply, () => html`
    ${redisOnly && html`<p><b>${exists ? "This is only one Redis list." : "This list is empty, or was deleted."}</b> ${libraryNote}</p>`}
    <p class="none">${row.paused && html`<b class="paused">Paused: drystone’s own workers get no jobs, but Redis clients still pop them. </b>`}
      ${row.waiting === 0 ? `No job is waiting${redisOnly ? " in this list" : ""}.` : row.oldest_ms !== undefined && `The oldest job has waited ${timeSpan(row.oldest_ms)}.`}</p>
    ${row.done !== undefined && html`<p class="none results">${results("Done", row.done, row.doneRate)}
      <span class=${row.failedRate ? "why" : ""}>${results("Failed", row.failed || 0, row.failedRate)}</span></p>`}
    <${LengthChart} queue=${row} />
    ${!redisOnly ? html`<${Parts} app=${app} row=${row} close=${close} />`
      : exists && html`<${ObjectContent} app=${app} db=${db} name=${name} units=${["job", "jobs"]} close=${close} />`}`)}<//>`;
}

/** @type {(title:string, total:number, rate?:number)=>string} */
const results = (title, total, rate) => `${title}: ${rate === undefined ? "…" : number(rate)} a minute, ${number(total)} in all. `;

/** @param {{app:App, db:number, name:string, group:string, row?:Queue, close:()=>void}} p */
export function GroupCard({ app, db, name, group, row, close }) {
  return html`<${Detail} app=${app} title=${shown(name)} close=${close}>
    <p class="none">The group ${shown(group)} ${row ? `has a lag of ${number(row.waiting)}, and ${number(row.reserved || 0)} pending.` : "is not on this page of the list."}</p>
    ${row && html`<${LengthChart} queue=${row} />`}
    <p class="none">The stream, which all its groups share:</p>
    <${ObjectContent} app=${app} db=${db} name=${name} close=${close} /><//>`;
}

/** @param {{app:App, row:Queue, close:()=>void}} p */
function Parts({ app, row, close }) {
  const { name } = row;
  const first = row.dead && !row.waiting ? "dead" : "waiting";
  if (app.memory.stack?.name !== name) app.memory.stack = { name, part: first, offset: 0, pages: new Pages(), unique: "" };
  /** @type {{part:Part, offset:number, pages:Pages, unique:string}} */
  const m = app.memory.stack;
  const choose = (/** @type {Part} */ part) => () => { Object.assign(m, { part, offset: 0, last: undefined, pages: new Pages() }); app.draw(); };
  const Jobs = { waiting: null, reserved: Leases, delayed: Delayed, dead: hasQueueDetails(app) ? Dead : null }[m.part];
  return html`${hasUniqueJobs(app) && html`<${FindJob} app=${app} name=${name} search=${m} />`}
    <div class="choice">${parts.map(([part, title]) => html`<button type="button" key=${part}
      aria-pressed=${part === m.part} onClick=${choose(part)}>${title} <small>${row[part] === undefined ? "–" : number(row[part] || 0)}</small></button>`)}</div>
    ${may(app, "write") && html`<${Actions} app=${app} row=${row} onDead=${m.part === "dead"} close=${close} />`}
    ${!row[m.part] ? html`<p class="none">There are none.</p>`
      : Jobs ? html`<${Jobs} app=${app} name=${name} pages=${m.pages} />`
      : html`<${Items} app=${app} name=${m.part === "dead" ? `${name}.dead` : name} position=${m} count=${row[m.part]} />`}`;
}

/** @param {{app:App, row:Queue, onDead:boolean, close:()=>void}} p */
function Actions({ app, row: { name, waiting, reserved = 0, delayed = 0, dead = 0, paused }, onDead, close }) {
  const togglePause = async () => {
    if (!paused && !(await app.confirm("Pause the queue", html`Workers that reserve from ${shown(name)} will get no jobs until you resume it. Pushes, pops and running jobs go on, so Redis clients such as Celery and BullMQ still take jobs.`))) return;
    const r = await write(app, "POST", pathOf("stacks", name, paused ? "/resume" : "/pause"));
    app.say(failure(r) || (paused ? "The queue is resumed." : "The queue is paused, but not for Redis clients."));
  };
  const requeue = async () => {
    if (!(await app.confirm("Retry all", html`Workers of ${shown(name)} will get ${plural(dead, "dead job")} again.`))) return;
    let moved = 0;
    while (moved < dead) {
      const r = await write(app, "POST", pathOf("stacks", name, "/requeue"), { count: Math.min(dead - moved, maxRequeued) });
      if (failure(r)) {
        app.say(`${moved ? `Requeued only ${number(moved)} of ${plural(dead, "job")}. ` : ""}${failure(r)}`);
        return;
      }
      if (r.body.moved === 0) break; // another client has taken the rest
      moved += r.body.moved;
    }
    app.say(`Requeued ${plural(moved, "job")}.`);
  };
  const remove = async () => {
    const lost = onDead ? plural(dead, "dead job") : `${plural(waiting, "waiting job")}, ${plural(reserved, "reserved job")} and ${plural(delayed, "delayed job")}`;
    if (!(await app.confirm(onDead ? "Delete the dead jobs" : "Delete the queue", html`${lost} of ${shown(name)} will be gone for good.`))) return;
    const r = await write(app, "DELETE", pathOf("stacks", onDead ? `${name}.dead` : name));
    app.say(failure(r) || "Deleted.");
    if (!failure(r) && !onDead) close();
  };
  return html`<div class="buttons">
    ${paused !== undefined && html`<button type="button" class=${paused ? "strong" : ""} onClick=${togglePause}>${paused ? "Resume" : "Pause"}</button>`}
    ${dead > 0 && html`<button type="button" onClick=${requeue}>Retry all dead jobs</button>`}
    ${(!onDead || dead > 0) && html`<button type="button" class="danger" onClick=${remove}>${onDead ? "Delete dead jobs" : "Delete queue"}</button>`}</div>`;
}
