/** Sends the writes of a worker, once each and through outages. */
import {
  type Cluster,
  type Failures,
  type Persistence,
  type Reply,
  type Request,
} from "../cluster.ts";
import { sendInSlot } from "../slots.ts";
import type { Reporter } from "./reporter.ts";

export class Writer {
  readonly cluster: Cluster;
  readonly #reporter: Reporter;

  constructor(cluster: Cluster, reporter: Reporter) {
    this.cluster = cluster;
    this.#reporter = reporter;
  }

  /** Returns a persistence that also reports the retries. */
  reporting(persistence: Persistence): Persistence {
    return {
      ...persistence,
      givesUp: (failure, failures: Failures) => {
        if (persistence.givesUp?.(failure, failures)) {
          return true;
        }
        this.#reporter.reportRetry(`the worker keeps retrying: ${failures.message}`);
        return false;
      },
    };
  }

  /**
   * Sends a write under an idempotency key, so that a lost reply costs no delivery. If the cluster's
   * table of keys is full, the write goes without one, because the queue must be able to drain.
   */
  send<T>(request: Request, persistence: Persistence): Promise<Reply<T>> {
    const givesUp: Persistence["givesUp"] = (failure, failures) => {
      if (failure.code === "table_full") {
        request.key = undefined;
      }
      return persistence.givesUp?.(failure, failures) ?? false;
    };
    return sendInSlot(this.cluster, request, this.reporting({ ...persistence, givesUp }));
  }
}
