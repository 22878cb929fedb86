// The live cluster: its events come as a stream, or else its status is polled.
import { call, endpoints, failedOver, failure, findNode, learnMembers, url } from "./api.js";
import { Availability } from "./availability.js";
import { Check } from "./check.js";
import { decodeName } from "./names.js";
import { Recording } from "./recording.js";
import { faultsAt } from "./scene.js";
import { follow } from "./sse.js";
import { eventsOf } from "./status.js";
import { connect } from "./stream.js";
import { reachesMajority, Survey } from "./survey.js";
import { authorization, includes } from "./token.js";

/** @typedef {import("./api.js").Reply} Reply */

/**
 * Where events come from, and where calls go. A recording takes no calls.
 * @typedef {Object} Source
 * @property {"live"|"model"|"file"} kind
 * @property {Recording} recording
 * @property {(ms:number)=>number} edge lets time pass, and returns the latest moment to show
 * @property {(method:string, path:string, body?:any, headers?:any)=>Promise<Reply>} call
 * @property {boolean} faults whether it can be disturbed
 * @property {boolean} data whether it has stacks, keys and decisions
 * @property {string} trouble why nothing comes; "": all is well
 * @property {()=>void} close
 */

const delayMs = 60; // nearly all events are here by then; a message that is late begins a little way on
const skewMs = 300; // between clocks of machines: less is left as it is
const pollMs = 1000; // between requests for the status, without a stream of events
const surveyWaitMs = 500; // for the other members, before a poll is recorded without them
const firstEventMs = 5000; // after which a tab without any event opens a stream of its own
const silenceMs = 2000; // after which a stream may come from a node that is frozen
const pastMs = 60_000; // what is shown of the time before the page was opened

/**
 * The clock of a node, as far as its events tell: how far it is ahead of that of this page. The event
 * that was fastest lately counts.
 */
class Clock {
  constructor() {
    this.now = -Infinity;
    this.before = -Infinity;
    this.turned = 0;
  }

  /** @param {number} at */
  heard(at) {
    const here = performance.now();
    if (here - this.turned > 10_000)
      Object.assign(this, { before: this.now, now: -Infinity, turned: here });
    this.now = Math.max(this.now, at - here);
  }

  get ahead() {
    return Math.max(this.now, this.before);
  }
}

/** Whether an event is the relaying node's report that another one is silent. @param {import("./events.js").Event} e */
const reportedByOthers = (e) => e.kind === "node" && e.role === undefined && !e.health;

/** The node that has a fault in its memory. All nodes have a partition. @param {import("./events.js").Event} e */
const injector = ({ fault }) => fault?.link?.[0] || fault?.disk;

/**
 * Reports whether a status comes from a node that is shutting down. Such a node has forgotten its
 * leader, so its status is no news of the cluster.
 * @param {Reply} r
 */
const isClosed = (r) => r.status === 200 && r.body.reason === "the node was closed";

const noNode = "The page can reach no node. It reconnects when one is back.";

export class Live {
  /** @param {()=>void} changed is called when it has learned what the node offers */
  constructor(changed) {
    this.kind = /** @type {const} */ ("live");
    this.recording = new Recording("live");
    this.call = call;
    this.faults = false;
    this.data = true; // until it is known
    this.trouble = "";
    /** @type {Map<number, Clock>} */
    this.clocks = new Map();
    this.main = new Clock(); // all times are told as by the node that was heard first
    /** @type {any} */
    this.status = null;
    this.availability = new Availability();
    this.survey = new Survey(changed);
    this.changed = changed;
    this.check = new Check(call, changed);
    this.role = "admin"; // of the token; a node without tokens allows everything
    this.prefix = ""; // of the names that the token may use
    this.locked = false; // the node has answered 401
    this.polling = true; // until listen is called
    this.closed = false;
    /** @type {MessagePort|null} */
    this.stream = null;
    this.heardAt = 0; // when the stream last had an event, by performance.now
    this.stopPast = () => {};
    this.timers = [
      setInterval(() => this.recall(), 2000),
      setInterval(() => this.checkStream(), 500),
      setInterval(() => this.polling || this.updateSurvey(), 250),
    ];
    this.ask().then(() => this.poll());
  }

  /** Learns what the node offers, and who else there is. */
  async ask() {
    const [faults, stacks, status] = await Promise.all([
      call("GET", "v1/faults?local=true"),
      call("GET", "v1/stacks?limit=1&consistency=stale"),
      call("GET", "v1/status"),
    ]);
    if (faults.status !== 0) this.faults = faults.status === 200;
    if (stacks.status !== 0) this.data = stacks.status !== 404;
    this.learn(status);
    if (!this.polling && !this.may("admin")) {
      // the token has lost its role
      this.polling = true;
      this.stopStreams();
      this.poll();
    }
  }

