// The model as a source: it takes the calls of a node, so that everything that is tried on it can
// be tried on a real cluster as it is.
import { Model } from "./model.js";
import { submit } from "./modelclients.js";
import { reconfigure } from "./modelmembers.js";
import { execute, sizeOf, topOf } from "./modelstore.js";
import { decodeName } from "./names.js";
import { Recording } from "./recording.js";

/** @typedef {import("./api.js").Reply} Reply */

/** By error code. @type {Object<string, [number, string]>} */
const failures = {
  no_leader: [503, "There is no leader. The request was not applied: retry it."],
  overwritten: [409, "A new leader overwrote the entry. The request was not applied."],
  outcome_unknown: [
    504,
    "The request ended before its node saw it committed. Its outcome is unknown: it may still be applied.",
  ],
};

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
    this.model = new Model((e) => this.record(e), ids, seed);
    /** @type {any[]} */
    this.saved = [this.model.save()];
    /** The calls without a reply, by request ID. @type {Map<string|undefined, (r:Reply)=>void>} */
    this.waiting = new Map();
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
      if (this.model.now >= this.saved[this.saved.length - 1].now + saveEvery)
        this.saved.push(this.model.save());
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
    for (const [id, answer] of this.waiting) {
      if (this.model.state.requests.some((q) => q.id === id)) continue;
      this.waiting.delete(id);
      answer(problem(409, "The model went back to before this request."));
    }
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

  /** Replaces all servers by followers that start with one server's data, as after a restore. @type {(from:number, ids:number[])=>void} */
  copyServer(from, ids) {
    const m = this.model;
    const original = { ...m.server(from), up: true, role: "follower", vote: 0, leader: 0 };
    m.state.members = { voters: ids, next: [], learners: [] };
    m.state.servers = ids.map((id) => ({ ...structuredClone(original), id }));
    for (const s of m.state.servers) {
      m.reset(s);
      m.show(s);
    }
    this.saved.push(m.save());
  }

  /**
   * Replaces the random timeout of a server's running election timer.
   * @type {(id:number, ms:number)=>void}
   */
  setElectionTimeout(id, ms) {
    const s = this.model.server(id);
    s.timeout = ms;
    this.model.show(s);
    this.saved.push(this.model.save());
  }

  /** Passes an event on, and completes the call that it answers. @param {import("./events.js").Event} e */
  record(e) {
    this.recording.add(e);
    const answer = e.kind === "request" && this.waiting.get(e.id);
    if (!answer) return;
    this.waiting.delete(e.id);
    const r =
      e.outcome === "applied"
        ? reply(200, this.data_().replies.get(e.index || 0))
        : problem(...failures[e.code || ""]);
    if (e.index) r.headers?.set("Drystone-Index", String(e.index));
    answer({ ...r, ms: e.ms || 0 });
  }

  /** What the committed commands make of stacks, keys and decisions. */
  data_() {
    const servers = this.model.state.servers;
    const newest = servers.reduce((a, b) => (b.commit > a.commit ? b : a));
    return execute(
      this.model.origin,
      newest.log.filter((e) => e.index <= newest.commit),
    );
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {any} [body]
   * @param {any} [headers]
   * @returns {Promise<Reply>}
   */
  async call(method, path, body, headers = {}) {
    const [, , kind, name, verb] = `/${path.replace(/^\//, "").split("?")[0]}`
      .split("/")
      .map(decodeName);
    const query = new URLSearchParams(path.split("?")[1]);
    if (kind === "faults") return this.fault(method, name, body);
    if (method === "GET") return browse(this.data_(), query);
    if (kind === "members")
      return this.change(
        method === "DELETE" ? "remove" : verb ? "promote" : "add",
        Number(name ?? body?.id),
      );
    return this.write(method, kind, query.get("name") || name, verb, body, headers);
  }

  get leader() {
    return this.model.state.servers
      .filter((s) => s.up && !s.paused && s.role === "leader")
      .sort((a, b) => b.term - a.term)[0];
  }

  /** Unlike a node, it replies as soon as the change has begun. @type {(does:"add"|"promote"|"remove", id:number)=>Reply} */
  change(does, id) {
    if (!this.leader) return problem(...failures.no_leader);
    const index = reconfigure(this.model, this.leader, does, id);
    if (typeof index === "string") return problem(409, index);
    this.saved.push(this.model.save());
    return { ...reply(200, {}), headers: new Headers({ "Drystone-Index": String(index) }) };
  }

  /** @type {(method:string, kind:string, name:string, verb:string, body:any, headers:any)=>Promise<Reply>} */
  async write(method, kind, name, verb, body, headers) {
    const does =
      kind === "kv"
        ? method === "DELETE"
          ? "delete"
          : "put"
        : kind === "decide"
          ? "decide"
          : verb;
    const { leader } = this;
    if (!leader) return problem(...failures.no_leader);
    const value = typeof body === "string" ? body : (body?.value ?? "");
    const shown =
      value.length > 40 ? `${value.length.toLocaleString("en")} bytes` : JSON.stringify(value);
    const text = `${does} ${name}${value && ` ${shown}`}`;
    const command = { does, name, value, key: headers["Idempotency-Key"] || "" };
    const id = submit(
      this.model,
      leader.id,
      text,
      command,
      1000 * (parseFloat(headers["Drystone-Timeout"]) || 10),
    );
    this.saved.push(this.model.save());
    return new Promise((answer) => this.waiting.set(id, answer));
  }

  /** @type {(method:string, id:string, f:any)=>Promise<Reply>} */
  async fault(method, id, f) {
    const m = this.model;
    const state = m.state;
    const tell = (/** @type {any} */ fault, /** @type {string} */ name, healed = false) =>
      m.tell({ at: m.now, node: 0, kind: "fault", id: name, fault, healed });
    if (method === "GET")
      return reply(200, { faults: state.links.map((l) => ({ id: l.id, ...l.fault })) });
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
      Object.assign(s, {
        role: "follower",
        leader: 0,
        votes: {},
        peers: {},
        up: starts,
        paused: false,
      });
      m.reset(s);
    }
    m.show(s);
  }

  close() {}
}

/** @type {(status:number, body:any)=>Reply} */
function reply(status, body) {
  const headers = new Headers(body?.replayed ? { "Idempotency-Replayed": "true" } : {});
  return { status, headers, ms: 0, body };
}

/** @type {(status:number, detail:string)=>Reply} */
const problem = (status, detail) => reply(status, { detail });

/** Answers GET /v1/browse, the only read of the model. @type {(data:ReturnType<typeof execute>, query:URLSearchParams)=>Reply} */
function browse({ stacks, keys, decisions }, query) {
  const rows =
    {
      stack: [...stacks].map(([name, stack]) => ({
        name,
        value: topOf(stack, 1)[0] ?? "",
        size: sizeOf(stack),
      })),
      key: [...keys].map(([name, { value }]) => ({ name, value })),
      decision: [...decisions].map(([name, value]) => ({ name, value })),
    }[query.get("type") || ""] || [];
  const counts = { stacks: stacks.size, keys: keys.size, decisions: decisions.size };
  return reply(200, {
    rows: rows.sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, Number(query.get("limit"))),
    counts,
  });
}
