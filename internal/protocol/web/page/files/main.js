// The page: one loop lets time pass, makes a scene of it, and draws that.
import { curl } from "./act.js";
import { failure } from "./api.js";
import { Details } from "./details.js";
import { open, save } from "./events.js";
import { download } from "./export.js";
import { draw, repaint, spots } from "./flights.js";
import { forkOf } from "./fork.js";
import { Help } from "./help.js";
import { html } from "./html.js";
import { onKey } from "./keys.js";
import { partNames } from "./legend.js";
import { chooseIndexes } from "./lessonfocus.js";
import { avoidBusyCluster, followLessonLink } from "./lessons.js";
import { followLink } from "./links.js";
import { File, Live } from "./live.js";
import { Login } from "./login.js";
import { Logs } from "./logs.js";
import { Modelled } from "./modelcalls.js";
import { Player } from "./player.js";
import { sampleQueues } from "./queuerows.js";
import { layout, Ring } from "./ring.js";
import { RuleRecording } from "./rules.js";
import { advance, fade, ratesAt, sceneAt } from "./scene.js";
import { Side } from "./side.js";
import { isSite } from "./site.js";
import { Members } from "./status.js";
import { plural } from "./text.js";
import { Time } from "./time.js";
import { Top } from "./top.js";
import { render } from "./vendor/preact.js";
import { chooseView, Operate, Question } from "./views.js";

/** @typedef {import("./live.js").Source} Source */
/** @typedef {import("./recording.js").Flight} Flight */

const seenMs = 340; // how long a message is seen at least, in real time
const panelMs = 120; // panels need not follow every frame
const busyMs = 125; // nor the ring, when it cannot show each message, and the nodes may need the processor

/** @type {(id:string)=>HTMLElement} */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

export class App {
  constructor() {
    this.player = new Player();
    /** @type {Source} */
    this.source = this.home();
    this.edge = 0;
    this.scene = sceneAt(this.recording, 0, 0);
    /** @type {{node:number, message:Flight|null}} */
    this.picked = { node: 0, message: null };
    this.now = this.scene; // at the edge, whatever moment is shown
    this.view = "";
    this.tab = "try";
    this.all = false; // each heartbeat and each retry is shown
    /** @type {{action:string, text:any, answer:(yes:boolean)=>void}|null} */
    this.question = null;
    this.help = false;
    this.line = ""; // the curl line of the control that was last pointed at
    this.told = ""; // a short message to the reader
    this.toldUntil = 0;
    /** @type {any} */
    this.memory = {}; // of panels
    /** @type {import("./ring.js").Place[]|null} */
    this.knife = null; // a line that is dragged across the ring
    this.size = { width: 0, height: 0 };
    this.drawn = 0;
    this.frame = 0;
    /** @type {string[]} */
    this.rate = []; // what the corner of the ring says of requests, and of faults that have no place in it
  }

  get recording() {
    return this.source.recording;
  }

  /** @param {Source} source */
  play(source) {
    const leavesRule =
      location.hash.startsWith("#rule=") &&
      this.source instanceof RuleRecording &&
      !(source instanceof RuleRecording);
    const leavesModel = location.hash.startsWith("#model") && source.kind !== "model";
    if (leavesRule || leavesModel) history.pushState(null, "", "#raft");
    this.dismissQuestion();
    this.source.close();
    this.source = source;
    this.memory.lesson?.close();
    // The requests of one source must never be sent to another.
    Object.assign(this.memory, { loaded: {}, lesson: null, corner: null, link: null });
    this.line = "";
    this.picked = { node: 0, message: null };
    this.player = new Player();
    if (source.kind === "file") this.player.seek(source.recording.first);
    if (source.kind === "model") this.player.speed = 1 / 10;
    this.draw();
  }

  /** Returns the cluster. The static site has none, and shows its first screen for an empty recording. */
  home() {
    return isSite ? new File({ header: null, events: [] }) : new Live(() => this.draw());
  }

  live() {
    this.play(this.home());
  }

