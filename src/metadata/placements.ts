/**
 * Records, from feature level 17, that tell the balancer's decisions from those of operators (ADR 54).
 *
 *   56  pinPartitions  uuid topicId, u8 pinned, partitions
 *   57  moveReason     uuid topicId, varint partition, u8 reason (its position in {@link moveReasons}). It explains the partition's
 *                      current target, and usually follows its setTarget record in the same entry.
 *
 * `partitions` is: varint count, and for each in ascending order, a varint with the number of partitions skipped since the previous one.
 *
 * In a checkpoint, each topic ends with its pinned `partitions`, the `partitions` whose target has a reason, and a u8 for each reason.
 */
import { must } from '../base/assert.ts';
import type { TopicId } from '../base/ids.ts';
import { type MoveReason, moveReasons } from '../contracts/move-reasons.ts';
import { type BodyCodecs, type ByteReader, type ByteWriter, MalformedRecordError } from '../rsm/codec.ts';
import type { PartitionImage } from './image.ts';

/** Marks partitions as placed by an operator, or hands them back to the balancer. */
export interface PinPartitionsRecord {
  readonly type: 'pinPartitions';
  readonly topicId: TopicId;
  readonly pinned: boolean;
  /** Partition numbers in ascending order. */
  readonly partitions: readonly number[];
}

/** A metadata record that says why the balancer started a partition's current move. */
export interface MoveReasonRecord {
  readonly type: 'moveReason';
  readonly topicId: TopicId;
  readonly partition: number;
  readonly reason: MoveReason;
}

/** A metadata record that says who decided a partition's placement: an operator (a pin), or the balancer (a reason for a move). */
export type PlacementRecord = PinPartitionsRecord | MoveReasonRecord;

export const placementBodies: BodyCodecs<PlacementRecord> = {
  pinPartitions: {
    number: 56,
    write: (w, r) => writePartitionNumbers(w.uuid(r.topicId).u8(r.pinned ? 1 : 0), r.partitions),
    read: (r) => ({ type: 'pinPartitions', topicId: r.uuid() as TopicId, pinned: r.u8() === 1, partitions: readPartitionNumbers(r) }),
  },
  moveReason: {
    number: 57,
    write: (w, r) => w.uuid(r.topicId).varint(r.partition).u8(moveReasons.indexOf(r.reason)),
    read: (r) => ({ type: 'moveReason', topicId: r.uuid() as TopicId, partition: r.varint(), reason: readReason(r) }),
  },
};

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

/** Writes into a checkpoint which partitions of a topic an operator has pinned, and the balancer's reasons for their moves. */
export function writePlacements(w: ByteWriter, partitions: readonly PartitionImage[]): void {
  const pinned: number[] = [];
  const reasons = new Map<number, MoveReason>();
  for (const each of partitions) {
    if (each.pinned) pinned.push(each.partition);
    if (each.target?.reason !== undefined) reasons.set(each.partition, each.target.reason);
  }
  writePartitionNumbers(w, pinned);
  writePartitionNumbers(w, [...reasons.keys()]);
  for (const reason of reasons.values()) w.u8(moveReasons.indexOf(reason));
}

/** Reads what {@link writePlacements} wrote, and returns the partitions with their pins and reasons. */
export function readPlacements(r: ByteReader, partitions: readonly PartitionImage[]): PartitionImage[] {
  const result = [...partitions];
  const partitionAt = (number: number): PartitionImage => {
    if (number >= result.length) throw new MalformedRecordError(`Partition ${number} is named, but the topic has ${result.length}.`);
    return must(result[number], 'a partition below the length');
  };
  for (const number of readPartitionNumbers(r)) result[number] = withPin(partitionAt(number), true);
  for (const number of readPartitionNumbers(r)) result[number] = withMoveReason(partitionAt(number), readReason(r));
  return result;
}

function readReason(r: ByteReader): MoveReason {
  const number = r.u8();
  const reason = moveReasons[number];
  if (reason === undefined) throw new MalformedRecordError(`The reason ${number} for a move is unknown.`);
  return reason;
}

function writePartitionNumbers(w: ByteWriter, ascending: readonly number[]): void {
  w.varint(ascending.length);
  let next = 0;
  for (const partition of ascending) {
    w.varint(partition - next);
    next = partition + 1;
  }
}

function readPartitionNumbers(r: ByteReader): number[] {
  let next = 0;
  return Array.from({ length: r.count(1) }, () => {
    const partition = next + r.varint();
    next = partition + 1;
    return partition;
  });
}
