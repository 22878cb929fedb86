// The lessons on elections (§5.2).
import { links, lose } from "./lessonactor.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Lesson} Lesson */

/** The followers of the killed leader agree on a new one. @type {import("./lessonrun.js").Step["claims"]} */
const recovered = ({ memory: m }, { leader }) => leader && {
  text: `${name(leader.id)} is the leader of term ${leader.state.term}. The cluster recovered without an operator.`,
  leader: leader.id, down: [m.leader],
  nodes: [{ ids: m.followers, follows: leader.id, term: leader.state.term, entry: { index: leader.state.last || 0, term: leader.state.term, committed: true } }],
};

/** @type {Lesson} */
export const election = {
  id: "election", title: "Leader election", nodes: 3,
  about: "The leader crashes, and the followers elect a new one.",
  steps: [
    {
      say: "Each node keeps a copy of the same log. One node, the leader (★), decides the order of its entries. The waves around it stand for its heartbeats, which tell the followers that it is alive.\nRaft divides time into numbered terms. Each term begins with an election and has at most one leader. A node's colour shows its term.",
      watch: "The arc around each follower is its election timer. Every heartbeat resets it.", button: "I see the heartbeats",
      run: async (l) => { await l.begin(); l.watch(); },
      claims: ({ memory: { leader, followers, term } }) => ({
        text: `${name(leader)} leads term ${term}, and all other nodes follow it.`, leader, nodes: [{ ids: followers, follows: leader, term }],
      }),
    },
    {
      say: (l) => `Now the leader is killed. Its heartbeats stop, and the followers' election timers run out.\nThe first follower to time out ${l.real ? "holds a pre-vote: it asks whether the others would vote for it, so that a node which cannot win disturbs nobody. Then it " : ""}becomes a candidate and sends RequestVote (?). A candidate that gets votes (+) from a majority becomes the leader, and appends an empty entry, a no-op.`,
      watch: "Each node votes at most once per term, and only for a candidate whose log is at least as up to date as its own. A majority is more than half of all nodes, running or not. So no term can have two leaders.", button: "Kill the leader",
      run: async (l) => {
        const { leader } = await l.begin();
        l.watch();
        await l.fault({ node: leader, do: "kill" });
      },
      claims: recovered,
    },
    {
      say: "The old leader restarts as a follower. It keeps its old term until a message shows it the newer one. Then it gets the entries that it has missed.",
      button: "Restart it", run: (l) => (l.watch(), l.start(l.memory.leader)),
      claims: ({ memory: m }, { leader }) => leader && {
        text: `${name(m.leader)} follows ${name(leader.id)} in term ${leader.state.term}.`, leader: leader.id,
        nodes: [{ ids: [m.leader], role: "follower", follows: leader.id, term: leader.state.term, entry: { index: leader.state.last || 0, committed: true } }],
      },
    },
  ],
};

/** @type {Lesson} */
export const splitVote = {
  id: "split-vote", title: "A split vote", nodes: 3,
  about: "Two candidates campaign at once, and neither wins.",
  steps: [
    {
      say: (l) => `The leader crashes, and two followers time out together. Each becomes a candidate and votes for itself. The other nodes vote for the first candidate that asks, so neither gets a majority.\nThat is rare, so this lesson forces it by breaking links (~). Each candidate's RequestVote reaches only its own half of the nodes, and no other node can campaign.${l.real ? " Replies to pre-votes are delayed, so that neither candidate is ahead." : ""}`,
      watch: "Beside each candidate is its tally, with a + for each vote.", button: "Kill the leader, and split the vote",
      run: async (l) => {
        const { leader, followers } = await l.begin();
        const middle = followers.length >> 1;
        const [left, right] = (l.memory.halves = [followers.slice(0, middle), followers.slice(middle)]);
        const candidates = [left[0], right[0]];
        await l.fault(
          ...lose("RequestVote", [left[0]], right), ...lose("RequestVote", [right[0]], left),
          ...lose(l.campaign, [...left.slice(1), ...right.slice(1)], followers),
          ...l.real ? links(followers, candidates, { type: "PreVoteReply", delay_ms: 300 }) : [],
        );
        l.watch();
        await l.fault({ node: leader, do: "kill" });
        await l.fire(candidates);
      },
      claims: ({ memory: { leader, halves: [left, right] } }, { nodes, voters }) => {
        const term = nodes.find((n) => n.id === left[0])?.state.term;
        const tally = (/** @type {number[]} */ half) => `${name(half[0])} has its own vote${half.length > 1 ? ` and that of ${names(half.slice(1))}` : ""}`;
        return {
          text: `In term ${term}, ${tally(left)}. ${tally(right)}. A leader needs ${(voters.length >> 1) + 1} votes.`, leader: 0, down: [leader],
          nodes: [left, right].map((half) => ({ ids: [half[0]], role: "candidate", term, votes: half })),
        };
      },
    },
    {
      say: (l) => `The links heal, and an election in a new term follows. Election timeouts are random, so one node usually asks before the others, and wins.${l.real ? "\nThe real nodes have kept trying while you were reading, so the term may jump." : ""}`,
      button: "Heal the links", run: (l) => (l.watch(), l.heal()), claims: recovered,
    },
  ],
};
