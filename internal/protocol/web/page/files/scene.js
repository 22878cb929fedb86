// A scene is all that is seen at one moment. It depends on the recording and the time alone, so a
// pause, a rewind and a file need no code of their own.
import { cutAt, silentMs } from "./cut.js";
import { after, arrived, slowMs, startOf, timeOf } from "./recording.js";
import { departures, exchangesAt, hopMs } from "./requests.js";

/** @typedef {import("./events.js").Event} Event */
/** @typedef {import("./recording.js").Recording} Recording */
/** @typedef {import("./recording.js").Flight} Flight */
/** @typedef {import("./cut.js").Node} Node */

/**
 * @typedef {Object} Scene
 * @property {number} at
 * @property {Node[]} nodes
 * @property {Node|null} leader the one of the highest term
 * @property {Event["members"]} members the leader's configuration, or else the one with the highest commit index
 * @property {number[]} voters
 * @property {{flight:Flight, way:number}[]} flights way: how much of its way is behind it
 * @property {import("./requests.js").Exchange[]} exchanges of clients with nodes
 * @property {Event[]} faults those in force
 * @property {Map<number, number>} beats when each leader last sent a heartbeat
 * @property {number} unheard for how many ms the page had got no event
 * @property {boolean} sampled the nodes were reporting only a part of their messages
 */

/** Where a message that is lost is seen to vanish. */
export const lostWay = 0.55;

const briefMs = 0.2; // for a message that is lost at once
const watchMs = 600; // how long slow motion shows a message at least, in real time

/**
 * @param {Recording} r
 * @param {number} at
 * @param {number} least how long a message is seen at least, in ms of the recording. A message
 *   between two processes of one machine takes less than anybody sees.
 * @param {boolean} [all] include the messages that change nothing
 * @returns {Scene}
 */
export function sceneAt(r, at, least, all = false) {
  const heardAt = r.events[after(r.events, at, timeOf) - 1]?.at ?? at;
  const nodes = cutAt(r, at, heardAt);
  for (const n of nodes) n.timer = timerOf(r, n, Math.min(at, heardAt + slowMs));
  /** @type {Node|null} */
  let leader = null;
  for (const n of nodes) {
    if (
      n.life === "up" &&
      n.state.role === "leader" &&
      (!leader || (n.state.term || 0) > (leader.state.term || 0))
    )
      leader = n;
  }
  const members = (
    leader || nodes.toSorted((a, b) => (b.state.commit || 0) - (a.state.commit || 0))[0]
  )?.state.members;
  const voters = members?.voters?.length
    ? [...new Set([...members.voters, ...(members.next || [])])].sort((a, b) => a - b)
    : nodes.map((n) => n.id);
  return {
    at,
    leader,
    members,
    voters,
    flights: flightsAt(r, at, least, all),
    faults: faultsAt(r, at),
    beats: beatsAt(r, at),
    unheard: at - heardAt,
    sampled: r.sampledAt(at),
    exchanges: exchangesAt(r, at, least),
    nodes: nodes.filter(
      (n) => voters.includes(n.id) || members?.learners?.includes(n.id) || n.life === "up",
    ),
  };
}

/** A scene as it is drawn: after a while without any event, no node is shown as running. @type {(s:Scene)=>Scene} */
export function fade(s) {
  if (s.unheard <= silentMs) return s;
  return {
    ...s,
    leader: null,
    nodes: s.nodes.map((n) => (n.life === "up" ? { ...n, life: "silent", timer: 0 } : n)),
  };
}

/** @type {(r:Recording, n:Node, at:number)=>number} */
function timerOf(r, { id, state, life }, at) {
  if (life !== "up" || state.role === "leader" || !state.timer?.timeout_ms) return 0;
  const heard = r.heard.get(id) || [];
  const since = Math.max(
    state.at - state.timer.waited_ms,
    heard[after(heard, at, Number) - 1] || 0,
  );
  return Math.min(1, Math.max(0, (at - since) / state.timer.timeout_ms));
}

const mostFlights = 120; // that are drawn at once

/** How long a message is on its way. @param {Flight} f */
export const duration = (f) => Math.max(briefMs, arrived(f) ? f.end - f.start : f.usual);

/** Whether a message can change its receiver: it is no plain heartbeat, and no retry that is lost again. @param {Flight} f */
const matters = (f) => !f.beat && (!f.repeat || arrived(f));

/** The messages that left up to a moment, and may have been on their way `back` ms before. @type {(r:Recording, at:number, back:number)=>Flight[]} */
function recent(r, at, back) {
  const from = at - Math.max(back, slowMs);
  return r.flights
    .slice(after(r.flights, from, startOf), after(r.flights, at, startOf))
    .concat(r.slow.filter((f) => f.start <= from && f.end > at));
}

