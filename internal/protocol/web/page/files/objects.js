// The names of all types in one Redis database, for the view Data.
import { html } from "./html.js";
import { Detail, load, loaded, may, Open, Pager, rowsOf } from "./listing.js";
import { encodeName, pathOf } from "./names.js";
import { deleteObject } from "./objectdelete.js";
import { amount, types } from "./objecttypes.js";
import { expandable, number, shown, size, timeSpan } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./listing.js").Pages} Pages */

const databases = 16;
const membersShown = 20; // at a time

/** The path of the current page of names. @type {(db:number, pages:Pages)=>string} */
export const objectsPath = (db, pages) =>
  `v1/objects?db=${db}&prefix=${encodeName(pages.prefix)}&${pages.query}`;

/** @param {{db:number, choose:(db:number)=>void}} p */
export function DatabaseChoice({ db, choose }) {
  return html`<select name="database" aria-label="Database" value=${db} onChange=${(/** @type {any} */ e) => choose(Number(e.target.value))}>
    ${Array.from({ length: databases }, (_, n) => html`<option key=${n} value=${n}>Database ${n}</option>`)}</select>`;
}

/** @param {{app:App, body:any, at:{db:number, pages:Pages, name:string}, open:(name:string)=>void, choose:(db:number)=>void}} p */
export function Objects({ app, body, at, open, choose }) {
  const which = `names${at.pages.prefix && " with this prefix"}`;
  /** @type {number[]} */
  const others = body.databases.filter((/** @type {number} */ n) => n !== at.db);
  return html`${
    body.objects.length === 0
      ? html`<p class="none">There are no ${which} ${body.next ? "on this page" : `in database ${at.db}`}.</p>`
      : html`<table class="list objects">
      <thead><tr><th>name</th><th class="figure">type</th><th class="figure">size</th><th class="figure">TTL</th></tr></thead>
      <tbody>${rowsOf({ rows: body.objects }).map(
        (row) => html`<tr key=${row.name} class=${row.name === at.name ? "chosen" : ""}>
        <td><${Open} app=${app} name=${row.name} open=${open} /></td><td class="figure">${types[row.type].title}</td>
        <td class="figure" title=${amount(row)}>${types[row.type].units ? number(row.size) : size(row.size)}</td>
        <td class="figure">${row.expires_in_ms === undefined ? "" : timeSpan(row.expires_in_ms)}</td></tr>`,
      )}</tbody></table>`
  }
    <${Pager} app=${app} pages=${at.pages} body=${body} />
    ${
      others.length > 0 &&
      html`<div class="buttons pager others"><small>There are ${which} in</small>
      ${others.map((n) => html`<button type="button" key=${n} onClick=${() => choose(n)}>Database ${n}</button>`)}</div>`
    }`;
}

/** @param {{app:App, db:number, name:string, close:()=>void}} p */
export function ObjectCard(p) {
  return html`<${Detail} app=${p.app} title=${shown(p.name)} close=${p.close}><${ObjectContent} ...${p} /><//>`;
}

/** @param {{app:App, db:number, name:string, units?:[string, string], close:()=>void}} p */
export function ObjectContent({ app, db, name, units, close }) {
  const path = pathOf("objects", name, `?db=${db}`);
  if (app.memory.object?.path !== path) app.memory.object = { path, offset: 0 };
  /** @type {{offset:number}} */
  const m = app.memory.object;
  const turn = (/** @type {number} */ by) => () => {
    m.offset += by;
    app.draw();
  };
  const remove = (/** @type {any} */ object) => async () => {
    const offset = types[object.type].units ? m.offset : 0;
    if (await deleteObject(app, { db, name, type: object.type, offset })) close();
  };
  const content = (/** @type {any} */ object) => {
    if (m.offset > 0 && m.offset >= object.size) {
      m.offset = 0; // the object has shrunk below this page
      app.draw();
    }
    const type = types[object.type];
    const columns = /** @type {("name"|"value")[]} */ (["name", "value"]).filter(
      (column) => type[column],
    );
    const more = Boolean(type.units) && m.offset + membersShown < object.size;
    return html`<p class="none">A ${type.title} of ${amount(object, units)} in database ${db}.</p>
      ${
        object.members.length > 0 &&
        html`<table class="list"><thead><tr>${columns.map((column) => html`<th class=${type[column] === "index" ? "index" : ""}>${type[column]}</th>`)}</tr></thead>
        <tbody>${object.members.map(
          (/** @type {any} */ member) =>
            html`<tr>${columns.map(
              (column) => html`<td>${expandable(member[column], member.encoding)}
          ${member.truncated && column === columns.at(-1) && html`<small>Only the first 4\u00a0KiB are shown.</small>`}</td>`,
            )}</tr>`,
        )}</tbody></table>`
      }
      ${
        (more || m.offset > 0) &&
        html`<div class="buttons pager"><button type="button" disabled=${m.offset === 0} onClick=${turn(-membersShown)}>Previous</button>
        <small>Page ${m.offset / membersShown + 1}</small><button type="button" disabled=${!more} onClick=${turn(membersShown)}>Next</button></div>`
      }
      ${may(app, "write") && object.type !== "decision" && html`<div class="buttons"><button type="button" class="danger" onClick=${remove(object)}>Delete</button></div>`}`;
  };
  return loaded(
    load(app, "object", `${path}&limit=${membersShown}&offset=${m.offset}`, 4000),
    content,
  );
}
