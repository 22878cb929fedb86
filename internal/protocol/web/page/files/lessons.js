// The panel of lessons: their list, their links, and the text and buttons of a step.
import { html } from "./html.js";
import { LessonLegend } from "./legend.js";
import { lessonAfter, lessons, linkOf } from "./lessonlist.js";
import { Run } from "./lessonrun.js";
import { Live } from "./live.js";
import { focus, reveal } from "./refs.js";
import { sceneAt } from "./scene.js";
import { isSite } from "./site.js";
import { chooseView } from "./views.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./lessonrun.js").Lesson} Lesson */

const maxEntriesPerSecond = 8; // above this, a lesson's entries leave the reported logs before it can show them

/** Reports whether the cluster has lately committed too many entries for a lesson. @param {App} app */
function isBusy({ recording, edge, now }) {
  const commitOf = (/** @type {import("./scene.js").Scene} */ s) =>
    Math.max(0, ...s.nodes.map((n) => n.state.commit || 0));
  const seconds = 3;
  const before = commitOf(sceneAt(recording, edge - 1000 * seconds, 0));
  return before > 0 && commitOf(now) - before > maxEntriesPerSecond * seconds;
}

/** Opens a lesson. The cluster is left alone until the user starts a step. @type {(app:App, lesson:Lesson, displaced?:boolean)=>void} */
function begin(app, lesson, displaced = false) {
  const { source } = app;
  const live = source instanceof Live;
  const voters = live ? source.status?.members.filter((/** @type {any} */ m) => m.voter).length : 0;
  const suits = voters >= lesson.nodes && (source.data || !lesson.data);
  const real = live && !displaced && source.faults && suits && !lesson.model;
  if (!real) {
    app.model(lesson.nodes);
    app.source.edge(1500); // it elects its first leader
  }
  const run = new Run(app, lesson);
  run.borrowed = isSite || (live && !real);
  run.displaced = displaced;
  run.showPresent();
  app.memory.lesson = run;
  app.tab = "lessons";
}

/** Moves a lesson to the model if its cluster is too busy: before its first step, or after a step has failed. @param {App} app */
export function avoidBusyCluster(app) {
  const run = app.memory.lesson;
  if (!run?.real) return;
  const movable =
    run.phase !== "happened" && (run.failures.length > 1 || (run.step === 0 && !run.running));
  if (movable && isBusy(app)) begin(app, run.lesson, true);
}

/** Returns a ref that focuses a lesson's place in a list, if the user has just left that lesson. @type {(app:App, lesson:Lesson)=>(e:HTMLElement|null)=>void} */
export const focusOnReturn = (app, lesson) => (e) => {
  if (!e?.checkVisibility() || app.memory.lastLesson !== lesson) return;
  app.memory.lastLesson = null;
  e.focus();
};

/** Keeps the open lesson and the URL in step: the one that has changed since the last frame counts. @param {App} app */
export function followLessonLink(app) {
  const { source, memory } = app;
  const linked = lessons.find((l) => linkOf(l) === location.hash);
  if (linked === memory.linkedLesson) {
    if (!linked || memory.lesson) return;
    history.replaceState(
      null,
      "",
      source instanceof Live ? "#raft" : location.pathname + location.search,
    );
    memory.linkedLesson = undefined;
  } else if (memory.lesson) {
    if (chooseView(app) !== "raft") return; // a look at another view
    memory.lesson.leave();
    memory.linkedLesson = undefined;
    if (!linked) return;
    memory.lastLesson = null; // the focus goes to the linked lesson, and not to the list
    followLessonLink(app);
  } else if (!(source instanceof Live) || source.status) {
    memory.linkedLesson = linked;
    if (linked) begin(app, linked);
  }
}

