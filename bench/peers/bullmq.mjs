// The closed loop of jobs.go for BullMQ. Each line of the input has the milliseconds of a turn, and
// is answered with a sample, as by load.Turn.
import { createInterface } from "node:readline";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const [host, port] = process.argv[1].split(":");
const [callers, valueBytes] = process.argv.slice(2).map(Number);
const connection = { host, port: +port };
const warmUpJobs = 3000; // for Node's compiler

// With Valkey, a script returns after the waitCommands of valkey.go. They block the connection, so
// the scripts of one turn of the event loop share them.
if (process.argv.at(-1) === "true") {
  const send = Redis.prototype.sendCommand;
  Redis.prototype.sendCommand = function (command, ...rest) {
    const reply = send.call(this, command, ...rest);
    if (!command.name.startsWith("eval")) return reply;
    this.durable ??= new Promise(setImmediate).then(() => {
      this.durable = null;
      // Valkey 9.1 sometimes leaves pipelined commands unanswered until the connection sends more.
      const nudge = setInterval(() => this.ping(), 15);
      const waits = [this.call("WAIT", 1, 0), this.call("WAITAOF", 1, 1, 0)];
      return Promise.all(waits).finally(() => clearInterval(nudge));
    });
    return Promise.all([reply, this.durable]).then(([result]) => result);
  };
}

const handled = [];
const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });
const worker = new Worker("jobs", async (job) => handled[+job.data](), { connection, concurrency: callers });
worker.on("error", (error) => {
  console.error(error);
  process.exit(1);
});

async function takeTurn(total, minMs, minJobs) {
  const began = performance.now();
  const { latencies } = total;
  async function produce(_, producer) {
    const data = String(producer).padEnd(valueBytes);
    while (performance.now() - began < minMs || latencies.length < minJobs) {
      const start = performance.now();
      await Promise.all([new Promise((resolve) => (handled[producer] = resolve)), queue.add("job", data)]);
      latencies.push(performance.now() - start);
    }
  }
  await Promise.all(Array.from({ length: callers }, produce));
  total.seconds += (performance.now() - began) / 1000;
  const { seconds } = total;
  latencies.sort((a, b) => a - b);
  const [p50_ms, p99_ms] = [0.5, 0.99].map((share) => latencies[Math.floor(share * latencies.length)]);
  console.log(JSON.stringify({ seconds, per_second: latencies.length / seconds, p50_ms, p99_ms }));
}

const measured = { seconds: 0, latencies: [] };
let warm = false;
for await (const ms of createInterface({ input: process.stdin })) {
  if (warm) await takeTurn(measured, +ms, 1);
  else await takeTurn({ seconds: 0, latencies: [] }, +ms, warmUpJobs);
  warm = true;
}
await Promise.all([worker.close(), queue.close()]);
