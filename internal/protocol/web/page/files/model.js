// The model is a small cluster inside the page, for people who want to try what they would not do
// to a real one. It follows Figure 2 of the Raft paper and tells the events of real nodes. It has
// no disks, snapshots or pre-votes: the real thing is package raft.
//
// Its state is plain data and its chance has a seed. So it can go back to any moment, and on from
// there in another way.
import { serve } from "./modelclients.js";
import {
  completeChange,
  everyone,
  mayCampaign,
  membersOf,
  quorum,
  votersOf,
} from "./modelmembers.js";
import { handlers, last, position } from "./modelmessages.js";
import { newServer, runs } from "./modelserver.js";
import { emptyData, stackOf } from "./modelstore.js";

/** @typedef {import("./events.js").Event} Event */
/** @typedef {import("./modelmembers.js").Members} Members */
/** @typedef {import("./modelserver.js").Server} Server */
/** @typedef {import("./modelstore.js").Command} Command */
/** @typedef {import("./events.js").Entry & {command?:Command, copied?:Command[], members?:Members}} Entry */

/**
 * @typedef {Object} Wire a message on its way
 * @property {string} id
 * @property {number} from
 * @property {number} to
 * @property {string} type
 * @property {number} term
 * @property {string} text
 * @property {boolean} refused
 * @property {any} fields
 * @property {number} due
 */

const heartbeatMs = 50;
const electionMs = 300; // drawn from 300 to 600, as nodes do
const batch = 4; // entries in a message, and
const batchBytes = 1 << 20; // so much text, but at least one entry

export class Model {
  /**
   * @param {(e:Event)=>void} tell
   * @param {number[]} ids
   * @param {number} seed
   */
  constructor(tell, ids, seed) {
    this.tell = tell;
    this.origin = emptyData(); // what a fork has copied; the log's commands apply on top of it
    this.state = {
      now: 0,
      seed,
      faults: 0,
      messages: 0,
      servers: ids.map((id) => newServer(id)),
      /** The configuration before the first entry. @type {Members} */
      members: { voters: ids, next: [], learners: [] },
      /** @type {Wire[]} */
      wires: [],
      /** @type {{id:string, fault:any}[]} */
      links: [],
      /** @type {import("./modelclients.js").Request[]} */
      requests: [],
    };
    for (const s of this.state.servers) this.reset(s);
  }

  get now() {
    return this.state.now;
  }

  /** @returns {any} all that it depends on */
  save() {
    return structuredClone(this.state);
  }

  /** @param {any} state */
  restore(state) {
    this.state = structuredClone(state);
    for (const s of this.state.servers) s.told = -Infinity;
  }

  /** Between 0 and 1; the same for the same seed. */
  chance() {
    let t = (this.state.seed = (this.state.seed + 0x6d2b79f5) | 0);
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  }

  /** @param {number} id */
  server(id) {
    const s = this.state.servers.find((x) => x.id === id);
    if (!s) throw new Error(`There is no node ${id}.`);
    return s;
  }

  /** Starts a server with an empty log. @param {number} id @param {Server["base"]} base */
  addServer(id, base) {
    const s = { ...newServer(id), term: 0, base };
    this.state.servers.push(s);
    this.reset(s);
    this.show(s);
  }

  /**
   * Lets time pass.
   * @param {number} to
   */
  run(to) {
    const state = this.state;
    for (;;) {
      let due = to;
      for (const w of state.wires) due = Math.min(due, w.due);
      for (const q of state.requests) due = Math.min(due, q.entry ? q.due : q.arrives);
      for (const s of state.servers) if (runs(s)) due = Math.min(due, this.alarm(s), s.told + 250);
      state.now = Math.max(state.now, due);
      const arrived = state.wires.filter((w) => w.due <= state.now);
      state.wires = state.wires.filter((w) => w.due > state.now);
      for (const w of arrived) this.arrive(w);
      state.requests = state.requests.filter((q) => !serve(this, q));
      for (const s of state.servers) {
        if (runs(s) && this.alarm(s) <= state.now) this.ring(s);
        if (runs(s) && s.told + 250 <= state.now) this.show(s);
      }
      if (due >= to) return;
    }
  }

  /** @param {Server} s */
  alarm(s) {
    if (s.role === "leader") return s.beat;
    return s.role === "candidate" ? Math.min(s.beat, s.heard + s.timeout) : s.heard + s.timeout;
  }

  /** @param {Server} s */
  ring(s) {
    if (s.role !== "leader") return this.now >= s.heard + s.timeout ? this.stand(s) : this.ask(s);
    for (const p of this.others(s)) {
      const peer = s.peers[p];
      if (peer.match < last(s).index) peer.next = peer.tried; // what was sent may be lost
      this.beat(s, p);
      this.replicate(s, p);
    }
    s.beat = this.now + heartbeatMs;
    this.show(s);
  }

  /** @param {Server} s */
  others(s) {
    return everyone(membersOf(this, s)).filter((id) => id !== s.id);
  }

