// A tour of the Raft paper. Each step makes calls as anybody could, and then looks whether what it
// says has happened.
import { curl, Line } from "./act.js";
import { resumeAll } from "./disturb.js";
import { html } from "./html.js";
import { Legend } from "./legend.js";
import { lessons } from "./lessonlist.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./scene.js").Node} Node */

/**
 * @typedef {Object} Step
 * @property {string|((l:Run)=>string)} say what happens, for somebody who never read the paper; a paragraph a line
 * @property {string} [watch] where to look
 * @property {string} button
 * @property {(l:Run)=>Promise<any>} [run]
 * @property {(l:Run)=>string} [happened] what was seen; "": nothing yet
 */
/** @typedef {{id:string, title:string, about:string, nodes:number, data?:boolean, steps:Step[]}} Lesson */

const patienceMs = 20_000;

/** One walk through a lesson. */
export class Run {
  /** @param {App} app @param {Lesson} lesson */
  constructor(app, lesson) {
    this.app = app;
    this.lesson = lesson;
    this.step = 0;
    this.phase = /** @type {"ready"|"runs"|"happened"} */ ("ready");
    this.began = 0;
    this.proof = "";
    this.trouble = "";
    /** @type {any} */
    this.memory = {};
  }

  get scene() {
    return this.app.scene;
  }

  /** The node that serves this page: it must stay. 0 in the model. */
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

  /** @param {()=>any} holds @param {number} [ms] of the cluster's time */
  async until(holds, ms = patienceMs) {
    const began = this.app.edge;
    while (!holds()) {
      if (this.app.edge - began > ms) throw new Error("This step timed out. Try it again.");
      if (this.app.memory.lesson !== this) throw new Error("The lesson was closed.");
      await new Promise((go) => setTimeout(go, 20));
    }
  }

  /** @param {number} ms of the cluster's time */
  wait(ms) {
    const end = this.app.edge + ms;
    return this.until(() => this.app.edge >= end, 2 * ms + 1000);
  }

  /** Has a node stand for election until it leads. @param {number} id */
  async elect(id) {
    const leads = () => this.scene.leader?.id === id;
    for (let i = 0; i < 30 && !leads(); i++) {
      await this.fire([id]);
      await this.until(leads, 450).catch(() => {});
    }
    await this.until(leads, 0);
  }

  /** Hands leadership to a node, as an operator does. @param {number} to */
  async transfer(to) {
    if (this.scene.leader?.id === to) return;
    await this.call("POST", "v1/leader/transfer", { to });
    await this.until(() => this.scene.leader?.id === to);
  }

  /** All is well: no faults, all nodes up, and all follow one for a while. */
  async calm() {
    for (const c of resumeAll(this.app)) await this.app.source.call(c.method, c.path, c.body);
    let since = Infinity;
    await this.until(() => {
      const { leader, nodes } = this.scene;
      const all = leader && nodes.every((n) => n.life === "up" && n.state.leader === leader.id);
      since = all ? Math.min(since, this.app.edge) : Infinity;
      return this.app.edge - since > 200;
    });
  }

  async go() {
    if (this.phase !== "ready") return; // a double click
    const step = this.lesson.steps[this.step];
    this.app.present();
    this.phase = "runs";
    this.trouble = "";
    this.began = this.app.edge;
    this.app.line = "";
    this.app.draw();
    try {
      await step.run?.(this);
      if (step.happened) await this.until(() => (this.proof = step.happened?.(this) || ""));
      this.phase = "happened";
    } catch (err) {
      this.phase = "ready";
      this.trouble = err instanceof Error ? err.message : String(err);
    }
    this.app.draw();
    show();
  }

  next() {
    if (this.phase !== "happened") return;
    this.step++;
    this.phase = "ready";
    this.proof = "";
    this.app.player.live();
    if (this.app.source.kind === "model") this.app.speed(1 / 5);
    if (this.step === this.lesson.steps.length) leave(this.app);
    this.app.draw();
    show();
  }
}

/** On a phone, the words are below the ring: scrolls to where they begin. */
function show() {
  if (innerWidth > 900) return;
  setTimeout(() => document.querySelector(".lesson")?.scrollIntoView({ behavior: "smooth" }), 200);
}

/** @param {App} app */
function leave(app) {
  app.memory.lesson = null;
  app.line = "";
  if (app.source.faults) app.do(resumeAll(app));
}

/** @type {(app:App, lesson:Lesson)=>void} */
function begin(app, lesson) {
  const live = app.source.kind === "live" && app.source.faults && app.scene.voters.length >= lesson.nodes && (!lesson.data || app.source.data);
  if (!live && app.source.kind !== "model") app.model(Math.max(lesson.nodes, 3));
  if (app.source.kind === "model") {
    if (app.scene.voters.length < lesson.nodes && !live) app.model(lesson.nodes);
    app.speed(1 / 5);
  }
  const run = new Run(app, lesson);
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
  const again = () => { app.player.seek(run.began); app.speed(app.source.kind === "model" ? 1 / 10 : 1 / 20); };
  return html`<article class=${`lesson ${phase}`}>
    <header><button type="button" class="plain" onClick=${() => { leave(app); app.draw(); }}>← All lessons</button>
      <small>${run.step + 1} of ${lesson.steps.length}</small></header>
    <h2>${lesson.title}</h2>
    ${(typeof step.say === "string" ? step.say : step.say(run)).split("\n").map((text) => html`<p>${text}</p>`)}
    ${step.watch && html`<p class="watch">${step.watch}</p>`}
    ${run.trouble && html`<p class="why">${run.trouble}</p>`}
    ${phase === "happened" && run.proof && html`<p class="proof"><b>✓</b> ${run.proof}</p>`}
    <div class="buttons">
      ${phase === "happened" ? html`<button type="button" class="strong" onClick=${() => run.next()}>${last ? "Done" : "Next"}</button>
          ${run.proof && html`<button type="button" onClick=${again}>Replay slowly</button>`}`
        : html`<button type="button" class="strong" disabled=${phase === "runs"} onClick=${() => run.go()}>${phase === "runs" ? "Watch the ring…" : step.button}</button>`}
    </div>
    <${Line} app=${app} />
    <${Legend} />
  </article>`;
}
