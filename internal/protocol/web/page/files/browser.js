// The view Data: keys, stacks, decisions and the other types and databases of Redis, a page at a time. Each page takes one request.
import { Export } from "./export.js";
import { html } from "./html.js";
import { Editor, KeyCard } from "./keyeditor.js";
import {
  Detail,
  load,
  loaded,
  may,
  Open,
  Pager,
  Pages,
  refresh,
  rowsOf,
  Search,
} from "./listing.js";
import { pathOf } from "./names.js";
import { DatabaseChoice, ObjectCard, Objects, objectsPath } from "./objects.js";
import { StackCard } from "./queuecard.js";
import { decoded, number, shown, size, timeSpan } from "./text.js";
import { guardUnload, leaveEditor } from "./unsaved.js";

/** @typedef {import("./main.js").App} App */

const maxCounted = 10_000; // names with a prefix

/** @param {any} row */
const ttl = (row) => (row.expires_in_ms === undefined ? "" : timeSpan(row.expires_in_ms));

/** The columns after the name and the value. @type {Object<string, {title:string, value:string, columns:[string, (row:any)=>string][]}>} */
const types = {
  key: {
    title: "Keys",
    value: "value",
    columns: [
      ["size", (r) => size(r.size)],
      ["TTL", ttl],
      ["revision", (r) => r.revision],
    ],
  },
  stack: {
    title: "Stacks",
    value: "top item",
    columns: [
      ["items", (r) => number(r.size)],
      ["TTL", ttl],
      ["reserved", (r) => number(r.reserved)],
    ],
  },
  decision: {
    title: "Decisions",
    value: "value",
    columns: [
      ["size", (r) => size(r.size)],
      ["log index", (r) => number(r.index)],
    ],
  },
  all: { title: "All types", value: "", columns: [] }, // see objects.js
};

/** @param {{app:App}} p */
export function Browser({ app }) {
  /** @type {{db:number, type:string, pages:Pages, name:string, editor:Editor|null, counts:any}} */
  const m = (app.memory.browser ||= {
    db: 0,
    type: "key",
    pages: new Pages(),
    name: "",
    editor: null,
    counts: null,
  });
  const all = m.type === "all";
  const reply = load(app, "names", all ? objectsPath(m.db, m.pages) : m.pages.browse(m.type));
  m.counts = all ? null : reply?.body.counts || m.counts;
  const narrowed = m.pages.prefix || /** @type {any} */ (app.source).prefix;
  const count = (/** @type {number|undefined} */ n) =>
    n === undefined ? "" : `${number(n)}${narrowed && n === maxCounted ? "+" : ""}`;
  guardUnload(app);
  /** Closes the card, and then changes what the view shows. @param {()=>void} [change] */
  const leaveCard = (change) =>
    leaveEditor(app, () => {
      app.memory.stack = null; // the next card of a stack begins without an open form
      delete app.memory.loaded?.object; // the name may have other content when it is opened again
      m.name = "";
      m.editor = null;
      change?.();
    });
  const close = () => leaveCard();
  const open = (/** @type {string} */ name) =>
    leaveEditor(app, () => {
      m.name = name;
      m.editor = m.type === "key" ? new Editor(app, name) : null;
    });
  /** @type {(type:string, db?:number)=>Promise<void>} */
  const choose = (type, db = m.db) =>
    leaveCard(() => {
      m.type = type;
      m.db = db;
      m.pages.afters = [""];
    });
  const chooseDatabase = (/** @type {number} */ db) => choose("all", db);
  const objects = (/** @type {any} */ body) =>
    html`<${Objects} app=${app} body=${body} at=${m} open=${open} choose=${chooseDatabase} />`;
  const { title, value, columns } = types[m.type];
  const table = (/** @type {any} */ body) => html`
    ${
      body.rows.length === 0
        ? html`<p class="none">There are no ${title.toLowerCase()}${m.pages.prefix && " with this prefix"}.</p>`
        : html`<table class="list">
      <thead><tr><th>name</th><th class="wide">${value}</th>${columns.map(([head]) => html`<th class="figure">${head}</th>`)}</tr></thead>
      <tbody>${rowsOf(body).map(
        (row) => html`<tr key=${row.name} class=${row.name === m.name ? "chosen" : ""}>
        <td><${Open} app=${app} name=${row.name} open=${open} /></td>
        <td class="wide">${shown(decoded(row.value, row.encoding))}</td>
        ${columns.map(([, of]) => html`<td class="figure">${of(row)}</td>`)}</tr>`,
      )}</tbody></table>`
    }
    <${Pager} app=${app} pages=${m.pages} body=${body} />`;
  return html`<section class="card" aria-label=${title}>
      <div class="buttons tools">
        <${DatabaseChoice} db=${m.db} choose=${chooseDatabase} />
        <span class="choice">${
          m.db === 0 &&
          Object.entries(types).map(
            ([type, t]) => html`<button type="button" key=${type} aria-pressed=${type === m.type}
          onClick=${() => choose(type)}>${t.title} <small>${count(m.counts?.[`${type}s`])}</small></button>`,
          )
        }</span>
        <${Search} app=${app} pages=${m.pages} />
        <button type="button" onClick=${() => refresh(app)}>Refresh</button>
        ${app.source.kind === "live" && html`<${Export} app=${app} list=${m} />`}
        ${
          m.type === "key" &&
          may(app, "write") &&
          html`<button type="button" class="strong" onClick=${() => open("")}>New key</button>`
        }
      </div>
      ${loaded(reply, all ? objects : table)}
    </section>
    ${
      m.editor
        ? html`<${KeyCard} key=${m.editor} app=${app} editor=${m.editor} close=${close} />`
        : m.name &&
          html`<${all ? ObjectCard : m.type === "stack" ? StackCard : DecisionCard} key=${m.name} app=${app} db=${m.db} name=${m.name} close=${close} />`
    }`;
}

/** @param {{app:App, name:string, close:()=>void}} p */
function DecisionCard({ app, name, close }) {
  return html`<${Detail} app=${app} title=${shown(name)} close=${close}>
    ${loaded(
      load(app, "decision", pathOf("decide", name)),
      (d) => html`
      <label>Value<textarea readonly dir="auto" rows="8" value=${decoded(d.value, d.encoding, Infinity)}></textarea></label>
      <p class="none">It was decided at log index ${number(d.index)}, and never changes.</p>`,
    )}<//>`;
}
