import assert from "node:assert/strict";
import Redis from "ioredis";
import Redlock from "redlock";
import { connection } from "./connection.mjs";

const redlock = new Redlock([new Redis(connection)]);
const lock = await redlock.lock("locks:migrate", 60_000);

const rival = new Redlock([new Redis(connection)], { retryCount: 0 });
for (const one of [redlock, rival]) one.on("clientError", assert.ifError);
await assert.rejects(rival.lock("locks:migrate", 60_000), Redlock.LockError);
await lock.extend(120_000);
await lock.unlock();
await rival.lock("locks:migrate", 60_000);
await Promise.all([redlock.quit(), rival.quit()]);
