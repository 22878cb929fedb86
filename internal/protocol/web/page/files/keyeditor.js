// Viewing, editing and deleting one key. Every write names the revision that the user has seen.
import { failure } from "./api.js";
import { Draft } from "./draft.js";
import { html } from "./html.js";
import { Detail, may, write } from "./listing.js";
import { encodeName, pathOf } from "./names.js";
import { escaped, shown, size, utf8 } from "./text.js";

/** @typedef {import("./main.js").App} App */

/**
 * A key as it was read.
 * @typedef {Object} Version
 * @property {string} etag "" if the key does not exist
 * @property {Uint8Array} bytes
 * @property {string} text with escapes if it is binary
 * @property {boolean} binary
 * @property {number} expires by performance.now; 0: never
 */

/** @type {Version} */
const absent = { etag: "", bytes: new Uint8Array(), text: "", binary: false, expires: 0 };

/** The TTL that is left, as a user would type it. @param {Version} v */
const ttlOf = (v) =>
  v.expires ? `${Math.max(1, Math.round((v.expires - performance.now()) / 1000))}s` : "";

export class Editor {
  /** @param {App} app @param {string} name "" for a new key */
  constructor(app, name) {
    this.app = app;
    this.name = name;
    this.creates = name === "";
    /** What the draft is based on; null while it loads. @type {Version|null} */
    this.base = this.creates ? absent : null;
    /** What another client has written meanwhile. @type {Version|null} */
    this.theirs = null;
    this.draft = new Draft("");
    this.ttl = "";
    this.ttlEdited = false;
    this.busy = false;
    this.problem = "";
    if (!this.creates) this.run(async () => this.adopt(await this.read()));
  }

  /** Runs one action at a time, and shows its error. @param {()=>Promise<any>} action */
  async run(action) {
    if (this.busy) return;
    Object.assign(this, { busy: true, problem: "" });
    this.app.draw();
    await action().catch((err) => (this.problem = err.message));
    this.busy = false;
    this.app.draw();
  }

  /** Reads the value and the TTL of one revision. @returns {Promise<Version>} */
  async read() {
    const { source } = this.app;
    for (let attempt = 0; attempt < 5; attempt++) {
      const [value, listed] = await Promise.all([
        source.call("GET", pathOf("kv", this.name)),
        source.call("GET", `v1/browse?type=key&limit=1&prefix=${encodeName(this.name)}`),
      ]);
      if (value.body?.code === "no_such_key") return absent;
      if (failure(value) || failure(listed)) throw new Error(failure(value) || failure(listed));
      const [row, etag, bytes] = [
        listed.body.rows[0],
        value.headers?.get("ETag") || "",
        value.bytes || absent.bytes,
      ];
      if (!etag.endsWith(`"${row?.revision}"`)) continue;
      const text = utf8(bytes);
      const expires = row.expires_in_ms === undefined ? 0 : performance.now() + row.expires_in_ms;
      return { etag, bytes, expires, binary: text === null, text: text ?? escaped(bytes) };
    }
    throw new Error("This key changes too often to be edited here.");
  }

  /** Discards the draft. @param {Version} base */
  adopt(base) {
    Object.assign(this, {
      base,
      theirs: null,
      draft: new Draft(base.text),
      ttl: ttlOf(base),
      ttlEdited: false,
    });
  }

  /**
   * Sends a write that expects a version, and reports whether it was applied.
   * @type {(method:string, query:string, body:any, expected:Version)=>Promise<boolean>}
   */
  send = async (method, query, body, expected) => {
    const condition = expected.etag ? { "If-Match": expected.etag } : { "If-None-Match": "*" };
    const type = body && { "Content-Type": "application/octet-stream" }; // without it, an empty value is refused
    const reply = await write(this.app, method, pathOf("kv", this.name, query), body, {
      ...condition,
      ...type,
    });
    if (reply.status === 412 || reply.body?.code === "no_such_key") this.theirs = await this.read();
    else if (failure(reply)) throw new Error(failure(reply));
    return !failure(reply);
  };

