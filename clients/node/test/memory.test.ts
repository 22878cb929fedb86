import assert from "node:assert/strict";
import { finished } from "node:stream/promises";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Worker } from "node:worker_threads";

import { Client, Queue } from "drystone";

import { startNode } from "./support/node.ts";
import { until } from "./support/rig.ts";

const jobs = process.env.TEST_NIGHTLY ? 1_000_000 : 50_000;
const samples = 5;
/** A leak of 40 bytes for each job would exceed this between the second sample and the last. */
const maxGrowthBytes = 30 * jobs;

const node = await startNode();

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/** Returns the live heap of the program's thread and of the background thread. */
async function measureHeaps(thread: Worker): Promise<[number, number]> {
  collectGarbage();
  // A snapshot collects that thread's garbage. Node.js crashes at its exit if one stays unread.
  await finished((await thread.getHeapSnapshot()).resume());
  return [process.memoryUsage().heapUsed, (await thread.getHeapStatistics()).used_heap_size];
}

test("the memory of a worker stays level", { timeout: 1_800_000 }, async (t) => {
  const queue = new Queue<number>(new Client({ endpoints: node.address }), "jobs");
  const thread = new Promise<Worker>((resolve) => process.once("worker", resolve));
  const stop = new AbortController();
  let runs = 0;
  const working = queue.work(
    (_, job) => {
      job.signal.addEventListener("abort", () => undefined);
      runs++;
    },
    { concurrency: 100, timeoutMs: 600_000, signal: stop.signal },
  );
  const heaps: [number, number][] = [];
  for (let sample = 1; sample <= samples; sample++) {
    await queue.enqueueMany(Array.from({ length: jobs / samples }, (_, index) => index));
    await until("the jobs have run", () => runs >= (sample * jobs) / samples);
    heaps.push(await measureHeaps(await thread));
  }
  stop.abort();
  await working;
  t.diagnostic(`KiB: ${heaps.map((pair) => pair.map((bytes) => bytes >> 10).join("+")).join(" ")}`);
  for (const side of [0, 1]) {
    const growth = (heaps.at(-1)?.[side] ?? NaN) - (heaps[1]?.[side] ?? NaN);
    assert.ok(growth < maxGrowthBytes, `a heap has grown by ${growth} bytes`);
  }
});
