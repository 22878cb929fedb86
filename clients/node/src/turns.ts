/**
 * Bounds the attempts that are under way. An http.Agent would not do: it counts a connection only
 * after its handshake, so each call of a burst would open one.
 */
import { maxTimerMs } from "./arguments.ts";
import { clearTimeout, setTimeout } from "./clock.ts";

export class Turns {
  #free: number;
  /** Oldest first. */
  readonly #waiters = new Set<(hasTurn: boolean) => void>();
  /** A new iterator would step over all deleted waiters, so a burst would take quadratic time. */
  readonly #unserved = this.#waiters.values();

  constructor(count: number) {
    this.#free = count;
  }

  /** Takes a turn if one is free, and reports whether it was. */
  tryTake(): boolean {
    if (this.#free === 0) {
      return false;
    }
    this.#free--;
    return true;
  }

  /** Waits for the next `release`. It returns false after `ms`, or when the signal aborts. */
  wait(ms: number, signal: AbortSignal | undefined): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (hasTurn: boolean): void => {
        this.#waiters.delete(end);
        clearTimeout(timer);
        signal?.removeEventListener("abort", giveUp);
        resolve(hasTurn);
      };
      const giveUp = (): void => {
        end(false);
      };
      const timer = setTimeout(giveUp, Math.min(Math.ceil(ms), maxTimerMs));
      signal?.addEventListener("abort", giveUp);
      this.#waiters.add(end);
    });
  }

  release(): void {
    // An iterator that has reached the end would miss all later waiters.
    if (this.#waiters.size > 0) {
      this.#unserved.next().value?.(true);
    } else {
      this.#free++;
    }
  }
}
