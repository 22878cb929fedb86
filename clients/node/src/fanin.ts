/**
 * A fan-in is a pending job, which waits outside its stack until all its parts have arrived. The
 * clients of all languages store it alike: see docs/reference/semantics.md#pipelines.
 */
import { createHash, randomBytes } from "node:crypto";

import { checkName, cutText, show } from "./arguments.ts";
import { chunk } from "./background/batches.ts";
import { type Call, readIfExists } from "./calls.ts";
import { performance } from "./clock.ts";
import { type Cluster, pathOf, type Persistence } from "./cluster.ts";
import { invalid, RefusedError } from "./errors.ts";
import { parseObject } from "./failure.ts";
import { maxUniqueBytes, type Push } from "./options.ts";
import { maxNameBytes, maxSteps, putStep, type Step } from "./transaction.ts";

const maxParts = 100_000;
/** With the longest names, this many transactions are about as large as one of `enqueueMany`. */
const maxMarkerWrites = 16;
/** On a narrow link, a batch of them that takes much longer than this would time out as a whole. */
const markerBatchMs = 1000;
const idDigits = 16;
const alarmSuffixDigits = 8;

/** Identifies a fan-in by the stack and the unique name of its job. */
export interface FanInName {
  stack: string;
  unique: string;
}

/** A fan-in whose job is not enqueued yet, although its wait may have ended. */
export interface FanIn extends FanInName {
  /** Separates this fan-in from an earlier one of the same name. */
  id: string;
  parts: number;
  push: Push;
  /** The alarm's unique name, if it is not the job's. */
  alarm: string | undefined;
  /** The remaining TTL of the head. */
  ttlMs: number;
}

/** The JSON of the reply to the lookup of a job. */
export interface JobStatus {
  job: number;
  state: "reserved" | "waiting" | "delayed" | "done" | "dead" | "removed";
}

export const headKey = ({ stack, unique }: FanInName): string => `${stack}.when/${unique}`;
export const counterKey = (fanIn: FanIn): string => `${headKey(fanIn)}/${fanIn.id}`;
export const markerKey = (fanIn: FanIn, part: string): string => `${counterKey(fanIn)}/${part}`;
export const deadStack = (stack: string): string => `${stack}.dead`;

/** Refuses a part whose marker would have no valid name. */
export function checkPart(name: FanInName, part: unknown): string {
  const maxBytes = maxNameBytes - Buffer.byteLength(headKey(name)) - "//".length - idDigits;
  if (maxBytes < 1) {
    throw invalid("the names of the queue and the job leave no space for a part: shorten them");
  }
  return checkName("with this queue and name, a part", part, maxBytes);
}

/** Returns the parts in order, or throws a RefusedError. */
export function checkParts(name: FanInName, parts: readonly unknown[]): string[] {
  if (!Array.isArray(parts) || parts.length > maxParts) {
    throw invalid(`the parts must be an array of at most ${maxParts} strings, not ${show(parts)}`);
  }
  const sorted = Array.from(parts, (part) => checkPart(name, part)).sort();
  const repeated = sorted.find((part, index) => part === sorted[index + 1]);
  if (repeated !== undefined) {
    throw invalid(`the part ${show(repeated)} is listed twice`);
  }
  return sorted;
}

export async function findJob(
  cluster: Cluster,
  { stack, unique }: FanInName,
  persistence: Persistence,
): Promise<JobStatus | undefined> {
  const target = pathOf("stacks", stack, `/job?unique=${encodeURIComponent(unique)}`);
  const request = { target, expects: "state" };
  return (await readIfExists<JobStatus>(cluster, request, "no_such_job", persistence))?.json;
}

/** Returns the value of a key with its remaining TTL, or undefined if there is no such key. */
export async function readKey(
  cluster: Cluster,
  key: string,
  persistence: Persistence,
): Promise<{ text: string; ttlMs: number | undefined } | undefined> {
  if (Buffer.byteLength(key) > maxNameBytes) {
    return undefined;
  }
  const request = { target: pathOf("kv", key) };
  const reply = await readIfExists(cluster, request, "no_such_key", persistence);
  const ttlMs = Number(reply?.headers["drystone-expires-in-ms"]) || undefined;
  return reply && { text: reply.text, ttlMs };
}

/** Returns the error for a key of a pipeline that another program has written. */
export function foreignKeyError(key: string, expected: string): RefusedError {
  return new RefusedError(
    `the key ${show(key)} does not hold ${expected}: delete it, and let other programs use other names`,
    "wrong_type",
  );
}

