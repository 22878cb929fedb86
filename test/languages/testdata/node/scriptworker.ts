/** Runs jobs that are scripts of calls. pipelinescript_test.go describes them, and the arguments. */
import { existsSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, GiveUp, type Job, type JobOptions, Queue, RefusedError } from "drystone";

const jobsPerStack = 3;
const backoffMs = 50;

interface Script {
  id: string;
  calls: Call[];
}

/** Go leaves out the fields that have their zero value. */
interface Call {
  do: string;
  stack?: string;
  unique?: string;
  part?: string;
  parts?: string[];
  value?: Script;
  options?: {
    unique?: string;
    keep_ms?: number;
    delay_ms?: number;
    group?: string;
    first?: boolean;
  };
  number?: number;
  path?: string;
}

interface Receipt {
  id: string;
  lease: number;
  language: string;
  answers: unknown[];
}

function note(event: string, job: Job): void {
  writeSync(1, `${event} ${(JSON.parse(job.value) as Script).id} ${job.lease}.\n`);
}

async function printRun(job: Job, run: () => Promise<void>): Promise<void> {
  note("began", job);
  try {
    await run();
  } finally {
    note("ended", job);
  }
}

function readOptions(call: Call): JobOptions {
  const { keep_ms: keepMs, delay_ms: delayMs, ...others } = call.options ?? {};
  return { ...others, keepMs, delayMs };
}

async function readResult(queue: Queue, unique: string): Promise<string | null> {
  try {
    return ((await queue.result(unique)) as string).trim();
  } catch (error) {
    if (error instanceof RefusedError && error.code === "no_such_key") {
      return null;
    }
    throw error;
  }
}

async function readHistory(queue: Queue, unique: string): Promise<string[] | null> {
  const history = await queue.history(unique);
  if (!history) {
    return null;
  }
  const runs = history.runs.map((run) => `${run.error ? "failed" : "ok"} ${run.delivery}`);
  return [history.state, ...history.missing, ...runs];
}

async function runCall(call: Call, job: Job, receipt: Receipt): Promise<void> {
  const { stack = job.stack, unique = "", part = "", parts = [], number = 0, path = "" } = call;
  const queue = new Queue(client, stack);
  switch (call.do) {
    case "enqueue_on_ack":
      queue.enqueueOnAck(job, call.value, readOptions(call));
      break;
    case "enqueue_when": {
      const options = readOptions(call) as JobOptions & { unique: string; keepMs: number };
      receipt.answers.push((await queue.enqueueWhen(parts, call.value, options)).duplicate);
      break;
    }
    case "arrive":
      queue.arrive(job, unique, part);
      break;
    case "abandon":
      receipt.answers.push(await queue.abandon(unique));
      break;
    case "set_result":
      job.setResult(String(job.lease).padEnd(number));
      break;
    case "result":
      receipt.answers.push(await readResult(queue, unique));
      break;
    case "history":
      receipt.answers.push(await readHistory(queue, unique));
      break;
    case "fail_until":
      if (job.deliveries < number) {
        throw new Error("not yet");
      }
      break;
    case "hold":
      if (!existsSync(path)) {
        note("holds", job);
      }
      while (!existsSync(path)) {
        await sleep(10);
      }
      break;
    case "report":
      queue.enqueueOnAck(job, receipt);
      break;
    default:
      throw new GiveUp(`the call ${call.do} is unknown`);
  }
}

async function handle(script: Script, job: Job): Promise<void> {
  const receipt = { id: script.id, lease: job.lease, language: "typescript", answers: [] };
  for (const call of script.calls) {
    await runCall(call, job, receipt);
  }
}

const [lease, history, ...stacks] = process.argv.slice(2);
const client = new Client({ wrap: printRun });
await Promise.all(
  stacks.map((stack) =>
    new Queue<Script>(client, stack).work(handle, {
      concurrency: jobsPerStack,
      leaseMs: Number(lease),
      historyMs: Number(history),
      maxDeliveries: 1000,
      backoffMs,
      maxBackoffMs: backoffMs,
    }),
  ),
);
