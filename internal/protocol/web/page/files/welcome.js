// The first screen of the static site.
import { html } from "./html.js";
import { lessons } from "./lessonlist.js";
import { RuleList } from "./rules.js";

export function Welcome() {
  return html`<div class="welcome">
    <h1>Learn Raft by watching it</h1>
    <p>Raft lets a few computers keep the same data, even while some of them crash or lose their network.
      Never heard of it? <a href=${`#lesson=${lessons[0].id}`}>Start with the first lesson.</a></p>
    <h2>Lessons</h2>
    <p>Each runs on a model of a cluster, inside this page. You can also <a href="#model5">play with the model yourself</a>.</p>
    <ol class="links">${lessons.map((l) => html`<li key=${l.id}><a href=${`#lesson=${l.id}`}><b>${l.title}</b><span>${l.about}</span></a></li>`)}</ol>
    <h2>Break a rule</h2>
    <${RuleList} />
    <small>No real cluster is behind this site. <code>drystone dev --nodes 5</code> runs the lessons on real processes. <a href="licences.txt">Licences</a></small>
  </div>`;
}
