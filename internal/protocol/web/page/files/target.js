// The user's last request, as the place where slow motion goes. A request is over in a few milliseconds, which
// slow motion would otherwise never show, or reach only after minutes.
import { after, timeOf } from "./recording.js";

/** @typedef {import("./main.js").App} App */
/** @typedef {import("./events.js").Event} Event */

const recentMs = 60_000; // an older request is no longer what the user wants to see

export class Target {
  /** @param {App} app */
  constructor(app) {
    this.since = app.edge; // the request's events come after this moment
    this.expires = performance.now() + recentMs;
    this.watched = app.player.speed < 1; // it was sent in slow motion, which must not show it twice
    this.index = 0; // of its log entry, once the response has it
  }

  /** Moves the player to the request, once it is in slow motion and the events are there. @param {App} app */
  visit({ player, recording, edge }) {
    if (performance.now() > this.expires) player.target = null;
    if (!player.target || !this.index || player.speed === 1 || player.paused) return;
    const at = this.#start(recording.events);
    if (at > edge) return;
    player.target = null;
    if (!this.watched || player.at < at) player.seek(at);
  }

  /** When the leader began to replicate the request, or Infinity if that is not known yet. @param {Event[]} events */
  #start(events) {
    let appended = Infinity;
    for (let i = after(events, this.since - 1, timeOf); i < events.length; i++) {
      const { at, kind, type, fields, last = 0, commit = 0 } = events[i];
      if (
        kind === "sent" &&
        type === "AppendEntries" &&
        fields?.prevLogIndex + fields?.count >= this.index
      )
        return at;
      if (last >= this.index) appended = Math.min(appended, at);
      if (commit >= this.index) return appended; // the node is alone, or has not reported the messages
    }
    return Infinity;
  }
}
