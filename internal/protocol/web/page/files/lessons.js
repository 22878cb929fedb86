// A tour of the Raft paper. Each step makes calls as anybody could, and then looks whether what it
// says has happened.
import { curl, healAll, Line } from "./act.js";
import { resumeAll } from "./disturb.js";
import { html } from "./html.js";
import { Legend } from "./legend.js";
import { lessons } from "./lessonlist.js";
import { sceneAt } from "./scene.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./scene.js").Node} Node */
/** @typedef {import("./events.js").Entry} Entry */

/**
 * @typedef {Object} Step
 * @property {string|((l:Run)=>string)} say what happens, for somebody who never read the paper; a paragraph a line
 * @property {string|((l:Run)=>string)} [watch] where to look
 * @property {string} button
 * @property {(l:Run)=>Promise<any>} [run] without it, the step plays on from where the previous one has paused
 * @property {(l:Run)=>string} [happened] what was seen; "": nothing yet
 */
/**
 * @typedef {{id:string, title:string, about:string, nodes:number, data?:boolean, speed?:number, steps:Step[],
 *   label?:(l:Run, e:Entry)=>string}} Lesson label: what it calls an entry in the logs; "": as usual
 */

const timeoutMs = 10_000; // of the cluster's time, for what a step waits for
const lessonSpeed = 1 / 5;

/**
 * One walk through a lesson. Its steps act on the cluster as it is now, while the player follows in
 * slow motion, and pauses at the moment that a step is about.
 */
export class Run {
  /** @param {App} app @param {Lesson} lesson */
  constructor(app, lesson) {
    this.app = app;
    this.lesson = lesson;
    this.step = 0;
    this.phase = /** @type {"ready"|"runs"|"happened"} */ ("ready");
    this.began = 0; // the moments at which the step's action began, and its result was there
    this.ended = 0;
    this.broken = false; // the cluster may not be as the earlier steps left it
    this.preparing = false; // the earlier steps are being repeated
    this.stopped = false;
    this.borrowed = false; // the model has replaced the cluster only for this lesson
    this.proof = "";
    this.trouble = "";
    /** @type {any} */
    this.memory = {};
  }

  get scene() {
    return this.app.now;
  }

  /** The node that the page uses, which takes the requests. 0 in the model. */
  get self() {
    return /** @type {any} */ (this.app.source).status?.node_id || 0;
  }

  /** @param {number} id @returns {Node|undefined} */
  node(id) {
    return this.scene.nodes.find((n) => n.id === id);
  }

  /** The entry of a node at an index. @param {number} id @param {number} index */
  entry(id, index) {
    return this.node(id)?.state.log?.find((e) => e.index === index);
  }

  /** @param {Entry} e */
  label(e) {
    return this.lesson.label?.(this, e);
  }

  /** The first scene from a moment on in which a condition holds. @type {(from:number, holds:(s:import("./scene.js").Scene)=>boolean)=>import("./scene.js").Scene|undefined} */
  firstScene(from, holds) {
    const { recording, edge } = this.app;
    const first = recording.events.find((e) => e.kind === "node" && e.at >= from && e.at <= edge && holds(sceneAt(recording, e.at, 0)));
    return first && sceneAt(recording, first.at, 0);
  }

  /** Voters, the leader first and the node of this page last. */
  get order() {
    const first = this.scene.leader?.id;
    const rank = (/** @type {number} */ id) => (id === first ? 0 : id === this.self ? 2 : 1);
    return [...this.scene.voters].sort((a, b) => rank(a) - rank(b) || a - b);
  }

  /**
   * Makes a call that belongs to the step, so that its curl line is shown.
   * @param {string} method
   * @param {string} path
   * @param {any} [body]
   * @param {any} [headers]
   */
  call(method, path, body, headers) {
    this.checkStopped();
    this.app.line = curl({ method, path, body, headers });
    return this.app.source.call(method, path, body, headers);
  }

  /** @param {any[]} bodies */
  async fault(...bodies) {
    const answers = await Promise.all(bodies.map((b) => this.call("POST", "v1/faults", b)));
    const bad = answers.find((r) => r.status !== 200 && r.status !== 201);
    if (bad) throw new Error(bad.body?.detail || `Fault injection failed with status ${bad.status}.`);
  }

  /** Heals all faults but those on messages of some types. @param {string[]} types */
  async healBut(types) {
    const { source } = this.app;
    const r = await source.call("GET", "v1/faults");
    const others = (r.body?.faults || []).filter((/** @type {any} */ f) => !types.includes(f.type));
    await Promise.all(others.map((/** @type {any} */ f) => source.call("DELETE", `v1/faults/${encodeURIComponent(f.id)}`)));
  }

