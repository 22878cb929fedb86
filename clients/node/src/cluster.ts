/** Retries a request, and fails over between the nodes of a cluster. */
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import type { SecureContext } from "node:tls";

import { now } from "./board.ts";
import { performance } from "./clock.ts";
import { type Attempt, Connections, type Response } from "./connection.ts";
import { classifyResponse, Failure, parseObject } from "./failure.ts";
import { loadTls, type Settings } from "./settings.ts";
import { Turns } from "./turns.ts";

/** A node has this long to commit a request. */
export const defaultTimeoutMs = 3_000;
const maxTimeoutMs = 60_000; // the most that a node accepts
const slowBodyBytes = 8 << 10; // on a slow link, a larger body may need a longer timeout
const minBackoffMs = 50;
const maxBackoffMs = 1_000;

/** A node accepts a request of minRequestBytes, plus requestGrowth times its largest value. */
const minRequestBytes = 64 << 10;
const requestGrowth = 6;

/** The name under which the cluster lists this process. */
export const workerName = `${hostname()}:${process.pid}`.replace(/[^!-~]/g, "?");

export interface Request {
  target: string;
  /** JSON. A request without a body is a read. */
  body?: string;
  /** A field that the JSON of a node's reply has. Without it, the reply is a raw value. */
  expects?: string;
  /** With an idempotency key, the attempts take effect once. */
  key?: string | undefined;
  /** How long the node may wait for a job. */
  waitMs?: number;
  timeoutMs?: number;
  /** The program has not chosen the max_deliveries of a reserve. */
  hasDefaultLimit?: boolean;
}

/** Decides for how long a request is retried. */
export interface Persistence {
  /** Ends the current attempt, and the retries. */
  signal?: AbortSignal | undefined;
  /** No attempt begins after this time of performance.now(). */
  deadline?: number;
  /** Limits the backoff between two attempts. */
  maxBackoffMs?: number;
  /** Is called after each failed attempt that could be retried. It may change the request. */
  givesUp?: (failure: Failure, failures: Failures) => boolean;
}

export interface Reply<T> extends Response {
  json: T;
  /** The time of now() at which the successful attempt began. */
  sentAt: number;
}

/** The failed attempts of a request, and the error with which the request ends. */
export class Failures extends Error {
  /** The failure that explains the request's end best. */
  override cause = new Failure("the call was cancelled", "not_applied", "retry", "cancelled");
  /** No retry can help. */
  isFinal = false;
  /** An attempt had an unknown outcome. */
  mayBeApplied = false;
  /** The number of attempts that were refused with no_space. */
  fullNodes = 0;
  count = 0;

  add(failure: Failure): void {
    // A node's reason, or a bad certificate, says more than another endpoint's silence.
    const rank = (f: Failure): number => Number(f.code !== undefined || f.remedy !== "retry");
    if (this.count === 0 || rank(failure) >= rank(this.cause)) {
      this.cause = failure;
    }
    this.count++;
    this.fullNodes += Number(failure.code === "no_space");
    // The refusal of a retry does not undo an earlier attempt. Only an applied error is final.
    this.mayBeApplied =
      failure.outcome === "unknown" || (this.mayBeApplied && failure.outcome !== "applied");
    this.message = this.cause.message;
    if (this.cause.code === undefined && this.cause.remedy === "retry") {
      this.message = `no node has replied (${this.message}). Check that the cluster runs, and check DRYSTONE_ENDPOINTS.`;
    }
  }
}

/** Returns the failures of a request whose first attempt has never had its turn. */
function busyFailures(): Failures {
  const failures = new Failures();
  const problem =
    "earlier calls have kept all connections of this client busy. Check that the cluster runs, " +
    "and use enqueueMany for many jobs.";
  failures.add(new Failure(problem, "not_applied", "none"));
  return failures;
}

/** Waits for about `backoffMs`, or until the signal aborts, and returns the next backoff. */
export async function backOff(backoffMs = minBackoffMs, signal?: AbortSignal): Promise<number> {
  await delay(backoffMs * (0.5 + Math.random() / 2), undefined, { signal }).catch(() => undefined);
  return Math.min(2 * backoffMs, maxBackoffMs);
}

