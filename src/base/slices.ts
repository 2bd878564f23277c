/** Spreads a long iteration over many turns of the event loop. */
import type { Scheduler } from './environment.ts';

/** Yields arrays of up to `size` items, and lets other work run between them. */
export async function* slicesOf<T>(
  items: Iterable<T>,
  scheduler: Pick<Scheduler, 'nextTurn'>,
  size = 1_000,
): AsyncGenerator<T[], undefined> {
  let slice: T[] = [];
  for (const item of items) {
    if (slice.push(item) < size) continue;
    yield slice;
    slice = [];
    await new Promise<void>((resolve) => scheduler.nextTurn(resolve));
  }
  if (slice.length > 0) yield slice;
}
