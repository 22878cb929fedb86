// The text of a value while it is edited. A text area turns CRLF and CR into LF, and would let the user type
// before a byte-order mark. So a draft keeps those apart from the text, and puts them back.

/** @param {string} text */
const breaksIn = (text) => text.split("\n").length - 1;

export class Draft {
  /** @param {string} value */
  constructor(value) {
    this.mark = value.startsWith("\ufeff") ? "\ufeff" : "";
    /** As a text area has it. */
    this.text = value.slice(this.mark.length).replace(/\r\n?/g, "\n");
    /** What each LF of the text stands for. @type {string[]} */
    this.endings = value.match(/\r\n?|\n/g) || [];
    const count = (/** @type {string} */ ending) => this.endings.filter((e) => e === ending).length;
    /** The ending of new lines: the most frequent one. */
    this.usual = ["\n", "\r\n", "\r"].sort((a, b) => count(b) - count(a))[0];
  }

  /**
   * Takes the text after one edit. The lines before and after the changed part keep their endings.
   * @param {string} text
   * @param {number} caret where the changed part ends, which the texts alone cannot show among empty lines
   */
  edit(text, caret) {
    const old = this.text;
    let [head, tail] = [0, 0];
    while (
      tail < Math.min(old.length, text.length - caret) &&
      old.at(-1 - tail) === text.at(-1 - tail)
    )
      tail++;
    while (head < Math.min(old.length, text.length) - tail && old[head] === text[head]) head++;
    const added = Array(breaksIn(text.slice(head, text.length - tail))).fill(this.usual);
    this.endings = this.endings
      .slice(0, breaksIn(old.slice(0, head)))
      .concat(added, this.endings.slice(breaksIn(old.slice(0, old.length - tail))));
    this.text = text;
  }

  get bytes() {
    let line = 0;
    return new TextEncoder().encode(
      this.mark + this.text.replace(/\n/g, () => this.endings[line++]),
    );
  }

  /** What is kept although it is not shown, as a sentence, or "". */
  get hidden() {
    const kept = [
      this.endings.some((e) => e !== "\n") && "its line endings (CR or CRLF)",
      this.mark && "its byte-order mark",
    ].filter(Boolean);
    return kept.length ? `Saving keeps ${kept.join(" and ")}.` : "";
  }
}
