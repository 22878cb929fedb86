// The column beside the ring: one panel at a time.
import { Checked } from "./check.js";
import { Corner } from "./corner.js";
import { Data } from "./data.js";
import { Disturb } from "./disturb.js";
import { html } from "./html.js";
import { Lessons } from "./lessons.js";
import { Live } from "./live.js";
import { Numbers } from "./numbers.js";
import { RuleList, RulePanel, RuleRecording } from "./rules.js";

/** @typedef {import("./main.js").App} App */

/** @type {[string, string, any][]} */
export const tabs = [
  ["try", "Try it", Corner],
  ["data", "State", Data],
  ["lessons", "Lessons", Lessons],
  ["rules", "Rules", RuleList],
  ["faults", "Faults", Disturb],
  ["numbers", "Numbers", Numbers],
];

/** @param {{app:App}} p */
export function Side({ app }) {
  if (app.source instanceof RuleRecording)
    return html`<${RulePanel} app=${app} source=${app.source} />`;
  const { kind, data } = app.source;
  const live = app.source instanceof Live ? app.source : null;
  const may = (/** @type {string} */ role) => !live || live.may(role);
  const check = live && data && !live.prefix ? live.check : null;
  /** @type {Object<string,boolean|undefined>} */
  const hidden = {
    try: kind === "file" || !may(data ? "write" : "read"),
    data: !data || !may("read"),
    faults: live?.polling,
    numbers: live?.polling,
  };
  const shown = tabs.filter(([id]) => !hidden[id]);
  const [id, , Panel] =
    shown.find(([key]) => key === app.tab) || shown[live?.polling ? 0 : shown.length - 1];
  const move = (/** @type {KeyboardEvent} */ e) => {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[e.key];
    if (!step) return;
    const next =
      shown[(shown.findIndex(([key]) => key === id) + step + shown.length) % shown.length][0];
    open(app, next);
    e.stopPropagation();
    requestAnimationFrame(() => document.getElementById(`tab-${next}`)?.focus());
  };
  return html`<section class="card">
    <div class="tabs" role="tablist" onKeyDown=${move}>${shown.map(
      ([key, text]) => html`<button type="button" role="tab"
      id=${`tab-${key}`} key=${key} aria-selected=${key === id} aria-controls="panel" tabindex=${key === id ? 0 : -1}
      onClick=${() => open(app, key)}>${text}</button>`,
    )}</div>
    <div id="panel" role="tabpanel" aria-labelledby=${`tab-${id}`} class=${`panel ${id}`} key=${id}><${Panel} app=${app} /></div>
  </section>
  ${check && id === "try" && html`<${Checked} check=${check} />`}`;
}

/** @type {(app:App, tab:string)=>void} */
function open(app, tab) {
  app.tab = tab;
  app.line = "";
  app.draw();
}
