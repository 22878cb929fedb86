/** Lets SIGTERM and SIGINT stop the workers that ask for that. */
import { constants } from "node:os";

const signals = ["SIGTERM", "SIGINT"] as const;
/** One stop may arrive twice, as when a platform signals a process and its parent passes it on. */
const duplicateMs = 100;

const listeners = new Set<() => void>();
let state: "off" | "listening" | "expecting a duplicate" | "stopping" = "off";

function onSignal(signal: (typeof signals)[number]): void {
  if (state === "stopping") {
    // The default action would not end process 1 of a container.
    process.exit(128 + constants.signals[signal]);
  }
  if (state === "listening") {
    state = "expecting a duplicate";
    // After the event loop was blocked, timers fire before a duplicate is read. So it gets a turn.
    setTimeout(() => setImmediate(endDuplicates), duplicateMs).unref();
  }
  for (const stop of listeners) {
    stop();
  }
}

function endDuplicates(): void {
  state = "stopping";
  removeUnusedHandlers();
}

/** An idle worker may end before the duplicate arrives, which must not kill the program. */
function removeUnusedHandlers(): void {
  if (listeners.size === 0 && state !== "expecting a duplicate") {
    state = "off";
    signals.forEach((signal) => process.off(signal, onSignal));
  }
}

/** Calls `stop` at a signal, until the returned function is called. */
export function stopAtSignals(stop: () => void): () => void {
  if (state === "off") {
    state = "listening";
    signals.forEach((signal) => process.on(signal, onSignal));
  }
  listeners.add(stop);
  return () => {
    listeners.delete(stop);
    removeUnusedHandlers();
  };
}