/** Returns a fan-in, or undefined if it does not exist or its job is enqueued. */
export async function readFanIn(
  cluster: Cluster,
  name: FanInName,
  persistence: Persistence,
): Promise<FanIn | undefined> {
  const stored = await readKey(cluster, headKey(name), persistence);
  if (!stored) {
    return undefined;
  }
  const head = parseObject(stored.text) as Partial<FanIn>;
  if (typeof head.id !== "string" || head.id.length !== idDigits) {
    throw foreignKeyError(headKey(name), "the head of a pending job");
  }
  if (!head.push) {
    return undefined;
  }
  // Take only these fields, so that a head cannot make a worker write to another stack.
  const { value, encoding, delay_ms, at, unique, keep_ms, end, group, group_concurrency } =
    head.push;
  return {
    stack: name.stack,
    unique: name.unique,
    id: head.id,
    parts: head.parts ?? 0,
    push: { value, encoding, delay_ms, at, unique, keep_ms, end, group, group_concurrency },
    alarm: head.alarm,
    ttlMs: stored.ttlMs ?? 2 * (keep_ms ?? 0), // a proxy may have removed the header
  };
}

/** Writes a fan-in, and returns false if its name is taken. `parts` is from checkParts. */
export async function createFanIn(
  call: Call,
  name: FanInName,
  parts: string[],
  push: Push,
): Promise<boolean> {
  // The ID is a digest, so that a repeated call overwrites the markers of an interrupted one.
  const digest = createHash("sha256").update(JSON.stringify([push, parts]));
  const id = digest.digest("hex").slice(0, idDigits);
  const keepMs = push.keep_ms ?? 0;
  const other = await call.read((persistence) => findJob(call.cluster, name, persistence));
  if (other && other.state !== "dead" && other.state !== "reserved") {
    return false; // the last arrival would add nothing
  }
  // That read misses a dead letter that is leased or delayed, or that a running job hides.
  const deadName = { stack: deadStack(name.stack), unique: name.unique };
  const letter = await call.read((persistence) => findJob(call.cluster, deadName, persistence));
  const alarm = letter && renameAlarm(name.unique);
  const fanIn: FanIn = { ...name, id, parts: parts.length, push, alarm, ttlMs: 2 * keepMs };
  const { value, group, group_concurrency } = push;
  const alarmFields = { delay_ms: keepMs, unique: alarm ?? name.unique, group, group_concurrency };
  // Until the last transaction has written these, the fan-in does not exist for any reader.
  const rest = [
    { do: "create", stack: name.stack }, // or the dead letter could not be listed
    putStep(headKey(name), JSON.stringify({ id, parts: parts.length, push, alarm }), fanIn.ttlMs),
    putStep(counterKey(fanIn), String(parts.length), keepMs),
    { do: "push", stack: deadStack(name.stack), value, ...alarmFields },
  ];
  const write = async (someParts: string[], further: Step[] = []): Promise<boolean> => {
    const markers = someParts.map((part) => putStep(markerKey(fanIn, part), "", fanIn.ttlMs));
    const { succeeded } = await call.write(
      // Without the condition, it could restore the marker of a part that has arrived.
      { if: [{ key: headKey(name), exists: false }], then: [...markers, ...further] },
      "the pending job may have been added, so call enqueueWhen again, which adds it at most once",
    );
    return succeeded;
  };
  const chunks = chunk(parts, maxSteps);
  const hasSpace = (chunks.at(-1)?.length ?? 0) + rest.length <= maxSteps;
  const lastParts = hasSpace ? chunks.pop() : undefined;
  // The first transaction goes alone, so that a duplicate or a refusal costs only one.
  let size = 1;
  while (chunks.length > 0) {
    const beganMs = performance.now();
    const writes = chunks.splice(0, size).map((someParts) => write(someParts));
    await Promise.allSettled(writes); // no request outlives the call
    size = nextBatchSize(writes.length, performance.now() - beganMs);
    const results = await Promise.all(writes);
    if (results.includes(false)) {
      return false;
    }
  }
  return write(lastParts ?? [], rest);
}

/** Returns how many transactions of markers to send at a time, if `size` have taken `tookMs`. */
export function nextBatchSize(size: number, tookMs: number): number {
  return Math.max(1, Math.min(Math.floor((size * markerBatchMs) / tookMs), maxMarkerWrites));
}

/** Beside a dead letter with the job's name, the alarm would be a duplicate, so it gets another. */
function renameAlarm(unique: string): string {
  const suffix = `#${randomBytes(alarmSuffixDigits / 2).toString("hex")}`;
  return cutText(unique, maxUniqueBytes - suffix.length) + suffix;
}

/** Deletes a fan-in that still waits, and reports whether there was one. */
export async function abandonFanIn(call: Call, name: FanInName): Promise<boolean> {
  const fanIn = await call.read((persistence) => readFanIn(call.cluster, name, persistence));
  if (!fanIn) {
    return false;
  }
  const { succeeded } = await call.write(
    {
      if: [{ key: counterKey(fanIn), exists: true }],
      then: [...endSteps(fanIn), { do: "delete", key: headKey(name) }],
    },
    "the pending job may have been deleted, so look it up with history",
  );
  return succeeded;
}

/** Returns the steps that delete the counter and the alarm. */
export function endSteps(fanIn: FanIn): Step[] {
  const stack = deadStack(fanIn.stack);
  return [
    { do: "delete", key: counterKey(fanIn) },
    { do: "create", stack }, // the cancel fails if the stack was deleted
    { do: "cancel", stack, unique: fanIn.alarm ?? fanIn.unique },
  ];
}
