/**
 * Acquires, renews and releases a lock, which is a key with a TTL and a value that only its holder
 * has. docs/guides/lock.md has the recipe, which the Go client and the command share.
 */
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";

import { cutText } from "../arguments.ts";
import { Board, now } from "../board.ts";
import { backOff, type Cluster, Failures, type Persistence } from "../cluster.ts";
import { Failure } from "../failure.ts";
import type { LockSpec } from "../messages.ts";
import { Slot } from "../slots.ts";
import {
  putStep,
  type Step,
  type Transaction,
  type TransactionReply,
  transactionRequest,
} from "../transaction.ts";
import { awaitFreeKey, awaitOtherValue } from "./lockwatch.ts";
import {
  attemptTimeoutMs,
  giveUpShare,
  hasPassed,
  renewalShare,
  sendRenewal,
  slowRenewal,
} from "./renewal.ts";
import type { Reporter } from "./reporter.ts";

/** An attempt may outlast `waitMs` by this time, so that even 0 acquires a lock that is free. */
const lastTryMs = 2_000;
/** The time for the release of a lock that may have been acquired in vain. */
const cleanupMs = 2_000;
/** A lock is watched after this time. A shorter hold costs no connection. */
const guardDelayMs = 50;
/** At the quota, the store has more space for values up to this size. */
const maxValueBytes = 128;
const keyGone = "its key has expired, or was deleted or overwritten";

/** The slots of locks that have ended. Each new slot would stay in the cluster's table. */
const idleSlots: Slot[] = [];

/** Returns a value that no other holder has, in the form from which Go reads the label. */
function createValue(label: string): string {
  const digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  const random = Array.from({ length: 26 }, () => digits.charAt(randomInt(digits.length))).join("");
  const rest = `:${process.pid}:${random}${label && ` ${label}`}`;
  return cutText(hostname(), Math.max(0, maxValueBytes - Buffer.byteLength(rest))) + rest;
}

export class LockHolder {
  readonly failurePrefix: string;
  readonly #cluster: Cluster;
  readonly #spec: LockSpec;
  readonly #reporter: Reporter;
  readonly #board: Board;
  readonly #value: string;
  readonly #stop = new AbortController();
  /** The release shares the slot of the put, so the cluster refuses a late copy of that put. */
  readonly #slot = idleSlots.pop() ?? new Slot();
  /** The key may have this holder's value. */
  #mayHold = false;
  #isAnnounced = false;
  #isLost = false;
  /** The time of now() at which the last confirmed put was sent. */
  #sentAt = 0;

  constructor(cluster: Cluster, spec: LockSpec, reporter: Reporter) {
    this.failurePrefix = `the lock ${JSON.stringify(spec.name)} was not acquired`;
    this.#cluster = cluster;
    this.#spec = spec;
    this.#reporter = reporter;
    this.#board = new Board(spec.board);
    this.#value = createValue(spec.label);
  }

  /** Holds the lock until `stop`. It throws Failures if the lock was not acquired. */
  async run(): Promise<void> {
    try {
      await this.#hold(await this.#acquire());
    } catch (error) {
      if (!(error instanceof Failures) || !this.#stop.signal.aborted) {
        throw error;
      }
    } finally {
      this.stop();
      this.#board.setExpiry(0, 0);
      await this.#release();
      idleSlots.push(this.#slot);
    }
  }

  stop(): void {
    this.#stop.abort();
  }

  /** Returns the fencing token. */
  async #acquire(): Promise<number> {
    const { name, ttlMs, waitMs } = this.#spec;
    const waiting = this.#endAfter(waitMs);
    const trying: Persistence = {
      signal: this.#endAfter(waitMs + lastTryMs),
      givesUp: (_, { message }) => {
        this.#reporter.reportRetry(
          `the wait for the lock ${JSON.stringify(name)} goes on: ${message}`,
        );
        return false;
      },
    };
    let backoffMs: number | undefined;
    for (;;) {
      const token = await this.#tryPut(trying);
      if (token !== undefined) {
        return token;
      }
      if (waitMs > 0 && (await awaitFreeKey(this.#cluster, name, ttlMs, waiting))) {
        backoffMs = undefined;
      } else if (waitMs > 0) {
        backoffMs = await backOff(backoffMs, waiting); // the watch has failed
      }
      if (waitMs === 0 || waiting.aborted) {
        const failures = new Failures();
        failures.add(new Failure("it has another holder", "not_applied", "none", "locked"));
        throw failures;
      }
    }
  }

  #endAfter(ms: number): AbortSignal {
    const { signal } = this.#stop;
    if (ms === Infinity) {
      return signal;
    }
    const ended = new AbortController();
    const end = (): void => {
      ended.abort();
    };
    delay(ms, undefined, { signal }).then(end, end);
    return ended.signal;
  }

