/**
 * The half of a worker that talks to the cluster. The other half, runner.ts, runs the handlers.
 *
 * One loop reserves a job for each free place, and a few send the results. Each batches all the
 * work that has accumulated during its last request, so batches grow with the load, without a timer.
 * While there is a backlog, a transaction of acks also reserves the next jobs, which is a refill.
 *
 * A job has a place until the cluster has its result, so the worker holds at most `concurrency`
 * leases. It has a seat on the board only while the program's thread has it.
 */
import { writeSync } from "node:fs";

import { Board, now } from "../board.ts";
import { type Cluster, Failures } from "../cluster.ts";
import {
  type Delivery,
  formatLogEntry,
  type Item,
  type Result,
  type WorkSpec,
} from "../messages.ts";
import { inParallel, Wakeup } from "./batches.ts";
import { type Ending, planTransactions } from "./commit.ts";
import { type Held, Leases } from "./leases.ts";
import { hasPassed, renewalShare, slowRenewal } from "./renewal.ts";
import type { Reporter } from "./reporter.ts";
import { type Reserved, Reserver, shortPollMs } from "./reserver.ts";
import { ResultSender } from "./results.ts";
import { Writer } from "./writer.ts";

/** A job that still runs this long after its timeout fails, unless its group is ordered. */
const overdueMs = 3_000;
// A long poll lasts two thirds of a lease, within these bounds. Each empty one writes a log entry.
const minPollMs = 2_000;
const maxPollMs = 10_000;
// Each sender takes a share of the results, so that the handlers of one share run while the cluster
// commits another. With one sender, the two would take turns. Smaller shares cost too many requests.
const maxSenders = 3;
const minShare = 16;

interface Seated {
  held: Held;
  offeredAt: number;
  /** The time at which its handler began, once the worker has failed the job as overdue. */
  overdueSince?: number | undefined;
  isTakenBack: boolean;
  /** The worker has reported that the job is overdue, and that its ordered group waits. */
  isReported?: boolean;
}

/** Ends the process because of a job, even if its log is closed or full. */
function killProcess(job: string): void {
  try {
    const entry = formatLogEntry(`${job} still runs after killAfterMs, so the process is killed`);
    writeSync(2, `${entry}\n`);
  } finally {
    process.kill(process.pid, "SIGKILL");
  }
}

export class QueueWorker {
  readonly failurePrefix: string;
  readonly #spec: WorkSpec;
  readonly #reporter: Reporter;
  readonly #board: Board;
  readonly #leases: Leases;
  readonly #reserver: Reserver;
  readonly #sender: ResultSender;
  readonly #stop = new AbortController();
  readonly #seated = new Map<number, Seated>();
  readonly #freeSeats: number[];
  readonly #progress = new Wakeup();
  /** The places that have a job, or that a refill is about to fill. */
  #busy = 0;
  #endings: Ending[] = [];
  #senders = 0;
  /** The last reserve has got all the jobs that it has asked for. */
  #hasBacklog = false;
  #giveUpAt = Infinity;
  #error: Failures | undefined;