  /** Opens a model: a copy of what is shown, or new. @param {number} [nodes] */
  async model(nodes) {
    const { source, scene } = this;
    const seed = Date.now() | 0;
    if (nodes || scene.nodes.length === 0) {
      const ids = Array.from({ length: nodes || 5 }, (_, i) => i + 1);
      this.play(new Modelled(ids, seed));
      return;
    }
    this.say("Copying the cluster's state…");
    const { fork, isWhole } = await forkOf(source, scene, seed);
    if (this.source !== source) return;
    this.play(fork);
    const part = isWhole ? "" : " It has only a part of the data, so some values are missing.";
    this.say(
      `This is a model, copied from the cluster's state. It does not affect the cluster.${part}`,
    );
  }

  /** Goes on from the moment that is shown in another way; a real cluster does so as a model. */
  fork() {
    const { source } = this;
    if (source instanceof Modelled) {
      source.fork(this.player.at);
      this.player.follows = true;
      this.say("Forked: the events after this moment were discarded.");
      return;
    }
    this.model();
  }

  /** @param {number} at */
  seek(at) {
    this.player.seek(at);
    this.draw();
  }

  /** @param {number} speed */
  speed(speed) {
    this.player.speed = speed;
    this.player.paused = false;
    this.draw();
  }

  /** @param {number} node @param {Flight|null} [message] */
  pick(node, message = null) {
    this.picked = { node: node === this.picked.node ? 0 : node, message };
    if (message && this.source.kind === "model") this.player.paused = true; // so that it can still be dropped
    this.draw();
  }

  /** Loses a message of the model, and plays on. @param {Flight} flight */
  drop(flight) {
    const dropped = this.source instanceof Modelled && this.source.drop(flight, this.player.at);
    Object.assign(this.player, { follows: true, paused: false, back: false });
    this.pick(0);
    this.say(
      dropped ? `The ${flight.event.type} is lost.` : "This message is no longer on its way.",
    );
  }

  /**
   * Asks before an action that destroys or disturbs something. If `text` is a function, each frame
   * calls it, so that the open dialog can show data that arrives later.
   * @type {(action:string, text:any)=>Promise<boolean>}
   */
  confirm = (action, text) =>
    new Promise((answer) => {
      this.dismissQuestion();
      this.question = { action, text, answer };
    });

  /** Closes the open confirmation, as if the user had declined it. */
  dismissQuestion() {
    this.question?.answer(false);
    this.question = null;
    this.draw();
  }

  /** @param {string} text */
  say(text) {
    this.told = text;
    this.toldUntil = 0; // its time begins when it is drawn, or a late frame would never show it
    this.draw();
  }

  /**
   * Makes calls, one after the other, and says what went wrong.
   * @param {import("./act.js").Call[]} calls
   */
  async do(calls) {
    this.line = calls.map(curl).join("\n");
    this.present();
    const answers = await Promise.all(
      calls.map((c) => this.source.call(c.method, c.path, c.body, c.headers)),
    );
    const problem = answers.map(failure).find(Boolean);
    if (problem) this.say(problem);
    this.draw();
    return answers;
  }

  /** Before something is done: it is done now, not in the past that may be shown. */
  present() {
    if (this.source instanceof Modelled && !this.player.follows && this.player.at < this.edge)
      this.fork();
    else if (!this.player.follows) this.player.seek(this.edge);
    this.player.follows = true;
    this.player.paused = false;
  }

  async save() {
    const { recording: r } = this;
    const blob = await save({ began: r.first, source: r.source, nodes: r.nodes, events: r.events });
    download(blob, "jsonl.gz");
  }

  /** @param {Blob} file */
  async open(file) {
    try {
      const read = await open(file);
      this.play(new File(read));
      if (!read.whole)
        this.say(
          `This recording is unfinished or damaged. It plays as far as it is complete: ${read.events.length.toLocaleString("en")} events.`,
        );
      else if (read.bad) this.say(`Skipped ${plural(read.bad, "line")} without a valid event.`);
    } catch (err) {
      this.say(err instanceof Error ? err.message : String(err));
    }
  }

  /**
   * What takes long to compute is computed once a second.
   * @template T
   * @param {string} name
   * @param {()=>T} compute
   * @returns {T}
   */
  memo(name, compute) {
    const known = (this.memory.memo ||= new Map());
    const old = known.get(name);
    if (old && old.of === this.recording && this.frame - old.frame < 1000) return old.value;
    const value = compute();
    known.set(name, { of: this.recording, frame: this.frame, value });
    return value;
  }

