// Viewing, editing and deleting one key. Every write names the revision that the user has seen, and
// a save sends the TTL that the form shows.
import { failure, hasUnknownOutcome, newKey } from "./api.js";
import { confirmCurrent, conflict, Refusal } from "./confirm.js";
import { Draft } from "./draft.js";
import { html } from "./html.js";
import {
  absent,
  compareVersions,
  conditionOn,
  deleteKey,
  describeVersion,
  isConflict,
  readKey,
  versionOf,
} from "./keyversion.js";
import { Detail, may, write } from "./listing.js";
import { pathOf } from "./names.js";
import { ArrivalConsent } from "./queuewrite.js";
import { shown, size } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./keyversion.js").Version} Version */

/**
 * A save that was sent.
 * @typedef {Object} Save
 * @property {string} id its idempotency key
 * @property {string} name
 * @property {Uint8Array} bytes
 * @property {string} ttl
 */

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
    /** The last save, while its outcome is unknown. @type {Save|null} */
    this.unresolved = null;
    this.draft = new Draft("");
    this.ttl = "";
    this.ttlEdited = false;
    this.busy = false;
    this.problem = "";
    if (!this.creates) this.run(async () => this.adopt(await readKey(app, name)));
  }

  /** Whether the form has input that is not saved. */
  get hasChanges() {
    if (!this.base) return false;
    const isValueEdited = this.draft.text !== new Draft(this.base.text).text;
    return isValueEdited || this.ttlEdited || (this.creates && this.name !== "");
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

  /** Discards the draft. @param {Version} base */
  adopt(base) {
    Object.assign(this, {
      base,
      theirs: null,
      unresolved: null,
      draft: new Draft(base.text),
      ttl: base.ttl,
      ttlEdited: false,
    });
  }

  /**
   * Reads the version with which the draft conflicts, and returns it. The form takes its TTL, unless
   * the user has typed one.
   */
  async readTheirs() {
    const current = await readKey(this.app, this.name);
    if (current.revision === this.theirs?.revision) return this.theirs;
    this.theirs = current;
    if (current.revision && !this.creates && !this.ttlEdited) this.ttl = current.ttl;
    return current;
  }

  /** Makes an applied save the base of the draft. @type {(save:Save, revision:string)=>void} */
  rebase({ bytes, ttl }, revision) {
    this.base = versionOf(revision, bytes, ttl);
    this.creates = false;
    this.theirs = null;
    this.unresolved = null;
    this.ttlEdited = this.ttl.trim() !== ttl;
  }

  /** Finds out whether a save without a reply was applied, lest it count as another client's. */
  async resolve() {
    const save = this.unresolved;
    if (!save) return;
    const reply = await this.app.source.call("POST", `v1/requests/${save.id}/fence`);
    if (failure(reply)) {
      throw new Error(`The outcome of your last save is still unknown. ${failure(reply)}`);
    }
    const revision = reply.body.result?.revision;
    if (revision && save.name === this.name) this.rebase(save, revision);
    else if (reply.body.outcome !== "forgotten") this.unresolved = null;
  }

  /** Writes the form in place of a version, and reports whether that was current. @param {Version} expected */
  async put(expected) {
    /** @type {Save} */
    const save = {
      id: newKey(),
      name: this.name,
      bytes: this.base?.binary ? this.base.bytes : this.draft.bytes,
      ttl: this.ttl.trim(),
    };
    const path = pathOf("kv", save.name, save.ttl && `?ttl=${encodeURIComponent(save.ttl)}`);
    const reply = await write(this.app, "PUT", path, save.bytes, {
      ...conditionOn(expected),
      "Idempotency-Key": save.id,
      "Content-Type": "application/octet-stream", // without it, an empty value is refused
    });
    if (isConflict(reply)) return false;
    if (hasUnknownOutcome(reply)) this.unresolved = save;
    if (failure(reply)) throw new Error(failure(reply));
    this.rebase(save, reply.body.revision);
    this.app.say(`The key is saved${save.ttl && `, with a TTL of ${save.ttl}`}.`);
    return true;
  }

  async save() {
    await this.resolve();
    if (!(await this.put(this.base || absent))) await this.readTheirs();
  }

  /** Saves the form in place of the version with which it conflicts, after a question. */
  async overwrite() {
    await this.resolve();
    if (!this.theirs) return this.save(); // the last attempt was applied
    const describe = (/** @type {Version} */ theirs) => {
      const ttl = this.ttl.trim();
      const result = html`<b>Yours will be saved ${ttl ? `with a TTL of ${ttl}` : "without a TTL"}.</b>`;
      return theirs.revision
        ? html`The current version of ${shown(this.name)} will be lost. ${describeVersion(theirs)} ${result}`
        : html`${shown(this.name)} does not exist, and will be created. ${result}`;
    };
    await confirmCurrent(this.app, {
      title: "Overwrite",
      state: this.theirs,
      read: () => this.readTheirs(),
      describe,
      compare: compareVersions,
      send: async (theirs) => (await this.put(theirs)) || conflict,
    });
  }

  /** Deletes the key after a question, and reports whether it has. */
  async remove() {
    await this.resolve();
    const changes = new ArrivalConsent();
    const isDeleted = await confirmCurrent(this.app, {
      title: "Delete the key",
      state: this.base || absent,
      read: async () => {
        const current = await readKey(this.app, this.name);
        if (!this.hasChanges) this.adopt(current);
        if (!current.revision) throw new Refusal("The key does not exist any more.");
        return current;
      },
      describe: (version) =>
        html`${shown(this.name)} and its value will be gone for good. ${describeVersion(version)}
          ${changes.checkbox("Delete it even if it changes again")}`,
      compare: (old, current) => {
        const change = changes.isGiven ? "" : compareVersions(old, current);
        changes.isOffered ||= change !== "";
        return change;
      },
      send: async (version) => {
        const reply = await (changes.isGiven
          ? write(this.app, "DELETE", pathOf("kv", this.name))
          : deleteKey(this.app, this.name, version));
        if (isConflict(reply)) return conflict;
        if (failure(reply)) throw new Error(failure(reply));
        return true;
      },
    });
    if (isDeleted) this.adopt(absent);
    return Boolean(isDeleted);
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
    if (base && writes) e.run(() => e.save());
  };
  const remove = () =>
    e.run(async () => {
      if (await e.remove()) close();
    });
  return html`<${Detail} app=${app} title=${e.creates ? "New key" : shown(e.name)} close=${close}>
    ${
      base &&
      html`<form class="editor" onSubmit=${submit}>
      ${e.creates && html`<label>Name<input name="name" dir="auto" required readonly=${e.busy} value=${e.name} onInput=${bind("name")} /></label>`}
      <label>Value<textarea name="value" dir="auto" rows="8" spellcheck=${false} readonly=${!writes || base.binary} value=${e.draft.text}
        onInput=${(/** @type {any} */ { target }) => e.draft.edit(target.value, target.selectionEnd)}></textarea></label>
      ${
        !e.creates &&
        html`<p class="none">${base.revision ? `Revision ${base.revision}, ${size(base.bytes.length)}.` : "This key does not exist any more."}
        ${base.binary ? " The value is not text, so only its TTL can be changed here." : writes && ` ${e.draft.hidden}`}</p>`
      }
      <label>TTL${writes && ", which starts again when you save"}
        <input name="ttl" placeholder="none, or such as 30s or 2h" readonly=${!writes} value=${e.ttl} onInput=${bind("ttl")} /></label>
      ${
        writes &&
        !theirs &&
        html`<div class="buttons"><button class="strong" disabled=${e.busy}>Save</button>
        ${base.revision && html`<button type="button" class="danger" disabled=${e.busy} onClick=${remove}>Delete</button>`}</div>`
      }
    </form>`
    }
    ${theirs && html`<${Conflict} app=${app} editor=${e} theirs=${theirs} />`}
    ${e.problem ? html`<p class="why" role="alert">${e.problem}</p>` : !base && html`<p class="none">Loading…</p>`}<//>`;
}

