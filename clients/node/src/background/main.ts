/**
 * The background thread of a client. It sends all requests of workers and locks, and runs none of
 * the program's code. So it renews leases on time, however long a handler blocks its event loop.
 */
import { type MessagePort, parentPort } from "node:worker_threads";

import { Cluster, Failures } from "../cluster.ts";
import type { Addressed, Command, Notice, Refusal } from "../messages.ts";
import type { Settings } from "../settings.ts";
import { LockHolder } from "./lock.ts";
import { Reporter } from "./reporter.ts";
import { QueueWorker } from "./worker.ts";

const port = parentPort as MessagePort;
const tasks = new Map<number, QueueWorker | LockHolder>();

async function run(number: number, task: QueueWorker | LockHolder): Promise<void> {
  tasks.set(number, task);
  let refusal: Refusal | undefined;
  try {
    await task.run();
  } catch (error) {
    if (!(error instanceof Failures)) {
      throw error; // a bug ends the thread, and with it all tasks
    }
    refusal = { message: `${task.failurePrefix}: ${error.message}`, code: error.cause.code };
  }
  tasks.delete(number);
  port.postMessage({ type: "ended", refusal, task: number } satisfies Addressed<Notice>);
}

function createReporter(task: number): Reporter {
  return new Reporter((notice) => {
    port.postMessage({ ...notice, task } satisfies Addressed<Notice>);
  });
}

function execute(cluster: Cluster, command: Addressed<Command>): void {
  const task = tasks.get(command.task);
  switch (command.type) {
    case "work":
      void run(command.task, new QueueWorker(cluster, command.spec, createReporter(command.task)));
      break;
    case "lock":
      void run(command.task, new LockHolder(cluster, command.spec, createReporter(command.task)));
      break;
    case "results":
      (task as QueueWorker | undefined)?.receive(command.results);
      break;
    case "stop":
      task?.stop();
      break;
  }
}

port.once("message", (settings: Settings) => {
  // Each idle worker and each waiter of a lock occupies a connection. With a bound, they would leave
  // none for the renewals.
  const cluster = new Cluster(settings, Infinity);
  port.on("message", (command: Addressed<Command>) => {
    execute(cluster, command);
  });
});
