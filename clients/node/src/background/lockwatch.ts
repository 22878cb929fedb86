/** Follows the key of a lock as server-sent events, first for the waiter and then for the holder. */
import { backOff, type Cluster, Failures, pathOf } from "../cluster.ts";
import { type Failure, parseObject } from "../failure.ts";

/** How many held locks a thread watches at a time. The others notice a loss at their renewal. */
const maxGuards = 128;
let guards = 0;

interface Watch {
  cluster: Cluster;
  name: string;
  ttlMs: number;
  signal: AbortSignal;
}

type WatchEvent = Partial<Record<"id" | "event" | "data", string>>;

/** Passes the events of one stream to `isAwaited`, until that returns true or the stream ends. */
async function listen(
  { cluster, name, ttlMs, signal }: Watch,
  query: string,
  headers: Record<string, string>,
  isAwaited: (event: WatchEvent) => boolean,
): Promise<true | Failure | undefined> {
  // The node sends a heartbeat every quarter of the TTL. After three missed ones, it hangs.
  const heartbeatMs = Math.min(Math.max(Math.ceil(ttlMs / 4), 250), 10_000);
  const found = new AbortController();
  let unread = "";
  const failure = await cluster.stream({
    target: `/v1/watch?key=${encodeURIComponent(name)}&heartbeat=${heartbeatMs}ms${query}`,
    headers,
    silenceMs: 3 * heartbeatMs,
    signal: AbortSignal.any([signal, found.signal]),
    onText(text) {
      const blocks = (unread + text).split("\n\n");
      unread = blocks.pop() ?? "";
      if (blocks.map(parseEvent).some(isAwaited)) {
        found.abort();
      }
    },
  });
  return found.signal.aborted || failure;
}

function parseEvent(block: string): WatchEvent {
  const fields = Array.from(block.matchAll(/(?:^|\n)(id|event|data): ?([^\n]*)/g));
  return Object.fromEntries(fields.map((field) => field.slice(1, 3))) as WatchEvent;
}

/** Waits until it is this waiter's turn to create the key. It returns false if the watch fails. */
export async function awaitFreeKey(
  cluster: Cluster,
  name: string,
  ttlMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const watch = { cluster, name, ttlMs, signal };
  return (await listen(watch, "&queue=true", {}, ({ event }) => event === "free")) === true;
}

/**
 * Waits until the key no longer has the holder's value, and then returns true. It returns false when
 * the signal aborts, or if the key cannot be watched.
 */
export async function awaitOtherValue(
  cluster: Cluster,
  name: string,
  ttlMs: number,
  holder: { token: number; value: string },
  signal: AbortSignal,
): Promise<boolean> {
  if (guards === maxGuards) {
    return false;
  }
  const watch = { cluster, name, ttlMs, signal };
  const isLoss = ({ event, data = "" }: WatchEvent): boolean =>
    event === "delete" ||
    event === "expire" ||
    (event === "put" && parseObject(data).value !== holder.value);
  let after = String(holder.token);
  let backoffMs: number | undefined;
  guards++;
  try {
    while (!signal.aborted) {
      if ((await listen(watch, "", { "Last-Event-ID": after }, isLoss)) === true) {
        return true;
      }
      backoffMs = await backOff(backoffMs, signal);
      const { text, headers } = await cluster.send({ target: pathOf("kv", name) }, { signal });
      if (text !== holder.value) {
        return true;
      }
      after = String(headers["drystone-op"] ?? after);
    }
    return false;
  } catch (error) {
    if (!(error instanceof Failures)) {
      throw error;
    }
    return error.cause.code === "no_such_key";
  } finally {
    guards--;
  }
}
