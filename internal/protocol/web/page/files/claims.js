// The claims of a lesson's step about its picture, as data. A step pauses only at a scene that satisfies them,
// and test/browser/pause_test.go compares the same data with what is drawn.
import { entryAt } from "./cut.js";
import { healthLabel } from "./ring.js";
import { name, verdict } from "./verdict.js";

/** @typedef {import("./scene.js").Scene} Scene */

/**
 * @typedef {Object} Claims
 * @property {string} text the sentence that the other fields make true
 * @property {number} leader 0: there is none
 * @property {number[]} [down] all nodes that are neither here nor in `paused` are running
 * @property {number[]} [paused]
 * @property {number[]} [cut] the nodes that are partitioned from the rest
 * @property {boolean} [replied] the client has the replies to all its requests
 * @property {number[]} [waiting] the nodes whose clients wait; all other clients have succeeded
 * @property {number[]} [voters]
 * @property {NodeClaims[]} [nodes]
 */
/**
 * @typedef {Object} NodeClaims what is true of each node in `ids`
 * @property {number[]} ids
 * @property {string} [role]
 * @property {number} [term]
 * @property {number} [follows] the leader that it knows, which may be itself; 0: none
 * @property {number[]} [votes] the nodes that have voted for this candidate
 * @property {number} [last] the last index of its log
 * @property {number} [commit] its commit index
 * @property {string[]} [top] the top of its stack, the topmost item first
 * @property {number} [match] its matchIndex at the leader
 * @property {{index:number, term?:number, committed?:boolean}} [entry] an entry of its log; a committed one is also applied
 */

/**
 * Returns the first claim that is false of a scene, or "".
 * @param {Claims} claims
 * @param {Scene} scene
 * @param {string[]} faults the IDs of the link faults that the lesson has in force
 */
export function falseClaim(claims, scene, faults) {
  const { leader, down = [], paused = [], cut = [] } = claims;
  const living = (/** @type {string} */ life) =>
    scene.nodes.filter((n) => n.life === life).map((n) => n.id);
  const unreachable = cut.includes(leader) ? scene.voters.filter((id) => !cut.includes(id)) : cut;
  const waiting = scene.exchanges.filter((x) => x.phase === "waiting");
  const unsuccessful = scene.exchanges.filter(
    (x) => x.phase !== "done" || x.event.outcome !== "applied",
  );
  const absent = [...down, ...paused, ...unreachable].filter((id) => scene.voters.includes(id));
  const responding = `${absent.length ? `${scene.voters.length - absent.length} of` : "All"} ${scene.voters.length} nodes respond`;
  /** What is compared, its claimed value, and its value in the scene. @type {[string, any, any][]} */
  const facts = [
    ["the leader", leader, scene.leader?.id || 0],
    ["the voters", claims.voters, scene.voters],
    ["the nodes that are down", down, living("down")],
    ["the paused nodes", paused, living("paused")],
    ["the nodes without news", [], living("silent")],
    ["the faults", faults, scene.faults.map((e) => e.id)],
    ["the partition", cut, scene.faults.flatMap((e) => e.fault?.cut || [])],
    ["the client", claims.replied, scene.exchanges.every((x) => x.phase === "done")],
    ["the clients that wait", claims.waiting, waiting.map((x) => x.home)],
    ["the clients without success", claims.waiting, unsuccessful.map((x) => x.home)],
    [
      "the nodes that respond",
      true,
      !leader || scene.voters.length === 1 || verdict(scene, true).rest.includes(responding),
    ],
  ];
  for (const c of claims.nodes || []) {
    for (const id of c.ids) {
      const s = scene.nodes.find((n) => n.id === id)?.state;
      const of = `of ${name(id)}`;
      if (!s) return `the state ${of}`;
      const e = c.entry && entryAt(s, c.entry.index);
      facts.push(
        [`the role ${of}`, c.role, s.role],
        [`the term ${of}`, c.term, s.term],
        [`the leader ${of}`, c.follows, s.leader || 0],
        [`the votes ${of}`, c.votes, scene.voters.filter((voter) => s.votes?.[voter])],
        [
          `the matchIndex ${of}`,
          c.match,
          scene.leader?.state.peers?.find((p) => p.id === id)?.match,
        ],
        [`the last index ${of}`, c.last, s.last],
        [`the log ${of}`, c.entry?.index, e?.index],
        [`the log ${of}`, c.entry?.term, e?.term],
        [`the commit index ${of}`, c.commit, s.commit],
        [`the health ${of}`, c.follows ? "" : undefined, healthLabel(s)],
        [`the stack ${of}`, c.top?.join(), s.stack?.top.slice(0, c.top?.length).join()],
        [`the applied index ${of}`, c.entry?.committed, e && e.index <= (s.applied || 0)],
        [`the commit index ${of}`, c.entry?.committed, e && e.index <= (s.commit || 0)],
      );
    }
  }
  const canonical = (/** @type {any} */ value) => String([value].flat().sort());
  return (
    facts.find(
      ([, claimed, seen]) => claimed !== undefined && canonical(claimed) !== canonical(seen),
    )?.[0] || ""
  );
}
