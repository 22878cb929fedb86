// The writes of "Try it" to names that an application may be using: what each shows first, and the
// condition with which it is sent.
import { readNow, Refusal } from "./confirm.js";
import { html } from "./html.js";
import { requireETag } from "./keyversion.js";
import { pathOf } from "./names.js";
import { decoded, escaped, plural, shown, timeSpan, utf8 } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./act.js").Call} Call */
/** @typedef {import("./api.js").Reply} Reply */
/**
 * @typedef {Pick<import("./confirm.js").Action<any, Reply>, "read"|"describe"|"compare"> &
 *   {request:(current:any)=>Call}} Write
 */

const maxShown = 200; // characters of a value in the dialog

/** Reports whether the store has refused the condition of a write. @param {Reply} reply */
export const isRefused = ({ status, body }) => status === 412 || body?.succeeded === false;

/** A push destroys nothing, so it has no condition. @type {(call:Call)=>Write} */
export const realPush = (call) => ({
  read: async () => ({}),
  describe: () => "",
  compare: () => "",
  request: () => call,
});

/** @type {(app:App, name:string)=>Write} */
export const realPop = (app, name) => ({
  read: async () => {
    const { body } = await readNow(app, pathOf("stacks", name, "/top"));
    if (body.empty) throw new Refusal("The stack is empty.");
    return body;
  },
  describe: ({ value, encoding, size }) =>
    html`The stack has ${plural(size, "item")}, and its top is ${shown(decoded(value, encoding, maxShown))}.`,
  compare: (before, now) => (before.value === now.value ? "" : "The stack has another top now."),
  request: ({ size }) => ({
    method: "POST",
    path: "v1/txn",
    body: { if: [{ stack: name, size }], then: [{ do: "pop", stack: name }] },
  }),
});

/** @type {(app:App, call:Call)=>Write} */
export const realPut = (app, call) => ({
  read: async () => {
    const reply = await readNow(app, call.path, [404]);
    const { status, headers, bytes = new Uint8Array() } = reply;
    if (status === 404) return { etag: "" };
    const value = utf8(bytes) ?? escaped(bytes.subarray(0, maxShown));
    const ttlMs = Number(headers?.get("Drystone-Expires-In-Ms"));
    const ttl = ttlMs ? `, and removes its TTL of ${timeSpan(ttlMs)}` : "";
    // A node sends this header with every key. Without it, a proxy may have removed the TTL too.
    const isTTLKnown = ttlMs > 0 || headers?.has("Drystone-Op");
    return {
      etag: requireETag(reply),
      value: decoded(value, "", maxShown),
      ttl: isTTLKnown ? ttl : ", and removes any TTL that it has",
    };
  },
  describe: ({ etag, value, ttl }) =>
    etag ? html`It replaces the value ${shown(value)}${ttl}.` : "The key does not exist yet.",
  compare: (before, now) => (before.etag === now.etag ? "" : "Another client has changed the key."),
  request: ({ etag }) => ({
    ...call,
    headers: { [etag ? "If-Match" : "If-None-Match"]: etag || "*" },
  }),
});
