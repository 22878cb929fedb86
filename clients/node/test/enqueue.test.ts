import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import {
  Client,
  type EnqueueOptions,
  type JobOptions,
  Queue,
  RefusedError,
  UnknownOutcomeError,
} from "drystone";

import { nextBatchSize } from "../src/fanin.ts";
import { empty, startNode } from "./support/node.ts";
import { outage, startProxy } from "./support/proxy.ts";
import { concurrently, rejection, setUp, until } from "./support/rig.ts";

const node = await startNode();
const hourMs = 3_600_000;
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

suite("enqueue", concurrently, () => {
  test("orders, delays and names jobs", async (t) => {
    const { queue, name } = await setUp(t, node);
    assert.deepEqual(await queue.enqueue(1), { job: undefined, duplicate: false });
    await queue.enqueue(2, { delayMs: -5 });
    await queue.enqueue(0, { first: true });
    await queue.enqueue(3, { at: new Date(Date.now() + hourMs) });
    const { job } = await queue.enqueue(4, { delayMs: hourMs + 0.5, unique: "é/4" });
    assert.equal(typeof job, "number");
    assert.deepEqual(await queue.enqueue(5, { unique: "é/4" }), { job, duplicate: true });
    assert.deepEqual(await node.waiting(name), ["0", "1", "2"]);
    assert.equal((await node.counts(name)).delayed, 2);
  });

  test("keeps a name after its job only with keepMs", async (t) => {
    const { queue, drain } = await setUp(t, node);
    await queue.enqueue(1, { unique: "kept", keepMs: hourMs });
    await queue.enqueue(2, { unique: "freed" });
    await drain(() => 0);
    assert.equal((await queue.enqueue(1, { unique: "kept" })).duplicate, true);
    assert.equal((await queue.enqueue(2, { unique: "freed" })).duplicate, false);
  });

  test("uses one key for all retries, at any endpoint", async (t) => {
    const [first, second] = [await startProxy(t, node), await startProxy(t, node)];
    first.fault = (exchange) => exchange.loseReply();
    void second.once("push", outage);
    const client = new Client({ endpoints: [first.address, second.address] });
    await new Queue(client, "retried").enqueue(1);
    const attempts = [...first.exchanges, ...second.exchanges];
    assert.ok(attempts.length >= 4);
    assert.equal(new Set(attempts.map(({ key }) => key)).size, 1);
    assert.deepEqual(await node.waiting("retried"), ["1"]);
  });

  test("leaves an endpoint that hangs, and stays at the next", async (t) => {
    const hung = await startProxy(t, node);
    hung.fault = (exchange) => exchange.forward();
    const queue = new Queue(new Client({ endpoints: [hung.address, node.address] }), "hung");
    await queue.enqueue(1);
    await queue.enqueue(2);
    assert.equal(hung.exchanges.length, 1);
    assert.deepEqual(await node.waiting("hung"), ["1", "2"]);
  });

  test("returns the key of an unknown outcome, which outlasts later calls", async (t) => {
    const { queue, proxy, name } = await setUp(t, node);
    const lost = proxy.once("push", (exchange) => exchange.loseReply());
    const { key } = await rejection(queue.enqueue(1, { retryForMs: 0 }), UnknownOutcomeError);
    assert.equal(key, (await lost).key);
    await queue.enqueue(2);
    await queue.enqueue(1, { key });
    await rejection(queue.enqueue(3, { key }), RefusedError);
    assert.deepEqual(await node.waiting(name), ["1", "2"]);
  });

  test("keeps an outcome unknown although the retry is refused", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    void proxy.once("push", (exchange) => exchange.loseReply());
    proxy.fault = (exchange) => {
      exchange.refuse(401, "unauthenticated");
    };
    await rejection(queue.enqueue(1), UnknownOutcomeError);
  });

  test("is refused after retryForMs in an outage", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    proxy.fault = outage;
    const error = await rejection(queue.enqueue(1, { retryForMs: 0 }), RefusedError);
    assert.equal(error.code, "no_leader");
    assert.equal(proxy.exchanges.length, 1);
  });

  test("ends at an abort, with an unknown outcome if it was sent", async (t) => {
    const { queue, proxy, name } = await setUp(t, node);
    const stop = new AbortController();
    const sent = proxy.once("push", (exchange) => exchange.forward());
    const enqueued = queue.enqueue(1, { signal: stop.signal });
    await sent;
    stop.abort();
    await rejection(enqueued, UnknownOutcomeError);
    const error = await rejection(queue.enqueue(2, { signal: stop.signal }), RefusedError);
    assert.equal(error.code, "cancelled");
    assert.deepEqual(await node.waiting(name), ["1"]);
  });

  test("is refused behind a proxy that drops its key", async (t) => {
    const { queue, proxy, name } = await setUp(t, node);
    proxy.fault = (exchange) => exchange.keepOnly("content-type").pass();
    assert.match((await rejection(queue.enqueue(1), RefusedError)).message, /Idempotency-Key/);
    assert.deepEqual(await node.counts(name), empty);
  });

  test("does not take another server's 200 for a success", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    proxy.fault = (exchange) => {
      exchange.reply(200, "<html>Log in</html>");
    };
    const error = await rejection(queue.enqueue(1), UnknownOutcomeError);
    assert.match(error.message, /not from drystone/);
  });

  test("sends the largest value without Expect, and refuses larger ones", async (t) => {
    const { queue, proxy, name } = await setUp(t, node);
    const largest = "x".repeat((1 << 20) - '""'.length);
    await queue.enqueue(largest);
    assert.ok(proxy.exchanges.every(({ headers }) => headers.expect === undefined));
    for (const value of [`${largest}x`, largest.repeat(7)]) {
      assert.equal((await rejection(queue.enqueue(value), RefusedError)).code, "value_too_large");
    }
    assert.equal((await node.counts(name)).size, 1);
  });

  test("refuses invalid options before it sends anything", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    const mistakes: unknown[] = [
      ...[null, { delay: 5 }, { delayMs: "5" }, { delayMs: NaN }, { delayMs: Infinity }],
      ...[{ at: 5 }, { at: new Date(NaN) }, { at: new Date(), delayMs: 1 }, { keepMs: 1 }],
      ...[{ unique: "" }, { unique: 17 }, { unique: "\ud800" }, { unique: "é".repeat(129) }],
      ...[{ groupConcurrency: 1 }, { first: true, group: "a" }, { key: "a\r\nb" }, { signal: 1 }],
    ];
    for (const options of mistakes) {
      const error = await rejection(queue.enqueue(1, options as EnqueueOptions), RefusedError);
      assert.equal(error.code, "bad_request");
    }
    assert.deepEqual(proxy.exchanges, []);
  });
});

