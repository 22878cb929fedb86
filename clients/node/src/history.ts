/** Reads what has happened to a named job: see docs/reference/semantics.md#pipelines. */
import type { Call } from "./calls.ts";
import {
  counterKey,
  deadStack,
  type FanIn,
  type FanInName,
  findJob,
  foreignKeyError,
  markerKey,
  readFanIn,
  readKey,
} from "./fanin.ts";
import { parseExactly } from "./json.ts";
import { maxNameBytes } from "./transaction.ts";

const parallelReads = 32;

/** A job is "removed" if it has left without being done, and is not among the dead letters. */
export type JobState = "pending" | "delayed" | "waiting" | "reserved" | "done" | "dead" | "removed";

/** The record of one delivery. */
export interface Run {
  /** The job's ID. */
  job: number;
  /** The number of the delivery, from 1. */
  delivery: number;
  /** The worker's host and process. */
  worker: string;
  /** By the worker's clock. */
  began: Date;
  ended: Date;
  /** The value that the handler has passed to `setResult`, or undefined. */
  result: unknown;
  /** Why the delivery failed. It is undefined for a success. */
  error: string | undefined;
}

export interface History {
  state: JobState;
  /** The parts that have not arrived, sorted. They remain after the wait has ended. */
  missing: string[];
  /** The recorded deliveries, oldest first. One whose lease has expired has no record. */
  runs: Run[];
}

interface ListedKey {
  key: string;
  revision: string;
}

interface Wait {
  state: "pending" | "dead" | undefined;
  missing: string[];
  /** The revision of its markers. */
  began: number;
}

function revisionOf(key: ListedKey | undefined): number {
  return Number(key?.revision.slice("r".length) ?? 0);
}

export const runsPrefix = ({ stack, unique }: FanInName): string => `${stack}.runs/${unique}@`;

/** Returns the record in a key, or undefined if there is none. */
export async function readRun(call: Call, key: string): Promise<Run | undefined> {
  const stored = await call.read((persistence) => readKey(call.cluster, key, persistence));
  if (!stored) {
    return undefined;
  }
  try {
    const { job, delivery, worker, began, ended, result, error } = parseExactly(stored.text) as Run;
    const times = { began: new Date(began), ended: new Date(ended) };
    if (!Number.isNaN(times.began.getTime())) {
      return { job, delivery, worker, ...times, result, error };
    }
  } catch {
    // The error below names the key.
  }
  throw foreignKeyError(key, "the record of a run");
}

/** Reads in the order in which a job advances, so that it cannot slip between two reads. */
export async function readHistory(call: Call, name: FanInName): Promise<History | undefined> {
  const fanIn = await call.read((persistence) => readFanIn(call.cluster, name, persistence));
  const wait = fanIn && (await describeWait(call, fanIn));
  let state: JobState | undefined = wait?.state;
  if (state !== "pending") {
    const job = await call.read((persistence) => findJob(call.cluster, name, persistence));
    state = job?.state ?? state;
  }
  const runs = await listRuns(call, runsPrefix(name));
  // IDs and revisions rise together, so a job that is newer than the wait is its dead letter.
  const last = runs.slice(-1).find(({ job }) => job > (wait?.began ?? 0));
  if (last || wait) {
    state ??= last && last.error === undefined ? "done" : "removed";
  }
  return state && { state, missing: wait?.missing ?? [], runs };
}

/** Returns the missing parts with their state, or undefined if the last one has arrived since. */
async function describeWait(call: Call, fanIn: FanIn): Promise<Wait | undefined> {
  const counter = await call.read((p) => readKey(call.cluster, counterKey(fanIn), p));
  const prefix = markerKey(fanIn, "");
  const markers = await listKeys(call, prefix);
  if (markers.length === 0) {
    return undefined;
  }
  const missing = markers.map(({ key }) => key.slice(prefix.length));
  const began = revisionOf(markers[0]);
  if (counter) {
    return { state: "pending", missing, began };
  }
  const alarm = { stack: deadStack(fanIn.stack), unique: fanIn.alarm ?? fanIn.unique };
  const isDead = await call.read((persistence) => findJob(call.cluster, alarm, persistence));
  return { state: isDead ? "dead" : undefined, missing, began };
}

/** Returns the records whose keys have a prefix, in the order in which they were written. */
async function listRuns(call: Call, prefix: string): Promise<Run[]> {
  // The records of a longer name with an @ have the prefix too.
  const isOwn = ({ key }: ListedKey): boolean => /^(done|\d+)$/.test(key.slice(prefix.length));
  const keys = (await listKeys(call, prefix)).filter(isOwn);
  keys.sort((a, b) => revisionOf(a) - revisionOf(b));
  const runs: (Run | undefined)[] = [];
  for (let first = 0; first < keys.length; first += parallelReads) {
    const reads = keys.slice(first, first + parallelReads).map(({ key }) => readRun(call, key));
    runs.push(...(await Promise.all(reads)));
  }
  // A record may have expired since it was listed.
  return runs.filter((run) => run !== undefined);
}

async function listKeys(call: Call, prefix: string): Promise<ListedKey[]> {
  const all: ListedKey[] = [];
  if (Buffer.byteLength(prefix) >= maxNameBytes) {
    return all;
  }
  let after = "";
  do {
    const query = `prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`;
    const request = { target: `/v1/kv?limit=1000&${query}`, expects: "keys" };
    const { json } = await call.read((persistence) =>
      call.cluster.send<{ keys: ListedKey[]; next?: string }>(request, persistence),
    );
    all.push(...json.keys);
    after = json.next ?? "";
  } while (after);
  return all;
}
