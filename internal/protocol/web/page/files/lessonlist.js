// What the lessons say and do.
import { name, names } from "./verdict.js";

/** @typedef {import("./lessons.js").Lesson} Lesson */
/** @typedef {import("./lessons.js").Run} Run */

/** @param {import("./scene.js").Node} leader */
const recovered = ({ id, state }) => `${name(id)} is the leader of term ${state.term}. The cluster recovered without an operator.`;

/** @param {Run} l */
const newLeader = ({ scene: { leader }, memory }) => (leader && (leader.state.term || 0) > memory.term ? recovered(leader) : "");

/**
 * Like newLeader, but ends the step at the election. A real cluster has held that while the user was reading,
 * and slow motion would take minutes from there to the present.
 * @param {Run} l
 */
function nextElection(l) {
  const won = l.app.recording.leaders.find((x) => x.term > l.memory.term);
  const scene = won && l.firstScene(won.at, (s) => (s.leader?.state.term || 0) >= won.term);
  l.ended = scene?.at || 0;
  return scene?.leader ? recovered(scene.leader) : "";
}

/** Remembers who leads. That is not the page's node, since not every page can fail over. @param {Run} l */
async function begin(l) {
  await l.calm();
  if (l.self && l.scene.leader?.id === l.self) await l.transfer(l.order[1]);
  l.memory.term = l.scene.leader?.state.term;
  l.memory.leader = l.scene.leader?.id;
}

/** @param {Run} l @param {string} value @param {string} [timeout] */
const push = (l, value, timeout = "10s") =>
  l.app.source.data ? l.call("POST", "v1/stacks/lesson/push", value, { "Drystone-Timeout": timeout, "Idempotency-Key": `lesson-${Date.now()}` })
    : l.call("POST", "v1/sessions", undefined, { "Drystone-Timeout": timeout });

/** Messages of some types from each of these nodes to all others are lost. @type {(l:Run, from:number[], types:string[])=>any[]} */
const mute = (l, from, types) => from.flatMap((a) => l.scene.voters.filter((b) => b !== a)
  .flatMap((b) => types.map((type) => ({ link: [a, b], type, loss: 1 }))));

const eventDelayMs = 80; // a response reaches the page this much sooner than the events that led to it

const asking = ["PreVote", "RequestVote"];

/** @type {Lesson} */
const election = {
  id: "election", title: "Leader election", nodes: 3,
  about: "The leader crashes, and the followers elect a new one.",
  steps: [
    {
      say: "Each node keeps a copy of the same log. One node, the leader (★), decides the order of its entries. The waves around it stand for its heartbeats, which tell the followers that it is alive.\nRaft divides time into numbered terms. Each term begins with an election and has at most one leader. A node's colour shows its term.",
      watch: "The arc around each follower is its election timer. Every heartbeat resets it.", button: "I see the heartbeats", run: begin,
    },
    {
      say: "Now the leader is killed. Its heartbeats stop, and the followers' election timers run out.\nOn a real cluster, the first follower to time out holds a pre-vote: it asks whether the others would vote for it, so that a node which cannot win disturbs nobody. Then it becomes a candidate and sends RequestVote (?). A candidate that gets votes (+) from a majority becomes the leader.",
      watch: "Each node votes at most once per term, and only for a candidate whose log is at least as up to date as its own. A majority is more than half of all nodes, running or not: two of three, or three of five. So no term can have two leaders.", button: "Kill the leader",
      run: async (l) => { await begin(l); l.watch(); await l.fault({ node: l.memory.leader, do: "kill" }); }, happened: newLeader,
    },
    {
      say: "The old leader restarts as a follower. It keeps its old term until a message shows it the newer one. Each new leader first appends a no-op entry to the log, even without a client request.",
      button: "Restart it", run: (l) => (l.watch(), l.fault({ node: l.memory.leader, do: "start" })),
      happened: (l) => {
        const n = l.node(l.memory.leader);
        const s = n?.state;
        return n?.life === "up" && s?.role === "follower" && s.leader && s.commit === l.scene.leader?.state.last ? `${name(l.memory.leader)} follows ${name(s.leader)} in term ${s.term}.` : "";
      },
    },
  ],
};

