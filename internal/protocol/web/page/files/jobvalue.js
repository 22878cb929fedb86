// The value of a job. A long one is cut, until the user asks for the whole of it.
import { html } from "./html.js";
import { bytesOf, decoded, expandable, size } from "./text.js";
import { Component } from "./vendor/preact.js";

/** @typedef {{value:string, encoding?:string}} Props */

const maxLength = 4096; // that `expandable` shows

export class JobValue extends Component {
  /** The value that is shown whole. A row of waiting jobs gets another value as the line moves. */
  whole = "";

  /** A value may have megabytes, so it is not formatted again in each frame. @param {Props} next */
  shouldComponentUpdate(next) {
    return next.value !== this.props.value || next.encoding !== this.props.encoding;
  }

  render() {
    const { value, encoding } = this.props;
    const start = expandable(value, encoding);
    const text = decoded(value, encoding, Infinity);
    if (text.length <= maxLength) return start;
    const isWhole = this.whole === value;
    const toggle = () => {
      this.whole = isWhole ? "" : value;
      this.forceUpdate();
    };
    const title = isWhole ? "Show less" : `Show all ${size(bytesOf(value, encoding).length)}`;
    return html`${start}
      <button type="button" class="show-all" aria-expanded=${isWhole} onClick=${toggle}>${title}</button>
      ${isWhole && html`<textarea class="whole" readonly rows="12" aria-label="The whole value" value=${text} />`}`;
  }
}
