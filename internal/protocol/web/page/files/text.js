// Users' names and values as text that cannot disturb the page, and numbers in words.
import { html } from "./html.js";

/**
 * Escapes control characters, including those that reverse the text around them, and the bytes of a name
 * that is not UTF-8 (see names.js).
 * @param {string} text
 */
const withoutControls = (text) =>
  text
    .replace(/[\udc80-\udcff]/gu, (c) => `\\x${(c.charCodeAt(0) - 0xdc00).toString(16)}`)
    .replace(
      /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
      (c) =>
        ({ "\n": "\\n", "\t": "\\t", "\r": "\\r" })[c] ||
        `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
    );

// These rules are those of words.Reveal in Go. The first group matches the invisible characters that are
// part of ordinary text: emoji sequences, and the spelling of scripts such as Persian.
const blank = String.raw`(?![ \u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2\u{110bd}\u{110cd}])[\p{Cf}\p{Zs}\p{DI}\u2800]`;
const glyph = String.raw`(?!${blank})[^\0- ]`;
const shaped = String.raw`(?!${blank})[\u0600-\u18af]`;
const emoji = String.raw`[\u2190-\u2bff\u{1f000}-\u{1faff}]`;
const joiner = String.raw`[\u200c\u200d\u180e]`;
const wide = String.raw`(?!${blank})[^\0-\u3000]`;
const spelling = [
  String.raw`\u{1f3f4}[\u{e0030}-\u{e007a}]{3,6}\u{e007f}`,
  String.raw`(?<=${emoji}|\ufe0f)\u200d(?=${emoji})`,
  String.raw`(?<=(?=\p{M})${shaped})${joiner}`,
  `(?<=${shaped})${joiner}(?=${glyph})|(?<=${glyph})${joiner}(?=${shaped})`,
  String.raw`\p{VS}(?=\u20e3)|(?<=(?!${blank})\P{ASCII})\p{VS}`,
  String.raw`(?<=${wide})\u3000(?=${wide})`,
];
const invisible = new RegExp(`(${spelling.join("|")})|${blank}`, "gu");

/** Escapes control characters, and also invisible ones other than the space. @param {string} text */
const withoutInvisibles = (text) =>
  withoutControls(text).replace(invisible, (c, ordinary) => {
    const hex = (c.codePointAt(0) || 0).toString(16);
    return ordinary || (c.length > 1 ? `\\U${hex.padStart(8, "0")}` : `\\u${hex.padStart(4, "0")}`);
  });

/**
 * Escapes the characters that would let two names look the same: control characters, invisible ones,
 * and a space at either end.
 * @param {string} text
 */
export const printable = (text) => withoutInvisibles(text).replace(/^ | $/g, "\\u0020");

/** A line of a longer text, such as a stack trace, with its indentation. @param {string} text */
export const shownLine = (text) => html`<bdi class="text">${withoutInvisibles(text)}</bdi>`;

/** A value, which may be prose with no-break spaces or soft hyphens. @param {string} text */
const prose = (text) => html`<bdi class="text">${withoutControls(text)}</bdi>`;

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
    ? prose(text)
    : html`<details><summary>${prose(text.slice(0, 300).toWellFormed())}</summary>${prose(text)}</details>`;
}

/** @param {number} n */
export const number = (n) => n.toLocaleString("en");

/** @type {(n:number, noun:string)=>string} */
export const plural = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

/** Keeps each number in a node's message on one line with its unit. @param {string} message */
export const joinUnits = (message) =>
  message.replace(
    /(?<=\d) (?=([KMGT]i?B|B|bytes|ms|s|min|h|d|(second|minute|hour|day)s?)\b|%)/g,
    "\u00a0",
  );

/** @param {number} bytes */
export function size(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const n = bytes / 1024 ** power;
  return `${n.toFixed(power > 0 && n < 10 ? 1 : 0)}\u00a0${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {number} ms */
export function timeSpan(ms) {
  const [unit, length] = /** @type {[string, number][]} */ ([
    ["d", 86_400_000],
    ["h", 3_600_000],
    ["min", 60_000],
  ]).find(([, of]) => ms >= 2 * of) || ["s", 1000];
  return `${number(Math.round(ms / length))}\u00a0${unit}`;
}

const [toMinutes, toSeconds] = /** @type {const} */ (["short", "medium"]).map(
  (timeStyle) =>
    new Intl.DateTimeFormat("en", { dateStyle: "medium", timeStyle, hourCycle: "h23" }),
);

/** A moment in the browser's time zone. @param {number} unixMs */
export function localTime(unixMs, withSeconds = false) {
  const at = new Date(unixMs);
  const text = (withSeconds ? toSeconds : toMinutes).format(at);
  return html`<time datetime=${at.toISOString()} title=${at.toString()}>${text}</time>`;
}
