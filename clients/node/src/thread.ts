/** Starts the background thread of a client when a worker or a lock needs it. */
import { AsyncResource } from "node:async_hooks";
import { Worker } from "node:worker_threads";

import { clearTimeout, setTimeout } from "./clock.ts";
import { RefusedError } from "./errors.ts";
import type { Addressed, Command, Notice } from "./messages.ts";
import type { Settings } from "./settings.ts";
import { source } from "./threadsource.js";

/** An idle thread stays for this long, in case the next lock follows soon. */
const idleMs = 10_000;

/** A worker or a lock in the background thread. */
export interface Task {
  send(command: Command): void;
  /** Resolves when the task has ended, with its error if it has one. */
  ended: Promise<Error | undefined>;
}

interface Listener {
  onNotice(notice: Notice): void;
  onEnd(error: Error | undefined): void;
}

export class BackgroundThread {
  readonly #settings: Settings;
  readonly #listeners = new Map<number, Listener>();
  #worker: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #lastTask = 0;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Begins a task. The thread keeps the process alive until its last task has ended. */
  start(command: Command, onNotice: (notice: Notice) => void): Task {
    clearTimeout(this.#idleTimer);
    const worker = (this.#worker ??= this.#spawn());
    worker.ref();
    const task = ++this.#lastTask;
    const send = (next: Command): void => {
      worker.postMessage({ ...next, task } satisfies Addressed<Command>);
    };
    const ended = new Promise<Error | undefined>((onEnd) => {
      // Or handlers would see the AsyncLocalStorage of the call that has started the thread.
      this.#listeners.set(task, { onNotice: AsyncResource.bind(onNotice), onEnd });
    });
    send(command);
    return { send, ended };
  }

  #spawn(): Worker {
    // The program's own flags, such as --input-type or a loader, do not apply to this code.
    // It prints nothing, and piping its output would add listeners to the program's streams.
    const worker = new Worker(source, { eval: true, execArgv: [], stdout: true, stderr: true });
    worker.postMessage(this.#settings); // NODE_DEBUG would print workerData, and with it the token
    worker.on("message", (notice: Addressed<Notice>) => {
      if (notice.type === "ended") {
        const { refusal } = notice;
        this.#end(notice.task, refusal && new RefusedError(refusal.message, refusal.code));
      } else {
        this.#listeners.get(notice.task)?.onNotice(notice);
      }
    });
    worker.on("error", (cause) => {
      this.#worker = undefined;
      const message = "drystone's background thread has failed, so its leases and locks expire";
      for (const task of this.#listeners.keys()) {
        this.#end(task, new Error(message, { cause }));
      }
    });
    return worker;
  }

  #end(task: number, error: Error | undefined): void {
    this.#listeners.get(task)?.onEnd(error);
    this.#listeners.delete(task);
    if (this.#listeners.size > 0) {
      return;
    }
    this.#worker?.unref();
    this.#idleTimer = setTimeout(() => {
      void this.#worker?.terminate();
      this.#worker = undefined;
    }, idleMs).unref();
  }
}
