// The view Queues: the stacks and consumer groups of all databases, with their counts and ages.
import { html } from "./html.js";
import { queueKey } from "./lengths.js";
import { loaded, Pager, Search } from "./listing.js";
import { GroupCard, libraryNote, StackCard } from "./queuecard.js";
import { LimitNote } from "./queuelimit.js";
import { linkedQueue, linkToQueue } from "./queuelink.js";
import { hasQueueDetails, loadQueues, queuesState, sameQueue } from "./queuerows.js";
import { hasHadWorker } from "./rates.js";
import { number, shown, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./queuerows.js").Column} Column */
/** @typedef {import("./queuerows.js").Queue} Queue */

/** @type {[Column, string][]} */
const columns = [
  ["name", "queue"],
  ["db", "db"],
  ["waiting", "waiting"],
  ["reserved", "reserved"],
  ["delayed", "delayed"],
  ["dead", "dead"],
  ["doneRate", "done/min"],
  ["failedRate", "failed/min"],
  ["kept", "kept"],
  ["oldest_ms", "oldest"],
];

/** @type {(row:Queue, column:Column)=>string} */
function formatFigure(row, column) {
  const n = row[column];
  if (typeof n !== "number") {
    // A rate is known from the second sample on.
    return column.endsWith("Rate") && row.done !== undefined ? "…" : "–";
  }
  if (column === "oldest_ms") return row.waiting > 0 ? timeSpan(n) : "–";
  return number(n);
}

/** @param {{app:App}} p */
export function Queues({ app }) {
  const m = queuesState(app);
  const link = linkedQueue();
  m.chosen = link;
  if (!link) app.memory.stack = null; // the next card chooses its first tab anew
  const select = (/** @type {import("./queuelink.js").Selection} */ change) => {
    const current = linkedQueue(); // it may have changed since this frame
    if (current) location.hash = linkToQueue({ ...current, ...change });
  };
  const { reply, rows } = loadQueues(app);
  const note = !hasQueueDetails(app)
    ? "Ages, errors, pauses and the queues of other databases need cluster version 6. Until then, the view Data has those databases, and a dash means no jobs, or that a Redis library keeps them elsewhere."
    : rows.some((row) => row.dead === undefined) &&
      `A row with dashes for its counts, or marked “Redis”, is used only by Redis clients. ${libraryNote}`;
  const none = `There are no queues${m.pages.prefix && " with this prefix"}`;
  return html`<section class="card overview" aria-label="Queues">
      <div class="buttons tools"><h2>Queues</h2><${Search} app=${app} pages=${m.pages} /></div>
      ${loaded(reply, (body) => {
        const paged = Boolean(body.next) || m.pages.afters.length > 1;
        return html`${
          rows.length > 0
            ? html`<${Table} app=${app} rows=${rows} />`
            : html`<p class="none">${none}${paged ? " on this page." : ". Any stack is one: push to it, and reserve from it."}</p>`
        }
        <${Pager} app=${app} pages=${m.pages} body=${body} />
        ${(note || paged) && html`<p class="none note">${paged && "Sorting applies to this page only. "}${note}</p>`}`;
      })}
    </section>
    ${
      link &&
      html`<${link.group === undefined ? StackCard : GroupCard} key=${queueKey(link)}
      app=${app} ...${link} row=${rows.find((row) => sameQueue(row, link))}
      selection=${link} select=${select} close=${() => (location.hash = "#queues")} />`
    }`;
}

/** @param {{app:App, rows:Queue[]}} p */
function Table({ app, rows }) {
  const m = queuesState(app);
  const sortBy = (/** @type {Column} */ column) => () => {
    Object.assign(m, {
      column,
      descending: column === m.column ? !m.descending : column !== "name" && column !== "db",
    });
    app.draw();
  };
  const sorted = rows.toSorted((a, b) => {
    const [x, y] = [a[m.column] ?? -1, b[m.column] ?? -1];
    return (Number(x > y) - Number(x < y)) * (m.descending ? -1 : 1);
  });
  const hasDatabases = rows.some((row) => row.db !== 0);
  const isHidden = (/** @type {Column} */ column) => column === "db" && !hasDatabases;
  const order = m.descending ? "descending" : "ascending";
  const heads = columns.map(
    ([column, title]) => html`<th class=${column === "name" ? "" : "figure"}
      data-label=${title} hidden=${isHidden(column)} aria-sort=${column === m.column ? order : null}>
      <button type="button" onClick=${sortBy(column)}>${title}</button></th>`,
  );
  const renderRow = (/** @type {Queue} */ row) => {
    const figures = columns
      .slice(1)
      .map(
        ([column, title]) =>
          html`<${Figure} row=${row} column=${column} label=${title} hidden=${isHidden(column)} />`,
      );
    const redisOnly = row.dead === undefined && hasQueueDetails(app);
    return html`<tr key=${queueKey(row)} class=${sameQueue(row, m.chosen) ? "chosen" : ""}>
      <td><div class=${redisOnly ? "name redis" : "name"}>
        <a class="open" href=${linkToQueue(row)}>${shown(row.name)}</a><${Badge} row=${row} /></div>
        ${row.group !== undefined && html`<div class="group">group ${shown(row.group)}</div>`}
        <${LimitNote} row=${row} /></td>
      ${figures}</tr>`;
  };
  return html`<table class="list">
    <thead><tr>${heads}</tr></thead><tbody>${sorted.map(renderRow)}</tbody></table>`;
}

/**
 * In a narrow list, the style sheet puts the label beside the figure, and omits a zero.
 * @param {{row:Queue, column:Column, label:string, hidden:boolean}} p
 */
function Figure({ row, column, label, hidden }) {
  const isFailure = column === "dead" || column === "failedRate";
  const look = !row[column] ? "zero" : isFailure ? "why" : "";
  // In the first minute, a rate's column has a count, which needs its time span.
  const spanMs = column.endsWith("Rate") && row[column] ? row.partialMs : undefined;
  const result = isFailure ? "failed" : "done";
  const span =
    spanMs && html` <small><span class="result">${result} </span>in ${timeSpan(spanMs)}</small>`;
  return html`<td class=${`figure ${look} ${span ? "count" : ""}`} data-label=${label} hidden=${hidden}
    title=${column === "kept" ? "Kept names of unique jobs" : null}>${formatFigure(row, column)}${span}</td>`;
}

/** @param {{row:Queue}} p */
function Badge({ row }) {
  if (row.paused) return html`<span class="badge warn">paused</span>`;
  if (!row.stalledMs) return null;
  if (!hasHadWorker(row)) return html`<span class="badge unread">no worker yet</span>`;
  return html`<span class="badge stalled" title="Jobs are waiting">
    none done for ${timeSpan(row.stalledMs)}</span>`;
}
