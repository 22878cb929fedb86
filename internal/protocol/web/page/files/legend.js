// What the messages in the ring are.
import { html } from "./html.js";

export function Legend() {
  return html`<ul class="legend" aria-label="Messages">
    <li><i class="m square">2</i> AppendEntries, with its number of entries</li><li><i class="m pulse"></i> heartbeats</li><li><i class="m dot"></i> a heartbeat with a new commit index</li><li><i class="m diamond"><b>?</b></i> RequestVote or PreVote</li>
    <li><i class="m round">+</i> accepted</li><li><i class="m round">−</i> rejected</li><li>✕ lost</li>
    <li><i class="m square letter">✉</i> a client's request</li><li><b class="slow">~</b> faulty link</li><li><b class="fault">▾</b> injected fault</li></ul>`;
}
