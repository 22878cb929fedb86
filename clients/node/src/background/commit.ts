/** Turns the results of jobs into transactions: see docs/reference/semantics.md#pipelines. */
import { workerName } from "../cluster.ts";
import { counterKey, endSteps, type FanIn, headKey, markerKey } from "../fanin.ts";
import { runsPrefix } from "../history.ts";
import type { Result, WorkSpec } from "../messages.ts";
import { maxSteps, putStep, type Step, type Transaction } from "../transaction.ts";
import type { Held } from "./leases.ts";

/** How many steps the last arrival adds to its transaction. */
const releaseSteps = 5;
/** Bounds the values in a transaction of several results, so that it crosses a narrow link. */
const maxCommitBytes = 256 << 10;
/** Later failures replace each other, which bounds the keys of a job that is retried for ever. */
const maxRecordedFailures = 20;
/** At the quota, values of this size may use only the half of the small reserve that locks leave. */
const minRecordBytes = 129;

/** A result on its way to the cluster. */
export interface Ending extends Omit<Result, "seat"> {
  held: Held;
}

/** Reports whether other jobs depend on a result, so that its job must not end without them. */
export function hasSuccessors({ staged }: Ending): boolean {
  return staged !== undefined && (staged.pushes.length > 0 || staged.arrival !== undefined);
}

/** Reports whether a result writes more than its ack or nack. */
export function hasCommit(ending: Ending): boolean {
  return ending.times !== undefined || hasSuccessors(ending);
}

/**
 * Divides results into transactions. In each, either all arrive at one fan-in, or none arrives,
 * because a transaction has one set of conditions.
 */
export function planTransactions(endings: readonly Ending[]): Ending[][] {
  const batches: Ending[][] = [];
  const open = new Map<string, { batch: Ending[]; steps: number; bytes: number }>();
  for (const ending of endings) {
    const { staged, times, error } = ending;
    const fanIn = staged?.arrival
      ? JSON.stringify([staged.arrival.stack, staged.arrival.unique])
      : "";
    const steps = 1 + (staged?.pushes.length ?? 0) + Number(!!times) + Number(!!fanIn);
    let bytes = (error?.length ?? 0) + (staged?.result?.length ?? 0);
    for (const { value } of staged?.pushes ?? []) {
      bytes += value.length;
    }
    const stepLimit = maxSteps - (fanIn ? releaseSteps : 1); // a refill adds its reserve
    let last = open.get(fanIn);
    if (!last || last.steps + steps > stepLimit || last.bytes + bytes > maxCommitBytes) {
      last = { batch: [], steps: 0, bytes: 0 };
      open.set(fanIn, last);
      batches.push(last.batch);
    }
    last.batch.push(ending);
    last.steps += steps;
    last.bytes += bytes;
  }
  return batches;
}

/** Returns the steps of results, except those of their arrivals. Records last at least `minTtlMs`. */
export function resultSteps(spec: WorkSpec, batch: readonly Ending[], minTtlMs = 0): Step[] {
  const steps: Step[] = [];
  for (const ending of batch) {
    steps.push(endStep(spec.stack, ending));
    for (const push of ending.staged?.pushes ?? []) {
      steps.push({ do: "push", ...push });
    }
    if (ending.times) {
      steps.push(recordStep(spec.stack, ending, ending.times, Math.max(spec.historyMs, minTtlMs)));
    }
  }
  return steps;
}

function endStep(stack: string, ending: Ending): Step {
  const { outcome, held, error, delayMs, isDead, isUndecodable } = ending;
  const { lease } = held;
  switch (outcome) {
    case "done":
      return { do: "ack", stack, lease };
    case "returned":
      return { do: "nack", stack, lease, count: false };
    case "failed":
      if (isUndecodable) {
        return { do: "nack", stack, lease, error, undecodable: true };
      }
      return { do: "nack", stack, lease, error, delay_ms: delayMs, dead: isDead || undefined };
  }
}

function recordStep(stack: string, ending: Ending, times: number[], ttlMs: number): Step {
  const { held, error, staged } = ending;
  const [began, ended] = times.map((time) => new Date(time));
  const run = { job: held.job, delivery: held.deliveries, worker: workerName, began, ended, error };
  let record = JSON.stringify(run);
  if (staged?.result !== undefined) {
    record = `${record.slice(0, -"}".length)},"result":${staged.result}}`;
  }
  let suffix = "done";
  if (ending.outcome === "failed") {
    suffix = held.deliveries > maxRecordedFailures ? "0" : String(held.lease);
  }
  const key = runsPrefix({ stack, unique: held.unique ?? "" }) + suffix;
  return putStep(key, record.padEnd(minRecordBytes), ttlMs);
}

/**
 * Returns the transaction for results that all arrive at a fan-in. It fails with no_such_key if a
 * part has already arrived, or if the fan-in has ended since it was read.
 */
export function arrivalTransaction(spec: WorkSpec, batch: Ending[], fanIn: FanIn): Transaction {
  const counter = counterKey(fanIn);
  const both = resultSteps(spec, batch, fanIn.ttlMs); // the pending job may need the results
  for (const { staged } of batch) {
    both.push({ do: "delete", key: markerKey(fanIn, staged?.arrival?.part ?? "") });
  }
  const releasedHead = JSON.stringify({ id: fanIn.id, parts: fanIn.parts });
  return {
    if: [{ key: counter, value: String(batch.length) }],
    then: [
      ...both,
      ...endSteps(fanIn),
      { do: "push", stack: fanIn.stack, ...fanIn.push },
      putStep(headKey(fanIn), releasedHead, fanIn.ttlMs),
    ],
    else: [
      ...both,
      // The get fails if the counter has expired. The incr would create it again, without a TTL.
      { do: "get", key: counter },
      { do: "incr", key: counter, by: -batch.length },
    ],
  };
}
