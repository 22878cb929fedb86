// Writes for ever through the sentinels in its arguments, and prints the node of each write.
import fs from "node:fs";
import { setTimeout } from "node:timers/promises";
import Redis from "ioredis";

const tls = process.env.REDIS_CA && { ca: fs.readFileSync(process.env.REDIS_CA) };
const r = new Redis({
  name: "drystone",
  sentinels: process.argv.slice(2).map((a) => a.split(":")).map(([host, port]) => ({ host, port: +port })),
  ...(tls && { password: process.env.REDIS_TOKEN, tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
});
r.on("error", (error) => console.error("ioredis:", error.message));

for (;;) {
  try {
    await r.incr("ioredis");
    console.log((await r.info("raft")).match(/raft_node_id:(\d+)/)[1]);
  } catch {}
  await setTimeout(50);
}
