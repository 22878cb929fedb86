/** JSON that keeps a value or refuses it, where JSON.stringify and JSON.parse would change it. */
import { types } from "node:util";

import { invalid } from "./errors.ts";

const maxDepth = 1000;

/** Matches JSON that may have a number of 16 digits, or one that overflows. */
const largeNumber = /(?:^|[:,[\s])-?(?:\d{16}|[\d.]+[eE]\+?\d{3})/;

interface SourceJson {
  rawJSON(text: string): unknown;
}

/**
 * Returns the JSON of a value, or throws a RefusedError that begins with `subject`. As usual, it
 * calls `toJSON`, and omits a property that is undefined.
 */
export function stringifyExactly(value: unknown, subject: string): string {
  const inspection: Inspection = { hasBigInt: false, path: [] };
  const problem = findProblem(value, "", inspection, 0);
  if (problem) {
    const place = inspection.path.reverse().slice(0, 10).join("");
    throw invalid(`${subject}${place && ` at ${place}`} ${problem}`);
  }
  return inspection.hasBigInt ? JSON.stringify(value, writeBigInt) : JSON.stringify(value);
}

function writeBigInt(_: string, value: unknown): unknown {
  return typeof value === "bigint" ? (JSON as unknown as SourceJson).rawJSON(String(value)) : value;
}

interface Inspection {
  hasBigInt: boolean;
  /** The way to the problem, from the inside out. */
  path: string[];
}

function findProblem(given: unknown, key: string, found: Inspection, depth: number): string {
  if (typeof given === "string" || typeof given === "boolean" || given === null) {
    return "";
  }
  const { toJSON } = Object(given) as { toJSON?: unknown };
  if (toJSON && types.isDate(given) && Number.isNaN(given.getTime())) {
    return "is an invalid Date";
  }
  if (toJSON && Buffer.isBuffer(given)) {
    return "is a Buffer, which would return as a plain object: pass a string in base64";
  }
  const value = typeof toJSON === "function" ? (toJSON.call(given, key) as unknown) : given;
  switch (typeof value) {
    case "string":
    case "boolean":
      return "";
    case "number":
      return findNumberProblem(value);
    case "bigint":
      found.hasBigInt = true;
      return Number.isSafeInteger(Number(value))
        ? "is a BigInt below 2^53, which would return as a number: pass a string or a number"
        : "";
    case "object":
      return value === null ? "" : findMemberProblem(value, found, depth);
    default:
      return `is ${value === undefined ? "undefined" : `a ${typeof value}`}, which JSON cannot hold`;
  }
}

function findNumberProblem(value: number): string {
  if (!Number.isFinite(value)) {
    return `is ${value}, which JSON cannot hold`;
  }
  // From 1e21 on, JSON has an exponent, and so does not claim to be exact.
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < 1e21) {
    return "is a number above 2^53, whose last digits are lost: pass a string or a BigInt";
  }
  return "";
}

function findMemberProblem(value: object, found: Inspection, depth: number): string {
  if (depth === maxDepth) {
    return "contains itself, or is nested too deeply";
  }
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const problem = findProblem(value[index], String(index), found, depth + 1);
      if (problem) {
        found.path.push(`[${index}]`);
        return problem;
      }
    }
    return "";
  }
  const tag = Object.prototype.toString.call(value);
  if (tag !== "[object Object]") {
    return `is of the type ${tag.slice("[object ".length, -1)}, whose content JSON would drop`;
  }
  for (const name of Object.keys(value)) {
    const member = (value as Record<string, unknown>)[name];
    const problem = member === undefined ? "" : findProblem(member, name, found, depth + 1);
    if (problem) {
      found.path.push(`.${name}`);
      return problem;
    }
  }
  return "";
}

/** Parses JSON. An integer beyond 2^53 becomes a BigInt, and an overflow throws a RangeError. */
export function parseExactly(text: string): unknown {
  return largeNumber.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
}

function keepDigits(_: string, value: unknown, ...[context]: { source: string }[]): unknown {
  if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) {
    return value;
  }
  const { source } = context as { source: string };
  if (/^-?\d+$/.test(source)) {
    return BigInt(source);
  }
  if (!Number.isFinite(value)) {
    throw new RangeError(`the number ${source.slice(0, 40)} is too large for JavaScript`);
  }
  return value;
}
