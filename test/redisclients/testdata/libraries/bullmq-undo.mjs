// Flushes the database under a running queue, and runs the manual's undo. Each job must run once.
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const [host, port, undo] = process.argv.slice(2);
const connection = { host, port: +port };
const sh = (line) => execSync(line, { encoding: "utf8" });
const until = async (done) => { while (!(await done())) await setTimeout(100); };

const sent = [], ran = [], queue = new Queue("mails", { connection });
const add = (options) => queue.add("mail", sent[sent.push(`mail ${sent.length}`) - 1], options);
const send = async (job) => { ran.push(job.data); };
await queue.pause(); // for a backlog; the flush ends the pause
const worker = new Worker("mails", send, { connection });
for (let i = 0; i < 60; i++) await add([{}, { priority: 2 }, { delay: 500 }][i % 3]);
sh(`redis-cli -h ${host} -p ${port} flushdb`);
assert.equal((await add()).id, "1");

await until(async () => await add() && /flush/i.test(sh("drystone inspect $folder --writes 2>&1 || true")));
assert.match(sh(`${undo.split("\n")[0]}
  drystone export $folder --before $index | drystone import --merge --dry-run 2>&1`), /warning: .* differs .*"bull:mails:1"/);

sh(undo);
const second = new Worker("mails", send, { connection: { ...connection, db: 9 } });
const restored = new Queue("mails", { connection: { ...connection, db: 9 } });
await restored.resume();
await add();
await until(() => ran.length >= sent.length);
await Promise.all([worker.close(), second.close()]);
assert.equal(await restored.count() + await queue.count(), 0);
assert.deepEqual(ran.sort(), sent.sort());
await Promise.all([queue.close(), restored.close()]);
