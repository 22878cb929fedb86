// Calls to the cluster. They go to the node that served the page, and to another member once that is
// down. Members accept each other's pages only under their advertised addresses.
import { fetchGuarded } from "./guard.js";
import { authorization } from "./token.js";

/**
 * The answer to a call.
 * @typedef {Object} Reply
 * @property {number} status 0: there was none
 * @property {any} body parsed, if it was JSON
 * @property {Headers|null} headers
 * @property {number} ms
 * @property {number} [received] when it arrived, in Unix milliseconds
 * @property {Uint8Array<ArrayBuffer>} [bytes] the body as it was sent
 */

const home = new URL(".", document.baseURI).href;
const probeMs = 1500; // that a node may take to show that it is alive

export const endpoints = {
  /** The URL of the node in use. */
  current: home,
  /** The members that accept this page. @type {Map<number, string>} */
  members: new Map(),
  /** Called when the node in use may have changed. */
  onChange: () => {},
};

/** The URL of a member's page. @param {{http:string}} member */
export const pageOf = ({ http }) =>
  (http.includes("://") ? http : `http://${http}`).replace(/\/*$/, "/");

/** Takes the other nodes from a status. @param {{members:{id:number, http:string}[]}} status */
export function learnMembers({ members }) {
  const usable = members.filter(
    (m) => m.http && URL.canParse(pageOf(m)) && pageOf(m).startsWith(location.protocol),
  );
  const accepted = usable.some((m) => new URL(pageOf(m)).origin === location.origin);
  endpoints.members = new Map(accepted ? usable.map((m) => [m.id, pageOf(m)]) : []);
}

/** Whether another node has taken the place of the one that served the page. */
export const failedOver = () => new URL(endpoints.current).origin !== location.origin;

/** @param {string} base */
async function probe(base) {
  const r = await fetch(new URL("livez", base), {
    cache: "no-store",
    signal: AbortSignal.timeout(probeMs),
  });
  if (!r.ok) throw new Error(`${base} is not alive`);
  return base;
}

/**
 * Moves to another node that responds, unless the one in use does. It reports whether any does.
 * @param {boolean} [leave] move even if the one in use responds
 */
export async function findNode(leave = false) {
  const { current, members } = endpoints;
  const others = () =>
    Promise.any([...members.values()].filter((base) => base !== current).map(probe));
  const found = await (leave ? others() : probe(current).catch(others)).catch(() => "");
  if (found && endpoints.current === current) endpoints.current = found;
  if (found) endpoints.onChange();
  return found !== "";
}

/** @param {string} path below a node's page */
export const url = (path) => new URL(path.replace(/^\//, ""), endpoints.current).href;

/** Returns a key with its time, so that a node can tell whether its reply may have expired. */
export function newKey() {
  const random = Array.from(crypto.getRandomValues(new Uint8Array(8)), (b) => b.toString(36));
  return `page-${random.join("")}_born${Date.now()}`;
}

/**
 * Calls the node in use. If that does not respond, a call that is safe to repeat goes to another one.
 * @param {string} method
 * @param {string} path
 * @param {any} [body] a string or bytes are sent as they are, and anything else as JSON
 * @param {any} [headers]
 * @returns {Promise<Reply>}
 */
export async function call(method, path, body, headers = {}) {
  const struck =
    path === "v1/faults" && (body?.fail_sync ? body.disk : body?.do !== "start" && body?.node);
  if (struck && endpoints.members.get(struck) === endpoints.current) await findNode(true);
  const from = endpoints.current;
  const reply = await send(method, path, body, headers);
  if (reply.status !== 0 || !(await findNode()) || endpoints.current === from) return reply;
  if (method !== "GET" && !headers["Idempotency-Key"]) return reply;
  const retry = await send(method, path, body, headers);
  if (method === "GET" || retry.body?.outcome !== "not_applied") return retry;
  const detail = `${retry.body.detail} An earlier attempt at another node may have taken effect.`;
  return { ...retry, body: { ...retry.body, outcome: "unknown", detail } };
}

/** Whether the last request for the status has lost even its Content-Type on the way. */
let dropsHeaders = false;

/**
 * Lists a write's key and condition in its Content-Type. A node then refuses the write if a proxy
 * has removed one of them.
 * @param {string} path
 * @param {Object<string,string>} headers
 */
function announce(path, headers) {
  const names = ["Idempotency-Key", "If-Match", "If-None-Match"].filter((name) => headers[name]);
  if (names.length === 0) return headers;
  // Firewalls with the OWASP rules refuse text/plain, and most names of parameters.
  const type = headers["Content-Type"] || "application/octet-stream";
  const list = names.join("+");
  const announced = `${type}; action=${list}`;
  return { ...headers, "Content-Type": announced, ...requires(path, list) };
}

/**
 * Returns the header that has a list of required headers in case Content-Type is lost. Only the
 * page's own node gets it, because other members do not allow it in a cross-origin request.
 * @param {string} path of the request; a lesson may give the URL of another member
 * @param {string} list
 * @returns {Object<string,string>}
 */
function requires(path, list) {
  const isOwnNode = new URL(url(path)).origin === new URL(home).origin;
  return isOwnNode ? { "Drystone-Requires": list } : {};
}

/** @type {typeof call} */
async function send(method, path, body, headers) {
  const began = performance.now();
  if (dropsHeaders && method !== "GET") {
    const detail =
      "A proxy removes the headers of requests, so the write was not sent. Configure the proxy to pass all headers on.";
    return { status: 400, headers: null, ms: 0, body: { detail, outcome: "not_applied" } };
  }
  const isStatus = path === "v1/status";
  const json = body !== undefined && typeof body !== "string" && !(body instanceof Uint8Array);
  const timeoutMs = 1000 * (parseFloat(headers["Drystone-Timeout"]) || 10) + 2000; // a node responds before
  try {
    const r = await fetchGuarded(endpoints.current, url(path), {
      method,
      body: json ? JSON.stringify(body) : body,
      cache: "no-store",
      signal: AbortSignal.timeout(timeoutMs),
      headers: announce(path, {
        ...(json || isStatus ? { "Content-Type": "application/json" } : {}),
        ...(isStatus ? requires(path, "Content-Type") : {}),
        ...authorization(),
        ...headers,
      }),
    });
    if (isStatus) dropsHeaders = r.headers.has("Drystone-Bare-Request");
    const bytes = new Uint8Array(await r.arrayBuffer());
    const ms = performance.now() - began;
    return {
      status: r.status,
      headers: r.headers,
      ms,
      received: Date.now(),
      bytes,
      body: parsed(bytes, r.headers.get("Content-Type") || ""),
    };
  } catch {
    const detail = `The node does not respond.${method === "GET" ? "" : " The request may or may not have taken effect."}`;
    return { status: 0, headers: null, ms: performance.now() - began, body: { detail } };
  }
}

/** @type {(bytes:Uint8Array, type:string)=>any} */
function parsed(bytes, type) {
  const text = new TextDecoder().decode(bytes);
  if (!/json/.test(type)) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Reports whether a write may or may not have taken effect. @param {Reply} r */
export const hasUnknownOutcome = (r) =>
  r.body?.outcome ? r.body.outcome === "unknown" : r.status === 0 || r.status >= 500;

/** The reason why a call has failed, or "" if it has not. @param {Reply} r */
export const failure = (r) =>
  r.status >= 200 && r.status < 300
    ? ""
    : r.body?.detail || `The request failed with status ${r.status}.`;
