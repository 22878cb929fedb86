// The producers and workers of the rows in nodejs.go. The arguments are the servers' addresses, two
// numbers of which only the size of a value is used, and the library: "bullmq", or the path of our
// package's entry point. Each line of the input is a command in JSON, and gets a line with the
// milliseconds that it took.
import { randomBytes, randomInt } from "node:crypto";
import { createInterface } from "node:readline";

const [addresses, , valueBytes, library] = process.argv.slice(1);
const bullMQBulkJobs = 1000;

async function openDrystone() {
  const { Client, Queue } = await import(library);
  const queue = new Queue(new Client({ endpoints: addresses, onError: fail }), "jobs");
  return {
    clear: () => fetch(`http://${addresses.split(",")[0]}/v1/stacks/jobs`, { method: "DELETE" }),
    enqueue: (jobs) => queue.enqueueMany(jobs),
    async drain(jobs, concurrency) {
      const stop = new AbortController();
      const began = performance.now();
      let runs = 0;
      const run = () => ++runs === jobs && stop.abort();
      await queue.work(run, { concurrency, signal: stop.signal });
      return performance.now() - began;
    },
  };
}

async function openBullMQ() {
  const { Queue, Worker } = await import("bullmq");
  const [host, port] = addresses.split(":");
  const connection = { host, port: Number(port) };
  const redis = new (await import("ioredis")).Redis(connection);
  const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });
  return {
    clear: () => redis.flushall(),
    async enqueue(jobs) {
      for (let first = 0; first < jobs.length; first += bullMQBulkJobs) {
        const chunk = jobs.slice(first, first + bullMQBulkJobs);
        await queue.addBulk(chunk.map((data) => ({ name: "job", data })));
      }
    },
    async drain(jobs, concurrency) {
      const worker = new Worker("jobs", async () => {}, { connection, concurrency, autorun: false });
      const drained = Promise.withResolvers();
      let completed = 0;
      worker.on("completed", () => ++completed === jobs && drained.resolve());
      worker.on("error", fail);
      await worker.waitUntilReady();
      const began = performance.now();
      worker.run().catch(fail);
      await drained.promise;
      const elapsed = performance.now() - began;
      await worker.close();
      return elapsed;
    },
  };
}

function fail(error) {
  console.error(error);
  process.exit(1);
}

const randomText = (length) => randomBytes(length).toString("hex").slice(0, length);

/** Returns a job of about 2 KB. */
function newOrder() {
  const newLine = () => ({ sku: randomText(12), title: randomText(80), cents: randomInt(1e5) });
  return { value: randomText(Number(valueBytes)), lines: Array.from({ length: 14 }, newLine) };
}

// The jobs are made once, so that their making is not measured.
const plainJobs = [{ value: "x".repeat(Number(valueBytes)) }];
const largeJobs = Array.from({ length: 1000 }, newOrder);

const queue = await (library === "bullmq" ? openBullMQ() : openDrystone());
for await (const line of createInterface({ input: process.stdin })) {
  const { action, jobs, slots, isLarge } = JSON.parse(line);
  let elapsed = 0;
  if (action === "clear") {
    await queue.clear();
  } else if (action === "enqueue") {
    const source = isLarge ? largeJobs : plainJobs;
    await queue.enqueue(Array.from({ length: jobs }, (_, index) => source[index % source.length]));
  } else {
    elapsed = await queue.drain(jobs, slots);
  }
  console.log(elapsed);
}
process.exit(0);
