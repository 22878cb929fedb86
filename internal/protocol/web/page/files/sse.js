// Server-sent events over fetch. EventSource cannot send an Authorization header.
import { fetchGuarded } from "./guard.js";

const reconnectMs = 2000;

/**
 * @typedef {Object} Listener
 * @property {(data:string)=>void} event
 * @property {()=>void} [opened]
 * @property {(refused:boolean)=>void} ended refused: the node answered with an error
 */

/**
 * Follows a stream until the returned function is called. It reconnects, and resumes after the last event.
 * @param {string|URL} url of a route directly below /v1/
 * @param {Object<string,string>} headers gets Last-Event-ID, so that another call can resume
 * @param {Listener} listener
 * @returns {()=>void}
 */
export function follow(url, headers, listener) {
  const abort = new AbortController();
  const { signal } = abort;
  let id = "";
  /** @type {string[]} */
  let data = [];
  const parse = (/** @type {string} */ line) => {
    if (line.startsWith("id: ")) id = line.slice(4);
    else if (line.startsWith("data: ")) data.push(line.slice(6));
    else if (line === "") {
      if (id) headers["Last-Event-ID"] = id;
      if (data.length && !signal.aborted) listener.event(data.join("\n"));
      data = [];
    }
  };
  const connect = async () => {
    const node = new URL("..", url);
    const r = await fetchGuarded(node, url, { headers, cache: "no-store", signal }).catch(
      () => null,
    );
    if (r?.ok && r.body) {
      listener.opened?.();
      [id, data] = ["", []]; // of an event that was cut off
      await readLines(r.body, parse);
    }
    if (signal.aborted) return;
    setTimeout(connect, reconnectMs);
    listener.ended(r?.ok === false);
  };
  connect();
  return () => abort.abort();
}

/** Passes on each complete line, until the body ends or fails. @type {(body:ReadableStream, each:(line:string)=>void)=>Promise<void>} */
async function readLines(body, each) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const text = await reader.read().then(
      (r) => r.value,
      () => undefined,
    );
    if (text === undefined) return;
    const lines = (rest + text).split("\n");
    rest = lines.pop() || "";
    lines.forEach(each);
  }
}
