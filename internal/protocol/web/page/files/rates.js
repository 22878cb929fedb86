// The done and failed jobs a minute, from the counts that the page has seen.
import { gapMs, maxQueues, queueKey } from "./lengths.js";

const minuteMs = 60_000;
const minSpanMs = 1500;

/** The queue that was sampled least recently is first. @type {Map<string, {at:number, done:number, failed:number}[]>} */
const histories = new Map();

/**
 * Records the counts of a queue, and returns its rates over the last minute, or since its first
 * sample. That sample itself gives no rates.
 * @param {import("./queuerows.js").Queue} queue
 * @param {number} [at] in Unix milliseconds
 * @returns {{doneRate?:number, failedRate?:number}}
 */
export function sampleRates(queue, at = Date.now()) {
  const { done, failed } = queue;
  if (done === undefined || failed === undefined) return {};
  const key = queueKey(queue);
  // Higher counts belong to a deleted stack, or to a reply that overtook this one.
  const samples = (histories.get(key) || []).filter((s) => s.done <= done && s.failed <= failed && s.at <= at && at - s.at < minuteMs + gapMs);
  samples.push({ at, done, failed });
  while (at - samples[1]?.at >= minuteMs) samples.shift();
  histories.delete(key);
  histories.set(key, samples);
  if (histories.size > maxQueues) histories.delete(histories.keys().next().value || "");
  const [first] = samples;
  if (at - first.at < minSpanMs) return {};
  const rate = (/** @type {number} */ jobs) => jobs && Math.max(1, Math.round((jobs * minuteMs) / (at - first.at)));
  return { doneRate: rate(done - first.done), failedRate: rate(failed - first.failed) };
}