/** @type {Lesson} */
const replication = {
  id: "replication", title: "Log replication", nodes: 3,
  about: "An entry is committed once a majority has it.",
  steps: [
    {
      say: "The leader appends each request to its log, and sends the entry to the followers with AppendEntries. Once a majority has it on disk, the entry is committed: it survives crashes, so the leader responds to the client.\nIf a message is lost, the leader gets no acknowledgement and retries.",
      watch: "In the logs below the ring, an entry is an outline until its node knows that it is committed.", button: "Push a value",
      run: async (l) => {
        await l.calm();
        l.watch();
        l.memory.index = (l.scene.leader?.state.last || 0) + 1;
        l.memory.reply = await push(l, "hello");
      },
      happened: (l) => (l.memory.reply.status === 200 && l.scene.nodes.every((n) => (n.state.commit || 0) >= l.memory.index)
        ? "The entry is committed, and the client has its response. The leader's next message has told the followers." : ""),
    },
    {
      say: "One follower is paused, and misses three values. The other nodes are still a majority, so they keep committing. A cluster of three tolerates one failure, and a cluster of five tolerates two.",
      watch: "The paused node's log stays short. Nothing is lost even if the leader crashes too: any two majorities share a node, and that node has every committed entry.", button: "Pause one, and push three",
      run: async (l) => {
        const id = (l.memory.late = l.order[1]);
        l.memory.index = (l.scene.leader?.state.last || 0) + 3;
        await l.fault({ node: id, do: "pause" });
        await l.until(() => l.node(id)?.life === "paused");
        l.watch();
        for (const v of ["one", "two", "three"]) await push(l, v);
      },
      happened: (l) => (l.node(l.memory.late)?.life === "paused" && l.memory.index <= (l.scene.leader?.state.commit || 0) ? `Three values are committed without ${name(l.memory.late)}.` : ""),
    },
    {
      say: "The paused node resumes. Its election timer may run out first, so it may briefly campaign. Then the leader finds the last entry on which their logs match, and sends all later entries.",
      watch: "Under its log, ● is matchIndex: the last entry that the leader knows to be replicated. ▲ is nextIndex: the next entry to send.", button: "Resume it",
      run: (l) => (l.watch(), l.fault({ node: l.memory.late, do: "resume" })),
      happened: (l) => {
        const n = l.node(l.memory.late);
        return n?.life === "up" && (n.state.commit || 0) >= (l.scene.leader?.state.commit || Infinity) ? `${name(n.id)} has caught up.` : "";
      },
    },
  ],
};

/** Finds a term whose candidates have split the vote, and the last moment at which one learned more of that. @param {Run} l */
function split(l) {
  /** @type {Map<number, Map<number, {at:number, votes:number}>>} */
  const stood = new Map();
  for (const [id, list] of l.app.recording.states) {
    for (const e of list.filter((x) => x.at > l.began && x.at <= l.app.edge && x.role === "candidate")) {
      const [candidates, votes] = [stood.get(e.term || 0) || new Map(), Object.keys(e.votes || {}).length];
      if (votes > (candidates.get(id)?.votes ?? -1)) stood.set(e.term || 0, candidates.set(id, { at: e.at, votes }));
    }
  }
  for (const [term, candidates] of stood) {
    const won = l.app.recording.leaders.some((x) => x.term === term);
    const left = l.scene.voters.length - 1 - candidates.size; // votes that somebody could still get
    if (won || candidates.size < 2 || 2 * (1 + left) > l.scene.voters.length) continue;
    const all = [...candidates.values()];
    return { term, ids: [...candidates.keys()].sort(), at: Math.max(...all.map((c) => c.at)), rejected: all.every((c) => c.votes >= all.length) };
  }
  return null;
}

