// A recording holds events in the order of their time, sorted by what a scene needs of them.

/** @typedef {import("./events.js").Event} Event */

/**
 * A message on its way. `end` is when it arrived or was lost; Infinity: neither is known.
 * @typedef {Object} Flight
 * @property {number} number
 * @property {number} from
 * @property {number} to
 * @property {number} start
 * @property {number} end
 * @property {string} lost why it was dropped; "": it was not
 * @property {number} usual how long it may be expected to take, while its end is not known
 * @property {boolean} beat it has no news: a plain heartbeat, its reply, or a copy of a message that was still on its way
 * @property {boolean} repeat it equals the previous message of its type on its link, which did not arrive
 * @property {boolean} [plain] it is drawn without its number of entries
 * @property {boolean} [termless] it is drawn without the colour of its term
 * @property {Event} event
 */

const keepMs = 10 * 60 * 1000; // what can be rewound
const mostEvents = 250_000; // some 150 MB
const maxCommitted = 5000; // entries that are remembered: about an hour of time entries
const forgetMs = 10_000; // a message that nobody mentioned for so long was lost
export const slowMs = 1000; // few messages take longer
const earlyMs = 50; // how much sooner an arrival may be told than the departure

/**
 * The first place in a sorted list whose time is after `at`.
 * @template T
 * @param {T[]} list
 * @param {number} at
 * @param {(item:T)=>number} time
 */
