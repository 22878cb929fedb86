import assert from "node:assert/strict";
import { once } from "node:events";
import { suite, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Worker } from "node:worker_threads";

import { Client, GiveUp, type Job, LeaseLostError, Queue, RefusedError } from "drystone";

import { empty, startNode } from "./support/node.ts";
import { outage } from "./support/proxy.ts";
import { aborted, concurrently, rejection, setUp, until, withoutRetries } from "./support/rig.ts";

const node = await startNode();
const never = (): never => assert.fail("the handler was called");

/** Returns a handler that notes each value with the number of its delivery. */
function record(runs: string[]): (value: unknown, job: Job) => void {
  return (value, job) => runs.push(`${String(value)}${job.deliveries}`);
}

suite("a worker with faults", concurrently, () => {
  for (const [kind, maxDeliveries] of [
    ["reserve", 1],
    ["ack", 1],
    ["ack+reserve", 2],
  ] as const) {
    test(`loses no delivery with the reply to its ${kind}`, async (t) => {
      const { queue, proxy, name, drain, errors } = await setUp(t, node);
      await queue.enqueueMany(["a", "b", "c"]);
      const lost = proxy.once(kind, (exchange) => exchange.loseReply());
      const runs: string[] = [];
      await drain(record(runs), { maxDeliveries });
      assert.equal(proxy.seen(kind)[1]?.key, (await lost).key);
      assert.deepEqual(runs, ["a1", "b1", "c1"]);
      assert.deepEqual(await node.dead(name), []);
      assert.deepEqual(withoutRetries(errors), []);
    });
  }

  test("loses no delivery with the reply to a long poll", async (t) => {
    const { queue, proxy, work, stop } = await setUp(t, node);
    await queue.enqueue("a");
    void proxy.once("reserve", (exchange) => exchange.loseReply());
    const runs: string[] = [];
    const working = work(record(runs), { maxDeliveries: 1 });
    await until("the job runs", () => runs.length > 0);
    stop();
    await working;
    assert.deepEqual(runs, ["a1"]);
  });

  for (const isAcknowledged of [false, true]) {
    const outcome = isAcknowledged ? "skips it if it has ended" : "then runs the job";
    test(`renews a lease whose reply is late, and ${outcome}`, async (t) => {
      const { queue, proxy, name, drain } = await setUp(t, node);
      await queue.enqueue("a");
      void proxy.once("reserve", async (exchange) => {
        const { status, body } = await exchange.forward();
        const { items } = JSON.parse(body) as { items: { lease: number }[] };
        if (isAcknowledged) {
          await node.call("POST", `stacks/${name}/ack`, { lease: items[0]?.lease });
        }
        await delay(1_600);
        exchange.reply(status, body);
      });
      const renewals: boolean[] = [];
      await drain(() => renewals.push(proxy.seen("extend").length > 0), { leaseMs: 6_000 });
      assert.deepEqual(renewals, isAcknowledged ? [] : [true]);
    });
  }

  for (const kind of ["reserve", "ack+reserve"]) {
    test(`returns a job uncounted if it stops before the reply to its ${kind}`, async (t) => {
      const { queue, proxy, name, work, stop } = await setUp(t, node);
      await queue.enqueueMany(["a", "b"]);
      void proxy.once(kind, async (exchange) => {
        await exchange.forward();
        stop();
        exchange.drop();
      });
      const runs: string[] = [];
      await work(record(runs));
      assert.deepEqual(runs, kind === "reserve" ? [] : ["a1"]);
      assert.deepEqual(await node.counts(name), { ...empty, size: 2 - runs.length });
      assert.equal(await node.nextDelivery(name), 1);
    });
  }

  test("returns a job uncounted if it stops while commits stall", async (t) => {
    const { queue, proxy, name, work, stop } = await setUp(t, node);
    await queue.enqueue("a");
    const stall = Promise.withResolvers<undefined>();
    proxy.fault = async (exchange) => {
      stop();
      // The stall outlasts the first retry of the reserve.
      if (proxy.seen("reserve").length === 3) {
        stall.resolve(undefined);
      }
      await stall.promise;
      const { status, body } = await exchange.forward();
      exchange.reply(status, body);
    };
    await work(never, { maxDeliveries: 1 });
    await stall.promise;
    assert.deepEqual(await node.counts(name), { ...empty, size: 1 });
    assert.equal(await node.nextDelivery(name), 1);
  });

  test("leaves no long poll behind at a proxy that keeps it open", async (t) => {
    const { queue, proxy, name, work, stop } = await setUp(t, node);
    const poll = proxy.once("reserve", (exchange) => {
      stop();
      return exchange.forward();
    });
    await work(never);
    await queue.enqueue("a");
    await poll;
    assert.deepEqual(await node.counts(name), { ...empty, size: 1 });
  });

  test("stops in an outage", async (t) => {
    const { proxy, work, stop } = await setUp(t, node);
    void proxy.once("reserve", (exchange) => {
      exchange.drop();
    });
    proxy.fault = (exchange) => {
      stop();
      outage(exchange);
    };
    await work(never);
    assert.equal(new Set(proxy.exchanges.map(({ key }) => key)).size, 1);
  });

  test("aborts its job in an outage, and reports the result that a stop leaves", async (t) => {
    const { queue, proxy, work, stop, errors } = await setUp(t, node);
    await queue.enqueue("a");
    let reason: unknown;
    const handler = async (_: unknown, job: Job): Promise<void> => {
      proxy.fault = outage;
      stop();
      reason = await aborted(job.signal);
    };
    await work(handler, { leaseMs: 1_500 });
    assert.ok(reason instanceof LeaseLostError);
    assert.match(String(errors.at(-1)), /the result of job .* is not confirmed/);
  });

  for (const status of [404, 502]) {
    test(`outlasts and reports a proxy that replies with ${status}`, async (t) => {
      const { queue, proxy, drain, errors } = await setUp(t, node);
      await queue.enqueueMany(["a", "b"]);
      const runs: string[] = [];
      const working = drain((value, job) => {
        record(runs)(value, job);
        if (value === "a") {
          proxy.fault = (exchange) => {
            exchange.reply(status, "no route");
          };
        }
      });
      const report = new RegExp(`keeps retrying: .* status ${status}`);
      await until("the outage is reported", () => report.test(errors.join("\n")));
      proxy.fault = undefined;
      await working;
      assert.deepEqual(runs, ["a1", "b1"]);
    });
  }

  test("rejects at the 404 of a server that has never been a node", async (t) => {
    const { proxy, work } = await setUp(t, node);
    proxy.fault = (exchange) => {
      exchange.reply(404);
    };
    assert.match((await rejection(work(never), RefusedError)).message, /not from drystone/);
  });

  test("drains its queue while the deduplication table is full", async () => {
    const full = await startNode();
    await full.push("jobs", '"a"', '"b"', '"c"');
    await full.call("PUT", "settings", { max_requests_bytes: 1 });
    const queue = new Queue(new Client({ endpoints: full.address }), "jobs");
    const error = await rejection(queue.enqueue("d", { retryForMs: 0 }), RefusedError);
    assert.equal(error.code, "table_full");
    const runs: string[] = [];
    await queue.work(record(runs), { untilEmpty: true });
    assert.deepEqual(runs, ["a1", "b1", "c1"]);
  });

  test("is not starved by 300 idle workers of its client", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const stop = new AbortController();
    t.after(stop.abort.bind(stop));
    // Each poll stays open, so a bounded pool would have no connection for the last ones.
    proxy.fault = (exchange) => stop.signal.aborted && exchange.pass();
    const start = (_: unknown, index: number): Promise<void> =>
      new Queue(client, `${name}/${index}`).work(never, { signal: stop.signal });
    const workers = Array.from({ length: 300 }, start);
    await until("all polls are open", () => proxy.exchanges.filter((e) => e.isOpen).length >= 300);
    stop.abort();
    await Promise.all(workers);
  });
});

