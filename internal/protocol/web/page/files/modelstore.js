// The state machine of the model.
import { clip } from "./labels.js";

/** @typedef {{does:string, name:string, value:string, key:string}} Command */
/** A stack, bottom first, above a number of items that a fork has not copied. @typedef {{items:string[], unknown:number}} Stack */
/**
 * @typedef {Object} Data
 * @property {Map<string, Stack>} stacks
 * @property {Map<string, {value:string, revision:string}>} keys
 * @property {Map<string, string>} decisions
 */

/** Stands for an item that a fork has not copied. */
export const unknownValue = "(not copied)";

/** @returns {Data} */
export const emptyData = () => ({ stacks: new Map(), keys: new Map(), decisions: new Map() });

/** @param {Stack} stack */
export const sizeOf = ({ items, unknown }) => items.length + unknown;

/** Returns up to `count` items, the topmost first. @type {(stack:Stack, count:number)=>string[]} */
export const topOf = (stack, count) =>
  Array.from(
    { length: Math.min(count, sizeOf(stack)) },
    (_, depth) => stack.items.at(-1 - depth) ?? unknownValue,
  );

/**
 * Returns the data that a log leads to, and the reply to each entry's request. A command whose
 * idempotency key has been seen is not executed again.
 * @param {Data} origin the data before the log, which stays unchanged
 * @param {import("./model.js").Entry[]} log
 */
export function execute(origin, log) {
  const data = structuredClone(origin);
  /** @type {Map<string, any>} */
  const seen = new Map();
  /** @type {Map<number, any>} */
  const replies = new Map();
  let touched = null; // the last push or pop
  for (const { index, command: own, copied = [] } of log) {
    for (const command of own ? [own] : copied) {
      const { does, name, key } = command;
      if (key && seen.has(key)) {
        replies.set(index, { ...seen.get(key), replayed: true });
        continue;
      }
      replies.set(index, apply(data, command, index));
      if (does === "push" || does === "pop") touched = { name, index };
      if (key) seen.set(key, replies.get(index));
    }
  }
  return { ...data, replies, touched };
}

/** Changes the data, and returns the reply. @type {(data:Data, command:Command, index:number)=>any} */
function apply({ stacks, keys, decisions }, { does, name, value }, index) {
  const stack = stacks.get(name) || { items: [], unknown: 0 };
  switch (does) {
    case "push":
      stack.items.push(value);
      stacks.set(name, stack);
      return { size: sizeOf(stack), index };
    case "pop": {
      const values = topOf(stack, 1);
      if (stack.items.length > 0) stack.items.pop();
      else stack.unknown -= values.length;
      return { values, empty: values.length === 0, size: sizeOf(stack), index };
    }
    case "put":
      keys.set(name, { value, revision: `r${index}` });
      return { revision: `r${index}` };
    case "delete":
      return { deleted: keys.delete(name) };
    case "decide": {
      const won = !decisions.has(name);
      if (won) decisions.set(name, value);
      return { value: decisions.get(name), won, index };
    }
  }
  return {};
}

/** By the last entry that was applied. @type {WeakMap<object, import("./events.js").Event["stack"]>} */
const known = new WeakMap();

/**
 * Returns the stack of a server's last push or pop, as a node reports it.
 * @param {Data} origin
 * @param {import("./modelserver.js").Server} s
 */
export function stackOf(origin, s) {
  const applied = s.commit - s.base.index;
  const e = s.log[applied - 1];
  if (e && !known.has(e)) {
    const { stacks, touched } = execute(origin, s.log.slice(0, applied));
    const stack = touched && stacks.get(touched.name);
    const top = stack ? topOf(stack, 3).map((v) => clip(v.slice(0, 52), 25)) : [];
    known.set(e, touched && stack ? { ...touched, size: sizeOf(stack), top } : undefined);
  }
  return known.get(e) ?? (s.commit < (s.copiedStack?.index ?? 0) ? undefined : s.copiedStack);
}
