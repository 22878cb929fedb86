import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { Client, LeaseLostError, type Lock, type LockOptions, RefusedError } from "drystone";

import { startNode } from "./support/node.ts";
import { outage } from "./support/proxy.ts";
import { aborted, concurrently, rejection, setUp, until, withoutRetries } from "./support/rig.ts";

const node = await startNode();
const other = new Client({ endpoints: node.address });
const never = (): never => assert.fail("the action was called");

/** Acquires a lock with another client, and returns the function that releases it. */
async function hold(name: string): Promise<() => Promise<void>> {
  const acquired = Promise.withResolvers<undefined>();
  const released = Promise.withResolvers<undefined>();
  const action = (): Promise<undefined> => {
    acquired.resolve(undefined);
    return released.promise;
  };
  const holding = other.withLock(name, action, { ttlMs: 600_000 });
  await Promise.race([acquired.promise, holding]);
  return () => {
    released.resolve(undefined);
    return holding;
  };
}

/** Repeats a call with a waitMs, if a busy machine has given it no reply in that time. */
async function untilReplied<T>(call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (error instanceof RefusedError && error.code === undefined) {
      return untilReplied(call);
    }
    throw error;
  }
}

suite("a lock", concurrently, () => {
  test("is a key with its holder's value, until the action ends", async (t) => {
    const { client, name } = await setUp(t, node);
    const action = async (lock: Lock): Promise<Lock> => {
      assert.equal(await node.read(name), lock.value);
      lock.check();
      return lock;
    };
    const first = await client.withLock(name, action, { label: "web 1" });
    assert.match(first.value, /:\d+:[A-Z2-7]{26} web 1$/);
    assert.equal(await node.read(name), undefined);
    assert.ok(first.signal.aborted);
    assert.throws(first.check.bind(first), LeaseLostError);
    const second = await client.withLock(name, action);
    assert.ok(second.token > first.token);
  });

  test("is released when the action throws", async (t) => {
    const { client, name } = await setUp(t, node);
    const thrown = new RangeError("no");
    const locked = client.withLock(name, () => Promise.reject(thrown));
    assert.equal(await rejection(locked, RangeError), thrown);
    assert.equal(await node.read(name), undefined);
  });

  test("is awaited with a watch", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const release = await hold(name);
    let isReleased = false;
    const waiting = client.withLock(name, () => isReleased);
    await until("the waiter watches", () => proxy.seen("watch").length > 0);
    isReleased = true;
    await release();
    assert.equal(await waiting, true);
  });

  for (const waitMs of [0, 200]) {
    test(`is refused after a waitMs of ${waitMs}, unless it is free`, async (t) => {
      const { client, name } = await setUp(t, node);
      const release = await hold(name);
      const error = await rejection(
        untilReplied(() => client.withLock(name, never, { waitMs })),
        RefusedError,
      );
      assert.equal(error.code, "locked");
      await release();
      assert.equal(await untilReplied(() => client.withLock(name, () => 7, { waitMs })), 7);
    });
  }

  test("is refused if waitMs ends during its put", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const release = await hold(name);
    proxy.fault = (exchange) => delay(50).then(() => exchange.pass());
    const locked = untilReplied(() => client.withLock(name, never, { waitMs: 1 }));
    assert.equal((await rejection(locked, RefusedError)).code, "locked");
    await release();
  });

  test("is no longer awaited after an abort", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const release = await hold(name);
    const stop = new AbortController();
    const waiting = client.withLock(name, never, { signal: stop.signal });
    await until("the waiter watches", () => proxy.seen("watch").length > 0);
    stop.abort();
    assert.equal((await rejection(waiting, RefusedError)).code, "cancelled");
    await release(); // which throws if the waiter has deleted the key
    const again = client.withLock(name, never, { signal: stop.signal });
    assert.equal((await rejection(again, RefusedError)).code, "cancelled");
  });

  for (const isLate of [false, true]) {
    test(`stays free after an abort during a put that is ${isLate ? "late" : "applied"}`, async (t) => {
      const { client, proxy, name } = await setUp(t, node);
      const stop = new AbortController();
      const put = proxy.once("put", (exchange) => isLate || exchange.forward());
      const waiting = client.withLock(name, never, { signal: stop.signal, ttlMs: 600_000 });
      await put;
      stop.abort();
      assert.equal((await rejection(waiting, RefusedError)).code, "cancelled");
      // The node gets the release even if a busy machine has made the client give it up.
      await until("the release is sent", () => proxy.seen("delete").length > 0);
      await proxy.seen("delete")[0]?.forward();
      await (await put).forward();
      assert.equal(await node.read(name), undefined);
    });
  }

  test("passes an abort on to its action, and stays held", async (t) => {
    const { client, name } = await setUp(t, node);
    const stop = new AbortController();
    const reason = new Error("shutdown");
    const action = async (lock: Lock): Promise<void> => {
      stop.abort(reason);
      assert.equal(await aborted(lock.signal), reason);
      assert.equal(await node.read(name), lock.value);
    };
    await client.withLock(name, action, { signal: stop.signal });
  });

  test("outlasts the lost replies of its put and its release", async (t) => {
    const { client, proxy, name, errors } = await setUp(t, node);
    const lost = ["put", "delete"].map((kind) => proxy.once(kind, (e) => e.loseReply()));
    assert.equal(await client.withLock(name, () => 7, { ttlMs: 600_000 }), 7);
    await Promise.all(lost);
    assert.equal(await node.read(name), undefined);
    assert.deepEqual(withoutRetries(errors), []);
  });

  for (const [change, step, left] of [
    ["deleted", { do: "delete" }, undefined],
    ["overwritten", { do: "put", value: "other" }, "other"],
  ] as const) {
    test(`is lost before its renewal when its key is ${change}`, async (t) => {
      const { client, name } = await setUp(t, node);
      const action = async (lock: Lock): Promise<void> => {
        await node.call("POST", "txn", { then: [{ ...step, key: name }] });
        assert.ok((await aborted(lock.signal)) instanceof LeaseLostError);
      };
      await rejection(client.withLock(name, action, { ttlMs: 3_600_000 }), LeaseLostError);
      assert.equal(await node.read(name), left);
    });
  }

  test("reports a loss that only its release finds", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    proxy.fault = (exchange) => exchange.kind === "watch" || exchange.pass();
    const locked = client.withLock(name, () => node.call("DELETE", `kv/${name}`));
    await rejection(locked, LeaseLostError);
  });

  test("is given up in an outage", async (t) => {
    const { client, proxy, name, errors } = await setUp(t, node);
    const action = (lock: Lock): Promise<Error> => {
      proxy.fault = outage;
      return aborted(lock.signal);
    };
    const error = await rejection(client.withLock(name, action, { ttlMs: 2_000 }), LeaseLostError);
    assert.match(error.message, /did not confirm a renewal in time/);
    assert.match(String(errors.at(-1)), /release .* is not confirmed/);
  });

  test("is awaited through an outage, which is reported", async (t) => {
    const { client, proxy, name, errors } = await setUp(t, node);
    proxy.fault = outage;
    const waiting = client.withLock(name, () => 7);
    const report = /the wait for the lock .* goes on: .*no_leader/;
    await until("the outage is reported", () => report.test(errors.join("\n")));
    proxy.fault = undefined;
    assert.equal(await waiting, 7);
  });

  test("names the outage that has outlasted waitMs", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    proxy.fault = outage;
    const error = await rejection(
      untilReplied(() => client.withLock(name, never, { waitMs: 0 })),
      RefusedError,
    );
    assert.equal(error.code, "no_leader");
  });

  test("outlasts a proxy's 404 at a renewal", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const action = async (lock: Lock): Promise<void> => {
      await proxy.once("put", (exchange) => {
        exchange.reply(404, "no route");
      });
      await proxy.once("put", (exchange) => exchange.pass());
      lock.check();
    };
    await client.withLock(name, action, { ttlMs: 6_000 });
  });

  test("is not granted twice behind a proxy that drops headers", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const release = await hold(name);
    proxy.fault = (exchange) => exchange.keepOnly("content-type").pass();
    await rejection(
      untilReplied(() => client.withLock(name, never, { waitMs: 0 })),
      RefusedError,
    );
    await release();
  });

  test("refuses invalid arguments before it sends anything", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const mistakes = [{ ttlMs: 1 }, { waitMs: -1 }, { label: '"' }, { ttl: 5 }, { onError: 5 }];
    for (const options of mistakes) {
      const locked = client.withLock(name, never, options as LockOptions);
      assert.equal((await rejection(locked, RefusedError)).code, "bad_request");
    }
    await rejection(client.withLock("\ud800", never), RefusedError);
    assert.deepEqual(proxy.exchanges, []);
  });
});

