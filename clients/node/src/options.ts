/** The options of an enqueue, and their form in a push. */
import { types } from "node:util";

import { checkCount, checkMs, checkName, checkOptions, show, tenYearsMs } from "./arguments.ts";
import { invalid } from "./errors.ts";

export const maxUniqueBytes = 256;
const maxLimit = 1_000_000;

/** The options of every call that sends requests. */
export interface CallOptions {
  /** Ends the call. A write that was already sent then fails with an UnknownOutcomeError. */
  signal?: AbortSignal | undefined;
  /** No attempt at a request begins after this time. The default is 30 s. */
  retryForMs?: number | undefined;
}

/** The options of one job. */
export interface JobOptions {
  /** Runs the job after this time, at most ten years. With a negative one, it is due at once. */
  delayMs?: number | undefined;
  /** Runs the job at this time. It excludes `delayMs`. */
  at?: Date | undefined;
  /** Names the job, in at most 256 bytes. While a job of that name waits, nothing is added. */
  unique?: string | undefined;
  /**
   * Also keeps the name taken while the job runs, and for this long after the job is due, whatever
   * its outcome. It needs `unique`, and is at most ten years.
   */
  keepMs?: number | undefined;
  /** The job's group, such as its customer, in at most 256 bytes. The groups of a queue take turns. */
  group?: string | undefined;
  /** How many jobs of that group may run at once. With 1, they run in order. 0 sets no bound. */
  groupConcurrency?: number | undefined;
  /** Puts the job at the front of its queue, so the newest such job runs first. It excludes `group`. */
  first?: boolean | undefined;
}

export interface EnqueueOptions extends JobOptions, CallOptions {
  /**
   * An idempotency key of 1 to 128 visible ASCII characters, such as `UnknownOutcomeError.key`. A
   * call with the same key and arguments adds nothing for 10 minutes, and returns the first result.
   */
  key?: string | undefined;
}

/** The result of an enqueue. */
export interface Enqueued {
  /**
   * The job's ID, or for a duplicate the ID of the job that has the name. It is undefined for a job
   * without a name that is due at once, and for a pending job.
   */
  job: number | undefined;
  /** The name was taken, so nothing was added. */
  duplicate: boolean;
}

/** The limits of a queue, for all its workers together. An absent one is removed. */
export interface Limit {
  /** How many jobs may run at once, up to a million. */
  concurrency?: number | undefined;
  /** How many jobs may start in any `perMs`, up to a million. */
  rate?: number | undefined;
  /** The period of `rate`, up to a day. Each of the two needs the other. */
  perMs?: number | undefined;
}

/** The fields of a push step that delay, name or group its values. */
export interface PushFields {
  delay_ms?: number | undefined;
  at?: string | undefined;
  unique?: string | undefined;
  keep_ms?: number | undefined;
  end?: string | undefined;
  group?: string | undefined;
  group_concurrency?: number | undefined;
}

/** A push step for one job, without its verb and its stack. */
export interface Push extends PushFields {
  value: string;
  encoding?: string | undefined;
}

export const callOptionNames = ["signal", "retryForMs"];
export const jobOptionNames = [
  "delayMs",
  "at",
  "unique",
  "keepMs",
  "group",
  "groupConcurrency",
  "first",
];

/** Refuses invalid options of a call, and any other than those and the `further` ones. */
export function checkCallOptions(options: CallOptions, further: readonly string[] = []): void {
  checkOptions(options, [...further, ...callOptionNames]);
  checkMs("retryForMs", options.retryForMs, 0, Infinity);
}

/** Returns the fields of a push, or throws a RefusedError. */
export function toPushFields(options: JobOptions): PushFields {
  const { at, unique, group, first } = options;
  const delayMs = checkMs("delayMs", options.delayMs, -Infinity, tenYearsMs);
  const keepMs = checkMs("keepMs", options.keepMs, 0, tenYearsMs);
  const groupConcurrency = checkCount("groupConcurrency", options.groupConcurrency, 0, maxLimit);
  if (delayMs !== undefined && at !== undefined) {
    throw invalid("pass either delayMs or at, not both");
  }
  if (keepMs !== undefined && unique === undefined) {
    throw invalid("keepMs needs a name in unique");
  }
  if (groupConcurrency && group === undefined) {
    throw invalid("groupConcurrency needs a name in group");
  }
  if (first !== undefined && typeof first !== "boolean") {
    throw invalid(`first must be true or false, not ${show(first)}`);
  }
  if (first && group !== undefined) {
    throw invalid("pass either first or group, not both");
  }
  return {
    delay_ms: Math.max(0, delayMs ?? 0) || undefined,
    at: at === undefined ? undefined : formatTime(at),
    unique: unique === undefined ? undefined : checkName("unique", unique, maxUniqueBytes),
    keep_ms: keepMs || undefined,
    end: first ? "bottom" : undefined,
    group: group === undefined ? undefined : checkName("group", group, maxUniqueBytes),
    group_concurrency: groupConcurrency || undefined,
  };
}

function formatTime(at: unknown): string {
  if (!types.isDate(at) || !(at.getUTCFullYear() >= 0 && at.getUTCFullYear() <= 9999)) {
    throw invalid(`at must be a valid Date in the years 0 to 9999, not ${show(at)}`);
  }
  return at.toISOString();
}

/** Returns the fields of a limit step, or throws a RefusedError. */
export function toLimitFields(limit: Limit): Record<string, number | undefined> {
  const rate = checkCount("rate", limit.rate, 1, maxLimit);
  const perMs = checkMs("perMs", limit.perMs, 1, 86_400_000);
  if ((rate === undefined) !== (perMs === undefined)) {
    throw invalid("pass both rate and perMs, or neither");
  }
  const concurrency = checkCount("concurrency", limit.concurrency, 1, maxLimit);
  return { concurrency, rate, per_ms: perMs };
}