  constructor(cluster: Cluster, spec: WorkSpec, reporter: Reporter) {
    this.failurePrefix = `the worker of ${JSON.stringify(spec.stack)} ends, because a retry would not help`;
    this.#spec = spec;
    this.#reporter = reporter;
    this.#board = new Board(spec.board);
    this.#freeSeats = Array.from({ length: spec.concurrency }, (_, seat) => seat);
    this.#leases = new Leases(cluster, spec, this.#board, reporter);
    const writer = new Writer(cluster, reporter);
    this.#reserver = new Reserver(spec, writer);
    this.#sender = new ResultSender({
      spec,
      writer,
      reporter,
      leases: this.#leases,
      hasGivenUp: () => now() > this.#giveUpAt,
      fail: (failures) => {
        this.#fail(failures);
      },
      onEnded: ({ held }) => {
        this.#leases.release(held);
        this.#freePlaces(1);
      },
    });
  }

  /** Works until the worker has stopped. It throws Failures if no retry can help. */
  async run(): Promise<void> {
    const { leaseMs, timeoutMs, killAfterMs } = this.#spec;
    const ticker = setInterval(
      () => {
        this.#leases.tick();
        if (timeoutMs || killAfterMs) {
          this.#endOverdueJobs();
        }
      },
      Math.min(leaseMs / 16, timeoutMs || killAfterMs ? 250 : 1000),
    );
    try {
      await this.#takeJobs();
    } catch (error) {
      if (!(error instanceof Failures)) {
        throw error;
      }
      if (error.isFinal) {
        this.#fail(error);
      }
    }
    this.stop();
    await this.#waitUntil(() => this.#seated.size === 0);
    // In an outage, retry the last results for one lease, after which their jobs return anyway.
    this.#giveUpAt = now() + leaseMs;
    await this.#waitUntil(() => this.#busy === 0);
    clearInterval(ticker);
    if (this.#error) {
      throw this.#error;
    }
  }

  /** Takes no more jobs. */
  stop(): void {
    this.#stop.abort();
    this.#progress.wake();
  }

  /** Takes the results of handlers from the program's thread. */
  receive(results: Result[]): void {
    for (const { seat, ...result } of results) {
      const { held, isTakenBack } = this.#seated.get(seat) as Seated;
      this.#seated.delete(seat);
      this.#freeSeats.push(seat);
      held.seat = undefined;
      if (isTakenBack) {
        this.#freePlaces(1);
      } else {
        this.#endings.push({ ...result, held });
      }
    }
    this.#progress.wake();
    void this.#sendEndings();
  }

  get #isStopping(): boolean {
    return this.#stop.signal.aborted;
  }

  #fail(failures: Failures): void {
    this.#error ??= failures;
    this.stop();
  }

  async #waitUntil(condition: () => boolean): Promise<void> {
    while (!condition()) {
      await this.#progress.wait();
    }
  }

  #freePlaces(count: number): void {
    this.#busy -= count;
    this.#progress.wake();
  }

  async #takeJobs(): Promise<void> {
    const { concurrency, leaseMs, untilEmpty } = this.#spec;
    const longPollMs = Math.min(Math.max(Math.ceil((leaseMs * 2) / 3), minPollMs), maxPollMs);
    let idleMs = 0; // grows while there is no job
    let isLoaded = false;
    for (;;) {
      await this.#waitUntil(() => this.#busy < concurrency || this.#isStopping);
      if (this.#isStopping) {
        return;
      }
      const count = Math.min(concurrency - this.#busy, this.#reserver.fetchLimit);
      // Under load, the stack is rarely empty, and a long poll would begin with a round of reads.
      const waitMs = untilEmpty || isLoaded ? idleMs : longPollMs;
      const reserved = await this.#reserver.reserve(count, waitMs, this.#stop.signal);
      const taken = reserved.items.length;
      this.#busy += taken;
      this.#hasBacklog = taken === count;
      isLoaded = taken > 1;
      idleMs = taken > 0 ? 0 : Math.min(Math.max(10, 2 * idleMs), shortPollMs);
      await this.#offer(reserved);
      const mayEnd = untilEmpty && taken === 0 && this.#busy === 0;
      if (mayEnd && (await this.#reserver.isEmpty(this.#stop.signal))) {
        return;
      }
    }
  }

  /** Hands reserved jobs, which have places, to the program's thread. */
  async #offer({ items, sentAt }: Reserved): Promise<void> {
    const { leaseMs } = this.#spec;
    const leases = items.map(({ job, lease, deliveries, unique, ordered }): Held => {
      return {
        job,
        lease,
        deliveries,
        unique,
        ordered: ordered ?? false,
        sentAt,
        seat: undefined,
        isRenewing: false,
        isLost: false,
      };
    });
    for (const held of leases) {
      this.#leases.keep(held);
    }
    // After a long poll or a replayed reply, the worker cannot tell how much of a lease is left.
    for (let share = renewalShare; !this.#isStopping; share = 2 * renewalShare) {
      const late = leases.filter((held) => !held.isLost && hasPassed(share, held.sentAt, leaseMs));
      if (late.length === 0) {
        break;
      }
      if (share > renewalShare) {
        this.#reporter.reportRetry(slowRenewal("the worker keeps renewing jobs", "leaseMs"));
      }
      await this.#leases.renew(late, this.#stop.signal);
    }
    const jobs: Delivery[] = [];
    for (const [index, held] of leases.entries()) {
      if (held.isLost || this.#isStopping) {
        this.#endings.push({ outcome: "returned", held });
      } else {
        jobs.push({ ...(items[index] as Item), seat: this.#seat(held) });
      }
    }
    if (jobs.length > 0) {
      this.#reporter.send({ type: "jobs", jobs });
    }
    void this.#sendEndings();
  }

  #seat(held: Held): number {
    const seat = this.#freeSeats.pop() as number;
    held.seat = seat;
    this.#seated.set(seat, { held, offeredAt: now(), isTakenBack: false });
    this.#board.offer(seat);
    this.#board.setExpiry(seat, held.sentAt + this.#spec.leaseMs);
    return seat;
  }

  /** Sends the results that have accumulated, unless all senders are busy. */
  async #sendEndings(): Promise<void> {
    if (this.#senders === maxSenders) {
      return;
    }
    const share = Math.max(minShare, Math.ceil(this.#spec.concurrency / maxSenders));
    this.#senders++;
    while (this.#endings.length > 0) {
      const batches = planTransactions(this.#endings.splice(0, share));
      void this.#sendEndings(); // another sender takes the rest
      await inParallel(batches, (batch) => this.#sendBatch(batch));
    }
    this.#senders--;
  }

  async #sendBatch(batch: Ending[]): Promise<void> {
    if (!this.#canRefill(batch)) {
      return this.#sender.send(batch);
    }
    const sentAt = now();
    const count = Math.min(batch.length, this.#reserver.fetchLimit);
    const reserve = { do: "reserve", ...this.#reserver.fields(count) };
    const reply = await this.#sender.refill<{ items?: Item[] }>(batch, reserve);
    if (!reply) {
      return this.#sender.send(batch);
    }
    for (const { held } of batch) {
      this.#leases.release(held);
    }
    const items = reply.json.results.at(-1)?.items ?? [];
    this.#reserver.observe(items.length, reply.transferMs);
    this.#hasBacklog = items.length === count;
    this.#freePlaces(batch.length - items.length);
    void this.#offer({ items, sentAt });
  }

  /**
   * A nack is never part of a refill, because this worker would take the returned job again, ahead of
   * all waiting workers. With one delivery, a reply that is lost for good would make dead letters of
   * jobs that have not run.
   */
  #canRefill(batch: Ending[]): boolean {
    const isPlainAck = ({ outcome, staged }: Ending): boolean =>
      outcome === "done" && !staged?.arrival;
    return (
      this.#hasBacklog &&
      !this.#isStopping &&
      this.#spec.maxDeliveries !== 1 &&
      batch.every(isPlainAck)
    );
  }

  /** Enforces the time limits, also while the program's event loop is blocked. */
  #endOverdueJobs(): void {
    const { timeoutMs, killAfterMs } = this.#spec;
    for (const [seat, seated] of this.#seated) {
      const since = seated.overdueSince ?? this.#board.runningSince(seat);
      const elapsedMs = now() - (since ?? seated.offeredAt);
      if (killAfterMs && since !== undefined && elapsedMs > killAfterMs) {
        killProcess(this.#leases.describe(seated.held));
      }
      if (!timeoutMs || elapsedMs <= timeoutMs + overdueMs) {
        continue;
      }
      if (seated.held.ordered && since !== undefined) {
        this.#reportWaitingGroup(seated);
      } else if (this.#board.takeBack(seat, since)) {
        this.#takeBack(seat, seated, since);
      }
    }
  }

  /** Reports once that an overdue job keeps its lease, so that it overlaps with no other job. */
  #reportWaitingGroup(seated: Seated): void {
    if (seated.isReported) {
      return;
    }
    seated.isReported = true;
    this.#reporter.report(
      `${this.#leases.describe(seated.held)} has exceeded its ${this.#spec.timeoutMs} ms, and has ` +
        "not stopped; its ordered group waits until it has ended",
    );
  }

  /**
   * Fails a job whose handler ignores its timeout, or returns one that a blocked event loop has not
   * begun. Its seat keeps a place of its own, until the program's thread has noticed.
   */
  #takeBack(seat: number, seated: Seated, since: number | undefined): void {
    const { held } = seated;
    seated.isTakenBack = true;
    seated.overdueSince = since;
    held.seat = undefined;
    this.#board.setExpiry(seat, 0);
    this.#busy++;
    if (since === undefined) {
      this.#endings.push({ outcome: "returned", held });
    } else {
      const error = `the job has exceeded its ${this.#spec.timeoutMs} ms, and has not stopped`;
      const isRecorded = this.#spec.historyMs > 0 && held.unique !== undefined;
      const times: Ending["times"] = [Date.now() - (now() - since), Date.now()];
      this.#endings.push({ outcome: "failed", held, error, times: isRecorded ? times : undefined });
      this.#reporter.report(`${this.#leases.describe(held)} failed: ${error}`);
      this.#reporter.send({ type: "lost", lease: held.lease, reason: error, isOverdue: true });
    }
    void this.#sendEndings();
  }
}
