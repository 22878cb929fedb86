// The lesson for a reader who has never heard of Raft. It builds up from one node, so it always runs on the model.
import { name } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */

const trio = [1, 2, 3];

/** @param {Run} l */
export const modelOf = (l) => /** @type {import("./modelcalls.js").Modelled} */ (l.source);

/** Pushes a value, and stores its index. @type {(l:Run, value:string)=>Promise<void>} */
async function push(l, value) {
  l.watch();
  l.memory.index = await l.indexOf(l.push(value));
}

/** Shows the unchanged picture for a moment, so that the reader sees the change that follows. @param {Run} l */
export function leadIn(l) {
  l.watch();
  l.source.edge(60);
}

/** @param {Run} l */
function killLeader(l) {
  const [leader, ...followers] = l.order;
  Object.assign(l.memory, { leader, followers });
  leadIn(l);
  return l.fault({ node: leader, do: "kill" });
}

/** @type {import("./lessonrun.js").Lesson} */
export const first = {
  id: "first",
  title: "What Raft is for",
  nodes: 1,
  model: true,
  uses: [],
  about: "Start here: several computers keep the same data, although one of them fails.",
  label: (_, e) => (e.text || "").replace(" drystone-lesson", ""),
  steps: [
    {
      button: "Push “apple”",
      introduces: ["stack"],
      client: true,
      say: "This circle is a computer, called a node, and beside it is its data: a stack of values.",
      run: (l) => {
        l.memory.start ??= l.now;
        if (l.preparing) modelOf(l).fork(l.memory.start); // back to one node
        return push(l, "apple");
      },
      claims: () => ({
        text: "A client, a program that uses the node, has pushed “apple” onto the stack.",
        leader: 1,
        replied: true,
        nodes: [{ ids: [1], top: ["apple"] }],
      }),
    },
    {
      button: "Switch the node off",
      say: "Sooner or later, every computer fails.",
      run: killLeader,
      claims: () => ({
        text: "While the only node is down, nobody can read or change the stack.",
        leader: 0,
        down: [1],
      }),
    },
    {
      button: "Use three nodes",
      say: "So we use three nodes, and give each a copy of the stack.",
      run: async (l) => {
        leadIn(l);
        modelOf(l).copyServer(1, trio);
      },
      claims: () => ({
        text: "Raft keeps the copies equal: it has all nodes make the same changes in the same order.",
        leader: 0,
        nodes: [{ ids: trio, top: ["apple"] }],
      }),
    },
    {
      button: "Hold an election",
      introduces: ["leader"],
      say: "One node must choose that order, so n1 asks the others for their votes.",
      run: (l) => {
        leadIn(l);
        return l.elect(1);
      },
      claims: (_, { leader }) =>
        leader && {
          text: "They agree: n1 is now the leader, and the others are its followers.",
          leader: 1,
          nodes: [
            { ids: trio, follows: 1 },
            { ids: [2, 3], commit: leader.state.last },
          ],
        },
    },
    {
      button: "Push “pear”",
      introduces: ["log"],
      client: true,
      say: "Each node keeps a log, a list of changes in order, and the leader writes a new change there first.",
      run: (l) => push(l, "pear"),
      claims: ({ memory: { index } }) => ({
        text: "“pear” is now an entry in the leader's log, but it is not on any stack yet.",
        leader: 1,
        nodes: [
          { ids: [1], entry: { index, committed: false } },
          { ids: trio, top: ["apple"] },
        ],
      }),
    },
    {
      button: "Copy the entry",
      introduces: ["majority"],
      client: true,
      say: "The leader sends the entry to its followers, and waits until a majority has it: two of the three nodes.",
      claims: ({ memory: { index } }) => ({
        text: "Now the entry is committed (filled), which means final, and the leader puts “pear” on its stack.",
        leader: 1,
        replied: true,
        nodes: [{ ids: [1], entry: { index, committed: true }, top: ["pear", "apple"] }],
      }),
    },
    {
      button: "Tell the followers",
      say: "The leader tells its followers that the entry is committed.",
      claims: ({ memory: { index } }) => ({
        text: "They push “pear” too, and all three stacks are equal.",
        leader: 1,
        nodes: [{ ids: trio, entry: { index, committed: true }, top: ["pear", "apple"] }],
      }),
    },
    {
      button: "Switch the leader off",
      say: "When the followers stop hearing from their leader, they hold a new election.",
      run: killLeader,
      claims: ({ memory: m }, { leader }) =>
        leader && {
          text: `${name(leader.id)} is the new leader, and this time the stack is still available.`,
          leader: leader.id,
          down: [m.leader],
          nodes: [
            {
              ids: m.followers,
              follows: leader.id,
              top: ["pear", "apple"],
              commit: leader.state.last,
            },
          ],
        },
    },
    {
      button: "Push “plum”",
      client: true,
      say: "Two of three nodes are still a majority.",
      run: (l) => push(l, "plum"),
      claims: ({ memory: m }, { leader }) =>
        leader && {
          text: `So they have committed “plum” without ${name(m.leader)}.`,
          leader: leader.id,
          down: [m.leader],
          replied: true,
          nodes: [
            { ids: m.followers, entry: { index: m.index, committed: true }, top: ["plum", "pear"] },
          ],
        },
    },
    {
      button: "Switch n1 on again",
      say: "The failed node returns as a follower, and the leader sends it what it has missed.",
      run: (l) => {
        leadIn(l);
        return l.start(l.memory.leader);
      },
      claims: ({ memory: { index } }, { leader }) =>
        leader && {
          text: "A computer has failed, yet the work went on and nothing was lost: that is what Raft is for.",
          leader: leader.id,
          nodes: [
            {
              ids: trio,
              follows: leader.id,
              entry: { index, committed: true },
              top: ["plum", "pear"],
            },
          ],
        },
    },
  ],
};
