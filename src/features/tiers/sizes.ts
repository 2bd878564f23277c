/** Describes how much of a partition is on disk and in the object store, as its leader knows it without a request to the store. */

import type { Partition } from '../../broker/partition/partition.ts';
import type { PartitionTiers } from '../../contracts/tiers.ts';
import type { Tiers } from './tiers.ts';

/** Describes a partition's tiers. Returns undefined if this broker does not lead it, or if it does not use the store. */
export function tiersOf(tiers: Pick<Tiers, 'statusOf'> | undefined, partition: Partition): PartitionTiers | undefined {
  const { log, tiered, load, isLeader } = partition;
  const status = tiers?.statusOf(partition);
  if (!isLeader || (status === undefined && log.remote === undefined)) return undefined;
  const { pendingBytes = 0, behindMs = 0 } = status ?? {};
  const { producedBytes } = load.rates();
  // Estimate how long the bytes that await upload took to produce, and cap the reported upload lag at that. A busy partition always has an
  // upload due, and would otherwise seem to fall further and further behind.
  const producedInMs = producedBytes > 0 ? Math.round((1000 * pendingBytes) / producedBytes) : behindMs;
  return {
    localBytes: log.sizeBytes,
    remoteBytes: tiered.remoteBytes,
    localStartOffset: log.localStartOffset,
    remoteEndOffset: Math.max(log.remote?.endOffset ?? 0, log.logStartOffset),
    pendingBytes,
    behindMs: Math.min(behindMs, producedInMs),
  };
}
