// A lesson's picture leaves out what the lesson is not about: the traffic of other clients on a real cluster,
// and whatever no step has introduced yet.
import { entryAt } from "./cut.js";
import { exchangeAt, exchangesAt, hopMs } from "./requests.js";

/** @typedef {import("./events.js").Event} Event */
/** @typedef {import("./lessonrun.js").Run} Run */
/** @typedef {import("./scene.js").Scene} Scene */

/** Deleting the stack only prepares a lesson. @param {import("./events.js").Event} e */
const isOwnRequest = (e) =>
  /^(drystone-lesson$|attack-)/.test(e.name || "") && !/delete/.test(e.operation || "");

/** @param {import("./events.js").Entry} e */
const isOwnEntry = (e) => /push drystone-lesson |decide attack-|KiB/.test(e.text || "");

/** Reports whether an index is from before this walk through the lesson. @type {(run:Run, index:number)=>boolean} */
const isEarlier = ({ real, memory }, index) => real && index < (memory.firstIndex ?? Infinity);

/**
 * Returns the exchanges of the clients that a lesson has placed beside nodes of the model.
 * @type {(run:Run, at:number)=>Scene["exchanges"]}
 */
function placedExchanges({ memory, source }, at) {
  return Object.entries(memory.clients).flatMap(([home, { node, value, sent }]) => {
    if (at < sent) return [];
    const reply = source.recording.writes.find(
      (e) => e.at > sent && e.node === node && isOwnRequest(e),
    );
    const event = reply
      ? { ...reply, ms: reply.at - sent - hopMs }
      : { kind: "asked", at: sent, node };
    return { ...exchangeAt(event, at), text: `push "${value}"`, home: Number(home) };
  });
}

/**
 * Returns a real cluster's scene without other clients. Nodes report only the ends of their logs, which move on
 * while the user reads. So it adds the committed entries of the previous pause, which are equal on all nodes.
 * @type {(run:Run, scene:Scene, previous:Scene|undefined)=>Scene}
 */
export function focusScene(run, scene, previous) {
  if (run.memory.clients) scene = { ...scene, exchanges: placedExchanges(run, scene.at) };
  if (!run.real) return scene;
  const { log = [], commit = 0 } = previous?.leader?.state || {};
  for (const n of scene.nodes) {
    const earlier = log.filter((e) => e.index <= Math.min(commit, n.state.commit || 0));
    const { stack } = n.state;
    const isOwn = stack?.name === "drystone-lesson" && !isEarlier(run, stack.index);
    n.state = { ...n.state, earlier, stack: isOwn ? stack : undefined };
  }
  scene.exchanges = exchangesAt(run.source.recording, scene.at, 0, isOwnRequest);
  return scene;
}

/**
 * Reports whether a lesson has introduced a message.
 * @type {(run:Run, f:import("./recording.js").Flight)=>boolean}
 */
function showsMessage(run, { lost, event: { type = "", refused } }) {
  if (type === "HeartbeatReply") return false;
  if ((lost && !run.shows("loss")) || (refused && !run.shows("refusal"))) return false;
  return run.shows(/Vote/.test(type) ? "leader" : "majority");
}

/**
 * Returns a node's stack as a lesson draws it. A real node reports only the stack that was used
 * last.
 * @type {(run:Run, s:Event)=>typeof s.stack}
 */
function stackOf(run, { stack }) {
  if (!run.shows("stack") || (run.real && !stack)) return undefined;
  return { index: 0, size: 0, top: [], ...stack, name: "stack" };
}

/**
 * Returns a scene as a lesson draws it. raft.css hides the words that it has not introduced.
 * @type {(run:Run, scene:Scene)=>Scene}
 */
export function simplifyScene(run, scene) {
  const nodes = scene.nodes.map((n) => {
    const timer = run.shows("timer") ? n.state.timer : undefined;
    return { ...n, state: { ...n.state, timer, stack: stackOf(run, n.state) } };
  });
  const flights = run.shown ? [] : scene.flights.filter(({ flight }) => showsMessage(run, flight));
  const exchanges = run.lesson.steps[run.step].client ? scene.exchanges : [];
  const termless = !run.shows("term");
  return {
    ...scene,
    nodes,
    unheard: run.real ? scene.unheard : 0,
    beats: run.shows("heartbeat") ? scene.beats : new Map(),
    flights: flights.map((f) => ({ ...f, flight: { ...f.flight, plain: true, termless } })),
    exchanges: exchanges.map((x) => ({
      ...x,
      text: x.text.replace(/ (drystone-lesson|attack-\w+)/, ""),
      response: run.lesson.response?.((run.shown || run).memory),
    })),
  };
}

/** Returns the log indexes that a lesson shows, in order. The entries of its text always have a column. @type {(run:Run, scene:Scene, count:number)=>number[]} */
export function chooseIndexes(run, scene, count) {
  const states = scene.nodes.map((n) => n.state);
  const entries = states
    .flatMap((s) => [...(s.earlier || []), ...(s.log || [])])
    .sort((a, b) => b.index - a.index);
  const ends = states.map((s) => s.last || 0).sort((a, b) => b - a);
  const unused = Array.from({ length: count }, (_, i) => (ends[0] || 0) + 1 + i);
  const choose = (/** @type {number[]} */ wanted) =>
    [...new Set(wanted)]
      .filter(Boolean)
      .slice(0, count)
      .sort((a, b) => a - b);
  if (!run.shows("no-op"))
    return choose([...entries.filter(isOwnEntry).map((e) => e.index), ...unused]);
  const claimed = (run.shown?.claims.nodes || []).flatMap((c) => [
    c.entry?.index || 0,
    c.last || 0,
    c.match || 0,
  ]);
  const followed = [(run.shown || run).memory.index].filter((index) =>
    states.some((s) => entryAt(s, index)),
  );
  const relevant = entries.filter(
    (e) =>
      isOwnEntry(e) || e.kind === "noop" || (e.kind === "config" && run.shows("configuration")),
  );
  const leftOver = entries
    .filter((e) => isOwnEntry(e) && isEarlier(run, e.index))
    .map((e) => e.index);
  const context = [...ends, ...relevant.map((e) => e.index)].filter(
    (index) => !leftOver.includes(index),
  );
  return choose([...claimed, ...followed, unused[0], ...context, ...unused]);
}
