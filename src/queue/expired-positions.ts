/**
 * The positions of the groups that have expired on a partition (ADR 33). A worker that returns continues from there, so it neither
 * repeats finished jobs nor skips new ones.
 *
 * The change 60, `expired`, replaces a group's state by its position: string groupId, varint offset, varint partitionCount.
 * Section 60 of the snapshot holds: varint positions, and for each by group id the same fields.
 */
import type { BodyCodecs, ByteReader, ByteWriter } from '../rsm/codec.ts';

/** Where a group resumes if it returns after its queue has expired. */
export interface ExpiredPosition {
  /** The first record that the group has not read. */
  readonly offset: number;
  /** The topic's number of partitions when the group started in this partition. See QueueState.partitionCount. */
  readonly partitionCount: number;
}

/** Expires an abandoned group on a partition: its queue state is dropped, and only the position from which it would resume is kept. */
export interface ExpiryChange extends ExpiredPosition {
  readonly type: 'expired';
  readonly groupId: string;
}

export const expiryBodies: BodyCodecs<ExpiryChange> = {
  expired: {
    number: 60,
    write: (w, change) => writePosition(w.string(change.groupId), change),
    read: (r) => ({ type: 'expired', groupId: r.string(), ...readPosition(r) }),
  },
};

export function writePosition(w: ByteWriter, { offset, partitionCount }: ExpiredPosition): void {
  w.varint(offset).varint(partitionCount);
}

export function readPosition(r: ByteReader): ExpiredPosition {
  return { offset: r.varint(), partitionCount: r.varint() };
}
