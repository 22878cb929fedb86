// A countingWriter of resend_test.go: ioredis with its default settings.
import readline from "node:readline";
import Redis from "ioredis";

const r = new Redis(process.argv[2]);
r.on("error", () => {}); // it would print each lost connection

/** @param {number} write */
async function increment(write) {
  const key = `n:${write}`;
  if (write % 2 === 0) {
    await r.incr(key);
    return;
  }
  const replies = await r.pipeline().set("latest", write).incr(key).exec();
  const [error] = replies[1];
  if (error) throw error;
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  increment(Number(line)).then(
    () => console.log("acknowledged", line),
    () => console.log("failed", line),
  );
}
