// One walk through a lesson. A step acts on the cluster at the cluster's own pace, and then searches the recording
// for the first scene that satisfies its claims. The player follows in slow motion, and pauses at that scene.
import { falseClaim } from "./claims.js";
import { silentMs } from "./cut.js";
import { Actor, sleep } from "./lessonactor.js";
import { focusScene, simplifyScene } from "./lessonfocus.js";
import { lessonAfter, linkOf } from "./lessonlist.js";
import { after, timeOf } from "./recording.js";
import { advance, sceneAt } from "./scene.js";

/** @typedef {import("./claims.js").Claims} Claims */
/** @typedef {import("./events.js").Entry} Entry */
/** @typedef {import("./legend.js").Part} Part */
/** @typedef {import("./recording.js").Recording} Recording */
/** @typedef {import("./scene.js").Scene} Scene */

/**
 * A step has one idea in two sentences: `say` for its action, and its claims' text for the result.
 * @typedef {Object} Step
 * @property {string|((l:Run)=>string)} say
 * @property {string} button
 * @property {Part[]} [introduces] the parts of the picture that appear with this step
 * @property {boolean} [client] whether clients are drawn
 * @property {(l:Run)=>Promise<any>} [run] without it, the step plays on from where the previous one has paused
 * @property {(l:Run, s:Scene)=>Claims|null|undefined|false} claims is called after `run`, for each scene since `l.watch()`.
 *   It must read `s` and `l.memory`, and not the cluster's present state.
 */
/**
 * @typedef {Object} Lesson
 * @property {string} id
 * @property {string} title
 * @property {string} about
 * @property {number} nodes how many it needs
 * @property {boolean} [data] it needs stacks or decisions
 * @property {boolean} [model] it never uses a real cluster
 * @property {Part[]} uses the parts of the picture that it takes from earlier lessons
 * @property {Step[]} steps
 * @property {(memory:any, e:Entry)=>string} [label] its name for an entry; "": as usual
 * @property {(memory:any)=>string|undefined} [response] the response that its client shows in place of “done”
 */
/**
 * A finished step. It keeps its scene, because the recording forgets.
 * @typedef {{began:number, scene:Scene, claims:Claims, say:string, memory:any}} Pause
 */

const lessonSpeed = 1 / 5;
const stepMs = 13_000; // of real time: slow motion hurries to end a step by then,
const minPlayMs = 4000; // but may take this long after a slow action
const searchMs = 5000; // of the recording after a step's action, within which its scene must come
const maxAttempts = 5; // a busy machine holds elections that no step has asked for
const retryHint = "Trying again first sets up what the step needs.";

export class Run extends Actor {
  /** @param {import("./main.js").App} app @param {Lesson} lesson */
  constructor(app, lesson) {
    super(app);
    this.lesson = lesson;
    this.step = 0; // the one that is shown
    /** By step. @type {Pause[]} */
    this.pauses = [];
    this.running = false;
    this.began = 0; // the moment at which the running step's action began
    this.broken = false; // the cluster may not be as the earlier steps left it
    this.preparing = false; // the earlier steps are being repeated
    this.restartedAt = -1; // the last step for which they were repeated
    this.skipping = false;
    this.borrowed = false; // the model has replaced the cluster only for this lesson
    this.displaced = false; // because the cluster is too busy
    this.say = this.sayOf(0); // of the first step that is not finished
    /** Why attempts at the latest step have failed. @type {string[]} */
    this.failures = [];
    this.trouble = "";
  }

  get phase() {
    return this.running ? "runs" : this.pauses[this.step] ? "happened" : "ready";
  }

  /** The pause at which the player stands, if any. */
  get shown() {
    return [this.pauses[this.step], this.pauses[this.step - 1]].find(
      (p) => p?.scene.at === this.app.player.at,
    );
  }

  /** Whether there is no motion to watch. */
  get still() {
    return this.running ? this.skipping : this.app.player.paused && !!this.shown;
  }

  /**
   * Reports whether a part of the picture has been introduced by the step that is shown.
   * @param {Part} part
   */
  shows(part) {
    const { uses, steps } = this.lesson;
    const introduced = steps.slice(0, this.step + 1).flatMap((s) => s.introduces || []);
    return uses.includes(part) || introduced.includes(part);
  }

