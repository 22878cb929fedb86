// The lesson on a partition, with a client on each side, and on repairing the log after it (§5.3).
// It runs only on the model: a real node retries a replaced write at once, so its logs would never
// show the repair without the retry.
import { entryAt } from "./cut.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Run} Run */
/** @typedef {import("./scene.js").Node} Node */

const timeout = "60s"; // of the model's time, so the first client waits until the network heals

/**
 * Pushes a value to the latest leader, `node`, as a client that is drawn beside its home node from
 * now on. It does not wait for the reply.
 * @type {(l:Run, value:string, node:number, home?:number)=>void}
 */
function pushAsClient(l, value, node, home = node) {
  l.memory.clients = { ...l.memory.clients, [home]: { node, value, sent: l.now } };
  l.push(value, timeout);
}

/** Cuts the leader off from the majority, with a push in its log. @param {Run} l */
async function split(l) {
  const m = l.memory;
  m.minority = [m.leader];
  m.majority = m.followers;
  l.watch();
  await l.fault({ cut: m.minority });
  pushAsClient(l, "pear", m.leader);
  await l.appended(m.minority, '"pear"');
}

/** Claims that the minority has “pear”, uncommitted. @param {Run} l */
const stranded = ({ memory: { minority, index, term } }) => ({
  ids: minority,
  entry: { index, term, committed: false },
});

/** Returns the index of the majority's push, or 0. @type {(l:Run, n:Node)=>number} */
const plumIndex = ({ memory: { index } }, { state: { log = [] } }) =>
  log.find((e) => e.index > index && e.text?.includes('"plum"'))?.index || 0;

/** @type {import("./lessonrun.js").Lesson} */
export const partition = {
  id: "partition",
  title: "Network partition",
  nodes: 3,
  model: true,
  about: "The network splits, and only the side with a majority can commit.",
  uses: ["leader", "log", "majority", "term", "no-op", "index"],
  label: ({ index, clients }, e) =>
    clients && e.index > index && e.text?.includes('"pear"') ? 'retry "pear"' : "",
  steps: [
    {
      button: "Push “apple”",
      client: true,
      say: "While the network is whole, the leader reaches every node.",
      run: async (l) => {
        l.memory.clients = undefined;
        await l.begin();
        l.watch();
        l.memory.index = await l.indexOf(l.push("apple"));
      },
      claims: ({ memory: { leader, index } }, { voters }) => ({
        text: "“apple” is committed in every log.",
        leader,
        replied: true,
        nodes: [{ ids: voters, entry: { index, committed: true } }],
      }),
    },
    {
      button: "Split the network",
      introduces: ["partition"],
      client: true,
      run: split,
      say: "A partition (red line) cuts the leader off, just as a client pushes “pear” to it.",
      claims: (l, { leader }) =>
        leader && {
          text: "The smaller side has no majority, so it cannot commit “pear”, and the client waits.",
          leader: leader.id,
          cut: l.memory.minority,
          waiting: [l.memory.leader],
          nodes: [stranded(l)],
        },
    },
    {
      button: "Hold an election",
      client: true,
      say: "The larger side no longer hears from the leader, and elects one of its own nodes.",
      claims: (l, { leader }) => {
        const { minority, majority, index } = l.memory;
        const entry = { index, term: leader?.state.term, committed: true };
        return (
          leader && {
            text: `${name(leader.id)} leads term ${entry.term}, and entry ${index} is its no-op on that side.`,
            leader: leader.id,
            cut: minority,
            waiting: [l.memory.leader],
            nodes: [stranded(l), { ids: majority, follows: leader.id, entry }],
          }
        );
      },
    },
    {
      button: "Push “plum”",
      client: true,
      say: "A second client pushes “plum” on the larger side.",
      run: async (l) => {
        await l.until(() => l.memory.majority.includes(l.scene.leader?.id));
        l.watch();
        pushAsClient(l, "plum", l.order[0]);
      },
      claims: (l, { leader }) =>
        leader && {
          text: "That side is a majority, so “plum” is committed, while the first client still waits.",
          leader: leader.id,
          cut: l.memory.minority,
          waiting: [l.memory.leader],
          nodes: [
            stranded(l),
            { ids: l.memory.majority, entry: { index: plumIndex(l, leader), committed: true } },
          ],
        },
    },
    {
      button: "Heal the network",
      client: true,
      say: "The smaller side sees the higher term, and follows the new leader, whose log prevails.",
      run: (l) => {
        l.watch();
        return l.heal();
      },
      claims: (l, { leader, voters, exchanges }) => {
        if (exchanges.some((x) => x.phase === "reply")) return false; // it would hang in the air
        const { minority, index, term } = l.memory;
        const later = (leader && entryAt(leader.state, index)?.term) || 0;
        const plum = leader ? plumIndex(l, leader) : 0; // no retry follows it yet
        return (
          leader &&
          later > term && {
            text: `On ${names(minority)}, the no-op and “plum” have replaced the uncommitted “pear”.`,
            leader: leader.id,
            nodes: [
              { ids: voters, follows: leader.id, entry: { index, term: later, committed: true } },
              { ids: voters, last: plum, entry: { index: plum, committed: true } },
            ],
          }
        );
      },
    },
    {
      button: "Follow the first client",
      client: true,
      say: "“pear” was never acknowledged, so no promise is broken, and the request is retried.",
      run: async (l) => {
        l.watch();
        pushAsClient(l, "pear", l.order[0], l.memory.leader);
      },
      claims: (l, { leader, voters, exchanges }) => {
        const index = exchanges.find((x) => x.home === l.memory.leader)?.event.index || 0;
        return (
          leader && {
            text: `The retry is committed as entry ${index}, and only now does the client see success.`,
            leader: leader.id,
            waiting: [],
            nodes: [{ ids: voters, entry: { index, committed: true } }],
          }
        );
      },
    },
  ],
};
