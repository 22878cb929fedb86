// The view Cluster: each member with its limits and its warnings.
import { html } from "./html.js";
import { load, loaded, may } from "./listing.js";
import { Live } from "./live.js";
import { joinUnits, number, size, timeSpan } from "./text.js";
import { transferLeadership } from "./transfer.js";
import { name, names } from "./verdict.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {{id:number, condition:string, status?:any}} Report */
/** @typedef {{nodes:number[], cause:string, next?:string}} Problem */

/** The badges of the conditions whose name or tone is not the default. @type {Object<string,string[]>} */
const badges = {
  ok: ["healthy", "good"],
  degraded: ["degraded", "warn"],
  lagging: ["lagging", "warn"],
  stopping: ["stopping", "warn"],
  unknown: ["unknown", "warn"],
  unreachable: ["no response", "bad"],
};

/** Renders a node's text, with the commands that it quotes as code. @param {string} text */
const withCode = (text) =>
  text.split(/`([^`]*)`/).map((part, i) => (i % 2 ? html`<code>${part}</code>` : joinUnits(part)));

/**
 * The problems and their advice, as the node has worded them.
 * @param {{problems:Problem[], members:Report[]}} p
 */
function Warnings({ problems, members }) {
  if (problems.length === 0) return null;
  const subject = (/** @type {number[]} */ ids) => {
    if (ids.length === 0) return "cluster";
    return ids.length > 1 && ids.length === members.length ? "all" : names(ids);
  };
  return html`<section class="card warnings"><h2>Warnings</h2>
    <ul>${problems.map(
      ({ nodes, cause, next }) => html`<li><b>${subject(nodes)}</b><span>${withCode(cause)}</span>
        ${next && html`<p class="next">${withCode(next)}</p>`}</li>`,
    )}</ul></section>`;
}

/**
 * Returns the URL of the leader's page if the node in use is cut off, and "" otherwise. Such a node
 * may reach no other member, so the page then asks the leader for the members' statuses.
 * @param {App} app
 */
const leaderPage = ({ source }) =>
  (source instanceof Live && source.survey.findings?.leaderURL) || "";

/** @param {{app:App}} p */
export function Cluster({ app }) {
  return loaded(
    load(app, "members", `${leaderPage(app)}v1/status/members`, 2000),
    (/** @type {{members:Report[], problems:Problem[]}} */ { members, problems }) => {
      const all = members
        .flatMap((m) => m.status || [])
        .sort(
          (a, b) => b.term - a.term || Number(b.role === "leader") - Number(a.role === "leader"),
        );
      const [s] = all; // the leader's, if there is one
      const backups = all
        .filter((x) => x.backup_age_ms !== undefined)
        .sort((a, b) => a.backup_age_ms - b.backup_age_ms);
      // The state of OpenDiskLog is never measured, and has no quota.
      const isMeasured = s.version !== "log" || s.data_bytes > 0;
      return html`
      <${Warnings} problems=${problems} members=${members} />
      <section class="card"><h2>Cluster <small>${s.cluster_id}, cluster version ${s.cluster_version}</small></h2>
        <dl class="figures">
          <div><dt>data</dt><dd>${isMeasured ? usage("data", s.data_bytes, s.settings.max_data_bytes, size) : "not measured"}</dd></div>
          <div><dt>stored replies</dt><dd>${usage("stored replies", s.requests_bytes, s.settings.max_requests_bytes, size)}</dd></div>
          <div><dt>sessions</dt><dd>${usage("sessions", s.sessions, s.settings.max_sessions, number)}</dd></div>
          <div><dt>last backup</dt><dd>${backups.length ? `${timeSpan(backups[0].backup_age_ms)} ago, by ${name(backups[0].node_id)}` : "none since the nodes started"}</dd></div>
        </dl></section>
      <div class="members">${members.map(
        (m) => html`<${Member} key=${m.id} app=${app} report=${m} cluster=${s} />`,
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

/** @param {{app:App, report:Report, cluster:any}} p */
function Member({ app, report: { id, condition, status: s }, cluster }) {
  const member = cluster.members.find((/** @type {any} */ m) => m.id === id) || {};
  const leads = s?.role === "leader" && s === cluster;
  const lag = leads ? 0 : member.lag;
  const rows = [
    member.name && ["name", member.name],
    ["address", member.http || "unknown"],
    member.resp && ["Redis port", member.resp],
    member.availability && [
      "for writes",
      condition === "at_quota" ? "refuses new data" : member.availability,
    ],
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
            `${s.health === "disk_stalled" ? "stalled, " : ""}log ${size(s.wal_bytes)}${s.disk_free_bytes === undefined ? "" : `, ${size(s.disk_free_bytes)} free`}`,
          ],
        ]
      : []),
  ].filter(Boolean);
  const [label, tone] = badges[condition] || [condition.replaceAll("_", " "), "bad"];
  return html`<section class="card member">
    <h2>${name(id)} <small>${leads ? "★ " : ""}${member.non_voter ? "non-voter" : s ? s.role.replaceAll("_", "-") : member.voter ? "voter" : "learner"}</small>
      <span class=${`badge ${tone}`}>${label}</span></h2>
    <dl>${rows.map(([term, value]) => html`<dt>${term}</dt><dd>${value}</dd>`)}</dl>
    ${may(app, "admin") && s && member.voter && !leads && cluster.leader_id > 0 && html`<button type="button" onClick=${() => transferLeadership(app, id)}>Make leader</button>`}
  </section>`;
}
