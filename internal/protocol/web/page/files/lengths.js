// The samples of queues: the node's history of an open queue, and the counts that the page polls.

/** @typedef {import("./queuerows.js").Queue} Queue */

/**
 * `at` is in Unix milliseconds on the browser's clock. Only the page's own samples have `gapMs`.
 * @typedef {{at:number, waiting:number, done?:number, failed?:number, held?:boolean, gapMs?:number}} Sample
 */

export const maxQueues = 1000;
const maxSteps = 300; // of one history; its step doubles when it has more
const hourMs = 3_600_000;
const nodeGapMs = 40_000;
export const nodeStepMs = 15_000;
export const clockErrorMs = 2000; // between the node's samples and the page's, after decodeHistory
export const gapMs = 90_000; // a hidden tab's timers may run only once a minute

/** The peak of each step, and the last sample. The queue that had items least recently is first. @type {Map<string, {queue:Queue, since:number, stepMs:number, peaks:Sample[], last:Sample}>} */
const histories = new Map();

/** @param {import("./queuerows.js").QueueName} queue */
export const queueKey = ({ db, name, group }) => JSON.stringify([db, name, group]);

/** @param {Queue} queue @param {number} [at] in Unix milliseconds */
export function recordLength(queue, at = Date.now()) {
  const key = queueKey(queue);
  /** @type {Sample} */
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

/**
 * Returns the samples of a node's history, moved to the browser's clock. A node without that route
 * has none.
 * @param {import("./api.js").Reply} reply
 * @returns {Sample[]}
 */
export function decodeHistory({ body, headers, received = Date.now() }) {
  /** @type {(Omit<Sample, "at"> & {at:string})[]} */
  const samples = body?.samples || [];
  // Date has whole seconds. If a proxy has removed it, the clocks are taken to agree.
  const sent = Date.parse(headers?.get("Date") || "") + 500;
  const skewMs = received - (sent || received);
  const shiftMs = Math.abs(skewMs) < clockErrorMs / 2 ? 0 : skewMs;
  return samples.map((s) => ({ ...s, at: Date.parse(s.at) + shiftMs }));
}

/** Reports whether samples are missing between two neighbours. @type {(a:Sample, b:Sample)=>boolean} */
export const isGap = (a, b) => b.at - a.at > Math.min(a.gapMs ?? nodeGapMs, b.gapMs ?? nodeGapMs);

/**
 * Merges the node's samples of a queue with the page's, which extend them to the present. Where
 * both overlap, only the node's have totals: the error of the clocks would distort a rate.
 * @type {(queue:Queue, past:Sample[])=>Sample[]}
 */
export function samplesOf(queue, past) {
  const h = histories.get(queueKey(queue));
  if (!h) return past;
  const own = [...new Set([...h.peaks, h.last])].map((s) => {
    const overlaps =
      s.at > past[0]?.at - clockErrorMs && s.at < past[past.length - 1].at + clockErrorMs;
    return { ...(overlaps ? { at: s.at, waiting: s.waiting } : s), gapMs: gapMs + 2 * h.stepMs };
  });
  const since = past.length > 0 ? h.last.at - hourMs : 0;
  return [...past, ...own.filter((s) => s.at >= since)].sort((a, b) => a.at - b.at);
}
