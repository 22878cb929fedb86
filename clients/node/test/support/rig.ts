/** The parts that most tests share. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { Client, type ClientOptions, type Handler, Queue, type WorkOptions } from "drystone";

import type { Node } from "./node.ts";
import { type FaultProxy, startProxy } from "./proxy.ts";

/** The options of a suite. Its tests mostly wait, so several run at once. */
export const concurrently = { concurrency: 5, timeout: 300_000 };

export async function until(what: string, holds: () => unknown): Promise<void> {
  const deadline = performance.now() + 90_000;
  while (!(await holds())) {
    assert.ok(performance.now() < deadline, `timed out waiting until ${what}`);
    await delay(10);
  }
}

/** Resolves with the reason of a signal when that has aborted. */
export async function aborted(signal: AbortSignal): Promise<Error> {
  if (!signal.aborted) {
    await once(signal, "abort");
  }
  return signal.reason as Error;
}

/** Returns the error with which a promise rejects, which must be of the class. */
export async function rejection<E>(
  promise: Promise<unknown>,
  kind: new (...parameters: never[]) => E,
): Promise<E> {
  const error = await promise.then(
    () => assert.fail(`the call has succeeded, want a ${kind.name}`),
    (thrown: unknown) => thrown,
  );
  assert.ok(error instanceof kind, `got ${String(error)}, want a ${kind.name}`);
  return error;
}

/** Returns the errors other than the reports of retries, which a busy machine can cause too. */
export function withoutRetries(errors: Error[]): Error[] {
  return errors.filter(({ message }) => !/keeps (retrying|renewing)|goes on/.test(message));
}

export interface Rig {
  proxy: FaultProxy;
  client: Client;
  /** A name for a queue or a lock that no other test has. */
  name: string;
  queue: Queue;
  /** The errors that onError has received. */
  errors: Error[];
  /** Stops the workers of `work`. */
  stop: () => void;
  work: (handler: Handler<unknown>, options?: WorkOptions) => Promise<void>;
  /** Works until the queue is empty, without a backoff. */
  drain: (handler: Handler<unknown>, options?: WorkOptions) => Promise<void>;
}

/** Returns a client and a queue that reach the node through a proxy of their own. */
export async function setUp(t: TestContext, node: Node, options: ClientOptions = {}): Promise<Rig> {
  const proxy = await startProxy(t, node);
  const errors: Error[] = [];
  const onError = (error: Error): number => errors.push(error);
  const client = new Client({ endpoints: proxy.address, onError, ...options });
  const name = randomUUID();
  const queue = new Queue(client, name);
  const stopping = new AbortController();
  const stop = (): void => {
    stopping.abort();
  };
  t.after(stop);
  const work: Rig["work"] = (handler, own) =>
    queue.work(handler, { signal: stopping.signal, ...own });
  const drain: Rig["work"] = (handler, own) =>
    work(handler, { untilEmpty: true, backoffMs: 0, ...own });
  return { proxy, client, name, queue, errors, stop, work, drain };
}

/** One of the programs of programs.ts, in a process of its own. */
export class Program {
  stdout = "";
  stderr = "";
  /** Resolves with the exit status, or with the signal that has ended the process. */
  readonly ended: Promise<number | string>;
  readonly child;

  constructor(t: TestContext, program: string, name: string, env: Record<string, string>) {
    const file = `${import.meta.dirname}/programs.ts`;
    this.child = spawn(process.execPath, [file, program, name], {
      env: { ...process.env, ...env },
    });
    this.child.stdout.setEncoding("utf8").on("data", (text: string) => (this.stdout += text));
    this.child.stderr.setEncoding("utf8").on("data", (text: string) => (this.stderr += text));
    this.ended = once(this.child, "close").then(([code, signal]) => (code ?? signal) as string);
    t.after(() => this.child.kill("SIGKILL"));
  }

  /** Waits until the program has printed a line. */
  async prints(line: string): Promise<void> {
    await until(`the program prints ${line}`, () => {
      const isPrinted = this.stdout.split("\n").includes(line);
      assert.ok(isPrinted || !this.child.stdout.closed, this.stdout + this.stderr);
      return isPrinted;
    });
  }

  /** Ends the program's standard input, for which it may be waiting. */
  proceed(): void {
    this.child.stdin.end();
  }

  async endsWith(status: number | string): Promise<void> {
    assert.equal(await this.ended, status, this.stdout + this.stderr);
  }
}
