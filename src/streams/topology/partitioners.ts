/** The ways in which producers choose a key's partition. State lies where one of them puts its key. */
import { crc32 } from '../../base/crc32.ts';
import { partitionForKey } from '../../client/index.ts';
import type { PartitionerName } from '../../contracts/streams-state.ts';

/** Where the partitioner is unknown, the application's own records go by murmur2. */
export function partitionOf(partitioner: PartitionerName, key: Uint8Array, partitions: number): number {
  return partitioner === 'crc32' ? crc32(key, 0, key.length) % partitions : partitionForKey(key, partitions);
}

export interface PlacedKey {
  readonly key: Uint8Array;
  readonly partition: number;
}

export function explains(partitioner: PartitionerName, sample: readonly PlacedKey[], partitions: number): boolean {
  return sample.every(({ key, partition }) => partitionOf(partitioner, key, partitions) === partition);
}

/** Returns the partitioner that has placed all these keys. Murmur2 wins if both have. */
export function partitionerOf(sample: readonly PlacedKey[], partitions: number): PartitionerName {
  return (['murmur2', 'crc32'] as const).find((partitioner) => explains(partitioner, sample, partitions)) ?? 'unknown';
}