  /** Draws all panels soon. */
  draw() {
    this.drawn = 0;
  }

  /** Whether few frames will do: nothing moves, or the nodes are busy and may need this processor. */
  get hurried() {
    return (
      this.view !== "raft" ||
      this.memory.lesson?.still ||
      (navigator.hardwareConcurrency <= 4 && this.now.sampled)
    );
  }

  /** @param {number} now */
  tick(now) {
    const ms = Math.min(250, now - (this.frame || now));
    this.frame = now;
    avoidBusyCluster(this);
    followLessonLink(this);
    const { player, source } = this;
    const view = chooseView(this);
    if (view !== this.view) this.show(view);
    if (view === "raft" && source instanceof Live) source.listen();
    player.target?.visit(this);
    const rule = source instanceof RuleRecording;
    if (rule) player.stopAt = source.pauseAfter(player.at);
    const all = this.all || rule; // its few heartbeats all matter
    // Slow motion waits for each message. At full speed, and under load, a message lingers after its effect.
    const waits = player.speed < 1 && !player.back && !this.recording.sampledAt(player.at);
    const next = (/** @type {number} */ at) =>
      waits ? advance(this.recording, at, ms, player.speed, all) : at + ms * player.speed;
    if (source.kind === "model" && this.memory.lesson?.running) player.follows = false; // the step runs the model at full speed
    const goes = source.kind === "model" && player.follows && !player.paused && !player.back;
    this.edge = source.edge(goes ? next(this.edge) - this.edge : 0);
    player.tick(ms, this.recording.first, this.edge, source.kind === "model", next);
    const played = sceneAt(
      this.recording,
      player.at,
      waits || rule ? 0 : seenMs * player.speed,
      all,
    );
    this.scene = this.memory.lesson?.picture(played) || played;
    this.now = player.at === this.edge ? played : sceneAt(this.recording, this.edge, 0);
    const { width, height } = this.size;
    if (width > 0) {
      const scene = fade(this.scene);
      render(
        html`<${Ring} scene=${scene} size=${this.size} picked=${this.picked.node}
        pick=${(/** @type {number} */ id) => this.pick(id)} rate=${this.memory.lesson ? [] : this.rate} line=${this.knife} />`,
        element("ring"),
      );
      draw(
        /** @type {HTMLCanvasElement} */ (element("flights")),
        scene,
        { width, height },
        this.picked.message?.number || 0,
        player.speed,
      );
    }
    if (now - this.drawn < (this.hurried ? 4 * panelMs : panelMs)) return;
    this.drawn = now;
    this.toldUntil ||= now + 5000;
    if (this.toldUntil < now) this.told = "";
    this.setLayout();
    render(html`<${Top} app=${this} />`, element("top"));
    render(html`<${Operate} app=${this} />`, element("operate"));
    if (view === "raft") this.drawPanels();
    render(
      html`<${Help} app=${this} /><${Login} app=${this} /><${Question} app=${this} />${this.told && html`<p id="told" role="status">${this.told}</p>`}`,
      element("over"),
    );
  }

  /** Sets the classes by which raft.css lays out a lesson, and hides what it has not introduced. */
  setLayout() {
    const run = this.view === "raft" && this.tab === "lessons" && this.memory.lesson;
    const { classList } = document.body;
    classList.toggle("learning", !!run || this.source instanceof RuleRecording);
    classList.toggle("in-lesson", !!run);
    for (const part of partNames) classList.toggle(`before-${part}`, !!run && !run.shows(part));
  }

  /** @param {string} view */
  show(view) {
    this.view = view;
    this.memory.loaded = {};
    element("raft").hidden = element("time").hidden = view !== "raft";
    element("operate").hidden = view === "raft";
    this.draw();
  }

