// The limit of a queue: its description, and the form that changes it.
import { failure } from "./api.js";
import { Refusal } from "./confirm.js";
import { html } from "./html.js";
import { write } from "./listing.js";
import { pathOf } from "./names.js";
import { readQueue, showWait } from "./queuewrite.js";
import { isAtConcurrency } from "./rates.js";
import { number, plural, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Queue} Queue */

/**
 * The limit of a stack, as the API has it. A field of 0 sets no bound.
 * @typedef {{concurrency:number, rate:number, per_ms:number}} Limit
 */

/**
 * The state of the open form. It is kept outside the DOM, because a failed refresh replaces the
 * whole content of the card.
 * @typedef {Object} LimitDraft
 * @property {Limit} base the limit that the user has seen, and that a save may replace
 * @property {string} concurrency
 * @property {string} rate
 * @property {string} period in units
 * @property {string} unitMs
 * @property {string} error why the last attempt to save has failed
 * @property {boolean} isSaving
 * @property {boolean} needsFocus
 */

/** @type {Limit} */
const noLimit = { concurrency: 0, rate: 0, per_ms: 0 };

/** The units of a period, the shortest first. @type {{name:string, ms:number}[]} */
const units = [
  { name: "millisecond", ms: 1 },
  { name: "second", ms: 1000 },
  { name: "minute", ms: 60_000 },
  { name: "hour", ms: 3_600_000 },
  { name: "day", ms: 86_400_000 },
];

const defaultPeriodMs = 60_000;
const maxPeriodMs = 86_400_000;
const maxJobs = 1_000_000; // at once, and per period
const minCountdownMs = 5000; // between two deliveries; a faster countdown would only flicker

/** Returns the longest unit of which a period is a whole number. @param {number} periodMs */
const unitOf = (periodMs) => units.findLast((unit) => periodMs % unit.ms === 0) || units[0];

/** Returns the bounds of a limit, such as "5 at once" and "100 per minute". @param {Limit} limit */
function formatBounds({ concurrency, rate, per_ms }) {
  const bounds = [];
  if (concurrency > 0) bounds.push(`${number(concurrency)} at once`);
  if (rate > 0) {
    const unit = unitOf(per_ms);
    const period = per_ms === unit.ms ? unit.name : plural(per_ms / unit.ms, unit.name);
    bounds.push(`${number(rate)} per ${period}`);
  }
  return bounds;
}

/** Returns a sentence if two limits differ. @type {(before?:Limit, now?:Limit)=>string} */
export function describeLimitChange(before = noLimit, now = noLimit) {
  const [from, to] = [before, now].map((limit) => formatBounds(limit).join(" and "));
  if (from === to) return "";
  return to
    ? `Another client has set the limit to ${to}.`
    : "Another client has removed the limit.";
}

/**
 * Returns the time until the next job may start, or "" unless only a slow rate holds it back.
 * @param {Queue} row
 */
function formatCountdown(row) {
  const { limit, throttled_ms, paused } = row;
  if (!limit || !throttled_ms || paused || isAtConcurrency(row)) return "";
  if (limit.per_ms / limit.rate < minCountdownMs) return "";
  return timeSpan(Math.max(1000, throttled_ms));
}

/** The limit in a row of the list. @param {{row:Queue}} p */
export function LimitNote({ row }) {
  if (!row.limit) return null;
  const countdown = formatCountdown(row);
  return html`<div class="limit">limit ${formatBounds(row.limit).join(", ")}
    ${countdown && html`; <span>next job in ${countdown}</span>`}</div>`;
}

/** The limit on the card, and whether it holds jobs back. @param {{row:Queue}} p */
export function LimitSummary({ row }) {
  if (!row.limit) return null;
  const countdown = formatCountdown(row);
  const waitsForLease = row.waiting > 0 && !row.paused && isAtConcurrency(row);
  return html`<span class="limit">The limit is <b>${formatBounds(row.limit).join(" and ")}</b>.
    ${countdown && ` The next job may start in ${countdown}.`}
    ${waitsForLease && " The next job has to wait until a reserved job ends."}</span>`;
}

/** The warning before a stack is deleted, if it has a limit. @param {{limit?:Limit}} p */
export function LimitWarning({ limit }) {
  if (!limit) return null;
  const bounds = formatBounds(limit).join(" and ");
  return html`<b class="lost-limit">This also removes the limit of ${bounds}, so new jobs will run${" "}
    at full speed until you set it again.</b>`;
}

/**
 * Returns the draft of a queue's open form. It is part of the card's state, and ends with that.
 * @type {(app:App, row:Queue)=>LimitDraft|undefined}
 */
const draftOf = (app, { name }) =>
  app.memory.stack?.name === name ? app.memory.stack.limitDraft : undefined;

/** Returns the fields of the form for the rate of a limit. @param {Limit} limit */
function rateFields({ rate, per_ms }) {
  const periodMs = per_ms || defaultPeriodMs;
  const unit = unitOf(periodMs);
  return { rate: String(rate || ""), period: String(periodMs / unit.ms), unitMs: String(unit.ms) };
}

/** @type {(app:App, limit?:Limit)=>void} */
function openForm(app, limit = noLimit) {
  /** @type {LimitDraft} */
  const draft = {
    base: limit,
    concurrency: String(limit.concurrency || ""),
    ...rateFields(limit),
    error: "",
    isSaving: false,
    needsFocus: true,
  };
  app.memory.stack.limitDraft = draft;
  app.draw();
}

