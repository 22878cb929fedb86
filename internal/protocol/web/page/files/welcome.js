// The first screen of the static site.
import { html } from "./html.js";
import { lessons } from "./lessonlist.js";
import { focusOnReturn } from "./lessons.js";
import { RuleList } from "./rules.js";

/** Three nodes with equal stacks, as the first lesson draws them. */
function Picture() {
  const nodes = [
    [210, 66, 258],
    [112, 190, 4],
    [308, 190, 356],
  ]; // the centre, and the left edge of the stack
  return html`<svg viewBox="0 0 420 252" role="img" aria-label="A leader sends a change to two followers. All three have the same stack of values.">
    <path class="link" fill="none" d="M210 66 112 190H308Z" />
    ${nodes.map(
      (
        [x, y, left],
        i,
      ) => html`<g class=${`node up t0 ${i ? "" : "leader"}`} transform=${`translate(${x} ${y})`}>
        <circle class="halo" r="40" /><circle class=${i ? "track" : "crown"} r="38" /><circle class="body" r="31" />
        <text class="id" y="7">n${i + 1}</text><text class="role" y=${i ? 58 : -48}>${i ? "follower" : "★ leader"}</text>
        ${i > 0 && html`<rect class="body" x=${(210 - x) / 2 - 7} y="-69" width="14" height="14" rx="3" />`}</g>
      ${["pear", "apple"].map(
        (
          value,
          row,
        ) => html`<g class="machine" transform=${`translate(${left} ${y - 20 + 21 * row})`}>
        <rect width="60" height="18" rx="4" /><text x="30" y="13">${value}</text></g>`,
      )}`,
    )}
  </svg>`;
}

/** @param {{app:import("./main.js").App}} p */
export function Welcome({ app }) {
  return html`<div class="welcome">
    <div class="hero"><div>
      <h1>Learn Raft by watching it</h1>
      <p>Raft lets a few computers keep the same data, even while some of them crash or lose their network.</p>
      <a class="start" href=${`#lesson=${lessons[0].id}`}>New to Raft? Start here</a>
    </div><${Picture} /></div>
    <h2>Lessons</h2>
    <p>Each runs on a model of a cluster, inside this page. You can also <a href="#model5">play with the model yourself</a>.</p>
    <ol class="links">${lessons.map((l) => html`<li key=${l.id}><a href=${`#lesson=${l.id}`} ref=${focusOnReturn(app, l)}><b>${l.title}</b><span>${l.about}</span></a></li>`)}</ol>
    <h2>Break a rule</h2>
    <${RuleList} />
    <small>No real cluster is behind this site. <code>drystone dev --nodes 5</code> runs the lessons on real processes. <a href="licences.txt">Licences</a></small>
  </div>`;
}
