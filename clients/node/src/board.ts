/**
 * The memory that the two threads share, with a seat for each running job or held lock. Messages
 * would not do: a blocked event loop receives none, and yet its handler may check the lease.
 */
import { hrtime } from "./clock.ts";

/** Returns the milliseconds on a monotonic clock that all threads share. */
export function now(): number {
  const [seconds, nanoseconds] = hrtime();
  return seconds * 1e3 + nanoseconds / 1e6;
}

// A seat has two cells: the lease's expiry, and the time at which the handler began or one of these.
const cellsPerSeat = 2;
const notBegun = -1n;
const finished = -2n;
const takenBack = -3n;

export class Board {
  readonly #cells: BigInt64Array;

  constructor(memory: SharedArrayBuffer) {
    this.#cells = new BigInt64Array(memory);
  }

  static allocate(seats: number): SharedArrayBuffer {
    return new SharedArrayBuffer(seats * cellsPerSeat * BigInt64Array.BYTES_PER_ELEMENT);
  }

  /** Sets the time of now() until which the seat's lease is certain to last. 0 ends it. */
  setExpiry(seat: number, expiry: number): void {
    Atomics.store(this.#cells, cellsPerSeat * seat, BigInt(Math.floor(expiry)));
  }

  isHeld(seat: number): boolean {
    return now() < Atomics.load(this.#cells, cellsPerSeat * seat);
  }

  /** Prepares a seat for its next job. */
  offer(seat: number): void {
    Atomics.store(this.#cells, cellsPerSeat * seat + 1, notBegun);
  }

  /** Notes that the handler begins. It returns false if the job was taken back. */
  begin(seat: number): boolean {
    return this.#replace(seat, notBegun, BigInt(Math.floor(now())));
  }

  /** Notes that the handler has ended. It returns false if the job was taken back. */
  finish(seat: number): boolean {
    return Atomics.exchange(this.#cells, cellsPerSeat * seat + 1, finished) !== takenBack;
  }

  /** Returns the time at which the seat's handler began, or undefined if none runs. */
  runningSince(seat: number): number | undefined {
    const state = Atomics.load(this.#cells, cellsPerSeat * seat + 1);
    return state >= 0n ? Number(state) : undefined;
  }

  /** Takes a job back whose handler began at `since`, or has not begun. It fails if that changed. */
  takeBack(seat: number, since: number | undefined): boolean {
    return this.#replace(seat, since === undefined ? notBegun : BigInt(since), takenBack);
  }

  #replace(seat: number, expected: bigint, state: bigint): boolean {
    const cell = cellsPerSeat * seat + 1;
    return Atomics.compareExchange(this.#cells, cell, expected, state) === expected;
  }
}
