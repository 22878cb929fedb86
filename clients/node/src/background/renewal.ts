/**
 * The timing that leases and locks share.
 *
 * The cluster counts a TTL from when it executes a request. The client knows only that this was after
 * it first sent the request, so it counts from then. It renews after a quarter of the TTL, and gives
 * up after three quarters. The last quarter is the holder's time to stop.
 */
import { now } from "../board.ts";
import { type Cluster, defaultTimeoutMs, type Persistence } from "../cluster.ts";
import { type Transaction, type TransactionReply, transactionRequest } from "../transaction.ts";

export const renewalShare = 1 / 4;
export const giveUpShare = 3 / 4;

/** Returns the timeout of an attempt that leaves time for other nodes if its node hangs. */
export function attemptTimeoutMs(ttlMs: number): number {
  return Math.min(Math.max(ttlMs / 8, 250), defaultTimeoutMs);
}

/**
 * Retries a renewal, and returns when its successful attempt was sent. It needs
 * no idempotency key, because it is harmless if an earlier attempt is applied too.
 */
export async function sendRenewal(
  cluster: Cluster,
  transaction: Transaction,
  ttlMs: number,
  persistence: Persistence,
): Promise<{ succeeded: boolean; sentAt: number }> {
  const request = { ...transactionRequest(transaction), timeoutMs: attemptTimeoutMs(ttlMs) };
  const { json, sentAt } = await cluster.send<TransactionReply>(request, {
    ...persistence,
    maxBackoffMs: ttlMs / 16,
  });
  return { succeeded: json.succeeded, sentAt };
}

/** Reports whether a share of the TTL has passed since a confirmed request was sent. */
export function hasPassed(share: number, sentAt: number, ttlMs: number): boolean {
  return now() - sentAt >= share * ttlMs;
}

/** Returns the report of a renewal whose reply has come too late for the work to begin. */
export function slowRenewal(subject: string, option: string): string {
  return `${subject}, because a renewal takes more than half of ${option}: raise that option`;
}
