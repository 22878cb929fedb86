// The client's corner: send a request, send it twice, and see what became of both.
import { curl, Line } from "./act.js";
import { newKey } from "./api.js";
import { confirmCurrent, conflict } from "./confirm.js";
import { html } from "./html.js";
import { Live } from "./live.js";
import { pathOf } from "./names.js";
import { Operations } from "./operations.js";
import { isRefused, realPop, realPush, realPut } from "./realdata.js";
import { Target } from "./target.js";
import { decoded, shown } from "./text.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./act.js").Call} Call */
/** @typedef {import("./api.js").Reply} Reply */
/** @typedef {{call:Call, says:string, reply:Reply|null, number:number, mayRetry:boolean}} Sent */

/** @param {App} app @returns {{keyed:boolean, sent:Sent[], number:number, last:Call|null}} */
const memory = (app) => (app.memory.corner ||= { keyed: true, sent: [], number: 0, last: null });

/** The prefix of the names that the token may use. @param {App} app */
const prefixOf = (app) => (app.source instanceof Live ? app.source.prefix : "");

/** @type {(app:App, call:Call, says:string, mayRetry?:boolean)=>Promise<Reply>} */
async function send(app, call, says, mayRetry = true) {
  const m = memory(app);
  const sent = { call, says, reply: /** @type {any} */ (null), number: ++m.number, mayRetry };
  m.sent = [sent, ...m.sent].slice(0, 8);
  app.line = curl(call);
  app.draw();
  const target = (app.player.target = new Target(app));
  sent.reply = await app.source.call(call.method, call.path, call.body, call.headers);
  target.index = Number(sent.reply?.headers?.get("Drystone-Index") ?? sent.reply?.body?.index ?? 0);
  app.draw();
  return sent.reply;
}

/**
 * Sends the request of a button. The second click of a double click repeats the request of the
 * first, with the same key.
 * @type {(app:App, e:any, call:Call, says:string)=>void}
 */
function clicked(app, e, call, says) {
  const m = memory(app);
  app.present();
  if (e.detail === 2 && m.last?.path === call.path) call = m.last;
  else if (m.keyed) call.headers = { "Idempotency-Key": newKey() };
  m.last = call;
  send(app, call, says);
}

/** Reports whether an application may be using a name. @type {(app:App, name:string)=>boolean} */
const isRealData = (app, name) =>
  app.source instanceof Live && !name.startsWith(`${prefixOf(app)}drystone-demo`);

/**
 * Sends a request for a name that an application may be using, once the user has seen what it does.
 * The request cannot be sent again from the list, because the consent was for one state.
 * @type {(app:App, write:import("./realdata.js").Write, says:string)=>Promise<void>}
 */
async function changeRealData(app, write, says) {
  await confirmCurrent(app, {
    ...write,
    title: "Change real data",
    describe: (state) =>
      html`This will ${shown(says)} in the real cluster, and cannot be undone. ${write.describe(state)}`,
    send: async (_, current) => {
      const call = write.request(current);
      call.headers = { ...call.headers, "Idempotency-Key": newKey() };
      app.present();
      const reply = await send(app, call, says, false);
      return isRefused(reply) ? conflict : reply;
    },
  });
}

/** What RaftScope's C does: one request, whatever it is. @param {App} app */
export function request(app) {
  const n = memory(app).number + 1;
  app.present();
  if (app.source.data) {
    const stack = `${prefixOf(app)}drystone-demo`;
    return send(
      app,
      {
        method: "POST",
        path: pathOf("stacks", stack, "/push"),
        body: String(n),
        headers: { "Idempotency-Key": newKey() },
      },
      `push ${n} onto ${stack}`,
    );
  }
  return send(app, { method: "POST", path: "v1/sessions" }, "open a session");
}

/** @type {(id:string)=>string} */
const field = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id)).value;

