/** Reserves the jobs of a worker. */
import { now } from "../board.ts";
import { readIfExists } from "../calls.ts";
import { Failures, pathOf, type Reply, type Request } from "../cluster.ts";
import type { Item, WorkSpec } from "../messages.ts";
import type { Step } from "../transaction.ts";
import type { Writer } from "./writer.ts";

const maxReserveCount = 1000;
/** The wait of a retry, which must also pass a proxy whose timeout ends a long poll. */
export const shortPollMs = 1_000;
/** A worker that stops retries its last reserve for this long, with these attempts. */
const resolveMs = 4_000;
const resolveAttemptMs = 1_000;

export interface Reserved {
  items: Item[];
  /** The time of now() at which the first attempt was sent. Any attempt may have begun the leases. */
  sentAt: number;
}

export class Reserver {
  readonly #spec: WorkSpec;
  readonly #writer: Writer;
  #fetchLimit = 1;

  constructor(spec: WorkSpec, writer: Writer) {
    this.#spec = spec;
    this.#writer = writer;
  }

  /**
   * How many jobs one request may reserve. Their leases all begin at once, but none runs before the
   * whole response has arrived, which may be slow. So the worker begins with one job, and then sets
   * the limit by the transfer speed of the last response.
   */
  get fetchLimit(): number {
    return this.#fetchLimit;
  }

  observe(jobs: number, transferMs: number): void {
    if (jobs > 0) {
      const budgetMs = Math.min(this.#spec.leaseMs, 10_000) / 8;
      const fitting = Math.floor((jobs * budgetMs) / Math.max(transferMs, 0.001));
      this.#fetchLimit = Math.min(Math.max(fitting, 1), maxReserveCount);
    }
  }

  /** Returns the fields of a reserve, for its route or for a transaction. */
  fields(count: number): Step {
    const { stack, leaseMs, maxDeliveries, backoffMs, maxBackoffMs } = this.#spec;
    return {
      stacks: [stack],
      count,
      lease_ms: leaseMs,
      max_deliveries: maxDeliveries,
      backoff_ms: backoffMs || undefined,
      max_backoff_ms: backoffMs ? maxBackoffMs : undefined,
    };
  }

  /** Waits for up to `count` jobs, until `stop` aborts. It throws Failures if no retry can help. */
  async reserve(count: number, waitMs: number, stop: AbortSignal): Promise<Reserved> {
    const { hasDefaultLimit } = this.#spec;
    const request: Request = { target: "/v1/reserve", expects: "items", hasDefaultLimit };
    const setWait = (ms: number): void => {
      request.waitMs = ms;
      request.body = JSON.stringify({ ...this.fields(count), wait_ms: ms || undefined });
    };
    setWait(waitMs);
    const sentAt = now();
    let reply: Reply<{ items: Item[] }> | undefined;
    try {
      reply = await this.#writer.send(request, {
        signal: stop,
        givesUp: () => {
          setWait(Math.min(waitMs, shortPollMs));
          return false;
        },
      });
    } catch (error) {
      if (!(error instanceof Failures) || error.isFinal) {
        throw error;
      }
      if (error.mayBeApplied && request.key) {
        setWait(0);
        reply = await this.#resolve(request);
      }
    }
    const items = reply?.json.items ?? [];
    this.observe(items.length, reply?.transferMs ?? 0);
    return { items, sentAt };
  }

  /**
   * Retries the last reserve of a worker that stops, so that it can return the jobs uncounted. The
   * retry also ends the wait of an earlier attempt, which a proxy may have kept open. Nodes that
   * refuse it are in an outage, which a stop does not wait for, but a slow node may still commit it.
   */
  async #resolve(request: Request): Promise<Reply<{ items: Item[] }> | undefined> {
    const { cluster } = this.#writer;
    let refusals = 0;
    try {
      return await cluster.send(
        { ...request, timeoutMs: resolveAttemptMs },
        {
          deadline: performance.now() + resolveMs,
          maxBackoffMs: 200,
          givesUp: ({ outcome }) => {
            refusals = outcome === "not_applied" ? refusals + 1 : 0;
            return refusals >= Math.max(6, 2 * cluster.size);
          },
        },
      );
    } catch (error) {
      if (error instanceof Failures) {
        return undefined;
      }
      throw error;
    }
  }

  /** Reports whether the stack has no waiting, reserved or delayed job, and is not paused. */
  async isEmpty(stop: AbortSignal): Promise<boolean> {
    const request = { target: pathOf("stacks", this.#spec.stack), expects: "size" };
    const persistence = this.#writer.reporting({ signal: stop });
    const { cluster } = this.#writer;
    const reply = await readIfExists<Step>(cluster, request, "no_such_stack", persistence);
    return !["size", "parked", "reserved", "delayed", "paused"].some((name) => reply?.json[name]);
  }
}