  /** @param {Server} s */
  reset(s) {
    s.heard = this.now;
    s.timeout = electionMs * (1 + this.chance());
  }

  /**
   * Fig2/C.1: a candidate votes for itself, and asks all others.
   * @param {Server} s
   */
  stand(s) {
    if (!mayCampaign(this, s)) return this.reset(s);
    Object.assign(s, {
      role: "candidate",
      term: s.term + 1,
      vote: s.id,
      leader: 0,
      votes: { [s.id]: true },
    });
    this.reset(s);
    this.decide(s, "C.1", `becomes candidate, votes for itself, last ${position(last(s))}`);
    this.ask(s);
    this.lead(s);
    this.show(s);
  }

  /**
   * §5.5: asks all that have not answered, again and again.
   * @param {Server} s
   */
  ask(s) {
    for (const p of votersOf(membersOf(this, s)).filter((id) => s.votes[id] === undefined)) {
      this.send(s, p, "RequestVote", `last=${position(last(s))}`, false, {
        candidateId: s.id,
        lastLogIndex: last(s).index,
        lastLogTerm: last(s).term,
      });
    }
    s.beat = this.now + heartbeatMs;
  }

  /** @param {Server} s */
  lead(s) {
    if (s.role !== "candidate" || !quorum(membersOf(this, s), (id) => (s.votes[id] ? 1 : 0)))
      return;
    s.role = "leader";
    s.leader = s.id;
    s.peers = {};
    this.decide(s, "C.2", `won a majority: becomes leader, last ${position(last(s))}`);
    this.append(s, { kind: "noop", text: "" });
  }

  /**
   * @param {Server} s
   * @param {Omit<Entry, "index"|"term">} content
   */
  append(s, content) {
    const e = { index: last(s).index + 1, term: s.term, ...content };
    s.log.push(e);
    s.peers = Object.fromEntries(
      this.others(s).map((p) => [
        p,
        s.peers[p] || { match: 0, next: e.index, tried: e.index, heard: this.now },
      ]),
    );
    for (const p of this.others(s)) this.replicate(s, p);
    s.beat = this.now + heartbeatMs;
    this.commit(s);
    this.show(s);
    return e;
  }

  /**
   * Says that the leader lives, and what is committed.
   * @param {Server} s
   * @param {number} to
   */
  beat(s, to) {
    const commit = Math.min(s.commit, s.peers[to].match);
    this.send(s, to, "Heartbeat", `commit=${commit}`, false, {
      leaderId: s.id,
      leaderCommit: commit,
    });
  }

  /**
   * Fig2/L.3: sends what another node lacks.
   * @param {Server} s
   * @param {number} to
   */
  replicate(s, to) {
    const peer = s.peers[to];
    const at = peer.next - 1 - s.base.index;
    const previous = at > 0 ? s.log[at - 1] : s.base;
    const entries = fitting(s.log.slice(Math.max(0, at), Math.max(0, at) + batch));
    if (!entries.length) return;
    peer.tried = entries[0].index;
    peer.next = entries[entries.length - 1].index + 1;
    const list = entries.map(position).join(" ");
    this.send(
      s,
      to,
      "AppendEntries",
      `prev=${position(previous)} [${list}] commit=${s.commit}`,
      false,
      {
        leaderId: s.id,
        prevLogIndex: previous.index,
        prevLogTerm: previous.term,
        entries,
        leaderCommit: s.commit,
      },
    );
  }

  /**
   * Fig2/L.4: what a majority has is committed, if it is of this term.
   * @param {Server} s
   */
  commit(s) {
    const most = quorum(membersOf(this, s), (id) =>
      id === s.id ? last(s).index : s.peers[id].match,
    );
    const entry = s.log.find((e) => e.index === most);
    if (most <= s.commit || !entry) return;
    if (entry.term !== s.term) {
      const text = `${position(entry)} is on a majority, but of an earlier term than ${s.term} (§5.4.2)`;
      return this.decide(s, "L.4", text, true);
    }
    s.commit = most;
    completeChange(this, s);
    this.show(s);
  }

