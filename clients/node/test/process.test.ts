import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { suite, test, type TestContext } from "node:test";

import { Client } from "drystone";

import { empty, startNode } from "./support/node.ts";
import { concurrently, Program, until } from "./support/rig.ts";

const node = await startNode();

/** Starts a program on a new queue that has these jobs. */
async function start(
  t: TestContext,
  program: string,
  ...jobs: string[]
): Promise<[Program, string]> {
  const name = randomUUID();
  if (jobs.length > 0) {
    await node.push(name, ...jobs.map((job) => JSON.stringify(job)));
  }
  return [new Program(t, program, name, { DRYSTONE_ENDPOINTS: node.address }), name];
}

suite("a process", concurrently, () => {
  test("keeps a job through a blocked event loop", async (t) => {
    const [program, name] = await start(t, "blockForLeases", "job");
    await program.endsWith(0);
    assert.equal(program.stderr, "");
    assert.deepEqual(await node.dead(name), []);
    assert.deepEqual(await node.counts(name), empty);
  });

  test("enqueues and works under a test's fake timers", async (t) => {
    const [program, name] = await start(t, "useFakeTimers");
    await program.endsWith(0);
    assert.equal(program.stdout, "ran\n");
    assert.deepEqual(await node.counts(name), empty);
  });

  test("keeps a lock through a blocked event loop", async (t) => {
    const [program, name] = await start(t, "blockInLock");
    await program.prints("running");
    const other = new Client({ endpoints: node.address });
    await other.withLock(name, () => program.prints("leaving"));
    await program.endsWith(0); // with an overlap, its check or its release would have thrown
  });

  test("notices a lost lock while its event loop is blocked", async (t) => {
    const [program, name] = await start(t, "checkLockWhileBlocked");
    await program.prints("running");
    await node.call("DELETE", `kv/${name}`);
    await program.endsWith(1);
    assert.match(program.stderr, /LeaseLostError: the lock .* was lost/);
  });

  test("notices a lost lease while its event loop is blocked", async (t) => {
    const [program, name] = await start(t, "checkLeaseWhileBlocked", "job");
    await program.prints("running");
    await node.call("DELETE", `stacks/${name}`);
    await program.endsWith(0);
    assert.match(program.stderr, /LeaseLostError/);
  });

  test("notices timeoutMs while its event loop is blocked", async (t) => {
    const [program, name] = await start(t, "checkTimeoutWhileBlocked", "job");
    await program.endsWith(0);
    assert.match(program.stderr, /TimeoutError: the job has exceeded its 50 ms/);
    assert.equal((await node.dead(name)).length, 1);
  });

  test("fails an overdue job while its event loop is blocked, and goes on", async (t) => {
    const [program, name] = await start(t, "blockBeyondTimeout", "block", "next");
    await until("the job is dead", async () => (await node.dead(name)).length > 0);
    assert.deepEqual(await node.counts(name), { ...empty, size: 1 });
    program.proceed();
    await program.endsWith(0);
    assert.equal(program.stdout, "running\nran block\nran next\n");
    const [dead, ...others] = await node.dead(name);
    assert.match(dead?.error ?? "", /exceeded its 50 ms/);
    assert.deepEqual(others, []);
  });

  test("is killed after killAfterMs, and its job returns", async (t) => {
    const [program, name] = await start(t, "backtrack", "job");
    program.proceed();
    await program.endsWith("SIGKILL");
    assert.match(program.stderr, /job \d+ of stack .* still runs after killAfterMs/);
    await until("the job returns", async () => (await node.nextDelivery(name)) === 2);
  });

  test("acknowledges the jobs that end just before one that killAfterMs will kill", async (t) => {
    const [, name] = await start(t, "blockAfterQuickJobs", "a", "b", "c", "block");
    await until("only the last job is left", async () => {
      const { size, reserved } = await node.counts(name);
      return size === 0 && reserved === 1;
    });
  });

  test("is killed after killAfterMs although its job has failed as overdue", async (t) => {
    const [program] = await start(t, "blockWhenOverdue", "job");
    await program.endsWith("SIGKILL");
    assert.match(program.stderr, /still runs after killAfterMs/);
  });

  test("is killed after killAfterMs although its log is closed", async (t) => {
    const [program] = await start(t, "backtrack", "job");
    program.child.stderr.destroy();
    program.proceed();
    await until("the process is killed", () => program.child.signalCode === "SIGKILL");
  });

  test("dies of SIGTERM unless it asks for a handler", async (t) => {
    const [program] = await start(t, "ignoreSignals", "job");
    await program.prints("running");
    program.child.kill("SIGTERM");
    await program.endsWith("SIGTERM");
  });

  for (const [signal, status] of [
    ["SIGTERM", 143],
    ["SIGINT", 130],
  ] as const) {
    test(`finishes its job after ${signal}, and removes its handlers`, async (t) => {
      const [program, name] = await start(t, "handleSignals", "first", "second");
      await program.prints("running");
      program.child.kill(signal);
      await program.prints("signalled");
      program.proceed();
      await program.endsWith(0);
      assert.deepEqual(await node.counts(name), { ...empty, size: 1 });
      assert.equal(await node.nextDelivery(name), 1);
    });

    // Process 1 of a container would ignore the signal's default action.
    test(`exits by itself at a second ${signal}`, async (t) => {
      const [program] = await start(t, "handleSignals", "job");
      await program.prints("running");
      await until("the process exits", () => !program.child.kill(signal));
      await program.endsWith(status);
    });
  }

  test("takes a doubled signal for one, even if it handles the second late", async (t) => {
    const [program, name] = await start(t, "doubleSignal", "job");
    await program.endsWith(0);
    assert.deepEqual(await node.counts(name), empty);
  });

  test("takes a doubled signal for one, even if its worker stops between them", async (t) => {
    const [program] = await start(t, "doubleSignalWhenIdle");
    await program.endsWith(0);
  });

  for (const name of ["enqueue", "useEverything"]) {
    test(`exits without closing its client: ${name}`, async (t) => {
      const [program] = await start(t, name);
      await program.endsWith(0);
      assert.equal(program.stdout + program.stderr, "");
    });
  }

  test("gets no warning for many calls with one signal", async (t) => {
    const [program] = await start(t, "shareOneSignal");
    await program.endsWith(0);
    assert.doesNotMatch(program.stderr, /Warning/);
  });

  test("logs a job's text without its control characters", async (t) => {
    const [program] = await start(t, "fail", "\x1b[2J%s\ndrystone: forged");
    await program.endsWith(0);
    assert.match(program.stderr, /^drystone: job .*\\u001b\[2J%s\n\tdrystone: forged\n\t +at /);
  });
});
