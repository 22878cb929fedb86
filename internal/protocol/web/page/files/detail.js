// The card about one name, beside a list or in its place.
import { html } from "./html.js";
import { Component } from "./vendor/preact.js";

/** @typedef {import("./main.js").App} App */

/**
 * The reader's place in the list: the window's scroll position, and the chosen row with its
 * distance from the top of the window.
 * @typedef {{scrollY:number, row:Element|null, rowTop:number}} Place
 */

/** The place when the list was last visible. It outlives a card that another replaces. @type {Place} */
let place = { scrollY: 0, row: null, rowTop: 0 };

/** Returns the list if it is visible. In a narrow window, the style sheet hides it behind a card. */
function visibleList() {
  const list = document.querySelector(".view > :not(.detail)");
  return list?.getClientRects().length ? list : null;
}

/** Stores the place, unless the list is hidden. @param {Element|null} row */
function savePlace(row) {
  if (visibleList()) place = { scrollY, row, rowTop: row?.getBoundingClientRect().top ?? 0 };
}

/** Scrolls the chosen row back to its place. Rows change their height with the width of the list. */
function restorePlace() {
  const { row, rowTop } = place;
  const wasInView = rowTop >= 0 && rowTop < innerHeight;
  if (row?.isConnected && wasInView) scrollBy(0, row.getBoundingClientRect().top - rowTop);
  else scrollTo(0, place.scrollY);
}

/**
 * The card. It opens at its top, and the list keeps the reader's place when the card opens and
 * closes. The list must come before the card, and mark the row of the open name as `chosen`.
 */
export class Detail extends Component {
  /** @type {{current:HTMLElement|null}} */
  card = { current: null };

  componentWillMount() {
    savePlace(document.querySelector(".view .list .chosen"));
  }

  componentDidMount() {
    if (visibleList()) {
      restorePlace();
      return;
    }
    scrollTo(0, 0);
    const card = this.card.current;
    if (!card?.contains(document.activeElement)) card?.focus({ preventScroll: true });
  }

  componentWillUnmount() {
    const view = this.card.current?.parentElement;
    const wasBesideList = Boolean(visibleList());
    savePlace(place.row);
    // The list gets its size back only when this frame has removed the card.
    queueMicrotask(() => {
      if (!view?.isConnected || view.querySelector(".detail")) return;
      // A hidden row may have moved in the order, and the reader should not follow it.
      if (wasBesideList) restorePlace();
      else scrollTo(0, place.scrollY);
      const link = /** @type {HTMLElement|null|undefined} */ (place.row?.querySelector(".open"));
      if (document.activeElement === document.body) link?.focus({ preventScroll: true });
    });
  }

  /** @param {{app:App, title:any, close:()=>void, children:any}} p */
  render({ app, title, close, children }) {
    const onClose = () => {
      close();
      app.draw();
    };
    return html`<section class="card detail" tabindex="-1" ref=${this.card}>
      <button type="button" class="plain close" aria-label="Close" onClick=${onClose}>✕</button>
      <h2>${title}</h2>${children}</section>`;
  }
}
