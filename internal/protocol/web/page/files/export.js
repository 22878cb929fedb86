// Saves what a search of the view Data shows, with all its pages, as a file that `drystone import` reads.
import { failure, url } from "./api.js";
import { fetchGuarded } from "./guard.js";
import { html } from "./html.js";
import { encodeName } from "./names.js";
import { plural, size } from "./text.js";
import { authorization } from "./token.js";

/** @typedef {import("./main.js").App} App */

const end = `,"end":true}\n`; // of the last line
const incomplete =
  "The export did not arrive completely, and nothing was saved. Try again, or use the command drystone export.";

/** Saves a file whose name has the current time. @param {Blob} blob @param {string} extension */
export function download(blob, extension) {
  const a = document.createElement("a");
  a.href = URL.createObjectURL(blob);
  a.download = `drystone-${new Date().toISOString().slice(0, 19).replaceAll(":", "-")}.${extension}`;
  a.click();
  setTimeout(() => URL.revokeObjectURL(a.href), 10_000);
}

/** Returns a warning if the export omits limits or unique names, or else "". @param {Headers} headers */
function describeOmissions(headers) {
  const limits = Number(headers.get("Drystone-Limited-Stacks"));
  const names = Number(headers.get("Drystone-Unique-Names"));
  const omitted = [];
  if (limits > 0) omitted.push(`the limit${limits > 1 ? "s" : ""} of ${plural(limits, "stack")}`);
  if (names > 0) omitted.push(plural(names, "unique job name"));
  if (omitted.length === 0) return "";
  return `The exported file omits ${omitted.join(" and ")}.`;
}

/**
 * Saves an export if it is complete. A link would not do: it cannot send the token.
 * @type {(path:string)=>Promise<{message:string, warning?:string}>}
 */
async function saveExport(path) {
  const r = await fetchGuarded(url(""), url(path), { cache: "no-store", headers: authorization() });
  if (!r.ok) {
    const body = await r.json().catch(() => null);
    return { message: failure({ status: r.status, headers: r.headers, ms: 0, body }) };
  }
  const blob = await r.blob();
  if ((await blob.slice(-end.length).text()) !== end) return { message: incomplete };
  download(blob, "jsonl");
  return { message: `Exported ${size(blob.size)}.`, warning: describeOmissions(r.headers) };
}

/** @param {{app:App, db:number, type:string, pages:import("./listing.js").Pages}} p `type` may be "all" */
export function Export({ app, db, type, pages }) {
  const path = `v1/export?db=${db}&prefix=${encodeName(pages.prefix)}${type === "all" ? "" : `&type=${type}`}`;
  const start = async () => {
    if (app.memory.exporting) return;
    app.memory.exporting = true;
    app.draw();
    const result = await saveExport(path).catch(() => ({ message: incomplete }));
    app.memory.exporting = false;
    app.memory.lastExport = { ...result, path };
    app.say(result.message);
  };
  // The warning stays with its list, because the browser's save dialog may hide a short message.
  const warning = app.memory.lastExport?.path === path && app.memory.lastExport.warning;
  return html`<button type="button" title="Save all pages of this list, with their values, as JSON lines" onClick=${start}>${app.memory.exporting ? "Exporting…" : "Export"}</button>
    ${warning && html`<p class="omissions" role="alert">${warning} To keep such details, run <code>drystone export --details</code>.</p>`}`;
}
