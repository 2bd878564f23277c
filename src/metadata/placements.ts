/** Records, from feature level 17, that tell the balancer's decisions from those of operators (ADR 54). */

import { must } from '../base/assert.ts';
import { type MoveReason, moveReasons } from '../contracts/move-reasons.ts';
import { type ByteReader, type ByteWriter, MalformedRecordError } from '../rsm/codec.ts';
import { boolean, ids, type Layout, oneOf, type RecordOf, record, varint } from '../rsm/layout.ts';
import type { PartitionImage } from './image.ts';

/** Ascending numbers: a varint count, and for each a varint with the number of partitions skipped since the previous one. */
const partitionNumbers: Layout<readonly number[]> = {
  minBytes: 1,
  write(w, ascending) {
    w.varint(ascending.length);
    let next = 0;
    for (const partition of ascending) {
      w.varint(partition - next);
      next = partition + 1;
    }
  },
  read(r) {
    let next = 0;
    return Array.from({ length: r.count(1) }, () => {
      const partition = next + r.varint();
      next = partition + 1;
      return partition;
    });
  },
};

const moveReason = oneOf(moveReasons, 'reason for a move');

export const placementRecords = {
  /** Marks partitions as placed by an operator, or hands them back to the balancer. */
  pinPartitions: record(56, { topicId: ids.topic, pinned: boolean, partitions: partitionNumbers }),
  /** Says why the balancer started the partition's current move. It usually follows the setTarget record in the same entry. */
  moveReason: record(57, { topicId: ids.topic, partition: varint, reason: moveReason }),
};

export type PinPartitionsRecord = RecordOf<typeof placementRecords, 'pinPartitions'>;

/** Returns the partition with or without its pin. Returns the same object if nothing changes. */
export function withPin(partition: PartitionImage, isPinned: boolean): PartitionImage {
  if ((partition.pinned === true) === isPinned) return partition;
  if (isPinned) return { ...partition, pinned: true };
  const { pinned: _removed, ...unpinned } = partition;
  return unpinned;
}

/** Returns the partition with a reason for its current move (`target`). A partition that is not moving is returned unchanged. */
export function withMoveReason(partition: PartitionImage, reason: MoveReason): PartitionImage {
  return partition.target === undefined ? partition : { ...partition, target: { ...partition.target, reason } };
}

/** Writes into a checkpoint the topic's pinned partitions, then those whose move has a reason, and then each of the reasons. */
export function writePlacements(w: ByteWriter, partitions: readonly PartitionImage[]): void {
  const pinned: number[] = [];
  const reasons = new Map<number, MoveReason>();
  for (const each of partitions) {
    if (each.pinned) pinned.push(each.partition);
    if (each.target?.reason !== undefined) reasons.set(each.partition, each.target.reason);
  }
  partitionNumbers.write(w, pinned);
  partitionNumbers.write(w, [...reasons.keys()]);
  for (const reason of reasons.values()) moveReason.write(w, reason);
}

/** Reads what {@link writePlacements} wrote, and returns the partitions with their pins and reasons. */
export function readPlacements(r: ByteReader, partitions: readonly PartitionImage[]): PartitionImage[] {
  const result = [...partitions];
  const partitionAt = (number: number): PartitionImage => {
    if (number >= result.length) throw new MalformedRecordError(`Partition ${number} is named, but the topic has ${result.length}.`);
    return must(result[number], 'a partition below the length');
  };
  for (const number of partitionNumbers.read(r)) result[number] = withPin(partitionAt(number), true);
  for (const number of partitionNumbers.read(r)) result[number] = withMoveReason(partitionAt(number), moveReason.read(r));
  return result;
}
