// The bar at the bottom: who led when, and where we are in it.
import { silentMs } from "./cut.js";
import { html } from "./html.js";
import { speeds } from "./player.js";
import { hue } from "./ring.js";
import { answered } from "./scene.js";
import { name } from "./verdict.js";

/** @typedef {import("./main.js").App} App */

/** @param {number} ms */
export function clock(ms) {
  const s = Math.max(0, ms) / 1000;
  const tenths = s < 60 ? (s % 60).toFixed(1) : String(Math.floor(s % 60)).padStart(2, "0");
  return `${Math.floor(s / 60)}:${s < 60 ? tenths.padStart(4, "0") : tenths}`;
}

/** @param {{app:App}} p */
export function Time({ app }) {
  const { player, recording, edge } = app;
  const first = recording.first;
  const span = Math.max(1, edge - first);
  const at = Math.min(1, Math.max(0, (player.at - first) / span));
  const behind = edge - player.at;
  const live = app.source.kind !== "file" && player.follows;
  const slow = speeds.indexOf(player.speed);
  const seek = (/** @type {any} */ e) => app.seek(first + Number(e.target.value) * span);
  return html`
    <div class="buttons">
      <button type="button" class="plain" aria-pressed=${player.back} title="Play backwards ( , )" onClick=${() => player.rewind()}>◀◀</button>
      <button type="button" class="play" title="Pause or play (space)" onClick=${() => player.toggle()}>
        ${player.paused ? "▶" : "❚❚"}<span>${player.paused ? "Play" : "Pause"}</span></button>
    </div>
    <div class="history">
      <div class="bands">${bands(recording, first, edge)}</div>
      <svg viewBox="0 0 300 20" preserveAspectRatio="none" aria-hidden="true"><path d=${app.memo("busy", () => busy(recording, first, span))} /></svg>
      ${marks(recording, first, span)}
      <i class="head" style=${{ left: `${at * 100}%` }}></i>
      <input type="range" min="0" max="1" step="0.0001" value=${at} aria-label="Playback position"
        aria-valuetext=${`${clock(player.at - first)} of ${clock(span)}`} onInput=${seek} />
    </div>
    <output class="now">${clock(player.at - first)}<small>${live ? "" : behind > 50 ? ` −${clock(behind)}` : ""}</small></output>
    <label class="speed"><span>Speed</span>
      <input type="range" min="0" max=${speeds.length - 1} step="1" value=${speeds.length - 1 - slow}
        aria-valuetext=${fraction(player.speed)} onInput=${(/** @type {any} */ e) => app.speed(speeds[speeds.length - 1 - Number(e.target.value)])} />
      <b>${fraction(player.speed)}</b></label>
    <button type="button" class="plain beats" aria-pressed=${app.all} title="Show each heartbeat and each retry (H)"
      onClick=${() => {
        app.all = !app.all;
        app.draw();
      }}>Heartbeats</button>
    <button type="button" class=${`live ${live && player.speed === 1 ? "on" : ""}`} onClick=${() => player.live()}>
      ${app.source.kind === "file" ? "To the end" : "● Live"}</button>`;
}

/** @param {number} speed */
const fraction = (speed) => (speed === 1 ? "1×" : `1/${Math.round(1 / speed)}×`);

/** Who led when. @type {(r:import("./recording.js").Recording, first:number, edge:number)=>any} */
function bands(r, first, edge) {
  const span = Math.max(1, edge - first);
  return r.leaders.map((l, i) => {
    const end = Math.min(l.end, r.leaders[i + 1]?.at ?? edge, r.last + silentMs);
    const begin = Math.max(first, l.at);
    if (end <= first) return null;
    const width = (end - begin) / span;
    return html`<i key=${l.term} class=${hue(l.term)} style=${{ left: `${((begin - first) / span) * 100}%`, width: `${width * 100}%` }}
      title=${`${name(l.node)} led term ${l.term}`}>${width > 0.07 ? `${name(l.node)} · term ${l.term}` : ""}</i>`;
  });
}

/** How many requests ended when, as an area. @type {(r:import("./recording.js").Recording, first:number, span:number)=>string} */
function busy(r, first, span) {
  const bins = Array.from({ length: 100 }, (_, i) =>
    answered(r, first + (i * span) / 100, first + ((i + 1) * span) / 100),
  );
  const most = Math.max(4, ...bins);
  return `M0 20${bins.map((n, i) => `L${i * 3 + 1.5} ${(20 - (n / most) * 18).toFixed(1)}`).join("")}L300 20Z`;
}

/** Faults, where they began. @type {(r:import("./recording.js").Recording, first:number, span:number)=>any} */
function marks(r, first, span) {
  const began = r.faults.filter((e) => !e.healed && e.at >= first);
  return began.slice(-60).map(
    (e) => html`<b class="fault" style=${{ left: `${((e.at - first) / span) * 100}%` }}
    title=${e.text || JSON.stringify(e.fault)}>▾</b>`,
  );
}
