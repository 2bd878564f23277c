import type { SourceBatch, SourceContext } from 'flotilla/connect';

/** Yields a batch, and ends once the worker has stored it. */
export async function* untilStored(context: Pick<SourceContext<unknown>, 'abortable'>, batch: SourceBatch): AsyncGenerator<SourceBatch> {
  const stored = Promise.withResolvers<void>();
  yield {
    ...batch,
    async onStored() {
      await batch.onStored?.();
      stored.resolve();
    },
  };
  await context.abortable(stored.promise);
}
