/** Helpers for requests that serve many jobs at once. */

const maxParallelRequests = 64;

/** Divides items into chunks of at most `size`. */
export function chunk<T>(items: readonly T[], size: number): T[][] {
  const count = Math.ceil(items.length / size);
  return Array.from({ length: count }, (_, index) => items.slice(index * size, (index + 1) * size));
}

/** One refused step fails its whole transaction. So its items are sent again in quarters. */
export function quarter<T>(items: readonly T[]): T[][] {
  return chunk(items, Math.ceil(items.length / 4));
}

/** Calls `send` for each item, a bounded number at a time. */
export async function inParallel<T>(
  items: readonly T[],
  send: (item: T) => Promise<void>,
): Promise<void> {
  const remaining = items.values();
  const sendRemaining = async (): Promise<void> => {
    for (const item of remaining) {
      await send(item);
    }
  };
  await Promise.all(items.slice(0, maxParallelRequests).map(sendRemaining));
}

/** Lets one loop sleep until something has changed. */
export class Wakeup {
  #wake: (() => void) | undefined;

  wait(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  wake(): void {
    this.#wake?.();
  }
}
