// The tag for the page's templates.
import htm from "./vendor/htm.js";
import { h } from "./vendor/preact.js";

const parse = htm.bind(h);

/** htm caches a template by the identity of its strings. @type {WeakMap<TemplateStringsArray, any>} */
const unwrapped = new WeakMap();

/**
 * Replaces each line break beside a word with a space. htm would drop it before or after a tag or a
 * value, and so join two words. Line breaks between tags and values are still dropped.
 * @param {string} text
 */
const unwrap = (text) =>
  text.replace(/([^\s>])\s*\n\s*/g, "$1 ").replace(/\s*\n\s*(?=[^\s<])/g, " ");

/** @type {(strings:TemplateStringsArray, ...values:any[])=>any} */
export function html(strings, ...values) {
  if (!unwrapped.has(strings)) unwrapped.set(strings, strings.map(unwrap));
  return parse(unwrapped.get(strings), ...values);
}
