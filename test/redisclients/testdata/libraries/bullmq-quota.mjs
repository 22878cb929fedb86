// Fills the quota with jobs of the given size, and only then starts workers, which must run them all.
//
// A queue keeps its last 10,000 events even when it has no jobs. They take about 1.3 MB of the
// quota, which trimEvents frees.
import assert from "node:assert/strict";
import { Queue, Worker } from "bullmq";

const [host, port, size] = process.argv.slice(2);
const connection = { host, port: +port };
const queue = new Queue("full", { connection, defaultJobOptions: { removeOnComplete: true } });
const add = () => queue.add("mail", "x".repeat(+size));

const waiting = new Set();
async function fill() {
  for (;;) waiting.add((await add()).id);
}
await Promise.all(Array.from({ length: 32 }, () => assert.rejects(fill, /OOM/)));
console.log(waiting.size, "jobs fill the quota");
assert.ok(waiting.size > 100);
assert.equal(await queue.count(), waiting.size);

const workers = [1, 2].map(() => new Worker("full", async () => {}, { connection, concurrency: 16 }));
await new Promise((resolve) => {
  for (const worker of workers) {
    worker.on("error", (error) => assert.match(error.message, /OOM/));
    worker.on("completed", (job) => waiting.delete(job.id) && waiting.size === 0 && resolve());
  }
});
await Promise.all(workers.map((worker) => worker.close()));
assert.equal(await queue.getJobCountByTypes(), 0);
await queue.trimEvents(100); // the events of tiny jobs alone exceed a small quota
await add();
await queue.close();
