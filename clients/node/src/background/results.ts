/** Sends the results of a worker's jobs, and handles each way in which the cluster can refuse them. */
import { cutText } from "../arguments.ts";
import { backOff, Failures, type Persistence, type Reply } from "../cluster.ts";
import { RefusedError } from "../errors.ts";
import { hasLeaseEnded } from "../failure.ts";
import { deadStack, readFanIn } from "../fanin.ts";
import { isNeverSkipped, type WorkSpec } from "../messages.ts";
import {
  type Step,
  type Transaction,
  type TransactionReply,
  transactionRequest,
} from "../transaction.ts";
import { inParallel, quarter } from "./batches.ts";
import {
  arrivalTransaction,
  type Ending,
  hasCommit,
  hasSuccessors,
  resultSteps,
} from "./commit.ts";
import type { Leases } from "./leases.ts";
import type { Reporter } from "./reporter.ts";
import type { Writer } from "./writer.ts";

const maxErrorBytes = 1024;
/** With these statuses, the cluster objects to a transaction's content, and not to its token. */
const refusalStatuses = new Set([400, 403, 404, 409, 413, 422]);

/** Why a transaction of results has not been applied. A RefusedError is about a fan-in's head. */
type Obstacle = Failures | RefusedError | "not awaited";

/** The parts of a worker that the sender needs. */
export interface Context {
  spec: WorkSpec;
  writer: Writer;
  leases: Leases;
  reporter: Reporter;
  /** Reports whether the worker has stopped, and has retried its last results for long enough. */
  hasGivenUp(): boolean;
  /** Stops the worker with an error that no retry can fix. */
  fail(failures: Failures): void;
  /** Is called once for each job whose result needs no further request. */
  onEnded(ending: Ending): void;
}

export class ResultSender {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Sends one of the transactions of planTransactions. It returns when each job has ended, or waits
   * for space in the background.
   */
  async send(batch: Ending[]): Promise<void> {
    const obstacle = await this.#tryWrite(batch);
    if (!obstacle) {
      batch.forEach((ending) => {
        this.#context.onEnded(ending);
      });
    } else if (batch.length > 1 && !this.#isOutage(obstacle)) {
      await inParallel(quarter(batch), (part) => this.send(part));
    } else {
      await inParallel(batch, (ending) => this.#handle(ending, obstacle));
    }
  }

  /**
   * Sends acks with a reserve as their last step, and returns the reply. If that fails, the reserve
   * may be the cause, so the caller must `send` the acks alone. At most one ack can be applied.
   */
  async refill<T>(acks: Ending[], reserve: Step): Promise<Reply<TransactionReply<T>> | undefined> {
    const then = [...resultSteps(this.#context.spec, acks), reserve];
    // After an unknown outcome, only a retry of this request can fetch the jobs that it has reserved.
    const givesUp: Persistence["givesUp"] = (failure, failures) =>
      this.#context.hasGivenUp() ||
      (failure.status === 429 && failure.code !== "table_full" && !failures.mayBeApplied) ||
      this.#lacksSpace(failures);
    try {
      return await this.#write<T>({ then }, { givesUp });
    } catch (error) {
      if (error instanceof Failures) {
        return undefined;
      }
      throw error;
    }
  }

  async #tryWrite(batch: Ending[]): Promise<Obstacle | undefined> {
    const { spec, writer, leases } = this.#context;
    const first = batch[0] as Ending;
    // Waiting for space would stall all the worker's acks, so only a plain batch does that.
    const endsAtQuota = batch.some(hasCommit);
    const persistence: Persistence = {
      givesUp: (_, failures) =>
        this.#context.hasGivenUp() || (endsAtQuota && this.#lacksSpace(failures)),
    };
    try {
      const arrival = first.staged?.arrival;
      if (!arrival) {
        const then = resultSteps(spec, batch);
        const { json } = await this.#write<{ dead_blocked?: boolean }>({ then }, persistence);
        if (json.results.some((result) => result.dead_blocked)) {
          this.#context.reporter.report(
            `a job is retried instead of becoming a dead letter, because ` +
              `${JSON.stringify(deadStack(spec.stack))} is too long, or is not a stack`,
          );
        }
        return undefined;
      }
      const fanIn = await readFanIn(writer.cluster, arrival, writer.reporting(persistence));
      if (!fanIn) {
        return "not awaited";
      }
      const transaction = arrivalTransaction(spec, batch, fanIn);
      const { json } = await this.#write<{ duplicate?: boolean }>(transaction, persistence);
      // The put of the head follows the push of the pending job.
      if (json.succeeded && json.results.at(-2)?.duplicate) {
        this.#context.reporter.report(
          `${leases.describe(first.held)} has brought the last part, but the pending job ` +
            `${JSON.stringify(fanIn.unique)} of stack ${JSON.stringify(fanIn.stack)} was not ` +
            "added, because another job has that name",
        );
      }
      return undefined;
    } catch (error) {
      if (error instanceof Failures || error instanceof RefusedError) {
        return error;
      }
      throw error;
    }
  }

