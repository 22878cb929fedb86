// The waiting, reserved, delayed and dead jobs of one queue, and the actions on one of them.
import { failure } from "./api.js";
import { html } from "./html.js";
import { load, loaded, may, Pager, write } from "./listing.js";
import { encodeName, pathOf } from "./names.js";
import { hasQueueDetails, hasUniqueJobs, refreshMs } from "./queuerows.js";
import { decoded, expandable, localTime, number, shown, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{app:App, name:string, pages:import("./listing.js").Pages}} Listing */

/**
 * A row of leases, delayed or dead. An item from before cluster version 6 may have no job ID.
 * @typedef {{value:string, encoding?:string, deliveries:number, job?:number, unique?:string, error?:string, id?:number, lease?:number}} Job
 */

const itemsShown = 20; // at a time; each may have a megabyte

/**
 * Lists a stack from the bottom, which is the order in which workers take its jobs. The route
 * counts from the top, so its path changes with the size, and the last reply is shown meanwhile.
 * @param {{app:App, name:string, position:{offset:number, last?:{reply:any, above:number}}, count:number}} p
 */
export function Items({ app, name, position, count }) {
  const offset = Math.max(0, Math.min(position.offset, count - 1));
  const limit = Math.min(itemsShown, count - offset);
  const above = count - offset - limit;
  const path = pathOf("stacks", name, `/items?limit=${limit}&offset=${above}`);
  const reply = load(app, "items", path, 2 * refreshMs);
  if (reply) position.last = { reply, above };
  const turn = (/** @type {number} */ by) => () => { position.offset = Math.max(0, offset + by); app.draw(); };
  return loaded(position.last?.reply || null, ({ values, encoding, size }) => {
    const first = size - (position.last?.above || 0) - values.length + 1;
    return html`
    <table class="list"><thead><tr><th class="figure position" title="From the bottom of the stack: drystone work takes job 1 next">in line</th><th>value</th></tr></thead>
      <tbody>${values.toReversed().map((/** @type {string} */ v, /** @type {number} */ i) => html`<tr><td class="figure">${number(first + i)}</td><td>${expandable(v, encoding)}</td></tr>`)}</tbody></table>
    ${count > limit && html`<div class="buttons pager"><button type="button" disabled=${offset === 0} onClick=${turn(-itemsShown)}>Previous</button>
      <button type="button" disabled=${above === 0} onClick=${turn(limit)}>Next</button></div>`}`;
  });
}

/** @param {Listing} p */
export function Leases(p) {
  return jobList(p, "leases", (/** @type {Job & {expires_in_ms:number, running_ms?:number, worker?:string}} */ job) => ({
    facts: [job.running_ms !== undefined && html`<b>running for ${timeSpan(job.running_ms)}</b>`, job.worker && html`worker ${shown(job.worker)}`,
      `lease ${job.lease}`, `expires in ${timeSpan(job.expires_in_ms)}`],
    buttons: hasQueueDetails(p.app) && html`<button type="button" class="danger" aria-label=${`Give up job ${job.job}`} onClick=${() => giveUp(p, job)}>Give up</button>`,
  }));
}

/** @param {Listing} p */
export function Delayed(p) {
  return jobList(p, "delayed", (/** @type {Job & {due_in_ms:number}} */ job, received) => ({
    facts: [job.id !== job.job && `ID ${job.id}`, html`due in ${timeSpan(job.due_in_ms)}, on ${localTime(received + job.due_in_ms)}`],
    buttons: html`${Boolean(job.job) && html`<button type="button" aria-label=${`Run now: job ${job.job}`} onClick=${() => retry(p, job)}>Run now</button>`}
      <button type="button" class="danger" aria-label=${`Cancel job ${job.job || job.id}`} onClick=${() => cancel(p, job)}>Cancel</button>`,
  }));
}

/** @param {Listing} p */
export function Dead(p) {
  return jobList(p, "dead", (/** @type {Job & {failed_at:string|null}} */ job) => ({
    facts: [!job.job && "no job ID", job.failed_at && html`failed on ${localTime(Date.parse(job.failed_at))}`, !job.error && "no cause recorded"],
    buttons: Boolean(job.job) && html`<button type="button" aria-label=${`Retry job ${job.job}`} onClick=${() => retry(p, job)}>Retry</button>
      <button type="button" class="danger" aria-label=${`Delete job ${job.job}`} onClick=${() => deleteDead(p, job)}>Delete</button>`,
  }), hasUniqueJobs(p.app) ? "&order=newest" : "");
}