/** Sends requests to the node that has replied last. Each thread has its own. */
export class Cluster {
  readonly #all: Connections[];
  readonly #turns: Turns;
  #current = 0;
  #maxValueBytes = 0; // as last read; 0 until then

  /** Makes up to `maxSockets` attempts at a time. An invalid TLS file is a TypeError. */
  constructor(settings: Settings, maxSockets: number) {
    const usesTls = settings.endpoints.some((endpoint) => endpoint.usesTls);
    const reload = usesTls ? followTlsFiles(settings) : () => loadTls(settings);
    this.#all = settings.endpoints.map(
      (e) => new Connections(e, settings.token, reload, maxSockets),
    );
    this.#turns = new Turns(maxSockets);
  }

  get size(): number {
    return this.#all.length;
  }

  /** Retries a request until it succeeds, or throws its Failures. */
  async send<T>(request: Request, persistence: Persistence): Promise<Reply<T>> {
    const { signal, deadline = Infinity, givesUp } = persistence;
    let failures: Failures | undefined;
    let position = this.#current;
    let timeoutMs = request.timeoutMs ?? defaultTimeoutMs;
    let backoffMs: number | undefined;
    let unusable = 0; // the number of consecutive endpoints that would fail again
    let timeouts = 0;
    while (!signal?.aborted) {
      if (!this.#turns.tryTake()) {
        const waitMs = Math.max(deadline - performance.now(), timeoutMs);
        if (!(await this.#turns.wait(waitMs, signal))) {
          throw failures ?? busyFailures();
        }
        position = failures ? position : this.#current; // the calls ahead may have failed over
      }
      const connections = this.#at(position);
      let failure: Failure;
      try {
        const reply = await this.#attempt<T>(connections, request, timeoutMs, signal);
        this.#current = position;
        return reply;
      } catch (error) {
        if (!(error instanceof Failure)) {
          throw error;
        }
        failure = error;
      } finally {
        this.#turns.release();
      }
      failures ??= new Failures();
      failures.add(failure);
      unusable = failure.remedy === "elsewhere" ? unusable + 1 : 0;
      failures.isFinal = failure.remedy === "none" || unusable === this.size;
      if (failures.isFinal || signal?.aborted) {
        break;
      }
      position = this.#leave(position);
      if (givesUp?.(failure, failures)) {
        break;
      }
      // One silent endpoint may hang. If all are silent, the link is probably slow.
      const isLarge = (request.body?.length ?? 0) > slowBodyBytes;
      timeouts += Number(failure.hasTimedOut && isLarge);
      if (failure.code === "body_timeout" || timeouts === this.size) {
        timeoutMs = Math.min(4 * timeoutMs, maxTimeoutMs);
        timeouts = 0;
      }
      if (unusable === 0) {
        const left = Math.max(0, deadline - performance.now());
        const limit = Math.min(2 * left, persistence.maxBackoffMs ?? Infinity);
        backoffMs = await backOff(Math.min(backoffMs ?? minBackoffMs, limit), signal);
      }
      if (performance.now() >= deadline) {
        break;
      }
    }
    throw failures ?? new Failures("the call was cancelled");
  }

  /**
   * Passes the text of a stream to `onText`, until the stream ends. If it fails or stays silent, the
   * next request begins at another endpoint, and the promise has the failure.
   */
  async stream(attempt: Omit<Attempt, "method" | "body">): Promise<Failure | undefined> {
    if (attempt.signal?.aborted) {
      return undefined;
    }
    const position = this.#current;
    const connections = this.#at(position);
    try {
      const { status, text } = await connections.send({
        ...attempt,
        method: "GET",
        body: undefined,
      });
      if (status !== 200) {
        throw classifyResponse(connections.endpoint, status, text, connections.wasNode);
      }
      return undefined;
    } catch (error) {
      if (!attempt.signal?.aborted) {
        this.#leave(position);
      }
      return error as Failure;
    }
  }

  /** Returns the cluster's largest value, and the largest request that follows from it. */
  async readLimits(
    persistence: Persistence,
  ): Promise<{ valueBytes: number; requestBytes: number }> {
    const request = { target: "/v1/settings", expects: "max_value_bytes" };
    const { json } = await this.send<{ max_value_bytes: number }>(request, persistence);
    this.#maxValueBytes = json.max_value_bytes;
    return { valueBytes: json.max_value_bytes, requestBytes: this.#maxRequestBytes() };
  }

  /**
   * Throws Failures if a body is too large for the cluster. A node would close the connection during
   * the upload, which could hide its refusal, and leave the outcome unknown.
   */
  async checkSize(body: string, persistence: Persistence): Promise<void> {
    const bytes = 3 * body.length > minRequestBytes ? Buffer.byteLength(body) : 0;
    if (bytes <= this.#maxRequestBytes()) {
      return;
    }
    const { valueBytes, requestBytes } = await this.readLimits(persistence);
    if (bytes > requestBytes) {
      const problem =
        `value_too_large: The request has ${bytes} bytes, and a value may have ${valueBytes}. ` +
        "Store the data elsewhere and enqueue a reference, or raise max-value-bytes.";
      const failure = new Failure(problem, "not_applied", "none", "value_too_large");
      failure.status = 413;
      const failures = new Failures();
      failures.add(failure);
      failures.isFinal = true;
      throw failures;
    }
  }

  #maxRequestBytes(): number {
    return minRequestBytes + requestGrowth * this.#maxValueBytes;
  }

  #at(position: number): Connections {
    return this.#all[position] as Connections;
  }

  /** Returns the position of the next endpoint, at which other requests then begin too. */
  #leave(position: number): number {
    // After an error, a load balancer should get the chance to choose another node.
    this.#at(position).closeIdle();
    const next = (position + 1) % this.size;
    if (this.#current === position) {
      this.#current = next;
    }
    return next;
  }

  async #attempt<T>(
    connections: Connections,
    request: Request,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Reply<T>> {
    const headers: Record<string, string> = { "Drystone-Timeout": `${Math.ceil(timeoutMs)}ms` };
    if (request.body !== undefined) {
      headers["Content-Type"] = "application/json";
      headers["Drystone-Worker"] = workerName;
    }
    if (request.key !== undefined) {
      // A node then refuses the request if a proxy has removed the key. It also refuses JSON without
      // a type, and no condition is in a header.
      headers["Idempotency-Key"] = request.key;
      headers["Content-Type"] = "application/json; action=Idempotency-Key";
      headers["Drystone-Requires"] = "Idempotency-Key";
    }
    if (request.hasDefaultLimit) {
      headers["Drystone-Default-Limit"] = "true"; // a job of an ordered group then gets no limit
    }
    const sentAt = now();
    const response = await connections.send({
      method: request.body === undefined ? "GET" : "POST",
      target: request.target,
      headers,
      body: request.body === undefined ? undefined : Buffer.from(request.body),
      // A healthy node replies within its wait and its timeout. A node that takes longer hangs.
      silenceMs: (request.waitMs ?? 0) + (timeoutMs * 4) / 3,
      signal,
    });
    const { status, text } = response;
    const json = status === 200 && request.expects ? parseObject(text) : {};
    if (status !== 200 || (request.expects && !(request.expects in json))) {
      const failure = classifyResponse(connections.endpoint, status, text, connections.wasNode);
      connections.wasNode ||= failure.code !== undefined;
      throw failure;
    }
    connections.wasNode = true;
    return { ...response, json: json as T, sentAt };
  }
}

const tlsReloadMs = 1_000;

/** Returns a function that follows renewed TLS files. While one is invalid, the old ones stay. */
function followTlsFiles(settings: Settings): () => SecureContext {
  let context = loadTls(settings);
  let loadedAt = performance.now();
  return () => {
    if (performance.now() - loadedAt > tlsReloadMs) {
      loadedAt = performance.now();
      try {
        context = loadTls(settings);
      } catch {
        // The file may be half written. The next connection tries again.
      }
    }
    return context;
  };
}

/** Returns the path of a route that names a stack or a key. */
export function pathOf(kind: "stacks" | "kv", name: string, rest = ""): string {
  if (name === "." || name === "..") {
    // A proxy may remove such a segment, even if it is escaped.
    return `/v1/${kind}/-${rest}${rest.includes("?") ? "&" : "?"}name=${name}`;
  }
  return `/v1/${kind}/${encodeURIComponent(name)}${rest}`;
}