suite("300 locks at once", { timeout: concurrently.timeout }, () => {
  const count = 300;
  const ttlMs = 120_000;

  test("are held together if their names differ", async () => {
    const client = new Client({ endpoints: node.address });
    const all = Promise.withResolvers<undefined>();
    let held = 0;
    const action = async (lock: Lock): Promise<void> => {
      held++;
      if (held === count) {
        await delay(100); // the holders begin to watch their keys
        all.resolve(undefined);
      }
      await all.promise;
      lock.check();
    };
    const locks = Array.from({ length: count }, (_, i) =>
      client.withLock(`many/${i}`, action, { ttlMs }),
    );
    await Promise.all(locks);
  });

  test("take turns at one name, and their watches leave the holder a connection", async (t) => {
    const { client, proxy, name } = await setUp(t, node);
    const release = await hold(name);
    const tokens: number[] = [];
    let holders = 0;
    const action = async (lock: Lock): Promise<void> => {
      holders++;
      tokens.push(lock.token);
      await delay(1);
      assert.equal(holders, 1);
      holders--;
    };
    const options = { signal: t.signal, ttlMs };
    const locks = Array.from({ length: count }, () => client.withLock(name, action, options));
    await until(
      "all waiters watch",
      () => proxy.seen("watch").filter((e) => e.isOpen).length >= count,
    );
    await release();
    await Promise.all(locks);
    assert.deepEqual(
      tokens,
      [...new Set(tokens)].sort((a, b) => a - b),
    );
  });
});
