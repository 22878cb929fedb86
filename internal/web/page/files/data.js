// The stacks, keys and decisions themselves, as they are now.
import { html } from "./html.js";

/** @typedef {import("./main.js").App} App */

const most = 12; // of each kind
const every = 1000; // ms

/** @param {App} app @returns {any} */
const memory = (app) => {
  const m = (app.memory.data ||= { at: 0, asked: new Map() });
  if (m.source !== app.source) Object.assign(m, { source: app.source, at: 0, stacks: [], keys: [], trouble: "", asked: new Map() });
  return m;
};

/** Reads everything that is shown. @param {App} app */
async function refresh(app) {
  const m = memory(app);
  const { source } = app;
  if (performance.now() - m.at < every) return;
  m.at = Infinity; // one at a time
  const get = (/** @type {string} */ path) => source.call("GET", path, undefined, { "Drystone-Timeout": "2s" });
  const [stacks, keys] = await Promise.all([get(`v1/stacks?limit=${most}`), get(`v1/kv?limit=${most}`)]);
  const bad = [stacks, keys].find((r) => r.status !== 200);
  m.trouble = bad ? bad.body?.detail || "This node does not respond." : "";
  if (!bad) {
    const items = await Promise.all((stacks.body.stacks || []).map((/** @type {any} */ s) => get(`v1/stacks/${encodeURIComponent(s.name)}/items?limit=5`)));
    m.stacks = (stacks.body.stacks || []).map((/** @type {any} */ s, /** @type {number} */ i) => ({ ...s, values: items[i].body?.values || [] }));
    const values = await Promise.all((keys.body.keys || []).map((/** @type {any} */ k) => get(`v1/kv/${encodeURIComponent(k.key)}`)));
    m.keys = (keys.body.keys || []).map((/** @type {any} */ k, /** @type {number} */ i) => ({ ...k, value: text(values[i].body) }));
    m.more = !!(stacks.body.next || keys.body.next);
  }
  await decisions(app, get);
  m.at = performance.now();
}

/** There is no list of decisions: those are shown that somebody made while this page listened. @type {(app:App, get:any)=>Promise<void>} */
async function decisions(app, get) {
  const { asked } = memory(app);
  const made = app.recording.requests.filter((e) => e.operation === "decide" && e.name).slice(-most);
  for (const { name } of made) if (!asked.has(name)) asked.set(name, "");
  for (const [name, value] of asked) {
    if (value) continue;
    const r = await get(`v1/decide/${encodeURIComponent(name)}`);
    if (r.status === 200) asked.set(name, text(r.body.value));
  }
}

/** @param {any} value */
const text = (value) => {
  const s = typeof value === "string" ? value : JSON.stringify(value) ?? "";
  return s.length > 60 ? `${s.slice(0, 57)}…` : s;
};

/** @param {{app:App}} p */
export function Data({ app }) {
  const m = memory(app);
  refresh(app);
  const look = (/** @type {any} */ e) => {
    e.preventDefault();
    const name = e.target.elements.decision.value;
    if (name) m.asked.set(name, "");
    m.at = 0;
  };
  const decided = [...m.asked].filter(([, v]) => v);
  return html`
    ${m.trouble && html`<p class="why">${m.trouble}</p>`}
    <h2>Stacks</h2>
    <div class="stacks">${m.stacks.map((/** @type {any} */ s) => html`<figure key=${s.name}>
      <ol>${s.values.map((/** @type {any} */ v) => html`<li>${text(v)}</li>`)}${s.size > s.values.length && html`<li class="rest">${s.size - s.values.length} more</li>`}</ol>
      <figcaption>${s.name} <small>${s.size}</small></figcaption></figure>`)}
      ${!m.stacks.length && !m.trouble && html`<p class="none">No stacks yet. Push a value to create one.</p>`}</div>
    <h2>Keys</h2>
    ${m.keys.length ? html`<table class="fields"><tbody>${m.keys.map((/** @type {any} */ k) => html`<tr key=${k.key}><th>${k.key}</th><td>${k.value}</td><td><small>${k.revision}</small></td></tr>`)}</tbody></table>`
      : html`<p class="none">No keys yet.</p>`}
    <h2>Decisions</h2>
    ${decided.length > 0 && html`<table class="fields"><tbody>${decided.map(([name, value]) => html`<tr key=${name}><th>${name}</th><td>${value}</td></tr>`)}</tbody></table>`}
    <form class="look" onSubmit=${look}><label>Look up a decision<input name="decision" placeholder="name" /></label><button>Get</button></form>
    ${m.more && html`<p class="none">The list is truncated; <code>drystone stack list</code> and <code>drystone kv list</code> show everything.</p>`}
    ${!app.player.follows && html`<p class="none">This is the current data, not the data at the moment that the ring shows.</p>`}`;
}
