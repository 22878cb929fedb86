// The links that choose what the page plays: #model5, #rule=ID, and a queue of the cluster.
import { linkedQueue } from "./queuelink.js";
import { openRule, RuleRecording } from "./rules.js";
import { isSite } from "./site.js";

/** Plays what the URL names, at load and whenever it changes. @param {import("./main.js").App} app */
export function followLink(app) {
  const { hash } = location;
  if (/^#(rule=|model)/.test(hash)) app.memory.lesson?.leave(); // it heals its faults
  if (hash.startsWith("#rule=")) openRule(app, hash);
  else if (hash.startsWith("#model")) app.model(Math.min(9, Number(hash.slice(6)) || 5));
  else if (app.source instanceof RuleRecording || (isSite && hash === "")) app.live();
  else if (linkedQueue() && app.source.kind !== "live" && !app.memory.lesson) app.live();
  app.draw();
}
