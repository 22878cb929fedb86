/** Checks arguments, which plain JavaScript may pass in any form. Each check throws a RefusedError. */
import { inspect } from "node:util";

import { invalid } from "./errors.ts";

/** The longest delay that the cluster accepts. */
export const tenYearsMs = 3653 * 86_400_000;
/** The longest time that a timer of Node.js can wait. */
export const maxTimerMs = 2 ** 31 - 1;

export function show(value: unknown): string {
  return inspect(value, {
    depth: 0,
    maxStringLength: 60,
    maxArrayLength: 3,
    breakLength: Infinity,
  });
}

/** Refuses an unknown option, such as BullMQ's `delay`, which would be ignored in silence. */
export function checkOptions(options: unknown, known: readonly string[]): void {
  if (typeof options !== "object" || options === null || options instanceof Promise) {
    throw invalid(`the options must be a plain object, not ${typeof options}`);
  }
  for (const name in options) {
    if (!known.includes(name)) {
      throw invalid(`there is no option ${show(name)} here, only ${known.join(", ")}`);
    }
  }
  const { signal } = options as { signal?: Partial<AbortSignal> | null };
  if (signal !== undefined && typeof signal?.aborted !== "boolean") {
    throw invalid(`signal must be an AbortSignal, not ${show(signal)}`);
  }
}

/** Returns a duration, rounded up to whole milliseconds, or undefined if it is not given. */
export function checkMs(
  name: string,
  value: unknown,
  min: number,
  max: number,
): number | undefined {
  if (value === undefined) {
    return undefined;
  }
  if (typeof value !== "number" || !(value >= min && value <= max)) {
    const range = min === -Infinity ? `at most ${max}` : `from ${min} to ${max}`;
    throw invalid(`${name} must be a number of milliseconds, ${range}, not ${show(value)}`);
  }
  return Math.ceil(value);
}

/** Returns a whole number, or undefined if it is not given. */
export function checkCount(
  name: string,
  value: unknown,
  min: number,
  max: number,
): number | undefined {
  if (value === undefined) {
    return undefined;
  }
  if (typeof value !== "number" || !Number.isInteger(value) || value < min || value > max) {
    throw invalid(`${name} must be a whole number from ${min} to ${max}, not ${show(value)}`);
  }
  return value;
}

/** Refuses a name that is empty or too long, or that UTF-8 would change into another name. */
export function checkName(name: string, value: unknown, maxBytes: number): string {
  if (typeof value !== "string" || !value.isWellFormed()) {
    throw invalid(`${name} must be a string without lone surrogates, not ${show(value)}`);
  }
  if (!value || (3 * value.length > maxBytes && Buffer.byteLength(value) > maxBytes)) {
    throw invalid(`${name} must have 1 to ${maxBytes} bytes, unlike ${show(value)}`);
  }
  return value;
}

export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== "function") {
    throw invalid(`${name} must be a function, not ${show(value)}`);
  }
}

/** Returns the start of a text, with at most `maxBytes` of valid UTF-8. */
export function cutText(text: string, maxBytes: number): string {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(maxBytes));
  return text.slice(0, read).toWellFormed();
}
