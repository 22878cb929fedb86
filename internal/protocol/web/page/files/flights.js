// All that moves, on a canvas: a browser draws that much faster than elements of a page. These are the
// election timers, and messages on their way, of which there may be a hundred at once.
import { layout, rimAt } from "./ring.js";
import { lostWay } from "./scene.js";

/** @typedef {import("./scene.js").Scene} Scene */
/** @typedef {import("./ring.js").Size} Size */

/**
 * How a message looks: its letter and shape say what it is, without colours.
 * @param {import("./events.js").Event} e
 * @returns {{shape:"square"|"dot"|"diamond"|"round", sign:string, size:number}}
 */
export function look(e) {
  const reply = /Reply$/.test(e.type || "");
  if (reply && /Heartbeat/.test(e.type || "")) return { shape: "dot", sign: "", size: 3 };
  if (reply) return { shape: "round", sign: e.refused ? "−" : "+", size: 8 };
  if (e.type === "Heartbeat") return { shape: "dot", sign: "", size: 5 };
  if (e.type === "AppendEntries") return { shape: "square", sign: "", size: 7.5 };
  if (e.type === "InstallSnapshot") return { shape: "square", sign: "S", size: 11 };
  return { shape: "diamond", sign: e.type === "TimeoutNow" ? "!" : "?", size: 10 };
}

/**
 * Where each message is. Those of one direction keep to one side, so that none hides another.
 * @param {Scene} scene
 * @param {Size} size
 */
export function spots(scene, size) {
  const { radius, at } = layout(scene, size);
  const all = [];
  for (const { flight, way } of scene.flights) {
    const from = at.get(flight.from);
    const to = at.get(flight.to);
    if (!from || !to) continue;
    const dx = to.x - from.x;
    const dy = to.y - from.y;
    const length = Math.hypot(dx, dy) || 1;
    const gone = (radius + 8 + way * (length - 2 * radius - 16)) / length;
    all.push({
      flight,
      way,
      x: from.x + dx * gone - (dy / length) * 9,
      y: from.y + dy * gone + (dx / length) * 9,
    });
  }
  return all.sort((a, b) => look(a.flight.event).size - look(b.flight.event).size); // heartbeats hide nothing
}

/**
 * @param {HTMLCanvasElement} canvas
 * @param {Scene} scene
 * @param {Size} size
 * @param {number} picked number of the message that somebody looks at
 * @param {number} speed of the player
 */
export function draw(canvas, scene, size, picked, speed) {
  const scale = window.devicePixelRatio || 1;
  const width = Math.round(size.width * scale);
  const height = Math.round(size.height * scale);
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
  const c = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  const colors = palette();
  c.setTransform(scale, 0, 0, scale, 0, 0);
  c.clearRect(0, 0, size.width, size.height);
  timers(c, scene, size, colors[8]);
  pulses(c, scene, size, speed);
  c.textAlign = "center";
  c.textBaseline = "middle";
  for (const { flight, way, x, y } of spots(scene, size)) {
    const { shape, sign, size: s } = look(flight.event);
    const ends = flight.lost ? lostWay : 1;
    c.globalAlpha = flight.number === picked ? 1 : Math.min(1, (ends - way) * 12, 0.2 + way * 12);
    c.beginPath();
    if (shape === "square") c.roundRect(x - s, y - s, 2 * s, 2 * s, 3);
    else if (shape === "diamond") {
      c.moveTo(x, y - s);
      c.lineTo(x + s, y);
      c.lineTo(x, y + s);
      c.lineTo(x - s, y);
      c.closePath();
    } else c.arc(x, y, s, 0, 2 * Math.PI);
    c.fillStyle = colors[flight.termless ? 0 : (flight.event.term || 0) % 6];
    c.strokeStyle = colors[flight.number === picked ? 7 : 6];
    c.lineWidth = flight.number === picked ? 5 : 1.2;
    c.fill();
    c.stroke();
    const count = !flight.plain && flight.event.fields?.count;
    const text =
      flight.lost && way > lostWay - 0.12
        ? "✕"
        : sign || (shape === "square" && count ? String(count) : "");
    if (text) {
      c.fillStyle = "#1b1e22";
      c.font = `700 ${text.length > 2 ? 8 : 11}px Figtree, sans-serif`;
      c.fillText(text, x, y + 0.5);
    }
  }
  c.globalAlpha = 1;
}

/** What is left of each election timer. @type {(c:CanvasRenderingContext2D, s:Scene, z:Size, color:string)=>void} */
function timers(c, scene, size, color) {
  const { radius, at } = layout(scene, size);
  c.strokeStyle = color;
  c.lineWidth = 5;
  for (const { id, timer, life, state } of scene.nodes) {
    const place = at.get(id);
    if (
      !place ||
      life !== "up" ||
      !state.timer ||
      state.role === "leader" ||
      state.role === "learner"
    )
      continue;
    c.beginPath();
    c.arc(place.x, place.y, radius + rimAt, -Math.PI / 2, (1.5 - 2 * timer) * Math.PI);
    c.stroke();
  }
}

const pulseMs = 1600; // of real time, from one pulse to the next; a pulse may stand for many heartbeats

/** A leader's heartbeats, as a wave around it. @type {(c:CanvasRenderingContext2D, s:Scene, z:Size, speed:number)=>void} */
function pulses(c, scene, size, speed) {
  const { radius, at } = layout(scene, size);
  const period = pulseMs * speed;
  c.lineWidth = 2;
  for (const [id, sent] of scene.beats) {
    const place = at.get(id);
    if (!place || scene.nodes.find((n) => n.id === id)?.life !== "up") continue;
    // Of two waves, one is clearly visible wherever the player pauses.
    const ages =
      period > 50 ? [scene.at % period, (scene.at + period / 2) % period] : [scene.at - sent];
    for (const way of ages.map((age) => age / period).filter((part) => part <= 1)) {
      c.globalAlpha = 0.4 * (1 - way);
      c.beginPath();
      c.arc(place.x, place.y, radius + rimAt + 4 + 22 * way, 0, 2 * Math.PI);
      c.stroke();
    }
  }
  c.globalAlpha = 1;
}

/** @type {string[]} */
let known = [];

/** The colours of terms, then those of outlines; read from style.css once for each theme. */
function palette() {
  if (known.length === 0) {
    const style = getComputedStyle(document.documentElement);
    known = ["--t0", "--t1", "--t2", "--t3", "--t4", "--t5", "--edge", "--picked", "--timer"].map(
      (v) => style.getPropertyValue(v).trim(),
    );
  }
  return known;
}

/** The theme has changed. */
export function repaint() {
  known = [];
}
