// The link to a queue: #queues?name=mails&db=0&tab=dead. Alerts and bookmarks depend on its format.
import { decodeName, encodeName } from "./names.js";

/**
 * What the card of a queue shows: a tab, and the job with a unique name.
 * @typedef {{tab?:string, unique?:string}} Selection
 */
/** @typedef {import("./queuerows.js").QueueName & Selection} QueueLink */

/** @param {QueueLink} link */
export function linkToQueue({ name, db, group, tab, unique }) {
  const fields = { name, db: db || undefined, group, tab, unique: unique || undefined };
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return `#queues?${given.map(([key, value]) => `${key}=${encodeName(String(value))}`).join("&")}`;
}

/**
 * Returns the queue in the page's URL. URLSearchParams would replace the bytes that are not UTF-8.
 * @returns {QueueLink|null}
 */
export function linkedQueue() {
  if (!location.hash.startsWith("#queues?")) return null;
  const fields = [...location.hash.replaceAll("+", " ").matchAll(/[?&](\w+)=([^&]*)/g)];
  const { name, db, group, tab, unique } = Object.fromEntries(
    fields.map(([, key, value]) => [key, decodeName(value)]),
  );
  return name === undefined ? null : { name, db: Number(db || 0), group, tab, unique };
}
