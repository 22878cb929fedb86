// The state of a cluster in words, for somebody who looks for two seconds.
import { silentMs } from "./cut.js";
import { disturbed } from "./scene.js";

/** @typedef {import("./scene.js").Scene} Scene */

/**
 * @typedef {Object} Verdict
 * @property {"good"|"warn"|"bad"|"wait"} tone
 * @property {string} head
 * @property {string} rest
 * @property {boolean} [offersOthers] the page may work better at another node
 */

/** @param {number} n */
export const name = (n) => `n${n}`;

/** @param {number[]} ids */
export const names = (ids) =>
  ids.length < 2
    ? ids.map(name).join("")
    : ids.slice(0, -1).map(name).join(", ") + " and " + name(ids[ids.length - 1]);

const numbers = ["none", "one", "two", "three", "four", "five", "six", "seven"];

/** Formats how many voters the cluster can lose. @type {(spare:number, degraded:boolean)=>string} */
const formatTolerance = (spare, degraded) =>
  `Tolerates ${numbers[spare] || spare} ${degraded ? "more " : ""}${spare === 1 ? "failure" : "failures"}.`;

/** @type {(responding:number, voters:number, majority:number)=>Verdict} */
export const tooFewNodes = (responding, voters, majority) => ({
  tone: "bad",
  head: "No writes: too few nodes",
  rest: `${responding} of ${voters} nodes respond; ${majority} are needed to elect a leader.`,
});

/** @type {(responding:number, voters:number, majority:number)=>Verdict} */
export const noMajorityConnected = (responding, voters, majority) => ({
  tone: "bad",
  head: "No writes: no side has a majority",
  rest: `${responding} of ${voters} nodes are running, but ${majority} must reach each other to elect a leader.`,
});

/**
 * @param {Scene} s
 * @param {boolean} [inLesson] a lesson pauses at one event, and the leader reports its voters' availability a moment later
 * @returns {Verdict}
 */
export function verdict(s, inLesson = false) {
  const quorum = quorumVerdict(s, inLesson);
  const shortage = s.leader && quorum.tone !== "bad" && quorum.tone !== "wait" && shortageOf(s);
  if (!shortage) return quorum;
  return {
    tone: "warn",
    head: shortage.head,
    rest: `${shortage.effect} ${quorum.head}. ${quorum.rest}`,
  };
}

/**
 * Describes a lack of space for which voters refuse writes, or returns null.
 * @param {Scene} s
 */
function shortageOf(s) {
  const voters = s.nodes.filter((n) => n.life === "up" && s.voters.includes(n.id));
  const having = (/** @type {string} */ health) => voters.filter((n) => n.state.health === health);
  const list = (/** @type {typeof voters} */ nodes) => names(nodes.map((n) => n.id));
  const disks = having("disk_full");
  const memories = having("memory_full");
  // An event has only the reason to distinguish the quota from a full heap.
  if (memories.some((n) => n.state.reason?.includes("has reached max_data_bytes")))
    return { head: "The data has reached its quota", effect: "Writes that add data are refused." };
  if (disks.length > 0)
    return { head: `Disk full on ${list(disks)}`, effect: "Writes may be refused there." };
  if (memories.length > 0)
    return { head: `Memory full on ${list(memories)}`, effect: "Writes may be refused there." };
  return null;
}

/**
 * Judges a cluster by its leader, and by the voters that respond.
 * @type {(s:Scene, inLesson:boolean)=>Verdict}
 */
