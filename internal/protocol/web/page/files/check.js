// The running check: the page writes and reads a key of its own, and says whether the answers agree.
import { html } from "./html.js";
import { Register } from "./register.js";

/** @typedef {import("./register.js").Operation} Operation */
/** @typedef {import("./live.js").Live} Live */

const clients = 2; // that write and read at the same time
const pauseMs = 300; // of each, between its operations; on average
const most = 500; // operations of each on one key: then there is a new one, and the old history is over
const kept = "1h"; // then a key that was left behind expires
const longestMs = 1_800_000; // on one key, by the calendar: a page may stand still for hours

export class Check {
  /** @param {Live["call"]} call @param {()=>void} changed */
  constructor(call, changed) {
    this.call = call;
    this.changed = changed;
    this.run = 0; // its number; 0: the check is off
    this.runs = 0;
    this.checked = 0; // operations
    this.unconfirmed = 0; // writes among them that may have happened, or may yet
    this.key = "";
    /** @type {Operation[]} */
    this.wrong = []; // they contradict each other
  }

  /** Begins anew. */
  async start() {
    const run = ++this.runs;
    Object.assign(this, { run, checked: 0, unconfirmed: 0, wrong: [] });
    while (this.run === run) {
      const key = (this.key = `page-${crypto.getRandomValues(new Uint32Array(1))[0].toString(36)}`);
      const register = new Register();
      await Promise.all(Array.from({ length: clients }, () => this.client(run, key, register)));
      if (!this.wrong.length) await this.call("DELETE", `v1/kv/${key}`);
    }
  }

  toString() {
    return `Linearizable so far: ${this.checked.toLocaleString("en")} operations`;
  }

  stop() {
    this.run = 0;
  }

  /** @param {number} run @param {string} key @param {Register} register */
  async client(run, key, register) {
    const until = Date.now() + longestMs;
    for (let i = 0; i < most && this.run === run && Date.now() < until; i++) {
      await (Math.random() < 0.5 ? this.write(key, register) : this.read(key, register));
      await new Promise((done) => setTimeout(done, 2 * pauseMs * Math.random()));
    }
  }

  /**
   * A browser may send a request twice, and tells the second answer alone. So the key makes sure that it is
   * done once, and a write that was refused the second time may still have happened.
   * @param {string} key
   * @param {Register} register
   */
  async write(key, register) {
    const value = String(register.groups.size);
    /** @type {Operation} */
    const o = { does: "write", value, begin: performance.now(), end: Infinity };
    this.judge(register, o);
    const r = await this.call("PUT", `v1/kv/${key}?ttl=${kept}`, value, {
      ...timeoutHeader,
      "Idempotency-Key": `${key}-${value}`,
    });
    if (r.status === 200) o.end = performance.now();
    else this.unconfirmed++;
    this.checked++;
    this.judge(register, o);
  }

  /** @param {string} key @param {Register} register */
  async read(key, register) {
    const begin = performance.now();
    const { status, body } = await this.call("GET", `v1/kv/${key}`, undefined, timeoutHeader);
    const none = status === 404 && body?.code === "no_such_key";
    if (status !== 200 && !none) return; // it says nothing of the key
    this.checked++;
    this.judge(register, {
      does: "read",
      value: none ? null : String(body),
      begin,
      end: performance.now(),
    });
  }

  /** @param {Register} register @param {Operation} o */
  judge(register, o) {
    const wrong = register.tell(o);
    if (wrong.length && !this.wrong.length) {
      this.wrong = wrong;
      this.stop();
      this.changed();
    }
  }
}

const timeoutHeader = { "Drystone-Timeout": "2s" };

/** @param {{check:Check}} p */
export function Checked({ check }) {
  const turn = (/** @type {any} */ e) => {
    if (e.target.checked) check.start();
    else check.stop();
    check.changed();
  };
  return html`<section class="card checked">
    <label class="check"><input type="checkbox" checked=${check.run > 0} onChange=${turn} />
      <span>Check linearizability continuously<small>Writes and reads a test key a few times per second.</small></span></label>
    ${
      check.wrong.length > 0
        ? html`<${Wrong} check=${check} />`
        : check.checked > 0 &&
          html`<p class="fine"><b aria-hidden="true">✓</b>
      <span>${String(check)}<small>${check.unconfirmed > 0 && `${check.unconfirmed.toLocaleString("en")} of them were not confirmed: they may have happened, or may yet.`}</small></span></p>`
    }
  </section>`;
}

/** @param {{check:Check}} p */
function Wrong({ check }) {
  const began = check.wrong[0].begin;
  const ms = (/** @type {number} */ at) => (at === Infinity ? "?" : (at - began).toFixed(1));
  return html`<p class="why"><b>Not linearizable.</b> These operations on the key <code>${check.key}</code> contradict each other:
      whatever their order, one has the wrong answer.</p>
    <table class="fields"><thead><tr><th>operation</th><th>start (ms)</th><th>end (ms)</th></tr></thead>
      <tbody>${check.wrong.map(
        (
          o,
        ) => html`<tr><th>${o.does === "write" ? `put ${o.value}` : `get: ${o.value ?? "not found"}`}</th>
        <td>${ms(o.begin)}</td><td>${ms(o.end)}</td></tr>`,
      )}</tbody></table>`;
}
