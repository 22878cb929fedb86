// The head of the page: the state of the cluster in one sentence, and what is shown.
import { failedOver, pageOf } from "./api.js";
import { html } from "./html.js";
import { repaint } from "./flights.js";
import { Live } from "./live.js";
import { liveVerdict } from "./liveverdict.js";
import { useToken } from "./login.js";
import { RuleRecording } from "./rules.js";
import { isSite } from "./site.js";
import { hasToken } from "./token.js";
import { name, verdict } from "./verdict.js";
import { Navigation } from "./views.js";

/** @typedef {import("./main.js").App} App */

const signs = { good: "✓", warn: "!", bad: "✕", wait: "…" };
const kinds = {
  live: ["Real cluster", "These nodes are running processes"],
  file: ["Recording", "These events were recorded earlier"],
  model: ["Model", "A simplified Raft that runs inside this page"],
};

/** @param {{app:App}} p */
export function Top({ app }) {
  const { source } = app;
  const brand = html`<a class="brand" href="." aria-label="drystone"><img src="page/icon.svg" alt="" width="26" height="26" /><span>drystone</span></a>`;
  const dark = html`<button type="button" class="plain" onClick=${theme} aria-label="Toggle dark mode" title="Toggle dark mode">◐</button>`;
  if (app.view === "welcome") return html`${brand}<div class="source">${dark}</div>`;
  const kind = html`<span class=${`kind ${source.kind}`} title=${kinds[source.kind][1]}>${kinds[source.kind][0]}</span>`;
  const lesson = app.memory.lesson?.lesson;
  // The verdict names terms, so the lessons that come before those have their title here.
  if (lesson && !lesson.uses.includes("term"))
    return html`${brand}<div class="verdict"><h1>${lesson.title}</h1></div><div class="source">${kind}${dark}</div>`;
  const blind = {
    tone: /** @type {const} */ ("bad"),
    head: "Disconnected from the cluster",
    rest: source.trouble,
    offersOthers: true,
  };
  const check = source instanceof Live ? source.check : null;
  const wrong = {
    tone: /** @type {const} */ ("bad"),
    head: "Not linearizable",
    rest: "“Try it” lists the operations that contradict each other.",
  };
  const locked = source instanceof Live &&
    source.locked && { tone: /** @type {const} */ ("wait"), head: "A token is required", rest: "" };
  /** @type {import("./verdict.js").Verdict} */
  const v = locked
    ? locked
    : source.trouble
      ? blind
      : check?.wrong.length
        ? wrong
        : source instanceof RuleRecording
          ? source.verdict(app.player.at)
          : clusterVerdict(app);
  const choose = () => {
    const input = Object.assign(document.createElement("input"), {
      type: "file",
      accept: ".gz,.jsonl,.json,.txt",
    });
    input.onchange = () => input.files?.length && app.open(input.files[0]);
    input.click();
  };
  return html`
    ${brand}
    <${Navigation} app=${app} />
    <div class=${`verdict ${v.tone}`} role="status"><b aria-hidden="true">${signs[v.tone]}</b>
      <h1>${v.head}</h1><p>${v.rest}${v.offersOthers && others(source)}${!source.trouble && check && v !== wrong && check.run > 0 && html`<span aria-live="off"> ${String(check)}.</span>`}</p></div>
    <div class="source">
      ${kind}
      ${source instanceof Live && failedOver() && source.status && html`<span class="what" title="The node that served this page went away">via ${name(source.status.node_id)}</span>`}
      ${source.kind !== "live" && html`<button type="button" onClick=${() => goHome(app)}>${isSite ? "Home" : "Back to the cluster"}</button>`}
      ${
        source instanceof Live &&
        hasToken() &&
        !locked &&
        html`<button type="button" onClick=${() => useToken(app, "")}
        title=${`The token has the role ${source.role}${source.prefix && ` and the prefix ${source.prefix}`}`}>Forget token</button>`
      }
      ${
        app.view === "raft" &&
        html`<button type="button" onClick=${choose} title="Open a recording, or a trace of the simulator">Open</button>
      <button type="button" onClick=${() => app.save()} title="Save the recorded events to a file">Save</button>`
      }
      ${dark}
      <button type="button" class="plain" onClick=${() => {
        app.help = true;
        app.draw();
      }} aria-label="Help" title="Help ( ? )">?</button>
    </div>`;
}

/** Returns the verdict on the moment that the view shows. @param {App} app */
function clusterVerdict(app) {
  const { source } = app;
  const scene = app.view === "raft" ? app.scene : app.now;
  if (app.memory.lesson?.lesson) return verdict(scene, true);
  const isPresent = source instanceof Live && scene === app.now;
  return isPresent ? liveVerdict(source, scene) : verdict(scene);
}

/** @param {App} app */
function goHome(app) {
  if (isSite) history.pushState(null, "", location.pathname);
  app.live();
}

/** The same page at other nodes. @param {any} source */
function others(source) {
  const rest = (source.status?.members || []).filter(
    (/** @type {any} */ m) =>
      m.id !== source.status.node_id && m.http && /^https?:/.test(pageOf(m)),
  );
  const links = rest.map(
    (/** @type {any} */ m) => html` <a href=${pageOf(m) + location.hash}>${name(m.id)}</a>`,
  );
  return links.length > 0 && html` Open it on another node:${links}`;
}

function theme() {
  const root = document.documentElement;
  const dark = root.dataset.theme
    ? root.dataset.theme === "dark"
    : matchMedia("(prefers-color-scheme: dark)").matches;
  root.dataset.theme = dark ? "light" : "dark";
  repaint();
}
