// The charts of an open queue: its waiting, done and failed jobs over the same time.
import { html } from "./html.js";
import { isGap, samplesOf } from "./lengths.js";
import { number, timeSpan } from "./text.js";

/** @typedef {import("./lengths.js").Sample} Sample */
/** @typedef {{from:number, to:number, done:number, failed:number}} Bar */

const maxBars = 60;
const minSpanMs = 1500; // the list and the card take their samples at almost the same time

/** Formats the time of day in the browser's time zone. @type {(at:number, seconds:boolean)=>string} */
const clock = (at, seconds) => new Date(at).toTimeString().slice(0, seconds ? 8 : 5);

/** Splits samples at their gaps. @param {Sample[]} samples */
function runsOf(samples) {
  /** @type {Sample[][]} */
  const runs = [];
  samples.forEach((s, i) => {
    if (i === 0 || isGap(samples[i - 1], s)) runs.push([]);
    runs.at(-1)?.push(s);
  });
  return runs;
}

/** Counts the results between samples. No bar spans a gap. @type {(samples:Sample[], barMs:number)=>Bar[]} */
function barsOf(samples, barMs) {
  /** @type {Bar[]} */
  const bars = [];
  for (const run of runsOf(samples.filter((s) => s.done !== undefined))) {
    let [from] = run;
    for (const to of run) {
      if (to.at - from.at < (to === run.at(-1) ? minSpanMs : Math.max(minSpanMs, barMs))) continue;
      // A total falls if the stack was deleted and created again.
      const count = (/** @type {"done"|"failed"} */ result) =>
        Math.max(0, (to[result] || 0) - (from[result] || 0));
      bars.push({ from: from.at, to: to.at, done: count("done"), failed: count("failed") });
      from = to;
    }
  }
  return bars;
}

/**
 * The pointer or the arrow keys pick a sample, whose values then replace the captions. Done and
 * failed jobs share one scale.
 * @param {{app:import("./main.js").App, queue:import("./queuerows.js").Queue, past?:Sample[]}} p
 */
export function Charts({ app, queue, past = [] }) {
  const samples = samplesOf(queue, past);
  const since = samples[0]?.at;
  const spanMs = samples[samples.length - 1]?.at - since;
  if (!(spanMs >= minSpanMs)) return null;
  const x = (/** @type {number} */ at) => ((300 * (at - since)) / spanMs).toFixed(1);
  const nearest = (/** @type {number} */ at) =>
    samples.reduce((a, b) => (Math.abs(b.at - at) < Math.abs(a.at - at) ? b : a));
  const picked = app.memory.chartAt ? nearest(app.memory.chartAt) : undefined;
  const position = picked ? samples.indexOf(picked) : samples.length - 1;
  const pick = (/** @type {number|undefined} */ at) => {
    app.memory.chartAt = at;
    app.draw();
  };
  const onPointer = (/** @type {any} */ e) => {
    const { left, width } = e.currentTarget.getBoundingClientRect();
    pick(since + (spanMs * (e.clientX - left)) / width);
  };
  // A swipe would not focus the chart by itself, and so no blur would end its pick.
  const onPress = (/** @type {any} */ e) => {
    e.currentTarget.focus({ preventScroll: true });
    onPointer(e);
  };
  const onKey = (/** @type {KeyboardEvent} */ e) => {
    const last = samples.length - 1;
    const to = { ArrowLeft: position - 1, ArrowRight: position + 1, Home: 0, End: last }[e.key];
    if (to === undefined) return;
    e.preventDefault();
    e.stopPropagation();
    pick(samples[to]?.at ?? picked?.at);
  };
  // A finger leaves as soon as it is lifted, so its sample stays until the chart loses the focus.
  const onLeave = (/** @type {PointerEvent} */ e) => e.pointerType === "touch" || pick(undefined);
  const ticks = [0, 0.5, 1].map(
    (share) => html`<span>${clock(since + share * spanMs, spanMs < 180_000)}</span>`,
  );
  /** @type {(kind:string, caption:string, figure:string, shapes:any)=>any} */
  const chart = (kind, caption, figure, shapes) => html`<figure class=${`curve ${kind}`}>
    <figcaption><span>${caption}</span><b>${picked ? clock(picked.at, true) : figure}</b></figcaption>
    <div class="plot" role="slider" tabindex="0" aria-label=${`Time in the chart of ${kind} jobs`}
      aria-valuemax=${samples.length - 1} aria-valuenow=${position}
      aria-valuetext=${`${caption}, ${clock(samples[position].at, true)}`}
      onPointerDown=${onPress} onPointerMove=${onPointer} onPointerLeave=${onLeave}
      onPointerCancel=${() => pick(undefined)}
      onKeyDown=${onKey} onBlur=${() => pick(undefined)}>
      <svg viewBox="0 0 300 100" preserveAspectRatio="none" aria-hidden="true">${shapes}
        ${picked && html`<line x1=${x(picked.at)} x2=${x(picked.at)} y2="100" />`}</svg>
      <div class="axis">${ticks}</div></div></figure>`;

  const peak = Math.max(...samples.map((s) => s.waiting));
  const runs = runsOf(samples);
  const point = (/** @type {Sample} */ s) =>
    `${x(s.at)} ${(98 - (90 * s.waiting) / (peak || 1)).toFixed(1)}`;
  const lines = runs.map((run) => `M${run.map(point).join("L")}`);
  const areas = lines.map((line, i) => `${line}V100H${x(runs[i][0].at)}Z`);

  const bars = queue.done === undefined ? [] : barsOf(samples, spanMs / maxBars);
  /** @type {(bar:Bar, result:"done"|"failed")=>number} */
  const rate = (bar, result) => bar[result] / (bar.to - bar.from);
  const peakRate = Math.max(...bars.flatMap((bar) => [rate(bar, "done"), rate(bar, "failed")]));
  const pickedBar = picked && bars.find((bar) => bar.from <= picked.at && picked.at <= bar.to);
  const counts = picked
    ? pickedBar && { ...pickedBar, ms: pickedBar.to - pickedBar.from }
    : queue.recent;
  /** @type {(result:"done"|"failed", title:string)=>any} */
  const resultChart = (result, title) => {
    const shapes = bars
      .filter((bar) => bar[result] > 0)
      .map((b) => `M${x(b.from)} 100V${97 - (89 * rate(b, result)) / peakRate}H${x(b.to)}V100Z`);
    return chart(
      result,
      `${title}: ${counts ? `${number(counts[result])} in ${timeSpan(counts.ms)}` : "–"}`,
      `${number(queue[result] || 0)} in all`,
      html`<path d=${shapes.join("")} />`,
    );
  };
  return html`<div class="charts">
    ${chart(
      "waiting",
      `Waiting: ${number((picked || queue).waiting)}`,
      `peak ${number(peak)}`,
      html`<path class="area" d=${areas.join("")} /><path d=${lines.join("")} />`,
    )}
    ${bars.length > 0 && [resultChart("done", "Done"), resultChart("failed", "Failed")]}</div>`;
}
