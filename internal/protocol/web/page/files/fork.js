// A fork is a model that continues a scene, with the scene's logs and the data that they produced.
import { failure } from "./api.js";
import { Live } from "./live.js";
import { Modelled } from "./modelcalls.js";
import { emptyData, unknownValue } from "./modelstore.js";
import { encodeName, nameOf, pathOf } from "./names.js";
import { decoded } from "./text.js";

/** @typedef {import("./events.js").Entry} Entry */
/** @typedef {import("./live.js").Source} Source */
/** @typedef {import("./modelstore.js").Command} Command */
/** @typedef {import("./modelstore.js").Data} Data */
/** @typedef {import("./scene.js").Scene} Scene */

const maxNames = 20; // of each type, that a fork copies
const maxItems = 100; // from the top of each stack

/**
 * Returns a model of a scene, and whether it has all stacks, keys and decisions of that moment.
 * @param {Source} source
 * @param {Scene} scene
 * @param {number} seed
 */
export async function forkOf(source, scene, seed) {
  const commit = Math.max(0, ...scene.nodes.map((n) => n.state.commit || 0));
  const copy = new Copy(source);
  await copy.read(scene);
  copy.rewind(commit);
  const fork = new Modelled(scene.voters.length ? scene.voters : [1, 2, 3], seed);
  fork.model.origin = copy.data;
  for (const node of scene.nodes) copyNode(fork, node, commit);
  fork.saved = [fork.model.save()];
  for (const s of fork.model.state.servers) fork.model.show(s);
  return { fork, isWhole: copy.isWhole };
}

/**
 * Gives a server the state of a node. The data already has the effect of the entries up to `commit`.
 * @param {Modelled} fork
 * @param {import("./cut.js").Node} node
 * @param {number} commit
 */
function copyNode(fork, { id, life, state, timer }, commit) {
  const s = fork.model.state.servers.find((x) => x.id === id);
  if (!s) return; // a fork has only the voters
  const log = (state.log || []).map((e) => ({
    ...e,
    members: undefined,
    copied: e.index > commit ? commandsOf(e).commands : [],
  }));
  const before = (log[0]?.index || (state.last || 0) + 1) - 1;
  Object.assign(s, {
    log,
    base: { index: before, term: before && log[0] ? log[0].term : 0 },
    up: life !== "down" && life !== "silent",
    paused: life === "paused",
    role: state.role === "leader" ? "leader" : "follower",
    term: state.term || 0,
    vote: state.vote || 0,
    leader: state.leader || 0,
    commit: Math.min(state.commit || 0, state.last || 0),
    copiedStack: state.stack,
  });
  s.heard = -timer * s.timeout;
  if (s.role !== "leader") return;
  for (const other of fork.model.others(s)) {
    const peer = (state.peers || []).find((x) => x.id === other);
    const next = peer?.next || (state.last || 0) + 1;
    s.peers[other] = { match: peer?.match || 0, next, tried: next, heard: 0 };
  }
}

/** Matches one request in an entry's text, such as `push jobs "a"`. A cut value ends with `"…`. */
const requestPattern =
  /(?:^|, )(push|pop|put key|delete key|decide) (.+?)(?: ("(?:\\.|[^"\\])*")(…?))?(?=, |$)/gy;

/**
 * Returns the commands that an entry's text describes, and whether they are its whole effect.
 * @param {Entry} entry
 */
