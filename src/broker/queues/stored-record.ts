/** Looks up single records of a queue's partition. */
import type { QueueContext } from './context.ts';
import type { BatchRecord } from './selection.ts';

/** Resolves with undefined if retention or compaction has removed the record. Errors: those of Partition.read. */
export async function storedRecord({ partition, batches }: QueueContext, offset: number): Promise<BatchRecord | undefined> {
  if (offset < partition.logStartOffset || offset >= partition.highWatermark) return undefined;
  const { batch } = batches.cached(offset, 'read_uncommitted') ?? (await batches.load(offset, 'read_uncommitted'));
  const record = batch?.find(offset);
  return batch && record && { batch, record };
}
