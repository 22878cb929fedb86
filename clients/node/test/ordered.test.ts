import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { GiveUp, type Job, Queue, type Wrap } from "drystone";

import { empty, startNode } from "./support/node.ts";
import { aborted, concurrently, setUp, until } from "./support/rig.ts";

const node = await startNode();
const ordered = { group: "anna", groupConcurrency: 1 };

function raise(thrown: unknown): never {
  throw thrown;
}

async function deadLetters(name: string): Promise<unknown[]> {
  return (await node.dead(name)).map(({ value, deliveries }) => [value, deliveries]);
}

suite("an ordered group", concurrently, () => {
  for (const [limit, options, booked, dead] of [
    ["the default limit", {}, ["first", "credit", "debit"], []],
    ["a chosen limit of 20", { maxDeliveries: 20 }, ["first", "debit"], [['"credit"', 20]]],
  ] as const) {
    test(`retries a failed job under ${limit}`, async (t) => {
      const { queue, name, drain, errors } = await setUp(t, node);
      await queue.enqueueMany(["first", "credit", "debit"], () => ordered);
      const seen: unknown[] = [];
      const handler = (value: unknown, job: Job): unknown =>
        value === "credit" && job.deliveries <= 21 ? raise("no") : seen.push(value);
      await drain(handler, options);
      assert.deepEqual(seen, booked);
      assert.deepEqual(await deadLetters(name), dead);
      assert.equal(errors.filter(({ message }) => /dead letter/.test(message)).length, dead.length);
    });
  }

  test("marks a default limit in each request that reserves", async (t) => {
    const { queue, proxy, drain } = await setUp(t, node);
    await queue.enqueueMany([1, 2, 3]);
    await drain(() => 0);
    const marks = proxy.exchanges
      .filter(({ kind }) => kind.includes("reserve"))
      .map(({ kind, headers }) => `${kind} ${String(headers["drystone-default-limit"])}`);
    assert.deepEqual(new Set(marks), new Set(["reserve true", "ack+reserve true"]));
  });

  for (const [what, thrown, jobOptions, options, isDead] of [
    ["waits for a job that does not decode", new Error("new"), ordered, {}, false],
    ["skips it under a chosen limit", new Error("new"), ordered, { maxDeliveries: 20 }, true],
    ["skips it if decode gives up", new GiveUp("never"), ordered, {}, true],
    ["differs from another group, which skips it", new Error("new"), { group: "ben" }, {}, true],
  ] as const) {
    test(what, async (t) => {
      const { client, name } = await setUp(t, node);
      let failures = 0;
      const decode = (value: unknown): unknown =>
        failures++ < 2 && value === 1 ? raise(thrown) : value;
      const queue = new Queue(client, name, { decode });
      await queue.enqueueMany([1, 2], () => jobOptions);
      const seen: unknown[] = [];
      await queue.work((value) => seen.push(value), { untilEmpty: true, backoffMs: 0, ...options });
      assert.deepEqual(seen, isDead ? [2] : [1, 2]);
      assert.deepEqual(await deadLetters(name), isDead ? [["1", 1]] : []);
    });
  }

  for (const [what, options, booked] of [
    ["retries a job whose follow-up is invalid or refused", {}, [1, 1, 1, 2]],
    ["skips that job under a chosen limit", { maxDeliveries: 20 }, [1, 2]],
  ] as const) {
    test(what, async (t) => {
      const { client, queue, name, drain } = await setUp(t, node);
      await node.call("PUT", `kv/${name}.key`, { value: "not a stack" });
      await queue.enqueueMany([1, 2], () => ordered);
      const seen: unknown[] = [];
      const handler = (value: unknown, job: Job): void => {
        assert.ok(job.ordered);
        seen.push(value);
        if (value === 1 && job.deliveries < 3) {
          new Queue(client, `${name}.key`).enqueueOnAck(job, job.deliveries === 1 ? 0 : NaN);
        }
      };
      await drain(handler, options);
      assert.deepEqual(seen, booked);
    });
  }

  test("waits for a handler that outlives its timeout, and so does a stop", async (t) => {
    const { queue, name, work, stop, errors } = await setUp(t, node);
    await queue.enqueueMany([1, 2], () => ordered);
    const events: unknown[] = [];
    const handler = async (value: unknown, job: Job): Promise<void> => {
      events.push(value);
      events.push((await aborted(job.signal)).name);
      await until("the worker reports", () => errors.some((e) => /group waits/.test(e.message)));
      stop();
      await delay(300);
      events.push(await node.counts(name));
    };
    await work(handler, { concurrency: 2, timeoutMs: 20, stopTimeoutMs: 0, maxDeliveries: 1 });
    const [value, reason, counts] = events;
    assert.deepEqual([events.length, value, reason], [3, 1, "TimeoutError"]);
    assert.equal((counts as typeof empty).reserved, 1);
    assert.equal((await node.counts(name)).reserved, 0);
    assert.deepEqual(await node.dead(name), []);
    assert.equal(errors.filter(({ message }) => /group waits/.test(message)).length, 1);
  });

  test("waits for a handler that its wrap has left behind", async (t) => {
    const wrap: Wrap = (job, run) => Promise.race([run(), aborted(job.signal).then(raise)]);
    const { queue, drain } = await setUp(t, node, { wrap });
    await queue.enqueueMany([1, 2], () => ordered);
    const events: string[] = [];
    const handler = async (value: unknown, job: Job): Promise<void> => {
      events.push(`began ${String(value)}`);
      if (value === 1) {
        await aborted(job.signal);
        await delay(300);
        events.push("ended 1");
      }
    };
    await drain(handler, { concurrency: 2, timeoutMs: 20, maxDeliveries: 1 });
    assert.deepEqual(events, ["began 1", "ended 1", "began 2"]);
  });

  test("reports the error of a wrap while its handler hangs", async (t) => {
    const cause = new Error("too slow");
    const wrap: Wrap = (_, run) => Promise.race([run(), Promise.reject(cause)]);
    const { queue, drain, errors } = await setUp(t, node, { wrap });
    await queue.enqueue(1, ordered);
    await drain(() => until("the worker reports", () => errors.length > 0), { maxDeliveries: 1 });
    assert.match(errors[0]?.message ?? "", /group waits.*too slow/);
    assert.equal(errors[0]?.cause, cause);
  });
});

// This test blocks the event loop, so it runs alone, and without the proxy, which needs that loop.
test("an ordered group waits for a handler that blocks the event loop", async (t) => {
  const { queue, name, drain } = await setUp(t, node, { endpoints: node.address });
  await queue.enqueueMany([1, 2], () => ordered);
  const seen: unknown[] = [];
  const handler = (value: unknown): void => {
    if (value === 1) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4_000);
    }
    seen.push(value);
  };
  await drain(handler, { concurrency: 2, timeoutMs: 20, maxDeliveries: 1 });
  assert.deepEqual(seen, [1, 2]);
  assert.deepEqual(await node.dead(name), []);
  assert.deepEqual(await node.counts(name), empty);
});
