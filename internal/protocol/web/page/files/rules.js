// Break a rule: recordings of package raft with a planted bug, and of the same faults without it.
// test/recordings makes them.
import { open } from "./events.js";
import { html } from "./html.js";
import { Legend } from "./legend.js";
import { File } from "./live.js";
import { reveal } from "./refs.js";
import { rules } from "./rulelist.js";
import { isSite } from "./site.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {typeof rules[0]} Rule */
/** @typedef {{at:number, text:string, acknowledged:string[], lost:string[]}} Caption */

const speed = 1 / 50;
const listLink = isSite ? "" : "#raft";

/** @type {(rule:Rule, broken:boolean)=>string} */
const linkTo = (rule, broken) => `#rule=${rule.id}${broken ? "" : "&sound"}`;

/** @type {(app:App, at:number)=>void} */
function pauseAt(app, at) {
  app.player.paused = true;
  app.seek(at);
}

export class RuleRecording extends File {
  /** @param {Rule} rule @param {Awaited<ReturnType<typeof open>>} read */
  constructor(rule, read) {
    super(read);
    for (const f of this.recording.flights) f.usual = f.end - f.start; // a lost message is as fast as the others
    this.rule = rule;
    /** @type {{mutant:string, old:string, new:string}} */
    this.bug = read.header.bug;
    this.broken = this.bug.mutant !== "";
    /** @type {Caption[]} */
    this.captions = read.header.captions;
  }

  /** Returns the index of the last caption up to a moment. @param {number} at */
  stepAt(at) {
    return Math.max(
      0,
      this.captions.findLastIndex((c) => c.at <= at),
    );
  }

  /** Returns the moment at which playback pauses next. @param {number} at */
  pauseAfter(at) {
    return this.captions.find((c) => c.at > at)?.at ?? this.edge();
  }

  /** The rule that comes after this one, if any. */
  get following() {
    return rules[rules.indexOf(this.rule) + 1];
  }

  /** Plays on to the next caption, or skips to it if it is playing. After the last one, opens the next recording. @param {App} app */
  forward(app) {
    const { player } = app;
    if (this.stepAt(player.at) === this.captions.length - 1) location.hash = this.nextLink();
    else if (!player.paused) pauseAt(app, this.pauseAfter(player.at));
    else app.speed(player.speed === 1 ? speed : player.speed);
  }

  /** Shows the previous caption. @param {App} app */
  back(app) {
    pauseAt(app, (this.captions.findLast((c) => c.at < app.player.at) || this.captions[0]).at);
  }

  nextLink() {
    if (this.broken) return linkTo(this.rule, false);
    return this.following ? linkTo(this.following, true) : listLink;
  }

  /** Replaces the header's verdict on the cluster, which assumes a correct Raft. @type {(at:number)=>ReturnType<typeof import("./verdict.js").verdict>} */
  verdict(at) {
    const { lost, acknowledged } = this.captions[this.stepAt(at)];
    const rest = `Acknowledged to the client: ${acknowledged.join(", ") || "nothing"}.`;
    if (lost.length > 0) return { tone: "bad", head: `${lost.join(", ")} is lost`, rest };
    if (this.broken) return { tone: "warn", head: "The rule is broken", rest };
    return {
      tone: "good",
      head: at < this.edge() ? "The rule is in place" : "No acknowledged value is lost",
      rest,
    };
  }
}

/** Loads the recording of a link, and shows its first caption. @param {App} app @param {string} hash */
export async function openRule(app, hash) {
  const link = new URLSearchParams(hash.slice(1));
  const rule = rules.find((r) => r.id === link.get("rule"));
  if (!rule)
    return app.say(`There is no such rule. The rules are ${rules.map((r) => r.id).join(", ")}.`);
  const file = new URL(
    `${rule.id}-${link.has("sound") ? "sound" : "broken"}.jsonl.gz`,
    import.meta.url,
  );
  const read = await fetch(file)
    .then((r) => r.blob())
    .then(open)
    .catch(() => null);
  if (location.hash !== hash) return;
  if (!read?.whole)
    return app.say("The recording could not be loaded. Reload the page to try again.");
  const source = new RuleRecording(rule, read);
  app.play(source);
  app.tab = "rules";
  Object.assign(app.player, { at: source.captions[0].at, paused: true, speed });
}

export function RuleList() {
  return html`<p>Why does each rule exist? Watch drystone's own Raft lose data with one rule taken out, and then survive the same faults with it.</p>
    <ol class="links">${rules.map((r) => html`<li key=${r.id}><a href=${linkTo(r, true)}><b>${r.title}</b><span>${r.about}</span></a></li>`)}</ol>`;
}

/** @param {{app:App, source:RuleRecording}} p */
export function RulePanel({ app, source }) {
  const { player } = app;
  const { rule, captions, broken, bug, following } = source;
  const step = source.stepAt(player.at);
  const between = player.at > captions[step].at;
  const last = step === captions.length - 1;
  const story = between ? "Watch the ring and the logs…" : captions[step].text;
  const action = !last
    ? player.paused
      ? "Next"
      : "Skip ahead"
    : broken
      ? "Now with the rule"
      : following
        ? "Next rule"
        : "Done";
  return html`<article class="card lesson rule" data-step=${between ? null : step + 1}>
    <header><button type="button" class="plain" onClick=${() => (location.hash = listLink)}>← All rules</button>
      <small>${step + 1} of ${captions.length}</small></header>
    <h2>${rule.title}</h2>
    <p class="watch">${rule.about}</p>
    <div class="story" aria-live="polite"><p key=${story} ref=${reveal}>${story}</p></div>
    <div class="buttons steps"><button type="button" class="strong" aria-keyshortcuts="ArrowRight" onClick=${() => source.forward(app)}>${action}</button>
      <button type="button" disabled=${step === 0 && !between} aria-keyshortcuts="ArrowLeft" onClick=${() => source.back(app)}>Back</button>
      ${!(last && broken) && html`<a href=${linkTo(rule, !broken)}>${broken ? "With the rule" : "Without the rule"}</a>`}</div>
    <small>In the Raft paper: ${rule.section}. In the code: <code>${rule.function}</code> in <code>${rule.file}</code>.</small>
    ${
      broken &&
      html`<details><summary>The bug that we planted in the code</summary>
      <del><code>${bug.old}</code></del><ins><code>${bug.new}</code></ins></details>`
    }
    <${Legend} />
  </article>`;
}
