// Throughput, latency, lag, who led, and what was decided lately.
import { html } from "./html.js";
import { after, timeOf } from "./recording.js";
import { hue } from "./ring.js";
import { answered, notesBefore, ratesAt } from "./scene.js";
import { clock } from "./time.js";
import { name } from "./verdict.js";
import { says } from "./disturb.js";

/** @typedef {import("./main.js").App} App */

const span = 60_000; // of the curves
const steps = 60;

/** @param {{app:App}} p */
export function Numbers({ app }) {
  const { recording: r, player } = app;
  const now = ratesAt(r, player.at, 5000);
  const ms = (/** @type {number|null} */ v) =>
    v === null ? "–" : `${v < 10 ? v.toFixed(1) : Math.round(v)}\u00a0ms`;
  const commit = Math.max(0, ...app.scene.nodes.map((n) => n.state.commit || 0));
  const curves = app.memo("curves", () => curvesOf(r, player.at));
  return html`
    <dl class="large"><div><dt>requests/s</dt><dd>${Math.round(now.rate).toLocaleString("en")}</dd></div>
      <div><dt>median latency</dt><dd>${ms(now.p50)}</dd></div><div><dt>p99 latency</dt><dd>${ms(now.p99)}</dd></div></dl>
    <${Curve} of=${curves.rate} unit="requests/s" title="Requests per second, last minute" />
    <${Curve} of=${curves.p99} unit="ms" title="99th percentile latency, last minute" />
    <h2>Replication lag</h2>
    <ul class="lags">${app.scene.nodes.map((n) => {
      const behind = Math.max(0, commit - (n.state.applied || 0));
      const width = Math.min(100, behind ? 8 + 20 * Math.log10(behind) : 0);
      return html`<li key=${n.id}><b>${name(n.id)}</b><i><i style=${{ width: `${width}%` }}></i></i><span>${behind ? `${behind.toLocaleString("en")} ${behind === 1 ? "entry" : "entries"}` : "none"}</span></li>`;
    })}</ul>
    <h2>Leaders</h2>
    <ol class="leaders">${r.leaders
      .filter((l) => l.at <= player.at)
      .slice(-6)
      .reverse()
      .map(
        (l) => html`<li key=${l.term}>
      <i class=${`stone ${hue(l.term)}`}></i>term ${l.term}<b>${name(l.node)}</b>
      <button type="button" class="plain" onClick=${() => {
        player.seek(l.at - 300);
        app.speed(1 / 20);
      }}>Replay election</button></li>`,
      )}</ol>
    <h2>Events</h2>
    <ol class="notes">${notesBefore(r, player.at, 14).map(
      (e) => html`<li key=${`${e.at} ${e.node} ${e.text}`} class=${e.refused ? "refused" : ""}>
      <small>${clock(e.at - r.first)}</small><b>${e.node ? name(e.node) : ""}</b><span>${e.rule ? html`<em>${e.rule}</em> ` : ""}${e.kind === "fault" ? `${e.healed ? "healed: " : ""}${says(e)}` : e.text || e.what || e.kind}</span></li>`,
    )}</ol>
    ${r.skipped > 0 && html`<p class="none">Under load, nodes report only a sample of their messages: ${r.skipped.toLocaleString("en")} were skipped.</p>`}`;
}

/** @type {(r:import("./recording.js").Recording, at:number)=>{rate:number[], p99:number[]}} */
function curvesOf(r, at) {
  /** @type {number[][]} */
  const bins = Array.from({ length: steps }, () => []);
  const begin = at - span;
  for (
    let i = after(r.requests, begin, timeOf);
    i < r.requests.length && r.requests[i].at <= at;
    i++
  ) {
    const e = r.requests[i];
    bins[Math.min(steps - 1, Math.floor(((e.at - begin) / span) * steps))].push(e.ms || 0);
  }
  const p99 = (/** @type {number[]} */ b) =>
    b.sort((x, y) => x - y)[Math.floor(b.length * 0.99)] || 0;
  const width = span / steps;
  const rate = bins.map(
    (_, i) => answered(r, begin + i * width, begin + (i + 1) * width) / (width / 1000),
  );
  return { rate, p99: bins.map(p99) };
}

/** @param {{of:number[], unit:string, title:string}} p */
function Curve({ of, unit, title }) {
  const most = Math.max(...of);
  const scale = most || 1;
  const points = of.map(
    (v, i) => `${((i / (of.length - 1)) * 300).toFixed(1)} ${(44 - (v / scale) * 40).toFixed(1)}`,
  );
  return html`<figure class="curve"><figcaption>${title}<b>${most < 10 ? most.toFixed(1) : Math.round(most).toLocaleString("en")}\u00a0${unit} at most</b></figcaption>
    <svg viewBox="0 0 300 46" preserveAspectRatio="none" aria-hidden="true"><path class="area" d=${`M0 46L${points.join("L")}L300 46Z`} />
    <path d=${`M${points.join("L")}`} /></svg></figure>`;
}
