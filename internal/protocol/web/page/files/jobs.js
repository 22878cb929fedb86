// The waiting, reserved, delayed and dead jobs of one queue, and the actions on one of them.
import { failure } from "./api.js";
import { html } from "./html.js";
import { load, loaded, may, Pager, write } from "./listing.js";
import { pathOf } from "./names.js";
import { refreshMs } from "./queuerows.js";
import { decoded, expandable, localTime, number, shown, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{app:App, name:string, pages:import("./listing.js").Pages}} Listing */

/**
 * A row of leases, delayed or dead. An item from before cluster version 6 may have no job ID.
 * @typedef {{value:string, encoding?:string, deliveries:number, job?:number, error?:string, id?:number, lease?:number}} Job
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
  return jobList(p, "leases", (/** @type {Job & {expires_in_ms:number}} */ job) =>
    ({ facts: [`lease ${job.lease}`, `expires in ${timeSpan(job.expires_in_ms)}`] }));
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
  }));
}

/**
 * @template {Job} T
 * @param {Listing} p
 * @param {string} route below the stack, and the field of its reply
 * @param {(job:T, received:number)=>{facts:any[], buttons?:any}} describe
 */
function jobList({ app, name, pages }, route, describe) {
  const reply = load(app, "jobs", pathOf("stacks", name, `/${route}?${pages.query}`), refreshMs);
  const item = (/** @type {T} */ job) => {
    const { facts, buttons } = describe(job, reply?.received || 0);
    const deliveries = job.deliveries > 0 && `${number(job.deliveries)} ${job.deliveries === 1 ? "delivery" : "deliveries"}`;
    return html`<li key=${job.lease || job.id || job.job || null}><div class="value">${expandable(job.value, job.encoding)}</div>
      ${buttons && may(app, "write") && html`<div class="buttons">${buttons}</div>`}
      ${job.error && errorText(job.error)}
      <small>${[job.job && `job ${job.job}`, deliveries, ...facts].filter(Boolean).map((fact) => html`<span>${fact}</span>`)}</small></li>`;
  };
  return loaded(reply, (body) => html`${body[route].length === 0 ? html`<p class="none">There are none on this page.</p>` : html`<ul class="jobs">${body[route].map(item)}</ul>`}
    <${Pager} app=${app} pages=${pages} body=${body} />`);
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
