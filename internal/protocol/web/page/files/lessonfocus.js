// A lesson's picture leaves out what the lesson is not about: the traffic of other clients on a real cluster,
// and in the first lesson whatever it has not yet introduced.
import { entryAt } from "./cut.js";
import { exchangesAt } from "./requests.js";

/** @typedef {import("./lessonrun.js").Run} Run */
/** @typedef {import("./scene.js").Scene} Scene */

/** @param {import("./events.js").Event} e */
const isOwnRequest = (e) => /^(lesson$|attack-)/.test(e.name || "");

/** @param {import("./events.js").Entry} e */
const isOwnEntry = (e) => /push lesson |decide attack-|KiB|open session/.test(e.text || "");

/**
 * Returns a real cluster's scene without other clients. Nodes report only the ends of their logs, which move on
 * while the user reads. So it adds the committed entries of the previous pause, which are equal on all nodes.
 * @type {(run:Run, scene:Scene, previous:Scene|undefined)=>Scene}
 */
export function focusScene(run, scene, previous) {
  if (!run.real) return scene;
  const { log = [], commit = 0 } = previous?.leader?.state || {};
  for (const n of scene.nodes) {
    const earlier = log.filter((e) => e.index <= Math.min(commit, n.state.commit || 0));
    n.state = { ...n.state, earlier, stack: n.state.stack?.name === "lesson" ? n.state.stack : undefined };
  }
  if (run.source.data) scene.exchanges = exchangesAt(run.source.recording, scene.at, 0, isOwnRequest);
  return scene;
}

/** Returns a scene as the first lesson draws it. style.css hides the words that it has not introduced. @type {(run:Run, scene:Scene)=>Scene} */
export function simplifyScene(run, scene) {
  const isIntroduced = (type = "") => type !== "HeartbeatReply" && run.hasIntroduced(/Vote/.test(type) ? "leader" : "majority");
  const nodes = scene.nodes.map((n) => {
    const stack = { index: 0, size: 0, top: [], ...n.state.stack, name: "stack" };
    return { ...n, state: { ...n.state, timer: undefined, stack } };
  });
  const flights = run.shown ? [] : scene.flights.filter(({ flight }) => !flight.lost && isIntroduced(flight.event.type));
  const exchanges = run.lesson.steps[run.step].client ? scene.exchanges : [];
  return {
    ...scene, nodes, beats: new Map(), unheard: 0,
    flights: flights.map(({ flight, way }) => ({ way, flight: { ...flight, plain: true } })),
    exchanges: exchanges.map((x) => ({ ...x, text: x.text.replace(" lesson", "") })),
  };
}

/** Returns the log indexes that a lesson shows, in order. The entries of its text always have a column. @type {(run:Run, scene:Scene, count:number)=>number[]} */
export function chooseIndexes(run, scene, count) {
  const states = scene.nodes.map((n) => n.state);
  const entries = states.flatMap((s) => [...s.earlier || [], ...s.log || []]).sort((a, b) => b.index - a.index);
  const ends = states.map((s) => s.last || 0).sort((a, b) => b - a);
  const unused = Array.from({ length: count }, (_, i) => (ends[0] || 0) + 1 + i);
  const choose = (/** @type {number[]} */ wanted) => [...new Set(wanted)].filter(Boolean).slice(0, count).sort((a, b) => a - b);
  if (run.lesson.basic) return choose([...entries.filter(isOwnEntry).map((e) => e.index), ...unused]);
  const claimed = (run.shown?.claims.nodes || []).flatMap((c) => [c.entry?.index || 0, c.last || 0, c.match || 0]);
  const followed = [(run.shown || run).memory.index].filter((index) => states.some((s) => entryAt(s, index)));
  const showsAll = !run.real || ends[0] < count;
  const relevant = entries.filter((e) => showsAll || e.kind === "noop" || e.kind === "config" || isOwnEntry(e));
  return choose([...claimed, ...followed, unused[0], ...ends, ...relevant.map((e) => e.index), ...unused]);
}
