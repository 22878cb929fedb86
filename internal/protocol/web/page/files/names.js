// A name is any bytes. The page holds it as a string: its text if it is UTF-8, and otherwise with the
// unpaired surrogate U+DC00 + b for each byte b above 127. No two names get the same string.
import { bytesOf, utf8 } from "./text.js";

/** @param {Uint8Array} bytes */
const fromBytes = (bytes) =>
  utf8(bytes) ?? Array.from(bytes, (b) => String.fromCharCode(b > 127 ? 0xdc00 + b : b)).join("");

/** A name in a reply. @type {(text:string, encoding?:string)=>string} */
export const nameOf = (text, encoding) => (encoding ? fromBytes(bytesOf(text, encoding)) : text);

/** Percent-encodes a name. @param {string} name */
export const encodeName = (name) =>
  Array.from(name, (c) =>
    /[\udc80-\udcff]/u.test(c)
      ? `%${(c.charCodeAt(0) - 0xdc00).toString(16)}`
      : encodeURIComponent(c.toWellFormed()),
  ).join("");

/** Returns a name's bytes in base64, which is how JSON carries any name. @param {string} name */
export const base64Name = (name) =>
  btoa(encodeName(name).replace(/%(..)/g, (_, hex) => String.fromCharCode(parseInt(hex, 16))));

/** Decodes a percent-encoded name. @param {string} text */
export const decodeName = (text) =>
  fromBytes(
    Uint8Array.from(text.match(/%[\da-f]{2}|./gi) || [], (c) =>
      c.length > 1 ? parseInt(c.slice(1), 16) : c.charCodeAt(0),
    ),
  );

/**
 * The path of a route for a name. A browser removes the segments . and .., so those go into the query.
 * @param {string} kind such as kv or stacks
 * @param {string} name
 * @param {string} [rest] what follows the name, such as /items?limit=1
 */
export function pathOf(kind, name, rest = "") {
  if (name !== "." && name !== "..") return `v1/${kind}/${encodeName(name)}${rest}`;
  return `v1/${kind}/-${rest}${rest.includes("?") ? "&" : "?"}name=${name}`;
}
