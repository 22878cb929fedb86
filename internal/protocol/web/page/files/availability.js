// Only the leader decides which voters would help a write, so a follower's status lacks that. A page
// that polls a follower gets it from v1/members, which every role may read. That costs the cluster one
// linearizable read. v1/status/members would make every member build its status, would wait for a
// silent one, and serves only a few clients at once.
import { call } from "./api.js";

const refreshMs = 2000; // between requests
const waitMs = 300; // for a reply, before the poll goes on without it
const maxAgeMs = 5000; // of a list, counted from its request

export class Availability {
  constructor() {
    /** The last list of members. @type {{members:any[], term:number, at:number}|null} */
    this.list = null;
    this.request = { term: 0, at: -Infinity, isPending: false };
  }

  /**
   * Returns the members as the leader of a status lists them, or none if there is no recent list.
   * @param {any} status
   * @returns {Promise<any[]>}
   */
  async membersFor(status) {
    if (status.role === "leader") return status.members;
    if (!status.leader_id) return [];
    const { term, at, isPending } = this.request;
    const isDue = term !== status.term || performance.now() - at >= refreshMs;
    if (isDue && !isPending && !document.hidden)
      await Promise.race([this.refresh(status), new Promise((done) => setTimeout(done, waitMs))]);
    const { list } = this;
    if (!list || list.term !== status.term || performance.now() - list.at > maxAgeMs) return [];
    return list.members;
  }

  /** Fetches the list. After a failure, the last one stays until it is too old. @param {any} status */
  async refresh({ term, leader_id }) {
    const at = performance.now();
    this.request = { term, at, isPending: true };
    const r = await call("GET", "v1/members", undefined, { "Drystone-Timeout": "2s" });
    this.request.isPending = false;
    if (r.status === 200 && r.body.leader_id === leader_id)
      this.list = { members: r.body.members, term, at };
  }
}