  async #write<T>(
    transaction: Transaction,
    persistence: Persistence,
  ): Promise<Reply<TransactionReply<T>>> {
    const { spec, writer } = this.#context;
    const request = transactionRequest(transaction);
    request.hasDefaultLimit = spec.hasDefaultLimit; // for the reserve of a refill
    await writer.cluster.checkSize(request.body, writer.reporting(persistence));
    return writer.send(request, persistence);
  }

  /** A single node may lack space too, so a majority of the endpoints must have refused. */
  #lacksSpace(failures: Failures): boolean {
    return failures.fullNodes > this.#context.writer.cluster.size / 2;
  }

  #isOutage(obstacle: Obstacle): boolean {
    return obstacle instanceof Failures && !obstacle.isFinal && !this.#lacksSpace(obstacle);
  }

  /** Handles the obstacle of a single result. */
  async #handle(ending: Ending, obstacle: Obstacle): Promise<void> {
    const job = this.#context.leases.describe(ending.held);
    const failure = obstacle instanceof Failures ? obstacle.cause : undefined;
    const { staged } = ending;
    if (staged?.arrival && (obstacle === "not awaited" || failure?.code === "no_such_key")) {
      const { arrival, ...rest } = staged;
      this.#context.reporter.report(
        `${job}: its part ${JSON.stringify(arrival.part)} for ${JSON.stringify(arrival.unique)} ` +
          `of stack ${JSON.stringify(arrival.stack)} is ignored, because no job waits for it: the ` +
          "part has arrived before or is misspelt, the wait has ended, or enqueueWhen was not " +
          "called first",
      );
      return this.send([{ ...ending, staged: rest }]);
    }
    if (obstacle === "not awaited") {
      return;
    }
    const lacksSpace =
      obstacle instanceof Failures && !obstacle.isFinal && !this.#isOutage(obstacle);
    const isRefused = !failure || (refusalStatuses.has(failure.status) && !hasLeaseEnded(failure));
    if (!hasCommit(ending) || !(lacksSpace || (isRefused && !this.#isOutage(obstacle)))) {
      return this.#end(ending, obstacle as Failures);
    }
    if (!hasSuccessors(ending)) {
      this.#context.reporter.report(`${job}: its run is not recorded: ${obstacle.message}`);
      return this.send([{ ...ending, staged: undefined, times: undefined }]);
    }
    if (lacksSpace) {
      void this.#awaitSpace(ending, obstacle);
      return;
    }
    // A retry would repeat the job's effect, and would be refused again.
    const isDead = !isNeverSkipped(this.#context.spec, ending.held);
    const next = isDead ? "becomes a dead letter" : "will be retried, while its group waits";
    const reason = `the job succeeded, but the cluster refused its follow-ups or its part: ${obstacle.message}`;
    this.#context.reporter.report(`${job} ${next}: ${reason}`);
    const error = cutText(reason, maxErrorBytes);
    return this.send([{ ...ending, outcome: "failed", error, isDead, staged: undefined }]);
  }

  /** Sends a result again and again, while its job keeps its lease and its place in the worker. */
  async #awaitSpace(ending: Ending, refusal: Failures): Promise<void> {
    const job = this.#context.leases.describe(ending.held);
    let obstacle: Obstacle | undefined = refusal;
    let backoffMs: number | undefined;
    while (obstacle instanceof Failures && !obstacle.isFinal) {
      if (this.#context.hasGivenUp()) {
        return this.#end(ending, obstacle);
      }
      this.#context.reporter.reportWait(
        `${job} has finished, and keeps its lease until there is space for its follow-ups or its ` +
          `part: ${obstacle.message}`,
      );
      backoffMs = await backOff(backoffMs);
      obstacle = await this.#tryWrite([ending]);
    }
    if (obstacle) {
      return this.#handle(ending, obstacle);
    }
    this.#context.onEnded(ending);
  }

  /** Ends a job whose result the cluster has not accepted. */
  async #end(ending: Ending, failures: Failures): Promise<void> {
    const { reporter, leases } = this.#context;
    const job = leases.describe(ending.held);
    if (!failures.isFinal) {
      reporter.report(
        `the result of ${job} is not confirmed, so it may run again: ${failures.message}`,
      );
    } else if (failures.cause.isAcknowledged) {
      await this.#endAcknowledged(ending, failures);
    } else if (!hasLeaseEnded(failures.cause)) {
      this.#context.fail(failures);
    } else if (ending.outcome !== "returned") {
      reporter.report(`the lease of ${job} had ended before its result, so it may run again`);
    }
    this.#context.onEnded(ending);
  }

  /** Handles a job that has acknowledged itself over HTTP. Its record needs no lease. */
  async #endAcknowledged(ending: Ending, failures: Failures): Promise<void> {
    const { reporter, leases, spec } = this.#context;
    const job = leases.describe(ending.held);
    if (ending.outcome === "failed") {
      reporter.report(`${job} failed after it had acknowledged itself, and is not retried`);
    }
    if (hasSuccessors(ending) && !failures.mayBeApplied) {
      reporter.report(
        `${job} was already acknowledged, so the worker has not written its follow-ups or its ` +
          "part; if the job acknowledges itself, they are lost: leave the ack to the worker",
      );
    }
    if (ending.outcome === "done" && ending.times) {
      const then = resultSteps(spec, [ending]).slice(-1);
      await this.#write({ then }, { givesUp: (_, { count }) => count > 3 }).catch(
        (error: unknown) => {
          reporter.report(`${job}: its run is not recorded: ${(error as Error).message}`);
        },
      );
    }
  }
}
