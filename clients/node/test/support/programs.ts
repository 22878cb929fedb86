/** Programs that block their event loop, get signals, or must exit: `programs.ts PROGRAM NAME`. */
import assert from "node:assert/strict";
import { readFileSync, writeSync } from "node:fs";
import { text } from "node:stream/consumers";
import { mock } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { Client, Queue } from "drystone";

const [program = "", name = ""] = process.argv.slice(2);
const client = new Client();
const queue = new Queue(client, name);
const leaseMs = 2_000;
const oneDelivery = { untilEmpty: true, maxDeliveries: 1 };

function print(line: string): void {
  writeSync(1, `${line}\n`);
}

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Blocks the event loop until the test ends the standard input. */
function blockUntilTold(): void {
  print("running");
  readFileSync(0);
}

async function waitUntilTold(): Promise<void> {
  print("running");
  await text(process.stdin);
}

function blockUntilThrown(check: () => void): never {
  print("running");
  for (;;) {
    block(10);
    check();
  }
}

/** The timer fires only if something else keeps the process alive, such as an idle thread. */
function reportIfKeptAlive(): void {
  setTimeout(print, 8_000, "still alive").unref();
}

const programs: Record<string, () => Promise<unknown>> = {
  async enqueue() {
    await queue.enqueue(1);
    reportIfKeptAlive();
  },

  async useEverything() {
    await queue.enqueue(1);
    await queue.work(() => delay(100), { untilEmpty: true, timeoutMs: 1e9, handleSignals: true });
    await queue.enqueue(2);
    const stop = new AbortController();
    const options = { signal: stop.signal, stopTimeoutMs: 1e9, killAfterMs: 1e9 };
    await queue.work(stop.abort.bind(stop), options);
    await client.withLock(`${name}.lock`, () => delay(100), { waitMs: 1e9, ttlMs: 1e9 });
    reportIfKeptAlive();
  },

  async useFakeTimers() {
    mock.timers.enable();
    mock.method(process, "hrtime", () => [0, 0]);
    await queue.enqueue(1);
    const handler = (): void => {
      block(600); // the background thread checks killAfterMs meanwhile
      print("ran");
    };
    await queue.work(handler, { untilEmpty: true, killAfterMs: 60_000 });
  },

  blockForLeases: () =>
    queue.work(
      (_, job) => {
        block(2.5 * leaseMs);
        job.checkLease();
      },
      { ...oneDelivery, leaseMs },
    ),

  blockInLock: () =>
    client.withLock(
      name,
      (lock) => {
        print("running");
        block(2.5 * leaseMs);
        lock.check();
        print("leaving");
      },
      { ttlMs: leaseMs },
    ),

  checkLockWhileBlocked: () =>
    client.withLock(name, (lock) => blockUntilThrown(lock.check.bind(lock))),

  checkLeaseWhileBlocked: () =>
    queue.work((_, job) => blockUntilThrown(job.checkLease.bind(job)), { ...oneDelivery, leaseMs }),

  checkTimeoutWhileBlocked: () =>
    queue.work((_, job) => blockUntilThrown(job.checkLease.bind(job)), {
      ...oneDelivery,
      timeoutMs: 50,
    }),

  blockBeyondTimeout: () =>
    queue.work(
      (value) => {
        if (value === "block") {
          blockUntilTold();
        }
        print(`ran ${String(value)}`);
      },
      { ...oneDelivery, timeoutMs: 50 },
    ),

  async backtrack() {
    await waitUntilTold();
    await queue.work(() => /^(a+)+$/.test(`${"a".repeat(100)}!`), { killAfterMs: 100, leaseMs });
  },

  /** The handler hangs with a free event loop, and blocks that only after its job has failed. */
  async blockWhenOverdue() {
    const overdue = Promise.withResolvers();
    const handler = async (): Promise<void> => {
      await overdue.promise;
      await delay(100);
      block(Infinity);
    };
    await queue.work(handler, { timeoutMs: 50, killAfterMs: 4_500, onError: overdue.resolve });
  },

  /** The first job is reserved alone, and the others together. */
  blockAfterQuickJobs: () =>
    queue.work(
      (value) => {
        block(value === "block" ? Infinity : 0);
      },
      { concurrency: 10, killAfterMs: 1e9 },
    ),

  ignoreSignals: () => queue.work(waitUntilTold),

  async handleSignals() {
    const signals = ["SIGTERM", "SIGINT"];
    const announce = (): void => {
      print("signalled");
    };
    const working = queue.work(waitUntilTold, { handleSignals: true });
    signals.forEach((signal) => process.on(signal, announce));
    await working;
    signals.forEach((signal) => process.off(signal, announce));
    while (signals.some((signal) => process.listenerCount(signal) > 0)) {
      await delay(10);
    }
  },

  /** The duplicate of a signal arrives at once, but the blocked loop handles it late. */
  doubleSignal: () =>
    queue.work(
      async () => {
        process.once("SIGTERM", () => {
          process.kill(process.pid, "SIGTERM");
          block(300);
        });
        process.kill(process.pid, "SIGTERM");
        await delay(600);
      },
      { handleSignals: true },
    ),

  /** The duplicate of a signal arrives after the worker has stopped. */
  async doubleSignalWhenIdle() {
    const working = queue.work(() => 0, { handleSignals: true });
    mock.timers.enable({ apis: ["setTimeout"] }); // so no time passes between the signals
    process.kill(process.pid, "SIGTERM");
    await working;
    process.kill(process.pid, "SIGTERM");
    mock.timers.reset();
    await delay(50);
  },

  fail: () =>
    queue.work((value) => {
      throw new Error(String(value));
    }, oneDelivery),

  async shareOneSignal() {
    const { signal } = new AbortController();
    const many = (call: () => Promise<unknown>): Promise<unknown> =>
      Promise.all(Array.from({ length: 30 }, call));
    await many(() => queue.enqueue(1, { signal }));
    await many(() => queue.work(() => 0, { signal, untilEmpty: true, handleSignals: true }));
    await many(() => client.withLock(`${name}.lock`, () => 0, { signal }));
  },
};

await (programs[program] ?? assert.fail(`there is no program ${program}`))();
