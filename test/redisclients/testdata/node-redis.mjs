import assert from "node:assert/strict";
import fs from "node:fs";
import { createClient } from "redis";

const ca = process.env.REDIS_CA;
const socket = ca ? { tls: true, ca: fs.readFileSync(ca) } : {};
const r = await createClient({ url: process.env.REDIS_URL, socket }).connect();

assert.equal(await r.set("n", "1", { EX: 100 }), "OK");
assert.deepEqual(await Promise.all([r.lPush("jobs", ["a", "b"]), r.incr("n")]), [2, 2]);
assert.deepEqual(await r.brPop(["none", "jobs"], 1), { key: "jobs", element: "a" });
await r.watch("n");
assert.deepEqual(await r.multi().incr("n").get("n").exec(), [3, "3"]);
assert.deepEqual(await r.keys("*"), ["jobs", "n"]);
assert.equal(await r.get("none"), null);
await r.close();