/** @param {App} app */
function closeForm(app) {
  app.memory.stack.limitDraft = undefined;
  document.getElementById("limit-button")?.focus();
  app.draw();
}

/** Returns the limit that a draft describes. @type {(draft:LimitDraft)=>Limit} */
function limitOf(draft) {
  const rate = Number(draft.rate);
  const periodMs = Number(draft.period) * Number(draft.unitMs);
  return { concurrency: Number(draft.concurrency), rate, per_ms: rate > 0 ? periodMs : 0 };
}

/** Bases a draft on a newer limit. The bounds that the user has edited stay. @type {(draft:LimitDraft, limit:Limit)=>void} */
function rebase(draft, limit) {
  const { base } = draft;
  const { concurrency, rate, per_ms } = limitOf(draft);
  if (concurrency === base.concurrency) draft.concurrency = String(limit.concurrency || "");
  if (rate === base.rate && per_ms === base.per_ms) Object.assign(draft, rateFields(limit));
  draft.base = limit;
}

/** Returns why the store would refuse a limit, in the words of the form, or "". @param {Limit} limit */
function checkLimit({ concurrency, rate, per_ms }) {
  if (concurrency > maxJobs) return `“Jobs at once” can be at most ${number(maxJobs)}.`;
  if (rate > maxJobs) return `“Jobs per period” can be at most ${number(maxJobs)}.`;
  if (per_ms > maxPeriodMs) return "The period can be at most one day. Choose a shorter period.";
  return "";
}

/**
 * Replaces a queue's limit, unless that has changed since the user has seen it. The store has no
 * condition on a limit, so this reads it right before the write. It returns the error, or "".
 * @type {(app:App, name:string, draft:LimitDraft, limit:Limit)=>Promise<string>}
 */
async function replaceLimit(app, name, draft, limit) {
  try {
    const current = (await readQueue(app, name))?.limit || noLimit;
    const change = describeLimitChange(draft.base, current);
    // A limit that is already the wanted one may come from a save whose reply was lost.
    if (change && describeLimitChange(current, limit)) {
      rebase(draft, current);
      return `Nothing was changed. ${change} The form now has that, with your own edits. Check it, and try again.`;
    }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return `Nothing was changed. ${error.message}`;
  }
  return failure(await write(app, "POST", pathOf("stacks", name, "/limit"), limit));
}

/** The button that opens and closes the form. @param {{app:App, row:Queue}} p */
export function LimitButton({ app, row }) {
  const isOpen = Boolean(draftOf(app, row));
  return html`<button type="button" id="limit-button" aria-expanded=${isOpen}
    onClick=${() => (isOpen ? closeForm(app) : openForm(app, row.limit))}>
    ${row.limit ? "Change limit" : "Set limit"}</button>`;
}

/** @param {{app:App, row:Queue}} p */
export function LimitForm({ app, row }) {
  const draft = draftOf(app, row);
  if (!draft) return null;
  const save = async (/** @type {Limit} */ limit) => {
    if (draft.isSaving) return;
    draft.isSaving = true;
    draft.error = "";
    app.draw();
    draft.error =
      checkLimit(limit) || (await showWait(app, replaceLimit(app, row.name, draft, limit)));
    draft.isSaving = false;
    app.draw();
    const isOpen = draftOf(app, row) === draft; // the user may have left the form meanwhile
    if (draft.error && isOpen) return;
    if (isOpen) closeForm(app);
    const bounds = formatBounds(limit).join(" and ");
    app.say(
      draft.error || (bounds ? `The limit is now ${bounds}.` : "The queue has no limit now."),
    );
  };
  const submit = (/** @type {Event} */ e) => {
    e.preventDefault();
    save(limitOf(draft));
  };
  const focusOnce = (/** @type {HTMLInputElement|null} */ input) => {
    if (!input || !draft.needsFocus) return;
    draft.needsFocus = false;
    input.focus();
  };
  const bind = (/** @type {"concurrency"|"rate"|"period"|"unitMs"} */ name) => ({
    name,
    value: draft[name],
    onInput: (/** @type {any} */ e) => {
      draft[name] = e.target.value;
      app.draw();
    },
  });
  const options = units.map(
    ({ name, ms }) =>
      html`<option value=${ms}>${name}${Number(draft.period) === 1 ? "" : "s"}</option>`,
  );
  return html`<form class="limit-form" aria-label="Limit of the queue" onSubmit=${submit}>
    <div class="bounds">
      <label>Jobs at once
        <input type="number" min="1" placeholder="no limit" ref=${focusOnce}
          ...${bind("concurrency")} /></label>
      <div class="rate">
        <label>Jobs per period
          <input type="number" min="1" placeholder="no limit" ...${bind("rate")} /></label>
        <label>Period
          <input type="number" min="1" required=${draft.rate !== ""} ...${bind("period")} /></label>
        <label>Unit<select ...${bind("unitMs")}>${options}</select></label>
      </div>
    </div>
    <p class="none">The limit counts all workers together. Redis clients and pops ignore it.${" "}
      The period is at most a day.</p>
    ${draft.error && html`<p class="why" role="alert">${draft.error}</p>`}
    <div class="buttons">
      <button class="strong" aria-disabled=${draft.isSaving}>Save limit</button>
      <button type="button" onClick=${() => closeForm(app)}>Cancel</button>
      ${
        row.limit &&
        html`<button type="button" class="danger" aria-disabled=${draft.isSaving}
          onClick=${() => save(noLimit)}>Remove limit</button>`
      }</div></form>`;
}
