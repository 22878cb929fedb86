import { checkFunction, checkOptions } from "./arguments.ts";
import { Cluster } from "./cluster.ts";
import { describeThrown } from "./errors.ts";
import type { Job } from "./job.ts";
import { type Lock, type LockOptions, runLocked } from "./lock.ts";
import { formatLogEntry } from "./messages.ts";
import { type ConnectionOptions, readSettings } from "./settings.ts";
import { BackgroundThread } from "./thread.ts";
import type { Wrap } from "./work.ts";

/** Further concurrent calls of a program wait for a connection. */
const maxSockets = 256;

/**
 * Receives an error that a worker or a lock outlasts, such as an outage or a lost lease. For a failed
 * delivery, it also gets the job, and `error.cause` is the value that the handler has thrown.
 */
export type ErrorListener = (error: Error, job: Job | undefined) => unknown;

export interface ClientOptions extends ConnectionOptions {
  /** Runs around each delivery of this client's workers. */
  wrap?: Wrap | undefined;
  /** By default, errors are printed with `console.error`. */
  onError?: ErrorListener | undefined;
}

/** @internal What the queues and locks of a client share. */
export interface Shared {
  cluster: Cluster;
  thread: BackgroundThread;
  wrap: Wrap | undefined;
  /** Passes an error to a listener, or else to the client's. It never throws. */
  report(listener: ErrorListener | undefined, error: Error, job?: Job): void;
}

/** This keeps the token out of all that a log or an error tracker prints of a client. */
const sharedOf = new WeakMap<Client, Shared>();

/** @internal */
export function getShared(client: Client): Shared {
  const shared = sharedOf.get(client);
  if (!shared) {
    throw new TypeError("the first argument of Queue must be a drystone Client");
  }
  return shared;
}

/**
 * A connection to a cluster, with retries and failover. Create one, and share it. It connects when
 * it is first used, and needs no closing: an idle client keeps no process alive.
 */
export class Client {
  /** @throws TypeError if an option, a variable or a TLS file is invalid. */
  constructor(options: ClientOptions = {}) {
    checkClientOptions(options);
    const { wrap, onError = printError } = options;
    const settings = readSettings(options);
    sharedOf.set(this, {
      cluster: new Cluster(settings, maxSockets),
      thread: new BackgroundThread(settings),
      wrap,
      report: (listener, error, job) => void notify(listener ?? onError, error, job),
    });
  }

  /**
   * Waits for the lock `name`, calls `action`, releases the lock, and returns the action's result.
   * The lock excludes those of Go and of `drystone lock`. It is renewed in the background, also while
   * the event loop is blocked. A waiter outlasts outages. Waiters are served in no particular order,
   * and the lock is not reentrant.
   *
   * @throws RefusedError if the action was not called: with the code "locked" after `waitMs`,
   * "cancelled" after `signal`, or the cluster's code.
   * @throws LeaseLostError if the action has returned, but the lock was lost before that.
   */
  withLock<T>(
    name: string,
    action: (lock: Lock) => T,
    options: LockOptions = {},
  ): Promise<Awaited<T>> {
    return runLocked(getShared(this), name, action, options);
  }
}

function checkClientOptions(options: ClientOptions): void {
  try {
    checkOptions(options, ["endpoints", "token", "ca", "clientCert", "wrap", "onError"]);
    checkFunction("wrap", options.wrap ?? printError);
    checkFunction("onError", options.onError ?? printError);
  } catch (error) {
    throw new TypeError((error as Error).message);
  }
}

async function notify(listener: ErrorListener, error: Error, job: Job | undefined): Promise<void> {
  try {
    await listener(error, job);
  } catch (thrown) {
    printError(new Error(`onError has thrown ${describeThrown(thrown)} at: ${error.message}`));
  }
}

function printError(error: Error): void {
  console.error("%s", formatLogEntry(error.message + describeFrames(error.cause)));
}

/** Returns the lines of a thrown error's stack trace, each after a newline. */
function describeFrames(thrown: unknown): string {
  try {
    return ((thrown as Error).stack?.match(/\n +at .*/g) ?? []).join("");
  } catch {
    return ""; // it is not an error
  }
}
