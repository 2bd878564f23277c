/** The partitions led here in which an open transaction blocks read_committed readers. */
import { hasForeignTransactions } from '../../partition/mirror-rules.ts';
import type { Partition } from '../../partition/partition.ts';

/** A partition in which an open transaction keeps read_committed readers from advancing. */
export interface HeldPartition {
  readonly topic: string;
  readonly partition: number;
  /** The producer of the oldest open transaction. */
  readonly producerId: number;
  readonly ageMs: number;
  /** The number of offsets between the last stable offset and the high watermark, which read_committed readers cannot read yet. */
  readonly recordsBehind: number;
}

/** Returns the led partitions that have an open transaction, with the oldest transaction first. */
export function heldPartitions(partitions: Iterable<Partition>): HeldPartition[] {
  const held: HeldPartition[] = [];
  for (const each of partitions) {
    // Skip mirrors. Only the source can end their transactions, and their producer ids may be in use here too.
    const oldest = each.isLeader && !hasForeignTransactions(each) ? each.openTransactions()[0] : undefined;
    if (oldest === undefined) continue;
    const { topic, partition, highWatermark, lastStableOffset } = each;
    held.push({ topic, partition, producerId: oldest.producerId, ageMs: oldest.ageMs, recordsBehind: highWatermark - lastStableOffset });
  }
  return held.sort((a, b) => b.ageMs - a.ageMs);
}
