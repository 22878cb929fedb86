// The load of counted.go for BullMQ. After each phase it prints a line, and waits for one.
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const [host, port] = process.argv[1].split(":");
const [callers, valueBytes, packet, backlog, ...phases] = process.argv.slice(2).map(Number);
const options = { host, port: +port, maxRetriesPerRequest: null };
const connection = packet ? sendInPackets(new Redis(options)) : options;
const data = "x".repeat(valueBytes);
const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });

// sendInPackets makes a client send its scripts in packets of equal size, one packet at a time.
function sendInPackets(client) {
  const send = client.sendCommand.bind(client);
  const scripts = [];
  let sending;
  async function sendAll() {
    while (scripts.length) {
      await setTimeout(scripts.length < packet ? 10 : 0);
      client.stream.cork();
      const replies = scripts.splice(0, packet).map((script) => send(script));
      client.stream.uncork();
      await Promise.all(replies);
    }
    sending = null;
  }
  client.sendCommand = (command, pipeline) => {
    if (pipeline || !command.name.startsWith("eval")) return send(command, pipeline);
    scripts.push(command);
    sending ??= sendAll();
    return command.promise;
  };
  return client;
}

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