  /** Returns what the lesson draws in place of the player's scene. @param {Scene} played */
  picture(played) {
    const scene = this.shown?.scene || focusScene(this, played, this.pauses[this.step - 1]?.scene);
    return simplifyScene(this, scene);
  }

  /** @param {Entry} e */
  label(e) {
    return this.lesson.label?.((this.shown || this).memory, e);
  }

  /** @param {number} step */
  sayOf(step) {
    const { say } = this.lesson.steps[step];
    return typeof say === "string" ? say : say(this);
  }

  /** Begins the part of a step that is worth watching. */
  watch(from = this.now) {
    this.checkStopped();
    this.began = from;
    if (!this.preparing) this.play(from, Infinity);
  }

  /** @param {number} from @param {number} to */
  play(from, to) {
    this.app.player.seek(from);
    this.app.player.stopAt = to;
    this.app.speed(lessonSpeed);
  }

  /** Waits for the first scene that satisfies a step's claims. @param {Step} step @param {Scene} [previous] of the last pause */
  async find(step, previous) {
    /** @type {{scene:Scene, claims:Claims}[]} */
    const found = [];
    let [searched, wrong] = [this.began, ""];
    const limit = this.now + searchMs;
    await this.within(() => {
      const { recording: r } = this.source;
      for (const { at, kind } of r.events.slice(
        after(r.events, searched, timeOf),
        after(r.events, this.now, timeOf),
      )) {
        if (at === searched || !["node", "fault", "request"].includes(kind)) continue;
        const scene = focusScene(this, sceneAt(r, at, 0), previous);
        const complete = !this.real || isComplete(r, scene);
        if (!complete && r.last - at < silentMs) break;
        searched = at;
        const claims = complete && isAsReported(r, scene) && step.claims(this, scene);
        if (claims && !(wrong = falseClaim(claims, scene, [...this.faults.keys()])))
          return found.push({ scene, claims });
      }
      return searched > limit;
    });
    if (!found.length)
      throw new Error(
        `The cluster did not do what this step is about${wrong && `: see ${wrong}`}.`,
      );
    return found[0];
  }

  /** Runs a step. The model's time passes in small steps meanwhile, whatever the frame rate. @param {number} i @returns {Promise<Pause>} */
  async perform(i) {
    const step = this.lesson.steps[i];
    const clock = setInterval(() => this.real || this.source.edge(5));
    try {
      if (this.preparing && i === 0) await this.calm();
      this.began = this.now;
      if (step.run) await step.run(this);
      else this.watch(this.pauses[i - 1].scene.at);
      const found = await this.find(step, this.pauses[i - 1]?.scene);
      return { ...found, began: this.began, say: this.sayOf(i), memory: { ...this.memory } };
    } finally {
      clearInterval(clock);
    }
  }

  /** Runs the step that is shown. After a failure, it first repeats the earlier steps. */
  async attempt() {
    if (this.real && (this.broken || this.step === 0)) this.app.player.live();
    else this.app.player.paused = true;
    this.preparing = this.broken;
    this.broken = true;
    if (this.preparing && this.step > 0) this.restartedAt = this.step;
    for (let i = 0; this.preparing && i < this.step; i++) this.pauses[i] = await this.perform(i);
    this.preparing = false;
    this.say = this.sayOf(this.step);
    const pause = await this.perform(this.step);
    this.broken = false;
    return pause;
  }

  /** Plays on to a moment, and hurries evenly if that would take over `ms`. A user's own speed is left alone. @param {number} end @param {number} ms */
  async playTo(end, ms) {
    this.checkStopped();
    const { player, recording, all } = this.app;
    if (player.at < this.began) this.play(this.began, end);
    player.stopAt = end;
    const frames = [];
    for (
      let at = player.at;
      at < end && frames.length < 20_000;
      at = advance(recording, at, 16, lessonSpeed, all)
    )
      frames.push(at);
    for (let played = 0; player.at < end && !this.skipping && !this.stopped;) {
      const before = performance.now();
      await sleep(10);
      if (player.paused || player.back || player.speed !== lessonSpeed) continue;
      played += performance.now() - before;
      player.at = Math.max(player.at, frames[Math.floor((frames.length * played) / ms)] ?? end);
    }
  }