  /**
   * @param {Server} from
   * @param {number} to
   * @param {string} type
   * @param {string} text
   * @param {boolean} refused
   * @param {any} fields
   */
  send(from, to, type, text, refused, fields) {
    const words = `${type} ${text}`.trim();
    const term = from.term;
    const wait = Math.max(0, from.stalled - this.now);
    const wire = {
      id: "",
      from: from.id,
      to,
      type,
      term,
      text: words,
      refused,
      fields: { term, ...fields },
      due: 0,
    };
    const rule = this.disturbance(from.id, to, type);
    const copies = rule.duplicate && this.chance() < rule.duplicate ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      const ahead = Math.max(
        0,
        ...this.state.wires.filter((w) => w.from === from.id && w.to === to).map((w) => w.due),
      );
      const due = Math.max(ahead, this.now + wait + 8 + 8 * this.chance() + rule.delay_ms); // as TCP does
      wire.id = `m${++this.state.messages}`;
      this.tell({
        ...told(wire),
        at: this.now,
        node: from.id,
        kind: "sent",
        to,
        ms: due - this.now,
      });
      if (this.chance() < rule.loss) {
        this.tell({
          ...told(wire),
          at: this.now,
          node: from.id,
          kind: "lost",
          from: from.id,
          to,
          why: "an injected link fault",
        });
      } else {
        this.state.wires.push({ ...wire, due });
      }
    }
  }

  /**
   * What faults do to a message.
   * @param {number} from
   * @param {number} to
   * @param {string} type
   */
  disturbance(from, to, type) {
    const rule = { loss: 0, delay_ms: 0, duplicate: 0 };
    for (const { id, fault: f } of this.state.links) {
      if (f.cut && f.cut.includes(from) !== f.cut.includes(to)) rule.loss = 1;
      if (!f.link || f.link[0] !== from || f.link[1] !== to || (f.type && f.type !== type))
        continue;
      rule.loss = Math.max(rule.loss, f.loss || 0, f.drop ? 1 : 0);
      rule.delay_ms += f.delay_ms || 0;
      rule.duplicate = Math.max(rule.duplicate, f.duplicate || 0);
      if (f.drop && --f.drop === 0) {
        this.state.links = this.state.links.filter((l) => l.id !== id);
        this.tell({ at: this.now, node: 0, kind: "fault", id, fault: f, healed: true });
      }
    }
    return rule;
  }

  /** Loses a message that is on its way, and reports whether it was. @param {string} id */
  drop(id) {
    const w = this.state.wires.find((x) => x.id === id);
    this.state.wires = this.state.wires.filter((x) => x !== w);
    if (w)
      this.tell({
        ...told(w),
        at: this.now,
        node: w.from,
        kind: "lost",
        from: w.from,
        to: w.to,
        why: "dropped by hand",
      });
    return !!w;
  }

  /** @param {Wire} w */
  arrive(w) {
    const s = this.server(w.to);
    if (s.paused) {
      this.state.wires.push({ ...w, due: this.now + 20 }); // the system holds it
      return;
    }
    if (!s.up) {
      this.tell({
        ...told(w),
        at: this.now,
        node: w.to,
        kind: "lost",
        from: w.from,
        to: w.to,
        why: "the node is down",
      });
      return;
    }
    this.tell({ ...told(w), at: this.now, node: w.to, kind: "got", from: w.from });
    if (w.term > s.term) {
      if (s.role !== "follower")
        this.decide(s, "A.2", `n${w.from} is in term ${w.term}: becomes follower`);
      if (s.role === "leader") this.reset(s);
      Object.assign(s, {
        term: w.term,
        vote: 0,
        role: "follower",
        leader: 0,
        votes: {},
        peers: {},
      });
    }
    handlers[w.type](this, s, w);
    this.show(s);
  }

  /**
   * @param {Server} s
   * @param {string} rule
   * @param {string} text
   * @param {boolean} [refused]
   */
  decide(s, rule, text, refused = false) {
    this.tell({ at: this.now, node: s.id, kind: "decided", rule, text, refused, term: s.term });
  }

  /** @param {Server} s */
  show(s) {
    s.told = this.now;
    const members = membersOf(this, s);
    const role = s.role === "follower" && !votersOf(members).includes(s.id) ? "learner" : s.role;
    this.tell({
      at: this.now,
      node: s.id,
      kind: "node",
      up: s.up,
      paused: s.paused,
      role,
      term: s.term,
      vote: s.vote,
      leader: s.leader,
      commit: s.commit,
      applied: s.commit,
      durable: last(s).index,
      first: s.base.index + 1,
      last: last(s).index,
      snapshot: 0,
      members,
      log: s.log.slice(-24),
      stack: stackOf(this.origin, s),
      peers:
        s.role === "leader"
          ? Object.entries(s.peers).map(([id, p]) => ({
              id: Number(id),
              match: p.match,
              next: p.next,
              quiet_ms: Math.round(this.now - p.heard),
            }))
          : undefined,
      votes: s.role === "candidate" ? { ...s.votes } : undefined,
      timer:
        role === "leader" || role === "learner"
          ? undefined
          : { waited_ms: this.now - s.heard, timeout_ms: s.timeout },
      health: "ok",
    });
  }
}

/** The first ones, as many as a message takes. @param {any[]} entries */
function fitting(entries) {
  let bytes = 0;
  const fits = entries.findIndex(
    (e, i) => (bytes += e.command?.value.length || 1) > batchBytes && i > 0,
  );
  return fits < 0 ? entries : entries.slice(0, fits);
}

/** @param {Wire} w */
function told({ id, type, term, text, refused, fields }) {
  const { entries } = fields;
  if (entries) fields = { ...fields, entries: entries.map(position), count: entries.length };
  return { id, type, term, text, refused, fields };
}
