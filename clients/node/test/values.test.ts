import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";

import { Queue, RefusedError } from "drystone";
import { z } from "zod";

import { startNode } from "./support/node.ts";
import { concurrently, rejection, setUp } from "./support/rig.ts";

const node = await startNode();

const cycle: unknown[] = [];
cycle.push(cycle);

const keptLeaves: unknown[] = [
  ...[null, true, 0, -1.5, 5e-324, 1e21, Number.MAX_VALUE, 0.1 + 0.2, 1234567890123456],
  ...[Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, 2n ** 53n, -(2n ** 53n) - 1n, 10n ** 400n],
  ...["", "\ud800", "\udc00\ud800", "🦊", '"\\\0\n\u2028', "[9007199254740993]", " 1e999"],
];
const refusedLeaves: unknown[] = [
  ...[NaN, Infinity, 2 ** 53, -(2 ** 60), 1n, 2n ** 53n - 1n, Symbol("s"), () => 0, [undefined]],
  ...[new Map([[1, 2]]), new Set([1]), /a/, new Error("e"), Promise.resolve(), new Array(1), cycle],
  ...[new Date(NaN), runInNewContext("new Date(NaN)") as Date, new Uint8Array(1), Buffer.from("a")],
];

/** Makes values from a seed, and notes whether one has a part that JSON would change. */
class Generator {
  isRefused = false;
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  value(depth = 0): unknown {
    const members = (): unknown[] =>
      Array.from({ length: this.#below(4) }, () => this.value(depth + 1));
    switch (this.#below(depth < 4 ? 7 : 4)) {
      case 0:
        return this.#leaf();
      case 1:
        return this.#integer();
      case 2:
        return this.#string();
      case 3:
        return (this.#below(2 ** 30) + 0.5) * 10 ** (this.#below(2) ? 30 + this.#below(200) : -9);
      case 4:
        return members();
      default:
        return Object.fromEntries(members().map((member, i) => [this.#key(i), member]));
    }
  }

  #below(limit: number): number {
    this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * limit);
  }

  #leaf(): unknown {
    const leaves = this.#below(4) === 0 ? refusedLeaves : keptLeaves;
    this.isRefused ||= leaves === refusedLeaves;
    return leaves[this.#below(leaves.length)];
  }

  /** Returns an integer near a power of two, in the type in which it arrives. */
  #integer(): number | bigint {
    const sign = this.#below(2) ? 1n : -1n;
    const integer = sign * (2n ** BigInt(48 + this.#below(20)) + BigInt(this.#below(5) - 2));
    return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
  }

  #string(): string {
    const unit = (): number => (this.#below(2) ? 0xd700 + this.#below(0xa00) : this.#below(0x100));
    return String.fromCharCode(...Array.from({ length: this.#below(6) }, unit));
  }

  #key(index: number): string {
    return index === 0 && this.#below(4) === 0 ? "__proto__" : `${index}:${this.#string()}`;
  }
}

suite("a value", concurrently, () => {
  test("is kept or refused, and never changed", async (t) => {
    const { queue, drain } = await setUp(t, node);
    const kept = [...keptLeaves];
    const refused = [undefined, ...refusedLeaves];
    for (let seed = 1; seed <= 2000; seed++) {
      const generator = new Generator(Math.imul(seed, 0x9e3779b1));
      const value = generator.value();
      (generator.isRefused ? refused : kept).push(value);
    }
    assert.ok(kept.length > 1000 && refused.length > 100);
    for (const value of refused) {
      await assert.rejects(queue.enqueue(value), { code: "bad_request" }, inspect(value));
    }
    await queue.enqueueMany(kept, (_, index) => ({ unique: String(index) }));
    const received: unknown[] = [];
    await drain((value, job) => (received[Number(job.unique)] = value), { concurrency: 200 });
    assert.deepEqual(received, kept);
  });

  test("is plain JSON, with toJSON and without undefined properties", async (t) => {
    const { queue, name } = await setUp(t, node);
    await queue.enqueue({ at: new Date(0), absent: undefined, id: 2n ** 64n - 1n, text: "\ud800" });
    const want = '{"at":"1970-01-01T00:00:00.000Z","id":18446744073709551615,"text":"\\ud800"}';
    assert.deepEqual(await node.waiting(name), [want]);
  });

  test("is refused with the place of its problem", async (t) => {
    const { queue } = await setUp(t, node);
    const error = await rejection(queue.enqueue({ items: [{ id: 2 ** 60 }] }), RefusedError);
    assert.match(error.message, /at \.items\[0\]\.id is a number above 2\^53/);
  });

  test("of another language keeps its digits, or becomes a dead letter", async (t) => {
    const { name, drain } = await setUp(t, node);
    await node.push(name, '{"id":\n-9007199254740993}', "1e400", "{", "");
    const binary = { do: "push", stack: name, value: "Iv8i", encoding: "base64" }; // "\xff"
    await node.call("POST", "txn", { then: [binary] });
    const received: unknown[] = [];
    await drain((value) => received.push(value));
    assert.deepEqual(received, [{ id: -9007199254740993n }]);
    const dead = await node.dead(name);
    assert.equal(dead.length, 4);
    assert.ok(dead.every((job) => job.deliveries === 1 && job.error.includes("does not decode")));
  });

  test("may be plain text", async (t) => {
    const { client, name } = await setUp(t, node);
    const queue = new Queue<string>(client, name, { format: { parse: String, stringify: String } });
    const texts = ["", "\ufeffa", "\0\x01\x02\x03"];
    await queue.enqueueMany(texts);
    await rejection(queue.enqueue("\ud800"), RefusedError);
    const received: string[] = [];
    await queue.work((text) => received.push(text), { untilEmpty: true });
    assert.deepEqual(received, texts);
  });

  test("gets its type from zod, or becomes a dead letter", async (t) => {
    const { client, name } = await setUp(t, node);
    const decode = z.object({ to: z.email(), at: z.coerce.date() });
    const queue = new Queue(client, name, { decode });
    await node.push(name, '{"to":"anna","at":0}');
    await queue.enqueue({ to: "bob@example.com", at: new Date(5) });
    const times: number[] = [];
    await queue.work((mail) => times.push(mail.at.getTime()), { untilEmpty: true });
    assert.deepEqual(times, [5]);
    assert.match((await node.dead(name))[0]?.error ?? "", /does not decode: .*email.*'to'/);
  });

  test("that does not decode keeps its group's order without a limit of deliveries", async (t) => {
    const { client, name, queue } = await setUp(t, node);
    await queue.enqueueMany(["new", "old"], () => ({ group: "account", groupConcurrency: 1 }));
    let failures = 0;
    const decode = (json: unknown): Promise<unknown> =>
      json === "new" && failures++ < 3 ? Promise.reject(new Error("no")) : Promise.resolve(json);
    const received: unknown[] = [];
    const options = { untilEmpty: true, maxDeliveries: Infinity, backoffMs: 1, concurrency: 2 };
    await new Queue(client, name, { decode }).work((value) => received.push(value), options);
    assert.deepEqual(received, ["new", "old"]);
  });
});
