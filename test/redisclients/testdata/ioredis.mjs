import assert from "node:assert/strict";
import fs from "node:fs";
import Redis from "ioredis";

const ca = process.env.REDIS_CA;
const r = new Redis(process.env.REDIS_URL, ca ? { tls: { ca: fs.readFileSync(ca) } } : {});
r.on("error", assert.ifError);

assert.equal(await r.set("n", "1", "EX", 100), "OK");
assert.deepEqual(await r.pipeline().lpush("jobs", "a", "b").incr("n").exec(), [[null, 2], [null, 2]]);
assert.deepEqual(await r.brpop("none", "jobs", 1), ["jobs", "a"]);
await r.watch("n");
assert.deepEqual(await r.multi().incr("n").get("n").exec(), [[null, 3], [null, "3"]]);
assert.deepEqual((await r.scanStream({ count: 1 }).toArray()).flat(), ["jobs", "n"]);
assert.equal(await r.get("none"), null);
await r.quit();
