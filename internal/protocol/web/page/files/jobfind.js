// Looks a job up by its unique name or its ID, follows its state and history, and frees its name.
import { failure } from "./api.js";
import { readNow, Refusal } from "./confirm.js";
import { html } from "./html.js";
import { findJob, jobButtons } from "./jobactions.js";
import { jobPath, readHistory } from "./jobhistory.js";
import { JobHistory } from "./jobruns.js";
import { errorText, factList } from "./jobs.js";
import { JobValue } from "./jobvalue.js";
import { loaded, may, write } from "./listing.js";
import { pathOf } from "./names.js";
import { linkToQueue, linkedPosition } from "./queuelink.js";
import { runAction } from "./queuewrite.js";
import { loadScan } from "./scan.js";
import { shown } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */
/** @typedef {import("./jobs.js").Stack} Stack */
/** @typedef {import("./jobhistory.js").History} History */

/** Matches a job's ID as the page prints it, or its number alone. */
const idPattern = /^\s*(?:job\s*)?([1-9]\d*)\s*$/i;

/** Reports whether only a kept name is left of a job. @param {{state:string}} job */
const isKept = ({ state }) => state === "done" || state === "removed";

/** A search field above its results. @param {{look:string, label:string, text:string, find:(text:string)=>void, children:any}} p */
export function FindForm({ look, label, text, find, children }) {
  const submit = (/** @type {any} */ e) => {
    e.preventDefault();
    find(e.target.elements[0].value);
  };
  // The field follows the URL, but a redraw must not replace what the user is typing.
  const fill = (/** @type {HTMLInputElement|null} */ input) => {
    if (!input || input.dataset.linked === text) return;
    input.dataset.linked = text;
    if (text || input !== document.activeElement) input.value = text;
  };
  return html`<div class=${look}><form role="search" aria-label="Jobs" onSubmit=${submit}>
      <span class="search"><input type="search" dir="auto" aria-label=${label}
        placeholder=${label} ref=${fill}
        onInput=${(/** @type {any} */ e) => e.target.value || find("")} /></span>
      <button>Find</button></form>
    <div role="status">${children}</div>
  </div>`;
}

/** @param {{app:App, row:Queue, unique:string, find:(text:string)=>void}} p */
export function FindJob({ app, row, unique, find }) {
  const everywhere = linkToQueue(null, { ...linkedPosition(), job: unique });
  return html`<${FindForm} look="find" label="Unique name or ID of a job" text=${unique} find=${find}>${
    unique &&
    html`<${Found} app=${app} row=${row} unique=${unique} />
      <p><a href=${everywhere}>Find this name in all queues</a></p>`
  }<//>`;
}

/** @type {(unique:string, history:History)=>any} */
export const describeState = (unique, { state }) =>
  html`${shown(unique)} ${state === "removed" ? "was" : "is"} <b>${state}</b>.`;

/** A name may look like an ID, so the name comes first. @param {{app:App, row:Queue, unique:string}} p */
function Found({ app, row, unique }) {
  const { name } = row;
  const reply = loadScan(app, "job", JSON.stringify([name, unique]), (_, previous) =>
    readHistory({ app, name }, unique, previous),
  );
  return loaded(reply, (/** @type {History|null} */ history) => {
    if (!history) {
      const id = Number(idPattern.exec(unique)?.[1]);
      if (id) return html`<${FoundById} app=${app} name=${name} id=${id} />`;
      return html`<p class="none">No job has the name ${shown(unique)}. A finished job is found only while its name or its history is kept.</p>`;
    }
    const { job } = history;
    const buttons = job
      ? jobButtons({ app, name, job, state: /** @type {any} */ (job.state) })
      : [];
    if (job && isKept(job)) {
      buttons.push(html`<button type="button" class="danger" key="free"
        onClick=${() => freeName({ app, name }, unique, job)}>Free the name</button>`);
    }
    return html`<div class="found">
      <p>${describeState(unique, history)} ${job && advise(row, job)}</p>
      ${may(app, "write") && html`<div class="buttons">${buttons}</div>`}
      <${JobHistory} history=${history} />${job && factList(job, [])}</div>`;
  });
}

/** Returns what the user can do about a job that was found by its name. @type {(row:Queue, job:{state:string})=>string} */
function advise({ kept, parked, paused }, job) {
  if (isKept(job)) return "Its name is kept, so a new push of it adds no job.";
  // The reply does not show whether a dead job's name is kept, so the card cannot offer to free it.
  if (job.state === "dead" && kept) {
    return "It runs again only if you retry it. If its name is kept, you can free the name here after you delete the job.";
  }
  if (job.state !== "waiting") return "";
  const advice = [
    "A waiting job cannot be cancelled by itself.",
    paused ? "The pause holds it back." : "To hold it back, pause the queue.",
    parked && "If it is parked, “Cancel jobs” of its group deletes it with the group’s backlog.",
    "“Delete queue” deletes it with all other jobs. Once a worker has it, you can give it up here.",
  ];
  return advice.filter(Boolean).join(" ");
}

/** The API has no lookup by ID, so this searches the three lists that have IDs. @param {Stack & {id:number}} p */
function FoundById({ app, name, id }) {
  const scan = async (/** @type {()=>boolean} */ isWanted) => {
    for (const state of /** @type {const} */ (["reserved", "delayed", "dead"])) {
      const found = isWanted() && (await findJob({ app, name, state, job: { job: id } }));
      if (found) return found;
    }
    return null;
  };
  return loaded(loadScan(app, "job by ID", JSON.stringify([name, id]), scan), (found) => {
    if (!found) {
      return html`<p class="none">No job has this name, and job ${id} is not reserved, delayed or
        ${" "}dead. It may be waiting or finished: only a unique name finds such a job.</p>`;
    }
    const { job, state } = found;
    return html`<div class="found"><p>Job ${id} is <b>${state}</b>.</p>
      ${may(app, "write") && html`<div class="buttons">${jobButtons(found)}</div>`}
      <div class="value"><${JobValue} value=${job.value} encoding=${job.encoding} /></div>
      ${job.error && errorText(job.error)}${factList(job, [])}</div>`;
  });
}

/**
 * Frees a kept name. That also cancels the delayed jobs of the name, so it must have none.
 * @type {(p:Stack, unique:string, job:{job:number, state:string})=>Promise<void>}
 */
const freeName = ({ app, name }, unique, job) =>
  runAction(app, {
    title: "Free the name",
    state: job,
    read: async () => {
      const { status, body } = await readNow(app, jobPath(name, unique), [404]);
      if (status === 404) throw new Refusal("The name is free already.");
      if (!isKept(body)) throw new Refusal(`A job of this name is ${body.state} now.`);
      return body;
    },
    describe: () =>
      html`A job named ${shown(unique)} can then be pushed to ${shown(name)}, and run again.`,
    compare: (before, now) =>
      before.job === now.job ? "" : `The name is now kept for a newer job, ${now.job}.`,
    send: async () => {
      const path = pathOf("stacks", name, "/cancel");
      const reply = await write(app, "POST", path, { unique, free: true });
      if (failure(reply)) return failure(reply);
      const { freed, cancelled } = reply.body;
      const outcome = freed ? "The name is no longer kept." : "The name was not kept.";
      return outcome + (cancelled ? " A delayed job had just taken it, and is cancelled." : "");
    },
  });