/** @type {Lesson} */
const splitVote = {
  id: "split-vote", title: "A split vote", nodes: 3,
  about: "Several candidates campaign at once, and none wins.",
  steps: [
    {
      say: "The leader crashes, and this time the followers' election timers run out together. Each becomes a candidate and votes for itself. The votes are split, so no candidate can win a majority in this term.",
      watch: "Beside each candidate are its votes: + granted, − rejected, · no reply yet.", button: "Time out all followers",
      run: async (l) => {
        await begin(l);
        const rest = l.scene.voters.filter((id) => id !== l.memory.leader);
        // Nodes ask around before they stand, and one stands back for another. Late answers defeat that,
        // and no vote is heard until all have stood.
        const late = mute(l, rest, ["PreVoteReply"]).map(({ link, type }) => ({ link, type, delay_ms: 200 }));
        await l.fault(...mute(l, rest, ["RequestVote"]), ...late);
        l.watch();
        await l.fault({ node: l.memory.leader, do: "kill" });
        for (let i = 0; i < 12 && !split(l); i++) {
          if (i > 0) l.watch();
          await l.fire(rest);
          await l.within(() => split(l), 900);
        }
        await l.app.source.call("DELETE", "v1/faults");
        await l.within(() => split(l)?.rejected, 200);
      },
      happened: (l) => {
        const s = split(l);
        l.ended = s?.at || 0;
        l.memory.term = s?.term;
        return s ? `In term ${s.term}, ${names(s.ids)} became candidates at once. Each voted for itself, and none won a majority.` : "";
      },
    },
    {
      say: "Election timeouts are randomized, so the timers now run out at different moments. The first candidate to time out starts a new term, and soon one wins before the others campaign.",
      button: "Wait for the next election", happened: nextElection,
    },
  ],
};

/** @type {Lesson} */
const partition = {
  id: "partition", title: "Network partition", nodes: 3,
  about: "A leader in the minority cannot commit, and rolls back later.",
  steps: [
    {
      say: "The network is partitioned, with the leader in the minority. It still accepts a push, but cannot replicate it to a majority. After a second the request times out with an unknown outcome. The client can retry safely with the same idempotency key.\nThe majority elects a new leader.",
      watch: "In the old leader's log, the entry stays uncommitted: an outline. The majority commits a different entry at the same index.", button: "Partition the network",
      run: async (l) => {
        await l.calm();
        if (l.self) await l.transfer(l.self);
        const few = l.scene.voters.length > 4 ? l.order.filter((id) => id !== l.self).slice(0, l.self ? 1 : 2) : [];
        const old = l.scene.leader;
        l.memory = { term: old?.state.term, leader: old?.id, index: (old?.state.last || 0) + 1, reply: null };
        const { memory } = l;
        const cut = [...new Set([memory.leader, ...few])];
        // On a busy machine, a leader that is cut off steps down before a later push arrives. So the push
        // goes first, and its entry is kept from the majority.
        await l.fault(...mute(l, [memory.leader], ["AppendEntries"]).filter((f) => !cut.includes(f.link[1])));
        l.watch();
        push(l, "minority write", "1s").then((r) => (memory.reply = r));
        await l.fault({ cut });
      },
      happened: (l) => {
        const e = l.entry(l.memory.leader, l.memory.index);
        if (e?.term === l.memory.term) l.memory.seen = true;
        const s = l.scene.leader;
        if (!l.memory.seen || !l.memory.reply || !s || (s.state.term || 0) <= l.memory.term || s.id === l.memory.leader) return "";
        return `${name(s.id)} is the majority's leader in term ${s.state.term}. Entry ${l.memory.index} is uncommitted in the minority.`;
      },
    },
    {
      say: "The partition heals. The old leader sees the higher term, and follows the new leader. The minority's uncommitted entries conflict with the new leader's log, so they are deleted.",
      watch: (l) => `The entry from the old term is replaced by one from the new term.${l.self ? " The push may then come back at a later index: the node that took it retries it at the new leader. That is why its outcome was unknown." : ""}`,
      button: "Heal the network",
      run: (l) => (l.watch(), l.call("DELETE", "v1/faults")),
      happened: (l) => {
        const e = l.entry(l.memory.leader, l.memory.index);
        return e && e.term > l.memory.term ? `${name(l.memory.leader)} has rolled back its entry: index ${e.index} is now from term ${e.term}. The lost push was never acknowledged.` : "";
      },
    },
  ],
};

