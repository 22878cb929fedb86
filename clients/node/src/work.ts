/** The options of a worker. */
import { isMainThread } from "node:worker_threads";

import {
  checkCount,
  checkFunction,
  checkMs,
  checkName,
  checkOptions,
  maxTimerMs,
  tenYearsMs,
} from "./arguments.ts";
import { Board } from "./board.ts";
import type { ErrorListener } from "./client.ts";
import { invalid } from "./errors.ts";
import type { Job } from "./job.ts";
import type { WorkSpec } from "./messages.ts";

/** The shortest lease of a job, and the shortest TTL of a lock. */
export const minLeaseMs = 100;
/** This leaves space for every unique name and lease in the key of a record. */
const maxHistoryStackBytes = 229;

/** Processes one job. The job is done if it returns or resolves, and fails if it throws or rejects. */
export type Handler<T> = (value: T, job: Job) => unknown;

/**
 * Runs around each delivery, for example to trace or time it. `run` calls the handler, and the
 * outcome of the wrapper decides the job's. Of the follow-ups, the part and the result that the
 * handler stages, only those of the last run count, and only if that run has succeeded. Concurrent
 * calls of `run` take turns.
 */
export type Wrap = (job: Job, run: () => Promise<void>) => unknown;

export interface WorkOptions {
  /** How many jobs run at once, up to 100,000. The default is 1. */
  concurrency?: number | undefined;
  /** Stops the worker: it takes no more jobs, and `work` resolves when the running ones have ended. */
  signal?: AbortSignal | undefined;
  /** Lets SIGTERM and SIGINT stop the worker too. A second signal then ends the process. */
  handleSignals?: boolean | undefined;
  /**
   * Aborts the signals of the running jobs this long after a stop. The jobs that then fail are
   * returned without counting their delivery. By default, they may take any time.
   */
  stopTimeoutMs?: number | undefined;
  /**
   * Aborts a job's signal after this time, at most 24 days. If the job still runs 3 s later, it fails
   * all the same, and its retry may run beside it. From cluster version 17, a job of an ordered group
   * instead keeps its lease and its place until its handler has ended, so it also delays a stop. By
   * default, a job may take any time.
   */
  timeoutMs?: number | undefined;
  /**
   * Kills the process with SIGKILL if a job still runs after this time, as in an endless loop.
   * Something must then restart the process. As process 1 of a container, it needs an init process.
   * With this option, a job that ignores `timeoutMs` counts towards `concurrency`, and delays a
   * stop, until it ends.
   */
  killAfterMs?: number | undefined;
  /** How long a job stays reserved after its worker has died: 100 ms to 24 days, by default 30 s. */
  leaseMs?: number | undefined;
  /**
   * After this many deliveries, a job becomes a dead letter. Infinity is no limit. The default is 20,
   * and from cluster version 17 no limit for a job of an ordered group.
   */
  maxDeliveries?: number | undefined;
  /** The longest wait before the first retry, by default 1 s. It doubles with each failure. */
  backoffMs?: number | undefined;
  /** The limit of that doubling. The default is 10 minutes. */
  maxBackoffMs?: number | undefined;
  /** Records each run of a job with a unique name for this long, at most ten years. */
  historyMs?: number | undefined;
  /** Resolves when no job is waiting, reserved or delayed, and the queue is not paused. */
  untilEmpty?: boolean | undefined;
  /** Replaces the client's `onError`. */
  onError?: ErrorListener | undefined;
}

const optionNames: (keyof WorkOptions)[] = [
  "concurrency",
  "signal",
  "handleSignals",
  "stopTimeoutMs",
  "timeoutMs",
  "killAfterMs",
  "leaseMs",
  "maxDeliveries",
  "backoffMs",
  "maxBackoffMs",
  "historyMs",
  "untilEmpty",
  "onError",
];

/** Fills in the defaults of the options, or throws a RefusedError. */
export function toWorkSpec(stack: string, options: WorkOptions): WorkSpec {
  checkOptions(options, optionNames);
  if (options.handleSignals && !isMainThread) {
    throw invalid("only the main thread receives signals: pass signal in place of handleSignals");
  }
  checkMs("stopTimeoutMs", options.stopTimeoutMs, 0, maxTimerMs);
  if (options.onError !== undefined) {
    checkFunction("onError", options.onError);
  }
  const concurrency = checkCount("concurrency", options.concurrency, 1, 100_000) ?? 1;
  const maxDeliveries =
    options.maxDeliveries === Infinity
      ? 0
      : (checkCount("maxDeliveries", options.maxDeliveries, 1, 2 ** 31) ?? 20);
  const backoffMs = checkMs("backoffMs", options.backoffMs, 0, tenYearsMs) ?? 1000;
  const maxBackoffMs =
    checkMs("maxBackoffMs", options.maxBackoffMs, 1, tenYearsMs) ?? Math.max(600_000, backoffMs);
  const historyMs = checkMs("historyMs", options.historyMs, 0, tenYearsMs) ?? 0;
  if (historyMs) {
    checkName("with historyMs, the queue's name", stack, maxHistoryStackBytes);
  }
  return {
    stack,
    concurrency,
    leaseMs: checkMs("leaseMs", options.leaseMs, minLeaseMs, maxTimerMs) ?? 30_000,
    maxDeliveries,
    hasDefaultLimit: options.maxDeliveries === undefined,
    backoffMs: Math.min(backoffMs, maxBackoffMs),
    maxBackoffMs,
    timeoutMs: checkMs("timeoutMs", options.timeoutMs, 1, maxTimerMs) ?? 0,
    killAfterMs: checkMs("killAfterMs", options.killAfterMs, 1, maxTimerMs) ?? 0,
    historyMs,
    untilEmpty: Boolean(options.untilEmpty),
    board: Board.allocate(concurrency),
  };
}
