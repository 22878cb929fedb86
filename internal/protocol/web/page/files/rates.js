// The done and failed jobs a minute, from the counts that the page has seen.
import { gapMs, maxQueues, queueKey } from "./lengths.js";

const minuteMs = 60_000;
const minSpanMs = 1500;
const minStalledMs = 10_000;

/**
 * @typedef {Object} Rates
 * @property {number} [doneRate]
 * @property {number} [failedRate]
 * @property {{ms:number, done:number, failed:number}} [recent] the counts behind the rates
 * @property {number} [stalledMs] the time with reserved jobs and none done, from minStalledMs on
 */

/**
 * The queue that was sampled least recently is first. From `busySince` on, each sample had reserved
 * jobs, and the same count of done ones.
 * @type {Map<string, {at:number, done:number, failed:number, busySince?:number}[]>}
 */
const histories = new Map();

/**
 * Records the counts of a queue, and returns its rates over the last minute, or since its first
 * sample. That sample itself gives no rates.
 * @param {import("./queuerows.js").Queue} queue
 * @param {number} [at] in Unix milliseconds
 * @returns {Rates}
 */
export function sampleRates(queue, at = Date.now()) {
  const { done, failed } = queue;
  if (done === undefined || failed === undefined) return {};
  const key = queueKey(queue);
  // Higher counts belong to a deleted stack, or to a reply that overtook this one.
  const samples = (histories.get(key) || []).filter(
    (s) => s.done <= done && s.failed <= failed && s.at <= at && at - s.at < minuteMs + gapMs,
  );
  const previous = samples.at(-1);
  const busySince = (previous?.done === done ? previous.busySince : undefined) ?? at;
  samples.push({ at, done, failed, busySince: queue.reserved ? busySince : undefined });
  while (at - samples[1]?.at >= minuteMs) samples.shift();
  histories.delete(key);
  histories.set(key, samples);
  if (histories.size > maxQueues) histories.delete(histories.keys().next().value || "");
  const [first] = samples;
  if (at - first.at < minSpanMs) return {};
  const rate = (/** @type {number} */ jobs) =>
    jobs && Math.max(1, Math.round((jobs * minuteMs) / (at - first.at)));
  const recent = { ms: at - first.at, done: done - first.done, failed: failed - first.failed };
  const stalledMs = queue.reserved && at - busySince >= minStalledMs ? at - busySince : undefined;
  return { doneRate: rate(recent.done), failedRate: rate(recent.failed), recent, stalledMs };
}
