// The lease on the faults that a lesson injects into a real cluster. The cluster ends them unless
// this page keeps renewing the lease, so they do not outlive a closed tab or a lost network.
import { call, endpoints, newKey, url } from "./api.js";
import { fetchGuarded } from "./guard.js";
import { authorization } from "./token.js";

const leaseMs = 15_000; // faultlease.Duration
const renewMs = 2000;

const expired =
  "The lesson's faults have ended, because this page was in the background or could not reach the cluster.";
const healed = "The lesson's faults were healed from outside the lesson.";

export class FaultLease {
  /**
   * Begins to renew a new lease. Create it before sending its first fault.
   * @param {Map<string, any>} faults the link faults and partitions that the lesson has in force, by ID
   * @param {(why:string)=>void} onLost is called if the lease ends other than by `end`
   */
  constructor(faults, onLost) {
    this.name = newKey();
    this.path = `v1/faults/leases/${this.name}`;
    this.faults = faults;
    this.onLost = onLost;
    // When the last successful renewal was sent. performance.now may stop while the computer sleeps.
    this.renewedAt = Date.now();
    this.ended = false;
    this.timer = setInterval(() => this.renew(), renewMs);
    addEventListener("pagehide", this.expire);
    document.addEventListener("visibilitychange", this.renew);
  }

  /** Whether the cluster may have ended the faults. A browser can delay the timers of a hidden tab by minutes. */
  get overdue() {
    return Date.now() - this.renewedAt >= leaseMs;
  }

  /** Renews the lease, and checks that the cluster still has its faults. Calls may overlap, since a paused node delays each. */
  renew = async () => {
    if (this.overdue) return this.expire();
    const sentAt = Date.now();
    const expected = [...this.faults];
    const r = await call("PUT", this.path);
    if (this.overdue) return this.expire();
    if (r.status !== 200) return;
    this.renewedAt = Math.max(this.renewedAt, sentAt);
    const active = new Set(r.body.faults.map((/** @type {any} */ f) => f.id));
    const isMissing = (/** @type {[string, any]} */ [id, fault]) =>
      this.faults.has(id) && !active.has(id) && !r.body.silent.includes(fault.link?.[0]);
    if (expected.some(isMissing)) this.lose(healed);
  };

  expire = () => this.lose(expired);

  /** @param {string} why */
  lose(why) {
    if (this.ended) return;
    this.end();
    this.onLost(why);
  }

  /** Ends the faults now, even if the page is closing. If the request is lost, the lease expires. */
  async end() {
    this.ended = true;
    clearInterval(this.timer);
    removeEventListener("pagehide", this.expire);
    document.removeEventListener("visibilitychange", this.renew);
    const request = { method: "DELETE", keepalive: true, headers: { ...authorization() } };
    await fetchGuarded(endpoints.current, url(this.path), request).catch(() => {});
  }
}
