// The state of one server in the model.

/** @typedef {import("./model.js").Entry} Entry */

/**
 * @typedef {Object} Server
 * @property {number} id
 * @property {boolean} up
 * @property {boolean} paused
 * @property {string} role
 * @property {number} term
 * @property {number} vote
 * @property {number} leader
 * @property {number} commit
 * @property {{index:number, term:number}} base what is before the first entry
 * @property {Entry[]} log
 * @property {number} heard when its timer began
 * @property {number} timeout
 * @property {number} beat when a leader sends next
 * @property {Object<string, boolean>} votes
 * @property {Object<string, {match:number, next:number, tried:number, heard:number}>} peers
 * @property {number} told when it last told its state
 * @property {number} stalled until when its disk hangs
 * @property {import("./events.js").Event["stack"]} [copiedStack] the last report of the node that it copies
 */

/** @param {Server} s */
export const runs = (s) => s.up && !s.paused;

/**
 * @param {number} id
 * @returns {Server}
 */
export function newServer(id) {
  return {
    id,
    up: true,
    paused: false,
    role: "follower",
    term: 1,
    vote: 0,
    leader: 0,
    commit: 0,
    base: { index: 0, term: 0 },
    log: [],
    heard: 0,
    timeout: 0,
    beat: 0,
    votes: {},
    peers: {},
    told: -Infinity,
    stalled: 0,
  };
}
