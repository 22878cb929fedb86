// Runs a plain job, a delayed one that fails once, and a flow.
//
// getWorkers may not list all workers, because it relies on CLIENT LIST. That shows only the
// caller's node and, without an admin token, only the clients that share the caller's token.
//
// Workers do not always get jobs in the order in which they began to wait. Waking a blocked worker
// takes one round of replication, in which a worker that has just started may take the job.
import assert from "node:assert/strict";
import { FlowProducer, Queue, QueueEvents, Worker } from "bullmq";
import { connection } from "./connection.mjs";

async function send(job) {
  if (job.name === "flaky" && job.attemptsMade === 0) throw new Error("the first attempt");
  return job.name === "report" ? Object.values(await job.getChildrenValues()) : `sent to ${job.data.to}`;
}

const queue = new Queue("mails", { connection, defaultJobOptions: { removeOnComplete: 1000, removeOnFail: 5000 } });
const worker = new Worker("mails", send, { connection });

const events = new QueueEvents("mails", { connection, lastEventId: "0" });
const flows = new FlowProducer({ connection });
const all = [worker, queue, events, flows];
for (const one of all) one.on("error", assert.ifError);

const children = [{ name: "mail", queueName: "mails", data: { to: "cleo" } }];
const jobs = [
  await queue.add("mail", { to: "anna" }),
  await queue.add("flaky", { to: "ben" }, { delay: 50, priority: 1, attempts: 2, backoff: 50 }),
  (await flows.add({ name: "report", queueName: "mails", children })).job,
];
assert.deepEqual(await Promise.all(jobs.map((job) => job.waitUntilFinished(events))),
  ["sent to anna", "sent to ben", ["sent to cleo"]]);
assert.equal(await queue.getCompletedCount(), 4);
assert.equal(await queue.getWorkersCount(), 1);
for (const one of all) await one.close();