function quorumVerdict(s, inLesson) {
  if (s.nodes.length === 0) return { tone: "wait", head: "Waiting for the first event", rest: "" };
  if (s.unheard > silentMs) {
    return {
      tone: "wait",
      head: "No news from the cluster",
      rest: `The page has heard nothing for ${Math.round(s.unheard / 1000)}\u00a0s, and shows the last known state.`,
    };
  }
  const majority = Math.floor(s.voters.length / 2) + 1;
  const answer = s.voters.filter((id) => {
    const n = s.nodes.find((m) => m.id === id);
    return (
      n && (n.life === "up" ? reached(s, id) : n.life === "silent" && !!s.leader && reached(s, id))
    );
  });
  const silent = s.voters.filter(
    (id) =>
      !answer.includes(id) && (s.nodes.find((n) => n.id === id)?.life ?? "silent") === "silent",
  );
  if (
    silent.length > 0 &&
    (!s.leader || answer.length < majority) &&
    answer.length + silent.length >= majority
  ) {
    return {
      tone: "wait",
      head: `No news from ${names(silent)}`,
      rest: "The page cannot tell whether the cluster takes writes.",
    };
  }
  const spare = answer.length - majority;
  const count = `${answer.length} of ${s.voters.length} nodes respond`;
  if (s.leader && spare >= 0) {
    const head = `${name(s.leader.id)} leads term ${s.leader.state.term}`;
    const alone = s.voters.length === 1;
    const everyone = alone ? "The only node responds" : `All ${s.voters.length} nodes respond`;
    const all = answer.length === s.voters.length ? everyone : count;
    if (s.leader.state.lacksAvailability && !inLesson) {
      return {
        tone: "warn",
        head,
        rest: `${all}. The leader has not reported which would help a write, so stop no node yet.`,
      };
    }
    const unavailable = inLesson
      ? []
      : answer.filter((id) => s.leader?.state.unavailable?.includes(id));
    if (unavailable.length > 0) {
      const left = spare - unavailable.length;
      const outlook =
        left < 0
          ? "Writes may have to wait."
          : left === 0
            ? "One more failure stops writes."
            : formatTolerance(left, true);
      return {
        tone: "warn",
        head,
        rest: `${all}, but ${names(unavailable)} cannot acknowledge writes now. ${outlook}`,
      };
    }
    if (spare === 0) {
      const rest = alone
        ? "It is the only node, so the data is not replicated."
        : `${count}. One more failure stops writes.`;
      return { tone: "warn", head, rest };
    }
    return {
      tone: all === count ? "warn" : "good",
      head,
      rest: `${all}. ${formatTolerance(spare, all === count)}`,
    };
  }
  if (s.leader) {
    return {
      tone: "bad",
      head: "No writes: the leader has no majority",
      rest: `${name(s.leader.id)} leads term ${s.leader.state.term}, but only ${count}; ${majority} are needed.`,
    };
  }
  const stand = s.nodes.filter((n) => n.life === "up" && /candidate/.test(n.state.role || ""));
  if (answer.length < majority) return tooFewNodes(answer.length, s.voters.length, majority);
  if (largestSide(s, [...answer, ...silent]) < majority)
    return noMajorityConnected(answer.length, s.voters.length, majority);
  if (stand.length) {
    const verb = stand.length === 1 ? "is" : "are";
    return {
      tone: "wait",
      head: "Election in progress",
      rest: `${names(stand.map((n) => n.id))} ${verb} requesting votes.`,
    };
  }
  return {
    tone: "wait",
    head: "No leader yet",
    rest: "The first node whose election timer expires starts an election.",
  };
}

/**
 * Returns the most votes that any of some voters could get over the links that no fault has cut.
 * @type {(s:Scene, voters:number[])=>number}
 */
function largestSide(s, voters) {
  const cut = disturbed(s).filter(([, , isCut]) => isCut);
  /** @type {(a:number, b:number)=>boolean} */
  const linked = (a, b) =>
    !cut.some(([from, to]) => (from === a && to === b) || (from === b && to === a));
  return Math.max(...voters.map((a) => voters.filter((b) => linked(a, b)).length));
}

/**
 * Whether the leader can hear a node, and did so lately, as far as it says so.
 * @param {Scene} s
 * @param {number} id
 */
function reached(s, id) {
  if (!s.leader || s.leader.id === id) return true;
  const leader = s.leader.id;
  if (disturbed(s).some(([from, to, cut]) => cut && from === id && to === leader)) return false;
  const peer = s.leader.state.peers?.find((p) => p.id === id);
  return !peer || peer.quiet_ms === undefined || peer.quiet_ms < 1000;
}
