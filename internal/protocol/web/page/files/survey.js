// A node without a leader cannot tell whether it is cut off or the cluster is down. The page then
// asks the other members for their statuses: directly if they accept this page, and otherwise through
// its own node, whose HTTP requests may arrive although its Raft messages do not. A page whose node
// has a leader sends no such request.
import { call, endpoints } from "./api.js";
import { fetchGuarded } from "./guard.js";
import { authorization } from "./token.js";

const refreshMs = 1000; // between the end of one round of requests and the next
const timeoutMs = 2000; // for a member's status

/**
 * The result of one round of requests.
 * @typedef {Object} Findings
 * @property {any[]} statuses of the members that have responded, including the node in use
 * @property {any} leader the status of a leader that reaches a majority, or undefined
 * @property {string} leaderURL of that leader's page, or "" if the page cannot call it directly
 * @property {boolean} isDirect the page itself has tried to reach every member
 */

/** Returns the number of voters in a majority. @param {any} status */
export const majorityOf = (status) =>
  Math.floor(status.members.filter((/** @type {any} */ m) => m.voter).length / 2) + 1;

/** Reports whether a node reaches a majority of the voters, including itself. @param {any} status */
export const reachesMajority = (status) =>
  status.members.filter((/** @type {any} */ m) => m.voter && m.responding).length >=
  majorityOf(status);

/** Returns the status of the newest leader that reaches a majority. @param {any[]} statuses */
const leaderOf = (statuses) =>
  statuses
    .filter((s) => s.role === "leader" && reachesMajority(s))
    .sort((a, b) => b.term - a.term)[0];

/** Returns a member's status, or null. @param {string} base the URL of its page */
async function fetchStatus(base) {
  try {
    const reply = await fetchGuarded(base, new URL("v1/status", base), {
      cache: "no-store",
      signal: AbortSignal.timeout(timeoutMs),
      headers: { ...authorization() },
    });
    return reply.ok ? await reply.json() : null;
  } catch {
    return null;
  }
}

/** Returns the statuses that the node in use collects, or none. @returns {Promise<any[]>} */
async function fetchThroughNode() {
  const reply = await call("GET", "v1/status/members", undefined, { "Drystone-Timeout": "3s" });
  if (reply.status !== 200) return [];
  return reply.body.members.flatMap((/** @type {any} */ m) => m.status || []);
}

/**
 * Asks all members once.
 * @param {any} own the status of the node in use
 * @returns {Promise<Findings>}
 */
async function askMembers(own) {
  const { members } = endpoints;
  // Another cluster may have taken a member's address.
  const isMember = (/** @type {any} */ s) => s?.cluster_id === own.cluster_id;
  const direct = (await Promise.all([...members.values()].map(fetchStatus))).filter(isMember);
  const isSettled = leaderOf(direct) || direct.length >= own.members.length;
  const relayed = isSettled ? [] : (await fetchThroughNode()).filter(isMember);
  const statuses = [...new Map([...relayed, ...direct].map((s) => [s.node_id, s])).values()];
  const leader = leaderOf(statuses);
  return {
    statuses,
    leader,
    leaderURL: (direct.includes(leader) && members.get(leader.node_id)) || "",
    isDirect: members.size > 0,
  };
}

export class Survey {
  /** @param {()=>void} changed is called when there are new findings */
  constructor(changed) {
    this.changed = changed;
    /** The node in use has no leader. */
    this.isNeeded = false;
    /** @type {Findings|null} */
    this.findings = null;
    /** The requests that are under way. @type {Promise<void>|null} */
    this.round = null;
    this.dueAt = 0;
  }

  /**
   * Starts a round of requests if one is needed and due, or drops the findings if none is needed.
   * @param {any} own the last status of the node in use
   * @param {boolean} isNeeded
   * @returns {Promise<void>|null} the round that is under way
   */
  update(own, isNeeded) {
    this.isNeeded = isNeeded;
    if (!isNeeded) {
      this.findings = null;
      this.round = null;
      this.dueAt = 0;
    } else if (!this.round && performance.now() >= this.dueAt && !document.hidden) {
      const round = askMembers(own).then((findings) => {
        if (this.round !== round) return;
        this.findings = findings;
        this.round = null;
        this.dueAt = performance.now() + refreshMs;
        this.changed();
      });
      this.round = round;
    }
    return this.round;
  }
}
