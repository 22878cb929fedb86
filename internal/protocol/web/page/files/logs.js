// The logs, side by side: equal columns are equal indexes. A node's cells are filled up to its commitIndex.
import { entryAt } from "./cut.js";
import { html } from "./html.js";
import { configLabel, entryLabels } from "./labels.js";
import { foldColumns } from "./logcolumns.js";
import { doing, hue } from "./ring.js";
import { printable } from "./text.js";
import { name } from "./verdict.js";

/** @typedef {import("./scene.js").Scene} Scene */
/** @typedef {import("./scene.js").Node} Node */
/** @typedef {import("./events.js").Peer} Peer */
/** @typedef {import("./events.js").Entry} Entry */
/** @typedef {import("./logcolumns.js").Column} Column */
/** @typedef {(e:Entry)=>string|undefined} Label what a lesson calls an entry */

/** @param {{scene:Scene, committed:Map<number, Entry>, columns:number, chosen?:number[], pick:(id:number)=>void, say:(text:string)=>void, label:Label}} p */
export function Logs({ scene, committed, columns, chosen, pick, say, label }) {
  const shown = chosen?.map((i) => ({ from: i, to: i })) || foldColumns(scene, committed, columns);
  /** The last entry that a node has in a column. @type {(n:Node, c:Column)=>Entry|undefined} */
  const entryIn = ({ state }, c) => {
    const index = lastIn(state, c);
    const isKnown = !chosen && index <= (state.commit || 0);
    return entryAt(state, index) ?? (isKnown ? committed.get(index) : undefined);
  };
  const entries = scene.nodes.flatMap((n) => shown.flatMap((c) => entryIn(n, c) || []));
  const peers = new Map(
    (scene.leader?.state.peers || [])
      .filter((p) => p.id !== scene.leader?.id)
      .map((p) => [p.id, p]),
  );
  const gap = scene.nodes.some((n) =>
    shown.some(
      (c) => c.from <= (n.state.last || 0) && (lastIn(n.state, c) > n.reported || !entryIn(n, c)),
    ),
  );
  const short = entryLabels(entries.map(textOf));
  const parts = (/** @type {Entry} */ e) => {
    const own =
      label(e) || (e.kind === "noop" && "no-op") || (e.kind === "config" && configLabel(textOf(e)));
    return own ? [own] : short.get(textOf(e)) || [];
  };
  const skips = (/** @type {Column} */ c, /** @type {number} */ i) =>
    i > 0 && shown[i - 1].to < c.from - 1;
  const explain = (/** @type {any} */ e) =>
    e.target.closest(".key")?.title && say(e.target.closest(".key").title);
  return html`<p class="caption"><b>Logs</b>
      <small class="entries"><i class="key done">3</i> committed; the number is its term</small>
      <small class="entries"><i class="key">3</i> not committed here</small>
      <small title="The last entry that the leader knows this follower to have"><b class="match">●</b> matchIndex</small>
      <small title="The next entry that the leader will send to this follower"><b class="next">▲</b> nextIndex</small>
      ${gap && html`<small><i class="key gap">3</i> not reported by this node</small>`}
      ${shown.some(skips) && html`<small class="note skips"><b>…</b> entries that this step is not about</small>`}
      ${entries.some((e) => e.text === "time") && html`<small class="note"><b>time:</b> not a request; the leader records its clock for a delayed job, lease or TTL</small>`}
    </p>
    <table class="grid" onClick=${explain}>
    <thead><tr><td></td>${shown.map((c, i) => html`<th scope="col">${skips(c, i) && "… "}${c.from}${c.to > c.from && `–${c.to}`}</th>`)}<td class="lag"></td></tr></thead>
    <tbody>${scene.nodes.map(
      (n) => html`<tr key=${n.id} class=${n.life}>
      <th scope="row"><button onClick=${() => pick(n.id)}>${name(n.id)}</button></th>
      ${shown.map((c) => html`<td>${cell(n, c, entryIn(n, c), parts)}${marks(peers.get(n.id), c, shown[0].from)}</td>`)}
      <td class="lag">${lag(n, scene)}</td>
    </tr>`,
    )}</tbody>
  </table>`;
}

/** @param {Entry} e */
const textOf = (e) => printable(e.text || e.kind);

/**
 * Returns the last index of a column that a log has, or else the column's first.
 * @type {(s:Node["state"], c:Column)=>number}
 */
const lastIn = (state, { from, to }) => Math.max(from, Math.min(to, state.last || 0));

/** @type {(n:Node, c:Column, e:Entry|undefined, parts:(e:Entry)=>string[])=>any} */
function cell({ state, reported, life }, column, e, parts) {
  const index = lastIn(state, column);
  if (index > (state.last || 0)) return html`<i class="none"></i>`;
  const done = index <= (state.commit || 0);
  if (!e)
    return html`<i class="key gap" title=${`Entry ${index}: the node has it, but has not reported it.`}></i>`;
  const [verb, rest] = index > column.from ? ["time", `×${index - column.from + 1}`] : parts(e);
  const note =
    index > reported
      ? " The node has not reported it; another node's report proves that it has it."
      : "";
  const unsynced =
    life === "up" && state.health === "slow_disk" && !note && index > (state.durable || 0); // on a fast disk it would only flicker
  return html`<i class=${`key ${hue(e.term)} ${done ? "done" : ""} ${note && "gap"} ${e.kind === "config" ? "config" : ""}`}
    title=${`Entry ${index}, term ${e.term}, ${done ? "committed" : "not committed here"}: ${textOf(e)}.${note}`}>
    <b>${e.term}</b><bdi><span>${verb}</span>${rest && html`<span>${` ${rest}`}</span>`}</bdi></i>${unsynced && html`<small class="unsynced">not on disk</small>`}`;
}

/**
 * A mark before the first column is shown there, with its index.
 * @type {(p:Peer|undefined, c:Column, first:number)=>any}
 */
function marks(p, { from, to }, first) {
  if (!p) return null;
  const mark = (/** @type {number} */ at, /** @type {string} */ kind, /** @type {string} */ sign) =>
    from <= Math.max(at, first) &&
    at <= to &&
    html`<b class=${kind}>${at >= first ? sign : at ? `${sign} at ${at}` : `${sign} none yet`}</b>`;
  return html`<span class="marks">${mark(p.match, "match", "●")}${mark(p.next, "next", "▲")}</span>`;
}

/** How far a node is behind what is committed, in words. @type {(n:Node, scene:Scene)=>string} */
function lag(n, scene) {
  if (n.life !== "up") return doing(n, scene);
  const commit = Math.max(
    ...scene.nodes.filter((m) => m.life === "up").map((m) => m.state.commit || 0),
  );
  const behind = scene.leader === n ? 0 : commit - (n.state.last || 0);
  if (behind > 0) return `${behind.toLocaleString("en")} behind`;
  return n.state.role === "leader" ? doing(n, scene) : "";
}