  /** Replaces polling by the stream of events, if the token may read that. It costs the nodes more. */
  listen() {
    if (!this.polling || !this.status || this.closed || !this.may("admin")) return;
    Object.assign(this, {
      polling: false,
      recording: new Recording("live"),
      clocks: new Map(),
      main: new Clock(),
    });
    this.connectStream(!failedOver());
    // A shared worker may never deliver an event after its earlier tab has navigated away.
    setTimeout(() => {
      if (this.stream && this.clocks.size === 0) this.connectStream(false);
    }, firstEventMs);
  }

  /** Replaces the connection to the stream of events. @param {boolean} shared see connect */
  connectStream(shared) {
    this.stopStreams();
    const stream = (this.stream = connect(authorization(), shared));
    stream.onmessage = ({ data }) =>
      Array.isArray(data) ? data.forEach((e) => this.take(e)) : this.turned(data);
    this.heardAt = performance.now();
    endpoints.onChange = () => stream.postMessage({ node: endpoints.current });
    endpoints.onChange();
  }

  checkStream() {
    if (this.polling || performance.now() - this.heardAt < silenceMs) return;
    this.heardAt = performance.now();
    findNode();
  }

  /** Has the other members asked for as long as the node in use has no leader with a majority. */
  updateSurvey() {
    const { status } = this;
    if (!status) return null;
    const streamed = this.recording.states.get(status.node_id)?.at(-1);
    const hasLeader = this.polling
      ? status.leader_id && (status.role !== "leader" || reachesMajority(status))
      : !streamed || streamed.leader;
    return this.survey.update(status, !hasLeader && !this.trouble);
  }

  /** Reports whether the token has a role, or a higher one. @param {string} role */
  may(role) {
    return includes(this.role, role);
  }

  /** Takes the status, and the token's role and prefix, from the reply of v1/status. @param {Reply} r */
  learn(r) {
    if (r.status === 401) {
      this.locked = true;
      this.close();
    } else if (r.status === 200) {
      this.status = r.body;
      learnMembers(r.body);
      this.role = r.headers?.get("Drystone-Role") || "admin";
      this.prefix = decodeName(r.headers?.get("Drystone-Prefix") || "");
    }
    this.changed();
  }

  /** Records the status as events, until the source is closed. */
  async poll() {
    while (!this.closed && this.polling) {
      const r = await call("GET", "v1/status", undefined, { "Drystone-Timeout": "2s" });
      if (!isClosed(r)) await this.recordStatus(r);
      else if (!(await findNode(true))) this.disconnect();
      if (!this.polling) return;
      await new Promise((done) => setTimeout(done, pollMs));
    }
  }

  /** Records the reply to one poll, unless the stream has begun meanwhile. @param {Reply} r */
  async recordStatus(r) {
    const listed = r.status === 200 ? await this.availability.membersFor(r.body) : [];
    if (!this.polling) return;
    this.learn(r);
    if (r.status === 0) this.disconnect();
    else this.trouble = failure(r);
    // Until the other members respond, the header would report only that this node has no leader.
    const round = this.updateSurvey();
    if (round && !this.survey.findings)
      await Promise.race([round, new Promise((done) => setTimeout(done, surveyWaitMs))]);
    if (!this.polling || r.status !== 200) return;
    for (const e of eventsOf(r.body, Date.now(), listed)) this.record(e);
  }

  /**
   * Learns of faults that began before this page listened, or whose events are missing. The list is from some
   * moment during the call, so it says nothing about a fault that began or ended meanwhile.
   */
  async recall() {
    if (!this.faults || this.polling || !this.clocks.size) return;
    const asked = this.edge();
    const r = await this.call("GET", "v1/faults");
    if (r.status !== 200) return;
    const { recording } = this;
    const changed = new Set(recording.faults.filter((e) => e.at > asked).map((e) => e.id));
    const known = new Map(faultsAt(recording, asked).map((e) => [e.id, e]));
    for (const { id, text, ...fault } of r.body.faults) {
      if (!known.delete(id) && !changed.has(id))
        recording.add({ at: asked, node: 0, kind: "fault", id, text, fault, healed: false });
    }
    const unsure = (/** @type {number} */ id) =>
      r.body.silent?.includes(id) && recording.states.get(id)?.at(-1)?.up !== false;
    for (const e of known.values()) {
      if (!changed.has(e.id) && !unsure(injector(e)))
        recording.add({ ...e, at: this.edge(), healed: true });
    }
  }

