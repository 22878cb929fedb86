// Times one of BullMQ's operations. The arguments are the address, the number of jobs and the operation.
import assert from "node:assert/strict";
import { once } from "node:events";
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";

const [address, size, name] = process.argv.slice(2), [host, port] = address.split(":");
const connection = { host, port: +port }, n = +size, prefix = `bull:${name}:`;
const queue = new Queue(name, { connection }), redis = new Redis(connection);
const add = () => queue.add("mail", { to: "anna@example.com", text: "x".repeat(100) });
const newWorker = (options) => new Worker(name, async () => "sent", { connection, autorun: false, ...options })
  .on("error", (error) => { console.error(error); process.exit(1); });

// fill replaces job 1 by n copies in a state, which is much faster than adding and running each.
async function fill(state) {
  await redis.del(prefix + "wait");
  for (let first = 1; first <= n; first += 1000) {
    await redis.eval(`local prefix, state, first, last = unpack(ARGV)
      local job = redis.call('hgetall', prefix .. 1)
      for id = first, last do
        redis.call('hset', prefix .. id, unpack(job))
        if state == 'completed' then redis.call('zadd', prefix .. state, id, id)
        else redis.call('lpush', prefix .. state, id) end
      end`, 0, prefix, state, first, Math.min(first + 999, n));
  }
  await redis.set(prefix + "id", n);
}

// time runs an operation, and compares the counts of jobs that are not 0.
async function time(operation, want) {
  const began = performance.now();
  await operation();
  console.log("seconds:", (performance.now() - began) / 1000);
  const counts = Object.entries(await queue.getJobCounts()).filter(([, count]) => count > 0);
  assert.deepEqual(Object.fromEntries(counts), want);
}

await add();
if (name === "removeOnComplete") {
  const count = Math.ceil(n / 100), worker = newWorker({ removeOnComplete: { count } });
  worker.run();
  await once(worker, "completed");
  await fill("completed");
  await time(() => Promise.all([once(worker, "completed"), add()]), { completed: count });
  await worker.close();
} else if (name === "stalled") {
  const worker = newWorker();
  await fill("active");
  await worker.moveStalledJobsToWait(); // the first check only marks the jobs
  await redis.del(prefix + "stalled-check");
  await time(() => worker.moveStalledJobsToWait(), { waiting: n });
  await worker.close();
} else if (name === "getJobs") {
  await fill("wait");
  await time(async () => assert.equal((await queue.getJobs(["waiting"])).length, n), { waiting: n });
} else {
  await fill("wait");
  await time(() => queue[name](), {});
}
await Promise.all([queue.close(), redis.quit()]);
