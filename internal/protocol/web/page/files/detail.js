// The card about one name, beside a list or in its place.
import { html } from "./html.js";

/** @typedef {import("./main.js").App} App */

/** The card about one name. On a phone it takes the place of the list. @param {{app:App, title:any, close:()=>void, children:any}} p */
export function Detail({ app, title, close, children }) {
  return html`<section class="card detail">
    <button type="button" class="plain close" aria-label="Close" onClick=${() => {
      close();
      app.draw();
    }}>✕</button>
    <h2>${title}</h2>${children}</section>`;
}
