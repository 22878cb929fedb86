/** One delivery of a job, and what its handler stages for the ack. */
import { invalid, LeaseLostError, RefusedError } from "./errors.ts";
import { stringifyExactly } from "./json.ts";
import { describeJob, type Staged } from "./messages.ts";

const maxResultBytes = 64 << 10;

/** The fields with which a test of a handler can construct a job. */
export interface JobFields {
  id: number;
  stack: string;
  unique?: string | undefined;
  deliveries?: number | undefined;
  lease?: number | undefined;
  value?: string | undefined;
  ordered?: boolean | undefined;
}

/** The errors of staging. A retry would repeat the job's effect, and get the same error. */
const stagingErrors = new WeakSet<object>();

export function isStagingError(error: unknown): boolean {
  return error instanceof RefusedError && stagingErrors.has(error);
}

/** One delivery of a job. A test of a handler may construct one, whose lease never ends. */
export class Job {
  /** The job's ID, which is the same in each delivery. */
  readonly id: number;
  /** The name of the job's queue. */
  readonly stack: string;
  /** The unique name with which the job was enqueued. */
  readonly unique: string | undefined;
  /** How often the job has been delivered, including this time. */
  readonly deliveries: number;
  /** The lease's ID. Later leases have higher IDs, so it can serve as a fencing token. */
  readonly lease: number;
  /** The job's stored text, from which a `wrap` can read a trace ID. */
  readonly value: string;
  /** The job has a `groupConcurrency` of 1. This is always false below cluster version 17. */
  readonly ordered: boolean;

  /** @internal Staging replaces this object, and never changes it. */
  staged: Staged | undefined;
  /** @internal The handler has ended. */
  isSealed = false;
  /** @internal The job has a name, and its worker keeps a history. */
  isRecorded = true;
  /** @internal The error that was thrown in place of a call of the handler. */
  decodeError: Error | undefined;
  /** @internal Reports whether the lease is certain to last. */
  isHeld: () => boolean = () => true;

  /** @internal Aborts the signal after `timeoutMs`, for which a blocked loop runs no timer. */
  checkTimeout: (() => void) | undefined;

  #controller: AbortController | undefined;

  constructor(fields: JobFields) {
    this.id = fields.id;
    this.stack = fields.stack;
    this.unique = fields.unique;
    this.deliveries = fields.deliveries ?? 1;
    this.lease = fields.lease ?? 0;
    this.value = fields.value ?? "";
    this.ordered = fields.ordered ?? false;
  }

  /**
   * Aborts when the handler must stop: with a LeaseLostError before the lease can expire, with a
   * TimeoutError after `timeoutMs`, and with an AbortError after `stopTimeoutMs`.
   */
  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  /**
   * Throws the reason of `signal` if that has aborted, or a LeaseLostError if the lease may have
   * ended. It sends no request. Call it between the steps of a handler that blocks the event loop,
   * where `signal` cannot change.
   */
  checkLease(): void {
    this.checkTimeout?.();
    this.#controller?.signal.throwIfAborted();
    if (!this.isHeld()) {
      throw new LeaseLostError(`the lease of ${this.toString()} has ended, or was not renewed`);
    }
  }

  /**
   * Stores a value of up to 64 KiB of JSON with the job's ack, for `Queue.result` and
   * `Queue.history`. It needs a job with a unique name, and a worker with `historyMs`. At the quota,
   * a job without follow-ups or a part drops its result, which is reported.
   *
   * @throws RefusedError, which makes the job a dead letter unless the handler catches it. An
   * ordered job without a limit of deliveries is retried instead.
   */
  setResult(value: unknown): void {
    this.stage((staged) => {
      if (!this.isRecorded) {
        const lacking = this.unique ? "a worker with historyMs" : "a job with a unique name";
        throw invalid(`a result needs ${lacking}`);
      }
      const result = stringifyExactly(value, "the result");
      const bytes = Buffer.byteLength(result);
      if (bytes > maxResultBytes) {
        throw invalid(
          `the result has ${bytes} bytes, more than ${maxResultBytes}: store a reference instead`,
        );
      }
      return { ...staged, result };
    });
  }

  /** Names the job for a log, by its ID, its queue and its unique name. */
  toString(): string {
    return describeJob(this.stack, this.id, this.unique);
  }

  /** @internal Replaces what is staged with the result of `edit`. */
  stage(edit: (staged: Staged) => Staged): void {
    try {
      if (this.isSealed) {
        throw invalid(`the handler of ${this.toString()} has already ended: await all its work`);
      }
      this.staged = edit(this.staged ?? { pushes: [] });
    } catch (error) {
      if (error instanceof RefusedError) {
        stagingErrors.add(error);
      }
      throw error;
    }
  }

  /** @internal */
  abort(reason: Error): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }
}