// These run one at a time. On a busy machine, two bursts and their proxies would keep this process
// so busy that every attempt timed out.
suite("a burst of calls", { ...concurrently, concurrency: 1 }, () => {
  test("adds each of 1,000 concurrent jobs once", async () => {
    const queue = new Queue(new Client({ endpoints: node.address }), "concurrent");
    await Promise.all(range(1000).map((value) => queue.enqueue(value, { retryForMs: Infinity })));
    const values = (await node.waiting("concurrent")).map(Number).sort((a, b) => a - b);
    assert.deepEqual(values, range(1000));
  });

  test("serves a second burst after the first has ended", async () => {
    const queue = new Queue(new Client({ endpoints: node.address }), "bursts");
    const enqueue = (value: number): unknown => queue.enqueue(value, { retryForMs: Infinity });
    await Promise.all(range(300).map(enqueue));
    await Promise.all(range(300).map(enqueue));
    assert.equal((await node.counts("bursts")).size, 600);
  });

  test("sends 256 calls of a burst, and never those that give up meanwhile", async (t) => {
    const { queue, proxy, name } = await setUp(t, node);
    const gate = Promise.withResolvers<undefined>();
    proxy.fault = (exchange) => gate.promise.then(() => exchange.pass());
    const burst = range(600).map((value) => queue.enqueue(value, { retryForMs: Infinity }));
    const leaving = new AbortController();
    const cancelled = rejection(queue.enqueue(-1, { signal: leaving.signal }), RefusedError);
    const late = rejection(queue.enqueue(-2, { retryForMs: 0 }), RefusedError);
    await nextTurn(); // all calls have begun, and no attempt can have timed out
    leaving.abort();
    await until("256 calls have arrived", () => proxy.exchanges.length >= 256);
    assert.equal((await cancelled).code, "cancelled");
    assert.match((await late).message, /all connections of this client busy/);
    gate.resolve(undefined);
    await Promise.all(burst);
    const values = (await node.waiting(name)).map(Number).sort((a, b) => a - b);
    assert.deepEqual(values, range(600));
  });
});