/** @param {{app:App}} p */
export function Corner({ app }) {
  if (!app.source.data) return html`<${Operations} app=${app} />`;
  const m = memory(app);
  const fail = () => app.say("The name must not be empty.");
  const stack = (/** @type {string} */ verb) => (/** @type {any} */ e) => {
    const name = field("stack");
    if (!name) return fail();
    const path = pathOf("stacks", name, `/${verb}`);
    const value = field("value");
    const isPush = verb === "push";
    const says = isPush ? `push ${value} onto ${name}` : `pop from ${name}`;
    const call = { method: "POST", path, body: isPush ? value : undefined };
    if (isRealData(app, name))
      changeRealData(app, isPush ? realPush(call) : realPop(app, name), says);
    else clicked(app, e, call, says);
  };
  const put = (/** @type {any} */ e) => {
    const name = field("key");
    if (!name) return fail();
    const value = field("content");
    const says = `put ${value} at ${name}`;
    const call = { method: "PUT", path: pathOf("kv", name), body: value };
    if (isRealData(app, name)) changeRealData(app, realPut(app, call), says);
    else clicked(app, e, call, says);
  };
  const keyed = html`<label class="check"><input type="checkbox" checked=${m.keyed}
    onChange=${(/** @type {any} */ e) => {
      m.keyed = e.target.checked;
      app.draw();
    }} />
    <span>With an <code>Idempotency-Key</code><small>${m.keyed ? "A duplicate gets the stored reply, and has no effect." : "Every duplicate is executed again."}</small></span></label>`;
  return html`
    <p>Send a request to the cluster. <strong>Double-click</strong> a button to send it twice.</p>
    <div class="form">
      <label>Stack<input id="stack" defaultValue=${`${prefixOf(app)}drystone-demo`}
        maxlength="512" /></label>
      <label>Value<input id="value" defaultValue="hello" /></label>
      <span class="buttons"><button type="button" class="strong" onClick=${stack("push")}>Push</button>
        <button type="button" onClick=${stack("pop")}>Pop</button></span>
      <label>Key<input id="key" defaultValue=${`${prefixOf(app)}drystone-demo-key`}
        maxlength="512" /></label>
      <label>Value<input id="content" defaultValue="red" /></label>
      <span class="buttons"><button type="button" onClick=${put}>Put</button></span>
    </div>
    ${keyed}
    <${Line} app=${app} />
    <ol class="sent">${m.sent.map((s) => html`<${Answer} key=${s.number} app=${app} s=${s} />`)}</ol>`;
}

/** @param {{app:App, s:Sent}} p */
function Answer({ app, s }) {
  const r = s.reply;
  const replayed = r?.headers?.get("Idempotency-Replayed") === "true";
  const ok = r && r.status >= 200 && r.status < 300 && !isRefused(r);
  const time = ok && r.ms ? ` · ${r.ms.toFixed(1)}\u00a0ms` : "";
  const tone = !r ? "wait" : replayed ? "same" : ok ? "good" : "bad";
  return html`<li class=${tone}>
    <b>${!r ? "…" : replayed ? "=" : ok ? "✓" : "✕"}</b>
    <span>${shown(s.says)}<small>${!r ? "waiting for a majority" : replayed ? "Duplicate, with the stored reply: " : ""}${r && shown(says(r))}${time}</small></span>
    ${s.mayRetry && html`<button type="button" class="plain" title="Send the same request again" onClick=${() => send(app, s.call, s.says)}>Retry</button>`}
  </li>`;
}

/** A reply in words. @param {Reply} r */
function says(r) {
  if (isRefused(r)) return "not applied, because another client has changed the data";
  if (r.status === 0 || r.status >= 400) return r.body?.detail || `status ${r.status}`;
  const body = r.body?.results?.[0] ?? r.body;
  if (body?.empty) return "the stack is empty";
  if (body?.values)
    return `got ${body.values.map((/** @type {string} */ v) => decoded(v, body.encoding ?? r.body.encoding)).join(", ")}; ${body.size} left`;
  if (body?.size !== undefined) return `stack size ${body.size}`;
  if (body?.revision) return `revision ${body.revision}`;
  return typeof body === "string" ? body : JSON.stringify(body);
}
