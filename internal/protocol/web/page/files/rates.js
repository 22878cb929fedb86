// The done and failed jobs a minute, from the page's samples and the history of an open queue.
import { clockErrorMs, gapMs, isGap, maxQueues, queueKey } from "./lengths.js";

/** @typedef {import("./queuerows.js").Queue} Queue */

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
 * From `stalledSince` on, each sample had waiting jobs that neither a pause nor a rate excused, and
 * showed no progress. `mayBeOlder` is set if that stall has lasted since the page's first sample.
 * @typedef {{at:number, waiting:number, done:number, failed:number, held?:boolean, stalledSince?:number, mayBeOlder?:boolean}} Sample
 */

/** The queue that was sampled least recently is first. @type {Map<string, Sample[]>} */
const histories = new Map();

/**
 * Reports whether a client has popped jobs. That is progress, although none counts as done.
 * @type {(before:{waiting:number, failed?:number}, after:{waiting:number, failed?:number}, queue:Queue)=>boolean}
 */
const wasPopped = (before, after, { reserved }) =>
  before.failed === after.failed && after.waiting < before.waiting && !reserved;

/**
 * Records the counts of a queue, and returns its rates.
 * @param {Queue} queue
 * @param {number} [at] in Unix milliseconds
 * @returns {Rates}
 */
export function sampleRates(queue, at = Date.now()) {
  const { waiting, paused, done, failed } = queue;
  if (done === undefined || failed === undefined) return {};
  const key = queueKey(queue);
  // Higher counts belong to a deleted stack, or to a reply that overtook this one.
  const samples = (histories.get(key) || []).filter(
    (s) => s.done <= done && s.failed <= failed && s.at <= at && at - s.at < minuteMs + gapMs,
  );
  const previous = samples.at(-1);
  const hasProgress = previous?.done !== done || wasPopped(previous, queue, queue);
  const stalledSince = hasProgress ? at : (previous.stalledSince ?? at);
  const mayBeOlder = !previous || (!hasProgress && previous.mayBeOlder);
  // The wait for a rate is not a stall, so the time of a stall begins when the rate allows a job.
  // A rate must not hide jobs that keep failing, or a worker that holds all leases.
  const keepsFailing = samples.some(
    (s) => s.done === done && failed - s.failed >= minRepeatedFailures,
  );
  const waitsForRate = Boolean(queue.throttled_ms) && !keepsFailing && !isAtConcurrency(queue);
  const needsWork = waiting > 0 && !paused && !waitsForRate;
  /** @type {Sample} */
  const sample = { at, waiting, done, failed, held: waitsForRate };
  if (needsWork) sample.stalledSince = stalledSince;
  // The history may yet show that the jobs of a queue that waits for its rate keep failing.
  if (waiting > 0 && !paused) sample.mayBeOlder = mayBeOlder;
  samples.push(sample);
  trim(samples, at);
  histories.delete(key);
  histories.set(key, samples);
  if (histories.size > maxQueues) histories.delete(histories.keys().next().value || "");
  return ratesOf(queue);
}

/** Reports whether several jobs have failed in the minute up to the last sample. @param {Sample[]} samples */
function hasRepeatedFailures(samples) {
  const last = samples[samples.length - 1];
  const first = samples.findLast((s) => last.at - s.at >= minuteMs) || samples[0];
  return last.failed - first.failed >= minRepeatedFailures;
}

/** Drops the samples that the minute before `at` does not need. @type {(samples:Sample[], at:number)=>void} */
function trim(samples, at) {
  while (at - samples[1]?.at >= minuteMs) samples.shift();
}

/**
 * Extends the samples of a queue, and its stall, back into the node's history as far as a gap.
 * @type {(queue:Queue, past:import("./lengths.js").Sample[])=>void}
 */
export function prependHistory(queue, past) {
  const samples = histories.get(queueKey(queue));
  const last = samples?.at(-1);
  if (!samples || !last) return;
  for (const { at, waiting, held, done = Infinity, failed = Infinity } of past.toReversed()) {
    const [next] = samples;
    const sample = { at, waiting, held, done, failed };
    if (at > next.at - clockErrorMs) continue;
    if (isGap(sample, next) || done > next.done || failed > next.failed) break;
    samples.unshift(sample);
  }
  if (last.mayBeOlder && last.stalledSince !== undefined) {
    const start = samples.findLastIndex(
      (s, i) =>
        !samples[i - 1]?.waiting ||
        samples[i - 1].done !== s.done ||
        // Neither a pause nor a rate is a stall, but a rate must not hide jobs that keep failing.
        (samples[i - 1].held && !hasRepeatedFailures(samples.slice(0, i + 1))) ||
        wasPopped(samples[i - 1], s, queue),
    );
    last.stalledSince = Math.min(last.stalledSince, samples[start].at);
  }
  trim(samples, last.at);
}

/**
 * Returns the rates of a queue over its last sampled minute. Until a full minute is sampled, it
 * returns the counts since the first sample instead: scaled to a minute, 7 jobs in 12 s would show
 * as 35, although the queue's limit is 30. The first sample itself gives no figures.
 * @param {Queue} queue
 * @returns {Rates}
 */
export function ratesOf(queue) {
  const { reserved, oldest_ms = 0 } = queue;
  const samples = histories.get(queueKey(queue));
  if (!samples || queue.done === undefined) return {};
  const [first] = samples;
  const { at, done, failed, stalledSince = at } = samples[samples.length - 1];
  if (at - first.at < minSpanMs) return {};
  const recent = { ms: at - first.at, done: done - first.done, failed: failed - first.failed };
  const partialMs = recent.ms < minuteMs ? recent.ms : undefined;
  const rate = (/** @type {number} */ jobs) =>
    partialMs ? jobs : jobs && Math.max(1, Math.round((jobs * minuteMs) / recent.ms));
  const limitMs = reserved && !recent.failed ? minStalledRunningMs : minStalledMs;
  const isStalled = at - stalledSince >= limitMs && oldest_ms >= minStalledMs;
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
 * @param {Queue} queue
 */
export const isAtConcurrency = ({ limit, reserved = 0 }) =>
  Boolean(limit?.concurrency && reserved >= limit.concurrency);

/**
 * Reports whether a queue's counts show any worker. If not, it may be a plain stack that needs none.
 * @param {Queue} queue
 */
export const hasHadWorker = ({ reserved, done, failed }) => Boolean(reserved || done || failed);
