// The ring: one circle for each node. Colour is the term, the arc is the election timer, and the
// words below say the rest, so that nobody needs to see colours.
import { html } from "./html.js";
import { Partition, ringOrder, smallerSide } from "./partition.js";
import { Client, Stack } from "./ringdata.js";
import { disturbed } from "./scene.js";
import { name } from "./verdict.js";

/** @typedef {import("./scene.js").Scene} Scene */
/** @typedef {import("./scene.js").Node} Node */
/** @typedef {{width:number, height:number}} Size */
/** @typedef {{x:number, y:number}} Place */

/**
 * Terms next to each other differ in colour. style.css has the colours.
 * @param {number|undefined} term
 */
export const hue = (term) => `t${(term || 0) % 6}`;

/** How far the rim of a node is from its circle. What moves on it is drawn with the messages. */
export const rimAt = 7;

const clientWidth = 72; // with its words
const minAcross = 220; // half the width of a low ring, where the stage allows it

/** The width of the stack beside each node; 0: there is no space for one. @type {(scene:Scene, size:Size)=>number} */
const stackWidth = ({ nodes }, { width }) => (width > 700 ? 72 : nodes.length > 6 ? 0 : 44);

/**
 * Where the nodes stand, and how large they are.
 * @param {Scene} scene
 * @param {Size} size
 * @returns {{radius:number, at:Map<number, Place>, center:Place, around:(position:number, scale:number)=>Place}}
 */
export function layout(scene, size) {
  const count = scene.nodes.length;
  const angles = scene.nodes.map((_, i) => (i / count) * 2 * Math.PI - Math.PI / 2);
  const lowest = Math.max(...angles.map(Math.sin)); // a triangle ends above the foot of its circle
  let radius =
    Math.round(Math.max(25, Math.min(44, Math.min(size.width, size.height) * 0.095))) + 1;
  const margin = scene.exchanges.some((x) => x.home) ? clientWidth : stackWidth(scene, size);
  let [half, down, across] = [0, 0, 0];
  const apart = (/** @type {number} */ a, /** @type {number} */ b) =>
    // two neighbours, with room for a label between them
    Math.hypot(across * (Math.cos(a) - Math.cos(b)), down * (Math.sin(a) - Math.sin(b))) >
    2 * (radius + rimAt) + 24;
  do {
    radius--;
    half = size.height / 2 - radius - rimAt - 30;
    down = (2 * half) / (1 + Math.max(lowest, 0));
    const widest = size.width / 2 - Math.max(radius + rimAt + 8 + margin, 46);
    across = Math.min(widest, Math.max(minAcross, down * (count > 5 ? 2.2 : 1.7)));
  } while (radius > 16 && count > 1 && !angles.every((a, i) => apart(a, angles[(i + 1) % count])));
  const center = { x: size.width / 2, y: size.height / 2 - half + down };
  const around = (/** @type {number} */ position, /** @type {number} */ scale) => {
    const angle = (position / count) * 2 * Math.PI - Math.PI / 2;
    return {
      x: center.x + scale * across * Math.cos(angle),
      y: center.y + scale * down * Math.sin(angle),
    };
  };
  const at = new Map(
    ringOrder(scene).map((id, i) => [
      id,
      count === 1 ? { x: center.x, y: size.height / 2 } : around(i, 1),
    ]),
  );
  return { radius, at, center, around };
}

/**
 * @param {{scene:Scene, size:Size, picked:number, pick:(id:number)=>void, rate:string[], line:Place[]|null}} p
 */
export function Ring({ scene, size, picked, pick, rate, line }) {
  const { radius, at, center, around } = layout(scene, size);
  const leader = scene.leader;
  const [rim, width] = [radius + rimAt, stackWidth(scene, size)];
  const maxShift = width > 60 ? 22 : radius * 0.9;
  const beside = (/** @type {Place} */ { x, y }) => {
    // on the outer side; and away from the neighbours
    const shift =
      Math.abs(x - center.x) < 1 || at.size > 6
        ? Math.max(-maxShift, Math.min(maxShift, (y - center.y) / 3))
        : 0;
    return { x: x < center.x - 1 ? x - rim - 8 - width : x + rim + 8, y: y + width / 3 + shift };
  };
  const client = at.size > 2 ? center : { x: Math.max(40, center.x - 200), y: size.height / 2 };
  const exchanges = scene.exchanges.filter((x) => at.has(x.event.node));
  // A client outside the ring stays on its node's side of a partition.
  const outside = (/** @type {Place} */ { x, y }) => {
    const distance = rim + (size.width > 480 ? 80 : 46);
    const wanted = x < center.x - 1 ? x - distance : x + distance;
    const lift = Math.abs(x - center.x) < 1 ? 32 : 14; // at the top, above the next node's words
    const edge = clientWidth / 2;
    return { x: Math.max(edge, Math.min(size.width - edge, wanted)), y: y - lift };
  };
  return html`<svg width=${size.width} height=${size.height} role="group" aria-label="Nodes">
    <${Partition} scene=${scene} around=${around} />
    ${links(scene, at)}
    ${
      size.width > 480 &&
      html`<g class="summary">
      <text class="large" y="30">${leader ? `term ${leader.state.term}` : ""}</text>
      ${[...majorities(scene), ...rate].map((text, i) => html`<text y=${49 + 16 * i}>${text}</text>`)}
    </g>`
    }
    ${exchanges.map(
      (x) =>
        x.home &&
        html`<${Client} scene=${scene} exchanges=${[x]} at=${at}
      place=${outside(at.get(x.home) || center)} rim=${rim} />`,
    )}
    ${scene.nodes.map(
      (n) => html`<${Circle} key=${n.id} n=${n} scene=${scene} r=${radius}
      place=${at.get(n.id)} above=${(at.get(n.id)?.y || 0) < center.y - 1} picked=${picked === n.id} pick=${pick} />`,
    )}
    ${width > 0 && scene.nodes.map((n) => html`<${Stack} key=${n.id} n=${n} scene=${scene} place=${beside(at.get(n.id) || center)} width=${width} />`)}
    <${Client} scene=${scene} exchanges=${exchanges.filter((x) => !x.home)} at=${at}
      place=${client} rim=${rim} narrow=${size.width <= 480} />
    ${line && html`<line class="knife" x1=${line[0].x} y1=${line[0].y} x2=${line[1].x} y2=${line[1].y} />`}
  </svg>`;
}

