/** Looks up single records of a queue's partition. */
import type { CompressionName } from '../../record/types.ts';
import type { QueueContext } from './context.ts';
import type { BatchRecord } from './selection.ts';

/** A record that was read from the log, with its decoded batch. */
export interface StoredRecord extends BatchRecord {
  /** The codec that its batch is stored with. */
  readonly compression: CompressionName;
}

/**
 * Reads the record at an offset. Resolves with undefined if retention or compaction has removed it.
 * @throws The errors of Partition.read.
 */
export async function readStoredRecord({ partition, batches }: QueueContext, offset: number): Promise<StoredRecord | undefined> {
  if (offset < partition.logStartOffset || offset >= partition.highWatermark) return undefined;
  const { batch, compression = 'none' } = batches.cached(offset, 'read_uncommitted') ?? (await batches.load(offset, 'read_uncommitted'));
  const record = batch?.find(offset);
  return batch && record && { batch, record, compression };
}