/** Explains why the push of Figure 8 returns in the logs. The model has no retries. @param {Run} l */
const retries = (l) => (l.self ? `The push may come back at a later index, as “its retry”: ${name(l.self)} took the request and has no response, so it sends it to each new leader. A retry is a new entry, not the old one. The cluster applies a request at most once.` : "");

/** @type {Lesson} */
const figure8 = {
  id: "figure8", title: "The trap of Figure 8", nodes: 5, speed: 1 / 2,
  about: "An entry is stored on a majority, and can still be overwritten.",
  label: ({ memory: { index, old, text } }, e) => {
    if (e.index === index && e.term === old) return "the push";
    if (!text || e.text !== text) return "";
    return e.index > index ? "its retry" : "earlier push"; // of an earlier attempt at this lesson
  },
  steps: [
    {
      say: "This is Raft's subtlest rule, from Figure 8 of the paper. The leader, A, gets a push, and replicates its entry to only one follower, B. Its AppendEntries to the other nodes are lost (~).",
      watch: "Two logs have one more entry than the others: “the push”.", button: "Set it up",
      run: async (l) => {
        await begin(l);
        const [a, b, e, ...rest] = l.order;
        l.memory = { ...l.memory, a, b, e, rest, index: (l.scene.leader?.state.last || 0) + 1, old: l.memory.term };
        await l.fault(...mute(l, [a], ["AppendEntries"]).filter((f) => f.link[1] !== b));
        l.watch();
        push(l, "x".repeat(1 << 20), "2s"); // so large that it travels alone
      },
      happened: (l) => {
        const { a, b, index, old } = l.memory;
        l.memory.text = l.entry(a, index)?.text;
        return l.entry(a, index)?.term === old && l.entry(b, index)?.term === old ? `${name(a)} (A) and ${name(b)} (B) have entry ${index} from term ${old}. It is not committed.` : "";
      },
    },
    {
      say: ({ memory: { a, b, e } }) => `A (${name(a)}) and B (${name(b)}) crash. The other nodes elect C (${name(e)}), which appends an entry of its own term at the same index. That entry reaches no other node.`,
      watch: retries, button: "Kill A",
      run: async (l) => {
        const { a, b, e, rest } = l.memory;
        await l.fault(...mute(l, rest, asking), ...mute(l, [e], ["AppendEntries"]));
        l.watch();
        await l.fault({ node: b, do: "kill" }, { node: a, do: "kill" });
        await l.elect(e);
      },
      happened: (l) => {
        const mine = l.entry(l.memory.e, l.memory.index);
        return mine && mine.term > l.memory.old ? `${name(l.memory.e)} (C) has a different entry ${mine.index}, from term ${mine.term}.` : "";
      },
    },
    {
      say: ({ memory: { a, e } }) => `C (${name(e)}) crashes, and A (${name(a)}) restarts. A is elected again, and resumes replicating its old entry. Now a majority stores it, as matchIndex (●) shows. But A does not commit it, because it is from an earlier term.`,
      watch: (l) => `A majority has the entry, but it is still an outline. Committing A's next entry, from its current term, would commit both. That entry reaches no other node. ${retries(l)}`,
      button: "Restart A",
      run: async (l) => {
        const { a, e, rest, index, old } = l.memory;
        l.watch();
        await l.fault({ node: e, do: "kill" });
        await l.healBut(asking); // the rest still cannot stand
        const slow = rest.map((/** @type {number} */ id) => ({ link: [id, a], type: "AppendReply", delay_ms: 1500 }));
        await l.fault(...slow);
        l.fault({ node: a, do: "start" }).catch(() => {}); // it responds only when A has committed, which is too late
        await l.until(() => l.node(a)?.life === "up");
        await l.elect(a);
        await l.until(() => rest.every((/** @type {number} */ id) => l.entry(id, index)?.term === old));
        await l.fault(...mute(l, [a], ["AppendEntries"]).filter((f) => rest.includes(f.link[1])));
        await l.healBut([...asking, "AppendEntries"]);
      },
      happened: (l) => {
        const { index, old, a } = l.memory;
        const have = l.scene.leader?.state.peers?.filter((p) => p.match >= index && l.entry(p.id, index)?.term === old);
        return have && have.length > 1 && (l.node(a)?.state.commit || 0) < index ? `A majority has entry ${index} from term ${old}, but it is not committed.` : "";
      },
    },
    {
      say: ({ memory: { a, e } }) => `A (${name(a)}) crashes again, B resumes, and C (${name(e)}) restarts. C's last entry has a later term, so the others may vote for it. As leader, C overwrites the old entry on every running node. Had A acknowledged that entry, an acknowledged write would now be lost.`,
      watch: retries, button: "Restart C",
      run: async (l) => {
        const { a, b, e, rest } = l.memory;
        l.watch();
        await l.fault({ node: a, do: "kill" });
        await l.healBut(asking);
        await l.fault({ node: e, do: "start" });
        await l.until(() => l.node(e)?.life === "up");
        await l.elect(e);
        await l.fault({ node: b, do: "start" });
      },
      happened: (l) => {
        const { index, old, b, e, rest } = l.memory;
        const gone = [b, e, ...rest].every((id) => (l.entry(id, index)?.term || 0) > old);
        return gone ? `Entry ${index} from term ${old} was on a majority, and is now gone from every running node. That is why a leader commits by counting replicas only for entries of its own term (§5.4.2). Once a majority has such an entry, no node whose log ends in an older term can be elected, so all earlier entries are committed too.` : "";
      },
    },
  ],
};

