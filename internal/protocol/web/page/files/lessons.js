// The panel of lessons: their list, their links, and the text and buttons of a step.
import { Line } from "./act.js";
import { html } from "./html.js";
import { Legend } from "./legend.js";
import { lessons } from "./lessonlist.js";
import { Run } from "./lessonrun.js";
import { Live } from "./live.js";
import { isSite } from "./site.js";
import { chooseView } from "./views.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./lessonrun.js").Lesson} Lesson */

/** @param {Lesson} lesson */
const linkOf = (lesson) => `#lesson=${lesson.id}`;

/** Opens a lesson. The cluster is left alone until the user starts a step. @type {(app:App, lesson:Lesson)=>void} */
function begin(app, lesson) {
  const { source } = app;
  const live = source instanceof Live;
  const voters = live ? source.status?.members.filter((/** @type {any} */ m) => m.voter).length : 0;
  const real = live && source.faults && voters >= lesson.nodes && !lesson.model && (source.data || !lesson.data);
  if (!real) {
    app.model(lesson.model ? lesson.nodes : 5);
    app.source.edge(1500); // it elects its first leader
  }
  const run = new Run(app, lesson);
  run.borrowed = isSite || (live && !real);
  run.showPresent();
  app.memory.lesson = run;
  app.tab = "lessons";
}

/** Keeps the open lesson and the URL in step: the one that has changed since the last frame counts. @param {App} app */
export function followLessonLink(app) {
  const { source, memory } = app;
  const linked = lessons.find((l) => linkOf(l) === location.hash);
  if (linked === memory.linkedLesson) {
    if (!linked || memory.lesson) return;
    history.replaceState(null, "", source instanceof Live ? "#raft" : location.pathname + location.search);
    memory.linkedLesson = undefined;
  } else if (memory.lesson) {
    if (chooseView(app) !== "raft") return; // a look at another view
    memory.lesson.leave();
    memory.linkedLesson = undefined;
  } else if (!(source instanceof Live) || source.status) {
    memory.linkedLesson = linked;
    if (linked) begin(app, linked);
  }
}

/** @param {{app:App}} p */
export function Lessons({ app }) {
  /** @type {Run|null} */
  const run = app.memory.lesson;
  if (run) return html`<${Walk} app=${app} run=${run} />`;
  const where = app.source.kind !== "live" ? "They run on a model inside this page."
    : app.source.faults ? "They inject real faults into this cluster, so do not run them while others depend on it."
    : "They run on a model inside this page. If the cluster was started with --enable-faults, they use the cluster itself.";
  return html`<p>These short lessons show how Raft keeps nodes in agreement while some of them fail. ${where}</p>
    <ol class="tour">${lessons.map((l) => html`<li key=${l.id}><button type="button" onClick=${() => (location.hash = linkOf(l))}>
      <b>${l.title}</b><span>${l.about}</span></button></li>`)}</ol>`;
}

/** @param {{app:App, run:Run}} p */
function Walk({ app, run }) {
  const { lesson, phase, step } = run;
  const pause = run.pauses[step];
  const [say, watch] = (pause || run).texts;
  const buttons = {
    ready: html`<button type="button" class="strong" onClick=${() => run.go()}>${run.trouble ? "Try again" : lesson.steps[step].button}</button>`,
    runs: html`<button type="button" class="strong" disabled>${run.preparing ? "Setting up again…" : "Watch the ring…"}</button>
      <button type="button" onClick=${() => (run.skipping = true)}>Skip ahead</button>
      <button type="button" onClick=${() => (run.stopped = true)}>Stop</button>`,
    happened: html`<button type="button" class="strong" onClick=${() => run.turnTo(step + 1)}>${step === lesson.steps.length - 1 ? "Done" : "Next"}</button>
      ${pause?.began >= app.recording.first && html`<button type="button" onClick=${() => run.play(pause.began, pause.scene.at)}>Replay</button>`}`,
  };
  const reveal = (/** @type {HTMLElement|null} */ e) => {
    if (!e || e.dataset.shown) return;
    e.dataset.shown = "true";
    e.scrollIntoView({ block: "nearest" });
  };
  return html`<article class=${`lesson ${phase} ${lesson.basic ? "basic" : ""}`}>
    <header key=${step} ref=${reveal}><button type="button" class="plain" onClick=${() => run.leave()}>← All lessons</button>
      <small><a href=${linkOf(lesson)} title="The link to this lesson">Link</a> · step ${step + 1} of ${lesson.steps.length}</small></header>
    <h2>${lesson.title}</h2>
    ${say.split("\n").map((text) => html`<p>${text}</p>`)}
    ${watch && html`<p class="watch">${watch}</p>`}
    ${!pause && run.trouble && html`<p class="why" role="alert" ref=${reveal}>${run.trouble}</p>`}
    ${pause && html`<p class="proof" ref=${reveal}><b>✓</b> ${pause.claims.text}</p>`}
    <div class="buttons">${buttons[phase]}
      ${step > 0 && phase !== "runs" && html`<button type="button" onClick=${() => run.turnTo(step - 1)}>Back</button>`}</div>
    <${Line} app=${app} />
    <${Legend} />
  </article>`;
}