  /** Says why no events come, or asks anew: the node may have another program now. @param {{open:boolean, refused:boolean}} told */
  async turned({ open, refused }) {
    if (open) {
      this.trouble = "";
      this.ask();
    } else if (refused) {
      const r = await call("GET", "v1/events?local=?");
      if (r.status === 401 || r.body?.code === "forbidden") this.ask();
      else this.trouble = r.body?.detail || "This node does not provide an event stream.";
    } else if (!(await findNode())) this.disconnect();
  }

  /** Records that the node in use does not respond. No other node can be reached to report that. */
  disconnect() {
    this.trouble = noNode;
    const last = this.recording.states.get(this.status?.node_id)?.at(-1);
    if (last && last.up !== false)
      this.recording.add({
        at: Math.max(last.at, this.edge()),
        node: last.node,
        kind: "node",
        up: false,
      });
  }

  /** @param {string} data */
  take(data) {
    const e = JSON.parse(data);
    if (typeof e.at !== "number" || !e.kind) return;
    this.trouble = "";
    this.heardAt = performance.now();
    if (this.recording.events.length === 0) this.remember(e.at);
    this.record(e);
  }

  /** @param {import("./events.js").Event} e */
  record(e) {
    if (e.node && !reportedByOthers(e)) {
      let clock = this.clocks.get(e.node);
      if (!clock) this.clocks.set(e.node, (clock = this.clocks.size ? new Clock() : this.main));
      clock.heard(e.at);
    }
    e = this.timed(e);
    this.recording.add(e);
    if (e.up !== false) return;
    for (const f of faultsAt(this.recording, e.at)) {
      // they end with the process
      if (injector(f) === e.node) this.recording.add({ ...f, at: e.at, healed: true });
    }
  }

  /** An event in the time of the main clock, if its node's differs much. @param {import("./events.js").Event} e */
  timed(e) {
    const clock = this.clocks.get(reportedByOthers(e) ? this.status?.node_id : e.node);
    const ahead = clock ? clock.ahead - this.main.ahead : 0;
    return Math.abs(ahead) < skewMs ? e : { ...e, at: e.at - ahead };
  }

  /**
   * Fetches what happened before a moment. It takes seconds from busy nodes, and comes one node after
   * another. So it has a stream of its own, and is sorted into the recording as a whole.
   * @param {number} until
   */
  remember(until) {
    /** @type {import("./events.js").Event[]} */
    const past = [];
    const present = new Set();
    let ended = false;
    const end = () => {
      if (ended) return;
      this.stopPast();
      const whole = new Recording("live");
      for (const e of past.concat(this.recording.events).sort((a, b) => a.at - b.at)) whole.add(e);
      this.recording = whole;
    };
    const event = (/** @type {string} */ data) => {
      const e = JSON.parse(data);
      if (typeof e.at !== "number") return; // a gap
      e.at = this.timed(e).at;
      if (e.at < until) past.push(e);
      else if (present.add(e.node).size >= this.recording.states.size) end();
    };
    const stop = follow(
      url(`v1/events?past_ms=${pastMs}`),
      { ...authorization() },
      { event, ended: end },
    );
    this.stopPast = () => {
      ended = true;
      stop();
    };
    setTimeout(end, 20_000);
  }

  edge() {
    return this.clocks.size ? performance.now() + this.main.ahead - delayMs : 0;
  }

  close() {
    this.closed = true;
    this.check.stop();
    this.stopStreams();
    this.timers.forEach(clearInterval);
  }

  stopStreams() {
    if (!this.stream) return;
    endpoints.onChange = () => {};
    this.stream.onmessage = null;
    this.stream.postMessage({});
    this.stream = null;
    this.stopPast();
  }
}

/** A recording from a file. */
export class File {
  /** @param {{header:any, events:import("./events.js").Event[]}} read */
  constructor({ header, events }) {
    this.kind = /** @type {const} */ ("file");
    this.recording = new Recording(header?.source || "live");
    for (const e of events) this.recording.add(e);
    this.faults = false;
    this.data = false;
    this.trouble = "";
  }

  edge() {
    return this.recording.last;
  }

  /** @returns {Promise<Reply>} */
  async call() {
    return { status: 0, headers: null, ms: 0, body: { detail: "A recording is read-only." } };
  }

  close() {}
}