/** @type {Lesson} */
const generals = {
  id: "generals", title: "The generals", nodes: 3, data: true, speed: 1 / 2,
  about: "Messages are lost, but all nodes agree on one hour.",
  steps: [
    {
      say: "Generals surround a city, one at each node. They win only if a majority attacks at the same hour, and 30 % of their messages are lost.\nTwo generals could never be sure: a majority of two is both, and the sender of the last message cannot know whether it arrived. With three or more, a majority does not need every general.\nDawn, noon and night are proposed at once, and each becomes a log entry. The first committed proposal decides the hour, permanently. The leader retries lost messages, and no general attacks before learning the decision.",
      watch: "✕ marks a lost message.", button: "Propose three hours",
      run: async (l) => {
        await l.calm();
        const ids = l.scene.voters;
        await l.fault(...ids.flatMap((a) => ids.filter((b) => b !== a).map((b) => ({ link: [a, b], loss: 0.3 }))));
        l.watch();
        l.memory.name = `attack-${Date.now().toString(36)}`;
        const answers = await Promise.all(["dawn", "noon", "night"].map((hour) =>
          l.call("POST", `v1/decide/${l.memory.name}`, hour, { "Idempotency-Key": `${l.memory.name}-${hour}` })));
        l.memory.hours = answers.map((r) => r.body?.value);
        l.memory.answered = l.app.edge + eventDelayMs;
      },
      happened: (l) => {
        const [first, ...rest] = l.memory.hours;
        if (!first || rest.some((/** @type {string} */ h) => h !== first)) throw new Error("Too many messages were lost, and a request timed out.");
        return l.app.edge > l.memory.answered ? `All three proposals got the same response: ${first}.` : "";
      },
    },
    {
      say: "Midnight is proposed too late. It becomes a log entry too, but only the first proposal counts: a decision never changes.",
      button: "Propose midnight",
      run: async (l) => { l.watch(); l.memory.late = (await l.call("POST", `v1/decide/${l.memory.name}`, "midnight")).body?.value; l.memory.answered = l.app.edge + eventDelayMs; },
      happened: (l) => (l.app.edge > l.memory.answered && l.memory.late === l.memory.hours[0] ? `The decision is still ${l.memory.late}.` : ""),
    },
  ],
};

export const lessons = [election, replication, splitVote, partition, figure8, generals];
