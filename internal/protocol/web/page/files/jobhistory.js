// Reads what is known of the job with a unique name: its state, the parts for which it waits, and
// its recorded runs. Clients store the last two in keys, to which anything may have been written:
//
//   STACK.when/NAME          the head of a job that waits for parts: {id, parts, push, alarm}
//   STACK.when/NAME/ID       the number of missing parts; it expires when the wait ends
//   STACK.when/NAME/ID/PART  a missing part
//   STACK.runs/NAME@SUFFIX   a run; SUFFIX is "done" for a success, and a number for a failure
import { readNow } from "./confirm.js";
import { rowsOf } from "./listing.js";
import { encodeName, nameOf, pathOf } from "./names.js";
import { maxPageRows } from "./scan.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./jobs.js").Stack} Stack */
/** @typedef {import("./jobs.js").Job & {job:number, state:string}} NamedJob */

/**
 * The record of a run. `fields` is null if it is malformed, and `text` is the whole record.
 * @typedef {{key:string, revision:number, text:string, fields:Record<string, any>|null}} Run
 */

/**
 * The parts that a job lacks. `began` is their revision. `count` and `leftMs` are missing once its wait has ended.
 * @typedef {{head:Record<string, any>, missing:string[], hasMore:boolean, began:number, count?:number, leftMs?:number}} Wait
 */

/**
 * `job` is null unless the store has the job, or keeps its name. `runs` are the newest, oldest first.
 * @typedef {{state:string, job:NamedJob|null, wait:Wait|null, runs:Run[], hasOlderRuns:boolean}} History
 */

const maxParts = 50;
const maxRuns = 25;
const maxRunPages = 5;

/** A name that is too long, missing, or of another type. */
const absent = [400, 404, 409];

/** @type {(name:string, unique:string)=>string} */
export const jobPath = (name, unique) =>
  pathOf("stacks", name, `/job?unique=${encodeName(unique)}`);

/** Returns the object in a JSON text, or null if it has none. @param {string} text */
function parseObject(text) {
  try {
    const value = JSON.parse(text);
    return typeof value === "object" && !Array.isArray(value) ? value : null;
  } catch {
    return null;
  }
}

/** Returns the value of a key, or null. @type {(app:App, key:string)=>Promise<string|null>} */
async function readText(app, key) {
  const { status, bytes } = await readNow(app, pathOf("kv", key), absent);
  return status === 200 ? new TextDecoder().decode(bytes) : null;
}

/** Returns the head of a job that has not been enqueued yet, or null. @type {(p:Stack, unique:string)=>Promise<Record<string, any>|null>} */
export async function readHead({ app, name }, unique) {
  const head = parseObject((await readText(app, `${name}.when/${unique}`)) ?? "");
  return typeof head?.id === "string" && head.push ? head : null;
}

/** @type {(p:Stack, unique:string)=>Promise<Wait|null>} */
async function readWait({ app, name }, unique) {
  const head = await readHead({ app, name }, unique);
  if (!head) return null;
  const counterKey = `${name}.when/${unique}/${head.id}`;
  // One request reads the counter and the first parts, so they agree.
  const path = `v1/browse?type=key&limit=${maxParts + 1}&prefix=${encodeName(counterKey)}`;
  const { status, body } = await readNow(app, path, absent);
  if (status !== 200) return null;
  const rows = rowsOf(body);
  const counter = rows.find((row) => row.name === counterKey);
  const missing = rows
    .filter((row) => row.name.startsWith(`${counterKey}/`))
    .map((row) => row.name.slice(counterKey.length + 1));
  if (missing.length === 0) return null; // the last part has just arrived
  const count = counter && (Number(counter.value) || missing.length);
  const began = Number(String(rows.at(-1)?.revision).slice(1));
  const leftMs = counter?.expires_in_ms;
  return { head, missing, hasMore: Boolean(body.next), began, count, leftMs };
}

/** Lists the records of a job, oldest first. Workers' clocks may differ, so revisions give the order. @type {(p:Stack, unique:string)=>Promise<{key:string, revision:number}[]>} */
async function listRuns({ app, name }, unique) {
  const prefix = `${name}.runs/${unique}@`;
  const keys = [];
  let after = "";
  for (let page = 1; page === 1 || after; page++) {
    // Past the limit, skip to the success, which sorts after all failures.
    if (page > maxRunPages) after = `${prefix}d`;
    const query = `prefix=${encodeName(prefix)}&limit=${maxPageRows}&after=${encodeName(after)}`;
    const { body } = await readNow(app, `v1/kv?${query}`, absent);
    for (const row of body.keys || []) {
      const key = nameOf(row.key, row.encoding);
      // Other suffixes belong to a longer name that contains an @.
      if (!/^(done|\d+)$/.test(key.slice(prefix.length))) continue;
      keys.push({ key, revision: Number(row.revision.slice(1)) });
    }
    if (page > maxRunPages) break;
    after = nameOf(body.next || "", body.encoding);
  }
  return keys.sort((a, b) => a.revision - b.revision);
}

/** @type {(p:Stack, unique:string, known:Run[])=>Promise<{runs:Run[], hasOlderRuns:boolean}>} */
async function readRuns(p, unique, known) {
  const keys = await listRuns(p, unique);
  const reads = keys.slice(-maxRuns).map(async ({ key, revision }) => {
    const same = known.find((run) => run.key === key && run.revision === revision);
    if (same) return same;
    const text = await readText(p.app, key);
    return text === null ? null : { key, revision, text, fields: parseObject(text) };
  });
  const runs = (await Promise.all(reads)).filter((run) => run !== null);
  return { runs, hasOlderRuns: keys.length > maxRuns };
}

/** Returns the dead letter that a job's alarm has become, or null. It may have another name. @type {(p:Stack, unique:string, wait:Wait)=>Promise<NamedJob|null>} */
async function readAlarm({ app, name }, unique, { head }) {
  const alarm = (typeof head.alarm === "string" && head.alarm) || unique;
  const { status, body } = await readNow(app, jobPath(`${name}.dead`, alarm), absent);
  return status === 200 ? { ...body, state: "dead" } : null;
}

/**
 * Returns the history of a job, or null if nothing has its name. It reads in the order in which a job
 * advances, so that the job cannot slip between two reads.
 * @param {Stack} p
 * @param {string} unique
 * @param {History|null} [previous] has the runs that need not be read again
 * @returns {Promise<History|null>}
 * @throws {import("./confirm.js").Refusal} if a request fails
 */
export async function readHistory(p, unique, previous) {
  const wait = await readWait(p, unique);
  // An earlier job of the same name must not hide a pending one.
  const isPending = wait?.count !== undefined;
  /** @type {NamedJob|null} */
  let job = null;
  if (!isPending) {
    const { status, body } = await readNow(p.app, jobPath(p.name, unique), [404, 409]);
    job = status === 200 ? body : null;
    // An older dead letter may have the name of the job.
    if (wait && (!job || job.state === "dead")) job = (await readAlarm(p, unique, wait)) || job;
  }
  const { runs, hasOlderRuns } = await readRuns(p, unique, previous?.runs || []);
  if (!job && !wait && runs.length === 0) return null;
  // IDs and revisions rise together, so a job that is newer than the wait is its dead letter.
  const last = runs.at(-1);
  const isDone = last?.key.endsWith("@done") && (!wait || last.fields?.job > wait.began);
  const state = isPending ? "pending" : job?.state || (isDone ? "done" : "removed");
  return { state, job, wait, runs, hasOlderRuns };
}
