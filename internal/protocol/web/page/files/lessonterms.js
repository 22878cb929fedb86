// The lesson on heartbeats, election timers and terms (§5.1, §5.2). It pauses in the middle of an
// election, so it always runs on the model.
import { leadIn, modelOf } from "./lessonfirst.js";
import { name } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */

const showMs = 400; // of a cluster in which nothing but heartbeats happens

/** @type {(l:Run, text:string)=>import("./claims.js").Claims} */
const steady = ({ memory: { leader, followers, term } }, text) => ({
  text,
  leader,
  nodes: [{ ids: [leader, ...followers], follows: leader, term }],
});

/** Kills the leader, and sets the timers so far apart that no vote is split. @param {Run} l */
async function killLeader(l) {
  const {
    leader,
    followers: [early, late],
  } = l.memory;
  Object.assign(l.memory, { early, late });
  leadIn(l);
  await l.fault({ node: leader, do: "kill" });
  l.source.edge(20); // its last heartbeats arrive
  modelOf(l).setElectionTimeout(early, 320);
  modelOf(l).setElectionTimeout(late, 560);
}

/** @type {import("./lessonrun.js").Lesson} */
export const terms = {
  id: "terms",
  title: "Terms and timers",
  nodes: 3,
  model: true,
  uses: ["leader"],
  about: "How followers notice that their leader is gone, and how a node knows that it is behind.",
  steps: [
    {
      button: "Watch the leader",
      introduces: ["heartbeat"],
      say: "Many times a second, the leader sends its followers a small message: a heartbeat.",
      run: async (l) => {
        await l.begin();
        l.watch();
      },
      claims: (l, { at }) =>
        at > l.began + showMs &&
        steady(l, `The waves around ${name(l.memory.leader)} stand for its heartbeats.`),
    },
    {
      button: "Show the timers",
      introduces: ["timer"],
      say: "Each follower has an election timer, drawn as a dark arc that shrinks.",
      claims: (l, { at }) =>
        at > l.began + showMs &&
        steady(
          l,
          "Every heartbeat resets the timer, so it does not run out while the leader works.",
        ),
    },
    {
      button: "Show the terms",
      introduces: ["term"],
      say: "Elections are numbered, and the time from one election to the next is called a term.",
      claims: (l) =>
        steady(l, `All nodes are in term ${l.memory.term}, and each term has a colour.`),
    },
    {
      button: "Switch the leader off",
      run: killLeader,
      say: "Without heartbeats, nothing resets the timers.",
      claims: ({ memory: m }, { nodes }) =>
        nodes.some((n) => n.timer > 0.7) && {
          text: `Each timer is set to a random time, and ${name(m.early)} has the least time left.`,
          leader: 0,
          down: [m.leader],
          nodes: [{ ids: m.followers, follows: m.leader, term: m.term }],
        },
    },
    {
      button: "Let the timer run out",
      introduces: ["candidate"],
      say: "A follower whose timer runs out begins the next term, as a candidate for leader.",
      claims: ({ memory: { leader, early, late, term } }) => ({
        text: `${name(early)} is a candidate in term ${term + 1}, and has voted for itself (+).`,
        leader: 0,
        down: [leader],
        nodes: [
          { ids: [early], role: "candidate", term: term + 1, votes: [early] },
          { ids: [late], follows: leader, term },
        ],
      }),
    },
    {
      button: "Ask for votes",
      say: "The other follower joins the new term, and votes for the first candidate that asks.",
      claims: ({ memory: { leader, followers, early, term } }) => ({
        text: `Two of three votes are a majority, so ${name(early)} leads term ${term + 1}.`,
        leader: early,
        down: [leader],
        nodes: [{ ids: followers, follows: early, term: term + 1 }],
      }),
    },
    {
      button: "Switch the old leader on",
      say: "The old leader has missed the election.",
      run: (l) => {
        leadIn(l);
        return l.start(l.memory.leader);
      },
      claims: ({ memory: { leader, early, term } }) => ({
        text: `${name(leader)} is still in term ${term}, and does not know who leads.`,
        leader: early,
        nodes: [{ ids: [leader], follows: 0, term }],
      }),
    },
    {
      button: "Send it a heartbeat",
      say: "Every message carries its sender's term, and a node that sees a higher term adopts it.",
      claims: ({ memory: { leader, followers, early, term } }) => ({
        text: `So ${name(leader)} has noticed that it was behind, and follows ${name(early)}.`,
        leader: early,
        nodes: [{ ids: [leader, ...followers], follows: early, term: term + 1 }],
      }),
    },
  ],
};
