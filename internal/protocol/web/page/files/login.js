// The dialog that asks for a token when the node answers 401.
import { html } from "./html.js";
import { Live } from "./live.js";
import { hasToken, setToken } from "./token.js";
import { leaveEditor } from "./unsaved.js";

/** @typedef {import("./main.js").App} App */

/** Reconnects, and drops everything that the page has read. @param {App} app */
function reconnect(app) {
  app.live();
  app.memory = {};
  app.line = "";
  app.told = "";
}

/** Replaces the token, and reconnects without what the former one has read. @type {(app:App, token:string)=>void} */
export function useToken(app, token) {
  leaveEditor(app, () => {
    setToken(token);
    reconnect(app);
  });
}

/** @param {{app:App}} p */
export function Login({ app }) {
  if (!(app.source instanceof Live && app.source.locked)) return null;
  if (app.source.status) {
    // The token was revoked. A new connection has no data to show behind the dialog.
    reconnect(app);
    return null;
  }
  const show = (/** @type {any} */ e) => e && !e.open && e.showModal();
  const submit = (/** @type {any} */ e) => {
    e.preventDefault();
    const input = e.target.querySelector("input");
    useToken(app, input.value.trim());
    input.value = "";
  };
  return html`<dialog id="login" ref=${show} aria-labelledby="login-title">
    <h2 id="login-title">This cluster requires a token</h2>
    ${hasToken() && html`<p class="why" role="alert">This node does not accept that token. It may be mistyped or revoked.</p>`}
    <p>The page shows what the token's role allows, and keeps the token in this tab only.</p>
    <form class="look" onSubmit=${submit}>
      <label>Token<input type="password" required autofocus autocomplete="off" pattern="\\s*[!-~]+\\s*"
        title="Visible ASCII characters, without spaces" /></label>
      <button class="strong">Connect</button>
    </form>
    <div class="buttons">
      ${hasToken() && html`<button type="button" class="plain" onClick=${() => useToken(app, "")}>Forget token</button>`}
      <button type="button" class="plain" onClick=${() => app.model()}>Use a model instead</button>
    </div>
  </dialog>`;
}
