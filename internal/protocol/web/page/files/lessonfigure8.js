// The lesson on Figure 8 of the paper (§5.4.2). `leader` is its S1, `second` its S2, and `rival` its S5.
import { links, lose } from "./lessonactor.js";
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

/**
 * Names the push and its copies. A page that cannot call the leader pushes through its own node,
 * which survives and retries.
 * @type {NonNullable<import("./lessonrun.js").Lesson["label"]>}
 */
function labelPush({ index, term, text }, e) {
  if (!text || !e.text?.includes(text) || e.index < index) return "";
  return e.index === index && e.term === term ? "the push" : "its retry";
}

/**
 * Claims that all nodes but the rival have the push.
 * @type {(l:Run, text:string)=>import("./claims.js").Claims}
 */
const onMajority = ({ memory: { leader, second, rival, rest, index, term } }, text) => ({
  text,
  leader,
  down: [rival],
  nodes: [
    { ids: [leader, second, ...rest], follows: leader, entry: { index, term, committed: false } },
    { ids: rest, last: index, match: index },
  ],
});

/** @type {import("./lessonrun.js").Lesson} */
export const figure8 = {
  id: "figure8",
  title: "The trap of Figure 8",
  nodes: 5,
  data: true,
  label: labelPush,
  about: "An entry is stored on a majority, and can still be overwritten.",
  uses: [
    "leader",
    "log",
    "majority",
    "term",
    "pre-vote",
    "no-op",
    "index",
    "matchIndex",
    "fault",
    "loss",
  ],
  steps: [
    {
      button: "Push a value",
      say: "The leader gets a push, and faulty links (~) let its entry reach only one follower.",
      run: async (l) => {
        const {
          leader,
          followers: [second, rival, ...rest],
        } = await l.begin();
        Object.assign(l.memory, { second, rival, rest: rest.sort() });
        await l.withholdNextEntry([rival, ...rest]);
        const began = l.now;
        // The value is so large that it travels alone, and so small that a real leader's probe carries it.
        l.push("x".repeat(l.real ? 384 << 10 : 1 << 20), "2s", leader);
        await l.appended([leader], l.real ? "KiB" : "bytes");
        l.watch(began);
      },
      claims: ({ memory: { leader, second, rival, rest, index, term } }) => ({
        text: `Only ${names([leader, second])} have entry ${index}, so it is not committed.`,
        leader,
        nodes: [
          { ids: [leader, second], last: index, entry: { index, term, committed: false } },
          { ids: [second], match: index },
          { ids: [rival, ...rest], last: index - 1 },
        ],
      }),
    },
    {
      button: "Kill the leader",
      say: "The leader crashes, and the three nodes that lack the push elect one of themselves.",
      run: async (l) => {
        const { leader, rival, followers } = l.memory;
        await l.fault(...lose("AppendEntries", [rival], followers));
        await replaceLeader(l, leader, rival);
        await l.heal((f) => f.type === l.campaign);
        l.memory.rivalTerm = l.entry(rival, l.memory.index)?.term;
      },
      claims: ({ memory: { leader, second, rival, rest, index, term, rivalTerm } }) =>
        rivalTerm > term && {
          text: `${name(rival)} appends its no-op as entry ${index}, but that reaches no other node.`,
          leader: rival,
          down: [leader],
          nodes: [
            { ids: [rival], entry: { index, term: rivalTerm, committed: false } },
            { ids: [second], follows: rival, entry: { index, term, committed: false } },
            { ids: rest, follows: rival, last: index - 1 },
          ],
        },
    },
    {
      button: "Bring back the first leader",
      say: "The second leader crashes too, and the first is elected again and copies the push.",
      run: async (l) => {
        const { leader, rival, rest, index, term } = l.memory;
        // The links must break between the push and the next entry, however slow the page is. So real followers
        // hold their replies, and release those so far whenever one of their faults is healed.
        await l.fault(
          ...links(rest, [leader], { type: "AppendReply", delay_ms: l.real ? 60_000 : 100 }),
        );
        await replaceLeader(l, rival, leader);
        await l.until(
          () =>
            !l.real ||
            rest.every((/** @type {number} */ id) => hasReplied(l.node(id)?.state, leader)),
        );
        await l.heal((f) => f.type === l.campaign && f.link[1] === leader); // the leader learns that they lack the push
        await l.until(() =>
          rest.every((/** @type {number} */ id) => l.entry(id, index)?.term === term),
        );
        await l.fault(...lose("AppendEntries", [leader], rest));
        await l.heal((f) => f.type !== "AppendEntries");
      },
      claims: (l) =>
        onMajority(
          l,
          `Now a majority stores entry ${l.memory.index}, and the leader knows that (●).`,
        ),
    },
    {
      button: "Is it committed?",
      say: "A leader commits an entry by counting its copies only if the entry is from its own term.",
      claims: (l) =>
        onMajority(
          l,
          `The push is from the earlier term ${l.memory.term}, so it stays uncommitted.`,
        ),
    },
    {
      button: "See why",
      say: "After another crash, the second leader wins again, because its no-op has a later term than the push.",
      run: async (l) => {
        await replaceLeader(l, l.memory.leader, l.memory.rival);
        await l.heal();
      },
      claims: ({ memory: { leader, followers, rival, index, rivalTerm } }) => ({
        text: `It has overwritten entry ${index}, so committing the push would have lost a write.`,
        leader: rival,
        down: [leader],
        nodes: [
          { ids: followers, follows: rival, entry: { index, term: rivalTerm, committed: true } },
        ],
      }),
    },
    {
      button: "When is an entry safe?",
      say: "Once a majority has an entry of the current term, no node without it can be elected.",
      claims: ({ memory: { leader, followers, rival, index } }, scene) => {
        const { log, term } = scene.leader?.state || {};
        const noop = log?.find((e) => e.index > index && e.term === term);
        return (
          noop && {
            text: `So the new no-op, entry ${noop.index}, is committed, and with it all earlier entries.`,
            leader: rival,
            down: [leader],
            nodes: [{ ids: followers, entry: { index: noop.index, term, committed: true } }],
          }
        );
      },
    },
  ],
};
