// The button "Make leader". The route has no condition, so the page compares the leader and the member
// with those of the dialog right before the request.
import { failure } from "./api.js";
import { confirmCurrent, readNow, Refusal } from "./confirm.js";
import { refresh } from "./listing.js";
import { name } from "./verdict.js";

/** @typedef {import("./main.js").App} App */

/**
 * @typedef {Object} Roles
 * @property {number} leader
 * @property {string} [incarnation] of the member that is to lead
 * @property {string} [availability] of that member
 */

/**
 * Reads the leader's list of members.
 * @type {(app:App, id:number)=>Promise<Roles>}
 */
async function readRoles(app, id) {
  const { body } = await readNow(app, "v1/members");
  const member = body.members.find((/** @type {any} */ m) => m.id === id);
  if (!member?.voter) throw new Refusal(`${name(id)} is no longer a voter.`);
  if (body.leader_id === id) throw new Refusal(`${name(id)} is already the leader.`);
  const { incarnation, availability } = member;
  return { leader: body.leader_id, incarnation, availability };
}

/** @param {Roles} roles */
const isUnavailable = ({ availability }) => !!availability && availability !== "available";

/** @type {(id:number, shown:Roles, current:Roles)=>string} */
function compareRoles(id, shown, current) {
  if (current.leader !== shown.leader)
    return `The leader has changed from ${name(shown.leader)} to ${name(current.leader)}.`;
  if (current.incarnation !== shown.incarnation) return `${name(id)} has been replaced.`;
  if (isUnavailable(current) && !isUnavailable(shown)) return `${name(id)} is no longer available.`;
  return "";
}

/** @type {(id:number, roles:Roles)=>string} */
function describeTransfer(id, roles) {
  const effect = isUnavailable(roles)
    ? `${name(id)} is ${roles.availability}, so the transfer may fail. No write is lost.`
    : "Writes pause for a moment, and none is lost.";
  return `${name(id)} takes over from ${name(roles.leader)}. ${effect}`;
}

/** Asks for consent, and makes a member the leader. @type {(app:App, id:number)=>Promise<void>} */
export async function transferLeadership(app, id) {
  const reply = await confirmCurrent(app, {
    title: `Make ${name(id)} the leader`,
    read: () => readRoles(app, id),
    describe: (roles) => describeTransfer(id, roles),
    compare: (shown, current) => compareRoles(id, shown, current),
    send: () => app.source.call("POST", "v1/leader/transfer", { to: id }),
  });
  if (reply) app.say(failure(reply) || `${name(id)} is the leader.`);
  refresh(app);
}
