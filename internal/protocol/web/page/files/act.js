// What people do on the page. Every button is a call to a node, and shows the curl line that does
// the same.
import { url } from "./api.js";
import { html } from "./html.js";
import { isSite } from "./site.js";
import { hasToken } from "./token.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{method:string, path:string, body?:any, headers?:Object<string,string>}} Call */

/** @param {string} c */
const octal = (c) =>
  [...new TextEncoder().encode(c)].map((b) => "\\" + b.toString(8).padStart(3, "0")).join("");

/**
 * One word for a shell. Control characters are escaped, and so are backslashes that fish would take for escapes.
 * @param {string} text
 */
const quoted = (text) =>
  `'${text.replace(/('|\\(?![\w"]))|[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, (c, plain) =>
    plain ? `'\\${c}'` : `'$'${octal(c)}''`,
  )}'`;

/**
 * The same call for a terminal.
 * @param {Call} c
 */
export function curl({ method, path, body, headers = {} }) {
  const words = ["curl"];
  if (body === undefined ? method !== "GET" : method !== "POST") words.push("-X", method);
  if (hasToken()) words.push("-H", '"Authorization: Bearer $DRYSTONE_TOKEN"');
  for (const [name, value] of Object.entries(headers))
    words.push("-H", quoted(`${name}: ${value}`));
  if (typeof body === "string") {
    // With -d, curl would send the file that a value such as @notes names.
    words.push(body.startsWith("@") ? "--data-raw" : "-d", quoted(body.length > 200 ? "…" : body));
  } else if (body !== undefined) words.push("--json", quoted(JSON.stringify(body)));
  const address = url(path);
  if (/[[\]{}]/.test(address)) words.push("--globoff");
  return [...words, /[^\w./:%,=@+-]/.test(address) ? quoted(address) : address].join(" ");
}

/** @param {any} fault @returns {Call} */
export const fault = (fault) => ({ method: "POST", path: "v1/faults", body: fault });

/** @type {Call} */
export const healAll = { method: "DELETE", path: "v1/faults" };

/**
 * A button that makes calls. What they answer is told if they failed.
 * @param {{app:App, calls:Call|Call[], children?:any, kind?:string, title?:string}} p
 */
export function Do({ app, calls, children, kind = "", title }) {
  const list = Array.isArray(calls) ? calls : [calls];
  const show = () => (app.line = list.map(curl).join("\n"));
  return html`<button type="button" class=${kind} title=${title} onMouseEnter=${show} onFocus=${show}
    onClick=${() => app.do(list)}>${children}</button>`;
}

/** The line of the control that was last pointed at. @param {{app:App}} p */
export function Line({ app }) {
  if (!app.line || isSite) return null;
  const copy = async () => {
    await navigator.clipboard?.writeText(app.line);
    app.say("Copied.");
  };
  return html`<div class="line"><code>${app.line}</code><button type="button" onClick=${copy}>Copy</button></div>`;
}
