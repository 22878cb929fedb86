// The views of the page: the ring, and those for operators. Each shows what the token's role allows.
import { Browser } from "./browser.js";
import { Cluster } from "./cluster.js";
import { html } from "./html.js";
import { Live } from "./live.js";
import { Operations } from "./operations.js";
import { Queues } from "./queues.js";
import { isSite } from "./site.js";
import { Welcome } from "./welcome.js";

/** @typedef {import("./main.js").App} App */

/** @param {App} app @returns {[string, string, any][]} */
export function viewsOf({ source }) {
  if (!(source instanceof Live) || !source.status) return [];
  /** @type {[string, string, any][]} */
  const own = source.data
    ? [
        ["data", "Data", Browser],
        ["queues", "Queues", Queues],
      ]
    : [["operations", "Operations", Operations]];
  return [
    ["cluster", "Cluster", Cluster],
    ...(source.may("read") ? own : []),
    ["raft", "Raft", null],
  ];
}

/** The view to show: that in the URL, or else the ring for a cluster of `dev`. It is "" until that is known. @param {App} app */
export function chooseView(app) {
  const { source } = app;
  if (isSite && source.kind === "file" && source.recording.events.length === 0) return "welcome";
  if (!(source instanceof Live)) return "raft";
  if (!source.status) return "";
  const [linked] = location.hash.slice(1).split("?");
  return (
    viewsOf(app).find(([id]) => id === linked)?.[0] ||
    (source.status.flags.dev || app.memory.lesson ? "raft" : "cluster")
  );
}

/** @param {{app:App}} p */
export function Navigation({ app }) {
  const [views, run] = [viewsOf(app), app.memory.lesson];
  return (
    views.length > 0 &&
    html`<nav aria-label="Views">${views.map(
      ([id, title]) =>
        html`<a key=${id} href=${id === "raft" && run ? `#lesson=${run.lesson.id}` : `#${id}`} aria-current=${id === app.view ? "page" : null}>${title}</a>`,
    )}</nav>`
  );
}

/** @param {{app:App}} p */
export function Operate({ app }) {
  if (app.view === "welcome") return html`<${Welcome} app=${app} />`;
  const [id, , View] = viewsOf(app).find(([key]) => key === app.view) || [];
  return View && html`<div key=${id} class=${`view ${id}`}><${View} app=${app} /></div>`;
}

/** The dialog of App.confirm. @param {{app:App}} p */
export function Question({ app }) {
  const q = app.question;
  if (!q) return null;
  const close = (/** @type {any} */ e) => {
    app.question = null;
    q.answer(e.target.returnValue === "yes");
    app.draw();
  };
  const show = (/** @type {any} */ e) =>
    e && !e.open && !e.dataset.shown && (e.dataset.shown = "true") && e.showModal();
  const text = typeof q.text === "function" ? q.text() : q.text;
  return html`<dialog id="question" key=${q} ref=${show} onClose=${close} aria-labelledby="question-title">
    <h2 id="question-title">${q.action}?</h2><p>${text}</p>
    <form method="dialog" class="buttons"><button autofocus>Go back</button><button value="yes" class="danger">${q.action}</button></form>
  </dialog>`;
}
