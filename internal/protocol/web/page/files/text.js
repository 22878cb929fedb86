// Users' names and values as text that cannot disturb the page, and numbers in words.
import { html } from "./html.js";

/**
 * Escapes control characters, including those that reverse the text around them, and the bytes of a name
 * that is not UTF-8 (see names.js).
 * @param {string} text
 */
export const printable = (text) =>
  text
    .replace(/[\udc80-\udcff]/gu, (c) => `\\x${(c.charCodeAt(0) - 0xdc00).toString(16)}`)
    .replace(
      /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
      (c) =>
        ({ "\n": "\\n", "\t": "\\t", "\r": "\\r" })[c] ||
        `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
    );

/** A name or a value, in its own writing direction. @param {string} text */
export const shown = (text) => html`<bdi class="text">${printable(text)}</bdi>`;

/** The text of bytes, or null if they are not UTF-8. @param {Uint8Array} bytes */
export function utf8(bytes) {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** The bytes of a string in a reply. @type {(text:string, encoding?:string)=>Uint8Array} */
export const bytesOf = (text, encoding) =>
  encoding ? Uint8Array.from(atob(text), (c) => c.charCodeAt(0)) : new TextEncoder().encode(text);

/** Bytes in ASCII, with escapes. @param {Uint8Array} bytes */
export const escaped = (bytes) =>
  Array.from(bytes, (b) =>
    b < 32 || b > 126 ? `\\x${b.toString(16).padStart(2, "0")}` : String.fromCharCode(b),
  ).join("");

/** A string in a reply as text, of at most so many characters. @type {(text:string, encoding?:string, most?:number)=>string} */
export function decoded(text, encoding, most = 512) {
  const bytes = encoding ? bytesOf(text, encoding) : null;
  const whole = bytes ? (utf8(bytes) ?? escaped(bytes.subarray(0, most))) : text;
  return whole.length > most ? `${whole.slice(0, most).toWellFormed()}…` : whole;
}

/** A value on one line, which opens if it is long. @type {(value:string, encoding?:string)=>any} */
export function expandable(value, encoding) {
  const text = decoded(value, encoding, 4096);
  return text.length < 24
    ? shown(text)
    : html`<details><summary>${shown(text.slice(0, 300).toWellFormed())}</summary>${shown(text)}</details>`;
}

/** @param {number} n */
export const number = (n) => n.toLocaleString("en");

/** @type {(n:number, noun:string)=>string} */
export const plural = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {number} bytes */
export function size(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const n = bytes / 1024 ** power;
  return `${n.toFixed(power > 0 && n < 10 ? 1 : 0)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {number} ms */
export function timeSpan(ms) {
  const [unit, length] = /** @type {[string, number][]} */ ([
    ["d", 86_400_000],
    ["h", 3_600_000],
    ["min", 60_000],
  ]).find(([, of]) => ms >= 2 * of) || ["s", 1000];
  return `${number(Math.round(ms / length))} ${unit}`;
}

const dateAndTime = new Intl.DateTimeFormat("en", {
  dateStyle: "medium",
  timeStyle: "short",
  hourCycle: "h23",
});

/** A moment in the browser's time zone. @param {number} unixMs */
export function localTime(unixMs) {
  const at = new Date(unixMs);
  return html`<time datetime=${at.toISOString()} title=${at.toString()}>${dateAndTime.format(at)}</time>`;
}
