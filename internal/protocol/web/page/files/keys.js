// Every key of RaftScope, and some more.
import { fault } from "./act.js";
import { request } from "./corner.js";
import { resumeAll } from "./disturb.js";
import { RuleRecording } from "./rules.js";

/** @typedef {import("./main.js").App} App */
/**
 * A key. Those with a name have a button, too.
 * @typedef {{keys:string[], shown:string[], does:string, name?:string, run:(app:App)=>any}} Key
 */

/** @param {App} app */
const standing = (app) =>
  app.scene.nodes.filter((n) => n.life === "up" && n.state.role !== "leader");

/** Makes calls if the cluster takes faults, or says what would. @type {(app:App, calls:import("./act.js").Call[])=>any} */
function disturb(app, calls) {
  if (app.source.faults) return app.do(calls);
  app.tab = "faults";
  return app.say("Fault injection is disabled on this cluster. Press F to use a model of it.");
}

/** @type {Key[]} */
export const keys = [
  {
    keys: [" ", "."],
    shown: ["space", "."],
    does: "pause or play",
    run: (app) => app.player.toggle(),
  },
  { keys: [","], shown: [","], does: "play backwards", run: (app) => app.player.rewind() },
  {
    keys: ["ArrowLeft"],
    shown: ["←"],
    does: "step back, in time, a lesson or a rule",
    run: (app) => step(app, -1),
  },
  {
    keys: ["ArrowRight"],
    shown: ["→"],
    does: "step forward, in time, a lesson or a rule; with Shift, always in time",
    run: (app) => step(app, 1),
  },
  { keys: ["-"], shown: ["−"], does: "slower", run: (app) => app.player.slower(1) },
  { keys: ["+", "="], shown: ["+"], does: "faster", run: (app) => app.player.slower(-1) },
  {
    keys: ["End", "0"],
    shown: ["0"],
    does: "jump to the present",
    run: (app) => app.player.live(),
  },
  { keys: ["c"], shown: ["C"], does: "send a client request", run: request },
  {
    keys: ["r"],
    shown: ["R"],
    name: "Restart the leader",
    does: "restart the leader",
    run: (app) =>
      app.scene.leader && disturb(app, [fault({ node: app.scene.leader.id, do: "restart" })]),
  },
  {
    keys: ["t"],
    shown: ["T"],
    name: "Spread timers",
    does: "spread the election timers: one node campaigns and wins",
    run: (app) => {
      const best = standing(app).sort((a, b) => (b.state.last || 0) - (a.state.last || 0))[0];
      if (best) disturb(app, [fault({ clock: best.id, fire: "election" })]);
    },
  },
  {
    keys: ["a"],
    shown: ["A"],
    name: "Align timers",
    does: "align the election timers: all followers campaign at once, and may split the vote",
    run: (app) =>
      disturb(
        app,
        standing(app).map((n) => fault({ clock: n.id, fire: "election" })),
      ),
  },
  {
    keys: ["l"],
    shown: ["L"],
    name: "Log replication",
    does: "log replication: make some nodes miss entries; then press B",
    run: replication,
  },
  {
    keys: ["b"],
    shown: ["B"],
    does: "resume all nodes and heal all faults",
    run: (app) => disturb(app, resumeAll(app)),
  },
  {
    keys: ["f"],
    shown: ["F"],
    name: "Fork",
    does: "fork: continue from this moment on a model",
    run: (app) => app.fork(),
  },
  {
    keys: ["m"],
    shown: ["M"],
    does: "inspect a message; press again for the next one",
    run: nextMessage,
  },
  {
    keys: ["h"],
    shown: ["H"],
    does: "show or hide each heartbeat and each retry",
    run: (app) => {
      app.all = !app.all;
    },
  },
  { keys: ["Escape"], shown: ["esc"], does: "close the details", run: (app) => app.pick(0) },
  {
    keys: ["?"],
    shown: ["?"],
    does: "show this help",
    run: (app) => {
      app.help = !app.help;
    },
  },
];

/** @type {(app:App, way:number)=>void} */
function step(app, way) {
  app.player.paused = true;
  const to = app.player.at + way * Math.max(0.2, 100 * app.player.speed);
  const edge = app.source.edge(Math.max(0, to - app.edge)); // a model runs on, and a recording ends
  app.seek(Math.max(app.recording.first, Math.min(to, edge)));
}

/** @param {App} app */
function nextMessage(app) {
  const beats = (/** @type {{flight:import("./recording.js").Flight}} */ f) =>
    Number(/^Heartbeat/.test(f.flight.event.type || ""));
  const flights = app.scene.flights
    .filter((f) => f.way > 0.05 && f.way < 0.95)
    .sort((a, b) => beats(a) - beats(b) || b.way - a.way)
    .map((f) => f.flight);
  if (!flights.length) return app.say("No message is in flight. H shows the heartbeats too.");
  app.player.paused = true;
  app.player.follows = false;
  const at = flights.findIndex((f) => f.number === app.picked.message?.number);
  app.pick(0, flights[(at + 1) % flights.length]);
}

/** One follower stays with the leader, the others stand still; then three requests come. @param {App} app */
async function replication(app) {
  const { leader } = app.scene;
  if (!leader) return app.say("There is no leader yet.");
  const self = /** @type {any} */ (app.source).status?.node_id;
  const rest = standing(app)
    .sort((a, b) => Number(b.id === self) - Number(a.id === self))
    .slice(1);
  if (!app.source.faults) return disturb(app, []);
  await app.do(rest.map((n) => fault({ node: n.id, do: "pause" })));
  for (let i = 0; i < 3; i++) request(app);
  app.say("Press B to resume the other nodes, and watch them catch up.");
}

/** Steps through the open lesson or rule, and reports whether the key is meant for that. @type {(app:App, e:KeyboardEvent)=>boolean} */
function stepLesson(app, e) {
  const run = app.tab === "lessons" && app.memory.lesson;
  const rule = app.source instanceof RuleRecording && app.source;
  const control = /** @type {HTMLElement} */ (e.target).closest?.(
    "button, a, input, summary, [role=button]",
  );
  const forward = e.key === "ArrowRight" || (e.key === "Enter" && !control);
  if (!(run || rule) || e.shiftKey || !(forward || e.key === "ArrowLeft")) return false;
  e.preventDefault();
  if (e.repeat) return true; // a held key would inject one fault after another
  if (rule && forward) rule.forward(app);
  else if (rule) rule.back(app);
  else if (forward) run.forward();
  else run.turnTo(run.step - 1);
  return true;
}

/** Reports whether the focused control has a use for a key. @type {(target:HTMLElement, key:string)=>boolean} */
function usesKey(target, key) {
  if (target.matches?.("input[type=range]")) return /^(Arrow|Page|Home|End)/.test(key);
  if (target.matches?.("input:not([type=checkbox]), select, textarea")) return key !== "Escape";
  return key === " " && Boolean(target.closest?.("button, a, input"));
}

/** @type {(app:App, e:KeyboardEvent)=>void} */
export function onKey(app, e) {
  if (e.ctrlKey || e.metaKey || e.altKey || app.help || app.question || app.view !== "raft") return;
  const target = /** @type {HTMLElement} */ (e.target);
  if (usesKey(target, e.key)) return;
  if (stepLesson(app, e)) return;
  const key = keys.find((k) => k.keys.includes(e.key.length === 1 ? e.key.toLowerCase() : e.key));
  if (!key) return;
  e.preventDefault();
  key.run(app);
  app.draw();
}
