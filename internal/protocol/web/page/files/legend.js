// What the symbols in the ring and the logs are.
import { html } from "./html.js";

export function Legend() {
  return html`<ul class="legend" aria-label="Symbols">
    <li><i class="m square">2</i> AppendEntries, with its number of entries</li><li><i class="m pulse"></i> heartbeats</li><li><i class="m dot"></i> a heartbeat with a new commit index</li><li><i class="m diamond"><b>?</b></i> RequestVote, or PreVote: a trial before an election</li>
    <li><i class="m round">+</i> accepted</li><li><i class="m round">−</i> rejected</li><li>✕ lost</li>
    <li><i class="m square letter">✉</i> a client's request</li><li><b class="slow">~</b> faulty link</li><li><b class="fault">╱</b> partition</li><li><b class="fault">▾</b> injected fault</li>
    <li><b class="match">●</b> matchIndex: the last entry confirmed to the leader</li><li><b class="next">▲</b> nextIndex: the next entry that the leader sends</li></ul>`;
}

/** The parts of the picture that lessons introduce, each with its lines in their legend. */
const parts = {
  stack: null,
  leader: html`<li><i class="m diamond"><b>?</b></i> “Vote for me”</li>
    <li><i class="m round">+</i> “OK”</li>`,
  log: null,
  majority: html`<li><i class="m square"></i> “Store this entry”</li>
    <li><i class="m dot"></i> “It is committed”</li>`,
  heartbeat: html`<li><i class="m pulse"></i> heartbeats</li>`,
  timer: html`<li><i class="arc"></i> election timer</li>`,
  term: null,
  candidate: html`<li><b>+ − ·</b> a candidate's votes: yes, no, no reply</li>`,
  "pre-vote": html`<li><b>pre-vote:</b> a trial election</li>`,
  "no-op": null,
  index: null,
  matchIndex: html`<li><b class="match">●</b> matchIndex</li>`,
  fault: html`<li><b class="slow">~</b> faulty link</li>`,
  loss: html`<li>✕ lost</li>`,
  partition: html`<li><b class="fault">red line:</b> partition</li>`,
  configuration: null,
  refusal: html`<li><i class="m round">−</i> “No”</li>`,
};

/** @typedef {keyof typeof parts} Part */

export const partNames = /** @type {Part[]} */ (Object.keys(parts));

/**
 * The symbols that a lesson has introduced so far. The model holds no pre-votes.
 * @param {{run:import("./lessonrun.js").Run}} p
 */
export function LessonLegend({ run }) {
  const shown = partNames.filter((part) => run.shows(part) && (run.real || part !== "pre-vote"));
  return html`<ul class="legend" aria-label="Symbols">${shown.map((part) => parts[part])}</ul>`;
}
