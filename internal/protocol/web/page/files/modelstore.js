// The state machine of the model.
import { clip } from "./labels.js";

/**
 * The state that commands lead to, and the reply to each. A key that was seen is not done again.
 * @param {any[]} log
 */
export function execute(log) {
  /** @type {Map<string, string[]>} */
  const stacks = new Map();
  /** @type {Map<string, {value:string, revision:string}>} */
  const keys = new Map();
  /** @type {Map<string, string>} */
  const decisions = new Map();
  /** @type {Map<string, any>} */
  const seen = new Map();
  /** @type {Map<number, any>} */
  const replies = new Map();
  let touched = null; // the last push or pop
  for (const e of log) {
    if (!e.command) continue;
    const { does, name, value, key } = e.command;
    if (key && seen.has(key)) {
      replies.set(e.index, { ...seen.get(key), replayed: true });
      continue;
    }
    const stack = stacks.get(name) || [];
    let r = {};
    if (does === "push") {
      stack.push(value);
      stacks.set(name, stack);
      r = { size: stack.length, index: e.index };
    } else if (does === "pop") {
      const empty = stack.length === 0;
      r = { values: empty ? [] : [stack.pop()], empty, size: stack.length, index: e.index };
    } else if (does === "put") {
      keys.set(name, { value, revision: `r${e.index}` });
      r = { revision: `r${e.index}` };
    } else if (does === "delete") {
      r = { deleted: keys.delete(name) };
    } else if (does === "decide") {
      const won = !decisions.has(name);
      if (won) decisions.set(name, value);
      r = { value: decisions.get(name), won, index: e.index };
    }
    if (does === "push" || does === "pop") touched = { name, index: e.index };
    replies.set(e.index, r);
    if (key) seen.set(key, r);
  }
  return { stacks, keys, decisions, replies, touched };
}

/** By the last entry that was applied. @type {WeakMap<object, import("./events.js").Event["stack"]>} */
const known = new WeakMap();

/** Returns the stack of a server's last push or pop, as a node reports it. @param {import("./modelserver.js").Server} s */
export function stackOf(s) {
  const applied = s.commit - s.base.index;
  const e = s.log[applied - 1];
  if (e && !known.has(e)) {
    const { stacks, touched } = execute(s.log.slice(0, applied));
    const items = stacks.get(touched?.name);
    known.set(
      e,
      touched && items
        ? {
            ...touched,
            size: items.length,
            top: items
              .slice(-3)
              .reverse()
              .map((v) => clip(v.slice(0, 52), 25)),
          }
        : undefined,
    );
  }
  return known.get(e);
}