/** Looks a job up by its unique name, and follows its state. @param {{app:App, name:string, search:{unique:string}}} p */
export function FindJob({ app, name, search }) {
  const find = (/** @type {string} */ unique) => { search.unique = unique; app.draw(); };
  const result = () => {
    const reply = load(app, "job", pathOf("stacks", name, `/job?unique=${encodeName(search.unique)}`), refreshMs);
    if (reply?.status === 404) return html`<p class="none">No job has the name ${shown(search.unique)}. A finished job is found only while its name is kept.</p>`;
    return loaded(reply, (job) => html`<p>${shown(search.unique)} ${job.state === "removed" ? "was" : "is"} <b>${job.state}</b>.</p>
      ${job.error && errorText(job.error)}${factList(job, [])}`);
  };
  return html`<div class="find"><form role="search" aria-label="Jobs" onSubmit=${(/** @type {any} */ e) => { e.preventDefault(); find(e.target.elements[0].value); }}>
      <span class="search"><input type="search" dir="auto" aria-label="Unique name of a job" placeholder="Unique name of a job" defaultValue=${search.unique}
        onInput=${(/** @type {any} */ e) => e.target.value || find("")} /></span><button>Find</button></form>
    <div role="status">${search.unique && result()}</div></div>`;
}

/**
 * @template {Job} T
 * @param {Listing} p
 * @param {string} route below the stack, and the field of its reply
 * @param {(job:T, received:number)=>{facts:any[], buttons?:any}} describe
 * @param {string} [query] further parameters
 */
function jobList({ app, name, pages }, route, describe, query = "") {
  const reply = load(app, "jobs", pathOf("stacks", name, `/${route}?${pages.query}${query}`), refreshMs);
  const item = (/** @type {T} */ job) => {
    const { facts, buttons } = describe(job, reply?.received || 0);
    return html`<li key=${job.lease || job.id || job.job || null}><div class="value">${expandable(job.value, job.encoding)}</div>
      ${buttons && may(app, "write") && html`<div class="buttons">${buttons}</div>`}
      ${job.error && errorText(job.error)}
      ${factList(job, facts)}</li>`;
  };
  return loaded(reply, (body) => html`${body[route].length === 0 ? html`<p class="none">There are none on this page.</p>` : html`<ul class="jobs">${body[route].map(item)}</ul>`}
    <${Pager} app=${app} pages=${pages} body=${body} />`);
}

/** @type {(job:Job, facts:any[])=>any} */
function factList(job, facts) {
  const deliveries = job.deliveries > 0 && `${number(job.deliveries)} ${job.deliveries === 1 ? "delivery" : "deliveries"}`;
  const all = [job.job && `job ${job.job}`, job.unique && html`named ${shown(job.unique)}`, deliveries, ...facts];
  return html`<small>${all.filter(Boolean).map((fact) => html`<span>${fact}</span>`)}</small>`;
}

/** A worker's error keeps its lines and indentation, since it may be a stack trace. A long one scrolls. @param {string} text */
const errorText = (text) => html`<code class="why" tabindex="0">${text.trimEnd().replaceAll("\t", "  ").split(/\r?\n/).map((line, i) => [i > 0 && "\n", shown(line)])}</code>`;

/** @param {Job} job */
const preview = (job) => shown(decoded(job.value, job.encoding, 100));

/** @param {Job} job */
const gone = (job) => `Nothing was changed: job ${job.job} is no longer dead or delayed.`;

/** @param {Listing} p @param {Job} job */
async function retry({ app, name }, job) {
  if (!(await app.confirm("Run the job", html`Job ${job.job}, ${preview(job)}, will go to the workers of ${shown(name)} now.`))) return;
  const r = await write(app, "POST", pathOf("stacks", name, "/requeue"), { job: job.job });
  app.say(failure(r) || (r.body.moved ? `Job ${job.job} is waiting now.` : gone(job)));
}

/** @param {Listing} p @param {Job} job */
async function giveUp({ app, name }, job) {
  if (!(await app.confirm("Give up the job", html`Job ${job.job} of ${shown(name)}, ${preview(job)}, will become a dead job, which you can retry. Its worker notices when it next renews the lease.`))) return;
  const r = await write(app, "POST", pathOf("stacks", name, "/nack"), { lease: job.lease, dead: true, error: "given up on the dashboard" });
  if (r.status === 410) app.say(`Nothing was changed: this run of job ${job.job} has ended already.`);
  else if (r.body.dead_blocked) app.say(`Job ${job.job} will be retried: the name for this queue’s dead jobs is too long, or belongs to another type.`);
  else app.say(failure(r) || `Job ${job.job} is dead now.`);
}

/** @param {Listing} p @param {Job} job */
async function deleteDead({ app, name }, job) {
  if (!(await app.confirm("Delete the job", html`Job ${job.job} of ${shown(name)}, ${preview(job)}, will be gone for good.`))) return;
  const r = await write(app, "POST", pathOf("stacks", name, "/cancel"), { job: job.job });
  app.say(failure(r) || (r.body.cancelled ? `Job ${job.job} is deleted.` : gone(job)));
}

/** @param {Listing} p @param {Job} job */
async function cancel({ app, name }, job) {
  if (!(await app.confirm("Remove the job", html`The delayed job ${preview(job)} of ${shown(name)} will be gone for good.`))) return;
  const r = await write(app, "POST", pathOf("stacks", name, "/cancel"), { id: job.id });
  app.say(failure(r) || (r.body.cancelled ? "The job is cancelled." : "Nothing was changed: the job has fallen due, or was cancelled already."));
}
