// Shows the recorded runs of a job, and the parts for which it waits.
import { html } from "./html.js";
import { errorText } from "./jobs.js";
import { JobValue } from "./jobvalue.js";
import { decoded, localTime, number, plural, shown, shownLine, timeSpan } from "./text.js";
import { Component } from "./vendor/preact.js";

/** @typedef {import("./jobhistory.js").History} History */
/** @typedef {import("./jobhistory.js").Run} Run */

const maxResultLength = 64 << 10; // as in the clients
const maxTextLength = 1024; // of an error, a worker's name or a malformed record

const jsonToken = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;

/**
 * Returns the result in a valid record as JSON, or "" if it has none. It copies numbers as they are
 * written, because JSON.parse would round large integers.
 * @param {string} record
 */
function formatResult(record) {
  let depth = 0;
  let member = ""; // the text of the current member of the record
  for (const [token] of record.matchAll(jsonToken)) {
    if (depth === 1 && ",}".includes(token)) {
      if (member.startsWith('"result":')) return member.slice('"result": '.length);
      member = "";
      continue;
    }
    // Strings lose their needless escapes, such as those of accented letters.
    if (depth > 0) member += token[0] === '"' ? JSON.stringify(JSON.parse(token)) : token;
    if (",:".includes(token)) member += " ";
    if ("{[".includes(token)) depth++;
    if ("}]".includes(token)) depth--;
  }
  return "";
}

/** Returns a field of a record if it is a string, and otherwise "". @param {unknown} value */
const textOf = (value) => (typeof value === "string" ? decoded(value, "", maxTextLength) : "");

/** @param {number} ms */
const formatDuration = (ms) => (ms < 10_000 ? `${number(ms)}\u00a0ms` : timeSpan(ms));

/** @type {(text:string)=>any} */
const codeBlock = (text) => html`<code tabindex="0">${shownLine(text)}</code>`;

class RunItem extends Component {
  /** A result may be long, so it is not formatted again in each frame. @param {{run:Run}} next */
  shouldComponentUpdate(next) {
    return next.run !== this.props.run;
  }

  render() {
    const { key, text, fields } = /** @type {Run} */ (this.props.run);
    if (!fields) {
      return html`<li><small>${shown(key)} is not a valid record.</small>${codeBlock(textOf(text))}</li>`;
    }
    const isDone = key.endsWith("@done");
    const began = Date.parse(textOf(fields.began));
    const ms = Date.parse(textOf(fields.ended)) - began;
    const result = decoded(formatResult(text), "", 2 * maxResultLength);
    const facts = [
      html`<b>${isDone ? "succeeded" : "failed"}</b>`,
      !Number.isNaN(began) && html`began ${localTime(began, true)}`,
      ms >= 0 && `took ${formatDuration(ms)}`,
      textOf(fields.worker) && html`worker ${shown(textOf(fields.worker))}`,
      Number.isInteger(fields.job) && `job ${fields.job}`,
      Number.isInteger(fields.delivery) && `delivery ${fields.delivery}`,
      isDone && !result && "no result",
    ];
    return html`<li><small>${facts.map((fact) => fact && html`<span>${fact}</span>`)}</small>
      ${result && codeBlock(result)}${textOf(fields.error) && errorText(textOf(fields.error))}</li>`;
  }
}

/** @param {import("./jobhistory.js").Wait} wait */
function renderWait({ head, missing, hasMore, count, leftMs }) {
  const total = Number.isInteger(head.parts) ? ` of ${plural(head.parts, "part")}` : " more";
  const end = leftMs === undefined ? "" : `, with ${timeSpan(leftMs)} left`;
  const intro =
    count === undefined
      ? "Its time ran out. These parts did not arrive:"
      : `It waits for ${number(count)}${total}${end}:`;
  const rest = count === undefined ? "more" : `${number(count - missing.length)} more`;
  const { value, encoding } = head.push;
  return html`<div class="value"><p>${intro}</p>
    <ul class="missing">${missing.map((part) => html`<li>${shown(part)}</li>`)}
      ${hasMore && html`<li class="none">and ${rest}</li>`}</ul>
    ${typeof value === "string" && !encoding && html`<small>Its value:</small><${JobValue} value=${value} />`}</div>`;
}

/** @param {{history:History}} p */
export function JobHistory({ history: { job, wait, runs, hasOlderRuns } }) {
  // The store also has the errors that no worker has recorded, such as an expired lease.
  const error = !runs.some((run) => run.fields?.error === job?.error) && job?.error;
  const last = runs.at(-1)?.fields;
  const unrecorded = last?.delivery - runs.filter((run) => run.fields?.job === last?.job).length;
  return html`${error && errorText(error)}${wait && renderWait(wait)}
    ${!hasOlderRuns && unrecorded > 0 && html`<small>${plural(unrecorded, "earlier run")} left no record, as after a crash.</small>`}
    ${hasOlderRuns && html`<small>Only ${runs.length} of its runs are shown.</small>`}
    ${
      runs.length > 0 &&
      html`<ol class="runs" aria-label="Runs">${runs.map((run) => html`<${RunItem} key=${run.key} run=${run} />`)}</ol>`
    }`;
}
