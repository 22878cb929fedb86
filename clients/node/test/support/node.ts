/** Starts real nodes, and reads their state without the package. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after } from "node:test";

// A developer's variables must not lead a test to another cluster.
for (const name of Object.keys(process.env).filter((name) => name.startsWith("DRYSTONE_"))) {
  Reflect.deleteProperty(process.env, name);
}

export const binary =
  process.env.TEST_DRYSTONE ?? assert.fail("set TEST_DRYSTONE to the path of the drystone binary");

const root = mkdtempSync(join(tmpdir(), "drystone-node-"));
const stops: (() => Promise<unknown>)[] = [];
after(async () => {
  await Promise.all(stops.map((stop) => stop()));
  rmSync(root, { recursive: true });
});

/** Returns a new directory, which lasts until the file's tests have ended. */
export function createDirectory(): string {
  return mkdtempSync(join(root, "dir-"));
}

export interface DeadLetter {
  value: string;
  deliveries: number;
  error: string;
}

export interface Counts {
  size: number;
  reserved: number;
  delayed: number;
}

export const empty: Counts = { size: 0, reserved: 0, delayed: 0 };

export class Node {
  /** The node's host:port. */
  readonly address: string;

  constructor(address: string) {
    this.address = address;
  }

  /** Returns the JSON of a reply, or undefined after the status 404. */
  async call<T>(method: string, path: string, body?: unknown): Promise<T | undefined> {
    const response = await fetch(`http://${this.address}/v1/${path}`, {
      method,
      headers: { "Content-Type": "application/json", "Drystone-Timeout": "1m" },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok || response.status === 404, text);
    return response.ok ? (JSON.parse(text) as T) : undefined;
  }

  /** Enqueues jobs with exactly these texts. */
  async push(stack: string, ...values: string[]): Promise<void> {
    await this.call("POST", "txn", { then: [{ do: "push", stack, values }] });
  }

  /** Returns the texts of the waiting jobs, oldest first. */
  async waiting(stack: string): Promise<string[]> {
    const path = stackPath(stack, "/items?end=bottom&limit=10000");
    return (await this.call<{ values: string[] }>("GET", path))?.values ?? [];
  }

  async counts(stack: string): Promise<Counts> {
    const reply = await this.call<Partial<Counts>>("GET", stackPath(stack));
    return { size: reply?.size ?? 0, reserved: reply?.reserved ?? 0, delayed: reply?.delayed ?? 0 };
  }

  async dead(stack: string): Promise<DeadLetter[]> {
    return (await this.call<{ dead: DeadLetter[] }>("GET", stackPath(stack, "/dead")))?.dead ?? [];
  }

  /** Reserves the oldest job, and returns the number of that delivery. */
  async nextDelivery(stack: string): Promise<number | undefined> {
    const body = { stacks: [stack] };
    const reply = await this.call<{ items: { deliveries: number }[] }>("POST", "reserve", body);
    return reply?.items[0]?.deliveries;
  }

  /** Returns the value of a key, or undefined if it does not exist. */
  async read(key: string): Promise<string | undefined> {
    const response = await fetch(`http://${this.address}/v1/kv/${encodeURIComponent(key)}`);
    const text = await response.text();
    assert.ok(response.ok || response.status === 404, text);
    return response.ok ? text : undefined;
  }
}

function stackPath(stack: string, rest = ""): string {
  return `stacks/${encodeURIComponent(stack)}${rest}`;
}

/** Starts a cluster of one node, which runs until the file's tests have ended. */
export async function startNode(...flags: string[]): Promise<Node> {
  const addresses = ["--http=127.0.0.1:0", "--peer=127.0.0.1:0"];
  const storage = [`--dir=${createDirectory()}`, "--unsafe-no-fsync", "--disk-timeout=1m"];
  const child = spawn(binary, ["serve", "--log-format=json", ...addresses, ...storage, ...flags]);
  const closed = once(child, "close");
  process.on("exit", () => child.kill("SIGKILL"));
  stops.push(() => {
    child.kill("SIGKILL");
    return closed;
  });
  let log = "";
  await new Promise<void>((resolve, reject) => {
    createInterface(child.stderr).on("line", (line) => {
      log += `${line}\n`;
      if (line.includes("is the leader")) {
        resolve();
      }
    });
    closed.then(() => {
      reject(new Error(`the node has exited:\n${log}`));
    }, reject);
  });
  return new Node(/"http":"https?:\/\/([^"]+)"/.exec(log)?.[1] ?? assert.fail(log));
}
