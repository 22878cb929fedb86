// Saves what a search of the view Data shows, with all its pages, as a file that `drystone import` reads.
import { failure, url } from "./api.js";
import { fetchGuarded } from "./guard.js";
import { html } from "./html.js";
import { encodeName } from "./names.js";
import { size } from "./text.js";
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

/**
 * Saves an export if it is complete, and returns a message. A link would not do: it cannot send the token.
 * @type {(path:string)=>Promise<string>}
 */
async function saveExport(path) {
  const r = await fetchGuarded(url(""), url(path), { cache: "no-store", headers: authorization() });
  if (!r.ok) {
    const body = await r.json().catch(() => null);
    return failure({ status: r.status, headers: r.headers, ms: 0, body });
  }
  const blob = await r.blob();
  if ((await blob.slice(-end.length).text()) !== end) return incomplete;
  download(blob, "jsonl");
  return `Exported ${size(blob.size)}.`;
}

/** @param {{app:App, db:number, type:string, pages:import("./listing.js").Pages}} p `type` may be "all" */
export function Export({ app, db, type, pages }) {
  const path = `v1/export?details=true&db=${db}&prefix=${encodeName(pages.prefix)}${type === "all" ? "" : `&type=${type}`}`;
  const start = async () => {
    if (app.memory.exporting) return;
    app.memory.exporting = true;
    app.draw();
    const message = await saveExport(path).catch(() => incomplete);
    app.memory.exporting = false;
    app.say(message);
  };
  return html`<button type="button" title="Save all pages of this list, with their values, as JSON lines" onClick=${start}>${app.memory.exporting ? "Exporting…" : "Export"}</button>`;
}
