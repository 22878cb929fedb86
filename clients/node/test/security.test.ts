import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { suite, test } from "node:test";
import { inspect } from "node:util";

import { Client, type ClientOptions, Queue, RefusedError, UnknownOutcomeError } from "drystone";

import { binary, createDirectory, startNode } from "./support/node.ts";
import { type FaultProxy, listen, startProxy } from "./support/proxy.ts";
import { concurrently, Program, rejection, setUp } from "./support/rig.ts";

/** Returns the directory and the token of a new CA. */
function createCerts(): { certs: string; ca: string; token: string } {
  const certs = createDirectory();
  const token = execFileSync(binary, ["cert", "init", certs], { stdio: "pipe" }).toString().trim();
  return { certs, ca: join(certs, "ca.pem"), token };
}

/** Returns a file with a self-signed certificate and its key, and a file with the former. */
function createClientCert(): { clientCert: string; clientCa: string } {
  const cwd = createDirectory();
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=client";
  execFileSync("openssl", `${request} -keyout key -out cert`.split(" "), { cwd, stdio: "pipe" });
  const both = ["cert", "key"].map((file) => readFileSync(join(cwd, file), "utf8"));
  writeFileSync(join(cwd, "both"), both.join(""));
  return { clientCert: join(cwd, "both"), clientCa: join(cwd, "cert") };
}

const { certs, ca, token } = createCerts();
const foreign = createCerts();
const { clientCert, clientCa } = createClientCert();
const [plain, secure, mutual, stranger] = await Promise.all([
  startNode(),
  startNode(`--certs=${certs}`),
  startNode(`--certs=${certs}`, `--client-ca=${clientCa}`),
  startNode(`--certs=${foreign.certs}`),
]);

/** Fails if anything that a log or an error tracker can print of a value has a token. */
function assertNoToken(value: unknown): void {
  const options = { depth: Infinity, showHidden: true, getters: true, maxStringLength: Infinity };
  const printed = inspect(value, options) + JSON.stringify(value);
  assert.ok(!printed.includes(token) && !printed.includes(foreign.token), "a token has leaked");
}

/** Returns an address of a proxy that the client does not take for the loopback interface. */
function asRemote(proxy: FaultProxy): string {
  return proxy.address.replace("127.0.0.1", "0.0.0.0");
}