export function after(list, at, time) {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (time(list[middle]) <= at) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @param {Event} e */
export const timeOf = (e) => e.at;
/** @param {Flight} f */
export const startOf = (f) => f.start;
/** @param {Flight} f */
export const arrived = (f) => f.end < Infinity && !f.lost;

/**
 * Keeps a list in order. Most items come last, or nearly so.
 * @template T
 * @param {T[]} list
 * @param {T} item
 * @param {(item:T)=>number} time
 */
function insert(list, item, time) {
  const at = time(item);
  if (!list.length || time(list[list.length - 1]) <= at) list.push(item);
  else list.splice(after(list, at, time), 0, item);
}

/** What resets an election timer when it arrives. */
const leads = new Set(["AppendEntries", "Heartbeat", "InstallSnapshot"]);

/** Rules that are followed at every request. */
const routine = new Set(["AE.1", "AE.4", "AE.5", "A.1", "L.2", "L.3", "L.4", "§6.4", "§10.2.1"]);

export class Recording {
  /** @param {string} source "live", "sim", "torture" or "model" */
  constructor(source) {
    this.source = source;
    /** @type {Event[]} */
    this.events = [];
    /** @type {Map<number, Event[]>} */
    this.states = new Map();
    /** @type {Map<number, number[]>} */
    this.heard = new Map();
    /** @type {Flight[]} */
    this.flights = [];
    /** @type {Event[]} */
    this.requests = [];
    /** The requests without the answered reads and the page's own listings. @type {Event[]} */
    this.writes = [];
    /** The model's requests that have no reply yet, by ID. @type {Map<string|undefined, Event>} */
    this.asked = new Map();
    /** Elections, refusals, snapshots and the like, without what happens all the time. @type {Event[]} */
    this.notes = [];
    /** @type {Event[]} */
    this.faults = [];
    /** Who led from when on, and until when; Infinity: it still does, or another one followed. @type {{at:number, end:number, node:number, term:number}[]} */
    this.leaders = [];
    /** @type {Map<string, Flight[]>} */
    this.open = new Map();
    /** Arrivals whose departure was not told yet. @type {Map<string, Event[]>} */
    this.early = new Map();
    /** How long the last message took, by link. @type {Map<string, number>} */
    this.took = new Map();
    /** Those that took longer than slowMs. @type {Flight[]} */
    this.slow = [];
    /** The last message, by link and type. @type {Map<string, Flight>} */
    this.previous = new Map();
    /** The last term and commit index that a leader has sent, by link. @type {Map<string, string>} */
    this.announced = new Map();
    /**
     * Committed entries by index, which nodes report only while they are recent.
     * @type {Map<number, import("./events.js").Entry>}
     */
    this.committed = new Map();
    this.number = 0;
    this.skipped = 0;
    /** When nodes reported that they had left out events. @type {number[]} */
    this.skips = [];
  }

  /** Whether nodes were so busy that they reported only a part of their messages. @param {number} at */
  sampledAt(at) {
    return at - this.skips[after(this.skips, at + 1000, Number) - 1] < 1500; // they report it up to a second later
  }

  /** When it begins. */
  get first() {
    return this.events.length ? this.events[0].at : 0;
  }

  /** When it ends. */
  get last() {
    return this.events.length ? this.events[this.events.length - 1].at : 0;
  }

  get nodes() {
    return [...this.states.keys()].sort((a, b) => a - b);
  }

  /** @param {Event} e */
  add(e) {
    insert(this.events, e, timeOf);
    switch (e.kind) {
      case "node":
        return this.#state(e);
      case "sent":
        return this.#sent(e);
      case "got":
      case "lost":
        return this.#ended(e);
      case "asked":
        return void this.asked.set(e.id, e);
      case "request":
        this.asked.delete(e.id);
        if (e.outcome && e.operation !== "browse") insert(this.writes, e, timeOf);
        return insert(this.requests, e, timeOf);
      case "skipped":
        this.skipped += e.count || 0;
        return insert(this.skips, e.at, Number);
      case "wrote":
        return;
      case "fault":
        insert(this.faults, e, timeOf);
        break;
      case "decided":
        if (!e.refused && routine.has(e.rule || "")) return;
    }
    insert(this.notes, e, timeOf);
  }

  /** @param {Event} e */
  #state(e) {
    let list = this.states.get(e.node);
    if (!list) this.states.set(e.node, (list = []));
    this.#share(e, list[list.length - 1]);
    for (const entry of e.log || []) {
      if (entry.index <= (e.commit || 0)) this.committed.set(entry.index, entry);
    }
    const before = list[after(list, e.at, timeOf) - 1];
    if (e.role === undefined)
      e = { ...before, votes: {}, stack: e.paused ? before?.stack : undefined, ...e }; // another node reports that it is silent
    const same =
      before &&
      before.role === e.role &&
      before.term === e.term &&
      before.vote === e.vote &&
      before.leader === e.leader;
    e = { ...e, since: same ? before.since : e.at };
    insert(list, e, timeOf);
    const last = this.leaders[this.leaders.length - 1];
    if (e.role === "leader" && e.up !== false && (!last || (e.term || 0) > last.term)) {
      this.leaders.push({ at: e.at, end: Infinity, node: e.node, term: e.term || 0 });
    } else if (
      last?.node === e.node &&
      last.end === Infinity &&
      (e.role !== "leader" || e.up === false)
    ) {
      last.end = e.at;
    } else if (
      last?.node === e.node &&
      last.term === e.term &&
      e.role === "leader" &&
      e.up !== false &&
      e.at > last.end
    ) {
      last.end = Infinity; // only its events were missing
    }
  }

  /**
   * Most of a node is as it was before: what is equal is kept once.
   * @param {Event} e
   * @param {Event|undefined} before
   */
  #share(e, before) {
    if (!e.log || !before?.log) return;
    const first = before.log[0]?.index || 0;
    for (let i = 0; i < e.log.length; i++) {
      const old = before.log[e.log[i].index - first];
      if (old && old.term === e.log[i].term && old.text === e.log[i].text) e.log[i] = old;
    }
    if (JSON.stringify(e.members) === JSON.stringify(before.members)) e.members = before.members;
  }

  /** @param {Event} e */
  #sent(e) {
    const key = pairing(e.node, e.to || 0, e);
    const link = `${e.node} ${e.to}`;
    const previous = this.previous.get(`${link} ${e.type}`);
    const flight = {
      number: ++this.number,
      from: e.node,
      to: e.to || 0,
      start: e.at,
      end: Infinity,
      lost: "",
      event: e,
      usual: e.ms ?? this.took.get(link) ?? 0,
      beat: !this.#announces(link, e) && /^Heartbeat/.test(e.type || ""),
      repeat:
        !!previous &&
        !arrived(previous) &&
        previous.event.text === e.text &&
        previous.event.term === e.term,
    };
    this.previous.set(`${link} ${e.type}`, flight);
    insert(this.flights, flight, startOf);
    const early = this.early.get(key);
    while (early && early.length) {
      const end = /** @type {Event} */ (early.shift());
      if (!early.length) this.early.delete(key);
      if (end.at > e.at - earlyMs) return this.#end(flight, end);
    }
    const queue = this.open.get(key);
    if (queue) queue.push(flight);
    else this.open.set(key, [flight]);
  }

  /**
   * Reports whether a leader's message has a new term or commit index for its receiver.
   * @param {string} link
   * @param {Event} e
   */
  #announces(link, e) {
    const commit = e.fields?.leaderCommit ?? e.fields?.commit;
    if (commit === undefined) return false;
    const [before, now] = [this.announced.get(link), `${e.term} ${commit}`];
    const [term, known] = (before || now).split(" ").map(Number);
    const news = term !== e.term || commit > known;
    if (news || !before) this.announced.set(link, now);
    return news;
  }

  /** @param {Event} e */
  #ended(e) {
    const to = e.kind === "got" ? e.node : e.to || e.node;
    const key = pairing(e.from || 0, to, e);
    if (e.kind === "got" && leads.has(e.type || "")) {
      let list = this.heard.get(to);
      if (!list) this.heard.set(to, (list = []));
      insert(list, e.at, Number);
    }
    const queue = this.open.get(key);
    const most = this.#patience(e.from || 0, to);
    while (queue && queue.length) {
      const flight = /** @type {Flight} */ (queue.shift());
      if (!queue.length) this.open.delete(key);
      const took = e.at - flight.start;
      const other = queue.length && queue[0].start <= e.at; // equal, and later
      if (took > (other ? most : forgetMs)) continue;
      if (e.kind === "got") for (const copy of queue) copy.beat ||= copy.start <= e.at;
      return this.#end(flight, e);
    }
    const early = this.early.get(key);
    if (early) early.push(e);
    else this.early.set(key, [e]);
  }

  /**
   * How long a message may take, if one that is equal left later. The arrival of some is never told, and
   * those that follow must not be taken for them.
   * @param {number} from
   * @param {number} to
   */
  #patience(from, to) {
    let late = 0;
    for (const { fault, healed } of this.faults) {
      if (!healed && fault?.delay_ms && fault.link[0] === from && fault.link[1] === to)
        late = fault.delay_ms;
    }
    return 30 + 2 * Math.max(late, this.took.get(`${from} ${to}`) || 0);
  }

  /**
   * @param {Flight} flight
   * @param {Event} e
   */
  #end(flight, e) {
    flight.end = Math.max(e.at, flight.start);
    if (e.kind === "got") this.took.set(`${flight.from} ${flight.to}`, flight.end - flight.start);
    if (e.kind === "lost") flight.lost = e.why || "lost";
    if (flight.end - flight.start > slowMs) this.slow.push(flight);
  }

  /** Forgets what is too old. Call it every few seconds. */
  trim() {
    const oldest = [...this.committed.keys()].slice(0, -maxCommitted);
    for (const index of oldest) this.committed.delete(index);
    const many =
      this.events.length > mostEvents ? this.events[this.events.length - mostEvents].at : 0;
    const from = Math.max(this.last - keepMs, many);
    if (this.first >= from) return;
    const cut = (/** @type {any[]} */ list, /** @type {(x:any)=>number} */ time) =>
      list.splice(0, after(list, from, time));
    cut(this.events, timeOf);
    cut(this.flights, startOf);
    this.slow = this.slow.filter((f) => f.end >= from);
    cut(this.requests, timeOf);
    cut(this.writes, timeOf);
    cut(this.notes, timeOf);
    const old = new Map(cut(this.faults, timeOf).map((e) => [e.id, e]));
    this.faults.unshift(
      ...[...old.values()]
        .filter((e) => !e.healed && (e.fault?.link || e.fault?.cut))
        .sort((a, b) => a.at - b.at),
    ); // still in force
    cut(this.skips, Number);
    for (const list of this.heard.values()) cut(list, Number);
    for (const list of this.states.values()) {
      list.splice(0, Math.max(0, after(list, from, timeOf) - 1)); // the state at that moment stays
    }
    for (const [key, queue] of this.open) {
      while (queue.length && queue[0].start < this.last - forgetMs) queue.shift();
      if (!queue.length) this.open.delete(key);
    }
    for (const [key, list] of this.early) {
      if (list[list.length - 1].at < this.last - forgetMs) this.early.delete(key);
    }
  }

  /**
   * A recording of the same, up to a moment: the future is forgotten.
   * @param {number} at
   */
  until(at) {
    const past = new Recording(this.source);
    for (const e of this.events) if (e.at <= at) past.add(e);
    return past;
  }
}

/**
 * Equal for the departure and the arrival of a message.
 * @param {number} from
 * @param {number} to
 * @param {Event} e
 */
function pairing(from, to, e) {
  return `${from} ${to} ${e.type} ${e.term} ${e.text} ${e.id}`;
}
