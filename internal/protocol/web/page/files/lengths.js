// The lengths and results of queues since the page was opened, and their charts.
import { html } from "./html.js";
import { localTime, number, timeSpan } from "./text.js";

/** @typedef {import("./queuerows.js").Queue} Queue */
/** @typedef {{at:number, waiting:number, done?:number, failed?:number}} Sample */

export const maxQueues = 1000;
const maxSteps = 300; // of one history; its step doubles when it has more
const maxBars = 40;
const minBarMs = 1500; // the list and the card take their samples at almost the same time
export const gapMs = 90_000; // a hidden tab's timers may run only once a minute

/** The peak of each step, and the last sample. The queue that had items least recently is first. @type {Map<string, {queue:Queue, since:number, stepMs:number, peaks:Sample[], last:Sample}>} */
const histories = new Map();

/** @param {import("./queuerows.js").QueueName} queue */
export const queueKey = ({ db, name, group }) => JSON.stringify([db, name, group]);

/** @param {Queue} queue @param {number} [at] in Unix milliseconds */
export function recordLength(queue, at = Date.now()) {
  const key = queueKey(queue);
  const last = { at, waiting: queue.waiting, done: queue.done, failed: queue.failed };
  const h = histories.get(key) || { queue, since: at, stepMs: 500, peaks: [], last };
  if (at < h.last.at) return;
  const { stepMs } = h;
  while (at - h.since >= maxSteps * h.stepMs) h.stepMs *= 2;
  /** @type {Map<number, Sample>} */
  const peaks = new Map();
  for (const sample of [...h.peaks.splice(h.stepMs === stepMs ? -1 : 0), last]) {
    const step = Math.floor((sample.at - h.since) / h.stepMs);
    if (sample.waiting > (peaks.get(step)?.waiting ?? -1)) peaks.set(step, sample);
  }
  h.peaks.push(...peaks.values());
  if (queue.waiting > 0) histories.delete(key);
  histories.set(key, { ...h, last });
  if (histories.size > maxQueues) histories.delete(histories.keys().next().value || "");
}

/** Records 0 for the queues that a complete listing lacks: Redis deletes an empty list. @type {(rows:Queue[], prefix:string, at?:number)=>void} */
export function recordMissing(rows, prefix, at) {
  const empty = { waiting: 0, done: undefined, failed: undefined };
  const listed = new Set(rows.map(queueKey));
  for (const [key, { queue }] of histories) {
    const folded = queue.name.endsWith(".dead"); // into the row of its queue
    if (!listed.has(key) && !folded && queue.name.startsWith(prefix))
      recordLength({ ...queue, ...empty }, at);
  }
}

/** The line has a gap where the page took no samples. @param {{queue:Queue}} p */
export function LengthChart({ queue }) {
  const h = histories.get(queueKey(queue));
  if (!h) return null;
  const samples = [...h.peaks, h.last];
  const peak = Math.max(...samples.map((s) => s.waiting));
  /** @type {{x:number, y:number}[][]} */
  const runs = [];
  samples.forEach((s, i) => {
    if (i === 0 || s.at - samples[i - 1].at > gapMs + 2 * h.stepMs) runs.push([]);
    const x =
      i === samples.length - 1
        ? 300
        : Math.round((300 * (s.at - h.since)) / (h.last.at - h.since || 1));
    runs.at(-1)?.push({ x, y: Math.round(98 - (90 * s.waiting) / (peak || 1)) });
  });
  const lines = runs.map((run) => `M${run.map(({ x, y }) => `${x} ${y}`).join("L")}`);
  return html`<figure class="curve"><figcaption><span>Waiting, since ${localTime(h.since)}</span><b>peak ${number(peak)}</b></figcaption>
    <svg viewBox="0 0 300 100" preserveAspectRatio="none" aria-hidden="true">
      <path class="area" d=${lines.map((line, i) => `${line}V100H${runs[i][0].x}Z`).join("")} /><path d=${lines.join("")} /></svg></figure>`;
}

/**
 * The rates of done and of failed jobs, on one scale, and over the same time as the length.
 * @param {{queue:Queue}} p
 */
export function ResultCharts({ queue }) {
  const h = histories.get(queueKey(queue));
  if (!h || queue.done === undefined) return null;
  const spanMs = h.last.at - h.since;
  const x = (/** @type {Sample} */ s) => (300 * (s.at - h.since)) / spanMs;
  /** @type {{left:number, right:number, done:number, failed:number}[]} */
  const bars = [];
  let [from] = h.peaks;
  for (const to of [...h.peaks, h.last]) {
    const ms = to.at - from.at;
    if (ms < (to === h.last ? minBarMs : Math.max(minBarMs, spanMs / maxBars))) continue;
    // A count falls if the stack was deleted and created again.
    const rate = (/** @type {"done"|"failed"} */ result) =>
      Math.max(0, (to[result] || 0) - (from[result] || 0)) / ms;
    bars.push({ left: x(from), right: x(to), done: rate("done"), failed: rate("failed") });
    from = to;
  }
  const peak = Math.max(...bars.flatMap((bar) => [bar.done, bar.failed]));
  const { recent } = queue;
  /** @type {(result:"done"|"failed", title:string)=>any} */
  const chart = (result, title) => {
    const shapes = bars
      .filter((bar) => bar[result] > 0)
      .map((bar) => `M${bar.left} 100V${97 - (89 * bar[result]) / peak}H${bar.right}V100Z`);
    const lately = recent ? `${number(recent[result])} in ${timeSpan(recent.ms)}` : "…";
    return html`<figure class=${`curve ${result}`}>
      <figcaption><span>${title}: ${lately}</span><b>${number(queue[result] || 0)} in all</b>
      </figcaption>
      <svg viewBox="0 0 300 100" preserveAspectRatio="none" aria-hidden="true">
        <path d=${shapes.join("")} /></svg></figure>`;
  };
  return [chart("done", "Done"), chart("failed", "Failed")];
}
