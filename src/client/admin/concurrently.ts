/** Does something with each item, `most` at a time. After a failure it begins no more. */
export async function concurrently<T>(items: readonly T[], most: number, work: (item: T) => Promise<void>): Promise<void> {
  // A generator, since a loop that throws ends it for all workers.
  const waiting = (function* () {
    yield* items;
  })();
  const worker = async (): Promise<void> => {
    for (const item of waiting) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(most, items.length) }, worker));
}
