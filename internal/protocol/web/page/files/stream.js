// One stream of events for all tabs that show the same node: a browser opens six connections to a
// host, and a stream keeps one of them. This file runs in a SharedWorker, which lives as long as one of
// the tabs, and in the page itself if the browser has none. A tab with a token has its own stream, so
// that the token does not leave the tab.
import { follow } from "./sse.js";

/**
 * What a tab is told: events, each as text; or how the stream is.
 * @typedef {string[]|{open:boolean, refused:boolean}} Told
 */

/** @type {Set<MessagePort>} */
const tabs = new Set();
/** Ends the stream; null while there is none. @type {(()=>void)|null} */
let stop = null;
let open = false;
let node = ""; // the URL of the node that the stream comes from
/** Those of the stream's requests. @type {Object<string,string>} */
let sent = {};

/** @param {Told} told */
const tell = (told) => tabs.forEach((tab) => tab.postMessage(told));

/** Events that no tab was told yet: one by one, a thousand a second would keep a processor busy. @type {string[]} */
let gathered = [];
const gatherMs = 10;

/** @param {string} event */
function gather(event) {
  if (gathered.push(event) > 1) return;
  setTimeout(() => {
    tell(gathered);
    gathered = [];
  }, gatherMs);
}

/** Takes the stream from a node. Any node can resume where another one has stopped. @param {string} from */
function listen(from) {
  if (from === node) return;
  stop?.();
  [node, open] = [from, false];
  stop = follow(new URL("v1/events", from), sent, {
    event: gather,
    opened: () => tell({ open: (open = true), refused: false }),
    ended: (refused) => tell({ open: (open = false), refused }),
  });
}

/** Stops sending events to a tab, and ends the stream after the last one. @param {MessagePort} tab */
function leave(tab) {
  tabs.delete(tab);
  if (tabs.size) return;
  stop?.();
  [stop, open, node, gathered] = [null, false, "", []];
}

/**
 * Sends all events to a tab. The tab posts {node} to choose their source, and {} to leave. Events for a
 * tab that was closed are lost.
 * @type {(tab:MessagePort, headers:Object<string,string>)=>void}
 */
function serve(tab, headers) {
  if (!tabs.size) sent = { ...headers };
  tabs.add(tab);
  tab.onmessage = ({ data }) => (data.node ? listen(data.node) : leave(tab));
}

/**
 * Returns the port at which the events arrive.
 * @param {Object<string,string>} headers those that carry the token
 * @param {boolean} shared false if the worker's script may be out of reach
 * @returns {MessagePort}
 */
export function connect(headers, shared) {
  try {
    if (!headers.Authorization && shared)
      return new SharedWorker(import.meta.url, { type: "module" }).port;
  } catch {
    // the browser has none, or forbids it
  }
  const { port1, port2 } = new MessageChannel();
  tabs.forEach(leave); // this tab's former stream may have another token
  serve(port1, headers);
  return port2;
}

/** @type {any} */ (globalThis).onconnect = (/** @type {MessageEvent} */ e) =>
  serve(e.ports[0], {});