  /** @param {Version} expected */
  async save(expected) {
    const base = this.base || absent;
    const ttl = this.ttlEdited ? this.ttl.trim() : ttlOf(base);
    const body = base.binary ? base.bytes : this.draft.bytes;
    if (!(await this.send("PUT", ttl && `?ttl=${encodeURIComponent(ttl)}`, body, expected))) return;
    this.creates = false;
    this.app.say("The key is saved.");
    this.adopt(await this.read());
  }
}

/** @param {{app:App, editor:Editor, close:()=>void}} p */
export function KeyCard({ app, editor: e, close }) {
  const { base, theirs } = e;
  const writes = may(app, "write");
  const bind = (/** @type {"name"|"ttl"} */ field) => (/** @type {any} */ event) => {
    e[field] = event.target.value;
    e.ttlEdited ||= field === "ttl";
    if (field === "name") e.theirs = null;
  };
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    if (base && writes) e.run(() => e.save(base));
  };
  const remove = () =>
    e.run(async () => {
      if (
        !base ||
        !(await app.confirm(
          "Delete the key",
          html`${shown(e.name)} and its value will be gone for good.`,
        ))
      )
        return;
      if (await e.send("DELETE", "", undefined, base)) close();
    });
  const overwrite = () =>
    e.run(async () => {
      if (theirs && (await app.confirm("Overwrite", "The other client's change will be lost.")))
        await e.save(theirs);
    });
  return html`<${Detail} app=${app} title=${e.creates ? "New key" : shown(e.name)} close=${close}>
    ${
      base &&
      html`<form class="editor" onSubmit=${submit}>
      ${e.creates && html`<label>Name<input name="name" dir="auto" required value=${e.name} onInput=${bind("name")} /></label>`}
      <label>Value<textarea name="value" dir="auto" rows="8" spellcheck=${false} readonly=${!writes || base.binary} value=${e.draft.text}
        onInput=${(/** @type {any} */ { target }) => e.draft.edit(target.value, target.selectionEnd)}></textarea></label>
      ${
        !e.creates &&
        html`<p class="none">${base.etag ? `Revision ${base.etag.replace(/^W\/|"/g, "")}, ${size(base.bytes.length)}.` : "This key does not exist any more."}
        ${base.binary ? " The value is not text, so only its TTL can be changed here." : writes && ` ${e.draft.hidden}`}</p>`
      }
      <label>TTL<input name="ttl" placeholder="none, or such as 30s or 2h" readonly=${!writes} value=${e.ttl} onInput=${bind("ttl")} /></label>
      ${
        writes &&
        !theirs &&
        html`<div class="buttons"><button class="strong" disabled=${e.busy}>Save</button>
        ${base.etag && html`<button type="button" class="danger" disabled=${e.busy} onClick=${remove}>Delete</button>`}</div>`
      }
    </form>`
    }
    ${
      theirs &&
      html`<div class="conflict">
      <p class="why" role="alert">Nothing was changed: ${e.creates ? "a key with this name exists" : theirs.etag ? "another client has changed this key meanwhile" : "this key was deleted or has expired meanwhile"}.</p>
      ${theirs.etag && html`<label>Its value now<textarea name="theirs" dir="auto" rows="4" readonly value=${theirs.text.replace(/\r\n?/g, "\n")}></textarea></label>`}
      <div class="buttons"><button type="button" onClick=${() => {
        e.creates = false;
        e.adopt(theirs);
        app.draw();
      }}>Discard mine</button>
        <button type="button" class="danger" disabled=${e.busy} onClick=${overwrite}>Save mine anyway</button></div></div>`
    }
    ${e.problem ? html`<p class="why" role="alert">${e.problem}</p>` : !base && html`<p class="none">Loading…</p>`}<//>`;
}
