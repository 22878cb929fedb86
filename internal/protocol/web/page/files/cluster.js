// The view Cluster: each member with its limits and its warnings.
import { failure } from "./api.js";
import { html } from "./html.js";
import { load, loaded, may, refresh } from "./listing.js";
import { joinUnits, number, size, timeSpan } from "./text.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{id:number, status?:any, problem?:string}} Report */

/**
 * A member's own health. A node calls itself degraded while another one is down. That is the other node's
 * problem, unless the other node responds to the page: then the link between them has failed.
 * @type {(status:any, members:Report[])=>string}
 */
function healthOf({ health, reason }, members) {
  const silent =
    health === "degraded" &&
    /; nodes? ([\d, and]+) (?:is|are) not responding to this node$/.exec(reason)?.[1].match(/\d+/g);
  return silent && silent.every((id) => members.some((m) => m.id === Number(id) && !m.status))
    ? "ok"
    : health;
}

/** Each warning once, with the members that have it. @param {Report[]} members */
function warningsOf(members) {
  /** @type {Map<string, number[]>} */
  const all = new Map();
  for (const { id, problem, status: s } of members) {
    const texts = [
      problem,
      s && healthOf(s, members) !== "ok" && s.reason,
      ...(s?.warnings?.map((/** @type {any} */ w) => w.message) || [s?.warning]),
    ];
    for (const text of new Set(texts.filter(Boolean)))
      all.set(text, [...(all.get(text) || []), id]);
  }
  return [...all];
}

/** @param {{app:App}} p */
export function Cluster({ app }) {
  return loaded(
    load(app, "members", "v1/status/members", 2000),
    (/** @type {{members:Report[]}} */ { members }) => {
      const all = members
        .flatMap((m) => m.status || [])
        .sort(
          (a, b) => b.term - a.term || Number(b.role === "leader") - Number(a.role === "leader"),
        );
      const [s] = all; // the leader's, if there is one
      const backups = all
        .filter((x) => x.backup_age_ms !== undefined)
        .sort((a, b) => a.backup_age_ms - b.backup_age_ms);
      const warnings = warningsOf(members);
      // The state of OpenDiskLog is never measured, and has no quota.
      const isMeasured = s.version !== "log" || s.data_bytes > 0;
      return html`
      ${
        warnings.length > 0 &&
        html`<section class="card warnings"><h2>Warnings</h2>
        <ul>${warnings.map(([text, ids]) => html`<li><b>${ids.length > 1 && ids.length === members.length ? "all" : names(ids)}</b><span>${joinUnits(text)}</span></li>`)}</ul></section>`
      }
      <section class="card"><h2>Cluster <small>${s.cluster_id}, cluster version ${s.cluster_version}</small></h2>
        <dl class="figures">
          <div><dt>data</dt><dd>${isMeasured ? usage("data", s.data_bytes, s.settings.max_data_bytes, size) : "not measured"}</dd></div>
          <div><dt>stored replies</dt><dd>${usage("stored replies", s.requests_bytes, s.settings.max_requests_bytes, size)}</dd></div>
          <div><dt>sessions</dt><dd>${usage("sessions", s.sessions, s.settings.max_sessions, number)}</dd></div>
          <div><dt>last backup</dt><dd>${backups.length ? `${timeSpan(backups[0].backup_age_ms)} ago, by ${name(backups[0].node_id)}` : "none since the nodes started"}</dd></div>
        </dl></section>
      <div class="members">${members.map(
        (m) => html`<${Member} key=${m.id} app=${app} report=${m}
        health=${m.status ? healthOf(m.status, members) : "no response"} cluster=${s} />`,
      )}</div>`;
    },
  );
}

/**
 * A figure against its limit; 0 is none.
 * @type {(label:string, used:number, limit:number, format:(n:number)=>string, joint?:string)=>any}
 */
function usage(label, used, limit, format, joint = " of") {
  if (!limit) return `${format(used)}, no limit`;
  return html`${format(used)}${joint} ${format(limit)}<meter aria-label=${label} max=${limit} low=${0.8 * limit} high=${0.95 * limit} optimum="0" value=${used}></meter>`;
}

/** @param {{app:App, report:Report, health:string, cluster:any}} p */
function Member({ app, report: { id, status: s }, health, cluster }) {
  const member = cluster.members.find((/** @type {any} */ m) => m.id === id) || {};
  const leads = s?.role === "leader" && s === cluster;
  const transfer = async () => {
    if (
      !(await app.confirm(
        `Make ${name(id)} the leader`,
        "Writes pause for a moment, and none is lost.",
      ))
    )
      return;
    app.say(
      failure(await app.source.call("POST", "v1/leader/transfer", { to: id })) ||
        `${name(id)} is the leader.`,
    );
    refresh(app);
  };
  const lag = leads ? 0 : member.lag;
  const rows = [
    member.name && ["name", member.name],
    ["address", member.http || "unknown"],
    member.resp && ["Redis port", member.resp],
    member.availability && ["for writes", member.availability],
    [
      "lag",
      typeof lag !== "number"
        ? "unknown"
        : lag
          ? `${number(lag)} ${lag === 1 ? "entry" : "entries"}`
          : "none",
    ],
    ...(s
      ? [
          ["release", `${s.version}, engine ${s.engine}`],
          ["up for", timeSpan(s.uptime_ms)],
          ["commit index", number(s.commit)],
          ["applied index", number(s.applied)],
          s.heap_bytes && [
            "heap",
            usage(
              `heap of ${name(id)}`,
              s.heap_bytes,
              s.max_heap_bytes || (s.memory_bytes || 0) / 2,
              size,
              ", limit",
            ),
          ],
          [
            "disk",
            `log ${size(s.wal_bytes)}${s.disk_free_bytes === undefined ? "" : `, ${size(s.disk_free_bytes)} free`}`,
          ],
        ]
      : []),
  ].filter(Boolean);
  const tone = { ok: "good", degraded: "warn" }[health] || "bad";
  return html`<section class="card member">
    <h2>${name(id)} <small>${leads ? "★ " : ""}${member.non_voter ? "non-voter" : s ? s.role.replaceAll("_", "-") : member.voter ? "voter" : "learner"}</small>
      <span class=${`badge ${tone}`}>${health === "ok" ? "healthy" : health.replaceAll("_", " ")}</span></h2>
    <dl>${rows.map(([term, value]) => html`<dt>${term}</dt><dd>${value}</dd>`)}</dl>
    ${may(app, "admin") && s && member.voter && !leads && html`<button type="button" onClick=${transfer}>Make leader</button>`}
  </section>`;
}
