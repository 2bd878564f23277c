/** Finds the transactions that a mirror has copied beyond a cut, which a failover to that cut rolls back. */

import type { Partition } from '../../../broker/partition/partition.ts';
import type { PartitionCut } from '../../../metadata/link-cuts.ts';
import { batchSize, readBatchHeader } from '../../../record/batch.ts';
import { type Marker, readMarker } from '../../../record/marker.ts';

const READ_BYTES = 1 << 20;

/** All of a producer's transactions from `firstOffset` on are rolled back. `lastMarker` is the producer's last marker in the log. */
export interface Rollback {
  readonly firstOffset: number;
  readonly lastMarker: Marker;
}

/** A batch of a transaction, or the marker that ends it. */
export interface TransactionalBatch {
  readonly producerId: number;
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly marker: Marker | undefined;
}

/**
 * Returns the producers that have committed a transaction beyond the cut and below `endOffset`, by their ids. The log must have committed
 * up to there. Transactions that are still open are not included.
 * @throws The errors of reading the log.
 */
export async function findRollbacks(partition: Partition, cut: PartitionCut, endOffset: number): Promise<ReadonlyMap<number, Rollback>> {
  const rollbacks = new Map<number, Rollback>();
  if (endOffset <= cut.endOffset || partition.state.producers?.transactions === undefined) return rollbacks;
  const openFrom = new Map<number, number>();
  for (let offset = cut.stableOffset; offset < endOffset;) {
    const { batches, nextOffset } = await readTransactionalBatches(partition, offset, endOffset);
    for (const { producerId, baseOffset, marker } of batches) {
      if (marker === undefined) {
        openFrom.getOrInsert(producerId, baseOffset);
        continue;
      }
      const isBeyond = marker.outcome === 'commit' && baseOffset >= cut.endOffset;
      const firstOffset = rollbacks.get(producerId)?.firstOffset ?? (isBeyond ? openFrom.get(producerId) : undefined);
      if (firstOffset !== undefined) rollbacks.set(producerId, { firstOffset, lastMarker: marker });
      openFrom.delete(producerId);
    }
    offset = nextOffset;
  }
  return rollbacks;
}

/**
 * Reads about a megabyte from `fromOffset`, and returns its transactional batches below `endOffset`. The markers are those in the log, and
 * not the ones that readers get after a rollback.
 * @throws The errors of reading the log.
 */
export async function readTransactionalBatches(
  partition: Partition,
  fromOffset: number,
  endOffset: number,
): Promise<{ readonly batches: TransactionalBatch[]; readonly nextOffset: number }> {
  const batches: TransactionalBatch[] = [];
  const from = Math.max(fromOffset, partition.logStartOffset);
  if (from >= endOffset) return { batches, nextOffset: endOffset };
  const run = await partition.tiered.read(from, endOffset, READ_BYTES);
  for (const chunk of run.chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      const { producerId, baseOffset, lastOffsetDelta, isTransactional, isControl } = readBatchHeader(chunk, at);
      if (!isTransactional) continue;
      const marker = isControl ? readMarker(chunk.subarray(at)) : undefined;
      batches.push({ producerId, baseOffset, nextOffset: baseOffset + lastOffsetDelta + 1, marker });
    }
  }
  run.release?.();
  return { batches, nextOffset: run.bytes === 0 ? endOffset : run.nextOffset };
}
