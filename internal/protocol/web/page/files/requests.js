// Clients' writes at a moment. A node reports a request when it replies, with the time that it took, so
// the request is drawn in retrospect. The model also announces a request when the client sends it.
import { entryAt } from "./cut.js";
import { after, timeOf } from "./recording.js";

/** @typedef {import("./events.js").Event} Event */
/** @typedef {import("./recording.js").Recording} Recording */
/**
 * @typedef {Object} Exchange a request and its reply
 * @property {Event} event
 * @property {string} text what it asks for
 * @property {"request"|"waiting"|"reply"|"done"} phase
 * @property {number} way how far the request or the reply has travelled, 0 to 1
 * @property {string} [response] in a lesson, the words for a successful reply
 * @property {number} [home] in a lesson with several clients, the node beside which this one stands
 */

/** How long the way between a client and its node is drawn to take. No node can measure it. */
export const hopMs = 0.25;

export const lingerMs = 4000; // the client stays after its last reply
const maxSearched = 64; // requests before and after a moment
const maxShown = 4;

/** @param {Event} e */
const sentAt = (e) => (e.kind === "asked" ? e.at : e.at - (e.ms || 0) - hopMs);
/** @param {Event} e */
const repliedAt = (e) => (e.kind === "asked" ? Infinity : e.at);
/** @type {(e:Event, hop:number)=>number} */
const replyLeft = (e, hop) => Math.max(repliedAt(e), sentAt(e) + hop);

/** The writes that were sent by a moment and are still of interest, oldest first. @type {(r:Recording, at:number)=>Event[]} */
function writesAt(r, at) {
  const i = after(r.writes, at, timeOf);
  return [...r.writes.slice(Math.max(0, i - maxSearched), i + maxSearched), ...r.asked.values()]
    .filter((e) => sentAt(e) <= at && at < repliedAt(e) + lingerMs)
    .sort((a, b) => sentAt(a) - sentAt(b));
}

/** The moments at which requests and replies have left, up to a moment. @type {(r:Recording, at:number)=>number[]} */
export const departures = (r, at) =>
  writesAt(r, at)
    .flatMap((e) => [sentAt(e), repliedAt(e)])
    .filter((left) => left <= at);

/**
 * Returns the newest exchanges in progress, or else the one that ended last.
 * @param {Recording} r
 * @param {number} at
 * @param {number} least how long a request or a reply is seen at least
 * @param {(e:Event)=>boolean} [include]
 * @returns {Exchange[]}
 */
export function exchangesAt(r, at, least, include = () => true) {
  const hop = Math.max(hopMs, least);
  const all = writesAt(r, at).filter(include);
  const open = all.filter((e) => at < replyLeft(e, hop) + hop).slice(-maxShown);
  return (open.length ? open : all.sort((a, b) => a.at - b.at).slice(-1)).map((event) => ({
    ...exchangeAt(event, at, hop),
    text: event.text || describe(r, event),
  }));
}

/**
 * Returns how far a request has got at a moment.
 * @type {(event:Event, at:number, hop?:number)=>Omit<Exchange, "text">}
 */
export function exchangeAt(event, at, hop = hopMs) {
  const [there, back] = [(at - sentAt(event)) / hop, (at - replyLeft(event, hop)) / hop];
  const phase = there < 1 ? "request" : back < 0 ? "waiting" : back < 1 ? "reply" : "done";
  return { event, phase, way: there < 1 ? there : back };
}

/** Returns a request's operation and name, and its value if its log entry has no other request. @type {(r:Recording, e:Event)=>string} */
function describe(r, e) {
  const plain = `${e.operation} ${e.name_encoding ? "" : e.name || ""}`.trim();
  if (e.outcome !== "applied") return plain; // only then is the index that of its own entry
  const states = r.states.get(e.node) || [];
  const [i, index] = [after(states, e.at, timeOf), e.index || Infinity];
  const state = states.slice(Math.max(0, i - 1), i + 2).find((s) => (s.commit || 0) >= index);
  const text = (state && entryAt(state, index)?.text) || "";
  return text.startsWith(plain) && /^ "(\\.|[^"\\])*"…?$/.test(text.slice(plain.length))
    ? text
    : plain;
}
