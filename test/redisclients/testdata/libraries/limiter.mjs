import assert from "node:assert/strict";
import Redis from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { connection } from "./connection.mjs";

const limiter = new RateLimiterRedis({ storeClient: new Redis(connection), points: 10, duration: 3600 });

assert.equal((await limiter.consume("anna", 9)).remainingPoints, 1);
await assert.rejects(limiter.consume("anna", 2), (refusal) => refusal.msBeforeNext > 3_000_000);
assert.equal((await limiter.consume("ben")).remainingPoints, 9);
await limiter.client.quit();
