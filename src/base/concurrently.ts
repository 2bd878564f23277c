/** Runs `work` for each item, at most `limit` at a time. Starts no more work after a failure. */
export async function concurrently<T>(items: readonly T[], limit: number, work: (item: T) => Promise<void>): Promise<void> {
  // The workers share a generator, so a loop that throws ends it for all of them.
  const waiting = (function* () {
    yield* items;
  })();
  const worker = async (): Promise<void> => {
    for (const item of waiting) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, worker));
}
