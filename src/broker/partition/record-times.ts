/** Finding records by their time. An index finds batches, and headers may say more than their records. */
import { FlotillaError } from '../../base/errors.ts';
import { decodeBatch, isControlBatch, maxTimestampOf, readBatchHeader, splitBatches } from '../../record/batch.ts';
import { MAX_LOOKED_INTO_BYTES } from '../../record/cleaning.ts';
import type { CompressionTable } from '../../record/compression.ts';
import type { PartitionLog } from '../../storage/types.ts';

export interface TimedRecord {
  readonly offset: number;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
}

/** What a search needs of a partition. */
export interface Searched {
  readonly log: Pick<PartitionLog, 'offsetForTime' | 'read'>;
  readonly logStartOffset: number;
  readonly compression: CompressionTable;
}

/** Read at a time after a miss. Markers have the broker's time, so a search among older records may have to pass many of them. */
const SEARCH_BYTES = 256 * 1024;

/** The first record at or after the time, below the offset `end`. */
export async function recordAt(partition: Searched, timestamp: number, end: number): Promise<TimedRecord | undefined> {
  const { log } = partition;
  for (let from = partition.logStartOffset, maxBytes = 1; ; maxBytes = SEARCH_BYTES) {
    const batch = await log.offsetForTime(timestamp, from);
    if (batch === undefined || batch >= end) return undefined;
    // The start may have moved meanwhile.
    const start = Math.max(batch, from, partition.logStartOffset);
    const { chunks, nextOffset, release } = await log.read(start, end, maxBytes);
    let found: TimedRecord | undefined;
    for (const one of chunks.flatMap(splitBatches)) found ??= firstRecord(one, start, timestamp, partition.compression);
    release?.();
    if (found !== undefined || nextOffset <= start) return found;
    from = nextOffset;
  }
}

/** The first record of the newest time that there is: the indexes are asked for later and later times. */
export async function newestRecord(partition: Searched, end: number): Promise<TimedRecord | undefined> {
  let newest = await recordAt(partition, 0, end);
  let beyond = Number.MAX_SAFE_INTEGER;
  while (newest !== undefined && newest.timestamp + 1 < beyond) {
    const middle = newest.timestamp + Math.ceil((beyond - newest.timestamp) / 2);
    const later = await recordAt(partition, middle, end);
    if (later === undefined) beyond = middle;
    else newest = later;
  }
  return newest;
}

/** Of a batch that can't be looked into (a codec that this broker lacks, too many bytes) its first offset: a reader skips what is older. */
function firstRecord(batch: Uint8Array, from: number, timestamp: number, compression: CompressionTable): TimedRecord | undefined {
  if (isControlBatch(batch) || maxTimestampOf(batch) < timestamp) return undefined;
  const header = readBatchHeader(batch);
  try {
    const records = decodeBatch(batch, { compression, maxBytes: MAX_LOOKED_INTO_BYTES }, header);
    return records.find((record) => record.offset >= from && record.timestamp >= timestamp);
  } catch (error) {
    if (error instanceof FlotillaError) return { offset: Math.max(from, header.baseOffset), timestamp: header.maxTimestamp };
    throw error;
  }
}
