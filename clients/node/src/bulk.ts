/** Packs jobs into few transactions, for `enqueueMany`. */
import type { Call } from "./calls.ts";
import { RefusedError, UnknownOutcomeError } from "./errors.ts";
import type { Enqueued, PushFields } from "./options.ts";
import { maxSteps, type Step } from "./transaction.ts";

// Larger requests are hardly faster, and would not cross a narrow link within the timeout.
const maxBatchJobs = 2000;
const maxBatchBytes = 1 << 20;
/** A node's limit on the unique names in one request. */
const maxBatchNames = 500;
/** Every node accepts a request of this size. */
const minRequestBytes = 64 << 10;
/** A character takes at most this many bytes in a JSON string. */
const maxEscapedBytes = 6;
const stepOverheadBytes = 200;

export interface BulkJob {
  value: string;
  fields: PushFields;
}

/** The JSON of the reply to a push step. */
export interface PushResult {
  job?: number;
  duplicate?: boolean;
  delayed?: number[];
  duplicates?: { position: number; job: number }[];
}

/** Jobs whose options are equal, apart from their names. All have a name, or none has. */
interface Run {
  fields: PushFields;
  values: string[];
  names: string[];
  /** Of the jobs in the request, from 0. */
  positions: number[];
}

/** Enqueues the jobs in order, with one request at a time. */
export async function enqueueAll(call: Call, stack: string, jobs: BulkJob[]): Promise<Enqueued[]> {
  const results: Enqueued[] = [];
  let runs: Run[] = [];
  try {
    const maxBytes = await chooseMaxBytes(call, stack, jobs);
    while (results.length < jobs.length) {
      runs = takeBatch(stack, jobs, results.length, maxBytes).runs;
      const reply = await call.write<PushResult>(
        { then: runs.map((run) => toStep(stack, run)) },
        "the next jobs may have been enqueued; with unique and keepMs, they are safe to repeat",
      );
      const batch: Enqueued[] = [];
      for (const [index, { positions }] of runs.entries()) {
        const enqueued = toEnqueued(positions.length, reply.results[index] ?? {});
        for (const [offset, position] of positions.entries()) {
          batch[position] = enqueued[offset] as Enqueued;
        }
      }
      results.push(...batch);
    }
    return results;
  } catch (error) {
    if (error instanceof UnknownOutcomeError) {
      error.unconfirmed = runs.reduce((sum, run) => sum + run.values.length, 0);
    }
    if (error instanceof RefusedError || error instanceof UnknownOutcomeError) {
      error.confirmed = results;
      error.message = `${results.length} of ${jobs.length} jobs are confirmed, and ${error.message}`;
    }
    throw error;
  }
}

/**
 * Returns how large a request may be, and refuses a job that is too large before any is sent. Jobs
 * that fit into one small request need no such check, because that request is atomic.
 */
async function chooseMaxBytes(call: Call, stack: string, jobs: BulkJob[]): Promise<number> {
  if (takeBatch(stack, jobs, 0, minRequestBytes).count === jobs.length) {
    return minRequestBytes;
  }
  const { valueBytes, requestBytes } = await call.read((p) => call.cluster.readLimits(p));
  const isTooLarge = ({ value }: BulkJob): boolean =>
    3 * value.length > valueBytes && Buffer.byteLength(value) > valueBytes;
  const index = jobs.findIndex(isTooLarge);
  if (index >= 0) {
    throw new RefusedError(
      `no job was enqueued, because the job at index ${index} has more than ${valueBytes} bytes. ` +
        "Store the data elsewhere and enqueue a reference, or raise max-value-bytes.",
      "value_too_large",
    );
  }
  return Math.min(requestBytes, maxBatchBytes);
}

/** Returns the runs of the request that begins with the job at `first`, and the number of its jobs. */
function takeBatch(
  stack: string,
  jobs: BulkJob[],
  first: number,
  maxBytes: number,
): { runs: Run[]; count: number } {
  const runs: Run[] = [];
  const latestOfGroup = new Map<string | undefined, Run>();
  let count = 0;
  let bytes = 0;
  let names = 0;
  for (const { value, fields } of jobs.slice(first, first + maxBatchJobs)) {
    let run = mayOvertake(stack, fields) ? latestOfGroup.get(fields.group) : runs.at(-1);
    // JSON in a JSON string at most doubles. Another text may exceed that, and is then refused.
    bytes += 2 * Buffer.byteLength(value) + maxEscapedBytes * ((fields.unique?.length ?? 0) + 1);
    names += Number(fields.unique !== undefined);
    if (!run || !canShareStep(run.fields, fields)) {
      run = { fields, values: [], names: [], positions: [] };
      bytes += stepOverheadBytes + maxEscapedBytes * (stack.length + (fields.group?.length ?? 0));
    }
    const isNewRun = run.values.length === 0;
    const isFull = names > maxBatchNames || (isNewRun && runs.length === maxSteps);
    if (isFull || (count > 0 && bytes > maxBytes)) {
      break;
    }
    if (isNewRun) {
      runs.push(run);
      latestOfGroup.set(fields.group, run);
    }
    run.positions.push(count);
    run.values.push(value);
    if (fields.unique !== undefined) {
      run.names.push(fields.unique);
    }
    count++;
  }
  return { runs, count };
}

/**
 * Reports whether a job may join an earlier run of its group, ahead of the jobs of other groups.
 * That has the same effect, because the job is parked behind its group's earlier job either way. But
 * unique and delayed jobs get their IDs in the order of the runs, and a dead-letter stack parks no
 * jobs.
 */
function mayOvertake(stack: string, { group, unique, delay_ms, at }: PushFields): boolean {
  return (
    group !== undefined && unique === undefined && !delay_ms && !at && !stack.endsWith(".dead")
  );
}

function canShareStep(a: PushFields, b: PushFields): boolean {
  return (
    (a.unique === undefined) === (b.unique === undefined) &&
    a.delay_ms === b.delay_ms &&
    a.at === b.at &&
    a.keep_ms === b.keep_ms &&
    a.end === b.end &&
    a.group === b.group &&
    a.group_concurrency === b.group_concurrency
  );
}

function toStep(stack: string, { fields, values, names }: Run): Step {
  const step = { do: "push", stack, ...fields, values };
  return names.length > 1 ? { ...step, unique: undefined, uniques: names } : step;
}

/** Returns a result for each of the `count` jobs of a push step. */
export function toEnqueued(count: number, result: PushResult): Enqueued[] {
  const duplicates = new Map(result.duplicates?.map(({ position, job }) => [position, job]));
  let nextId = result.job; // the named jobs that were added have consecutive IDs
  return Array.from({ length: count }, (_, position) => {
    if (duplicates.has(position)) {
      return { job: duplicates.get(position), duplicate: true };
    }
    const job = nextId === undefined ? result.delayed?.[position] : nextId++;
    return { job, duplicate: result.duplicate ?? false };
  });
}
