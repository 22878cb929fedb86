// The words for the trouble that a node finds in a queue: its badge, and the counts above the list.
import { html } from "./html.js";
import { hasHadWorker } from "./rates.js";
import { number } from "./text.js";

/** @typedef {import("./queuerows.js").Queue} Queue */
/** @typedef {"stuck"|"blocked"|"backoff"|"dead"|"paused"|"no_worker"} Trouble */

/** `counted` follows a number of queues. @type {Record<Trouble, {badge:string, look:string, counted:string, cause:string}>} */
const troubles = {
  stuck: {
    badge: "stuck",
    look: "stalled",
    counted: "stuck",
    cause: "Jobs are waiting, but no worker takes or finishes them.",
  },
  blocked: {
    badge: "blocked group",
    look: "stalled",
    counted: "with a blocked group",
    cause: "The jobs of a group wait behind the retry of a failed job.",
  },
  backoff: {
    badge: "in backoff",
    look: "warn",
    counted: "in backoff",
    cause: "Jobs have failed, and wait for their retry.",
  },
  dead: {
    badge: "dead jobs",
    look: "bad",
    counted: "with dead jobs",
    cause: "Jobs have failed for the last time.",
  },
  paused: {
    badge: "paused",
    look: "warn",
    counted: "paused with waiting jobs",
    cause: "Workers get no jobs until you resume the queue.",
  },
  no_worker: {
    badge: "no worker yet",
    look: "unread",
    counted: "with no worker yet",
    cause: "Jobs are waiting, and no worker has ever run one.",
  },
};

/** @param {Trouble} trouble */
function renderBadge(trouble) {
  const { badge, look, cause } = troubles[trouble];
  return html`<span class=${`badge ${look}`} title=${cause}>${badge}</span>`;
}

/**
 * Shows a queue's trouble and its pause. A badge has no age of its own: the list and the card both
 * give the wait of the oldest job.
 * @param {{row:Queue}} p
 */
export function Badges({ row }) {
  // Over time, the page's samples also show workers that take jobs, but finish none.
  const stall = hasHadWorker(row) ? "stuck" : "no_worker";
  const trouble = row.trouble || (row.stalledMs ? stall : undefined);
  return [
    trouble && trouble !== "paused" && renderBadge(trouble),
    row.paused && renderBadge("paused"),
  ];
}

/** Counts the queues in trouble on all pages. @param {{counts:Partial<Record<Trouble, number>>}} p */
export function TroubleCounts({ counts }) {
  const parts = Object.entries(counts).map(
    ([trouble, count]) =>
      `${number(count)}\u00a0${troubles[/** @type {Trouble} */ (trouble)].counted}`,
  );
  return parts.length > 0 && html`<p class="troubles">${parts.join(", ")}</p>`;
}

/** Returns a sentence if the node has found a stall, which needs no samples. @param {Queue} row */
export const describeFoundStall = ({ trouble }) =>
  trouble === "stuck" || trouble === "no_worker" ? `${troubles[trouble].cause} ` : "";
