// The types of Redis, as the view Data names and counts them.
import { number, size } from "./text.js";

/** Each type's title, what it counts, and the heads of its columns. @type {Object<string, {title:string, units?:[string, string], name?:string, value?:string}>} */
export const types = {
  string: { title: "string", value: "value" },
  decision: { title: "decision", value: "value" },
  list: { title: "list", units: ["item", "items"], name: "index", value: "value" },
  hash: { title: "hash", units: ["field", "fields"], name: "field", value: "value" },
  set: { title: "set", units: ["member", "members"], name: "member" },
  zset: { title: "sorted set", units: ["member", "members"], name: "member", value: "score" },
  stream: { title: "stream", units: ["entry", "entries"], name: "ID", value: "fields" },
};

/** @param {{type:string, size:number}} object */
export function amount(object, units = types[object.type].units) {
  return units ? `${number(object.size)} ${units[Number(object.size !== 1)]}` : size(object.size);
}
