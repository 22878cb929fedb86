// The actions of lessons on a cluster, real or modelled. They make the calls that any client could.
import { endpoints, failure, newKey } from "./api.js";
import { entryAt } from "./cut.js";
import { resumeAll } from "./disturb.js";
import { FaultLease } from "./lessonlease.js";
import { sceneAt } from "./scene.js";

const timeoutMs = 12_000; // of the cluster's time, for what a step waits for
const appendMs = 3000; // for a push, which is never appended if a fault has caught another entry just before it
const clockMs = 800; // a little longer than the shortest interval between two of the leader's clock entries

/** @param {number} ms */
export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** Returns a fault for each link from some nodes to others. @type {(from:number[], to:number[], fault:any)=>any[]} */
export const links = (from, to, fault) =>
  from.flatMap((a) => to.filter((b) => b !== a).map((b) => ({ link: [a, b], ...fault })));

/** Returns faults that lose all messages of a type. @type {(type:string, from:number[], to:number[])=>any[]} */
export const lose = (type, from, to) => links(from, to, { type, loss: 1 });

export class Actor {
  /** @param {import("./main.js").App} app */
  constructor(app) {
    this.app = app;
    this.source = app.source;
    this.real = app.source.kind === "live";
    this.stopped = false;
    /** The link faults and partitions that the lesson has in force, by ID. @type {Map<string, any>} */
    this.faults = new Map();
    /** The nodes that the lesson keeps killed or paused. @type {Set<number>} */
    this.halted = new Set();
    /** On a real cluster, from the lesson's first fault on. @type {FaultLease|null} */
    this.lease = null;
    /** What the steps pass on to each other. @type {any} */
    this.memory = {};
  }

  /** The cluster's time, whatever moment is shown. */
  get now() {
    return this.source.edge(0);
  }

  get scene() {
    return sceneAt(this.source.recording, this.now, 0);
  }

  /** The node that the page uses, which takes the requests. 0 in the model. */
  get self() {
    return /** @type {any} */ (this.source).status?.node_id || 0;
  }

  /** Voters, the leader first and the node of this page last. */
  get order() {
    const { leader, voters } = this.scene;
    const rank = (/** @type {number} */ id) => (id === leader?.id ? 0 : id === this.self ? 2 : 1);
    return [...voters].sort((a, b) => rank(a) - rank(b) || a - b);
  }

  /** The type of message with which an election begins. */
  get campaign() {
    return this.real ? "PreVote" : "RequestVote";
  }

  /** Whether a fault is in force, or a node is halted, and the lesson is not the cause. */
  get hasOtherFaults() {
    const { faults, nodes } = this.scene;
    return (
      faults.some((e) => !this.faults.has(e.id || "")) ||
      nodes.some((n) => ["down", "paused"].includes(n.life) && !this.halted.has(n.id))
    );
  }

  /** @param {number} id */
  node(id) {
    return this.scene.nodes.find((n) => n.id === id);
  }

  /** The entry of a node at an index. @param {number} id @param {number} index */
  entry(id, index) {
    const n = this.node(id);
    return n && entryAt(n.state, index);
  }

  /**
   * Makes a call that belongs to the step, unless the step was stopped.
   * @type {import("./live.js").Source["call"]}
   */
  call(method, path, body, headers) {
    this.checkStopped();
    return this.source.call(method, path, body, headers);
  }

  /**
   * Pushes a value onto the lessons' stack.
   * @param {string} value
   * @param {string} [timeout]
   * @param {number} [node] takes the request, if the page can call it
   */
  push(value, timeout = "10s", node = 0) {
    const headers = { "Drystone-Timeout": timeout, "Idempotency-Key": newKey() };
    const base = (this.real && endpoints.members.get(node)) || "";
    return this.call("POST", `${base}v1/stacks/drystone-lesson/push`, value, headers);
  }

  /** Deletes the lessons' stack from a real cluster, where an earlier lesson may have left values. */
  async clearStack() {
    if (!this.real) return;
    const headers = { "Idempotency-Key": newKey() };
    const r = await this.call("DELETE", "v1/stacks/drystone-lesson", undefined, headers);
    if (failure(r) && r.body?.code !== "no_such_stack") throw new Error(failure(r));
    await this.until(() => this.settled);
  }

  /** Waits for a write, and returns the index of its entry. @param {Promise<import("./api.js").Reply>} write */
  async indexOf(write) {
    const r = await write;
    if (failure(r)) throw new Error(failure(r));
    return Number(r.headers?.get("Drystone-Index") ?? r.body?.index);
  }

  /**
   * Waits until the leader has a new entry that contains a text, and returns its index. Other entries may come first.
   * @param {string} text
   * @param {number} from the lowest possible index
   * @param {number} [ms]
   */
  async findEntry(text, from, ms) {
    const find = () =>
      this.node(this.memory.leader)?.state.log?.find(
        (e) => e.index >= from && e.text?.includes(text),
      );
    await this.until(find, ms);
    return find()?.index || 0;
  }

  /**
   * Keeps the leader's next entry from some nodes. If the leader is writing clock entries, this begins just after one,
   * so that the lesson's push comes next: the leader appends nothing behind an entry that it cannot commit.
   * @param {number[]} ids
   */
  async withholdNextEntry(ids) {
    const { leader } = this.memory;
    const { log = [], last } = this.node(leader)?.state || {};
    const hasCommittedMore = () => (this.node(leader)?.state.commit || 0) > (last || 0);
    if (log.some((e) => e.text === "time")) await this.within(hasCommittedMore, clockMs);
    await this.fault(...lose("AppendEntries", [leader], ids));
  }

