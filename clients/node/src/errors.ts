/** The errors that the package throws, and those that a handler may throw. */
import { inspect } from "node:util";

import type { Enqueued } from "./options.ts";

/** This call has had no effect, and never will, apart from the jobs in `confirmed`. */
export class RefusedError extends Error {
  override name = "RefusedError";
  /**
   * The cluster's error code, such as "value_too_large" or "unauthenticated". It is "bad_request"
   * for an invalid argument, "cancelled" after an abort, "locked" if a lock has another holder, and
   * undefined if no node has replied.
   */
  readonly code: string | undefined;
  /** After `enqueueMany`, the results of the leading jobs that are enqueued. */
  confirmed: Enqueued[] = [];

  constructor(message: string, code?: string) {
    super(message);
    this.code = code;
  }
}

/**
 * This call may have taken effect, or may still do so.
 *
 * Repeat an `enqueue` with the same arguments and `key: error.key`, and the job is enqueued once.
 * The cluster stores the key for 10 minutes, unless its setting request-retention was changed.
 */
export class UnknownOutcomeError extends Error {
  override name = "UnknownOutcomeError";
  /** The idempotency key of the request. */
  readonly key: string;
  /** After `enqueueMany`, the results of the leading jobs that are enqueued. */
  confirmed: Enqueued[] = [];
  /**
   * How many jobs follow the confirmed ones in that request. They are all enqueued if
   * `drystone request --fence KEY` reports that it was applied without an error, and otherwise none.
   */
  unconfirmed = 1;

  constructor(message: string, key: string) {
    super(message);
    this.key = key;
  }
}

/** A job's lease or a lock may have ended, so another process may have taken over. */
export class LeaseLostError extends Error {
  override name = "LeaseLostError";
}

/** Throw this in a handler to make the job a dead letter at once. The message is stored. */
export class GiveUp extends Error {
  override name = "GiveUp";
}

/**
 * Throw this in a handler to retry the job after `delayMs`, instead of after its backoff. The delay
 * is kept between 1 ms and ten years. The delivery counts towards `maxDeliveries`.
 */
export class RetryAfter extends Error {
  override name = "RetryAfter";
  readonly delayMs: number;

  constructor(delayMs: number, message?: string, options?: ErrorOptions) {
    if (typeof delayMs !== "number" || Number.isNaN(delayMs)) {
      throw new TypeError(`RetryAfter needs a number of milliseconds, not ${inspect(delayMs)}`);
    }
    super(message ?? `the handler asked for a retry after ${delayMs} ms`, options);
    this.delayMs = delayMs;
  }
}

/** Returns the error of a call with an invalid argument. */
export function invalid(problem: string): RefusedError {
  return new RefusedError(`${problem}; nothing was sent`, "bad_request");
}

/** Returns a text for anything that a program can throw, with the chain of its causes. */
export function describeThrown(thrown: unknown, depth = 0): string {
  try {
    if (!(thrown instanceof Error)) {
      return typeof thrown === "string" ? thrown : inspect(thrown, { depth: 0 });
    }
    const cause = thrown.cause === undefined || depth > 3 ? undefined : thrown.cause;
    return String(thrown) + (cause ? `: ${describeThrown(cause, depth + 1)}` : "");
  } catch {
    return "a value that cannot be printed"; // a getter or a proxy has thrown
  }
}
