/**
 * The clocks and timers as they were when the package was loaded. A program's test may replace the
 * globals with fakes, but the background thread and the cluster still follow the real time.
 */
export const { clearImmediate, clearTimeout, performance, setImmediate, setTimeout } = globalThis;
export const { hrtime } = process;
