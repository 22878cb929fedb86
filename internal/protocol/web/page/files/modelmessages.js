// What a server of the model does with each type of message.

/** @typedef {import("./model.js").Model} Model */
/** @typedef {import("./modelserver.js").Server} Server */
/** @typedef {import("./model.js").Wire} Wire */

/** @param {{index:number, term:number}} p */
export const position = (p) => `${p.index}@${p.term}`;

/** @param {Server} s */
export const last = (s) => s.log[s.log.length - 1] || s.base;

/** @type {Object<string, (m:Model, s:Server, w:Wire)=>void>} */
export const handlers = {
  RequestVote: onRequestVote,
  VoteReply: onVoteReply,
  AppendEntries: onAppend,
  Heartbeat: onHeartbeat,
  AppendReply: onAppendReply,
  HeartbeatReply: onHeartbeatReply,
};

/** Fig2/RV: one vote a term, for a log that is not behind. @type {(m:Model, s:Server, w:Wire)=>void} */
function onRequestVote(m, s, w) {
  const f = w.fields;
  const mine = last(s);
  const current =
    f.lastLogTerm > mine.term || (f.lastLogTerm === mine.term && f.lastLogIndex >= mine.index);
  const free = s.vote === 0 || s.vote === w.from;
  const granted = w.term === s.term && free && current;
  if (granted) {
    s.vote = w.from;
    m.reset(s);
    m.decide(
      s,
      "RV.2",
      `votes for n${w.from}: its last ${f.lastLogIndex}@${f.lastLogTerm} is not behind ${position(mine)}`,
    );
  } else {
    const why =
      w.term < s.term
        ? `is in stale term ${w.term}, behind ${s.term}`
        : !free
          ? `already voted for n${s.vote}`
          : `its last ${f.lastLogIndex}@${f.lastLogTerm} is behind ${position(mine)}`;
    m.decide(s, "RV.2", `n${w.from}: ${why}`, true);
  }
  m.send(s, w.from, "VoteReply", granted ? "granted" : "refused", !granted, {
    voteGranted: granted,
  });
}

/** @type {(m:Model, s:Server, w:Wire)=>void} */
function onVoteReply(m, s, w) {
  if (s.role !== "candidate" || w.term !== s.term) return;
  s.votes[w.from] = w.fields.voteGranted;
  m.lead(s);
}

/** Whether a message comes from the leader of this term. @type {(m:Model, s:Server, w:Wire)=>boolean} */
function follows(m, s, w) {
  if (w.term < s.term) return false;
  Object.assign(s, { role: "follower", leader: w.from, votes: {} });
  m.reset(s);
  return true;
}

/** Fig2/AE: takes entries after one that both logs have. @type {(m:Model, s:Server, w:Wire)=>void} */
function onAppend(m, s, w) {
  const f = w.fields;
  const at = f.prevLogIndex - s.base.index;
  const previous = at === 0 ? s.base : s.log[at - 1];
  if (!follows(m, s, w) || !previous || previous.term !== f.prevLogTerm) {
    const hint = Math.min(f.prevLogIndex - 1, last(s).index);
    if (w.term === s.term)
      m.decide(s, "AE.2", `n${w.from}: no entry ${f.prevLogIndex}@${f.prevLogTerm} here`, true);
    m.send(s, w.from, "AppendReply", `refused prev=${f.prevLogIndex} hint=${hint}`, true, {
      success: false,
      hint,
    });
    return;
  }
  for (const e of f.entries) {
    const i = e.index - s.base.index - 1;
    if (s.log[i] && s.log[i].term !== e.term) {
      m.decide(
        s,
        "AE.3",
        `delete ${position(s.log[i])} and what follows: it conflicts with ${position(e)} of n${w.from}`,
      );
      s.log.length = i;
    }
    if (!s.log[i]) s.log.push(e);
  }
  const match = f.entries[f.entries.length - 1].index;
  s.commit = Math.max(s.commit, Math.min(f.leaderCommit, match));
  m.send(s, w.from, "AppendReply", `match=${match}`, false, { success: true, matchIndex: match });
}

/** @type {(m:Model, s:Server, w:Wire)=>void} */
function onHeartbeat(m, s, w) {
  if (follows(m, s, w))
    s.commit = Math.max(s.commit, Math.min(w.fields.leaderCommit, last(s).index));
  m.send(s, w.from, "HeartbeatReply", "", false, {});
}

/** @type {(m:Model, s:Server, w:Wire)=>void} */
function onAppendReply(m, s, w) {
  const peer = s.peers[w.from];
  if (s.role !== "leader" || w.term !== s.term || !peer) return;
  peer.heard = m.now;
  if (!w.fields.success) {
    peer.next = Math.max(peer.match, s.base.index, Math.min(w.fields.hint, peer.next - 2)) + 1;
    return m.replicate(s, w.from);
  }
  peer.match = Math.max(peer.match, w.fields.matchIndex);
  peer.next = Math.max(peer.next, peer.match + 1);
  const before = s.commit;
  m.commit(s);
  if (s.role !== "leader") return; // it has committed its own removal
  if (s.commit > before) for (const p of m.others(s)) m.beat(s, p);
  if (s.peers[w.from]) m.replicate(s, w.from);
}

/** @type {(m:Model, s:Server, w:Wire)=>void} */
function onHeartbeatReply(m, s, w) {
  if (s.peers[w.from]) s.peers[w.from].heard = m.now;
}