suite("a worker that cannot do its job", concurrently, () => {
  test("reports a link that is too slow for its lease", async (t) => {
    const { queue, proxy, errors, work, stop } = await setUp(t, node);
    await queue.enqueue("a");
    proxy.fault = async (exchange) => {
      await delay(120);
      await exchange.pass();
    };
    const working = work(never, { leaseMs: 200, backoffMs: 0, maxDeliveries: Infinity });
    await until("it reports", () => errors.some(({ message }) => message.includes("leaseMs")));
    stop();
    await working;
  });

  test("reports that its queue cannot have dead letters", async (t) => {
    const { client, name, errors } = await setUp(t, node);
    const queue = new Queue(client, name.padEnd(512, "x"));
    await queue.enqueue("a");
    const handler = (_: unknown, job: Job): void => {
      if (job.deliveries === 1) {
        throw new GiveUp("no");
      }
    };
    await queue.work(handler, { untilEmpty: true, backoffMs: 0 });
    assert.ok(errors.some(({ message }) => message.includes("instead of becoming a dead letter")));
  });

  test("refuses handleSignals outside the main thread", async () => {
    const program = `import(${JSON.stringify(import.meta.resolve("drystone"))}).then(
      ({ Client, Queue }) => new Queue(new Client(), "q").work(() => {}, { handleSignals: true }))`;
    const [error] = (await once(new Worker(program, { eval: true }), "error")) as [Error];
    assert.match(error.message, /only the main thread/);
  });
});