  /** Has election timers run out, but for nodes that lead or stand already. @param {number[]} ids */
  fire(ids) {
    return Promise.all(ids.map((id) => this.call("POST", "v1/faults", { clock: id, fire: "election" })));
  }

  checkStopped() {
    if (this.stopped) throw new Error("The step was stopped. Trying it again first sets up what it needs.");
  }

  /** Waits for a condition, and reports whether it holds. @param {()=>any} holds @param {number} ms of the cluster's time */
  async within(holds, ms) {
    for (const began = this.app.edge; !holds(); await new Promise((go) => setTimeout(go, 20))) {
      this.checkStopped();
      if (this.app.edge - began > ms) return false;
    }
    return true;
  }

  /** @param {()=>any} holds @param {number} [ms] of the cluster's time */
  async until(holds, ms = timeoutMs) {
    if (!(await this.within(holds, ms))) throw new Error("The cluster did not do what this step is about. Trying it again first sets up what it needs.");
  }

  /** Has a node stand for election until it leads. @param {number} id */
  async elect(id) {
    const leads = () => this.scene.leader?.id === id;
    for (let i = 0; i < 30 && !leads(); i++) {
      await this.fire([id]);
      await this.within(leads, 450);
    }
    await this.until(leads, 0);
  }

  /** Hands leadership to a node, as an operator does. @param {number} to */
  async transfer(to) {
    if (this.scene.leader?.id === to) return;
    await this.call("POST", "v1/leader/transfer", { to });
    await this.until(() => this.scene.leader?.id === to);
  }

  /** Heals all faults and starts all nodes, until all have followed one leader for a while. */
  async calm() {
    for (let attempt = 0; ; attempt++) {
      await restore(this.app);
      const began = this.app.edge;
      let since = Infinity;
      const settled = () => {
        const { leader, nodes } = this.scene;
        const all = leader && nodes.every((n) => n.life === "up" && n.state.at > began && n.state.leader === leader.id && n.state.commit === leader.state.last);
        since = all ? Math.min(since, this.app.edge) : Infinity;
        return this.app.edge - since > 200;
      };
      if (await this.within(settled, 2000)) break;
      if (attempt === 15) throw new Error("Not all nodes follow one leader. Start the missing ones, and try again.");
    }
    await this.app.source.call(healAll.method, healAll.path); // a paused node has kept its faults
  }

  /** Begins the part of a step that is worth watching. */
  watch() {
    this.began = this.app.edge;
    if (!this.preparing) this.replay();
  }

  replay() {
    const { player, source } = this.app;
    if (source.kind === "live" || this.phase === "happened") player.seek(this.began);
    player.stopAt = this.phase === "happened" ? this.ended : Infinity;
    this.app.speed(source.kind === "live" && this.lesson.speed || lessonSpeed);
  }

  /** Runs a step, and returns what it has shown. @param {Step} step */
  async perform(step) {
    let proof = "";
    await step.run?.(this);
    this.ended = 0; // unless happened names an earlier moment
    if (step.happened) await this.until(() => (proof = step.happened?.(this) || ""));
    this.ended ||= this.app.edge;
    return proof;
  }

  /** Repeats the earlier steps at full speed, so that a step can be tried from any state. */
  async prepare() {
    this.preparing = true;
    this.app.player.live();
    try {
      await this.calm();
      for (const step of this.lesson.steps.slice(0, this.step)) await this.perform(step);
    } finally {
      this.preparing = false;
    }
  }

  async attempt() {
    const { player, source } = this.app;
    const step = this.lesson.steps[this.step];
    if (this.broken) await this.prepare();
    this.broken = true;
    if (step.run || source.kind === "model") this.app.present();
    if (step.run) player.live();
    else {
      this.began = source.kind === "live" ? this.ended : player.at;
      if (source.kind === "live") player.seek(this.began);
      this.app.speed(lessonSpeed);
    }
    const proof = await this.perform(step);
    if (proof && source.kind === "live") {
      player.stopAt = this.ended;
      await this.within(() => player.at >= this.ended, Infinity);
      player.stopAt = Infinity;
      player.seek(this.ended);
    }
    player.paused = proof !== "";
    this.broken = false;
    return proof;
  }

