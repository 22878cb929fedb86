// The lessons on elections (§5.2, §5.4.1).
import { links, lose } from "./lessonactor.js";
import { plural } from "./text.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Lesson} Lesson */
/** @typedef {import("./lessonrun.js").Run} Run */
/** @typedef {import("./scene.js").Node} Node */

/** Returns the index of a leader's no-op, or else of its last entry. @param {Node} leader */
const noopIndex = ({ state: { log, term, last } }) =>
  log?.find((e) => e.kind === "noop" && e.term === term)?.index || last || 0;

/**
 * Claims that the killed leader's followers follow a new one, and have committed its no-op.
 * @type {(l:Run, leader:Node, text:string)=>import("./claims.js").Claims}
 */
function recovered({ memory: m }, leader, text) {
  const { term } = leader.state;
  const entry = { index: noopIndex(leader), term, committed: true };
  const nodes = [{ ids: m.followers, follows: leader.id, term, entry }];
  return { text, leader: leader.id, down: [m.leader], nodes };
}

/** @type {Lesson} */
export const election = {
  id: "election",
  title: "Leader election",
  nodes: 3,
  about: "The leader crashes, and the followers elect a new one.",
  uses: ["leader", "heartbeat", "timer", "term", "candidate"],
  steps: [
    {
      button: "Find the leader",
      say: "Two leaders could order changes differently, so a term must never have more than one.",
      run: async (l) => {
        await l.begin();
        l.watch();
      },
      claims: ({ memory: { leader, followers, term } }) => ({
        text: `${name(leader)} leads term ${term}, and all other nodes follow it.`,
        leader,
        nodes: [{ ids: followers, follows: leader, term }],
      }),
    },
    {
      button: "Kill the leader",
      introduces: ["pre-vote"],
      say: ({ real }) =>
        real
          ? "A follower first checks in a pre-vote that it could win, and then asks for votes."
          : "The first follower whose timer runs out asks for votes.",
      run: async (l) => {
        const { leader } = await l.begin();
        l.watch();
        await l.fault({ node: leader, do: "kill" });
      },
      claims: ({ memory: m }, { leader }) =>
        leader && {
          text: `Each node votes once in a term, so only one candidate can win: here ${name(leader.id)}.`,
          leader: leader.id,
          down: [m.leader],
          nodes: [{ ids: m.followers, follows: leader.id, term: leader.state.term }],
        },
    },
    {
      button: "Show the logs",
      introduces: ["log", "majority", "no-op"],
      say: "A new leader first appends an empty entry to its log: a no-op, marked with its term.",
      claims: (l, { leader }) =>
        leader &&
        recovered(
          l,
          leader,
          `The no-op of term ${leader.state.term} is committed, so the cluster works again.`,
        ),
    },
    {
      button: "Compare the logs",
      say: "Of two logs, the more up to date ends with the later term or, if the terms are equal, is longer.",
      claims: (l, { leader, nodes }) => {
        const last = nodes.find((n) => n.id === l.memory.leader)?.state.last || 0;
        if (!leader || last >= noopIndex(leader)) return false;
        return recovered(
          l,
          leader,
          `The log of ${name(leader.id)} ends with term ${leader.state.term}, so it is more up to date than that of ${name(l.memory.leader)}.`,
        );
      },
    },
    {
      button: "See who can win",
      say: "A node votes only for a candidate whose log is at least as up to date as its own.",
      claims: (l, { leader, nodes }) => {
        const last = nodes.find((n) => n.id === l.memory.leader)?.state.last || 0;
        if (!leader || last >= noopIndex(leader)) return false;
        const claims = recovered(
          l,
          leader,
          `${name(l.memory.leader)} lacks a committed entry, so no majority would vote for it.`,
        );
        claims.nodes?.push({ ids: [l.memory.leader], last });
        return claims;
      },
    },
    {
      button: "Restart the old leader",
      say: "The old leader returns as a follower, and gets the entries that it has missed.",
      run: (l) => {
        l.watch();
        return l.start(l.memory.leader);
      },
      claims: ({ memory: m }, { leader }) =>
        leader && {
          text: `${name(m.leader)} follows ${name(leader.id)}, and could be elected again.`,
          leader: leader.id,
          nodes: [
            {
              ids: [m.leader],
              role: "follower",
              follows: leader.id,
              term: leader.state.term,
              entry: { index: leader.state.last || 0, committed: true },
            },
          ],
        },
    },
  ],
};

/**
 * Divides the followers into halves, in each of which only the first node can campaign. On real
 * nodes, replies to pre-votes are delayed, so that neither candidate is ahead.
 * @param {Run} l
 */
async function divideFollowers(l) {
  const { followers } = await l.begin();
  const middle = followers.length >> 1;
  const [left, right] = [followers.slice(0, middle), followers.slice(middle)];
  const candidates = [left[0], right[0]];
  Object.assign(l.memory, { halves: [left, right], candidates });
  l.watch();
  await l.fault(
    ...lose("RequestVote", [left[0]], right),
    ...lose("RequestVote", [right[0]], left),
    ...lose(l.campaign, [...left.slice(1), ...right.slice(1)], followers),
    ...(l.real ? links(followers, candidates, { type: "PreVoteReply", delay_ms: 300 }) : []),
  );
}

/** @type {Lesson} */
export const splitVote = {
  id: "split-vote",
  title: "A split vote",
  nodes: 3,
  about: "Two candidates campaign at once, and neither wins.",
  uses: ["leader", "heartbeat", "timer", "term", "candidate", "pre-vote"],
  steps: [
    {
      button: "Break some links",
      introduces: ["fault"],
      run: divideFollowers,
      say: "An election rarely ends in a tie, so this lesson forces one with faulty links (~).",
      claims: ({ memory: { leader, followers, term } }) => ({
        text: `These links lose requests for votes, which is harmless while ${name(leader)} leads.`,
        leader,
        nodes: [{ ids: followers, follows: leader, term }],
      }),
    },
    {
      button: "Kill the leader",
      introduces: ["loss"],
      say: "Two followers become candidates at once, and some of their requests are lost (✕).",
      run: async (l) => {
        l.watch();
        await l.fault({ node: l.memory.leader, do: "kill" });
        await l.fire(l.memory.candidates);
      },
      claims: ({ memory: { leader, halves, candidates } }, { nodes, voters }) => {
        const term = nodes.find((n) => n.id === candidates[0])?.state.term;
        const majority = plural((voters.length >> 1) + 1, "vote");
        return {
          text: `${names(candidates)} both lack the ${majority} needed, so term ${term} has no leader.`,
          leader: 0,
          down: [leader],
          nodes: halves.map((/** @type {number[]} */ half) => ({
            ids: [half[0]],
            role: "candidate",
            term,
            votes: half,
          })),
        };
      },
    },
    {
      button: "Heal the links",
      say: "Candidates try again in new terms, and their random timers usually let one ask first.",
      run: (l) => {
        l.watch();
        return l.heal();
      },
      claims: ({ memory: m }, { leader }) =>
        leader && {
          text: `${name(leader.id)} leads term ${leader.state.term}: a split vote only costs time.`,
          leader: leader.id,
          down: [m.leader],
          nodes: [{ ids: m.followers, follows: leader.id, term: leader.state.term }],
        },
    },
  ],
};
