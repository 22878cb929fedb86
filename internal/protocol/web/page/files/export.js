// Saves what a search of the view Data shows, with all its pages, as a file that `drystone import` reads.
import { endpoints, failure, findNode, url } from "./api.js";
import { fetchGuarded } from "./guard.js";
import { html } from "./html.js";
import { typedPrefix } from "./listing.js";
import { encodeName } from "./names.js";
import { size } from "./text.js";
import { authorization } from "./token.js";

/** @typedef {import("./main.js").App} App */

// An export may take any time, so only silence ends it. Its node may be silent while it skips data,
// but not for long once the page has had to move to another node.
const maxSilenceMs = 30_000;
const maxSilenceAfterFailoverMs = 2000;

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
 * It throws an error if the node in use fails or falls silent.
 * @type {(path:string)=>Promise<string>}
 */
async function saveExport(path) {
  const node = endpoints.current;
  const request = new AbortController();
  let receivedAt = performance.now();
  const watchdog = setInterval(() => {
    const limit = endpoints.current === node ? maxSilenceMs : maxSilenceAfterFailoverMs;
    if (performance.now() - receivedAt > limit) request.abort();
  }, 500);
  const progress = new TransformStream({
    transform(chunk, output) {
      receivedAt = performance.now();
      output.enqueue(chunk);
    },
  });
  try {
    const r = await fetchGuarded(node, url(path), {
      cache: "no-store",
      signal: request.signal,
      headers: authorization(),
    });
    if (!r.ok) {
      const body = await r.json().catch(() => null);
      return failure({ status: r.status, headers: r.headers, ms: 0, body });
    }
    const blob = await new Response(r.body?.pipeThrough(progress)).blob();
    if ((await blob.slice(-end.length).text()) !== end) return incomplete;
    download(blob, "jsonl");
    return `Exported ${size(blob.size)}.`;
  } finally {
    clearInterval(watchdog);
  }
}

/** Is like saveExport, but starts again at another node if the first one fails. @param {string} path */
async function saveFromAnyNode(path) {
  const first = endpoints.current;
  try {
    return await saveExport(path);
  } catch {
    if (!(await findNode()) || endpoints.current === first) return incomplete;
    return saveExport(path).catch(() => incomplete);
  }
}

/**
 * The button reads `list` when it is clicked, because the search may have changed since it was drawn.
 * @param {{app:App, list:{db:number, type:string, pages:Parameters<typeof typedPrefix>[0]}}} p `type` may be "all"
 */
export function Export({ app, list }) {
  const start = async () => {
    const { memory } = app;
    if (memory.exporting) return;
    const prefix = encodeName(typedPrefix(list.pages));
    const type = list.type === "all" ? "" : `&type=${list.type}`;
    memory.exporting = true;
    app.draw();
    app.say(await saveFromAnyNode(`v1/export?details=true&db=${list.db}&prefix=${prefix}${type}`));
    memory.exporting = false;
  };
  return html`<button type="button" title="Save all pages of this list, with their values, as JSON lines" onClick=${start}>${app.memory.exporting ? "Exporting…" : "Export"}</button>`;
}
