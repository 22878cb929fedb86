// The view Queues: each stack with its waiting, reserved, delayed and dead items.
import { failure } from "./api.js";
import { html } from "./html.js";
import { Detail, load, loaded, may, Open, Pager, Pages, rowsOf, Search, write } from "./listing.js";
import { encodeName, nameOf, pathOf } from "./names.js";
import { decoded, expandable, number, plural, shown, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */

const refreshMs = 2000;
const itemsShown = 20; // at a time; each may have a megabyte

/** @param {{app:App}} p */
export function Queues({ app }) {
  /** @type {{pages:Pages, name:string}} */
  const m = (app.memory.queues ||= { pages: new Pages(), name: "" });
  const table = (/** @type {any} */ body) => {
    const all = rowsOf(body);
    const names = new Set(all.map((row) => `${row.name}.dead`));
    const rows = all.filter((row) => !names.has(row.name)); // their queues count them
    return html`${rows.length === 0 ? html`<p class="none">There are no queues${m.pages.prefix && " with this prefix"}. Any stack is one: push to it, and reserve from it.</p>` : html`<table class="list">
      <thead><tr><th>queue</th><th class="figure">waiting</th><th class="figure">reserved</th><th class="figure">delayed</th><th class="figure">dead</th></tr></thead>
      <tbody>${rows.map((row) => html`<tr key=${row.name} class=${row.name === m.name ? "chosen" : ""}>
        <td><${Open} app=${app} name=${row.name} open=${(/** @type {string} */ name) => (m.name = name)} /></td>
        <td class="figure">${number(row.size)}</td><td class="figure">${number(row.reserved)}</td><td class="figure">${number(row.delayed || 0)}</td>
        <td class=${`figure ${row.dead ? "why" : ""}`}>${number(row.dead)}</td></tr>`)}</tbody></table>`}
      <${Pager} app=${app} pages=${m.pages} body=${body} />`;
  };
  return html`<section class="card" aria-label="Queues">
      <div class="buttons tools"><h2>Queues</h2><${Search} app=${app} pages=${m.pages} /></div>
      ${loaded(load(app, "queues", m.pages.browse("stack"), refreshMs), table)}
    </section>
    ${m.name && html`<${StackCard} key=${m.name} app=${app} name=${m.name} close=${() => (m.name = "")} />`}`;
}

/** @param {{app:App, name:string, close:()=>void}} p */
export function StackCard({ app, name, close }) {
  if (app.memory.stack?.name !== name) app.memory.stack = { name, part: "size", offset: 0, pages: new Pages() };
  /** @type {{part:string, offset:number, pages:Pages}} */
  const m = app.memory.stack;
  const chosen = m.part === "dead" ? `${name}.dead` : name;
  const first = load(app, "stack", `v1/browse?type=stack&limit=1&prefix=${encodeName(name)}`, refreshMs)?.body.rows?.[0];
  const row = { size: 0, reserved: 0, delayed: 0, dead: 0, ...(first && nameOf(first.name, first.encoding) === name ? first : {}) };
  const choose = (/** @type {string} */ part) => () => { Object.assign(m, { part, offset: 0, pages: new Pages() }); app.draw(); };
  const requeue = async () => {
    if (!(await app.confirm("Requeue", html`Workers of ${shown(name)} will get ${plural(Math.min(row.dead, 10_000), "dead item")} again.`))) return;
    const r = await write(app, "POST", pathOf("stacks", name, "/requeue"), { count: Math.min(row.dead, 10_000) });
    app.say(failure(r) || `Requeued ${plural(r.body.moved, "item")}.`);
  };
  const remove = async () => {
    const dead = m.part === "dead";
    const lost = dead ? plural(row.dead, "dead item") : `${plural(row.size, "waiting item")}, ${plural(row.reserved, "reserved item")} and ${plural(row.delayed, "delayed item")}`;
    if (!(await app.confirm(dead ? "Delete the dead items" : "Delete the stack", html`${lost} of ${shown(name)} will be gone for good.`))) return;
    const r = await write(app, "DELETE", pathOf("stacks", chosen));
    app.say(failure(r) || "Deleted.");
    if (!failure(r) && !dead) close();
  };
  const list = m.part === "reserved" ? html`<${Leases} app=${app} name=${name} pages=${m.pages} />`
    : m.part === "delayed" ? html`<${Delayed} app=${app} name=${name} pages=${m.pages} />`
    : html`<${Items} app=${app} name=${chosen} position=${m} count=${row[m.part]} />`;
  return html`<${Detail} app=${app} title=${shown(name)} close=${close}>
    <div class="choice">${[["size", "Waiting"], ["reserved", "Reserved"], ["delayed", "Delayed"], ["dead", "Dead"]].map(([part, title]) => html`<button type="button" key=${part}
      aria-pressed=${part === m.part} onClick=${choose(part)}>${title} <small>${number(row[part])}</small></button>`)}</div>
    ${row[m.part] === 0 ? html`<p class="none">There are none.</p>` : list}
    ${may(app, "write") && html`<div class="buttons">
      ${row.dead > 0 && html`<button type="button" class="strong" onClick=${requeue}>Requeue dead items</button>`}
      ${(m.part !== "dead" || row.dead > 0) && html`<button type="button" class="danger" onClick=${remove}>${m.part === "dead" ? "Delete dead items" : "Delete stack"}</button>`}</div>`}<//>`;
}

/** @param {{app:App, name:string, position:{offset:number}, count:number}} p */
function Items({ app, name, position, count }) {
  const offset = Math.min(position.offset, count - 1);
  const turn = (/** @type {number} */ by) => () => { position.offset = Math.max(0, offset + by); app.draw(); };
  return loaded(load(app, "items", pathOf("stacks", name, `/items?limit=${itemsShown}&offset=${offset}`), 2 * refreshMs), ({ values, encoding, size }) => html`
    <table class="list"><thead><tr><th class="figure">from the top</th><th>value</th></tr></thead>
      <tbody>${values.map((/** @type {string} */ v, /** @type {number} */ i) => html`<tr><td class="figure">${number(offset + i + 1)}</td><td>${expandable(v, encoding)}</td></tr>`)}</tbody></table>
    ${size > values.length && html`<div class="buttons pager"><button type="button" disabled=${offset === 0} onClick=${turn(-itemsShown)}>Previous</button>
      <button type="button" disabled=${offset + values.length >= size} onClick=${turn(values.length)}>Next</button></div>`}`);
}

/** @param {{app:App, name:string, pages:Pages}} p */
function Leases({ app, name, pages }) {
  return loaded(load(app, "leases", pathOf("stacks", name, `/leases?${pages.query}`), refreshMs), (body) => html`
    <table class="list"><thead><tr><th>value</th><th class="figure">lease</th><th class="figure">deliveries</th><th class="figure">expires in</th></tr></thead>
      <tbody>${body.leases.map((/** @type {any} */ l) => html`<tr key=${l.lease}><td>${expandable(l.value, l.encoding)}</td>
        <td class="figure">${l.lease}</td><td class="figure">${l.deliveries}</td><td class="figure">${timeSpan(l.expires_in_ms)}</td></tr>`)}</tbody></table>
    <${Pager} app=${app} pages=${pages} body=${body} />`);
}

/** @param {{app:App, name:string, pages:Pages}} p */
function Delayed({ app, name, pages }) {
  const cancel = (/** @type {any} */ item) => async () => {
    const value = shown(decoded(item.value, item.encoding, 100));
    if (!(await app.confirm("Remove the item", html`The delayed item ${value} of ${shown(name)} will be gone for good.`))) return;
    const r = await write(app, "POST", pathOf("stacks", name, "/cancel"), { id: item.id });
    app.say(failure(r) || (r.body.cancelled ? "The item is cancelled." : "Nothing was changed: the item has fallen due, or was cancelled already."));
  };
  const writer = may(app, "write");
  return loaded(load(app, "delayed", pathOf("stacks", name, `/delayed?${pages.query}`), refreshMs), (body) => {
    body.received ||= Date.now(); // the times must not move between two frames
    return html`<table class="list delayed"><thead><tr><th>value</th><th class="figure">deliveries</th><th class="figure due">due in</th>${writer && html`<th class="figure">action</th>`}</tr></thead>
      <tbody>${body.delayed.map((/** @type {any} */ item) => html`<tr key=${item.id}><td>${expandable(item.value, item.encoding)}<small>ID ${item.id}</small></td>
        <td class="figure">${item.deliveries}</td><td class="figure due">${timeSpan(item.due_in_ms)}<small>${localTime(new Date(body.received + item.due_in_ms))}</small></td>
        ${writer && html`<td class="figure"><button type="button" aria-label=${`Cancel item ${item.id}`} onClick=${cancel(item)}>Cancel</button></td>`}</tr>`)}</tbody></table>
    <${Pager} app=${app} pages=${pages} body=${body} />`;
  });
}

const dayAndTime = new Intl.DateTimeFormat("en", { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", hourCycle: "h23" });

/** A moment in the browser's time zone. @param {Date} at */
const localTime = (at) => html`<time datetime=${at.toISOString()} title=${at.toString()}>${dayAndTime.format(at)}</time>`;
