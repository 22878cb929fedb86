// The model as a source: it takes the calls of a node, so that everything that is tried on it can
// be tried on a real cluster as it is.
import { Model } from "./model.js";
import { decodeName } from "./names.js";
import { Recording } from "./recording.js";

/** @typedef {import("./api.js").Reply} Reply */
/** @typedef {import("./scene.js").Scene} Scene */

/**
 * A request that is in the log, and has no answer yet.
 * @typedef {{index:number, term:number, at:number, due:number, command:any, answer:(r:Reply)=>void}} Waiting
 */

const saveEvery = 200; // ms of the model, between the states to which it can go back

export class Modelled {
  /**
   * @param {number[]} ids
   * @param {number} seed
   */
  constructor(ids, seed) {
    this.kind = /** @type {const} */ ("model");
    this.recording = new Recording("model");
    this.faults = true;
    this.data = true;
    this.trouble = "";
    this.model = new Model((e) => this.recording.add(e), ids, seed);
    /** @type {any[]} */
    this.saved = [this.model.save()];
    /** @type {Waiting[]} */
    this.waiting = [];
  }

  /** @param {number} ms */
  edge(ms) {
    this.run(this.model.now + ms);
    return this.model.now;
  }

  /** @param {number} to */
  run(to) {
    while (this.model.now < to) {
      this.model.run(Math.min(to, this.model.now + 5));
      this.waiting = this.waiting.filter((w) => !this.settled(w));
      if (this.model.now >= this.saved[this.saved.length - 1].now + saveEvery) this.saved.push(this.model.save());
    }
    if (this.saved.length > 3000) this.saved.splice(0, 1000);
  }

  /**
   * Makes a moment of the past the present one: what came after it is forgotten.
   * @param {number} at
   */
  fork(at) {
    while (this.saved.length > 1 && this.saved[this.saved.length - 1].now > at) this.saved.pop();
    const state = this.saved[this.saved.length - 1];
    this.recording = this.recording.until(state.now);
    this.model.restore(state);
    this.model.run(at);
  }

  /**
   * Loses one message. If it has arrived, the model first goes back to when it was on its way.
   * @param {import("./recording.js").Flight} flight
   * @param {number} at the moment that is shown
   */
  drop(flight, at) {
    const moment = Math.max(flight.start, Math.min(at, flight.start + 0.5 * flight.usual));
    if (flight.end <= this.model.now) this.fork(moment);
    const dropped = this.model.drop(flight.event.id || "");
    this.saved.push(this.model.save());
    return dropped;
  }

  /** @param {Waiting} w */
  settled(w) {
    if (this.model.now < w.at) w.due = 0; // its time was forgotten
    for (const s of this.model.state.servers) {
      const e = s.log[w.index - s.base.index - 1];
      if (!e || s.commit < w.index) continue;
      if (e.term === w.term) this.answer(w, "applied", reply(200, this.data_().replies.get(w.index)));
      else this.answer(w, "not_applied", problem(409, "A new leader overwrote the entry. The request was not applied."));
      return true;
    }
    if (this.model.now < w.due) return false;
    this.answer(w, "unknown", problem(504, "The request timed out before a majority stored it. Its outcome is unknown: it may still be applied."));
    return true;
  }

  /** @type {(w:Waiting, outcome:string, r:Reply)=>void} */
  answer(w, outcome, r) {
    const { does, name } = w.command;
    r.ms = Math.max(0, this.model.now - w.at);
    if (outcome === "applied") r.headers?.set("Drystone-Index", String(w.index));
    this.model.tell({
      at: this.model.now, node: 0, kind: "request", operation: does, name, outcome, ms: r.ms, replayed: !!r.body?.replayed,
    });
    w.answer(r);
  }