/** What a commit or an election needs. @param {Scene} scene */
function majorities({ members }) {
  const part = (/** @type {number[]} */ ids) => `${(ids.length >> 1) + 1} of ${ids.length}`;
  if (!members?.voters?.length) return [];
  return members.next?.length
    ? [`majority: ${part(members.voters)} old voters`, `and ${part(members.next)} new voters`]
    : [`majority: ${part(members.voters)}`];
}

/** Lines between the nodes of one side; a fault on one is told by a mark. @type {(s:Scene, at:Map<number, Place>)=>any} */
function links(scene, at) {
  const lines = [];
  const side = smallerSide(scene);
  const separated = (/** @type {number} */ a, /** @type {number} */ b) =>
    side.includes(a) !== side.includes(b);
  for (const [a, p] of at) {
    for (const [b, q] of at) {
      if (a < b && !separated(a, b))
        lines.push(html`<line class="link" x1=${p.x} y1=${p.y} x2=${q.x} y2=${q.y} />`);
    }
  }
  for (const [from, to, cut] of disturbed(scene)) {
    const p = at.get(from);
    const q = at.get(to);
    if (!p || !q || separated(from, to)) continue;
    const x = p.x + (q.x - p.x) * 0.4;
    const y = p.y + (q.y - p.y) * 0.4;
    lines.push(html`<g class=${cut ? "cut" : "slow"}>
      <line x1=${p.x} y1=${p.y} x2=${(p.x + q.x) / 2} y2=${(p.y + q.y) / 2} />
      <text x=${x} y=${y + 6} text-anchor="middle">${cut ? "✕" : "~"}</text>
      <title>${`From ${name(from)} to ${name(to)}: ${cut ? "partitioned" : "faulty link"}`}</title></g>`);
  }
  return lines;
}

/** Returns the words that replace an unhealthy node's role, or "". @param {Node["state"]} state */
export const healthLabel = ({ health = "" }) =>
  ["ok", "no_leader", "degraded"].includes(health) ? "" : health.replaceAll("_", " ");

/** What a node does, in two words. @param {Node} n @param {Scene} scene */
export function doing(n, scene) {
  if (n.life === "down") return "down";
  if (n.life === "paused") return "paused";
  if (n.life === "silent") return "no news";
  const s = n.state;
  if (healthLabel(s)) return healthLabel(s);
  if (s.role === "leader") return scene.leader?.state.term === s.term ? "leader" : "stale leader";
  if (s.role === "candidate") {
    const yes = Object.values(s.votes || {}).filter(Boolean).length;
    return `${yes} of ${scene.voters.length} votes`;
  }
  if (s.role === "pre_candidate") return "pre-vote";
  if (s.role === "learner") return "learner";
  return s.leader ? `follows ${name(s.leader)}` : "follower";
}

/**
 * Words stand on the outer side, where no messages pass.
 * @param {{n:Node, scene:Scene, r:number, place:Place, above:boolean, picked:boolean, pick:(id:number)=>void}} p
 */
function Circle({ n, scene, r, place, above, picked, pick }) {
  const s = n.state;
  const role = doing(n, scene);
  const key = (/** @type {KeyboardEvent} */ e) => {
    if (e.key !== "Enter") return;
    e.preventDefault();
    pick(n.id);
  };
  const rim = r + rimAt;
  const leads = s.role === "leader" && n.life === "up";
  return html`<g class=${`node ${n.life} ${s.role} ${hue(s.term)} ${picked ? "picked" : ""} ${r < 25 ? "small" : ""}`}
    transform=${`translate(${place.x.toFixed(1)} ${place.y.toFixed(1)})`} tabindex="0" role="button"
    onClick=${() => pick(n.id)} onKeyDown=${key}>
    <circle class="halo" r=${rim + 6} />
    <circle class="track" r=${rim} />
    ${leads && html`<circle class="crown" r=${rim} />`}
    <circle class="body" r=${r} />
    <text class="id" y=${r * 0.08}>${name(n.id)}</text>
    <text class="term" y=${r * 0.5 + (r < 30 ? 2 : 0)}>${r < 25 ? "" : "term "}${s.term}</text>
    <text class="role" y=${above ? -rim - 10 : rim + 20}>${leads && scene.leader?.state.term === s.term ? "★ " : ""}${role}</text>
    ${n.life === "up" && s.role === "candidate" && votes(s, scene, above ? rim + 18 : -rim - 8)}
  </g>`;
}

/** A candidate's votes: + given, − refused, · not yet known. @type {(s:any, scene:Scene, y:number)=>any} */
function votes(s, scene, y) {
  const gap = 16;
  return scene.voters.map((id, i) => {
    const vote = s.votes?.[id];
    const x = (i - (scene.voters.length - 1) / 2) * gap;
    return html`<text class=${`vote ${vote}`} x=${x} y=${y}>
      ${vote === true ? "+" : vote === false ? "−" : "·"}</text>`;
  });
}
