// The URL of the view Queues. It has the open queue, as in #queues?name=mails&db=0&tab=dead, and
// the position in the list. Alerts and bookmarks depend on its format. `tab` is waiting, reserved,
// delayed, pending or dead, `group` is a consumer group of a stream, and `unique` is the name or ID
// of a job to find in the queue.
import { decodeName, encodeName } from "./names.js";

/**
 * What the card of a queue shows: a tab, and the job with a unique name.
 * @typedef {{tab?:string, unique?:string}} Selection
 */
/** @typedef {import("./queuerows.js").QueueName & Selection} QueueLink */

/**
 * What the list shows. `sort` is an order of v1/queue-overview, and `page` counts from 1. `job` is
 * the unique name to find in all queues.
 * @typedef {{prefix:string, sort:string, reverse:boolean, page:number, job:string}} ListPosition
 */

export const lastDatabase = 15;
export const queuesPerPage = 50;
const lastPage = 100_000 / queuesPerPage; // a node sorts no more queues
const orders = ["name", "db", "waiting", "reserved", "delayed", "dead", "kept", "oldest"];

/**
 * Returns the fields of the page's URL. URLSearchParams would replace the bytes that are not UTF-8.
 * @returns {Object<string, string|undefined>}
 */
function linkedFields() {
  if (!location.hash.startsWith("#queues?")) return {};
  const fields = [...location.hash.replaceAll("+", " ").matchAll(/[?&](\w+)=([^&]*)/g)];
  return Object.fromEntries(fields.map(([, key, value]) => [key, decodeName(value)]));
}

/** Returns the position in the page's URL. An invalid field gets its default. @returns {ListPosition} */
export function linkedPosition() {
  const { prefix = "", sort = "", reverse, page, job = "" } = linkedFields();
  return {
    prefix,
    job,
    sort: orders.includes(sort) ? sort : "trouble",
    reverse: reverse === "true",
    page: Math.min(Math.max(1, Math.floor(Number(page)) || 1), lastPage),
  };
}

/** Returns the `db` of the page's URL if that is not the number of a database, and otherwise "". */
export function invalidDatabase() {
  const { db = "" } = linkedFields();
  return /^\d*$/.test(db) && Number(db) <= lastDatabase ? "" : db;
}

/** Returns the queue in the page's URL. @returns {QueueLink|null} */
export function linkedQueue() {
  const { name, db, group, tab, unique } = linkedFields();
  if (name === undefined || invalidDatabase()) return null;
  return { name, db: Number(db || 0), group, tab, unique };
}

/**
 * Returns the link to a queue, or to the list alone for null. It omits the fields that have their
 * defaults.
 * @param {QueueLink|null} link
 * @param {ListPosition} [position]
 */
export function linkToQueue(link, { prefix, sort, reverse, page, job } = linkedPosition()) {
  const fields = {
    name: link?.name,
    db: link?.db || undefined,
    group: link?.group,
    tab: link?.tab,
    unique: link?.unique || undefined,
    prefix: prefix || undefined,
    job: job || undefined,
    sort: sort === "trouble" ? undefined : sort,
    reverse: reverse || undefined,
    page: page > 1 ? page : undefined,
  };
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  const query = given.map(([key, value]) => `${key}=${encodeName(String(value))}`).join("&");
  return query ? `#queues?${query}` : "#queues";
}

/** Changes the position in the page's URL, without a new entry in the history. @param {Partial<ListPosition>} change */
export function moveList(change) {
  history.replaceState(null, "", linkToQueue(linkedQueue(), { ...linkedPosition(), ...change }));
}
