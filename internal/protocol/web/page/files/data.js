// A glance at the data beside the ring: the first few stacks, keys and decisions. The view Data has all.
import { html } from "./html.js";
import { load, loaded, rowsOf } from "./listing.js";
import { decoded, number, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */

const most = 6; // of each type
const refreshMs = 1000;

/** @param {{app:App}} p */
export function Data({ app }) {
  const list = (
    /** @type {string} */ type,
    /** @type {string} */ none,
    /** @type {(rows:any[])=>any} */ render,
  ) =>
    loaded(
      load(app, `first ${type}s`, `v1/browse?type=${type}&limit=${most}`, refreshMs),
      ({ rows, counts }) => html`
      ${rows.length ? render(rowsOf({ rows })) : html`<p class="none">${none}</p>`}
      ${counts[`${type}s`] > rows.length && html`<p class="none">The first ${rows.length} of ${number(counts[`${type}s`])}.</p>`}`,
    );
  const table = (/** @type {any[]} */ rows) =>
    html`<table class="list"><tbody>${rows.map(
      (r) => html`<tr key=${r.name}>
    <th>${shown(r.name)}</th><td>${shown(decoded(r.value, r.encoding))}</td></tr>`,
    )}</tbody></table>`;
  const stacks = (/** @type {any[]} */ rows) =>
    html`<div class="stacks">${rows.map(
      (s) => html`<figure key=${s.name}>
    <ol>${s.size > 0 && html`<li>${shown(decoded(s.value, s.encoding))}</li>`}${s.size > 1 && html`<li class="rest">${number(s.size - 1)} more</li>`}</ol>
    <figcaption>${shown(s.name)} <small>${number(s.size)}${s.reserved > 0 && `, and ${number(s.reserved)} reserved`}${s.delayed > 0 && `, and ${number(s.delayed)} delayed`}</small></figcaption></figure>`,
    )}</div>`;
  return html`
    <h2>Stacks</h2>${list("stack", "No stacks yet. Push a value to create one.", stacks)}
    <h2>Keys</h2>${list("key", "No keys yet.", table)}
    <h2>Decisions</h2>${list("decision", "No decisions yet.", table)}
    ${app.source.kind === "live" && html`<p><a href="#data">Search and edit all data</a></p>`}
    ${!app.player.follows && html`<p class="none">This is the current data, not the data at the moment that the ring shows.</p>`}`;
}