suite("TLS and tokens", concurrently, () => {
  const working: Record<string, ClientOptions> = {
    "a CA": { endpoints: secure.address, ca },
    "the directory of a CA": { endpoints: `https://${secure.address}/`, ca: certs },
    "a client certificate": { endpoints: mutual.address, ca, clientCert },
    "a bad certificate at one endpoint": { endpoints: [stranger.address, secure.address], ca },
  };
  for (const [name, options] of Object.entries(working)) {
    test(`work with ${name}, and no object shows the token`, async () => {
      const client = new Client({ token, ...options });
      const queue = new Queue(client, name);
      const seen: unknown[] = [];
      await queue.enqueue(1);
      await queue.work((_, job) => seen.push(job), { untilEmpty: true });
      await client.withLock(`${name}.lock`, (lock) => seen.push(lock));
      assert.equal(seen.length, 2);
      assertNoToken([client, queue, seen]);
    });
  }

  const mistakes: Record<string, [ClientOptions, RegExp]> = {
    "a wrong token": [{ ca, token: foreign.token }, /unauthenticated.*DRYSTONE_TOKEN/],
    "no token": [{ ca, token: "" }, /unauthenticated.*DRYSTONE_TOKEN/],
    "no CA": [{}, /tls_required.*DRYSTONE_CA/],
    "the CAs of Node.js": [{ endpoints: `https://${secure.address}` }, /Check DRYSTONE_CA/],
    "another CA": [{ ca: foreign.ca }, /Check DRYSTONE_CA/],
    "a port without TLS": [{ ca, endpoints: plain.address }, /does not use TLS/],
    "no client certificate": [{ ca, endpoints: mutual.address }, /DRYSTONE_CLIENT_CERT/],
    "another client certificate": [
      { ca, endpoints: mutual.address, clientCert: createClientCert().clientCert },
      /DRYSTONE_CLIENT_CERT/,
    ],
  };
  for (const [name, [options, advice]] of Object.entries(mistakes)) {
    test(`explain ${name} to each kind of call`, async (t) => {
      const client = new Client({ endpoints: secure.address, token, ...options });
      const queue = new Queue(client, "refused");
      const { signal } = t;
      for (const call of [
        () => queue.enqueue(1),
        () => queue.work(() => 0, { signal }),
        () => client.withLock("refused", () => 0, { signal }),
      ]) {
        const error = await rejection(call(), RefusedError);
        assert.match(error.message, advice);
        assertNoToken(error);
      }
    });
  }

  test("refuse a write whose handshake has failed", async (t) => {
    const endpoints = await listen(
      t,
      createServer((socket) => socket.destroy()),
    );
    const queue = new Queue(new Client({ endpoints, ca, token }), "jobs");
    const error = await rejection(queue.enqueue(1, { retryForMs: 0 }), RefusedError);
    assert.equal(error.code, undefined);
    assert.match(error.message, /no node has replied/);
  });

  test("come from the environment, and stay out of NODE_DEBUG", async (t) => {
    const program = new Program(t, "useEverything", "environment", {
      DRYSTONE_ENDPOINTS: mutual.address,
      DRYSTONE_TOKEN: `${token}\n`,
      DRYSTONE_CA: ca,
      DRYSTONE_CLIENT_CERT: clientCert,
      NODE_DEBUG: "http,https,net,tls,worker",
    });
    await program.endsWith(0);
    assert.match(program.stderr, /^HTTP \d+/m);
    assertNoToken(program.stderr);
  });

  test("are checked despite NODE_TLS_REJECT_UNAUTHORIZED", async (t) => {
    const program = new Program(t, "enqueue", "jobs", {
      DRYSTONE_ENDPOINTS: stranger.address,
      DRYSTONE_TOKEN: token,
      DRYSTONE_CA: ca,
      NODE_TLS_REJECT_UNAUTHORIZED: "0",
    });
    await program.endsWith(1);
    assert.match(program.stderr, /Check DRYSTONE_CA/);
    assertNoToken(program.stderr);
  });

  test("refuse invalid settings with a TypeError that has no secret", () => {
    const settings: unknown[] = [
      ...[{ token: `${token} x` }, { endpoint: secure.address }, { wrap: 1 }, { endpoints: "" }],
      ...[{ endpoints: `https://user:${token}@${secure.address}` }, { endpoints: "redis://a:1" }],
      { endpoints: `https://${secure.address}/?token=${token}` },
      { endpoints: `http://${secure.address}`, ca, token },
      ...[{ ca: join(certs, "missing") }, { ca: join(certs, "tokens") }, { clientCert: ca }],
      { ca: readFileSync(ca, "utf8") },
    ];
    for (const options of settings) {
      const create = (): Client =>
        new Client({ endpoints: secure.address, ...(options as object) });
      assert.throws(create, (error) => {
        assertNoToken(error);
        return error instanceof TypeError;
      });
    }
  });
});

suite("a token without TLS", concurrently, () => {
  test("is not sent to a remote port that requires TLS", async (t) => {
    const proxy = await startProxy(t, secure);
    void proxy.once("livez", (exchange) => {
      exchange.reply(502);
    });
    const client = new Client({ endpoints: asRemote(proxy), token });
    for (const call of [
      () => new Queue(client, "jobs").enqueue(1),
      () => client.withLock("lock", () => 0),
    ]) {
      assert.equal((await rejection(call(), RefusedError)).code, "tls_required");
    }
    assertNoToken(proxy.exchanges);
  });

  test("is sent on a trusted network, after a check of each new connection", async (t) => {
    const proxy = await startProxy(t, plain);
    const queue = new Queue(new Client({ endpoints: asRemote(proxy), token }), "jobs");
    await queue.enqueue(1);
    assert.equal(proxy.seen("push")[0]?.headers.authorization, `Bearer ${token}`);
    void proxy.once("push", (exchange) => {
      exchange.drop();
    });
    proxy.fault = (exchange) => {
      exchange.refuse(400, "tls_required"); // the node has restarted with TLS
    };
    await rejection(queue.enqueue(2), UnknownOutcomeError);
    assert.deepEqual(
      proxy.exchanges.map(({ kind }) => kind),
      ["livez", "push", "push", "livez"],
    );
  });

  test("stays out of the errors about a server that echoes it", async (t) => {
    const { queue, proxy, work } = await setUp(t, plain, { token });
    for (const status of [200, 400]) {
      proxy.fault = (exchange) => {
        exchange.reply(status, JSON.stringify(exchange.headers));
      };
      assertNoToken(await rejection(queue.enqueue(1), Error));
      assertNoToken(
        await rejection(
          work(() => 0),
          RefusedError,
        ),
      );
    }
  });
});
