/** Reads a mirror's own log for a comparison, from the disk or from the bucket. */
import { FlotillaError } from '../../../base/errors.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { type BatchRules, nextOffsetOf, parseSourceBatches, UncopyableError } from '../mirrors/batches.ts';
import type { LogChunk } from './log-window.ts';
import type { CheckedBatch } from './records.ts';

/** This cluster's copy of the records from `offset` on is damaged or lost. */
export class DamagedMirrorError extends Error {
  override readonly name = 'DamagedMirrorError';
  readonly offset: number;

  constructor(offset: number, cause: Error) {
    super(cause.message, { cause });
    this.offset = offset;
  }
}

/**
 * Reads about `maxBytes` from the offset. The checksum of each batch is computed from its bytes, wherever the log had them.
 * @throws {@link DamagedMirrorError}, NOT_LEADER_OR_FOLLOWER, STORAGE_ERROR if the bucket does not answer.
 */
export async function readMirror(partition: Partition, rules: BatchRules, offset: number, maxBytes: number): Promise<LogChunk> {
  partition.checkReader(0, true);
  const bounds = () => ({ startOffset: partition.logStartOffset, endOffset: partition.highWatermark });
  if (offset < partition.logStartOffset || offset >= partition.highWatermark)
    return { batches: [], nextOffset: Math.max(offset, partition.logStartOffset), ...bounds() };
  const batches: CheckedBatch[] = [];
  let intactTo = offset;
  let release: (() => void) | undefined;
  try {
    const run = await partition.read(offset, maxBytes, 'read_uncommitted');
    release = run.release;
    for (const chunk of run.chunks) {
      for (const { header, bytes } of parseSourceBatches(chunk, { ...rules, largestBatchBytes: Number.POSITIVE_INFINITY })) {
        if (bytes !== undefined) batches.push({ header, bytes });
        intactTo = nextOffsetOf(header);
      }
    }
    return { batches, nextOffset: run.nextOffset, ...bounds(), release };
  } catch (error) {
    // Return the batches before a damaged one, since they may hold an earlier difference. The next read fails.
    if (isDamage(error) && intactTo > offset) return { batches, nextOffset: intactTo, ...bounds(), release };
    release?.();
    if (offset < partition.logStartOffset) return { batches: [], nextOffset: partition.logStartOffset, ...bounds() };
    throw isDamage(error) ? new DamagedMirrorError(offset, error) : error;
  }
}

function isDamage(error: unknown): error is Error {
  if (error instanceof RemoteStorageError) return error.reason === 'missing' || error.reason === 'damaged';
  if (error instanceof FlotillaError) return error.code === 'STORAGE_ERROR' || error.code === 'CORRUPT_MESSAGE';
  return error instanceof UncopyableError;
}
