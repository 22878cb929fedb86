// What all of it means, and every key.
import { html } from "./html.js";
import { keys } from "./keys.js";
import { Legend } from "./legend.js";

/** @typedef {import("./main.js").App} App */

/** @param {{app:App}} p */
export function Help({ app }) {
  if (!app.help) return null;
  const close = () => {
    app.help = false;
    app.draw();
  };
  const shown = (/** @type {any} */ e) => e && !e.open && e.showModal();
  return html`<dialog id="help" ref=${shown} onClose=${close} aria-labelledby="help-title">
    <form method="dialog"><button class="plain close" aria-label="Close">✕</button></form>
    <h2 id="help-title" tabindex="-1" autofocus>How to read this page</h2>
    <p>Each circle is a <strong>node</strong>: a process that keeps a copy of the data. One of them, the <strong>leader</strong> (★),
      orders all writes and replicates them to the followers as entries of a <strong>log</strong>. An entry of the leader's own term is <strong>committed</strong> once a majority has it on disk,
      and all earlier entries are committed with it.</p>
    <p>The <strong>arc</strong> around a node is its <strong>election timer</strong>, which each message from the leader resets. When it expires,
      the node first holds a <strong>pre-vote</strong>, to check that it could win. Then it becomes a <strong>candidate</strong> and
      requests votes in a new <strong>term</strong>. Each term has at most one leader, and one of six colours.</p>
    <p>For each follower, the leader keeps a <strong>matchIndex</strong> (●), the last entry that it knows the follower to have, and a
      <strong>nextIndex</strong> (▲), the next entry that it will send. A node's <strong>commitIndex</strong> is the last entry that it knows to be committed.</p>
    <${Legend} />
    <h3>Keyboard shortcuts</h3>
    <dl class="keys">${keys.map((k) => html`<dt>${k.shown.map((s) => html`<kbd>${s}</kbd>`)}</dt><dd>${k.does}</dd>`)}</dl>
  </dialog>`;
}
