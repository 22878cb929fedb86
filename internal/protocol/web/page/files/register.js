// Checks the history of one key while it grows: is there an order of all operations that agrees with
// what each was answered, and with their times? Each value is written once, which makes this easy
// (P. B. Gibbons and E. Korach, Testing Shared Memories, 1997).

/**
 * A write or a read of the key. Times are in ms, by one clock.
 * @typedef {Object} Operation
 * @property {"write"|"read"} does
 * @property {string|null} value null: there is none
 * @property {number} begin
 * @property {number} end Infinity: it has no answer, and may take effect at any time after its begin
 */

/**
 * The write of a value, and the reads that saw it. No other write comes between them.
 * @typedef {{write:Operation, first:Operation, last:Operation}} Group first to end, and last to begin
 */

export class Register {
  constructor() {
    /** @type {Operation} */
    const empty = { does: "write", value: null, begin: -Infinity, end: -Infinity };
    /** @type {Map<string|null, Group>} */
    this.groups = new Map([[null, { write: empty, first: empty, last: empty }]]);
  }

  /**
   * Takes a write when it begins, and again when its end is known; a read once it has its answer.
   * Returns operations that contradict each other, in the order of their begin; []: there are none.
   * @param {Operation} o
   * @returns {Operation[]}
   */
  tell(o) {
    let group = this.groups.get(o.value);
    if (o.does === "read") {
      if (!group) return [o]; // nobody wrote that
      if (o.end < group.write.begin) return [o, group.write];
    }
    if (!group) this.groups.set(o.value, (group = { write: o, first: o, last: o }));
    if (o.end < group.first.end) group.first = o;
    if (o.begin > group.last.begin) group.last = o;
    for (const other of this.groups.values()) {
      if (other !== group && precedes(group, other) && precedes(other, group)) {
        return [...new Set([group.first, group.last, other.first, other.last])]
          .filter((x) => x.begin > -Infinity)
          .sort((a, b) => a.begin - b.begin);
      }
    }
    return [];
  }
}

/** Whether one of a had ended when one of b began: then all of a come before b. @type {(a:Group, b:Group)=>boolean} */
const precedes = (a, b) => a.first.end < b.last.begin;
