/** The messages between a program's thread and the background thread. */
import type { FanInName } from "./fanin.ts";
import type { Push } from "./options.ts";

/** The options of a worker, with their defaults filled in. 0 means none. */
export interface WorkSpec {
  stack: string;
  concurrency: number;
  leaseMs: number;
  maxDeliveries: number;
  /** The program has not chosen maxDeliveries, so that limit spares ordered groups. */
  hasDefaultLimit: boolean;
  backoffMs: number;
  maxBackoffMs: number;
  timeoutMs: number;
  killAfterMs: number;
  historyMs: number;
  untilEmpty: boolean;
  /** The memory of a Board with a seat for each job that may run at once. */
  board: SharedArrayBuffer;
}

export interface LockSpec {
  name: string;
  label: string;
  ttlMs: number;
  /** Infinity for no limit. */
  waitMs: number;
  /** The memory of a Board with one seat. */
  board: SharedArrayBuffer;
}

/** A job as a reserve returns it. */
export interface Item {
  job: number;
  lease: number;
  deliveries: number;
  unique?: string;
  value: string;
  /** The job's group has a concurrency of 1. Cluster version 17 reports it. */
  ordered?: boolean;
  encoding?: string;
}

/** A job for the handler. */
export interface Delivery extends Item {
  seat: number;
}

/** A follow-up. */
export interface StackPush extends Push {
  stack: string;
}

export interface Arrival extends FanInName {
  part: string;
}

/** What a handler has staged for its job's ack. */
export interface Staged {
  pushes: StackPush[];
  arrival?: Arrival;
  /** JSON. */
  result?: string;
}

/** The end of a delivery. A job that is "returned" does not count its delivery. */
export interface Result {
  seat: number;
  outcome: "done" | "failed" | "returned";
  staged?: Staged | undefined;
  /** The times of Date.now() for the record of a run. */
  times?: [began: number, ended: number] | undefined;
  error?: string;
  delayMs?: number | undefined;
  isDead?: boolean;
  /** The node decides whether the job becomes a dead letter. */
  isUndecodable?: boolean;
}

/** A RefusedError, which does not keep its class between threads. */
export interface Refusal {
  message: string;
  code: string | undefined;
}

export type Command =
  | { type: "work"; spec: WorkSpec }
  | { type: "results"; results: Result[] }
  | { type: "lock"; spec: LockSpec }
  /** A worker takes no more jobs. A lock ends its wait, or is released. */
  | { type: "stop" };

export type Notice =
  | { type: "jobs"; jobs: Delivery[] }
  | { type: "acquired"; token: number; value: string }
  /** A lease or lock has ended. An overdue job has failed, and the program must free its seat. */
  | { type: "lost"; lease: number; reason: string; isOverdue: boolean }
  | { type: "problem"; message: string }
  | { type: "ended"; refusal?: Refusal | undefined };

/** A message with the number of its worker or lock. */
export type Addressed<T> = T & { task: number };

/** Reports whether the node exempts a job from the limit, as it does from cluster version 17. */
export function isSpared(spec: WorkSpec, item: Pick<Item, "ordered">): boolean {
  return spec.hasDefaultLimit && (item.ordered ?? false);
}

/** Returns the limit of deliveries that applies to a job, or 0 for none. */
export function deliveryLimit(spec: WorkSpec, item: Pick<Item, "ordered">): number {
  return isSpared(spec, item) ? 0 : spec.maxDeliveries;
}

/** Reports whether only the program's own GiveUp may make a job a dead letter. */
export function isNeverSkipped(spec: WorkSpec, item: Pick<Item, "ordered">): boolean {
  return item.ordered === true && deliveryLimit(spec, item) === 0;
}

/** Names a job for a log. */
export function describeJob(stack: string, id: number, unique: string | undefined): string {
  const name = unique === undefined ? "" : ` named ${JSON.stringify(unique)}`;
  return `job ${id} of stack ${JSON.stringify(stack)}${name}`;
}

/** A text may quote a job's data, so control characters are escaped, and further lines indented. */
export function formatLogEntry(text: string): string {
  const escaped = text.replace(/\p{Cc}/gu, (character) => {
    const code = character.charCodeAt(0).toString(16).padStart(4, "0");
    return character === "\n" ? "\n\t" : `\\u${code}`;
  });
  return `drystone: ${escaped}`;
}
