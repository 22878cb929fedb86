// Nodes report their states separately, by their own clocks, and under load only now and then. So their
// latest reports need not fit together: a follower may have an entry that its leader seems to lack. This
// file makes a consistent cut of them, in which every effect has its cause. It never guesses. It holds an
// effect back until its cause is shown, or it adds a cause that another report proves, and marks that.
import { after, timeOf } from "./recording.js";

/** @typedef {import("./events.js").Event} Event */

/**
 * @typedef {Object} Node
 * @property {number} id
 * @property {Event} state as it is drawn
 * @property {"up"|"paused"|"down"|"silent"} life
 * @property {number} timer how much of its election timeout has passed, 0 to 1
 * @property {number} reported the log index up to which the node itself has reported what is drawn
 */

// Nodes report their state at least once a second. An effect waits this long for its cause, whose node may have
// died without reporting it.
export const silentMs = 2500;

/** @type {(s:Event, index:number)=>import("./events.js").Entry|undefined} */
export const entryAt = (s, index) =>
  s.log?.[index - (s.log[0]?.index || 0)] ?? s.earlier?.find((e) => e.index === index);

/** @param {Event} s */
const termOf = (s) => s.term || 0;
/** @param {Event} s */
const lastOf = (s) => s.last || 0;
/** @type {(s:Event, heardAt:number)=>Node["life"]} */
const lifeOf = (s, heardAt) =>
  s.up === false
    ? s.health === "unknown"
      ? "silent"
      : "down"
    : s.paused
      ? "paused"
      : heardAt - s.at > silentMs
        ? "silent"
        : "up";

/**
 * Returns the nodes at a moment.
 * @param {import("./recording.js").Recording} r
 * @param {number} at
 * @param {number} heardAt of the last event of any node: silence counts only while others are heard
 * @returns {Node[]}
 */
export function cutAt(r, at, heardAt) {
  const places = r.nodes.flatMap((id) => {
    const list = /** @type {Event[]} */ (r.states.get(id));
    const i = after(list, at, timeOf) - 1;
    if (i < 0) return [];
    const state = list[i];
    return [
      {
        list,
        i,
        node: /** @type {Node} */ ({
          id,
          state,
          life: lifeOf(state, heardAt),
          timer: 0,
          reported: Infinity,
        }),
      },
    ];
  });
  const nodes = places.map((p) => p.node);
  if (r.source === "rule") return nodes; // its reports are exact, and a broken Raft proves nothing
  const known = new Map(nodes.filter((n) => n.state.log).map((n) => [n.id, n]));
  const early = (/** @type {typeof places[0]} */ p) =>
    p.i > 0 &&
    known.has(p.node.id) &&
    heardAt - (p.node.state.since || 0) < silentMs &&
    !hasCause(p.node, known);
  for (let p; (p = places.find(early));) {
    p.node.state = p.list[--p.i];
    if (p.node.life === "up") p.node.life = lifeOf(p.node.state, heardAt); // a restart is held back with its first report
  }

  const leaders = [...known.values()]
    .filter((n) => n.state.role === "leader")
    .sort((a, b) => termOf(a.state) - termOf(b.state));
  for (const leader of leaders) {
    for (const n of known.values()) if (n !== leader) explainEntries(n, leader);
    for (const n of known.values()) if (n !== leader) followMatch(n, leader);
  }
  for (const n of known.values()) {
    limitCommit(
      n,
      leaders.find((l) => termOf(l.state) === termOf(n.state)),
      known,
    );
    const votes = Object.entries(n.state.votes || {}).filter(([id]) =>
      reached(known.get(Number(id)), termOf(n.state)),
    );
    n.state = { ...n.state, votes: Object.fromEntries(votes) };
  }
  for (const { node, list, i } of places) {
    // a stack is held back with the commit that has changed it
    const fits = (/** @type {Event} */ s) => (s.stack?.index || 0) <= (node.state.commit || 0);
    if (!fits(node.state))
      node.state = {
        ...node.state,
        stack: list.slice(Math.max(0, i - 32), i).findLast(fits)?.stack,
      };
  }
  return nodes;
}

