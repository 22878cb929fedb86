// One revision of a key in database 0: reading it, and writing on the condition that it is current.
import { Refusal, readNow } from "./confirm.js";
import { html } from "./html.js";
import { write } from "./listing.js";
import { encodeName, pathOf } from "./names.js";
import { decoded, escaped, shown, size, utf8 } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./api.js").Reply} Reply */

/**
 * A key as it was read or written.
 * @typedef {Object} Version
 * @property {string} revision "" if the key does not exist
 * @property {Uint8Array} bytes
 * @property {string} text with escapes if it is binary
 * @property {boolean} binary
 * @property {string} ttl the time that was left, as a user would type it; "": none
 */

const maxReads = 5;
const previewLength = 100;

/** @type {(revision:string, bytes:Uint8Array, ttl:string)=>Version} */
export function versionOf(revision, bytes, ttl) {
  const text = utf8(bytes);
  return { revision, bytes, ttl, binary: text === null, text: text ?? escaped(bytes) };
}

export const absent = versionOf("", new Uint8Array(), "");

/** The key has changed during every attempt to read it. */
export class BusyKey extends Refusal {}

/**
 * Returns the ETag of the reply for an existing key.
 * @param {Reply} reply
 * @throws {Refusal}
 */
export function requireETag({ headers }) {
  const etag = headers?.get("ETag");
  if (etag) return etag;
  throw new Refusal(
    "The key's revision is not known, because a proxy has removed the header ETag. Configure the proxy to pass all headers on.",
  );
}

/**
 * Reads the value and the TTL of one revision.
 * @type {(app:App, name:string)=>Promise<Version>}
 * @throws {Refusal}
 */
export async function readKey(app, name) {
  for (let attempt = 0; attempt < maxReads; attempt++) {
    const [value, listed] = await Promise.all([
      readNow(app, pathOf("kv", name), [404]),
      readNow(app, `v1/browse?type=key&limit=1&prefix=${encodeName(name)}`),
    ]);
    if (value.status === 404) return absent;
    const [row] = listed.body.rows;
    if (!requireETag(value).endsWith(`"${row?.revision}"`)) continue;
    const ms = row.expires_in_ms;
    const ttl = ms === undefined ? "" : `${Math.max(1, Math.ceil(ms / 1000))}s`;
    return versionOf(row.revision, value.bytes || absent.bytes, ttl);
  }
  throw new BusyKey("This key changes too often to be edited here. “All types” can delete it.");
}

/** Returns the header that makes a write apply only to this version. @param {Version} version */
export const conditionOn = ({ revision }) =>
  revision ? { "If-Match": `"${revision}"` } : { "If-None-Match": "*" };

/** Reports whether the store has refused a write's condition. @param {Reply} reply */
export const isConflict = (reply) => reply.status === 412 || reply.body?.code === "no_such_key";

/** @type {(app:App, name:string, expected:Version)=>Promise<Reply>} */
export const deleteKey = (app, name, expected) =>
  write(app, "DELETE", pathOf("kv", name), undefined, conditionOn(expected));

/** Returns the beginning of a value, for a dialog. @param {string} text */
export const preview = (text) =>
  html`<code class="preview">${shown(decoded(text, "", previewLength))}</code>`;

/** Returns the size, the TTL and the beginning of a value, for a dialog. @param {Version} version */
export const describeVersion = ({ bytes, ttl, text }) =>
  html`It has a value of ${size(bytes.length)}, and ${ttl ? `a TTL of ${ttl}` : "no TTL"}.
    ${text && preview(text)}`;

/** Returns a sentence on how a key has changed, or "". @type {(old:Version, current:Version)=>string} */
export function compareVersions(old, current) {
  if (current.revision === old.revision) return "";
  if (!current.revision) return "The key was deleted or has expired.";
  if (!old.revision) return "Another client has created the key.";
  return current.text === old.text
    ? "Another client has set the key again, or changed its TTL."
    : "Another client has changed the value.";
}
