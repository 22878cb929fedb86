// The types of an event's fields. A recording is a file that anybody may have edited, and the rest
// of the page relies on these types.

/** @typedef {(value:any)=>boolean} Check */

/** @type {Check} */
const number = (value) => Number.isFinite(value) && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
/** @type {Check} */
const count = (value) => Number.isSafeInteger(value) && value >= 0;
/** @type {Check} */
const string = (value) => typeof value === "string";
/** @type {Check} */
const boolean = (value) => typeof value === "boolean";
/** @type {Check} */
const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);
/** @type {(item:Check)=>Check} */
const listOf = (item) => (value) => Array.isArray(value) && [...value].every(item); // also its holes
/** @type {(item:Check)=>Check} */
const mapOf = (item) => (value) => isObject(value) && Object.values(value).every(item);

/**
 * Checks an object. A field that is not listed may have any type.
 * @type {(required:Object<string,Check>, optional?:Object<string,Check>)=>Check}
 */
const object =
  (required, optional = {}) =>
  (value) =>
    isObject(value) &&
    Object.entries(required).every(([name, check]) => check(value[name])) &&
    Object.entries(value).every(
      ([name, field]) => !Object.hasOwn(optional, name) || optional[name](field),
    );

/** Gives each of some fields the same type. @type {(check:Check, names:string)=>Object<string,Check>} */
const fields = (check, names) => Object.fromEntries(names.split(" ").map((name) => [name, check]));

const ids = listOf(count);

const fault = object(
  {},
  {
    ...fields(count, "node clock disk drop"),
    ...fields(number, "loss duplicate delay_ms stall_ms"),
    ...fields(string, "do type"),
    ...fields(ids, "link cut"),
  },
);

/** Reports whether a value is an event that the page can show. */
export const isEvent = object(
  { at: number, node: count, kind: string },
  {
    ...fields(count, "to from term vote leader answered count entries"),
    ...fields(count, "commit applied durable first last index"),
    ...fields(string, "role health reason type text why rule what id"),
    ...fields(string, "operation name name_encoding who outcome code"),
    ...fields(boolean, "up paused refused replayed healed"),
    ms: number,
    members: object({}, fields(ids, "voters next learners")),
    log: listOf(object({ index: count, term: count, kind: string }, { text: string })),
    stack: object({ name: string, size: count, index: count, top: listOf(string) }),
    peers: listOf(object(fields(count, "id match next"), { state: string, quiet_ms: number })),
    votes: mapOf(boolean),
    timer: object(fields(number, "waited_ms timeout_ms")),
    unavailable: ids,
    fields: isObject,
    fault: (value) => fault(value) && (!value.delay_ms || Boolean(value.link)),
  },
);
