import { checkFunction, checkName, checkOptions, show, tenYearsMs } from "./arguments.ts";
import { type BulkJob, enqueueAll, type PushResult, toEnqueued } from "./bulk.ts";
import { Call } from "./calls.ts";
import { type Client, getShared, type Shared } from "./client.ts";
import { describeThrown, GiveUp, invalid, RefusedError } from "./errors.ts";
import {
  abandonFanIn,
  checkPart,
  checkParts,
  createFanIn,
  type FanInName,
  headKey,
  readKey,
} from "./fanin.ts";
import { type History, readHistory, readRun, runsPrefix } from "./history.ts";
import { Job } from "./job.ts";
import { parseExactly, stringifyExactly } from "./json.ts";
import { deliveryLimit, type Item } from "./messages.ts";
import {
  type CallOptions,
  checkCallOptions,
  type Enqueued,
  type EnqueueOptions,
  jobOptionNames,
  type JobOptions,
  type Limit,
  maxUniqueBytes,
  type Push,
  toLimitFields,
  toPushFields,
} from "./options.ts";
import { Runner } from "./runner.ts";
import { maxNameBytes } from "./transaction.ts";
import { type Handler, toWorkSpec, type WorkOptions } from "./work.ts";

const maxFollowUps = 100;
const noFields = toPushFields({});

/** A validator of the Standard Schema interface, as zod, Valibot and ArkType have. */
interface StandardSchema<T> {
  readonly "~standard": {
    readonly validate: (value: unknown) => Validated<T> | Promise<Validated<T>>;
  };
}

type Validated<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly { readonly message: string; readonly path?: unknown }[] };

/** A schema, or a function that returns the job's value and throws if the JSON does not fit. */
export type Decoder<T> = StandardSchema<T> | ((json: unknown) => T | Promise<T>);

/** Converts between values and the text that is stored, like `JSON`. */
export interface TextFormat {
  parse(text: string): unknown;
  stringify(value: unknown): string;
}

export interface QueueOptions<T> {
  /** Checks each job before its handler runs, and gives the queue its type. */
  decode?: Decoder<T> | undefined;
  /** Replaces JSON. For plain text, pass `{ parse: String, stringify: String }`. */
  format?: TextFormat | undefined;
}

/**
 * A queue whose jobs have the type T. A job is stored as plain JSON, so Go, Python and the command
 * line can share the queue. The first job creates it.
 *
 * A value that JSON would change is refused: `undefined` other than as a property, NaN, a number
 * above 2^53, a Map and the like. A BigInt above 2^53 keeps its digits, and such an integer arrives
 * as a BigInt. A Date arrives as a string.
 */
export class Queue<T = unknown> {
  /** The name of the queue's stack. */
  readonly name: string;
  readonly #shared: Shared;
  readonly #options: QueueOptions<T>;

  /** @throws RefusedError unless the name has 1 to 512 bytes. */
  constructor(client: Client, name: string, options: QueueOptions<T> = {}) {
    this.#shared = getShared(client);
    this.name = checkName("the queue's name", name, maxNameBytes);
    checkOptions(options, ["decode", "format"]);
    if (options.decode !== undefined && !("~standard" in (Object(options.decode) as object))) {
      checkFunction("decode, unless it is a Standard Schema,", options.decode);
    }
    this.#options = { ...options };
  }

