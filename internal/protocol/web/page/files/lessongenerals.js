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
  l.watch();
  for (const hour of hours) {
    const from = (l.node(m.leader)?.state.last || 0) + 1;
    replies.push(l.call("POST", `v1/decide/${m.name}`, hour, { "Idempotency-Key": newKey() }));
    m.proposals = [...m.proposals, { hour, index: await l.findEntry(`"${hour}"`, from) }];
  }
  const agreed = (await Promise.all(replies)).every((r) => r.body?.value === m.proposals[0].hour);
  await l.until(() => agreed, 0);
  m.decision = m.proposals[0].hour;
}

/** All nodes have committed the proposals. @type {(l:Run, text:string)=>import("./claims.js").Claims} */
function decided({ memory: { leader, followers, term, proposals } }, text) {
  return {
    text,
    leader,
    replied: true,
    nodes: proposals.map((/** @type {{index:number}} */ { index }) => ({
      ids: [leader, ...followers],
      entry: { index, term, committed: true },
    })),
  };
}

/** @type {import("./lessonrun.js").Lesson} */
export const generals = {
  id: "generals",
  title: "The generals",
  nodes: 3,
  data: true,
  about: "Messages are lost, but all nodes agree on one hour.",
  label: ({ proposals, term }, e) =>
    (e.term === term && proposals?.find((/** @type {any} */ p) => p.index === e.index)?.hour) || "",
  response: ({ decision }) => decision && `response: "${decision}"`,
  uses: ["leader", "log", "majority", "term", "pre-vote", "no-op", "index", "fault", "loss"],
  steps: [
    {
      button: "Surround the city",
      say: "Generals, one at each node, take a city only if a majority attacks at the same hour.",
      run: async (l) => {
        // Lost heartbeats would add the entries of elections, and a lost request to the leader those of its retries.
        const { leader, followers } = await l.begin(true);
        l.watch();
        await l.fault(
          ...links([leader], followers, { type: "AppendEntries", loss: 0.3 }),
          ...links(followers, [leader], { type: "AppendReply", loss: 0.3 }),
        );
        Object.assign(l.memory, { name: `attack-${Date.now().toString(36)}`, proposals: [] });
      },
      claims: ({ memory: { leader, followers } }) => ({
        text: "But their links (~) lose 30\u00a0% of the leader's orders and of the replies.",
        leader,
        nodes: [{ ids: followers, follows: leader }],
      }),
    },
    {
      button: "Propose dawn",
      client: true,
      run: (l) => propose(l, ["dawn"]),
      say: "A proposal becomes a log entry, which the leader sends again whenever it is lost (✕).",
      claims: (l) =>
        decided(
          l,
          `Dawn is committed as entry ${l.memory.proposals[0].index}, and every general has learned it.`,
        ),
    },
    {
      button: "Propose noon and night",
      client: true,
      run: (l) => propose(l, ["noon", "night"]),
      say: "Other hours are proposed too, but only the first proposal in the log counts.",
      claims: (l) =>
        decided(l, "Both proposals got the response “dawn”: a decision never changes."),
    },
  ],
};
