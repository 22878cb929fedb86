/**
 * Gives writes their idempotency keys.
 *
 * The cluster need only remember the writes that a client may still retry. So keys have the form
 * slot:NAME:NUMBER. A slot has one write at a time. Its next write has a higher number, replaces the
 * stored reply, and makes the cluster refuse a late copy of an earlier write.
 */
import { randomBytes, randomInt } from "node:crypto";

import { type Cluster, Failures, type Persistence, type Reply, type Request } from "./cluster.ts";

const nameCharacters = 26; // with any other length, the cluster would keep each reply
// The number of a write is its time in ms, followed by random bits. The start of the slot's name
// announces that to the cluster, which can then tell an expired key from one that never arrived.
const timedMarker = "TIME";
const randomBits = 22;

export class Slot {
  #name = "";
  #number = 0n;

  /**
   * Returns the key of the next write. The numbers grow by random steps, or two copies of a process,
   * as in a cloned virtual machine, would give different writes the same key.
   */
  nextKey(): string {
    this.#name ||=
      timedMarker + randomBytes((nameCharacters - timedMarker.length) / 2).toString("hex");
    const time = BigInt(Date.now()) << BigInt(randomBits);
    const step = BigInt(randomInt(1, 2 ** randomBits));
    this.#number = (time > this.#number ? time : this.#number) + step;
    return `slot:${this.#name}:${this.#number}`;
  }

  /** Sends a request under the slot's next key, which it stores in the request. */
  async send<T>(cluster: Cluster, request: Request, persistence: Persistence): Promise<Reply<T>> {
    const isNew = !this.#name;
    request.key = this.nextKey();
    try {
      return await cluster.send<T>(request, persistence);
    } catch (error) {
      const isCopied = error instanceof Failures && error.cause.code === "reply_forgotten";
      if (!isCopied || isNew || error.count > 1) {
        throw error;
      }
      this.#name = ""; // a copy of this process has used the slot since, and nothing was done
      return this.send(cluster, request, persistence);
    }
  }
}

/** The slots that have no write. The last one is used first, so that few replies stay stored. */
const idleSlots: Slot[] = [];

/**
 * Sends a write in an idle slot. If its outcome stays unknown, the slot is never used again, so that
 * a retry with `request.key` is still deduplicated.
 */
export async function sendInSlot<T>(
  cluster: Cluster,
  request: Request,
  persistence: Persistence,
): Promise<Reply<T>> {
  const slot = idleSlots.pop() ?? new Slot();
  try {
    const reply = await slot.send<T>(cluster, request, persistence);
    idleSlots.push(slot);
    return reply;
  } catch (error) {
    if (error instanceof Failures && !error.mayBeApplied) {
      idleSlots.push(slot);
    }
    throw error;
  }
}
