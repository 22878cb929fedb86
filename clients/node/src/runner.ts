/**
 * The half of a worker that runs handlers in the program's thread. The other half,
 * background/worker.ts, sends all its requests.
 */
import { cutText, tenYearsMs } from "./arguments.ts";
import { Board } from "./board.ts";
import type { Shared } from "./client.ts";
import { clearTimeout, performance, setImmediate, setTimeout } from "./clock.ts";
import { describeThrown, GiveUp, LeaseLostError, RetryAfter } from "./errors.ts";
import { isStagingError, Job } from "./job.ts";
import {
  type Delivery,
  deliveryLimit,
  isNeverSkipped,
  isSpared,
  type Notice,
  type Result,
  type WorkSpec,
} from "./messages.ts";
import { stopAtSignals } from "./signals.ts";
import type { Task } from "./thread.ts";
import type { WorkOptions, Wrap } from "./work.ts";

const maxErrorBytes = 1024; // the cluster stores no more
/** After handlers have kept the event loop for this long, the next ones wait for its next turn. */
const maxBlockingMs = 10;

/** Decodes a job, and calls the handler. */
export type Process = (delivery: Delivery, job: Job) => unknown;

type NackFields = Pick<Result, "error" | "delayMs" | "isDead" | "isUndecodable">;

interface Running {
  seat: number;
  job: Job;
  began: number;
  timer: NodeJS.Timeout | undefined;
}

export class Runner {
  readonly #shared: Shared;
  readonly #spec: WorkSpec;
  readonly #options: WorkOptions;
  readonly #process: Process;
  readonly #board: Board;
  readonly #task: Task;
  /** By lease. */
  readonly #running = new Map<number, Running>();
  #results: Result[] = [];
  #isStopping = false;
  #stopTimer: NodeJS.Timeout | undefined;
  #hasStopTimedOut = false;

  constructor(shared: Shared, spec: WorkSpec, options: WorkOptions, process: Process) {
    this.#shared = shared;
    this.#spec = spec;
    this.#options = options;
    this.#process = process;
    this.#board = new Board(spec.board);
    this.#task = shared.thread.start({ type: "work", spec }, (notice) => {
      this.#receive(notice);
    });
  }

  /** Resolves when the worker has stopped, and rejects if a retry cannot help. */
  async run(): Promise<void> {
    const { signal, handleSignals } = this.#options;
    const stop = (): void => {
      this.#stop();
    };
    signal?.addEventListener("abort", stop);
    const ignoreSignals = handleSignals ? stopAtSignals(stop) : undefined;
    const error = await this.#task.ended;
    this.#isStopping = true;
    signal?.removeEventListener("abort", stop);
    ignoreSignals?.();
    clearTimeout(this.#stopTimer);
    if (error) {
      for (const { job } of this.#running.values()) {
        job.abort(new LeaseLostError(error.message)); // only a failed thread leaves jobs running
      }
      throw error;
    }
  }

  #stop(): void {
    if (this.#isStopping) {
      return;
    }
    this.#isStopping = true;
    this.#task.send({ type: "stop" });
    if (this.#options.stopTimeoutMs === undefined) {
      return;
    }
    this.#stopTimer = setTimeout(() => {
      this.#hasStopTimedOut = true;
      for (const { job } of this.#running.values()) {
        job.abort(new DOMException("the worker stops, and stopTimeoutMs has passed", "AbortError"));
      }
    }, this.#options.stopTimeoutMs);
  }

  #receive(notice: Notice): void {
    if (notice.type === "jobs") {
      this.#startJobs(notice.jobs);
    } else if (notice.type === "problem") {
      this.#report(new Error(notice.message));
    } else if (notice.type === "lost") {
      const running = this.#running.get(notice.lease);
      running?.job.abort(new LeaseLostError(notice.reason));
      // killAfterMs applies only to a job that has a seat.
      if (running && notice.isOverdue && !this.#spec.killAfterMs) {
        this.#release(running);
        this.#send({ seat: running.seat, outcome: "returned" });
      }
    }
  }

  /**
   * Starts each handler from a callback of its own, so that a quick one has ended before the next can
   * block. After one has blocked, the loop first gets a turn to send results and to see a stop.
   */
  #startJobs(deliveries: Delivery[]): void {
    let began: number | undefined;
    const deferred: Delivery[] = [];
    const start = (delivery: Delivery): void => {
      began ??= performance.now();
      if (performance.now() - began <= maxBlockingMs) {
        void this.#runJob(delivery);
      } else if (deferred.push(delivery) === 1) {
        setImmediate(() => {
          this.#startJobs(deferred);
        });
      }
    };
    for (const delivery of deliveries) {
      setImmediate(start, delivery);
    }
  }

  async #runJob(delivery: Delivery): Promise<void> {
    const { seat, lease, unique, deliveries, ordered } = delivery;
    if (this.#isStopping || !this.#board.isHeld(seat) || !this.#board.begin(seat)) {
      this.#send({ seat, outcome: "returned" });
      return;
    }
    const { stack } = this.#spec;
    const value = delivery.encoding
      ? Buffer.from(delivery.value, "base64").toString()
      : delivery.value;
    const job = new Job({ id: delivery.job, stack, unique, deliveries, lease, value, ordered });
    job.isRecorded = this.#spec.historyMs > 0 && unique !== undefined;
    job.isHeld = () => !job.isSealed && this.#board.isHeld(seat);
    const running = { seat, job, began: Date.now(), timer: this.#startTimeout(job) };
    this.#running.set(lease, running);
    let failure: { thrown: unknown } | undefined;
    try {
      const { wrap } = this.#shared;
      const call = (): unknown => this.#process(delivery, job);
      const report = (error: Error): void => {
        this.#report(error, job);
      };
      await (wrap ? runWrapped(wrap, job, call, report) : call());
    } catch (thrown) {
      failure = { thrown };
    }
    if (job.isSealed) {
      return; // the job was overdue, and its seat may have another job
    }
    this.#release(running);
    if (!this.#board.finish(seat) || (failure && this.#hasStopTimedOut)) {
      this.#send({ seat, outcome: "returned" });
      return;
    }
    const times: Result["times"] = job.isRecorded ? [running.began, Date.now()] : undefined;
    if (failure) {
      this.#send({ seat, outcome: "failed", times, ...this.#fail(job, failure.thrown) });
    } else {
      this.#send({ seat, outcome: "done", times, staged: job.staged });
    }
  }

  #startTimeout(job: Job): NodeJS.Timeout | undefined {
    const { timeoutMs } = this.#spec;
    if (!timeoutMs) {
      return undefined;
    }
    const began = performance.now();
    const timeOut = (): void => {
      job.abort(new DOMException(`the job has exceeded its ${timeoutMs} ms`, "TimeoutError"));
    };
    job.checkTimeout = () => {
      if (!job.isSealed && performance.now() - began >= timeoutMs) {
        timeOut();
      }
    };
    return setTimeout(timeOut, timeoutMs);
  }

  #release({ job, timer }: Running): void {
    job.isSealed = true;
    clearTimeout(timer);
    this.#running.delete(job.lease);
  }

  /** Reports a failed delivery, and returns the fields of its nack. */
  #fail(job: Job, thrown: unknown): NackFields {
    const maxDeliveries = deliveryLimit(this.#spec, job);
    const { isDead, delayMs } = readVerdict(thrown, isNeverSkipped(this.#spec, job));
    const error = cutText(describeThrown(thrown), maxErrorBytes) || "an empty string";
    const isLast = isDead || (maxDeliveries > 0 && job.deliveries >= maxDeliveries);
    const next = isLast ? "it becomes a dead letter" : "it will be retried";
    const message = `${job.toString()} failed (delivery ${job.deliveries}; ${next}): ${error}`;
    this.#report(new Error(message, { cause: thrown }), job);
    if (isSpared(this.#spec, job) && job.decodeError && thrown === job.decodeError) {
      return { error, isUndecodable: true };
    }
    return { error, isDead, delayMs };
  }

  #report(error: Error, job?: Job): void {
    this.#shared.report(this.#options.onError, error, job);
  }

  /** Sends a result to the background thread, with all others of this turn of the event loop. */
  #send(result: Result): void {
    if (this.#spec.killAfterMs) {
      // The next handler of this turn may never return, and the kill would make this job run again.
      this.#task.send({ type: "results", results: [result] });
      return;
    }
    if (this.#results.push(result) > 1) {
      return;
    }
    setImmediate(() => {
      this.#task.send({ type: "results", results: this.#results });
      this.#results = [];
    });
  }
}

