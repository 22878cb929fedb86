// The columns of the logs. While a delayed job, a lease or a TTL is pending, the leader keeps
// appending entries that carry only its time. A run of those shares one column, so that they do not
// push the requests out of view.
import { entryAt } from "./cut.js";

/** @typedef {{from:number, to:number}} Column the first and the last index that it stands for */

/**
 * Returns the last columns of the logs, in order.
 * @param {import("./scene.js").Scene} scene
 * @param {Map<number, import("./events.js").Entry>} committed
 * @param {number} count
 * @returns {Column[]}
 */
export function foldColumns({ nodes }, committed, count) {
  const isTime = (/** @type {number} */ index) => {
    const reported = nodes.flatMap((n) => entryAt(n.state, index) || []);
    if (reported.length === 0) return committed.get(index)?.text === "time";
    return reported.every((e) => e.text === "time");
  };
  const end = Math.max(0, ...nodes.map((n) => n.state.last || 0)) + 1; // nextIndex may be here
  const columns = [{ from: end, to: end }];
  while (columns.length < count && columns[0].from > 1) {
    const to = columns[0].from - 1;
    let from = to;
    while (isTime(from) && isTime(from - 1)) from--;
    columns.unshift({ from, to });
  }
  for (let i = end + 1; columns.length < count; i++) columns.push({ from: i, to: i });
  return columns;
}
