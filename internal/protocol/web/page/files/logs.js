// The logs, side by side: equal columns are equal indexes. A node's cells are filled up to its commitIndex.
import { entryAt } from "./cut.js";
import { html } from "./html.js";
import { configLabel, entryLabels } from "./labels.js";
import { doing, hue } from "./ring.js";
import { printable } from "./text.js";
import { name } from "./verdict.js";

/** @typedef {import("./scene.js").Scene} Scene */
/** @typedef {import("./scene.js").Node} Node */
/** @typedef {import("./events.js").Peer} Peer */
/** @typedef {import("./events.js").Entry} Entry */
/** @typedef {(e:Entry)=>string|undefined} Label what a lesson calls an entry */

/** Explanations of the entries that change no data, by their labels. */
const notes = {
  time: "the leader records its clock for a delayed job, lease or TTL",
  expired: "a push that came after its timeout, and has no effect",
};

/** @param {{scene:Scene, columns:number, chosen?:number[], pick:(id:number)=>void, say:(text:string)=>void, label:Label}} p */
export function Logs({ scene, columns, chosen, pick, say, label }) {
  const end = Math.max(columns, ...scene.nodes.map((n) => (n.state.last || 0) + 1)); // nextIndex may be one past the log
  const indexes = chosen || Array.from({ length: columns }, (_, i) => end - columns + 1 + i);
  const peers = new Map((scene.leader?.state.peers || []).filter((p) => p.id !== scene.leader?.id).map((p) => [p.id, p]));
  const gap = scene.nodes.some((n) => indexes.some((i) => i <= (n.state.last || 0) && (i > n.reported || !entryAt(n.state, i))));
  const short = entryLabels(scene.nodes.flatMap((n) => indexes.flatMap((i) => entryAt(n.state, i) || [])).map(textOf));
  const parts = (/** @type {Entry} */ e) => {
    const own = label(e) || (e.kind === "noop" && "no-op") || (e.kind === "config" && configLabel(textOf(e)));
    return own ? [own] : short.get(textOf(e)) || [];
  };
  const skips = (/** @type {number} */ index) => index > indexes[0] && !indexes.includes(index - 1);
  const labels = scene.nodes.flatMap((n) => indexes.flatMap((i) => entryAt(n.state, i) || [])).map((e) => parts(e)[0]);
  const explain = (/** @type {any} */ e) => e.target.closest(".key")?.title && say(e.target.closest(".key").title);
  return html`<p class="caption"><b>Logs</b>
      <small><i class="key done">3</i> committed; the number is its term</small>
      <small><i class="key">3</i> not committed here</small>
      <small title="The last entry that the leader knows this follower to have"><b class="match">●</b> matchIndex</small>
      <small title="The next entry that the leader will send to this follower"><b class="next">▲</b> nextIndex</small>
      ${gap && html`<small><i class="key gap">3</i> not reported by this node</small>`}
      ${indexes.some(skips) && html`<small class="note"><b>…</b> entries that this step is not about</small>`}
      ${Object.entries(notes).map(([word, note]) => labels.includes(word) && html`<small class="note"><b>${word}:</b> ${note}</small>`)}
    </p>
    <table class="grid" onClick=${explain}>
    <thead><tr><td></td>${indexes.map((i) => html`<th scope="col">${skips(i) && "… "}${i}</th>`)}<td class="lag"></td></tr></thead>
    <tbody>${scene.nodes.map((n) => html`<tr key=${n.id} class=${n.life}>
      <th scope="row"><button onClick=${() => pick(n.id)}>${name(n.id)}</button></th>
      ${indexes.map((i) => html`<td>${cell(n, i, parts)}${marks(peers.get(n.id), i, indexes[0])}</td>`)}
      <td class="lag">${lag(n, scene)}</td>
    </tr>`)}</tbody>
  </table>`;
}

/** @param {Entry} e */
const textOf = (e) => printable(e.text || e.kind);

/** @type {(n:Node, index:number, parts:(e:Entry)=>string[])=>any} */
function cell({ state, reported, life }, index, parts) {
  if (index > (state.last || 0)) return html`<i class="none"></i>`;
  const e = entryAt(state, index);
  const done = index <= (state.commit || 0);
  if (!e) return html`<i class="key gap" title=${`Entry ${index}: the node has it, but has not reported it.`}></i>`;
  const [verb, rest] = parts(e);
  const note = index > reported ? " The node has not reported it; another node's report proves that it has it." : "";
  const unsynced = life === "up" && state.health === "slow_disk" && !note && index > (state.durable || 0); // on a fast disk it would only flicker
  return html`<i class=${`key ${hue(e.term)} ${done ? "done" : ""} ${note && "gap"}`}
    title=${`Entry ${index}, term ${e.term}, ${done ? "committed" : "not committed here"}: ${textOf(e)}.${note}`}>
    <b>${e.term}</b><bdi><span>${verb}</span>${rest && html`<span>${` ${rest}`}</span>`}</bdi></i>${unsynced && html`<small class="unsynced">not on disk</small>`}`;
}

/** A mark before the first column is shown there, with its index. @type {(p:Peer|undefined, index:number, first:number)=>any} */
function marks(p, index, first) {
  if (!p) return null;
  const mark = (/** @type {number} */ at, /** @type {string} */ kind, /** @type {string} */ sign) =>
    Math.max(at, first) === index && html`<b class=${kind}>${at >= first ? sign : at ? `${sign} at ${at}` : `${sign} none yet`}</b>`;
  return html`<span class="marks">${mark(p.match, "match", "●")}${mark(p.next, "next", "▲")}</span>`;
}

/** How far a node is behind what is committed, in words. @type {(n:Node, scene:Scene)=>string} */
function lag(n, scene) {
  if (n.life !== "up") return doing(n, scene);
  const commit = Math.max(...scene.nodes.filter((m) => m.life === "up").map((m) => m.state.commit || 0));
  const behind = scene.leader === n ? 0 : commit - (n.state.last || 0);
  if (behind > 0) return `${behind.toLocaleString("en")} behind`;
  return n.state.role === "leader" ? doing(n, scene) : "";
}