  /** Creates the key, and returns its token, or undefined if the lock has another holder. */
  async #tryPut(persistence: Persistence): Promise<number | undefined> {
    const { name, ttlMs } = this.#spec;
    const put = { if: [{ key: name, exists: false }], then: [putStep(name, this.#value, ttlMs)] };
    this.#sentAt = now();
    this.#mayHold = true;
    let reply: TransactionReply<{ revision: string }>;
    try {
      reply = await this.#write(put, persistence);
    } catch (error) {
      this.#mayHold = !(error instanceof Failures) || error.mayBeApplied;
      throw error;
    }
    this.#mayHold = reply.succeeded;
    // After a replayed reply, the holder cannot tell how much of the TTL is left, if any.
    for (let share = renewalShare; this.#mayHold; share = 2 * renewalShare) {
      if (!hasPassed(share, this.#sentAt, ttlMs)) {
        return Number(reply.results[0]?.revision.slice("r".length));
      }
      if (share > renewalShare) {
        this.#reporter.reportRetry(slowRenewal("the wait for a lock goes on", "ttlMs"));
      }
      this.#mayHold = await this.#renew(persistence);
    }
    return undefined;
  }

  async #write<T>(
    transaction: Transaction,
    persistence: Persistence,
  ): Promise<TransactionReply<T>> {
    const timeoutMs = Math.max(attemptTimeoutMs(this.#spec.ttlMs), 1000);
    const request = { ...transactionRequest(transaction), timeoutMs };
    return (await this.#slot.send<TransactionReply<T>>(this.#cluster, request, persistence)).json;
  }

  #ifHeld(step: Step): Transaction {
    return { if: [{ key: this.#spec.name, value: this.#value }], then: [step] };
  }

  /** Renews the lock once, and reports whether it is still held. */
  async #renew(persistence: Persistence): Promise<boolean> {
    const { name, ttlMs } = this.#spec;
    const renewal = this.#ifHeld(putStep(name, this.#value, ttlMs));
    const { succeeded, sentAt } = await sendRenewal(this.#cluster, renewal, ttlMs, persistence);
    this.#sentAt = succeeded ? sentAt : this.#sentAt;
    return succeeded;
  }

  async #hold(token: number): Promise<void> {
    const { signal } = this.#stop;
    if (signal.aborted) {
      return;
    }
    this.#board.setExpiry(0, this.#sentAt + this.#spec.ttlMs);
    this.#isAnnounced = true;
    this.#reporter.send({ type: "acquired", token, value: this.#value });
    await Promise.all([once(signal, "abort"), this.#keepRenewing(), this.#guard(token)]);
  }

  /** Renews the lock until `stop`, or until it is lost. */
  async #keepRenewing(): Promise<void> {
    const { ttlMs } = this.#spec;
    const { signal } = this.#stop;
    const timeUntil = (share: number): number => Math.max(0, this.#sentAt + share * ttlMs - now());
    while (!signal.aborted && !this.#isLost) {
      this.#board.setExpiry(0, this.#sentAt + ttlMs);
      await delay(timeUntil(renewalShare), undefined, { signal }).catch(() => undefined);
      const deadline = setTimeout(() => {
        this.#lose("the cluster did not confirm a renewal in time");
      }, timeUntil(giveUpShare));
      try {
        if (!(await this.#renew({ signal, givesUp: () => this.#isLost }))) {
          this.#lose(keyGone);
        }
      } catch (error) {
        if (!(error instanceof Failures)) {
          throw error;
        }
        if (error.isFinal) {
          this.#lose(error.message);
        }
      } finally {
        clearTimeout(deadline);
      }
    }
  }

  /** Notices at once if the key is deleted or overwritten, and not only at the next renewal. */
  async #guard(token: number): Promise<void> {
    const { name, ttlMs } = this.#spec;
    const { signal } = this.#stop;
    await delay(guardDelayMs, undefined, { signal }).catch(() => undefined);
    if (await awaitOtherValue(this.#cluster, name, ttlMs, { token, value: this.#value }, signal)) {
      this.#lose(keyGone);
    }
  }

  #lose(reason: string): void {
    if (!this.#isLost) {
      this.#isLost = true;
      this.#board.setExpiry(0, 0);
      this.#reporter.send({ type: "lost", lease: 0, reason, isOverdue: false });
    }
  }

  /** Deletes the key if it has this holder's value. If the cluster does not reply, the key expires. */
  async #release(): Promise<void> {
    if (!this.#mayHold) {
      return;
    }
    const { name, ttlMs } = this.#spec;
    const leftMs = this.#isAnnounced ? Math.min(this.#sentAt + ttlMs - now(), 10_000) : 0;
    const signal = AbortSignal.timeout(Math.ceil(Math.max(leftMs, cleanupMs)));
    try {
      const { succeeded } = await this.#write(this.#ifHeld({ do: "delete", key: name }), {
        signal,
      });
      if (!succeeded && this.#isAnnounced) {
        this.#lose(keyGone);
      }
    } catch (error) {
      if (!(error instanceof Failures)) {
        throw error;
      }
      this.#reporter.report(
        `the release of the lock ${JSON.stringify(name)} is not confirmed, so the lock may last ` +
          `until it expires: ${error.message}`,
      );
    }
  }
}