  /** What the committed commands make of stacks, keys and decisions. */
  data_() {
    const servers = this.model.state.servers;
    const newest = servers.reduce((a, b) => (b.commit > a.commit ? b : a));
    return execute(newest.log.filter((e) => e.index <= newest.commit));
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {any} [body]
   * @param {any} [headers]
   * @returns {Promise<Reply>}
   */
  async call(method, path, body, headers = {}) {
    const [, , kind, name, verb] = `/${path.replace(/^\//, "").split("?")[0]}`.split("/").map(decodeName);
    const query = new URLSearchParams(path.split("?")[1]);
    if (kind === "faults") return this.fault(method, name, body);
    if (method === "GET") return browse(this.data_(), query);
    return this.write(method, kind, query.get("name") || name, verb, body, headers);
  }

  /** @type {(method:string, kind:string, name:string, verb:string, body:any, headers:any)=>Promise<Reply>} */
  async write(method, kind, name, verb, body, headers) {
    const does = kind === "kv" ? (method === "DELETE" ? "delete" : "put") : kind === "decide" ? "decide" : verb;
    const leader = this.model.state.servers
      .filter((s) => s.up && !s.paused && s.role === "leader").sort((a, b) => b.term - a.term)[0];
    if (!leader) return problem(503, "There is no leader. The request was not applied: retry it.");
    const value = typeof body === "string" ? body : body?.value ?? "";
    const shown = value.length > 40 ? `${value.length.toLocaleString("en")} bytes` : JSON.stringify(value);
    const text = `${does} ${name}${value && ` ${shown}`}`;
    const command = { does, name, value, key: headers["Idempotency-Key"] || "" };
    const e = this.model.append(leader, "command", text, command);
    const at = this.model.now;
    this.saved.push(this.model.save());
    const due = at + 1000 * (parseFloat(headers["Drystone-Timeout"]) || 10);
    return new Promise((answer) => this.waiting.push({ index: e.index, term: e.term, at, due, command, answer }));
  }

  /** @type {(method:string, id:string, f:any)=>Promise<Reply>} */
  async fault(method, id, f) {
    const m = this.model;
    const state = m.state;
    const tell = (/** @type {any} */ fault, /** @type {string} */ name, healed = false) =>
      m.tell({ at: m.now, node: 0, kind: "fault", id: name, fault, healed });
    if (method === "GET") return reply(200, { faults: state.links.map((l) => ({ id: l.id, ...l.fault })) });
    if (method === "DELETE") {
      for (const l of state.links) if (!id || l.id === id) tell(l.fault, l.id, true);
      state.links = state.links.filter((l) => id && l.id !== id);
      this.saved.push(this.model.save());
      return reply(200, { faults: [] });
    }
    const name = `f${++state.faults}`;
    if (f.link || f.cut) state.links.push({ id: name, fault: f });
    if (f.clock) m.stand(m.server(f.clock));
    if (f.disk && f.stall_ms) m.server(f.disk).stalled = m.now + f.stall_ms;
    if (f.disk && f.fail_sync) this.process(f.disk, "kill");
    if (f.node) this.process(f.node, f.do);
    tell(f, name);
    this.saved.push(this.model.save()); // a fork goes back to what was done, too
    return reply(200, { id: name, ...f });
  }

  /** @type {(id:number, does:string)=>void} */
  process(id, does) {
    const m = this.model;
    const s = m.server(id);
    if (does === "pause" || does === "resume") s.paused = does === "pause";
    else {
      const starts = does === "start" || does === "restart";
      if (does === "restart" || !s.up) Object.assign(s, { commit: s.base.index }); // it is not on disk
      Object.assign(s, { role: "follower", leader: 0, votes: {}, peers: {}, up: starts, paused: false });
      m.reset(s);
    }
    m.show(s);
  }

  close() {}
}

/** A model of what a scene shows. @type {(scene:Scene, seed:number)=>Modelled} */
export function modelOf(scene, seed) {
  const source = new Modelled(scene.voters.length ? scene.voters : [1, 2, 3], seed);
  for (const n of scene.nodes) {
    const s = source.model.state.servers.find((x) => x.id === n.id);
    if (!s) continue;
    const log = structuredClone(n.state.log || []);
    const before = (log[0]?.index || (n.state.last || 0) + 1) - 1;
    Object.assign(s, {
      log, base: { index: before, term: before && log[0] ? log[0].term : 0 },
      up: n.life !== "down" && n.life !== "silent", paused: n.life === "paused",
      role: /candidate|learner/.test(n.state.role || "") ? "follower" : n.state.role, term: n.state.term,
      vote: n.state.vote || 0, leader: n.state.leader || 0, commit: Math.min(n.state.commit || 0, n.state.last || 0),
    });
    s.heard = -n.timer * s.timeout;
    if (s.role !== "leader") continue;
    for (const id of source.model.others(s)) {
      const p = (n.state.peers || []).find((x) => x.id === id);
      const next = p?.next || (n.state.last || 0) + 1;
      s.peers[id] = { match: p?.match || 0, next, tried: next, heard: 0 };
    }
  }
  source.saved = [source.model.save()];
  for (const s of source.model.state.servers) source.model.show(s);
  return source;
}

/** @type {(status:number, body:any)=>Reply} */
function reply(status, body) {
  const headers = new Headers(body?.replayed ? { "Idempotency-Replayed": "true" } : {});
  return { status, headers, ms: 0, body };
}

/** @type {(status:number, detail:string)=>Reply} */
const problem = (status, detail) => reply(status, { detail });

/**
 * The state that commands lead to, and the reply to each. A key that was seen is not done again.
 * @param {any[]} log
 */
export function execute(log) {
  /** @type {Map<string, string[]>} */
  const stacks = new Map();
  /** @type {Map<string, {value:string, revision:string}>} */
  const keys = new Map();
  /** @type {Map<string, string>} */
  const decisions = new Map();
  /** @type {Map<string, any>} */
  const seen = new Map();
  /** @type {Map<number, any>} */
  const replies = new Map();
  for (const e of log) {
    if (!e.command) continue;
    const { does, name, value, key } = e.command;
    if (key && seen.has(key)) {
      replies.set(e.index, { ...seen.get(key), replayed: true });
      continue;
    }
    const stack = stacks.get(name) || [];
    let r = {};
    if (does === "push") {
      stack.push(value);
      stacks.set(name, stack);
      r = { size: stack.length, index: e.index };
    } else if (does === "pop") {
      const empty = stack.length === 0;
      r = { values: empty ? [] : [stack.pop()], empty, size: stack.length, index: e.index };
    } else if (does === "put") {
      keys.set(name, { value, revision: `r${e.index}` });
      r = { revision: `r${e.index}` };
    } else if (does === "delete") {
      r = { deleted: keys.delete(name) };
    } else if (does === "decide") {
      const won = !decisions.has(name);
      if (won) decisions.set(name, value);
      r = { value: decisions.get(name), won, index: e.index };
    }
    replies.set(e.index, r);
    if (key) seen.set(key, r);
  }
  return { stacks, keys, decisions, replies };
}

/** Answers GET /v1/browse, the only read of the model. @type {(data:ReturnType<typeof execute>, query:URLSearchParams)=>Reply} */
function browse({ stacks, keys, decisions }, query) {
  const rows = {
    stack: [...stacks].map(([name, items]) => ({ name, value: items.at(-1) || "", size: items.length })),
    key: [...keys].map(([name, { value }]) => ({ name, value })),
    decision: [...decisions].map(([name, value]) => ({ name, value })),
  }[query.get("type") || ""] || [];
  const counts = { stacks: stacks.size, keys: keys.size, decisions: decisions.size };
  return reply(200, { rows: rows.sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, Number(query.get("limit"))), counts });
}
