// The verdict on a live cluster at the present moment. Its scene shows only what the node in use
// reports, so while that node has no leader, the verdict rests on the other members (survey.js).
import { Recording } from "./recording.js";
import { sceneAt } from "./scene.js";
import { eventsOf } from "./status.js";
import { majorityOf, reachesMajority } from "./survey.js";
import { name, noMajorityConnected, tooFewNodes, verdict } from "./verdict.js";

/** @typedef {import("./verdict.js").Verdict} Verdict */

/** Returns the verdict on the cluster as one node reports it. @param {any} status */
function verdictOf(status) {
  const recording = new Recording("live");
  for (const event of eventsOf(status, 1, status.members)) recording.add(event);
  return verdict(sceneAt(recording, 1, 0));
}

/**
 * @param {import("./live.js").Live} source
 * @param {import("./scene.js").Scene} scene
 * @returns {Verdict}
 */
export function liveVerdict({ survey, status: own }, scene) {
  const local = verdict(scene);
  if (!survey.isNeeded || !own) return local;
  const { findings } = survey;
  if (findings?.leader) {
    const { leader } = findings;
    const cluster = verdictOf(leader);
    const isRunning = findings.statuses.some((s) => s.node_id === own.node_id);
    const member = leader.members.find((/** @type {any} */ m) => m.id === own.node_id);
    // After an election, the node in use may merely not have heard from the new leader yet.
    if (!isRunning || member?.responding) return cluster;
    const state = member ? "cut off" : "not a member";
    return {
      tone: "warn",
      head: `${name(own.node_id)} is ${state}, and ${name(leader.node_id)} leads`,
      rest: `This page uses ${name(own.node_id)}, where writes fail. ${cluster.rest}`,
      offersOthers: true,
    };
  }
  if (scene.leader && local.tone !== "bad") return local;
  if (findings?.statuses.length) {
    const connected = findings.statuses.find(reachesMajority);
    if (connected) return local.tone === "bad" ? verdictOf(connected) : local;
    const voters = own.members.filter((/** @type {any} */ m) => m.voter);
    const responding = voters.filter((/** @type {any} */ m) =>
      findings.statuses.some((s) => s.node_id === m.id),
    );
    const majority = majorityOf(own);
    if (responding.length >= majority)
      return noMajorityConnected(responding.length, voters.length, majority);
    // The members that nobody could ask may have a leader, if they are a majority.
    if (findings.isDirect || voters.length - responding.length < majority)
      return local.tone === "wait"
        ? local
        : tooFewNodes(responding.length, voters.length, majority);
  }
  if (local.tone !== "bad") return local;
  return {
    tone: findings ? "bad" : "wait",
    head: `${name(own.node_id)} reaches too few nodes`,
    rest: "Writes fail at this node. The page cannot tell whether the other nodes take writes.",
    offersOthers: true,
  };
}