/** @param {{app:App}} p */
export function Lessons({ app }) {
  /** @type {Run|null} */
  const run = app.memory.lesson;
  if (run) return html`<${Walk} key=${run.lesson.id} app=${app} run=${run} />`;
  const where =
    app.source.kind !== "live"
      ? "They run on a model inside this page."
      : app.source.faults
        ? "Most of them inject real faults into this cluster, so do not run them while others depend on it. The faults end when you leave the lesson or close this page."
        : "They run on a model inside this page. If the cluster was started with --enable-faults, they use the cluster itself.";
  return html`<p>These short lessons show how Raft keeps nodes in agreement while some of them fail. ${where}</p>
    <ol class="tour">${lessons.map(
      (
        l,
      ) => html`<li key=${l.id}><button type="button" ref=${focusOnReturn(app, l)} onClick=${() => (location.hash = linkOf(l))}>
      <b>${l.title}</b><span>${l.about}</span></button></li>`,
    )}</ol>`;
}

/** Returns the text of the main button. @param {Run} run */
function forwardLabel({ lesson, phase, step, trouble, preparing }) {
  if (phase === "runs") return preparing && step > 0 ? "Setting up again…" : "Skip ahead";
  if (phase === "ready") return trouble ? "Try again" : lesson.steps[step].button;
  if (step === lesson.steps.length - 1) return lessonAfter(lesson) ? "Next lesson" : "Done";
  return lesson.steps[step + 1].button;
}

/** The buttons are never removed or disabled, because they would lose the focus. @param {{app:App, run:Run}} p */
function Buttons({ app, run }) {
  const pause = run.pauses[run.step];
  const replayable = pause?.began >= app.recording.first;
  const stopOrReplay = () => {
    if (run.running) run.stopped = true;
    else if (replayable) run.play(pause.began, pause.scene.at);
  };
  const forward = (/** @type {MouseEvent} */ e) => {
    // A double click neither skips the step that it has started, nor starts the lesson that it has opened.
    if (e.detail < 2 || run.phase === "happened") run.forward();
  };
  return html`<div class="buttons steps">
    <button type="button" class="strong" ref=${focus} aria-describedby="lesson-text" aria-keyshortcuts="ArrowRight" onClick=${forward}>${forwardLabel(run)}</button>
    <button type="button" aria-disabled=${run.running || run.step === 0} aria-keyshortcuts="ArrowLeft" onClick=${() => run.turnTo(run.step - 1)}>Back</button>
    <button type="button" aria-disabled=${!run.running && !replayable} onClick=${stopOrReplay}>${run.running ? "Stop" : "Replay"}</button>
    <small>or use <kbd>←</kbd><kbd>→</kbd></small></div>`;
}

/** @param {{app:App, run:Run}} p */
function Walk({ app, run }) {
  const { lesson, phase, step } = run;
  const pause = run.pauses[step];
  const { say } = pause || run;
  return html`<article class=${`lesson ${phase}`}>
    <header><button type="button" class="plain" onClick=${() => run.leave()}>← All lessons</button>
      ${lesson.uses.includes("term") && html`<h2>${lesson.title}</h2>`}
      <small><a href=${linkOf(lesson)} title="The link to this lesson">Link</a> · step ${step + 1} of ${lesson.steps.length}</small></header>
    <div id="lesson-text" aria-live="polite">
      ${run.displaced && html`<small>Your cluster is too busy to follow single entries, so this lesson runs on a model.</small>`}
      ${run.restartedAt === step && html`<small class="note">The lesson had to repeat its earlier steps, so the nodes may have other roles now.</small>`}
      ${run.real && phase === "ready" && run.hasOtherFaults && html`<small class="note">This lesson first heals the cluster's faults, and starts all its nodes.</small>`}
      <p key=${say} ref=${reveal}>${say}</p>
      ${!pause && run.trouble && html`<p key="trouble" class="why" ref=${reveal}>${run.trouble}</p>`}
      ${pause && html`<p key=${step} class="proof" ref=${reveal}>${pause.claims.text}</p>`}
    </div>
    <${Buttons} app=${app} run=${run} />
    <${LessonLegend} run=${run} />
  </article>`;
}
