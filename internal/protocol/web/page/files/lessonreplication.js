// The lesson on replicating the log (§5.3).
import { name } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */
/** @typedef {import("./scene.js").Scene} Scene */

/**
 * Claims that all nodes but the paused one have committed the last push.
 * @type {(l:Run, s:Scene, text:string)=>import("./claims.js").Claims|null}
 */
const committedWithout = ({ memory: { index, late, last } }, { leader, voters }, text) =>
  leader && {
    text,
    leader: leader.id,
    paused: [late],
    replied: true,
    nodes: [
      { ids: [late], last },
      { ids: voters.filter((id) => id !== late), entry: { index, committed: true } },
    ],
  };

/** @type {import("./lessonrun.js").Lesson} */
export const replication = {
  id: "replication",
  title: "Log replication",
  nodes: 3,
  data: true,
  about: "The leader copies each new entry to a majority, and then commits it.",
  uses: ["leader", "log", "majority", "stack", "term", "pre-vote", "no-op"],
  steps: [
    {
      button: "Push “apple”",
      introduces: ["index"],
      client: true,
      say: "An entry has the same position in every log: its index, shown above the column.",
      run: async (l) => {
        await l.begin(true);
        await l.clearStack();
        l.watch();
        l.memory.index = await l.indexOf(l.push("apple"));
      },
      claims: ({ memory: { index } }, { leader, voters }) =>
        leader && {
          text: `“apple” is entry ${index}, and was committed as soon as a majority had it on disk.`,
          leader: leader.id,
          replied: true,
          nodes: [{ ids: voters, entry: { index, committed: true } }],
        },
    },
    {
      button: "Pause a follower",
      say: "A node can stall for a while, for example on an overloaded machine.",
      run: async (l) => {
        const late = l.order[1];
        l.watch();
        await l.fault({ node: late, do: "pause" });
        await l.until(() => l.node(late)?.life === "paused");
        Object.assign(l.memory, { late, last: l.node(late)?.state.last });
      },
      claims: ({ memory: { late } }, { leader }) =>
        leader && {
          text: `${name(late)} does not respond, but the other nodes are still a majority.`,
          leader: leader.id,
          paused: [late],
        },
    },
    {
      button: "Push two values",
      client: true,
      say: "The leader waits only for a majority, and never for a particular node.",
      run: async (l) => {
        l.watch();
        for (const value of ["pear", "plum"]) l.memory.index = await l.indexOf(l.push(value));
      },
      claims: (l, s) =>
        committedWithout(l, s, `“pear” and “plum” are committed without ${name(l.memory.late)}.`),
    },
    {
      button: "Ask the leader",
      introduces: ["matchIndex"],
      say: "The leader stores the last index that each follower has confirmed: its matchIndex (●).",
      claims: (l, s) => {
        const { late } = l.memory;
        const match = s.leader?.state.peers?.find((p) => p.id === late)?.match;
        const claims = committedWithout(
          l,
          s,
          `For ${name(late)} that is still ${match}, so the leader must send all later entries.`,
        );
        claims?.nodes?.push({ ids: [late], match });
        return !!match && claims;
      },
    },
    {
      button: "Resume the follower",
      say: "The leader keeps retrying until the follower has confirmed every entry.",
      run: (l) => {
        l.watch();
        return l.fault({ node: l.memory.late, do: "resume" });
      },
      claims: ({ memory: { late } }, { leader }) =>
        leader && {
          text: `${name(late)} has caught up.`,
          leader: leader.id,
          nodes: [
            {
              ids: [late],
              follows: leader.id,
              match: leader.state.last,
              entry: { index: leader.state.last || 0, committed: true },
            },
          ],
        },
    },
  ],
};
