// A producer or a worker of BullMQ, as jobProgram in failover_libraries_test.go describes it.
import readline from "node:readline";
import { setTimeout } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { connection } from "./connection.mjs";

const logError = (error) => console.error(new Date().toISOString(), error.message);

if (process.argv[2] === "worker") {
  const run = async (job) => console.log("ran", await setTimeout(process.env.SHORT_JOBS ? 0 : 100 + 1400 * Math.random() ** 3, job.data));
  new Worker("jobs", run, { connection, concurrency: 4 }).on("error", logError);
} else {
  const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: 1000, removeOnFail: 5000 } });
  queue.on("error", logError);
  for await (const job of readline.createInterface(process.stdin)) {
    queue.add("job", job).then(
      () => console.log("acknowledged", job),
      () => console.log("failed", job),
    );
  }
}