suite("enqueueMany", concurrently, () => {
  test("keeps the order across batches and lost replies", async (t) => {
    const { queue, proxy, name } = await setUp(t, node);
    assert.deepEqual(await queue.enqueueMany([]), []);
    void proxy.once("push", (exchange) => exchange.loseReply());
    const results = await queue.enqueueMany(range(4500).values());
    assert.equal(results.length, 4500);
    assert.equal(new Set(proxy.seen("push").map(({ key }) => key)).size, 3);
    assert.deepEqual(await node.waiting(name), range(4500).map(String));
  });

  test("divides large values into requests that a node accepts", async (t) => {
    const { queue, name } = await setUp(t, node);
    await queue.enqueueMany(range(12).map(() => '"'.repeat(400_000)));
    assert.equal((await node.counts(name)).size, 12);
  });

  test("joins the interleaved jobs of a group, and keeps the groups' turns", async (t) => {
    const { queue, proxy, drain } = await setUp(t, node);
    const results = await queue.enqueueMany(range(200), (_, n) => ({
      group: `g${n % 10}`,
      unique: n === 105 ? "named" : undefined,
    }));
    assert.equal(new Set(proxy.seen("push").map(({ key }) => key)).size, 1);
    assert.deepEqual(
      range(200).filter((n) => results[n]?.job !== undefined),
      [105],
    );
    const order: number[] = [];
    await drain((n) => order.push(n as number));
    assert.deepEqual(order, range(200));
  });

  test("keeps the order of groups among dead letters", async (t) => {
    const { client, name } = await setUp(t, node);
    await new Queue(client, `${name}.dead`).enqueueMany(range(4), (_, n) => ({
      group: `g${n % 2}`,
    }));
    assert.deepEqual(await node.waiting(`${name}.dead`), range(4).map(String));
  });

  const kinds: Record<string, (index: number) => JobOptions> = {
    "equal options": () => ({}),
    "a delay": () => ({ delayMs: 1 }),
    "changing groups": (index) => ({ group: `g${index % 3}` }),
  };
  for (const [kind, further] of Object.entries(kinds)) {
    test(`returns the ID of each job and duplicate, with ${kind}`, async (t) => {
      const { queue, drain } = await setUp(t, node);
      await queue.enqueue("earlier", { unique: "n5" });
      const names = range(700).map((index) => `n${index % 10 === 9 ? index - 1 : index}`);
      const results = await queue.enqueueMany(names, (_, i) => ({
        unique: names[i],
        ...further(i),
      }));
      const ids = new Map<string | undefined, number>();
      await drain((_, job) => ids.set(job.unique, job.id), { concurrency: 100 });
      const want = names.map((n, i) => ({ job: ids.get(n), duplicate: i === 5 || i % 10 === 9 }));
      assert.deepEqual(results, want);
    });
  }

  test("enqueues nothing if a late job is invalid or too large", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    for (const [last, code] of [
      [NaN, "bad_request"],
      ["x".repeat(1 << 20), "value_too_large"],
    ]) {
      const error = await rejection(queue.enqueueMany([...range(3000), last]), RefusedError);
      assert.equal(error.code, code);
      assert.match(error.message, /at index 3000/);
      assert.deepEqual(error.confirmed, []);
    }
    await rejection(queue.enqueueMany("text"), RefusedError);
    assert.deepEqual(proxy.seen("push"), []);
  });

  test("returns the confirmed jobs with a refusal", async (t) => {
    const { queue, proxy, name } = await setUp(t, node);
    void proxy.once("push", (exchange) => exchange.pass());
    void proxy.once("push", (exchange) => {
      exchange.refuse(403, "forbidden");
    });
    const error = await rejection(queue.enqueueMany(range(4500)), RefusedError);
    assert.equal(error.confirmed.length, 2000);
    assert.equal((await node.counts(name)).size, 2000);
  });

  test("returns the confirmed and the unconfirmed jobs with an unknown outcome", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    const stop = new AbortController();
    void proxy.once("push", (exchange) => exchange.pass());
    const last = proxy.once("push", stop.abort.bind(stop));
    const enqueued = queue.enqueueMany(range(2500), undefined, { signal: stop.signal });
    const error = await rejection(enqueued, UnknownOutcomeError);
    assert.equal(error.confirmed.length, 2000);
    assert.equal(error.unconfirmed, 500);
    assert.equal(error.key, (await last).key);
  });
});

suite("enqueueWhen", concurrently, () => {
  const parts = range(17 * 128 + 1).map(String);
  const options = { unique: "all", keepMs: hourMs };

  test("writes several transactions of markers at a time", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    let open = 0;
    let maxOpen = 0;
    proxy.fault = async (exchange) => {
      open++;
      maxOpen = Math.max(maxOpen, open);
      await exchange.pass();
      open--;
    };
    // On a busy machine, a call may find the link too slow for a wider batch.
    for (let call = 0; call < 20 && maxOpen < 2; call++) {
      const named = { ...options, unique: `all${call}` };
      assert.equal((await queue.enqueueWhen(parts, 1, named)).duplicate, false);
      assert.equal((await queue.history(named.unique))?.missing.length, parts.length);
      assert.equal((await queue.enqueueWhen(parts, 1, named)).duplicate, true);
    }
    assert.ok(maxOpen >= 2);
  });

  test("fits a batch of them into a second", () => {
    assert.equal(nextBatchSize(1, 0), 16);
    assert.equal(nextBatchSize(1, 400), 2);
    assert.equal(nextBatchSize(16, 4000), 4);
    assert.equal(nextBatchSize(1, 5000), 1);
  });

  test("adds no job if one of those transactions fails", async (t) => {
    const { queue, proxy } = await setUp(t, node);
    void proxy.once("put", (exchange) => exchange.pass());
    void proxy.once("put", (exchange) => {
      exchange.refuse(403, "forbidden");
    });
    await rejection(queue.enqueueWhen(parts, 1, options), RefusedError);
    assert.equal(await queue.history("all"), undefined);
  });
});