/** Returns the cause of a conflict. @type {(editor:Editor, theirs:Version)=>string} */
function describeConflict({ creates, unresolved }, theirs) {
  if (!theirs.revision) return "this key was deleted or has expired meanwhile";
  if (creates) return "a key with this name exists";
  if (unresolved) return "this key has changed meanwhile, perhaps by your save that got no reply";
  return "another client has changed this key meanwhile";
}

/** The choice after a refused save. @param {{app:App, editor:Editor, theirs:Version}} p */
function Conflict({ app, editor: e, theirs }) {
  const discard = () => {
    e.creates = false;
    e.adopt(theirs);
    app.draw();
  };
  return html`<div class="conflict">
    <p class="why" role="alert">Nothing was changed: ${describeConflict(e, theirs)}.</p>
    ${
      theirs.revision &&
      html`<label>Its value now, ${theirs.ttl ? `with a TTL of ${theirs.ttl}` : "without a TTL"}
        <textarea name="theirs" dir="auto" rows="4" readonly value=${theirs.text.replace(/\r\n?/g, "\n")}></textarea></label>`
    }
    <div class="buttons"><button type="button" disabled=${e.busy} onClick=${discard}>Discard mine</button>
      <button type="button" class="danger" disabled=${e.busy} onClick=${() => e.run(() => e.overwrite())}>Save mine anyway</button></div></div>`;
}
