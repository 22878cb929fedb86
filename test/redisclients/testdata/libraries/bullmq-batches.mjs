// Runs BullMQ's bulk operations at the node in its arguments, on the given number of jobs.
import assert from "node:assert/strict";
import { FlowProducer, Queue, Worker } from "bullmq";

const [host, port, size] = process.argv.slice(2);
const connection = { host, port: +port }, n = +size;
const queue = new Queue("bulk", { connection });
const jobs = (opts, length = n) => Array.from({ length }, (_, i) => ({ name: "mail", queueName: "bulk", data: { i }, opts }));

// step runs an operation, and compares the counts of jobs that are not 0.
async function step(operation, want) {
  console.time(operation);
  await operation();
  console.timeEnd(operation);
  const counts = Object.entries(await queue.getJobCounts()).filter(([, count]) => count > 0);
  assert.deepEqual(Object.fromEntries(counts), want);
}

async function failAll() {
  const worker = new Worker("bulk", () => Promise.reject(new Error("no")), { connection, concurrency: 100 });
  let failed = 0;
  await new Promise((resolve, reject) => worker.on("error", reject).on("failed", () => ++failed === n && resolve()));
  await worker.close();
}

await step(() => queue.addBulk(jobs({ delay: 1 })), { delayed: n });
await step(() => failAll(), { failed: n }); // the worker promotes 1,000 due jobs at a time
await step(() => queue.retryJobs(), { waiting: n });
await step(() => queue.clean(0, 0, "wait"), {});

await step(() => queue.addBulk(jobs({ delay: 3_600_000 })), { delayed: n });
await step(() => queue.promoteJobs(), { waiting: n });
await step(() => queue.drain(), {});

await step(() => queue.addBulk(jobs({ priority: 1 })), { prioritized: n });
await step(() => queue.clean(0, 0, "prioritized"), {});

const flows = new FlowProducer({ connection });
const flow = { name: "report", queueName: "bulk", children: jobs({}, n / 10) };
await step(() => flows.add(flow), { waiting: n / 10, "waiting-children": 1 });
await step(() => queue.addBulk(jobs({})), { waiting: n + n / 10, "waiting-children": 1 });
await step(() => queue.obliterate(), {});
await Promise.all([queue.close(), flows.close()]);
