/** A proxy in front of a node, which records requests and injects faults. */
import { once } from "node:events";
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request,
  type ServerResponse,
} from "node:http";
import type { AddressInfo, Server } from "node:net";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import type { TestContext } from "node:test";

import type { Node } from "./node.ts";

/** One request that has reached the proxy. */
export class Exchange {
  /** The verbs of a transaction, such as "ack+reserve", or else the route, such as "watch". */
  readonly kind: string;
  readonly headers: IncomingHttpHeaders;
  readonly key: string | undefined;
  readonly #body: string;
  readonly #node: Node;
  readonly #incoming: IncomingMessage;
  readonly #outgoing: ServerResponse;

  constructor(node: Node, incoming: IncomingMessage, body: string, outgoing: ServerResponse) {
    this.#node = node;
    this.#incoming = incoming;
    this.#body = body;
    this.#outgoing = outgoing;
    this.headers = { ...incoming.headers, host: node.address };
    this.key = incoming.headers["idempotency-key"] as string | undefined;
    this.kind = /^(?:\/v1)?\/(\w*)/.exec(incoming.url ?? "")?.[1] ?? "";
    if (this.kind === "txn") {
      const { then } = JSON.parse(body) as { then: { do: string }[] };
      this.kind = [...new Set(then.map((step) => step.do))].join("+");
    }
  }

  /** The client still waits for the reply. */
  get isOpen(): boolean {
    return !this.#outgoing.closed;
  }

  /** Forwards the request, and streams the node's response to the client. */
  async pass(): Promise<void> {
    const left = new AbortController();
    this.#outgoing.on("close", () => {
      left.abort();
    });
    const response = await this.#send(left.signal);
    this.#outgoing.writeHead(response.statusCode ?? 0, response.headers).flushHeaders();
    await pipeline(response, this.#outgoing);
  }

  /** Forwards the request, even if the client has left, and returns the node's response. */
  async forward(): Promise<{ status: number; body: string }> {
    const response = await this.#send(undefined);
    return { status: response.statusCode ?? 0, body: await text(response) };
  }

  /** Lets the node apply the request, and closes the connection in place of the reply. */
  async loseReply(): Promise<void> {
    await this.forward();
    this.drop();
  }

  /** Removes the headers that are not on a proxy's list. */
  keepOnly(...names: string[]): this {
    const allowed = ["host", "content-length", ...names];
    for (const name of Object.keys(this.headers).filter((name) => !allowed.includes(name))) {
      Reflect.deleteProperty(this.headers, name);
    }
    return this;
  }

  reply(status: number, body = ""): void {
    this.#outgoing.writeHead(status).end(body);
  }

  /** Replies like a node that has not applied the request. */
  refuse(status: number, code: string): void {
    this.reply(status, JSON.stringify({ code, outcome: "not_applied", detail: "Injected." }));
  }

  drop(): void {
    this.#outgoing.destroy();
  }

  #send(signal: AbortSignal | undefined): Promise<IncomingMessage> {
    const { method, url = "" } = this.#incoming;
    const options = { method, headers: this.headers, signal };
    return new Promise((resolve, reject) => {
      request(`http://${this.#node.address}${url}`, options, resolve)
        .on("error", reject)
        .end(this.#body);
    });
  }
}

/** Handles a request in place of `pass`. If it does not reply, the client waits. */
export type Fault = (exchange: Exchange) => unknown;

export const outage: Fault = (exchange) => {
  exchange.refuse(503, "no_leader");
};

export class FaultProxy {
  address = "";
  readonly exchanges: Exchange[] = [];
  /** Handles all requests for which no `once` is waiting. */
  fault: Fault | undefined;
  readonly #planned: { kind: string; fault: Fault }[] = [];

  /** Applies a fault to the next request of a kind. It resolves when the fault has returned. */
  once(kind: string, fault: Fault): Promise<Exchange> {
    return new Promise((resolve) => {
      const run: Fault = async (exchange) => {
        await fault(exchange);
        resolve(exchange);
      };
      this.#planned.push({ kind, fault: run });
    });
  }

  seen(kind: string): Exchange[] {
    return this.exchanges.filter((exchange) => exchange.kind === kind);
  }

  async handle(exchange: Exchange): Promise<void> {
    this.exchanges.push(exchange);
    const index = this.#planned.findIndex(({ kind }) => kind === exchange.kind);
    const fault = index < 0 ? this.fault : this.#planned.splice(index, 1)[0]?.fault;
    await (fault ? fault(exchange) : exchange.pass());
  }
}

/** Listens on a free port until the test ends, and returns the host:port. */
export async function listen(t: TestContext, server: Server): Promise<string> {
  server.on("connection", (socket) => socket.unref());
  await once(server.listen({ host: "127.0.0.1", port: 0, backlog: 4096 }), "listening");
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function startProxy(t: TestContext, node: Node): Promise<FaultProxy> {
  const proxy = new FaultProxy();
  const server = createServer({ keepAliveTimeout: 0 }, (incoming, outgoing) => {
    text(incoming)
      .then((body) => proxy.handle(new Exchange(node, incoming, body, outgoing)))
      .catch(() => outgoing.destroy()); // one side has closed its connection
  });
  proxy.address = await listen(t, server);
  return proxy;
}
