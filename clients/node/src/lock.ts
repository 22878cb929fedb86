/** The half of a lock that runs in the program's thread. The other is background/lock.ts. */
import { checkFunction, checkMs, checkName, checkOptions, maxTimerMs, show } from "./arguments.ts";
import { Board } from "./board.ts";
import type { ErrorListener, Shared } from "./client.ts";
import { invalid, LeaseLostError, RefusedError } from "./errors.ts";
import type { LockSpec } from "./messages.ts";
import { maxNameBytes } from "./transaction.ts";
import { minLeaseMs } from "./work.ts";

const maxLabelBytes = 80;

export interface LockOptions {
  /**
   * How long the lock outlives a holder that has died: 100 ms to 24 days, by default 15 s. A live
   * holder keeps the lock through an outage of half that time.
   */
  ttlMs?: number | undefined;
  /** How long to wait for the lock. With 0, it is tried once. The default is no limit. */
  waitMs?: number | undefined;
  /** Ends the wait. Once the lock is held, it aborts `lock.signal`. */
  signal?: AbortSignal | undefined;
  /**
   * Describes the holder to others, for example by its address, in at most 80 bytes of printable
   * text without double quotes or backslashes.
   */
  label?: string | undefined;
  /** Replaces the client's `onError`. */
  onError?: ErrorListener | undefined;
}

/** A held lock. */
export interface Lock {
  /** The fencing token, which rises from holder to holder, in whatever language. */
  readonly token: number;
  /** The value of the lock's key, unique to this holder, for the condition of a transaction. */
  readonly value: string;
  /**
   * Aborts with a LeaseLostError when the key is deleted or overwritten, and a quarter of the TTL
   * before the lock can expire. A paused process can miss that, so fence its writes with `token`.
   */
  readonly signal: AbortSignal;
  /**
   * Throws the reason of `signal` if that has aborted, or a LeaseLostError if the lock may have
   * ended. It sends no request, and also works while the event loop is blocked.
   */
  check(): void;
}

function toLockSpec(name: string, options: LockOptions): LockSpec {
  checkOptions(options, ["ttlMs", "waitMs", "signal", "label", "onError"]);
  if (options.onError !== undefined) {
    checkFunction("onError", options.onError);
  }
  const label = options.label ? checkName("label", options.label, maxLabelBytes) : "";
  if (/["\\\p{C}]|[^\P{Z} ]/u.test(label)) {
    throw invalid(`label must be printable, without quotes or backslashes, unlike ${show(label)}`);
  }
  const waitMs = options.waitMs === Infinity ? undefined : options.waitMs;
  return {
    name: checkName("the lock's name", name, maxNameBytes),
    label,
    ttlMs: checkMs("ttlMs", options.ttlMs, minLeaseMs, maxTimerMs) ?? 15_000,
    waitMs: checkMs("waitMs", waitMs, 0, maxTimerMs / 2) ?? Infinity,
    board: Board.allocate(1),
  };
}

/** @internal */
export async function runLocked<T>(
  shared: Shared,
  name: string,
  action: (lock: Lock) => T,
  options: LockOptions,
): Promise<Awaited<T>> {
  const spec = toLockSpec(name, options);
  checkFunction("the function of withLock", action);
  const cancelled = new RefusedError(
    `the wait for the lock ${show(name)} was cancelled`,
    "cancelled",
  );
  if (options.signal?.aborted) {
    throw cancelled;
  }
  const board = new Board(spec.board);
  const held = new AbortController();
  let loss: LeaseLostError | undefined;
  const lose = (reason: string): void => {
    loss ??= new LeaseLostError(`the lock ${show(name)} was lost: ${reason}`);
    held.abort(loss);
  };
  const check = (): void => {
    if (!board.isHeld(0)) {
      lose("it has ended, or was not renewed in time");
    }
    held.signal.throwIfAborted();
  };

  let onAcquired: (lock: Lock) => void;
  const acquired = new Promise<Lock>((resolve) => (onAcquired = resolve));
  const task = shared.thread.start({ type: "lock", spec }, (notice) => {
    if (notice.type === "acquired") {
      onAcquired({ token: notice.token, value: notice.value, signal: held.signal, check });
    } else if (notice.type === "lost") {
      lose(notice.reason);
    } else if (notice.type === "problem") {
      shared.report(options.onError, new Error(notice.message));
    }
  });
  let isRunning = false;
  const cancel = (): void => {
    held.abort(options.signal?.reason);
    if (!isRunning) {
      task.send({ type: "stop" });
    }
  };
  options.signal?.addEventListener("abort", cancel);
  let result: Awaited<T>;
  try {
    const lock = await Promise.race([acquired, task.ended]);
    if (options.signal?.aborted || !lock || lock instanceof Error) {
      throw lock instanceof Error ? lock : cancelled;
    }
    check();
    isRunning = true;
    void task.ended.then((error) => {
      if (error) {
        lose(error.message); // the thread has failed
      }
    });
    result = await action(lock);
    if (!board.isHeld(0)) {
      lose("it has ended, or was not renewed in time");
    }
  } finally {
    options.signal?.removeEventListener("abort", cancel);
    task.send({ type: "stop" });
    await task.ended;
    held.abort(new LeaseLostError(`the lock ${show(name)} was released`));
  }
  if (loss) {
    throw loss;
  }
  return result;
}