/** Returns how a thrown value overrides the worker's retries. */
function readVerdict(thrown: unknown, neverSkips: boolean): { isDead: boolean; delayMs?: number } {
  try {
    if (thrown instanceof RetryAfter) {
      return {
        isDead: false,
        delayMs: Math.min(Math.max(Math.ceil(thrown.delayMs), 1), tenYearsMs),
      };
    }
    return { isDead: thrown instanceof GiveUp || (isStagingError(thrown) && !neverSkips) };
  } catch {
    return { isDead: false }; // a revoked proxy throws at instanceof
  }
}

/**
 * Runs a handler inside a wrapper, which may hide an error, run the handler again, or end while a
 * run goes on. None of these may commit half a run, or two runs. An ordered group also waits for a
 * run that goes on, as after a wrapper's own timeout.
 */
async function runWrapped(
  wrap: Wrap,
  job: Job,
  call: () => unknown,
  report: (error: Error) => void,
): Promise<void> {
  let beforeRuns: { staged: Job["staged"] } | undefined;
  let openRuns = 0;
  let lastRun: Promise<unknown> | undefined;
  const runOnce = async (earlier: Promise<unknown> | undefined): Promise<void> => {
    const { staged } = (beforeRuns ??= { staged: job.staged });
    openRuns++;
    try {
      if (earlier) {
        await earlier;
      }
      job.staged = staged;
      await call();
    } catch (error) {
      job.staged = staged;
      throw error;
    } finally {
      openRuns--;
    }
  };
  try {
    await wrap(job, () => {
      const run = runOnce(lastRun);
      lastRun = run.catch(() => undefined); // also keeps a forgotten run from ending the process
      return run;
    });
    if (openRuns > 0) {
      throw new Error("wrap has ended before the handler: await its function run");
    }
  } catch (thrown) {
    if (job.ordered && openRuns > 0) {
      const message =
        `${job.toString()} failed in its wrap, but its handler has not stopped; its ordered ` +
        `group waits until it has ended: ${cutText(describeThrown(thrown), maxErrorBytes)}`;
      report(new Error(message, { cause: thrown }));
    }
    while (job.ordered && openRuns > 0) {
      await lastRun;
    }
    throw thrown;
  }
}