  async go() {
    if (this.phase !== "ready") return; // a double click
    Object.assign(this, {
      running: true,
      trouble: "",
      failures: [],
      stopped: false,
      skipping: false,
    });
    this.app.draw();
    const due = performance.now() + stepMs;
    while (!this.pauses[this.step] && !this.trouble) {
      try {
        const pause = await this.attempt();
        this.broken = this.stopped;
        await this.playTo(pause.scene.at, Math.max(minPlayMs, due - performance.now()));
        this.pauses[this.step] = pause;
      } catch (err) {
        const why = err instanceof Error ? err.message : String(err);
        if (this.failures.push(why) === maxAttempts || this.stopped)
          this.trouble = `${why} ${retryHint}`;
      }
    }
    this.running = false;
    if (this.app.memory.lesson !== this) return;
    if (this.trouble) this.showPresent();
    else this.turnTo(this.step);
  }

  /**
   * Takes back the latest step, whose text and picture show faults that have ended.
   * @override
   * @param {string} why
   */
  async onLeaseLost(why) {
    const hadFaults = this.running || this.faults.size > 0 || this.halted.size > 0;
    this.stopped ||= hadFaults;
    while (this.running) await sleep(20);
    super.onLeaseLost(why);
    if (!hadFaults || this.app.memory.lesson !== this) return;
    if (!this.trouble) this.say = this.pauses.pop()?.say ?? this.say;
    this.step = this.pauses.length;
    this.broken = true;
    this.trouble = `${why} ${retryHint}`;
    this.showPresent();
  }

  /** Does what the main button offers: it starts the step, skips to its end, or goes on. */
  forward() {
    if (this.running) this.skipping = true;
    else if (this.phase === "ready") this.go();
    else {
      this.turnTo(this.step + 1);
      this.go();
    }
  }

  /** Shows a finished step, or the one after the last, without any effect on the cluster. @param {number} step */
  turnTo(step) {
    if (this.running || step < 0 || step > this.pauses.length) return;
    if (step === this.lesson.steps.length) return this.finish();
    if (step === this.pauses.length) this.say = this.sayOf(step);
    this.step = step;
    this.app.seek((this.pauses[step] || this.pauses[step - 1]).scene.at);
    Object.assign(this.app.player, { paused: true, stopAt: Infinity });
  }

  showPresent() {
    this.app.player.live();
    this.app.speed(this.real ? 1 : lessonSpeed);
  }

  /** Opens the next lesson by its link, or returns to the list after the last one. */
  finish() {
    const next = lessonAfter(this.lesson);
    if (next) location.hash = linkOf(next);
    else this.leave();
  }

  leave() {
    const { app } = this;
    this.close();
    app.memory.lesson = null;
    app.memory.lastLesson = this.lesson; // its place in the list gets the focus
    if (this.borrowed) return app.live();
    this.showPresent();
  }

  /** Undoes the lesson's own faults. It first waits for a running step to stop, whose last faults may be on their way. */
  async close() {
    this.stopped = true;
    while (this.running) await sleep(20);
    if (this.real) await this.lease?.end();
    else await this.restore();
  }
}

/** Whether each running voter has reported since a scene, so that no late event can change it. @type {(r:Recording, s:Scene)=>boolean} */
const isComplete = (r, s) =>
  s.nodes.every(
    (n) =>
      n.life !== "up" ||
      !s.voters.includes(n.id) ||
      (r.states.get(n.id)?.findLast((e) => !e.paused)?.at || 0) > s.at,
  );

/** Whether each running node is drawn as it has last reported: cut.js holds nothing back. @type {(r:Recording, s:Scene)=>boolean} */
const isAsReported = (r, s) =>
  s.nodes.every(({ id, life, state, reported }) => {
    const own = r.states.get(id)?.findLast((e) => e.at <= s.at);
    const summary = (/** @type {any} */ e) =>
      String([e.at, e.commit || 0, Object.keys(e.votes || {})]);
    return life !== "up" || (reported === Infinity && summary(own) === summary(state));
  });