function commandsOf({ kind, text = "" }) {
  const matches = kind === "command" ? [...text.matchAll(requestPattern)] : [];
  const commands = matches.map(([, verb, name, quoted, cut]) => ({
    does: verb.split(" ")[0],
    name,
    value: quoted ? quoted.slice(1, -1).replace(/\\(["\\])/g, "$1") + cut : "",
    key: "",
  }));
  const isParsed = matches.map(([match]) => match).join("") === text;
  return { commands, isWhole: kind !== "command" || text === "time" || isParsed };
}

/** The data of a fork, as far as the page can learn it. */
class Copy {
  /** @param {Source} source */
  constructor(source) {
    this.source = source;
    this.data = emptyData();
    this.isWhole = source instanceof Live;
    /** The log index at which each object was read, by type and name. @type {Map<string, number>} */
    this.readAt = new Map();
  }

  /** Reads the data of a running cluster. A recording has only its events. @param {Scene} scene */
  async read(scene) {
    if (!(this.source instanceof Live) || !this.source.data) return;
    const types = ["stack", "key", "decision"];
    const [stacks, keys, decisions] = await Promise.all(types.map((type) => this.#list(type)));
    for (const { name, value, index } of keys) {
      this.data.keys.set(name, { value, revision: "r0" });
      this.readAt.set(`key ${name}`, index);
    }
    for (const { name, value, index } of decisions) {
      this.data.decisions.set(name, value);
      this.readAt.set(`decision ${name}`, index);
    }
    const shown = scene.nodes.flatMap((n) => n.state.stack?.name ?? []);
    const names = new Set([...stacks.map((s) => s.name), ...shown]);
    await Promise.all([...names].map((name) => this.#readStack(name)));
  }

  /** Sends a stale read, which needs no majority. It returns null after an error. @param {string} path */
  async #get(path) {
    const headers = { "Drystone-Timeout": "2s" };
    const reply = await this.source.call("GET", `${path}&consistency=stale`, undefined, headers);
    if (failure(reply)) {
      if (reply.status !== 404) this.isWhole = false; // a reported stack may have been deleted
      return null;
    }
    const index = reply.headers?.get("Drystone-Index");
    if (!index) this.isWhole = false; // a proxy has removed it, so later writes cannot be undone
    return { body: reply.body, index: Number(index) };
  }

  /** @type {(type:string)=>Promise<{name:string, value:string, index:number}[]>} */
  async #list(type) {
    const prefix = encodeName(this.source instanceof Live ? this.source.prefix : "");
    const reply = await this.#get(`v1/browse?type=${type}&prefix=${prefix}&limit=${maxNames}`);
    if (!reply) return [];
    if (reply.body.counts[`${type}s`] > reply.body.rows.length) this.isWhole = false;
    return reply.body.rows.map((/** @type {any} */ row) => ({
      name: nameOf(row.name, row.encoding),
      value: decoded(row.value ?? "", row.encoding),
      index: reply.index,
    }));
  }

  /** @param {string} name */
  async #readStack(name) {
    const reply = await this.#get(pathOf("stacks", name, `/items?limit=${maxItems}`));
    if (!reply) return;
    const { values, encoding, size } = reply.body;
    const items = values.map((/** @type {string} */ v) => decoded(v, encoding)).reverse();
    this.data.stacks.set(name, { items, unknown: size - items.length });
    this.readAt.set(`stack ${name}`, reply.index);
    if (size > items.length) this.isWhole = false;
  }

  /** Takes the data back to a commit index. @param {number} commit */
  rewind(commit) {
    const { recording } = this.source;
    const states = [...recording.states.values()].flat();
    const newest = Math.max(commit, ...this.readAt.values());
    // An entry that a read has seen may be newer than the last report of its commit.
    const lastLog = states.findLast((s) => s.role === "leader")?.log || [];
    const later = new Map([...lastLog, ...recording.committed.values()].map((e) => [e.index, e]));
    const entries = [...later.values()].filter((e) => e.index > commit && e.index <= newest);
    if (entries.length < newest - commit) this.isWhole = false;
    for (const entry of entries.sort((a, b) => b.index - a.index)) {
      const { commands, isWhole } = commandsOf(entry);
      if (!isWhole) this.isWhole = false;
      for (const command of commands.reverse()) this.#undo(command, entry.index);
    }
    const reports = states.flatMap((s) => (s.stack && s.stack.index <= commit ? s.stack : []));
    reports.sort((a, b) => a.index - b.index);
    for (const report of new Map(reports.map((r) => [r.name, r])).values()) this.#addReport(report);
    for (const { items } of this.data.stacks.values()) {
      if (items.includes(unknownValue)) this.isWhole = false;
    }
  }

  /** Reverts a command whose effect a read has seen. @type {(command:Command, index:number)=>void} */
  #undo({ does, name }, index) {
    const hasSeen = (/** @type {string} */ type) =>
      (this.readAt.get(`${type} ${name}`) ?? 0) >= index;
    const stack = hasSeen("stack") && this.data.stacks.get(name);
    switch (does) {
      case "push":
        if (stack && stack.items.length > 0) stack.items.pop();
        else if (stack && stack.unknown > 0) stack.unknown--;
        return;
      case "pop":
        if (stack) stack.items.push(unknownValue);
        return;
      case "decide":
        if (hasSeen("decision")) this.data.decisions.delete(name);
        return;
      default: // the earlier value of a key is not in the log
        if (hasSeen("key")) this.data.keys.delete(name);
        this.isWhole = false;
    }
  }

  /**
   * Fills in the top of a stack from a node's last report of it, where the reads have left it open.
   * @param {NonNullable<import("./events.js").Event["stack"]>} report
   */
  #addReport({ name, size, top }) {
    const items = top.toReversed();
    const stack = this.data.stacks.get(name);
    if (!stack) {
      const hasOnlyReports = this.readAt.size === 0 && !this.isWhole;
      if (hasOnlyReports) this.data.stacks.set(name, { items, unknown: size - items.length });
      return;
    }
    if (!stack.items.includes(unknownValue)) return;
    // A pop may have found the stack empty, so the report has the right size.
    const below = Math.max(0, size - items.length - stack.unknown);
    stack.items = [...stack.items.slice(0, below), ...items];
  }
}
