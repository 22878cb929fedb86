/**
 * Job queues, pipelines and locks on drystone.
 *
 * A program's own thread runs its handlers, and sends its enqueues and reads. Workers and locks send
 * their requests from a background thread (background/main.ts), so that a handler that blocks the
 * event loop loses no lease.
 *
 * @packageDocumentation
 */
export { Client, type ClientOptions, type ErrorListener } from "./client.ts";
export { GiveUp, LeaseLostError, RefusedError, RetryAfter, UnknownOutcomeError } from "./errors.ts";
export type { History, JobState, Run } from "./history.ts";
export { Job, type JobFields } from "./job.ts";
export type { Lock, LockOptions } from "./lock.ts";
export type { CallOptions, Enqueued, EnqueueOptions, JobOptions, Limit } from "./options.ts";
export { type Decoder, Queue, type QueueOptions, type TextFormat } from "./queue.ts";
export type { Handler, WorkOptions, Wrap } from "./work.ts";
