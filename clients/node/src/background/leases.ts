/** Renews the leases of a worker, from their reserve until the cluster has their result. */
import type { Board } from "../board.ts";
import { type Cluster, Failures } from "../cluster.ts";
import { describeJob, type Item, type WorkSpec } from "../messages.ts";
import { maxSteps } from "../transaction.ts";
import { chunk, inParallel, quarter } from "./batches.ts";
import { giveUpShare, hasPassed, renewalShare, sendRenewal } from "./renewal.ts";
import type { Reporter } from "./reporter.ts";

/** A job that the worker has reserved. */
export interface Held extends Pick<Item, "job" | "lease" | "deliveries"> {
  unique: string | undefined;
  ordered: boolean;
  /** The time of now() at which its last confirmed reserve or renewal was sent. */
  sentAt: number;
  /** Its seat on the board, while the program's thread has the job. */
  seat: number | undefined;
  isRenewing: boolean;
  /** The lease has ended, or may do so before a renewal. */
  isLost: boolean;
}

export class Leases {
  readonly #cluster: Cluster;
  readonly #spec: WorkSpec;
  readonly #board: Board;
  readonly #reporter: Reporter;
  readonly #held = new Set<Held>();

  constructor(cluster: Cluster, spec: WorkSpec, board: Board, reporter: Reporter) {
    this.#cluster = cluster;
    this.#spec = spec;
    this.#board = board;
    this.#reporter = reporter;
  }

  describe(held: Held): string {
    return describeJob(this.#spec.stack, held.job, held.unique);
  }

  /** Begins to renew a lease. */
  keep(held: Held): void {
    this.#held.add(held);
  }

  release(held: Held): void {
    this.#held.delete(held);
  }

  /** Reports whether a lease that is no longer renewed has expired. */
  hasExpired(held: Held): boolean {
    return hasPassed(1, held.sentAt, this.#spec.leaseMs);
  }

  /** Gives up the leases that were not renewed in time, and renews those that are due. */
  tick(): void {
    const { leaseMs } = this.#spec;
    const candidates: Held[] = [];
    let isDue = false;
    for (const held of this.#held) {
      if (held.seat !== undefined && !held.isLost && hasPassed(giveUpShare, held.sentAt, leaseMs)) {
        this.#lose(held, "the cluster did not confirm a renewal in time");
      }
      // Younger leases join the renewal, so that a worker with long jobs sends few requests.
      if (!held.isRenewing && hasPassed(renewalShare / 2, held.sentAt, leaseMs)) {
        candidates.push(held);
        isDue ||= hasPassed(renewalShare, held.sentAt, leaseMs);
      }
    }
    if (isDue) {
      void this.renew(candidates);
    }
  }

  /** Renews leases, until each is confirmed, has ended or is released, or the signal aborts. */
  async renew(leases: Held[], signal?: AbortSignal): Promise<void> {
    for (const held of leases) {
      held.isRenewing = true;
    }
    await inParallel(chunk(leases, maxSteps), (batch) => this.#renewBatch(batch, signal));
    for (const held of leases) {
      held.isRenewing = false;
    }
  }

  async #renewBatch(leases: Held[], signal: AbortSignal | undefined): Promise<void> {
    const { stack, leaseMs } = this.#spec;
    const batch = leases.filter((held) => this.#held.has(held));
    const [first] = batch;
    if (!first) {
      return;
    }
    const then = batch.map(({ lease }) => ({ do: "extend", stack, lease, lease_ms: leaseMs }));
    try {
      const { sentAt } = await sendRenewal(this.#cluster, { then }, leaseMs, {
        signal,
        givesUp: (_, failures) => {
          this.#reporter.reportRetry(`the worker keeps renewing its leases: ${failures.message}`);
          return !batch.some((held) => this.#held.has(held));
        },
      });
      for (const held of batch) {
        held.sentAt = Math.max(held.sentAt, sentAt);
        if (held.seat !== undefined && !held.isLost) {
          this.#board.setExpiry(held.seat, held.sentAt + leaseMs);
        }
      }
    } catch (error) {
      if (!(error instanceof Failures)) {
        throw error;
      }
      if (error.isFinal && batch.length > 1) {
        await inParallel(quarter(batch), (part) => this.#renewBatch(part, signal));
      } else if (error.isFinal) {
        this.release(first);
        if (error.cause.isAcknowledged) {
          first.isLost = true; // a running job may have done this itself, and goes on
        } else {
          this.#lose(first, error.message);
        }
      }
    }
  }

  /** Tells a running job to stop. Its renewals go on, because it may still be working. */
  #lose(held: Held, cause: string): void {
    const wasLost = held.isLost;
    held.isLost = true;
    if (held.seat === undefined || wasLost) {
      return;
    }
    this.#board.setExpiry(held.seat, 0);
    const reason = `the lease of ${this.describe(held)} was lost: ${cause}`;
    this.#reporter.send({ type: "lost", lease: held.lease, reason, isOverdue: false });
  }
}
