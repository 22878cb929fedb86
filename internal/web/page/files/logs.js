// The logs, side by side: equal columns are equal indexes. What is committed is filled.
import { html } from "./html.js";
import { doing, hue } from "./ring.js";
import { name } from "./verdict.js";

/** @typedef {import("./scene.js").Scene} Scene */
/** @typedef {import("./scene.js").Node} Node */

/** @param {{scene:Scene, columns:number, pick:(id:number)=>void}} p */
export function Logs({ scene, columns, pick }) {
  const end = Math.max(columns, ...scene.nodes.map((n) => n.state.last || 0));
  const begin = end - columns + 1;
  const last = end > columns ? end : 0; // a number stays in its column when all move on: that is drawn faster
  const indexes = Array.from({ length: columns }, (_, i) => begin + i);
  const peers = new Map((scene.leader?.state.peers || []).map((p) => [p.id, p]));
  const newest = scene.nodes.reduce((/** @type {Node|null} */ a, b) => ((b.state.commit || 0) > (a?.state.commit || 0) ? b : a), null);
  return html`<table>
    <caption><span>Logs</span>
      <small><i class="key done">3</i> committed; the number is its term</small>
      <small><i class="key">3</i> uncommitted</small>
      <small><b class="match">●</b> matchIndex: replicated</small><small><b class="next">▲</b> nextIndex: next to send</small>
    </caption>
    <thead><tr><td></td>${indexes.map((i) => ((last - i) % 5 === 0 ? html`<th scope="col">${i}</th>` : html`<td></td>`))}<td></td></tr></thead>
    <tbody>${scene.nodes.map((n) => html`<tr key=${n.id} class=${n.life}>
      <th scope="row"><button onClick=${() => pick(n.id)}>${name(n.id)}</button></th>
      ${indexes.map((i) => html`<td>${cell(n, i, newest)}${marks(peers.get(n.id), i, begin)}</td>`)}
      <td class="lag">${lag(n, scene)}</td>
    </tr>`)}</tbody>
  </table>`;
}

/** @param {Node|null|undefined} n @param {number} index */
const entry = (n, index) => n?.state.log?.[index - (n.state.log[0]?.index || 0)];

/**
 * An entry is committed as soon as one node knows it: those that were just started do not know yet.
 * @type {(n:Node, index:number, newest:Node|null)=>any}
 */
function cell(n, index, newest) {
  const s = n.state;
  if (index > (s.last || 0)) return html`<i class="none"></i>`;
  const e = entry(n, index);
  const same = !e || (entry(newest, index)?.term ?? e.term) === e.term;
  const done = index <= (newest?.state.commit || 0) && same;
  if (!e) return html`<i class=${done ? "key done old" : "key old"} title=${`entry ${index}`}>·</i>`;
  const text = e.text || e.kind;
  return html`<i class=${`key ${hue(e.term)} ${done ? "done" : ""}`}
    title=${`${index}, term ${e.term}: ${text}${done ? "" : " (not committed)"}`}>${e.term}</i>`;
}

/** @type {(p:any, index:number, begin:number)=>any} */
function marks(p, index, begin) {
  if (!p) return null;
  const at = (/** @type {number} */ i) => Math.max(i, begin) === index && i >= begin;
  return html`<span class="marks">${at(p.match) && html`<b class="match">●</b>`}${at(p.next) && html`<b class="next">▲</b>`}</span>`;
}

/** How far a node is behind what is committed, in words. @type {(n:Node, scene:Scene)=>string} */
export function lag(n, scene) {
  if (n.life !== "up") return doing(n, scene);
  const commit = Math.max(...scene.nodes.filter((m) => m.life === "up").map((m) => m.state.commit || 0));
  const behind = scene.leader === n ? 0 : commit - (n.state.last || 0);
  if (behind > 0) return `${behind.toLocaleString("en")} behind`;
  return n.state.role === "leader" ? doing(n, scene) : "";
}
