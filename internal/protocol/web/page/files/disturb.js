// Faults by hand: on processes, links and disks.
import { Do, fault, healAll, Line } from "./act.js";
import { NodeActions } from "./details.js";
import { html } from "./html.js";
import { keys } from "./keys.js";
import { doing } from "./ring.js";
import { name } from "./verdict.js";

/** @typedef {import("./main.js").App} App */

/** @type {[string, string, any][]} */
const disturbances = [
  ["cut", "Cut", { loss: 1 }],
  ["loss", "Drop 30\u00a0%", { loss: 0.3 }],
  ["delay", "Delay 200\u00a0ms", { delay_ms: 200 }],
  ["duplicate", "Duplicate 30\u00a0%", { duplicate: 0.3 }],
  ["drop", "Drop the next", { drop: 1 }],
];

/** @param {{app:App}} p */
export function Disturb({ app }) {
  const { scene, source } = app;
  if (!source.faults) {
    return html`<p>${source.kind === "file" ? "Faults cannot be injected into a recording." : html`Fault injection is disabled on this node. Enable it with <code>--enable-faults</code>, but only on a test cluster.`}</p>
      <p>You can inject faults into a model of this cluster instead. It runs inside this page, and does not affect the cluster.</p>
      <div class="buttons"><button type="button" class="strong" onClick=${() => app.model()}>Use a model</button></div>`;
  }
  const ids = scene.nodes.map((n) => n.id);
  const m = (app.memory.link ||= { from: ids[0], to: ids[1], both: true });
  const ends = m.both
    ? [
        [m.from, m.to],
        [m.to, m.from],
      ]
    : [[m.from, m.to]];
  const choose = (/** @type {string} */ end) => html`<select aria-label=${end} value=${m[end]}
    onChange=${(/** @type {any} */ e) => {
      m[end] = Number(e.target.value);
      app.draw();
    }}>
    ${ids.map((id) => html`<option value=${id}>${name(id)}</option>`)}</select>`;
  return html`
    ${
      scene.faults.length > 0 &&
      html`<section class="force"><h2>Active faults</h2><ul>${scene.faults.map(
        (e) => html`<li key=${e.id}>
      <span>${says(e)}</span><${Do} app=${app} calls=${{ method: "DELETE", path: `v1/faults/${e.id}` }}>Heal<//></li>`,
      )}</ul></section>`
    }
    <div class="buttons"><${Do} app=${app} kind="strong" calls=${resumeAll(app)}>Heal and resume all<//></div>
    <h2>Scenarios</h2>
    <div class="buttons">${keys
      .filter((k) => k.name)
      .map(
        (k) => html`<button type="button" key=${k.name} title=${k.does}
      onClick=${() => {
        k.run(app);
        app.draw();
      }}>${k.name} <kbd>${k.shown[0]}</kbd></button>`,
      )}</div>
    <h2>Nodes</h2>
    <ul class="nodes">${scene.nodes.map((n) => html`<li key=${n.id}><b>${name(n.id)}</b><small>${doing(n, scene)}</small><${NodeActions} app=${app} n=${n} /></li>`)}</ul>
    <h2>Links</h2>
    <p>Draw a line across the ring to partition the nodes on its two sides. Or choose a link:</p>
    <div class="link">${choose("from")} <button type="button" aria-pressed=${m.both} title="Affect one direction of the link, or both"
      onClick=${() => {
        m.both = !m.both;
        app.draw();
      }}>${m.both ? "⇄ both ways" : "→ one way"}</button> ${choose("to")}</div>
    <div class="buttons">${disturbances.map(
      ([key, text, what]) => html`<${Do} key=${key} app=${app}
      calls=${ends.map((link) => fault({ link, ...what }))}>${text}<//>`,
    )}</div>
    <h2>Disks</h2>
    <ul class="nodes">${scene.nodes.map(
      (n) => html`<li key=${n.id}><b>${name(n.id)}</b><div class="buttons">
      <${Do} app=${app} calls=${fault({ disk: n.id, stall_ms: 5000 })} title="Stall the next disk write for 5\u00a0s">Stall 5\u00a0s<//>
      <${Do} app=${app} calls=${fault({ disk: n.id, fail_sync: true })} title="The next fsync fails, and the node stops">Fail fsync<//>
    </div></li>`,
    )}</ul>
    <${Line} app=${app} />`;
}

/** @type {Object<string, string>} */
const done = {
  kill: "was killed",
  stop: "was stopped",
  start: "was started",
  restart: "was restarted",
  pause: "was paused",
  resume: "was resumed",
};

/** A fault in words; nodes send theirs. @param {import("./events.js").Event} e */
export function says(e) {
  const f = e.fault || {};
  if (e.text) return e.text;
  if (f.cut) return `${f.cut.map(name).join(", ")} partitioned from the others`;
  if (f.node) return `${name(f.node)} ${done[f.do] || f.do}`;
  if (f.clock) return `${name(f.clock)}: its election timer expires`;
  if (f.disk)
    return `${name(f.disk)}: ${f.fail_sync ? "its next fsync fails" : `its disk stalls for ${f.stall_ms}\u00a0ms`}`;
  const what =
    f.loss === 1
      ? "all messages are dropped"
      : f.loss
        ? `${Math.round(f.loss * 100)}\u00a0% of messages are dropped`
        : f.drop
          ? `the next ${f.drop} are dropped`
          : f.delay_ms
            ? `messages are delayed by ${f.delay_ms}\u00a0ms`
            : "some messages are duplicated";
  return `${name(f.link?.[0])} → ${name(f.link?.[1])}${f.type ? `, ${f.type}` : ""}: ${what}`;
}

/** Heals all faults, and lets every node go on. @param {Pick<App, "now">} app */
export function resumeAll(app) {
  const calls = [healAll];
  for (const n of app.now.nodes) {
    if (n.life === "paused") calls.push(fault({ node: n.id, do: "resume" }));
    if (n.life === "down" || n.life === "silent") calls.push(fault({ node: n.id, do: "start" }));
  }
  return calls;
}