  async go() {
    if (this.phase !== "ready") return; // a double click
    Object.assign(this, { phase: "runs", trouble: "", stopped: false });
    this.app.line = "";
    this.app.draw();
    try {
      this.proof = await this.attempt().catch(() => (this.checkStopped(), this.attempt()));
      this.phase = "happened";
    } catch (err) {
      this.phase = "ready";
      this.trouble = err instanceof Error ? err.message : String(err);
      if (this.app.memory.lesson === this) this.app.player.live();
    }
    this.app.draw();
  }

  next() {
    if (this.phase !== "happened") return;
    this.step++;
    this.phase = "ready";
    this.proof = "";
    if (this.step === this.lesson.steps.length) this.leave();
    else if (this.lesson.steps[this.step].run) play(this.app);
    this.app.draw();
  }

  leave() {
    const { app } = this;
    this.stopped = true;
    app.memory.lesson = null;
    app.line = "";
    if (this.borrowed) return app.live();
    play(app);
    restore(app);
  }
}

/** Shows the present. @param {App} app */
function play(app) {
  app.present();
  app.player.live();
  if (app.source.kind === "model") app.speed(lessonSpeed);
}

/** Starts and resumes all nodes, and then heals all faults. @param {App} app */
async function restore(app) {
  for (const c of resumeAll(app).reverse()) await app.source.call(c.method, c.path, c.body);
}

/** @type {(app:App, lesson:Lesson)=>void} */
function begin(app, lesson) {
  const { kind, faults, data } = app.source;
  const run = new Run(app, lesson);
  if (kind === "file" || !faults || app.now.voters.length < lesson.nodes || (lesson.data && !data)) {
    app.model(lesson.nodes);
    run.borrowed = kind === "live";
  }
  play(app);
  app.memory.lesson = run;
  app.draw();
}

/** @param {{app:App}} p */
export function Lessons({ app }) {
  /** @type {Run|null} */
  const run = app.memory.lesson;
  if (run) return html`<${Walk} app=${app} run=${run} />`;
  const where = app.source.kind === "live" && app.source.faults
    ? "They inject real faults into this cluster, so do not run them while others depend on it."
    : "They run on a model inside this page. If the cluster was started with --enable-faults, they use the cluster itself.";
  return html`<p>Six short lessons show how Raft keeps nodes in agreement while some of them fail. ${where}</p>
    <ol class="tour">${lessons.map((l) => html`<li key=${l.id}><button type="button" onClick=${() => begin(app, l)}>
      <b>${l.title}</b><span>${l.about}</span></button></li>`)}</ol>`;
}

/** @param {{app:App, run:Run}} p */
function Walk({ app, run }) {
  const { lesson, phase } = run;
  const step = lesson.steps[run.step];
  const last = run.step === lesson.steps.length - 1;
  const [say, watch] = [step.say, step.watch || ""].map((text) => (typeof text === "string" ? text : text(run)));
  const buttons = {
    ready: html`<button type="button" class="strong" onClick=${() => run.go()}>${run.trouble ? "Try again" : step.button}</button>`,
    runs: html`<button type="button" class="strong" disabled>${run.preparing ? "Setting up again…" : "Watch the ring…"}</button>
      <button type="button" onClick=${() => app.player.live()}>Skip ahead</button>
      <button type="button" onClick=${() => (run.stopped = true)}>Stop</button>`,
    happened: html`<button type="button" class="strong" onClick=${() => run.next()}>${last ? "Done" : "Next"}</button>
      ${run.proof && html`<button type="button" onClick=${() => run.replay()}>Replay</button>`}`,
  };
  const reveal = (/** @type {HTMLElement|null} */ e) => {
    if (!e || e.dataset.shown) return;
    e.dataset.shown = "true";
    e.scrollIntoView({ block: "nearest" });
  };
  return html`<article class=${`lesson ${phase}`}>
    <header key=${run.step} ref=${reveal}><button type="button" class="plain" onClick=${() => { run.leave(); app.draw(); }}>← All lessons</button>
      <small>${run.step + 1} of ${lesson.steps.length}</small></header>
    <h2>${lesson.title}</h2>
    ${say.split("\n").map((text) => html`<p>${text}</p>`)}
    ${watch && html`<p class="watch">${watch}</p>`}
    ${run.trouble && html`<p class="why" role="alert" ref=${reveal}>${run.trouble}</p>`}
    ${phase === "happened" && run.proof && html`<p class="proof" ref=${reveal}><b>✓</b> ${run.proof}</p>`}
    <div class="buttons">${buttons[phase]}</div>
    <${Line} app=${app} />
    <${Legend} />
  </article>`;
}
