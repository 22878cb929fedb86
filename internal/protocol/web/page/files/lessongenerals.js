// The lesson on agreement over links that lose messages.
import { newKey } from "./api.js";
import { links } from "./lessonactor.js";

/** @typedef {import("./lessonrun.js").Run} Run */

/**
 * Proposes hours, and checks that each gets the first of all proposals as its response. Each waits until the
 * previous one is in the leader's log, since a node puts simultaneous requests into one entry.
 * @param {Run} l
 * @param {string[]} hours
 */
async function propose(l, hours) {
  const m = l.memory;
  const replies = [];
  for (const hour of hours) {
    const from = (l.node(m.leader)?.state.last || 0) + 1;
    replies.push(l.call("POST", `v1/decide/${m.name}`, hour, { "Idempotency-Key": newKey() }));
    m.proposals = [...m.proposals, { hour, index: await l.findEntry(`"${hour}"`, from) }];
  }
  const agreed = (await Promise.all(replies)).every((r) => r.body?.value === m.proposals[0].hour);
  await l.until(() => agreed, 0);
}

/** All nodes have committed the proposals. @type {(l:Run, text:string)=>import("./claims.js").Claims} */
function decided({ memory: { leader, followers, term, proposals } }, text) {
  const { index } = proposals.at(-1);
  return { text, leader, replied: true, nodes: [{ ids: [leader, ...followers], entry: { index, term, committed: true } }] };
}

/** @type {import("./lessonrun.js").Lesson} */
export const generals = {
  id: "generals", title: "The generals", nodes: 3, data: true,
  about: "Messages are lost, but all nodes agree on one hour.",
  label: ({ proposals, term }, e) => (e.term === term && proposals?.find((/** @type {any} */ p) => p.index === e.index)?.hour) || "",
  steps: [
    {
      say: "Generals surround a city, one at each node. They win only if a majority attacks at the same hour, and 30 % of the leader's orders and of their acknowledgements are lost (~).\nTwo generals could never be sure: the sender of the last message cannot know whether it arrived. With three or more, a majority does not need every general.\nDawn, noon and night are proposed, and each becomes a log entry. The first in the log decides. The leader retries lost messages, and no general attacks before learning the decision.",
      watch: "✕ marks a lost message.", button: "Propose three hours",
      run: async (l) => {
        // Lost heartbeats would add the entries of elections, and a lost request to the leader those of its retries.
        const { leader, followers } = await l.begin(true);
        await l.fault(...links([leader], followers, { type: "AppendEntries", loss: 0.3 }), ...links(followers, [leader], { type: "AppendReply", loss: 0.3 }));
        Object.assign(l.memory, { name: `attack-${Date.now().toString(36)}`, proposals: [] });
        l.watch();
        await propose(l, ["dawn", "noon", "night"]);
      },
      claims: (l) => decided(l, `Dawn came first, as entry ${l.memory.proposals[0].index}. So all three proposals got the same response: dawn.`),
    },
    {
      say: "Midnight is proposed too late, over the same lossy links (~). It becomes a log entry too, but only the first proposal counts: a decision never changes.",
      button: "Propose midnight", run: (l) => (l.watch(), propose(l, ["midnight"])),
      claims: (l) => decided(l, `Midnight is entry ${l.memory.proposals.at(-1).index}, and its response is still dawn.`),
    },
  ],
};
