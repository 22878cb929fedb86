// A partition in the ring: two sides, with one line between them.
import { html } from "./html.js";
import { names } from "./verdict.js";

/** @typedef {import("./scene.js").Scene} Scene */

/** Returns the smaller side of the oldest partition in force, or no nodes. @param {Scene} scene */
export function smallerSide({ nodes, faults }) {
  const cut = faults.find((e) => e.fault?.cut)?.fault?.cut || [];
  const ids = nodes.map((n) => n.id);
  const side = ids.filter((id) => cut.includes(id));
  return 2 * side.length <= ids.length ? side : ids.filter((id) => !side.includes(id));
}

/** Returns the positions at which a side begins, going clockwise. @type {(order:number[], side:number[])=>number[]} */
const startsOf = (order, side) =>
  order.flatMap((id, i) => (side.includes(id) && !side.includes(order.at(i - 1) || 0) ? [i] : []));

/** Returns the nodes in clockwise order. They change places only if one line could not separate the sides. @param {Scene} scene */
export function ringOrder(scene) {
  const ids = scene.nodes.map((n) => n.id);
  const side = smallerSide(scene);
  const starts = startsOf(ids, side);
  return starts.length < 2
    ? ids
    : ids.filter((id) => !side.includes(id)).toSpliced(starts[0], 0, ...side);
}

/** @param {{scene:Scene, around:(position:number, scale:number)=>import("./ring.js").Place}} p */
export function Partition({ scene, around }) {
  const side = smallerSide(scene);
  if (!side.length) return null;
  const order = ringOrder(scene);
  const from = startsOf(order, side)[0] - 0.5;
  const to = from + side.length;
  const point = (/** @type {number} */ position, /** @type {number} */ scale) => {
    const { x, y } = around(position, scale);
    return `${x.toFixed(1)} ${y.toFixed(1)}`;
  };
  const outside = 12; // times the ring's radius
  const line = `M${point(from, outside)} L${point(from, 0.8)} Q${point(0, 0)} ${point(to, 0.8)} L${point(to, outside)}`;
  return html`<g class="partition">
    <title>${`A partition separates ${names(side)} from ${names(order.filter((id) => !side.includes(id)))}`}</title>
    <path class="side" d=${`${line} L${point((from + to) / 2, outside)}`} /><path class="border" d=${line} /></g>`;
}
