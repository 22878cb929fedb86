// Runs socket.io servers on the two nodes in its arguments, each with one user.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createAdapter } from "@socket.io/redis-adapter";
import Redis from "ioredis";
import { Server } from "socket.io";
import { io } from "socket.io-client";

setTimeout(() => assert.fail("timed out"), 60_000);

async function start(address) {
  const publisher = new Redis("redis://" + address);
  const subscriber = publisher.duplicate();
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const server = new Server(http, { adapter: createAdapter(publisher, subscriber) });
  server.on("connection", (socket) => socket.join("room"));
  await subscriber.ping(); // it follows the subscriptions
  const user = io("http://127.0.0.1:" + http.address().port, { transports: ["websocket"] });
  await new Promise((resolve) => user.once("connect", resolve));
  return { server, user };
}

// Requests to all servers count them by NUMSUB, so those need one node.
const all = [await start(process.argv[2]), await start(process.argv[2])];
assert.equal((await all[0].server.fetchSockets()).length, 2);

all.push(await start(process.argv[3]));
for (const [i, { server }] of all.entries()) {
  const received = all.map(({ user }) => new Promise((resolve) => user.once("news", resolve)));
  server.to("room").emit("news", i);
  assert.deepEqual(await Promise.all(received), [i, i, i]);
}
process.exit(0);