  /** Waits until some nodes have the push whose entry contains a text, and stores that and its index. @param {number[]} ids @param {string} text */
  async appended(ids, text) {
    const m = this.memory;
    m.text = text;
    m.index = await this.findEntry(m.text, m.index, appendMs);
    await this.until(() => ids.every((id) => this.entry(id, m.index)));
  }

  /** Injects faults. A node that is killed takes the faults on its links with it. @param {any[]} bodies */
  async fault(...bodies) {
    this.checkStopped();
    if (this.real) this.lease ||= new FaultLease(this.faults, (why) => this.onLeaseLost(why));
    const leased = this.lease && { lease: this.lease.name };
    const problems = await Promise.all(
      bodies.map(async (f) => {
        const r = await this.call("POST", "v1/faults", { ...f, ...leased });
        if (failure(r)) return failure(r);
        if (f.link || f.cut) this.faults.set((r.body.faults?.[0] || r.body).id, f);
        if (f.do === "resume") this.halted.delete(f.node);
        else if (f.node) this.halted.add(f.node);
        if (f.do === "kill") await this.heal((other) => other.link?.[0] === f.node);
        return "";
      }),
    );
    if (problems.some(Boolean)) throw new Error(problems.find(Boolean));
  }

  /** Forgets the faults of a lease that has ended. @param {string} _why */
  onLeaseLost(_why) {
    this.lease = null;
    this.faults.clear();
    this.halted.clear();
  }

  /** Heals some of the lesson's faults, or all faults. @param {(fault:any)=>boolean} [which] */
  async heal(which) {
    const ids = [...this.faults].filter(([, f]) => !which || which(f)).map(([id]) => id);
    for (const id of ids) this.faults.delete(id);
    if (which) await Promise.all(ids.map((id) => this.source.call("DELETE", `v1/faults/${id}`)));
    else await this.call("DELETE", "v1/faults");
  }

  /** Starts a node. It does not wait for the response, which needs a committed entry. @param {number} id */
  async start(id) {
    this.call("POST", "v1/faults", { node: id, do: "start" });
    this.halted.delete(id);
    await this.until(() => this.node(id)?.life === "up");
  }

  /** Has election timers run out. @param {number[]} ids */
  fire(ids) {
    return Promise.all(
      ids.map((id) => this.call("POST", "v1/faults", { clock: id, fire: "election" })),
    );
  }

  checkStopped() {
    if (this.stopped) throw new Error("The step was stopped.");
  }

  /** Waits for a condition, and reports whether it holds. @param {()=>any} holds @param {number} [ms] of the cluster's time */
  async within(holds, ms = timeoutMs) {
    for (const began = this.now; !holds(); await sleep(this.real ? 20 : 0)) {
      this.checkStopped();
      if (this.now - began > ms) return false;
    }
    return true;
  }

  /** @param {()=>any} holds @param {number} [ms] of the cluster's time */
  async until(holds, ms) {
    if (!(await this.within(holds, ms)))
      throw new Error("The cluster did not do what this step is about.");
  }

  /** Has a node campaign until it leads. @param {number} id */
  async elect(id) {
    const leads = () => this.scene.leader?.id === id;
    for (let i = 0; i < 20 && !leads(); i++) {
      await this.fire([id]);
      await this.within(leads, this.real ? 450 : 60);
    }
    await this.until(leads, 0);
  }

  /** Hands leadership to a node, as an operator does. @param {number} to */
  async transfer(to) {
    if (this.scene.leader?.id === to) return;
    await this.call("POST", "v1/leader/transfer", { to });
    await this.until(() => this.scene.leader?.id === to && this.settled);
  }

  /** Whether there is no fault, and all nodes have committed the log of one leader. */
  get settled() {
    const { leader, nodes, faults } = this.scene;
    return (
      !!leader &&
      !faults.length &&
      nodes.every(
        (n) =>
          n.life === "up" && n.state.leader === leader.id && n.state.commit === leader.state.last,
      )
    );
  }

  /** Starts and resumes all nodes, and heals all faults. */
  async restore() {
    this.faults.clear();
    this.halted.clear();
    await Promise.all(
      resumeAll({ now: this.scene }).map((c) => this.source.call(c.method, c.path, c.body)),
    );
  }

  /** Restores the cluster, until all nodes have reported that it is settled. */
  async calm() {
    for (let attempt = 0; attempt < 15; attempt++) {
      await this.restore();
      const began = this.now + 100;
      if (
        await this.within(
          () => this.settled && this.scene.nodes.every((n) => n.state.at > began),
          2000,
        )
      )
        return;
    }
    throw new Error("Not all nodes follow one leader. Start the missing ones.");
  }

  /**
   * Calms the cluster, and stores its leader, the followers, the term and the next index in `memory`.
   * `index` moves on with the steps, and `firstIndex` separates this walk from earlier ones.
   * @param {boolean} [here] whether the page's node leads. It is never killed, since not every page can fail over.
   */
  async begin(here = false) {
    await this.calm();
    if (this.self && here !== (this.scene.leader?.id === this.self))
      await this.transfer(here ? this.self : this.order[1]);
    const [leader, ...followers] = this.order;
    const { term, last = 0 } = this.node(leader)?.state || {};
    return Object.assign(this.memory, {
      leader,
      followers,
      term,
      index: last + 1,
      firstIndex: last + 1,
    });
  }
}
