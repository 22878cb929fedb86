/** A holder for TestSharedLock. lockholders_test.go describes it, and the arguments. */
import { appendFileSync, existsSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, LeaseLostError, type Lock } from "drystone";

const [name = "", journal = "", barrier = "", ttl] = process.argv.slice(2);

async function hold(lock: Lock): Promise<void> {
  const record = (event: string): void => {
    appendFileSync(journal, `${event} 0 0 ${lock.token} ${name}\n`);
  };
  record("start");
  await sleep(20);
  if (existsSync(barrier)) {
    writeSync(1, "waits at the barrier\n");
  }
  while (existsSync(barrier)) {
    await sleep(10);
  }
  record("done");
  lock.check();
  record("held");
}

try {
  await new Client().withLock("lock", hold, { ttlMs: Number(ttl) });
} catch (error) {
  if (!(error instanceof LeaseLostError)) {
    throw error;
  }
  process.exitCode = 3;
}
