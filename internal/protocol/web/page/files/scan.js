// Reads of lists that have many pages, for the searches that the API does not offer.
import { readNow, Refusal } from "./confirm.js";
import { encodeName } from "./names.js";
import { refreshMs } from "./queuerows.js";

/** @typedef {import("./main.js").App} App */

export const maxPageRows = 1000;
const idleFactor = 10; // a scan that takes 3 s is repeated after 30 s

/** Appends parameters to a path that may have some. @type {(path:string, query:string)=>string} */
export const withQuery = (path, query) => `${path}${path.includes("?") ? "&" : "?"}${query}`;

/**
 * Yields the pages of a list, each with the `after` that requests it. A missing stack has none.
 * @param {App} app
 * @param {string} path without `limit` and `after`
 * @param {string} [after] percent-encoded
 * @returns {AsyncGenerator<{body:any, after:string}>}
 * @throws {Refusal} if a request fails
 */
export async function* readPages(app, path, after = "") {
  do {
    const query = `limit=${maxPageRows}&after=${after}`;
    const { status, body } = await readNow(app, withQuery(path, query), [404]);
    if (status === 404) return;
    yield { body, after };
    after = encodeName(body.next);
  } while (after);
}

/**
 * Is like `load`, for a result that takes several requests. A slow scan is repeated less often.
 * @param {App} app
 * @param {string} slot
 * @param {string} key identifies what is searched
 * @param {(isWanted:()=>boolean, previous?:any)=>Promise<any>} scan returns the body, or throws a
 *   Refusal. `previous` is the body of the last scan.
 * @returns {import("./api.js").Reply|null}
 */
export function loadScan(app, slot, key, scan) {
  const slots = (app.memory.loaded ||= {});
  if (slots[slot]?.key !== key) slots[slot] = { key, reply: null, due: 0, isRunning: false };
  const state = slots[slot];
  const run = async () => {
    const began = performance.now();
    state.isRunning = true;
    state.due = Infinity;
    const previous = state.reply?.status === 200 ? state.reply.body : undefined;
    try {
      const body = await scan(() => app.memory.loaded[slot] === state, previous);
      state.reply = { status: 200, body };
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      state.reply = { status: 0, body: { detail: error.message } };
    }
    const now = performance.now();
    const idleMs = state.reply.status === 200 ? idleFactor * (now - began) : 0;
    state.due = Math.min(state.due, now + Math.max(refreshMs, idleMs));
    state.isRunning = false;
    app.draw();
  };
  if (!state.isRunning && performance.now() >= state.due) run();
  return state.reply;
}