/** Whether a node is shown in a term or a later one, or nothing is known of it. @type {(n:Node|undefined, term:number)=>boolean} */
const reached = (n, term) => !n || termOf(n.state) >= term;

/** @type {(s:Event, holds:(id:number)=>boolean)=>boolean} */
function onMajority(s, holds) {
  const voters = s.members?.voters || [];
  return voters.length === 0 || 2 * voters.filter(holds).length > voters.length;
}

/** Whether the election that a node's role, vote and leader come from is shown. @type {(n:Node, known:Map<number, Node>)=>boolean} */
function hasCause({ state: s }, known) {
  const term = termOf(s);
  if (s.role === "leader") return onMajority(s, (id) => reached(known.get(id), term));
  const leader = known.get(s.leader || 0);
  const campaigns = leader && termOf(leader.state) === term && leader.state.role === "candidate";
  return reached(leader, term) && !campaigns && reached(known.get(s.vote || 0), term);
}

/** Gives a node another one's log up to an index. They have the entry there in common. @type {(to:Node, from:Node, last:number)=>void} */
function copyLog(to, from, last) {
  const s = to.state;
  const log = (from.state.log || []).filter((e) => e.index <= last);
  const differs = log.find((e) => (entryAt(s, e.index)?.term ?? e.term) !== e.term);
  to.reported = Math.min(to.reported, differs ? differs.index - 1 : lastOf(s));
  to.state = { ...s, log, last, durable: Math.min(s.durable || 0, last) };
}

/** An entry of a leader's term comes from that leader's log. @type {(n:Node, leader:Node)=>void} */
function explainEntries(n, leader) {
  const term = termOf(leader.state);
  const newest = n.state.log?.findLast((e) => e.term === term);
  if (!newest || newest.index <= lastOf(leader.state)) return;
  if (leader.life === "up" && termOf(n.state) === term) copyLog(n, leader, lastOf(leader.state));
  else copyLog(leader, n, newest.index);
}

/** A leader's matchIndex proves that a follower had its log so far. @type {(n:Node, leader:Node)=>void} */
function followMatch(n, leader) {
  const [s, term] = [n.state, termOf(leader.state)];
  const match = leader.state.peers?.find((p) => p.id === n.id)?.match || 0;
  if (match === 0 || termOf(s) > term) return;
  if (termOf(s) < term && n.life === "up") {
    // its next report will have the acknowledgement
    leader.state = {
      ...leader.state,
      peers: leader.state.peers?.map((p) => (p.id === n.id ? { ...p, match: 0 } : p)),
    };
  } else if (!hasEntry(s, leader.state, match)) {
    copyLog(n, leader, match);
    if (termOf(s) < term)
      Object.assign(n.state, { term, role: "follower", leader: leader.id, vote: 0, peers: [] });
  }
}

/** Whether a log has another one's entry at an index, as far as their ends show. @type {(s:Event, of:Event, index:number)=>boolean} */
function hasEntry(s, of, index) {
  const [own, other] = [entryAt(s, index), entryAt(of, index)];
  return lastOf(s) >= index && (!own || !other || own.term === other.term);
}

/**
 * An entry is shown as committed once a majority is shown to have it, and its leader has committed it.
 * @type {(n:Node, leader:Node|undefined, known:Map<number, Node>)=>void}
 */
function limitCommit(n, leader, known) {
  const s = n.state;
  let commit = Math.min(s.commit || 0, lastOf(s));
  if (leader && (entryAt(s, commit)?.term ?? s.term) === s.term)
    commit = Math.min(commit, leader.state.commit || 0);
  const holds = (/** @type {number} */ id) =>
    !known.has(id) || hasEntry(/** @type {Node} */ (known.get(id)).state, s, commit);
  while (commit > 0 && !onMajority(s, holds)) {
    commit = entryAt(s, commit)
      ? commit - 1
      : Math.max(
          0,
          ...[...known.values()].map((m) => lastOf(m.state)).filter((last) => last < commit),
        );
  }
  n.state = { ...s, commit, applied: Math.min(s.applied || 0, commit) };
}
