/** Lets SIGTERM and SIGINT stop the workers that ask for that. */
import { constants } from "node:os";

const signals = ["SIGTERM", "SIGINT"] as const;
/** One stop may arrive twice, as when a platform signals a process and its parent passes it on. */
const duplicateMs = 100;

const listeners = new Set<() => void>();
let firstSignalAt: number | undefined;

function onSignal(signal: (typeof signals)[number]): void {
  firstSignalAt ??= performance.now();
  if (performance.now() - firstSignalAt > duplicateMs) {
    // The default action would not end process 1 of a container.
    process.exit(128 + constants.signals[signal]);
  }
  for (const stop of listeners) {
    stop();
  }
}

/** Calls `stop` at a signal, until the returned function is called. */
export function stopAtSignals(stop: () => void): () => void {
  if (listeners.size === 0) {
    firstSignalAt = undefined;
    signals.forEach((signal) => process.on(signal, onSignal));
  }
  listeners.add(stop);
  return () => {
    listeners.delete(stop);
    if (listeners.size === 0) {
      signals.forEach((signal) => process.off(signal, onSignal));
    }
  };
}
