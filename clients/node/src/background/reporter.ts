import type { Notice } from "../messages.ts";

/** The shortest time between two reports of requests that are retried. */
const outageNoticeMs = 10_000;
/** A failover that is over within this time is not worth a report. */
const failoverMs = 2_000;

/** Sends the notices of one worker or lock to the program's thread. */
export class Reporter {
  readonly send: (notice: Notice) => void;
  #lastRetryAt = -Infinity;
  #failingSince = 0;
  #reportedAt = -Infinity;
  #waitReportedAt = -Infinity;

  constructor(send: (notice: Notice) => void) {
    this.send = send;
  }

  report(message: string): void {
    this.send({ type: "problem", message });
  }

  /** Reports a wait for space. With its own interval, no report of a retry can hide it. */
  reportWait(message: string): void {
    const time = performance.now();
    if (time - this.#waitReportedAt >= outageNoticeMs) {
      this.#waitReportedAt = time;
      this.report(message);
    }
  }

  /** Reports a problem that the task outlasts, if it persists and was not just reported. */
  reportRetry(message: string): void {
    const time = performance.now();
    if (time - this.#lastRetryAt > 2 * outageNoticeMs) {
      this.#failingSince = time;
    }
    this.#lastRetryAt = time;
    if (time - this.#failingSince >= failoverMs && time - this.#reportedAt >= outageNoticeMs) {
      this.#reportedAt = time;
      this.report(message);
    }
  }
}