/**
 * Returns the moment that slow motion reaches in `ms` of real time. It slows down further for each
 * message that is shown, so that the message is seen to arrive before its effect.
 * @type {(r:Recording, at:number, ms:number, speed:number, all:boolean)=>number}
 */
export function advance(r, at, ms, speed, all) {
  let to = at + ms * speed;
  for (const f of recent(r, to, 0)) {
    const shown = (all || matters(f)) && f.start + duration(f) * (f.lost ? lostWay : 1) > at;
    if (shown) to = Math.min(to, Math.max(at, f.start) + (duration(f) * ms) / watchMs);
  }
  for (const left of departures(r, to)) {
    if (left + hopMs > at) to = Math.min(to, Math.max(at, left) + (hopMs * ms) / watchMs);
  }
  return to;
}

/** @type {(r:Recording, at:number)=>Map<number, number>} */
function beatsAt(r, at) {
  return new Map(
    recent(r, at, 0)
      .filter((f) => f.event.type === "Heartbeat" && at - f.start < 250)
      .map((f) => [f.from, f.start]),
  );
}

/** @type {(r:Recording, at:number, least:number, all:boolean)=>Scene["flights"]} */
function flightsAt(r, at, least, all) {
  const seen = recent(r, at, least)
    .filter((f) => all || matters(f))
    .map((flight) => ({ flight, way: (at - flight.start) / Math.max(least, duration(flight)) }))
    .filter(({ flight, way }) => way < (flight.lost ? lostWay : 1));
  let every = 1; // of too many, the same ones are drawn from beginning to end
  while (seen.length / every > mostFlights) every *= 2;
  return every === 1 ? seen : seen.filter((f) => f.flight.number % every === 0);
}

/**
 * The faults in force at a moment.
 * @param {Recording} r
 * @param {number} at
 */
export function faultsAt(r, at) {
  /** @type {Map<string, Event>} */
  const active = new Map();
  for (const e of r.faults) {
    if (e.at > at) break;
    const id = String(e.id);
    if (e.healed) active.delete(id);
    else if (e.fault?.link || e.fault?.cut || e.fault?.disk || r.source === "torture")
      active.set(id, e); // others strike once
  }
  return [...active.values()];
}

/**
 * Links with a fault on them: from, to, and whether nothing arrives.
 * @param {Scene} scene
 * @returns {[number, number, boolean][]}
 */
export function disturbed(scene) {
  /** @type {Map<string, [number, number, boolean]>} */
  const links = new Map();
  const add = (/** @type {number} */ a, /** @type {number} */ b, /** @type {boolean} */ cut) =>
    links.set(`${a} ${b}`, [a, b, cut || !!links.get(`${a} ${b}`)?.[2]]);
  for (const { fault } of scene.faults) {
    if (fault?.link) add(fault.link[0], fault.link[1], fault.loss === 1 && !fault.type);
    if (!fault?.cut) continue;
    for (const a of scene.nodes) {
      for (const b of scene.nodes) {
        if (fault.cut.includes(a.id) !== fault.cut.includes(b.id)) add(a.id, b.id, true);
      }
    }
  }
  return [...links.values()];
}

/**
 * How many requests were answered between two moments. Under load nodes tell of a part of them, but
 * they count all.
 * @param {Recording} r
 * @param {number} from
 * @param {number} to
 */
export function answered(r, from, to) {
  let sum = 0;
  let counted = false;
  for (const list of r.states.values()) {
    const end = list[after(list, to, timeOf) - 1]?.answered || 0;
    const begin = (list[after(list, from, timeOf) - 1] || list[0])?.answered || 0;
    counted ||= end > 0;
    sum += end >= begin ? end - begin : end; // it has started again
  }
  return counted ? sum : after(r.requests, to, timeOf) - after(r.requests, from, timeOf);
}

/**
 * How many requests ended each second before a moment, and how long the slow ones took.
 * @param {Recording} r
 * @param {number} at
 * @param {number} span in ms
 */
export function ratesAt(r, at, span) {
  const end = after(r.requests, at, timeOf);
  const begin = after(r.requests, at - span, timeOf);
  const took = r.requests
    .slice(begin, end)
    .map((e) => e.ms || 0)
    .sort((a, b) => a - b);
  const quantile = (/** @type {number} */ q) =>
    took.length ? took[Math.min(took.length - 1, Math.floor(q * took.length))] : null;
  const seconds = Math.min(span, Math.max(1, at - r.first)) / 1000;
  return {
    rate: answered(r, at - span, at) / seconds,
    p50: quantile(0.5),
    p99: quantile(0.99),
    most: quantile(1),
  };
}

/**
 * What was decided shortly before a moment, newest first.
 * @param {Recording} r
 * @param {number} at
 * @param {number} most
 */
export function notesBefore(r, at, most) {
  const end = after(r.notes, at, timeOf);
  return r.notes.slice(Math.max(0, end - most), end).reverse();
}
