// Clients' requests in the model. A server replies once it has itself applied the request's log index.
import { execute } from "./modelstore.js";
import { hopMs } from "./requests.js";

/** @typedef {import("./model.js").Model} Model */
/**
 * A request without a reply. It has an entry once it has arrived.
 * @typedef {{id:string, node:number, text:string, command:any, arrives:number, due:number, entry?:{index:number, term:number}}} Request
 */

/** Sends a request to a server, and returns its ID. @type {(m:Model, node:number, text:string, command:any, timeoutMs:number)=>string} */
export function submit(m, node, text, command, timeoutMs) {
  const id = `r${++m.state.messages}`;
  m.state.requests.push({
    id,
    node,
    text,
    command,
    arrives: m.now + hopMs,
    due: m.now + timeoutMs,
  });
  m.tell({ at: m.now, node, kind: "asked", id, text });
  return id;
}

/** Takes a request a step further, and reports whether it has its reply. @type {(m:Model, q:Request)=>boolean} */
export function serve(m, q) {
  if (m.now < q.arrives) return false;
  const result = resultOf(m, q);
  const { id, node, text, command } = q;
  if (result)
    m.tell({
      at: m.now,
      node,
      kind: "request",
      id,
      text,
      operation: command.does,
      name: command.name,
      ms: m.now - q.arrives,
      ...result,
    });
  return !!result;
}

/** @param {Model} m @param {Request} q */
function resultOf(m, q) {
  const s = m.server(q.node);
  if (!q.entry && (s.role !== "leader" || s.paused))
    return { outcome: "not_applied", code: "no_leader" };
  const { index, term } = (q.entry ||= m.append(s, {
    kind: "command",
    text: q.text,
    command: q.command,
  }));
  if (s.commit < index)
    return s.up && m.now < q.due ? null : { outcome: "unknown", code: "outcome_unknown" };
  if (s.log[index - s.base.index - 1].term !== term)
    return { outcome: "not_applied", code: "overwritten" };
  const { replies } = execute(m.origin, s.log);
  return { outcome: "applied", index, replayed: !!replies.get(index).replayed };
}
