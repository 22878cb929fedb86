import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { suite, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { GiveUp, Job, LeaseLostError, Queue, RefusedError, RetryAfter, type Wrap } from "drystone";

import { empty, startNode } from "./support/node.ts";
import { aborted, concurrently, rejection, setUp, until, withoutRetries } from "./support/rig.ts";

const node = await startNode();

function raise(thrown: unknown): never {
  throw thrown;
}

async function throwAtAbort(_: unknown, job: Job): Promise<never> {
  throw await aborted(job.signal);
}

suite("a worker", concurrently, () => {
  test("runs jobs oldest first, in a queue of any name", async (t) => {
    const { client } = await setUp(t, node);
    for (const name of ["..", "a/b c?%é#"]) {
      const queue = new Queue(client, name);
      await queue.enqueueMany([1, 2]);
      await queue.enqueue(3, { delayMs: 100, unique: "last" });
      const seen: unknown[] = [];
      const options = { untilEmpty: true };
      await queue.work((value, job) => seen.push([value, job.stack, job.unique]), options);
      assert.deepEqual(seen, [
        [1, name, undefined],
        [2, name, undefined],
        [3, name, "last"],
      ]);
    }
  });

  for (const [bound, limit, most] of [
    ["its concurrency", {}, 5],
    ["the queue's limit", { concurrency: 2 }, 2],
  ] as const) {
    test(`reaches ${bound}, and does not pass it`, async (t) => {
      const { queue, drain } = await setUp(t, node);
      await queue.enqueueMany(Array.from({ length: 40 }, () => 0));
      await queue.setLimit(limit);
      let running = 0;
      let peak = 0;
      const handler = async (): Promise<void> => {
        running++;
        peak = Math.max(peak, running);
        await until("the bound is reached", () => peak >= most);
        await delay(2);
        running--;
      };
      await drain(handler, { concurrency: 5 });
      assert.equal(peak, most);
    });
  }

  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const failures: [unknown, RegExp][] = [
    [new Error("outer", { cause: new TypeError("inner") }), /^Error: outer: TypeError: inner$/],
    [new Error("é".repeat(1 << 20)), /^Error: é{508}$/],
    ["\ud800", /^\ufffd$/],
    ["", /empty string/],
    [undefined, /^undefined$/],
    [null, /^null$/],
    [7n, /^7n$/],
    [Symbol("s"), /^Symbol\(s\)$/],
    [Object.create(null), /null prototype/],
    [revoked.proxy, /cannot be printed/],
  ];
  for (const [how, fail] of [
    ["throws", raise],
    ["rejects with", (thrown: unknown) => delay(1).then(() => raise(thrown))],
  ] as const) {
    test(`fails only the job whose handler ${how} any value`, async (t) => {
      const { queue, name, drain, errors } = await setUp(t, node);
      await queue.enqueueMany(failures.keys());
      await drain((index) => fail(failures[index as number]?.[0]), { maxDeliveries: 1 });
      const dead = await node.dead(name);
      for (const [index, [thrown, stored]] of failures.entries()) {
        assert.match(dead[index]?.error ?? "", stored);
        assert.ok(errors.some((error) => Object.is(error.cause, thrown)));
      }
    });
  }

  test("retries a job until maxDeliveries, unless it gives up", async (t) => {
    const { queue, name, drain } = await setUp(t, node);
    await queue.enqueueMany(["give up", "fail"]);
    const reports: string[] = [];
    await drain((value) => raise(value === "fail" ? new Error("no") : new GiveUp("why")), {
      maxDeliveries: 3,
      onError: (error, job) => job && reports.push(/\(.*\)/.exec(error.message)?.[0] ?? ""),
    });
    const dead = (await node.dead(name)).map(({ deliveries, error }) => [deliveries, error]);
    assert.deepEqual(dead, [
      [1, "GiveUp: why"],
      [3, "Error: no"],
    ]);
    assert.deepEqual(reports.slice(-2), [
      "(delivery 2; it will be retried)",
      "(delivery 3; it becomes a dead letter)",
    ]);
  });

  test("lets RetryAfter replace the backoff", async (t) => {
    const { queue, name, work, stop } = await setUp(t, node);
    await queue.enqueue(0);
    const handler = (_: unknown, job: Job): never => {
      if (job.deliveries === 2) {
        stop();
      }
      throw new RetryAfter(job.deliveries === 1 ? -1 : Infinity);
    };
    await work(handler, { backoffMs: 1e9 });
    type Delayed = { delayed: { due_in_ms: number }[] };
    const reply = await node.call<Delayed>("GET", `stacks/${name}/delayed`);
    assert.ok(Number(reply?.delayed[0]?.due_in_ms) > 3e11);
  });

  test("outlasts an onError that throws", async (t) => {
    const printed = t.mock.method(console, "error", () => undefined);
    const { queue, name, drain } = await setUp(t, node, { onError: () => raise("in onError") });
    await queue.enqueue(0);
    await drain((_, job) => job.deliveries > 1 || raise("once"));
    assert.match(String(printed.mock.calls[0]?.arguments), /in onError.*once/);
    assert.deepEqual(await node.dead(name), []);
  });

  test("aborts a job after timeoutMs", async (t) => {
    const { queue, name, drain } = await setUp(t, node);
    await queue.enqueue(0);
    await drain(throwAtAbort, { timeoutMs: 20, maxDeliveries: 1 });
    assert.match((await node.dead(name))[0]?.error ?? "", /exceeded its 20 ms/);
  });

  test("fails a job that never settles, and gives its place to the next", async (t) => {
    const { queue, name, drain } = await setUp(t, node);
    await queue.enqueueMany(["hang", "next"]);
    const jobs: Job[] = [];
    const handler = (value: unknown, job: Job): unknown => {
      jobs.push(job);
      return value === "hang" && new Promise(() => undefined);
    };
    await drain(handler, { timeoutMs: 20, maxDeliveries: 1 });
    assert.equal(jobs.length, 2);
    assert.throws(() => jobs[0]?.checkLease(), { name: "TimeoutError" });
    const dead = await node.dead(name);
    assert.deepEqual(
      dead.map(({ value }) => value),
      ['"hang"'],
    );
    assert.match(dead[0]?.error ?? "", /has not stopped/);
  });

  test("lets its running jobs finish at a stop, and takes no more", async (t) => {
    const { queue, name, work, stop } = await setUp(t, node);
    await queue.enqueueMany([1, 2]);
    await work(async (_, job) => {
      stop();
      await delay(50);
      job.checkLease();
    });
    await work(() => assert.fail("the signal has aborted"));
    assert.deepEqual(await node.counts(name), { ...empty, size: 1 });
    assert.deepEqual(await node.waiting(name), ["2"]);
  });

  test("returns a job uncounted after stopTimeoutMs", async (t) => {
    const { queue, name, work, stop, errors } = await setUp(t, node);
    await queue.enqueue(0);
    let signal: AbortSignal | undefined;
    const handler = (value: unknown, job: Job): Promise<never> => {
      signal = job.signal;
      stop();
      return throwAtAbort(value, job);
    };
    await work(handler, { stopTimeoutMs: 20, maxDeliveries: 1 });
    assert.equal((signal?.reason as Error).name, "AbortError");
    assert.equal(await node.nextDelivery(name), 1);
    assert.deepEqual(withoutRetries(errors), []);
  });

  test("aborts only the job whose lease has ended", async (t) => {
    const { queue, name, drain } = await setUp(t, node);
    await queue.enqueueMany(["lose", "keep"]);
    const lost = Promise.withResolvers<Error>();
    const handler = async (value: unknown, job: Job): Promise<void> => {
      if (value === "lose") {
        await node.call("POST", `stacks/${name}/nack`, { lease: job.lease, dead: true });
        lost.resolve(await aborted(job.signal));
      }
      await lost.promise;
      job.checkLease();
    };
    await drain(handler, { concurrency: 2, leaseMs: 4_000, maxDeliveries: 1 });
    assert.ok((await lost.promise) instanceof LeaseLostError);
    assert.deepEqual(
      (await node.dead(name)).map(({ value }) => value),
      ['"lose"'],
    );
  });

  test("runs handlers in the async context of its own call", async (t) => {
    const { client, queue, name, drain } = await setUp(t, node);
    const context = new AsyncLocalStorage<string>();
    await context.run("a request", () => client.withLock(`${name}.lock`, () => 0));
    await queue.enqueue(0);
    const seen: unknown[] = [];
    await context.run("the worker", () => drain(() => seen.push(context.getStore())));
    assert.deepEqual(seen, ["the worker"]);
  });

  test("rejects if no retry can help", async (t) => {
    const { name, work } = await setUp(t, node);
    await node.call("PUT", `kv/${name}`, { value: "not a stack" });
    assert.equal(
      (
        await rejection(
          work(() => 0),
          RefusedError,
        )
      ).code,
      "wrong_type",
    );
  });

  test("refuses invalid options before it sends anything", async (t) => {
    const { proxy, work } = await setUp(t, node);
    const mistakes = [{ concurrency: 0 }, { leaseMs: 1 }, { timeoutMs: 2 ** 31 }, { attempts: 3 }];
    for (const options of mistakes) {
      await assert.rejects(
        work(() => 0, options),
        { code: "bad_request" },
      );
    }
    assert.deepEqual(proxy.exchanges, []);
  });

  test("is not needed for a test of a handler", () => {
    const job = new Job({ id: 1, stack: "mails" });
    job.checkLease();
    job.setResult("sent");
    assert.equal(job.signal.aborted, false);
    assert.equal(String(job), 'job 1 of stack "mails"');
  });
});

suite("wrap", concurrently, () => {
  test("gets the job's text, and passes its async context to the handler", async (t) => {
    const context = new AsyncLocalStorage<string>();
    const wrap: Wrap = (job, run) => context.run(job.value, run);
    const { queue, drain } = await setUp(t, node, { wrap });
    await queue.enqueue({ trace: 7 });
    const seen: unknown[] = [];
    await drain(() => seen.push(context.getStore()));
    assert.deepEqual(seen, ['{"trace":7}']);
  });

  const retry: Wrap = (_, run) => run().catch(run);
  const cases: [string, Wrap, followUps: string[], dead?: RegExp][] = [
    ["hides an error", (_, run) => run().catch(() => 0), []],
    ["runs the handler again", retry, ["2"]],
    ["runs it three times at once", (_, run) => Promise.allSettled([run(), run(), run()]), ["3"]],
    ["skips the handler", () => 0, []],
    ["forgets to await the handler", (_, run) => void run(), [], /await its function run/],
    ["throws", (job, run) => (retry(job, run) as Promise<void>).then(() => raise("no")), [], /no/],
  ];
  for (const [what, wrap, followUps, dead] of cases) {
    test(`commits at most one whole run if it ${what}`, async (t) => {
      const { client, queue, name, drain } = await setUp(t, node, { wrap });
      const next = new Queue(client, `${name}.next`);
      await queue.enqueue(0);
      let runs = 0;
      const failFirst = async (_: unknown, job: Job): Promise<void> => {
        runs++;
        next.enqueueOnAck(job, runs);
        await delay(1);
        assert.ok(runs > 1);
      };
      await drain(failFirst, { maxDeliveries: 1 });
      assert.deepEqual(await node.waiting(next.name), followUps);
      assert.match((await node.dead(name))[0]?.error ?? "", dead ?? /^$/);
    });
  }
});
