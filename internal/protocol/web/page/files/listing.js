// What the operator's views share: loading, paging, searching and writing.
import { failure, newKey } from "./api.js";
import { html } from "./html.js";
import { Live } from "./live.js";
import { encodeName, nameOf } from "./names.js";
import { printable, shown } from "./text.js";

export { Detail } from "./detail.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./api.js").Reply} Reply */

export const pageSize = 50;

/** @type {(app:App, role:string)=>boolean} */
export const may = (app, role) => !(app.source instanceof Live) || app.source.may(role);

/**
 * Returns the last response to a GET, or null while the first one is under way. It sends the request when
 * the path changes, after a write of the page, and every `refreshMs`.
 * @param {App} app
 * @param {string} slot the place on the page that shows it
 * @param {string} path
 * @param {number} [refreshMs]
 * @returns {Reply|null}
 */
export function load(app, slot, path, refreshMs = Infinity) {
  const slots = (app.memory.loaded ||= {});
  if (slots[slot]?.path !== path) slots[slot] = { path, reply: null, due: 0 };
  const s = slots[slot];
  if (performance.now() >= s.due) {
    const request = (s.request = {});
    s.due = Infinity;
    app.source.call("GET", path, undefined, { "Drystone-Timeout": "3s" }).then((reply) => {
      if (s.request !== request) return;
      const passing = reply.status === 0 || reply.status === 429 || reply.status >= 500;
      Object.assign(s, {
        reply,
        due: Math.min(s.due, performance.now() + (passing ? 2000 : refreshMs)),
      });
      app.draw();
    });
  }
  return s.reply;
}

/** Loads everything again. @param {App} app */
export function refresh(app) {
  for (const s of Object.values(app.memory.loaded || {})) s.due = 0;
  app.draw();
}

/** Sends a write with an idempotency key, so that it can go to another node. @type {(app:App, method:string, path:string, body?:any, headers?:any)=>Promise<Reply>} */
export async function write(app, method, path, body, headers) {
  const reply = await app.source.call(method, path, body, {
    "Idempotency-Key": newKey(),
    ...headers,
  });
  refresh(app);
  return reply;
}

/** Renders the body of a response, or says why there is none. @type {(reply:Reply|null, render:(body:any)=>any)=>any} */
export function loaded(reply, render) {
  if (!reply) return html`<p class="none">Loading…</p>`;
  return failure(reply)
    ? html`<p class="why" role="alert">${failure(reply)}</p>`
    : render(reply.body);
}

/** The rows of a page of names, each with its name decoded. @type {(body:any)=>any[]} */
export const rowsOf = (body) =>
  body.rows.map((/** @type {any} */ row) => ({ ...row, name: nameOf(row.name, row.encoding) }));

/** A name, as a button that opens it. @param {{app:App, name:string, open:(name:string)=>void}} p */
export function Open({ app, name, open }) {
  return html`<button type="button" class="open" title=${printable(name)} onClick=${() => {
    open(name);
    app.draw();
  }}>${shown(name)}</button>`;
}

/** A position in a list: the `after` of each page up to the one that is shown, percent-encoded. */
export class Pages {
  constructor() {
    this.prefix = "";
    this.afters = [""];
    this.typing = 0; // the timer of a search
  }

  get query() {
    return `limit=${pageSize}&after=${this.afters.at(-1)}`;
  }

  /** The path of the current page of names. @param {string} type */
  browse(type) {
    return `v1/browse?type=${type}&prefix=${encodeName(this.prefix)}&${this.query}`;
  }
}

/** @param {{app:App, pages:Pages, body:{next:string, encoding?:string}}} p */
export function Pager({ app, pages, body }) {
  if (pages.afters.length === 1 && !body.next) return null;
  const next = encodeName(nameOf(body.next, body.encoding));
  const turn = (/** @type {string[]} */ afters) => () => {
    pages.afters = afters;
    app.draw();
  };
  return html`<div class="buttons pager">
    <button type="button" disabled=${pages.afters.length === 1} onClick=${turn(pages.afters.slice(0, -1))}>Previous</button>
    <small>Page ${pages.afters.length}</small>
    <button type="button" disabled=${!next} onClick=${turn([...pages.afters, next])}>Next</button></div>`;
}

/** The prefixes that are typed, but not yet searched for. @type {WeakMap<Pages, string>} */
const pendingPrefixes = new WeakMap();

/** Returns the prefix in a list's search field, which the list follows after a delay. @param {Pages} pages */
export const typedPrefix = (pages) => pendingPrefixes.get(pages) ?? pages.prefix;

/** @param {{app:App, pages:Pages}} p */
export function Search({ app, pages }) {
  const search = (/** @type {string} */ prefix) => {
    clearTimeout(pages.typing);
    pendingPrefixes.delete(pages);
    if (prefix !== pages.prefix) Object.assign(pages, { prefix, afters: [""] });
    app.draw();
  };
  const typed = (/** @type {any} */ e) => {
    clearTimeout(pages.typing);
    pendingPrefixes.set(pages, e.target.value);
    pages.typing = setTimeout(search, 400, e.target.value);
  };
  return html`<form role="search" class="search" onSubmit=${(/** @type {any} */ e) => {
    e.preventDefault();
    search(e.target.elements[0].value);
  }}>
    <input type="search" dir="auto" aria-label="Search by prefix" placeholder="Search by prefix" maxlength="512" defaultValue=${pages.prefix} onInput=${typed} /></form>`;
}
