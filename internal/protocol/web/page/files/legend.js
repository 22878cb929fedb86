// What the symbols in the ring and the logs are.
import { html } from "./html.js";

export function Legend() {
  return html`<ul class="legend" aria-label="Symbols">
    <li><i class="m square">2</i> AppendEntries, with its number of entries</li><li><i class="m pulse"></i> heartbeats</li><li><i class="m dot"></i> a heartbeat with a new commit index</li><li><i class="m diamond"><b>?</b></i> RequestVote, or PreVote: a trial before an election</li>
    <li><i class="m round">+</i> accepted</li><li><i class="m round">−</i> rejected</li><li>✕ lost</li>
    <li><i class="m square letter">✉</i> a client's request</li><li><b class="slow">~</b> faulty link</li><li><b class="fault">╱</b> partition</li><li><b class="fault">▾</b> injected fault</li>
    <li><b class="match">●</b> matchIndex: the last entry confirmed to the leader</li><li><b class="next">▲</b> nextIndex: the next entry that the leader sends</li></ul>`;
}

/** The symbols that the first lesson has introduced so far. @param {{run:import("./lessonrun.js").Run}} p */
export function BasicLegend({ run }) {
  return html`<ul class="legend" aria-label="Symbols">
    ${run.hasIntroduced("leader") && html`<li><i class="m diamond"><b>?</b></i> “Vote for me”</li><li><i class="m round">+</i> “OK”</li>`}
    ${run.hasIntroduced("majority") && html`<li><i class="m square"></i> “Store this entry”</li><li><i class="m dot"></i> “It is committed”</li>`}</ul>`;
}