  /** Draws what is around the ring. */
  drawPanels() {
    const { source, scene } = this;
    const { rate, p50 } = ratesAt(this.recording, scene.at, 2000);
    this.rate =
      rate < 0.5 || source instanceof RuleRecording
        ? []
        : [
            `${Math.round(rate).toLocaleString("en")} ${rate < 1.5 ? "request" : "requests"}/s`,
            `in ${(p50 || 0).toFixed((p50 || 0) < 10 ? 1 : 0)}\u00a0ms`,
          ];
    this.rate.push(
      ...(scene.sampled ? ["messages are sampled"] : []),
      ...scene.faults.filter((e) => !e.fault).map((e) => e.text || ""),
    );
    const width = element("logs").clientWidth;
    const run = this.memory.lesson;
    const label = (/** @type {any} */ e) => run?.label(e);
    const columns =
      run && !run.shows("term")
        ? 3
        : width < 600
          ? 4
          : Math.min(16, Math.floor((width - 120) / 104));
    element("raft").classList.toggle("crowded", scene.nodes.length > 6);
    if (source instanceof Live && source.polling)
      render(html`<${Members} status=${source.status} />`, element("logs"));
    else {
      render(
        html`<${Logs} scene=${fade(scene)} committed=${this.recording.committed} columns=${columns} pick=${(/** @type {number} */ id) => this.pick(id)}
        say=${(/** @type {string} */ text) => this.say(text)} label=${label} chosen=${run && chooseIndexes(run, scene, columns)} />`,
        element("logs"),
      );
    }
    render(html`<${Details} app=${this} /><${Side} app=${this} />`, element("side"));
    render(html`<${Time} app=${this} />`, element("time"));
  }
}

/** A click picks a message; a line that is dragged parts the nodes. @param {App} app */
function onPointer(app) {
  const stage = element("stage");
  const place = (/** @type {PointerEvent} */ e) => {
    const box = stage.getBoundingClientRect();
    return { x: e.clientX - box.left, y: e.clientY - box.top };
  };
  /** @type {import("./ring.js").Place|null} */
  let from = null;
  stage.addEventListener("pointerdown", (e) => {
    from = /** @type {Element} */ (e.target).closest(".node") ? null : place(e);
  });
  stage.addEventListener("pointermove", (e) => {
    if (!from || !app.source.faults) return;
    const to = place(e);
    if (Math.hypot(to.x - from.x, to.y - from.y) > 12) app.knife = [from, to];
  });
  stage.addEventListener(
    "click",
    (e) => {
      const at = place(/** @type {PointerEvent} */ (e));
      const near = spots(app.scene, app.size).filter(
        (s) => Math.hypot(s.x - at.x, s.y - at.y) < 14,
      );
      if (app.knife) return;
      if (near.length) {
        e.stopPropagation();
        app.pick(0, near[near.length - 1].flight);
      }
    },
    true,
  );
  window.addEventListener("pointerup", () => {
    const line = app.knife;
    from = null;
    if (!line) return;
    setTimeout(() => (app.knife = null)); // the click that follows is not meant
    const { at } = layout(app.scene, app.size);
    const [a, b] = line;
    const side = [...at]
      .filter(([, p]) => (b.x - a.x) * (p.y - a.y) - (b.y - a.y) * (p.x - a.x) > 0)
      .map(([id]) => id);
    if (side.length === 0 || side.length === at.size)
      return app.say("The line must pass between nodes.");
    const few =
      side.length * 2 <= at.size ? side : [...at.keys()].filter((id) => !side.includes(id));
    const call = { method: "POST", path: "v1/faults", body: { cut: few } };
    app.do([call]);
  });
}

function start() {
  const app = new App();
  /** @type {any} */ (window).drystone = app; // for the console, and for tests
  new ResizeObserver(
    ([e]) => (app.size = { width: e.contentRect.width, height: e.contentRect.height }),
  ).observe(element("stage"));
  window.addEventListener("keydown", (e) => onKey(app, e));
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", repaint);
  onPointer(app);
  window.addEventListener("dragover", (e) => e.preventDefault());
  window.addEventListener("drop", (e) => {
    e.preventDefault();
    if (e.dataTransfer?.files.length) app.open(e.dataTransfer.files[0]);
  });
  followLink(app);
  window.addEventListener("hashchange", () => {
    app.dismissQuestion();
    followLink(app);
  });
  setInterval(() => app.recording.trim(), 5000);
  setInterval(sampleQueues, 5000, app);
  const next = () => requestAnimationFrame(frame);
  const frame = (/** @type {number} */ now) => {
    if (app.hurried) setTimeout(next, busyMs - 16);
    else next();
    app.tick(now);
  };
  next();
}

start();
