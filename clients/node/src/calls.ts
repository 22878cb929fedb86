/** Sends the requests of a program's own calls, and turns their failures into its errors. */
import { performance } from "./clock.ts";
import { type Cluster, Failures, type Persistence, type Reply, type Request } from "./cluster.ts";
import { RefusedError, UnknownOutcomeError } from "./errors.ts";
import type { CallOptions } from "./options.ts";
import { sendInSlot } from "./slots.ts";
import { type Transaction, type TransactionReply, transactionRequest } from "./transaction.ts";

const defaultRetryForMs = 30_000;

/** One call of the public API, which may send several requests. */
export class Call {
  readonly cluster: Cluster;
  readonly #options: CallOptions;
  readonly #refused: string;

  /** `refused` begins the message of a RefusedError, such as "the job was not enqueued". */
  constructor(cluster: Cluster, options: CallOptions, refused: string) {
    this.cluster = cluster;
    this.#options = options;
    this.#refused = refused;
  }

  /** Runs reads with the call's limits, and throws a RefusedError if they fail. */
  async read<T>(send: (persistence: Persistence) => Promise<T>): Promise<T> {
    try {
      return await send(this.#persistence());
    } catch (error) {
      throw error instanceof Failures ? this.#refusal(error) : error;
    }
  }

  /**
   * Sends a transaction once, or throws a RefusedError or an UnknownOutcomeError. `unknown` is
   * the start of the latter's message. Without `key`, the request gets a key of its own.
   */
  async write<Result>(
    transaction: Transaction,
    unknown: string,
    key?: string,
  ): Promise<TransactionReply<Result>> {
    const request = transactionRequest(transaction);
    const persistence = this.#persistence();
    await this.read(() => this.cluster.checkSize(request.body, persistence));
    try {
      return (await this.#send<TransactionReply<Result>>(request, persistence, key)).json;
    } catch (error) {
      if (!(error instanceof Failures)) {
        throw error;
      }
      if (error.mayBeApplied) {
        throw new UnknownOutcomeError(`${unknown}: ${error.message}`, request.key ?? "");
      }
      throw this.#refusal(error);
    }
  }

  #send<T>(request: Request, persistence: Persistence, key: string | undefined): Promise<Reply<T>> {
    if (key === undefined) {
      return sendInSlot(this.cluster, request, persistence);
    }
    request.key = key;
    return this.cluster.send(request, persistence);
  }

  #persistence(): Persistence {
    return {
      signal: this.#options.signal,
      deadline: performance.now() + (this.#options.retryForMs ?? defaultRetryForMs),
      givesUp: (_, failures) => failures.fullNodes >= this.cluster.size,
    };
  }

  #refusal(failures: Failures): RefusedError {
    if (this.#options.signal?.aborted && !failures.isFinal) {
      return new RefusedError(`${this.#refused}: the call was cancelled`, "cancelled");
    }
    return new RefusedError(`${this.#refused}: ${failures.message}`, failures.cause.code);
  }
}

/** Returns the reply to a read, or undefined if the node's error has the code `missing`. */
export async function readIfExists<T>(
  cluster: Cluster,
  request: Request,
  missing: string,
  persistence: Persistence,
): Promise<Reply<T> | undefined> {
  try {
    return await cluster.send<T>(request, persistence);
  } catch (error) {
    if (error instanceof Failures && error.cause.code === missing) {
      return undefined;
    }
    throw error;
  }
}