  /**
   * Adds one job. It fails over, and retries under one idempotency key, so it adds the job once.
   *
   * @throws RefusedError if nothing was enqueued.
   * @throws UnknownOutcomeError if the job may have been enqueued.
   */
  async enqueue(value: T, options: EnqueueOptions = {}): Promise<Enqueued> {
    const call = this.#call(options, [...jobOptionNames, "key"], "the job was not enqueued");
    const { key } = options;
    if (key !== undefined && (typeof key !== "string" || !/^[!-~]{1,128}$/.test(key))) {
      throw invalid(`key must have 1 to 128 visible ASCII characters, unlike ${show(key)}`);
    }
    const { results } = await call.write<PushResult>(
      { then: [{ do: "push", stack: this.name, ...this.#toPush(value, options) }] },
      "the job may have been enqueued, so repeat the call with the option key set to error.key",
      key,
    );
    return toEnqueued(1, results[0] ?? {})[0] as Enqueued;
  }

  /**
   * Adds any number of jobs in order, and returns a result for each. It checks all before it sends
   * any, in requests of up to 2,000 jobs. It is fastest if adjacent jobs have equal options, apart
   * from `unique`. The jobs of up to 128 groups need not be adjacent, unless they are unique or
   * delayed. `retryForMs` applies to each request.
   *
   * @param jobOptions returns the options of a job.
   * @throws RefusedError if only the jobs in its `confirmed` were enqueued.
   * @throws UnknownOutcomeError if further jobs may have been. Those with `unique` and `keepMs` are
   * safe to enqueue again.
   */
  async enqueueMany(
    values: Iterable<T>,
    jobOptions?: (value: T, index: number) => JobOptions | undefined,
    options: CallOptions = {},
  ): Promise<Enqueued[]> {
    const call = this.#call(options, [], "the others were not enqueued");
    if (typeof values !== "object" || !(Symbol.iterator in (Object(values) as object))) {
      throw invalid(`the jobs must be an array or another iterable, not ${show(values)}`);
    }
    if (jobOptions !== undefined) {
      checkFunction("the second argument, which returns the options of each job,", jobOptions);
    }
    const jobs = Array.from(values, (value, index): BulkJob => {
      try {
        const own = jobOptions?.(value, index);
        if (own === undefined) {
          return { value: this.#encode(value), fields: noFields };
        }
        checkOptions(own, jobOptionNames);
        return { value: this.#encode(value), fields: toPushFields(own) };
      } catch (error) {
        if (error instanceof RefusedError) {
          error.message = `the job at index ${index} is invalid: ${error.message}`;
        }
        throw error;
      }
    });
    return enqueueAll(call, this.name, jobs);
  }

  /**
   * Calls the handler for each job, oldest first, and resolves when the worker has stopped. A job
   * whose handler throws is retried with backoff. A job can run twice. The worker renews its leases
   * from a background thread, and outlasts failovers and outages.
   *
   * A job that does not decode becomes a dead letter at once. Without a limit of deliveries, it is
   * retried instead, so that an ordered group waits for a worker that can decode it.
   *
   * @throws RefusedError if no retry can help, as with a wrong token.
   */
  async work(handler: Handler<T>, options: WorkOptions = {}): Promise<void> {
    checkFunction("the handler", handler);
    const spec = toWorkSpec(this.name, options);
    if (options.signal?.aborted) {
      return;
    }
    const process = async (item: Item, job: Job): Promise<unknown> => {
      let value: T;
      try {
        const parsed = this.#parse(item);
        const { decode } = this.#options;
        value = decode ? await validate(decode, parsed) : (parsed as T);
      } catch (error) {
        const message = `the job does not decode: ${describeThrown(error)}`;
        if (error instanceof GiveUp) {
          throw new GiveUp(message);
        }
        job.decodeError = deliveryLimit(spec, item) ? new GiveUp(message) : new Error(message);
        throw job.decodeError;
      }
      return handler(value, job);
    };
    await new Runner(this.#shared, spec, options, process).run();
  }

  /**
   * Replaces the limits of the queue, which hold for all its workers in any language. `{}` removes
   * them.
   */
  async setLimit(limit: Limit & CallOptions): Promise<void> {
    const call = this.#call(limit, ["concurrency", "rate", "perMs"], "the limit was not set");
    const step = { do: "limit", stack: this.name, ...toLimitFields(limit) };
    await call.write({ then: [step] }, "the limit may have been set, so set it again");
  }

  /**
   * Adds a follow-up: a job that is enqueued in the transaction that acknowledges `job`, the running
   * job of any queue. So it is enqueued exactly once, and not at all if `job` fails. The call sends
   * nothing. A job may have 100 follow-ups.
   *
   * At the quota, `job` keeps its lease and waits for space. If the cluster refuses the follow-up for
   * another reason, `job` becomes a dead letter, because a retry would repeat its effect. An ordered
   * job without a limit of deliveries is retried all the same.
   *
   * @throws RefusedError, which makes `job` a dead letter unless its handler catches it.
   */
  enqueueOnAck(job: Job, value: T, options: JobOptions = {}): void {
    checkJob(job).stage((staged) => {
      checkOptions(options, jobOptionNames);
      if (staged.pushes.length === maxFollowUps) {
        throw invalid(
          `a job may have at most ${maxFollowUps} follow-ups: for more, call enqueueMany`,
        );
      }
      const push = { ...this.#toPush(value, options), stack: this.name };
      return { ...staged, pushes: [...staged.pushes, push] };
    });
  }

  /**
   * Adds a pending job, which is enqueued when each of up to 100,000 parts has arrived. Call it before
   * any job that brings a part exists, and in a handler before the job's own effect. Each arrival
   * reads the value again, so keep that small.
   *
   * If a part is still missing after `keepMs`, at most five years, the job becomes a dead letter. For
   * twice that time, another call with this name is a duplicate, so the call is safe to repeat after
   * any error. It is also a duplicate if another job has the name. `untilEmpty` does not wait for a pending job.
   */
  async enqueueWhen(
    parts: readonly string[],
    value: T,
    options: JobOptions & CallOptions & { unique: string; keepMs: number },
  ): Promise<Enqueued> {
    const call = this.#call(options, jobOptionNames, "the pending job was not added");
    const push = this.#toPush(value, options);
    if (!push.keep_ms || push.keep_ms > tenYearsMs / 2) {
      throw invalid("enqueueWhen needs unique, and a keepMs of at most five years for the wait");
    }
    const name = this.#nameOf(options.unique);
    const sorted = checkParts(name, parts);
    if (sorted.length === 0) {
      const head = await call.read((p) => readKey(call.cluster, headKey(name), p));
      return head ? { job: undefined, duplicate: true } : this.enqueue(value, options);
    }
    return { job: undefined, duplicate: !(await createFanIn(call, name, sorted, push)) };
  }

  /**
   * Delivers a part to the pending job of this queue that has the name `unique`. Like `enqueueOnAck`,
   * it takes effect with the ack of `job`. A job can deliver one part. If nothing waits for the part,
   * `job` is acknowledged all the same, and `onError` gets a report.
   *
   * @throws RefusedError, which makes `job` a dead letter unless its handler catches it.
   */
  arrive(job: Job, unique: string, part: string): void {
    checkJob(job).stage((staged) => {
      if (staged.arrival) {
        throw invalid("a job can deliver only one part: enqueue a follow-up for each further part");
      }
      const name = this.#nameOf(unique);
      return { ...staged, arrival: { ...name, part: checkPart(name, part) } };
    });
  }

  /** Deletes a pending job, and frees its name. It returns false if no such job waits for parts. */
  async abandon(unique: string, options: CallOptions = {}): Promise<boolean> {
    const call = this.#call(options, [], "the pending job was not deleted");
    return abandonFanIn(call, this.#nameOf(unique));
  }

  /**
   * Returns the result of the last success of a named job, or undefined if that has set none. It does
   * not wait for the job.
   *
   * @throws RefusedError with the code "no_such_key" if no success is recorded.
   */
  async result(unique: string, options: CallOptions = {}): Promise<unknown> {
    const call = this.#call(options, [], "cannot read the result");
    const run = await readRun(call, `${runsPrefix(this.#nameOf(unique))}done`);
    if (!run) {
      throw new RefusedError(
        `queue ${show(this.name)} has no record of a successful job ${show(unique)}: check that ` +
          "the job has finished, and that its worker's historyMs has not passed",
        "no_such_key",
      );
    }
    return run.result;
  }

  /**
   * Returns the state of a named job, its missing parts and its recorded runs, or undefined if there
   * is no trace of it. It makes several reads, so the job may advance between them.
   */
  async history(unique: string, options: CallOptions = {}): Promise<History | undefined> {
    return readHistory(this.#call(options, [], "cannot read the history"), this.#nameOf(unique));
  }

  #call(options: CallOptions, further: readonly string[], refused: string): Call {
    checkCallOptions(options, further);
    return new Call(this.#shared.cluster, options, refused);
  }

  #nameOf(unique: string): FanInName {
    return { stack: this.name, unique: checkName("unique", unique, maxUniqueBytes) };
  }

  #toPush(value: T, options: JobOptions): Push {
    return { value: this.#encode(value), ...toPushFields(options) };
  }

  #encode(value: T): string {
    const { format } = this.#options;
    if (!format) {
      return stringifyExactly(value, "the job's value");
    }
    const text: unknown = format.stringify(value);
    if (typeof text !== "string" || !text.isWellFormed()) {
      throw invalid(`format must return a string without lone surrogates, not ${show(text)}`);
    }
    return text;
  }

  #parse({ value, encoding }: Item): unknown {
    // A node also uses base64 for valid text, if that has many control characters.
    const text = encoding ? utf8.decode(Buffer.from(value, "base64")) : value;
    return this.#options.format ? this.#options.format.parse(text) : parseExactly(text);
  }
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

function checkJob(job: unknown): Job {
  if (!(job instanceof Job)) {
    throw invalid(`the first argument must be the running job, not ${show(job)}`);
  }
  return job;
}

async function validate<T>(decode: Decoder<T>, json: unknown): Promise<T> {
  if (!("~standard" in decode)) {
    return decode(json);
  }
  const validated = await decode["~standard"].validate(json);
  if (!validated.issues) {
    return validated.value;
  }
  const issues = validated.issues.map(({ message, path }) => `${message} at ${show(path ?? [])}`);
  throw new TypeError(issues.join("; "));
}
