// A producer or a worker of BullMQ: ROLE SENTINEL... failover_libraries_test.go describes its output.
import readline from "node:readline";
import { setTimeout } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const [role, ...addresses] = process.argv.slice(2);
const sentinels = addresses.map((a) => a.split(":")).map(([host, port]) => ({ host, port: +port }));
const connection = { name: "mymaster", sentinels, failoverDetector: true, db: 1 };
const logError = (error) => console.error(new Date().toISOString(), error.message);

if (role === "worker") {
  const run = async (job) => console.log("ran", await setTimeout(5, job.data));
  new Worker("jobs", run, { connection, concurrency: 4 }).on("error", logError);
} else {
  const queue = new Queue("jobs", { connection }).on("error", logError);
  for await (const job of readline.createInterface(process.stdin)) {
    queue.add("job", job, { removeOnComplete: true }).then(
      () => console.log("acknowledged", job),
      () => console.log("failed", job),
    );
  }
}
