/** The JSON of transactions. Every write but a reserve is one, so no condition is in a header. */
import type { Request } from "./cluster.ts";

/** The most steps that a branch may have. */
export const maxSteps = 128;
/** The longest name of a stack or a key. */
export const maxNameBytes = 512;

export type Step = Record<string, unknown>;

export interface Transaction {
  if?: Step[];
  then: Step[];
  else?: Step[];
}

export interface TransactionReply<Result = unknown> {
  succeeded: boolean;
  results: Result[];
}

export function transactionRequest(transaction: Transaction): Request & { body: string } {
  return { target: "/v1/txn", body: JSON.stringify(transaction), expects: "succeeded" };
}

export function putStep(key: string, value: string, ttlMs: number): Step {
  return { do: "put", key, value, ttl: `${Math.max(1, Math.ceil(ttlMs))}ms` };
}
