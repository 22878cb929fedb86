// A service's operations: a form for each, made from its schema in /openapi.json.
import { curl } from "./act.js";
import { failure, hasUnknownOutcome, newKey } from "./api.js";
import { html } from "./html.js";
import { load, loaded, may } from "./listing.js";
import { printable, utf8 } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{name:string, path:string, summary:string, read:boolean, schema:any}} Operation */

/** The service's own operations. The node's routes have tags, and its settings need an admin. @param {any} document @returns {Operation[]} */
const operationsOf = (document) =>
  Object.entries(document.paths).flatMap(([path, { post, get }]) =>
    !post || post.tags || post.security?.some((/** @type {any} */ s) => s.token?.includes("admin"))
      ? []
      : [
          {
            name: path.slice("/v1/".length),
            path: path.slice(1),
            summary: post.summary || "",
            read: !!get,
            schema: post.requestBody?.content?.["application/json"]?.schema || {},
          },
        ],
  );

/** A schema without its alternative null. @param {any} schema @returns {any} */
function plain(schema) {
  const s = { ...schema.anyOf?.find((/** @type {any} */ a) => a.type !== "null"), ...schema };
  return { ...s, type: [s.type].flat().find((type) => type !== "null") ?? s.type };
}

/** The fields of a form. An input that is not an object has one without a name. @param {any} schema @returns {[string, any][]} */
function fieldsOf(schema) {
  const s = plain(schema);
  if (s.properties)
    return Object.entries(s.properties).map(([name, of]) => [
      name,
      { examples: [s.examples?.[0]?.[name]], ...plain(of) },
    ]);
  return s.type === "null" ? [] : [["", s]];
}

/**
 * The JSON of a field, or "" if it is left out. It stays text, since a number may have 64 bits.
 * @type {(name:string, schema:any, input:HTMLInputElement)=>string}
 */
function encode(name, schema, input) {
  if (schema.type === "boolean") return String(input.checked);
  if (schema.type === "string") return input.value || !name ? JSON.stringify(input.value) : "";
  const text = input.value.trim();
  try {
    if (text) JSON.parse(text);
  } catch {
    throw new Error(
      `${name ? `The field ${name}` : "The input"} is not ${/integer|number/.test(schema.type) ? "a number" : "valid JSON"}. Nothing was sent.`,
    );
  }
  return text;
}

/** @param {{app:App}} p */
export function Operations({ app }) {
  const prefix = /** @type {any} */ (app.source).prefix || "";
  return loaded(load(app, "openapi", "openapi.json"), (document) => {
    const allowed = operationsOf(document).filter(
      (o) => may(app, o.read ? "read" : "write") && o.name.startsWith(prefix),
    );
    return allowed.length
      ? allowed.map((o) => html`<${Form} key=${o.name} app=${app} operation=${o} />`)
      : html`<p class="none">This token may call none of the service's operations.</p>`;
  });
}

/** @param {{app:App, operation:Operation}} p */
function Form({ app, operation: o }) {
  /**
   * `unresolved` is the last write, if its outcome is unknown.
   * @type {{busy?:boolean, result?:string, problem?:string, line?:string,
   *   unresolved?:{body:string, key:string}|null}}
   */
  const m = ((app.memory.forms ||= {})[o.path] ||= {});
  const fields = fieldsOf(o.schema);
  const submit = async (/** @type {any} */ e) => {
    e.preventDefault();
    if (m.busy) return; // a double click comes before the frame that disables the button
    Object.assign(m, { busy: true, result: "", problem: "", line: "" });
    try {
      const values = fields
        .map(([name, schema], i) => [name, encode(name, schema, e.target.elements[i])])
        .filter(([, json]) => json);
      const body = plain(o.schema).properties
        ? `{${values.map(([name, json]) => `${JSON.stringify(name)}:${json}`)}}`
        : values[0]?.[1];
      // With its former key, a retry is not executed if the first attempt was.
      const key = m.unresolved && m.unresolved.body === body ? m.unresolved.key : newKey();
      const call = {
        method: "POST",
        path: o.path,
        body,
        headers: o.read ? undefined : { "Idempotency-Key": key },
      };
      app.present();
      m.line = curl(call);
      const reply = await app.source.call(call.method, call.path, call.body, call.headers);
      m.problem = failure(reply);
      // A retry that was refused reveals nothing about the first attempt.
      const staysUnknown = key === m.unresolved?.key && reply.body?.outcome === "not_applied";
      m.unresolved = !o.read && (hasUnknownOutcome(reply) || staysUnknown) ? { body, key } : null;
      m.result = m.problem
        ? ""
        : utf8(reply.bytes || new Uint8Array())
            ?.trim()
            .slice(0, 20_000);
    } catch (err) {
      m.problem = /** @type {Error} */ (err).message;
    }
    m.busy = false;
    app.draw();
  };
  return html`<form class="card editor operation" aria-label=${o.name} onSubmit=${submit}>
    <h2>${o.name} <small>${o.read ? "read" : "write"}</small></h2>
    ${o.summary && html`<p class="none">${o.summary}</p>`}
    ${fields.map(([name, schema]) => html`<${Field} key=${name} name=${name || "input"} schema=${schema} />`)}
    <div class="buttons"><button class=${o.read ? "" : "strong"} disabled=${m.busy}>${o.read ? "Read" : "Send"}</button></div>
    ${m.problem && html`<p class="why" role="alert">${m.problem}</p>`}
    ${m.problem && m.unresolved && html`<p class="none">If you send the same input again within 10 minutes, it is executed only once.</p>`}
    ${m.result && html`<output><code>${printable(m.result)}</code></output>`}
    ${m.line && html`<details><summary>The same with curl</summary><code>${m.line}</code></details>`}
  </form>`;
}

/** @param {{name:string, schema:any}} p */
function Field({ name, schema }) {
  const help = schema.description && html`<small>${schema.description}</small>`;
  if (schema.type === "boolean")
    return html`<label class="check"><input type="checkbox" name=${name} /><span>${name}${help}</span></label>`;
  const example = schema.examples?.[0];
  const placeholder =
    example === undefined
      ? { array: "[]", object: "{}" }[String(schema.type)]
      : typeof example === "string"
        ? example
        : JSON.stringify(example);
  const simple = /string|integer|number/.test(schema.type);
  return html`<label><span>${name} <small>${schema.contentEncoding || (simple ? schema.type : "JSON")}</small></span>
    ${
      simple
        ? html`<input name=${name} dir="auto" placeholder=${placeholder} autocomplete="off" />`
        : html`<textarea name=${name} rows="2" placeholder=${placeholder} spellcheck=${false}></textarea>`
    }${help}</label>`;
}
