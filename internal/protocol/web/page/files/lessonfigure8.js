// The lesson on Figure 8 of the paper (§5.4.2). `leader` is its S1, `second` its S2, and `rival` its S5.
import { endpoints } from "./api.js";
import { links, lose } from "./lessonactor.js";
import { labelPush } from "./lessonreplication.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */

/** Kills the leader, and has another node elected. No third one can campaign until that fault is healed. @type {(l:Run, from:number, to:number)=>Promise<void>} */
async function replaceLeader(l, from, to) {
  const others = [l.memory.second, ...l.memory.rest];
  await l.fault(...lose(l.campaign, others, [to, ...others]));
  l.watch();
  await l.fault({ node: from, do: "kill" });
  await l.within(() => false, 30); // its last messages must not reach the node that starts
  if (l.node(to)?.life !== "up") await l.start(to);
  await l.elect(to);
}

/** Whether a node has followed a leader long enough to reply to it. @type {(s:import("./events.js").Event|undefined, leader:number)=>boolean} */
const hasReplied = (s, leader) => s?.leader === leader && s.at - (s.since || 0) > 150;

/** A page that cannot call the leader pushes through its own node, which survives and retries. @param {Run} l */
const retries = (l) => (l.real && !endpoints.members.has(l.memory.leader)
  ? ` “Its retry” is a new entry: ${name(l.self)} took the request, and sends it to each new leader.` : "");

/** @type {import("./lessonrun.js").Lesson} */
export const figure8 = {
  id: "figure8", title: "The trap of Figure 8", nodes: 5, data: true, label: labelPush,
  about: "An entry is stored on a majority, and can still be overwritten.",
  steps: [
    {
      say: "This is Raft's subtlest rule, from Figure 8 of the paper. The leader gets a push, and replicates its entry to only one follower. Its AppendEntries to the other nodes are lost (~).",
      watch: "Two logs have one more entry than the others: “the push”.", button: "Push a value",
      run: async (l) => {
        const { leader, followers: [second, rival, ...rest] } = await l.begin();
        Object.assign(l.memory, { second, rival, rest: rest.sort() });
        await l.withholdNextEntry([rival, ...rest]);
        const began = l.now;
        l.push("x".repeat(1 << 20), "2s", leader); // so large that it travels alone
        await l.appended([leader], l.real ? "KiB" : "bytes");
        l.watch(began);
      },
      claims: ({ memory: { leader, second, rival, rest, index, term } }) => ({
        text: `Only ${names([leader, second])} have the push: entry ${index}, from term ${term}. It is not committed.`, leader,
        nodes: [{ ids: [leader, second], last: index, entry: { index, term, committed: false } }, { ids: [second], match: index }, { ids: [rival, ...rest], last: index - 1 }],
      }),
    },
    {
      say: ({ memory: { leader, rival, rest } }) => `${name(leader)} crashes. ${name(rival)} is elected with the votes of ${names(rest)}, which lack the push too. It appends an entry of its own term at the same index, but its AppendEntries are lost (~).`,
      watch: (l) => `The lesson chooses the winner of each election: it drops the other nodes' requests for votes.${retries(l)}`, button: "Kill the leader",
      run: async (l) => {
        const { leader, rival, followers } = l.memory;
        await l.fault(...lose("AppendEntries", [rival], followers));
        await replaceLeader(l, leader, rival);
        await l.heal((f) => f.type === l.campaign);
        l.memory.rivalTerm = l.entry(rival, l.memory.index)?.term;
      },
      claims: ({ memory: { leader, second, rival, rest, index, term, rivalTerm } }) => rivalTerm > term && {
        text: `${name(rival)} alone has a different entry ${index}, from term ${rivalTerm}.`, leader: rival, down: [leader],
        nodes: [
          { ids: [rival], entry: { index, term: rivalTerm, committed: false } },
          { ids: [second], follows: rival, entry: { index, term, committed: false } }, { ids: rest, follows: rival, last: index - 1 },
        ],
      },
    },
    {
      say: ({ memory: { leader, rival } }) => `${name(rival)} crashes. ${name(leader)} restarts, is elected again, and resumes replicating the push. Now a majority stores it, as matchIndex (●) shows. But ${name(leader)} does not commit it, because it is from an earlier term.`,
      watch: (l) => `The push is still an outline. Committing the next entry, from the current term, would commit both. But that entry is lost (~) on its way to ${names(l.memory.rest)}.${retries(l)}`,
      button: "Bring back the first leader",
      run: async (l) => {
        const { leader, rival, rest, index, term } = l.memory;
        // The links must break between the push and the next entry, however slow the page is. So real followers
        // hold their replies, and release those so far whenever one of their faults is healed.
        await l.fault(...links(rest, [leader], { type: "AppendReply", delay_ms: l.real ? 60_000 : 100 }));
        await replaceLeader(l, rival, leader);
        await l.until(() => !l.real || rest.every((/** @type {number} */ id) => hasReplied(l.node(id)?.state, leader)));
        await l.heal((f) => f.type === l.campaign && f.link[1] === leader); // the leader learns that they lack the push
        await l.until(() => rest.every((/** @type {number} */ id) => l.entry(id, index)?.term === term));
        await l.fault(...lose("AppendEntries", [leader], rest));
        await l.heal((f) => f.type !== "AppendEntries");
      },
      claims: ({ memory: { leader, second, rival, rest, index, term } }) => ({
        text: `All nodes but ${name(rival)} have entry ${index} from term ${term}, yet it is not committed.`, leader, down: [rival],
        nodes: [{ ids: [leader, second, ...rest], follows: leader, entry: { index, term, committed: false } }, { ids: rest, last: index, match: index }],
      }),
    },
    {
      say: ({ memory: { leader, rival, rest } }) => `${name(leader)} crashes again, and ${name(rival)} restarts. Its last entry has a later term than the push, so ${names(rest)} vote for it. As leader, it overwrites the push. Had ${name(leader)} acknowledged the push, an acknowledged write would now be lost.`,
      watch: (l) => `That is why a leader commits by counting replicas only for entries of its own term (§5.4.2). Once a majority has such an entry, no node without it can be elected, so all earlier entries are safe too.${retries(l)}`,
      button: "Bring back the second leader", run: (l) => replaceLeader(l, l.memory.leader, l.memory.rival).then(() => l.heal()),
      claims: ({ memory: { leader, followers, rival, index, term, rivalTerm } }) => ({
        text: `Entry ${index} from term ${term} was on a majority, and is now gone from every running node.`, leader: rival, down: [leader],
        nodes: [{ ids: followers, follows: rival, entry: { index, term: rivalTerm, committed: true } }],
      }),
    },
  ],
};
