/**
 * A worker for TestOrderedGroups. groupworkers_test.go describes its jobs.
 *
 * The arguments are its name, the journal's path, its concurrency, and the lease in milliseconds.
 */
import { appendFileSync, existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, type Job, Queue } from "drystone";

const [name = "", journal = "", slots, lease] = process.argv.slice(2);

async function handle(value: string, job: Job): Promise<void> {
  const [group = "", number = "", failures, ...gate] = value.split(" ");
  const record = (event: string): void => {
    appendFileSync(journal, `${event} ${group} ${number} ${job.lease} ${name}\n`);
  };
  record("start");
  await sleep(2);
  while (!existsSync(gate.join(" "))) {
    await sleep(20);
  }
  const fails = job.deliveries <= Number(failures);
  record(fails ? "failed" : "done");
  job.checkLease();
  record("held");
  if (fails) {
    throw new Error("a planned failure");
  }
}

await new Queue<string>(new Client(), "jobs").work(handle, {
  concurrency: Number(slots),
  leaseMs: Number(lease),
  maxDeliveries: Infinity,
  backoffMs: 100,
  maxBackoffMs: 1000,
});
