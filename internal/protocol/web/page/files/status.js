// The cluster as /v1/status reports it, for a token whose role may not read /v1/events.
import { html } from "./html.js";
import { number } from "./text.js";
import { name } from "./verdict.js";

/** @type {(status:any, member:any)=>string} */
function roleOf(status, member) {
  if (member.id === status.node_id) return status.role;
  return member.id === status.leader_id ? "leader" : member.voter ? "follower" : "learner";
}

/** @type {(status:any, member:any)=>boolean} */
const responds = (status, member) => member.id === status.node_id || !!member.responding;

/** Whether a member's silence means nothing, because the answering node takes no part in the cluster. @type {(status:any, member:any)=>boolean} */
const isUnknown = (status, member) =>
  !responds(status, member) &&
  ["bootstrapping", "quarantined", "needs_upgrade"].includes(status.health);

/**
 * Converts a status to one event for each member, so that the ring can show the cluster.
 * @param {any} status
 * @param {number} at
 * @param {any[]} [listed] the members as the leader lists them, with their availability
 * @returns {import("./events.js").Event[]}
 */
export function eventsOf(status, at, listed = []) {
  const ids = (/** @type {boolean} */ voter) =>
    status.members
      .filter((/** @type {any} */ m) => m.voter === voter)
      .map((/** @type {any} */ m) => m.id);
  const members = { voters: ids(true), learners: ids(false) };
  const rowOf = (/** @type {number} */ id) => listed.find((m) => m.id === id);
  const availability = members.voters.every((/** @type {number} */ id) => rowOf(id)?.availability)
    ? {
        unavailable: members.voters.filter(
          (/** @type {number} */ id) => rowOf(id).availability !== "available",
        ),
      }
    : { lacksAvailability: true };
  // Followers send nothing to each other, so only the leader notices that one of them hangs.
  const hangs = (/** @type {number} */ id) =>
    id !== status.node_id && rowOf(id)?.availability === "silent" && !rowOf(id).responding;
  return status.members.map((/** @type {any} */ m) => ({
    at,
    kind: "node",
    node: m.id,
    polled: true,
    up: responds(status, m) && !hangs(m.id),
    role: roleOf(status, m),
    term: status.term,
    leader: status.leader_id,
    members,
    ...(m.id === status.leader_id && availability),
    ...(m.id === status.node_id && { health: status.health, reason: status.reason }),
    ...(isUnknown(status, m) && { health: "unknown" }),
  }));
}

/** The table that takes the place of the logs. @param {{status:any}} p */
export function Members({ status }) {
  if (!status) return null;
  return html`<table class="fields roster">
    <caption><span>Members</span><small>as ${name(status.node_id)} sees them. Messages and logs need a token with the role admin.</small></caption>
    <thead><tr><th>node</th><th>role</th><th>responds</th><th>lag (entries)</th><th>address</th></tr></thead>
    <tbody>${status.members.map(
      (
        /** @type {any} */ m,
      ) => html`<tr key=${m.id}><th>${name(m.id)}${m.name && html` <small>${m.name}</small>`}</th>
      <td>${m.non_voter ? "non-voter" : roleOf(status, m).replaceAll("_", " ")}</td><td>${responds(status, m) ? "yes" : isUnknown(status, m) ? "unknown" : "no"}</td>
      <td>${m.lag === null ? "–" : number(m.lag)}</td><td>${m.http}</td></tr>`,
    )}</tbody>
  </table>`;
}
