// The done and failed jobs a minute, from the counts that the page has seen.
import { gapMs, maxQueues, queueKey } from "./lengths.js";

const minuteMs = 60_000;
const minSpanMs = 1500;
const minStalledMs = 10_000;
const minStalledRunningMs = 60_000; // while jobs run without a failure: they may only be long
const minRepeatedFailures = 2;

/**
 * @typedef {Object} Rates
 * @property {number} [doneRate] jobs a minute, or their count while `partialMs` is set
 * @property {number} [failedRate] like `doneRate`
 * @property {number} [partialMs] the time that the samples span, if that is less than a minute
 * @property {{ms:number, done:number, failed:number}} [recent] the counts behind the rates
 * @property {number} [stalledMs] how long jobs have waited with none done, if that is too long
 */

/**
 * The queue that was sampled least recently is first. From `stalledSince` on, each sample had
 * waiting jobs that neither a pause nor a rate excused, and showed no progress.
 * @type {Map<string, {at:number, waiting:number, done:number, failed:number, stalledSince?:number}[]>}
 */
const histories = new Map();

/**
 * Records the counts of a queue, and returns its rates over the last minute. Until a full minute is
 * sampled, it returns the counts since the first sample instead: scaled to a minute, 7 jobs in 12 s
 * would show as 35, although the queue's limit is 30. The first sample itself gives no figures.
 * @param {import("./queuerows.js").Queue} queue
 * @param {number} [at] in Unix milliseconds
 * @returns {Rates}
 */
export function sampleRates(queue, at = Date.now()) {
  const { waiting, reserved, paused, oldest_ms = 0, done, failed } = queue;
  if (done === undefined || failed === undefined) return {};
  const key = queueKey(queue);
  // Higher counts belong to a deleted stack, or to a reply that overtook this one.
  const samples = (histories.get(key) || []).filter(
    (s) => s.done <= done && s.failed <= failed && s.at <= at && at - s.at < minuteMs + gapMs,
  );
  const previous = samples.at(-1);
  // A client that pops jobs makes progress too, although the cluster counts none of them as done.
  const wasPopped = previous?.failed === failed && waiting < previous.waiting && !reserved;
  const stalledSince = previous?.done === done && !wasPopped ? (previous.stalledSince ?? at) : at;
  // The wait for a rate is not a stall, so the time of a stall begins when the rate allows a job.
  // A rate must not hide jobs that keep failing, or a worker that holds all leases.
  const keepsFailing = samples.some(
    (s) => s.done === done && failed - s.failed >= minRepeatedFailures,
  );
  const waitsForRate = Boolean(queue.throttled_ms) && !keepsFailing && !isAtConcurrency(queue);
  const needsWork = waiting > 0 && !paused && !waitsForRate;
  samples.push({ at, waiting, done, failed, stalledSince: needsWork ? stalledSince : undefined });
  while (at - samples[1]?.at >= minuteMs) samples.shift();
  histories.delete(key);
  histories.set(key, samples);
  if (histories.size > maxQueues) histories.delete(histories.keys().next().value || "");
  const [first] = samples;
  if (at - first.at < minSpanMs) return {};
  const recent = { ms: at - first.at, done: done - first.done, failed: failed - first.failed };
  const partialMs = recent.ms < minuteMs ? recent.ms : undefined;
  const rate = (/** @type {number} */ jobs) =>
    partialMs ? jobs : jobs && Math.max(1, Math.round((jobs * minuteMs) / recent.ms));
  const limitMs = reserved && !recent.failed ? minStalledRunningMs : minStalledMs;
  const isStalled = needsWork && at - stalledSince >= limitMs && oldest_ms >= minStalledMs;
  const stalledMs = isStalled ? at - stalledSince : undefined;
  return {
    doneRate: rate(recent.done),
    failedRate: rate(recent.failed),
    partialMs,
    recent,
    stalledMs,
  };
}

/**
 * Reports whether a queue has all the leases that its limit allows.
 * @param {import("./queuerows.js").Queue} queue
 */
export const isAtConcurrency = ({ limit, reserved = 0 }) =>
  Boolean(limit?.concurrency && reserved >= limit.concurrency);

/**
 * Reports whether a queue's counts show any worker. If not, it may be a plain stack that needs none.
 * @param {import("./queuerows.js").Queue} queue
 */
export const hasHadWorker = ({ reserved, done, failed }) => Boolean(reserved || done || failed);
