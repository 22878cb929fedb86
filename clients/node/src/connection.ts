/** Sends one attempt at a request over HTTP/1.1, and keeps the connections of an endpoint. */
import { Agent, type IncomingMessage, request, type RequestOptions } from "node:http";
import { connect, isIP } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls, type SecureContext } from "node:tls";

import { clearImmediate, clearTimeout, setImmediate, setTimeout } from "./clock.ts";
import { classifyResponse, classifySocketError, Failure } from "./failure.ts";
import type { Endpoint } from "./settings.ts";

const maxIdleMs = 50_000; // many proxies and firewalls drop a connection after a minute
const connectMs = 4_000;
const maxResponseBytes = 256 << 20; // a node sends at most 16 MiB of values, in escaped JSON

/** One request to one endpoint. */
export interface Attempt {
  method: string;
  /** The path and the query, without the endpoint's prefix. */
  target: string;
  headers: Record<string, string>;
  body: Buffer | undefined;
  /** How long the endpoint may make no progress. */
  silenceMs: number;
  signal: AbortSignal | undefined;
  /** Receives the text of a response with status 200 as it arrives, in place of `Response.text`. */
  onText?: (text: string) => void;
}

export interface Response {
  status: number;
  headers: IncomingMessage["headers"];
  text: string;
  /** The time from the response's head to its end. */
  transferMs: number;
}

type OnConnected = (error: Error | null, socket: Duplex) => void;

/** The connections to one endpoint. Idle ones keep no process alive. */
export class Connections extends Agent {
  readonly endpoint: Endpoint;
  /** A node has replied at this endpoint. */
  wasNode = false;
  readonly #token: string;
  readonly #loadTls: () => SecureContext;

  constructor(endpoint: Endpoint, token: string, loadTls: () => SecureContext, maxSockets: number) {
    super({ keepAlive: true, timeout: maxIdleMs, maxSockets });
    this.endpoint = endpoint;
    this.#token = token;
    this.#loadTls = loadTls;
  }

  /** Returns the response to an attempt, or throws a Failure. */
  send(attempt: Attempt): Promise<Response> {
    return exchange(this.endpoint, attempt, { agent: this }, this.#token);
  }

  /** Closes the idle connections, which may all lead to a node that has failed. */
  closeIdle(): void {
    for (const socket of Object.values(this.freeSockets).flat()) {
      socket?.destroy();
    }
  }

  /** Gives a request its socket only after the handshake, so an earlier error has sent nothing. */
  override createConnection(_: unknown, onConnected?: OnConnected): undefined {
    this.#connect().then(
      (socket) => onConnected?.(null, socket),
      (error: unknown) => onConnected?.(error as Error, undefined as never),
    );
  }

  async #connect(): Promise<Duplex> {
    const { host, port, usesTls } = this.endpoint;
    if (this.#token && !usesTls && !isLoopback(host)) {
      await this.#checkPlainPort();
    }
    const socket = usesTls
      ? connectTls({
          host,
          port,
          servername: isIP(host) ? undefined : host,
          secureContext: this.#loadTls(),
          rejectUnauthorized: true, // whatever NODE_TLS_REJECT_UNAUTHORIZED says
        })
      : connect({ host, port });
    return new Promise((resolve, reject) => {
      const timer = startDeadline(connectMs, () => socket.destroy(timeoutError("no connection")));
      socket.unref(); // the request has a timer of its own, and may give up sooner
      timer.unref();
      socket.once("error", reject);
      socket.once("close", () => {
        timer.stop();
      });
      socket.once(usesTls ? "secureConnect" : "connect", () => {
        timer.stop();
        socket.setNoDelay(true);
        resolve(socket);
      });
    });
  }

  /**
   * Throws unless the token may be sent. If DRYSTONE_CA was forgotten, the port may require TLS, and
   * must not get the token unencrypted. Each new connection needs the check, because a node may
   * restart with TLS.
   */
  async #checkPlainPort(): Promise<void> {
    const probe = { method: "GET", target: "/livez", headers: {}, body: undefined };
    const attempt = { ...probe, silenceMs: connectMs, signal: undefined };
    const { status, headers, text } = await exchange(this.endpoint, attempt, { agent: false }, "");
    // A proxy may hide that route, or require a login for it. A port that requires TLS responds with
    // 400 or a redirect, and a proxy's 502 reveals nothing about the node.
    const isRedirected = headers.location?.startsWith("https:") ?? false;
    if (status < 400 ? isRedirected : ![401, 403, 404].includes(status)) {
      throw classifyResponse(this.endpoint, status, text, this.wasNode);
    }
  }
}

function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || (isIP(host) === 4 && host.startsWith("127."));
}

function timeoutError(problem: string): Error {
  return Object.assign(new Error(`${problem} in time`), { code: "ETIMEDOUT" });
}

interface Deadline {
  postpone(): void;
  stop(): void;
  unref(): void;
}

/**
 * Calls `onExpiry` after `ms` without a call of `postpone`. After the event loop was blocked, timers
 * fire before the sockets are read. So the deadline gives the loop one more turn.
 */
function startDeadline(ms: number, onExpiry: () => void): Deadline {
  let lastTurn: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    lastTurn = setImmediate(onExpiry);
  }, ms);
  return {
    postpone() {
      clearImmediate(lastTurn);
      timer.refresh();
    },
    stop() {
      clearImmediate(lastTurn);
      clearTimeout(timer);
    },
    unref: () => timer.unref(),
  };
}

function exchange(
  endpoint: Endpoint,
  attempt: Attempt,
  { agent }: Pick<RequestOptions, "agent">,
  token: string,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const { method, body, signal } = attempt;
    if (signal?.aborted) {
      reject(classifySocketError(endpoint, new Error("the call was cancelled"), false));
      return;
    }
    const { host, port } = endpoint;
    const headers = { Host: endpoint.authority, ...attempt.headers };
    const path = endpoint.prefix + attempt.target;
    const outgoing = request({ agent, host, port, method, path, headers });
    if (token) {
      outgoing.setHeader("Authorization", `Bearer ${token}`); // NODE_DEBUG prints the options
    }
    let mayHaveArrived = false;
    const finish = (): void => {
      deadline.stop();
      signal?.removeEventListener("abort", cancel);
    };
    const fail = (error: Error): void => {
      finish();
      outgoing.destroy();
      if (error instanceof Failure) {
        reject(new Failure(error.message, "not_applied", error.remedy, error.code)); // of the check
      } else {
        reject(classifySocketError(endpoint, error, mayHaveArrived));
      }
    };
    const cancel = (): void => {
      fail(new Error("the call was cancelled"));
    };
    const deadline = startDeadline(attempt.silenceMs, () => {
      fail(timeoutError("no response"));
    });
    signal?.addEventListener("abort", cancel);
    outgoing.on("error", fail);
    outgoing.on("socket", () => {
      mayHaveArrived = true;
      deadline.postpone();
    });
    outgoing.on("response", (incoming) => {
      const began = performance.now();
      const status = incoming.statusCode ?? 0;
      const onText = status === 200 ? attempt.onText : undefined;
      let text = "";
      deadline.postpone();
      incoming.setEncoding("utf8");
      incoming.on("error", fail);
      incoming.on("data", (chunk: string) => {
        deadline.postpone();
        if (onText) {
          onText(chunk);
        } else if (text.length < maxResponseBytes) {
          text += chunk;
        } else {
          fail(new Error("the response has no end"));
        }
      });
      incoming.on("end", () => {
        finish();
        resolve({ status, headers: incoming.headers, text, transferMs: performance.now() - began });
      });
    });
    outgoing.end(body);
  });
}
