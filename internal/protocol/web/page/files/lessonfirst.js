// The lesson for a reader who has never heard of Raft. It explains each word before it uses it.
import { name } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */

const eventDelayMs = 80; // the page gets a response this much sooner than its event

/** Pushes a value at the leader, and stores its index and when the client had its reply. @type {(l:Run, value:string)=>Promise<void>} */
async function push(l, value) {
  l.watch();
  l.memory.index = await l.indexOf(l.push(value, "10s", l.scene.leader?.id));
  l.memory.answered = l.now + (l.real ? eventDelayMs : 1);
}

/** @type {import("./lessonrun.js").Lesson} */
export const first = {
  id: "first", title: "What Raft is for", nodes: 3, data: true, basic: true,
  about: "Start here: several computers keep the same data, although one of them fails.",
  steps: [
    {
      say: "Data on one computer is out of reach when that computer fails. So we keep copies on several. Each circle is such a computer, a node, and together they are a cluster.\nCopies help only if they agree. Raft is a set of rules by which all nodes make the same changes in the same order. One node, the leader, chooses that order. The others follow it.",
      watch: "The leader has a star (★). Its time in office is called a term, and terms are numbered.", button: "Find the leader",
      run: async (l) => { await l.begin(); l.watch(); },
      claims: ({ memory: { leader, followers } }) => ({
        text: `${name(leader)} is the leader, and the other nodes are its followers.`, leader, nodes: [{ ids: followers, follows: leader }],
      }),
    },
    {
      say: "Our data will be a stack, a pile of values, named “lesson”. To push a value is to put it on top. The stack appears beside a node once that node has pushed a value. A program that uses the cluster, a client, now asks it to push “apple”.\nThe leader does not do that at once. It first writes the request at the end of its log, a numbered list of changes. Each change in the log is an entry.",
      watch: "The rows below the circles are the logs of the nodes. They already have some entries. The new one is only an outline.", button: "Push “apple”",
      run: (l) => push(l, "apple"),
      claims: ({ memory: { index } }, { leader }) => leader && {
        text: `The request is entry ${index} in the log of ${name(leader.id)}. No node has pushed the value yet, and the client waits.`,
        leader: leader.id, nodes: [{ ids: [leader.id], entry: { index, committed: false } }],
      },
    },
    {
      say: "The leader sends the entry (■) to its followers. Each stores it, and confirms that (+). Once a majority, more than half of the nodes, has stored the entry, it is committed: it will never be undone.\nOnly then does each node apply the entry, which means that it pushes the value onto its own stack. The client gets its reply.",
      watch: "A committed entry is filled with colour. Each node's stack stands beside it.", button: "Copy the entry",
      claims: ({ memory: { index, answered } }, { at, leader, voters }) => at > answered && leader && {
        text: "Every node has “apple” on top of its stack, and the client has its reply.",
        leader: leader.id, nodes: [{ ids: voters, entry: { index, committed: true }, top: ["apple"] }],
      },
    },
    {
      say: "Now the leader fails. The followers notice that its messages have stopped, and hold an election: one asks the others for their votes (?). With the votes of a majority, it is the leader of a new term.",
      watch: "The stacks of the other nodes stay as they are. The new leader begins with a no-op, an entry that changes nothing.", button: "Switch the leader off",
      run: async (l) => {
        const { leader } = await l.begin();
        l.watch();
        await l.fault({ node: leader, do: "kill" });
      },
      claims: ({ memory: m }, { leader }) => leader && {
        text: `${name(m.leader)} is off, ${name(leader.id)} is the new leader, and “apple” is still there.`, leader: leader.id, down: [m.leader],
        nodes: [{ ids: m.followers, follows: leader.id, top: ["apple"], entry: { index: leader.state.last || 0, committed: true } }],
      },
    },
    {
      say: "The nodes that still run are a majority, so they can commit entries without the failed one. The client pushes another value.",
      watch: "The log of the failed node does not grow.", button: "Push “pear”",
      run: (l) => push(l, "pear"),
      claims: ({ memory: m }, { at, leader }) => at > m.answered && leader && {
        text: `“pear” lies on “apple” on every node but ${name(m.leader)}.`, leader: leader.id, down: [m.leader],
        nodes: [{ ids: m.followers, entry: { index: m.index, committed: true }, top: ["pear", "apple"] }],
      },
    },
    {
      say: "The failed node starts again, as a follower. Its log is still on its disk, and the leader sends it the entries that it has missed. It applies them in the order of the log.\nThe same entries in the same order always give the same stack. A program with that property is called a state machine, and Raft can keep copies of any such program.",
      button: "Switch it on again", run: (l) => (l.watch(), l.start(l.memory.leader)),
      claims: ({ memory: { index } }, { leader, voters }) => leader && {
        text: "All stacks are equal again. A computer has failed, and the client has lost nothing: that is what Raft is for.",
        leader: leader.id, nodes: [{ ids: voters, follows: leader.id, entry: { index, committed: true }, top: ["pear", "apple"] }],
      },
    },
  ],
};
