// All fields of a node, or of a message, that somebody clicked.
import { Do, fault } from "./act.js";
import { html } from "./html.js";
import { doing, hue } from "./ring.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./scene.js").Node} Node */

/** What a click can do to a node. @type {(n:Node)=>[string, string, string][]} */
const actions = (n) => {
  if (n.life === "paused")
    return [
      ["resume", "Resume", "SIGCONT: continue the paused process"],
      ["kill", "Kill", "SIGKILL"],
    ];
  if (n.life === "down" || n.life === "silent")
    return [["start", "Start", "Start the node from its data directory"]];
  return [
    ["kill", "Kill", "SIGKILL: crash without warning"],
    ["stop", "Stop", "SIGTERM: transfer leadership, then shut down"],
    ["restart", "Restart", "Kill the node and start it again"],
    ["pause", "Pause", "SIGSTOP: freeze the process"],
  ];
};

/** The buttons for one node. @param {{app:App, n:Node}} p */
export function NodeActions({ app, n }) {
  return html`<div class="buttons">
    ${actions(n).map(
      ([does, text, title]) => html`<${Do} key=${does} app=${app} title=${title}
      calls=${fault({ node: n.id, do: does })}>${text}<//>`,
    )}
    ${
      n.life === "up" &&
      n.state.role !== "leader" &&
      html`<${Do} app=${app} title="Expire this node's election timer"
      calls=${fault({ clock: n.id, fire: "election" })}>Time out<//>`
    }
    <${Do} app=${app} title="Partition this node from all others" calls=${fault({ cut: [n.id] })}>Isolate<//>
  </div>`;
}

/** @param {{app:App}} p */
export function Details({ app }) {
  const n = app.scene.nodes.find((x) => x.id === app.picked.node);
  const message = app.picked.message;
  if (!n && !message) return null;
  const close = html`<button type="button" class="plain close" aria-label="Close" onClick=${() => app.pick(0)}>✕</button>`;
  if (message)
    return html`<section class="card details">${close}<${Message} app=${app} flight=${message} /></section>`;
  return html`<section class="card details">${close}<${NodeFields} app=${app} n=${n} /></section>`;
}

/** @param {{app:App, n:Node}} p */
function NodeFields({ app, n }) {
  const s = n.state;
  const t = s.timer;
  const snapshot = typeof s.snapshot === "object" ? s.snapshot?.index : s.snapshot;
  const rows = [
    ["role", s.role?.replaceAll("_", " ")],
    ["currentTerm", s.term],
    ["votedFor", s.vote ? name(s.vote) : "none"],
    ["leader", s.leader ? name(s.leader) : "unknown"],
    ["commitIndex", s.commit],
    ["lastApplied", s.applied],
    ["log", s.last ? `${s.first} to ${s.last}` : "empty"],
    ["on disk", s.durable],
    ["snapshot", snapshot || "none"],
    [
      "timer",
      t && s.role !== "leader"
        ? `${Math.round(n.timer * t.timeout_ms)} of ${Math.round(t.timeout_ms)}\u00a0ms`
        : "",
    ],
    [
      "votes",
      s.votes && s.role === "candidate"
        ? Object.entries(s.votes)
            .map(([id, v]) => `n${id} ${v ? "yes" : "no"}`)
            .join(", ")
        : "",
    ],
  ]
    .slice(0, s.polled ? 2 : undefined)
    .filter(([, value]) => value !== "" && value !== undefined);
  return html`<h2><i class=${`stone ${hue(s.term)}`}></i>${name(n.id)} <small>${doing(n, app.scene)}</small></h2>
    ${s.health && s.health !== "ok" && html`<p class="why">${s.reason || s.health}</p>`}
    <dl>${rows.map(([k, v]) => html`<dt>${k}</dt><dd>${v}</dd>`)}</dl>
    ${
      s.role === "leader" &&
      n.life === "up" &&
      !!s.peers?.length &&
      html`<table class="fields"><thead><tr><th>node</th><th>matchIndex</th>
      <th>nextIndex</th><th>last contact</th></tr></thead><tbody>${s.peers.map(
        (p) => html`<tr><th>${name(p.id)}</th>
      <td>${p.match}</td><td>${p.next}</td><td>${p.quiet_ms === undefined ? "" : `${p.quiet_ms}\u00a0ms ago`}</td></tr>`,
      )}</tbody></table>`
    }
    ${app.source.faults && html`<${NodeActions} app=${app} n=${n} />`}`;
}

/** @param {{app:App, flight:import("./recording.js").Flight}} p */
function Message({ app, flight }) {
  const e = flight.event;
  const took = flight.end - flight.start;
  const value = (/** @type {any} */ v) =>
    Array.isArray(v)
      ? v.length === 0
        ? "none"
        : v.join(", ")
      : typeof v === "object" && v
        ? JSON.stringify(v)
        : String(v);
  const sent = new Date(flight.start).toISOString().slice(11, 23);
  return html`<h2><i class=${`stone ${hue(e.term)}`}></i>${e.type} <small>${names([flight.from])} → ${name(flight.to)}</small></h2>
    <p>${e.text}</p>
    <dl><dt>sent</dt><dd>${sent}</dd>
      <dt>${flight.lost ? "lost" : "took"}</dt>
      <dd>${flight.lost || (took === Infinity ? "in flight" : `${took.toFixed(2)}\u00a0ms`)}</dd>
      ${e.refused !== undefined && /Reply/.test(e.type || "") && html`<dt>result</dt><dd>${e.refused ? "− rejected" : "+ accepted"}</dd>`}
      <dt>term</dt><dd>${e.term}</dd>
      ${Object.entries(e.fields || {})
        .filter(([k]) => k !== "term")
        .map(([k, v]) => html`<dt>${k}</dt><dd>${value(v)}</dd>`)}
    </dl>
    ${app.source.kind === "model" && !flight.lost && html`<div class="buttons"><button type="button" onClick=${() => app.drop(flight)}>Drop this message</button></div>`}
    ${
      app.source.kind === "live" &&
      app.source.faults &&
      html`<div class="buttons"><${Do} app=${app}
      calls=${fault({ link: [flight.from, flight.to], type: e.type, drop: 1 })}>Drop the next such message<//></div>`
    }`;
}
