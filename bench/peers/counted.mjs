// The load of counted.go for BullMQ. After each phase it prints a line, and waits for one.
import { once } from "node:events";
import { Queue, Worker } from "bullmq";

const [host, port] = process.argv[1].split(":");
const [callers, valueBytes, backlog, ...phases] = process.argv.slice(2).map(Number);
const connection = { host, port: +port };
const data = "x".repeat(valueBytes);
const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });

// meet resolves when one of the other side has called it too.
const [producers, handlers] = [[], []];
const meet = (own, other) => (other.length ? other.shift()() : new Promise((resolve) => own.push(resolve)));

async function runPhase(jobs, afterAdd) {
  async function produce() {
    while (jobs-- > 0) await queue.add("job", data).then(afterAdd);
  }
  await Promise.all(Array.from({ length: callers }, produce));
  console.log();
  await once(process.stdin, "data");
}

await runPhase(backlog);
new Worker("jobs", async () => meet(handlers, producers), { connection, concurrency: callers }).on("error", (error) => {
  console.error(error);
  process.exit(1);
});
for (const jobs of phases) await runPhase(jobs, () => meet(producers, handlers));
process.exit(0);
