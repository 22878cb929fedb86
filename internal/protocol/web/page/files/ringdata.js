// What Raft is for, in the ring: a client with its request, and beside each node the stack that the node has reported.
import { html } from "./html.js";
import { clip, distinguish, requestLabel } from "./labels.js";
import { number, printable } from "./text.js";
import { name } from "./verdict.js";

/** @typedef {import("./requests.js").Exchange} Exchange */
/** @typedef {import("./ring.js").Place} Place */
/** @typedef {import("./scene.js").Scene} Scene */

/** The sign, the class and the words of a reply. @param {import("./events.js").Event} e */
function replyOf(e) {
  const code = (e.code || "").replaceAll("_", " ");
  if (e.outcome === "unknown") return ["?", "warn", "outcome unknown"];
  if (e.outcome !== "applied") return ["✕", "bad", "not applied"];
  return code ? ["!", "warn", code] : ["✓", "good", e.replayed ? "duplicate: same reply" : "done"];
}

/** @type {(x:Exchange, scene:Scene)=>string} */
function progress({ event: e, phase, response }, scene) {
  if (phase === "request") return `to ${name(e.node)}`;
  if (phase === "done" && response && replyOf(e)[1] === "good") return `✓ ${response}`;
  if (phase === "done") return `${replyOf(e)[0]} ${replyOf(e)[2]}`;
  const index = (e.outcome === "applied" && !e.replayed && e.index) || 0;
  return index && (phase === "reply" || scene.nodes.some((n) => (n.state.commit || 0) >= index))
    ? `entry ${index} committed`
    : `waits for ${name(e.node)}`;
}

/** The space for a client's two lines on a narrow stage. `top` is relative to the first baseline. */
const wordsBox = { charWidth: 6.4, top: -11, height: 30 };
const clientHalfWidth = 27;

/**
 * Returns the position of a client's words: below the client, or above it if they would cover a
 * node there. Only if a narrow ring has no space for either do they go to the stage's corner.
 * @type {(client:Place, lines:string[], nodes:Place[], rim:number, narrow:boolean)=>Place & {anchor:string}}
 */
function placeWords(client, lines, nodes, rim, narrow) {
  const below = { x: client.x, y: client.y + 28, anchor: "middle" };
  if (!narrow) return below;
  // Centred words could leave the stage if the client is at its edge.
  if (client.x < 2 * clientHalfWidth)
    return { x: client.x - clientHalfWidth, y: below.y, anchor: "start" };
  const width = wordsBox.charWidth * Math.max(...lines.map((line) => line.length));
  const above = { ...below, y: client.y - 35 };
  const covers = (/** @type {Place} */ words, /** @type {Place} */ node) => {
    const middle = words.y + wordsBox.top + wordsBox.height / 2;
    const dx = Math.max(0, Math.abs(node.x - words.x) - width / 2);
    const dy = Math.max(0, Math.abs(node.y - middle) - wordsBox.height / 2);
    return Math.hypot(dx, dy) < rim;
  };
  const free = [below, above].find((words) => !nodes.some((node) => covers(words, node)));
  return free || { x: 0, y: 12, anchor: "start" };
}

/** @param {{scene:Scene, exchanges:Exchange[], at:Map<number, Place>, place:Place, rim:number, narrow:boolean}} p */
export function Client({ scene, exchanges, at, place, rim, narrow }) {
  const newest = exchanges.at(-1);
  if (!newest) return null;
  const busy = scene.sampled && exchanges.length > 2; // single requests would only flicker
  const toward = (/** @type {Exchange} */ x, /** @type {number} */ way) => {
    const to = /** @type {Place} */ (at.get(x.event.node));
    const part = way * (1 - (rim + 8) / Math.hypot(to.x - place.x, to.y - place.y));
    return { x: place.x + (to.x - place.x) * part, y: place.y + (to.y - place.y) * part };
  };
  const packet = (/** @type {Exchange} */ x) => {
    if (x.phase !== "request" && x.phase !== "reply") return null;
    const [sign, tone] = x.phase === "reply" ? replyOf(x.event) : ["", ""];
    const p = toward(x, sign ? 1 - x.way : x.way);
    return html`<g class=${`packet ${x.phase} ${tone}`} transform=${`translate(${p.x} ${p.y})`}>
      <rect x="-12" y="-9" width="24" height="18" rx="4" />${sign ? html`<text y="5">${sign}</text>` : html`<path d="M-8 -4 0 2 8 -4" />`}</g>`;
  };
  const request = requestLabel(printable(newest.text), narrow ? 21 : 28);
  // The final reply decides the position, so that the words do not move while the request runs.
  const lines = [request, progress({ ...newest, phase: "done" }, scene)];
  const words = placeWords(place, lines, [...at.values()], rim, narrow);
  return html`<g class="client" data-home=${newest.home}>
    ${exchanges.map((x) => html`<line class=${x.phase} x1=${place.x} y1=${place.y} x2=${toward(x, 1).x} y2=${toward(x, 1).y} />`)}
    ${
      !busy &&
      html`<text class="asks" x=${words.x} y=${words.y} text-anchor=${words.anchor}>${request}</text>
      <text class=${`progress ${newest.phase === "done" ? replyOf(newest.event)[1] : ""}`} x=${words.x} y=${words.y + 15} text-anchor=${words.anchor}>${progress(newest, scene)}</text>
      ${exchanges.map(packet)}`
    }
    <rect x=${place.x - clientHalfWidth} y=${place.y - 12} width=${2 * clientHalfWidth} height="24" rx="7" />
    <text class="who" x=${place.x} y=${place.y + 4.5}>${exchanges.length > 1 ? "clients" : "client"}</text>
  </g>`;
}

/** A stack stands on its name. `place` is the left end of its base. @param {{n:import("./scene.js").Node, scene:Scene, place:Place, width:number}} p */
export function Stack({ n, scene, place, width }) {
  const { stack } = n.state;
  if (!stack || n.life === "down") return null; // a state machine is in memory
  const narrow = width < 60;
  const [row, chars] = narrow ? [13, 7] : [17, 10];
  const items = stack.top.slice(0, narrow ? 2 : 3).map(printable);
  const all = scene.nodes.flatMap((m) => m.state.stack?.top || []).map(printable);
  const more = stack.size - items.length;
  const named = !narrow || scene.nodes.some((m) => (m.state.stack || stack).name !== stack.name);
  const foot = more || !items.length ? 13 : 0;
  return html`<g class=${`machine ${n.life} ${narrow ? "narrow" : ""}`} data-node=${n.id} transform=${`translate(${place.x.toFixed(1)} ${place.y.toFixed(1)})`}>
    <title>${`The stack ${printable(stack.name)} of ${name(n.id)} after entry ${stack.index}, from the top: ${items.join(", ") || "empty"}`}</title>
    ${items.map(
      (
        item,
        i,
      ) => html`<svg class="item" y=${(i - items.length) * row - foot - 1} width=${width} height=${row}>
      <rect x=".5" y=".5" width=${width - 1} height=${row - 2} rx="4" /><text x="50%" y=${row * 0.7}>${distinguish(item, all, chars)}</text></svg>`,
    )}
    ${foot > 0 && html`<text class="more" x=${width / 2} y="-4">${more ? `+ ${number(more)}` : "empty"}</text>`}
    <line x2=${width} />${named && html`<text class="name" x=${width / 2} y="12">${clip(printable(stack.name), chars)}</text>`}
  </g>`;
}
