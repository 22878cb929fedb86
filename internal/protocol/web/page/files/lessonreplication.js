// The lessons on replicating the log, and on repairing it (§5.3).
import { entryAt } from "./cut.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./lessonrun.js").Lesson} Lesson */

/** @type {Lesson} */
export const replication = {
  id: "replication", title: "Log replication", nodes: 3,
  about: "An entry is committed once a majority has it.",
  steps: [
    {
      say: "The leader appends each request to its log, and sends the entry to the followers with AppendEntries. Once a majority has it on disk, the entry is committed: it survives crashes, so the leader responds to the client.\nIf a message is lost, the leader gets no acknowledgement and retries.",
      watch: "In the logs below the ring, an entry is an outline until its node knows that it is committed.", button: "Push a value",
      run: async (l) => {
        await l.begin(true);
        l.watch();
        l.memory.index = await l.indexOf(l.push("hello"));
      },
      claims: ({ memory: { index } }, { leader, voters }) => leader && {
        text: `Entry ${index} is committed, and the client has its response. The leader's next message has told the followers.`,
        leader: leader.id, replied: true, nodes: [{ ids: voters, entry: { index, committed: true } }],
      },
    },
    {
      say: "One follower is paused, and misses three values. The other nodes are still a majority, so they keep committing. A cluster of three tolerates one failure, and a cluster of five tolerates two.",
      watch: "The paused node's log stays short. Nothing is lost even if the leader crashes too: any two majorities share a node, so each election involves a node that has these entries.", button: "Pause one, and push three",
      run: async (l) => {
        const late = (l.memory.late = l.order[1]);
        await l.fault({ node: late, do: "pause" });
        await l.until(() => l.node(late)?.life === "paused");
        l.memory.last = l.node(late)?.state.last;
        l.watch();
        for (const value of ["one", "two", "three"]) l.memory.index = await l.indexOf(l.push(value));
      },
      claims: ({ memory: { index, late, last } }, { leader, voters }) => leader && {
        text: `Three values are committed without ${name(late)}.`, leader: leader.id, paused: [late], replied: true,
        nodes: [{ ids: [late], last }, { ids: voters.filter((id) => id !== late), entry: { index, committed: true } },
          { ids: voters.filter((id) => id !== late && id !== leader.id), match: leader.state.last }],
      },
    },
    {
      say: "The paused node resumes. Its election timer may run out first, so it may briefly campaign. Then the leader finds the last entry on which their logs match, and sends all later entries.",
      watch: "Under its log, ● is matchIndex: the last entry that the leader knows to be replicated. ▲ is nextIndex: the next entry to send.", button: "Resume it",
      run: (l) => (l.watch(), l.fault({ node: l.memory.late, do: "resume" })),
      claims: ({ memory: { late } }, { leader }) => leader && {
        text: `${name(late)} has caught up.`, leader: leader.id,
        nodes: [{ ids: [late], follows: leader.id, match: leader.state.last, entry: { index: leader.state.last || 0, committed: true } }],
      },
    },
  ],
};

/** Names the push that a lesson follows through the logs, and its copies. @type {NonNullable<Lesson["label"]>} */
export function labelPush({ index, term, text }, e) {
  if (!text || !e.text?.includes(text) || e.index < index) return "";
  return e.index === index && e.term === term ? "the push" : "its retry";
}

/** @type {Lesson} */
export const partition = {
  id: "partition", title: "Network partition", nodes: 3, label: labelPush,
  about: "A leader in the minority cannot commit, and rolls back later.",
  steps: [
    {
      say: (l) => `The leader gets a push just as its links fail (~). The network splits at the red line, and nodes cannot reach each other across it. The leader is on the smaller side, so it has no majority${l.real ? ", and soon steps down" : ""}.\nThe larger side elects a new leader. After a second, the push times out with an unknown outcome. The client can retry safely with the same idempotency key.`,
      watch: "In the old leader's log, “the push” stays uncommitted: an outline. The majority commits a different entry at the same index.", button: "Partition the network",
      run: async (l) => {
        const { leader, followers } = await l.begin(true);
        const neighbour = followers.find((/** @type {number} */ id) => id > leader) || followers[0]; // in the ring
        const minority = followers.length > 3 ? [leader, neighbour] : [leader];
        const majority = followers.filter((/** @type {number} */ id) => !minority.includes(id));
        // On a busy machine, a leader that is cut off steps down before a later push arrives. So the push
        // goes first, and its entry is kept from the majority.
        await l.withholdNextEntry(majority);
        const began = l.now;
        l.memory.value = `late${l.memory.index}`;
        const reply = l.push(l.memory.value, "1s");
        await l.appended(minority, `"${l.memory.value}"`);
        l.watch(began);
        await l.fault({ cut: minority });
        await l.heal((f) => f.link);
        await reply;
        if (l.real && l.source.data) l.app.expiredPushes.push(`push lesson ${l.memory.text}`);
        Object.assign(l.memory, { minority, majority, answered: l.now });
      },
      claims: ({ real, memory: { minority, majority, index, term, answered } }, { at, leader }) => at > answered && leader && {
        text: `${name(leader.id)} leads the majority in term ${leader.state.term}. The push, entry ${index} from term ${term}, is only on ${names(minority)}, and is not committed.`,
        leader: leader.id, cut: minority, replied: true,
        nodes: [
          { ids: minority, follows: real ? 0 : minority[0], entry: { index, term, committed: false } },
          { ids: majority, follows: leader.id, entry: { index, term: leader.state.term, committed: true } },
        ],
      },
    },
    {
      say: "The partition heals. The old leader sees the higher term, and follows the new leader. The minority's uncommitted entries conflict with the new leader's log, so they are deleted.",
      watch: (l) => `“The push” is replaced by the new leader's entry.${l.real ? " The old leader then sends the request again: that is “its retry”." : ""}`,
      button: "Heal the network",
      run: (l) => (l.watch(), l.heal()),
      claims: ({ real, memory: m }, { leader, voters }) => {
        const term = (leader && entryAt(leader.state, m.index)?.term) || 0;
        const retry = leader?.state.log?.find((e) => labelPush(m, e) === "its retry"); // the model makes none
        const end = retry ? ` Its retry is committed as entry ${retry.index}, but no stack has the value: the request had already timed out, so every node skips it.` : "";
        return leader && term > m.term && leader.state.stack?.top[0] !== m.value && real === !!retry && {
          text: `Entry ${m.index} is now from term ${term} on every node. The push is deleted, and was never acknowledged.${end}`, leader: leader.id,
          nodes: [{ ids: voters, follows: leader.id, entry: { index: m.index, term, committed: true } }, { ids: voters, entry: retry && { index: retry.index, committed: true } }],
        };
      },
    },
  ],
};
