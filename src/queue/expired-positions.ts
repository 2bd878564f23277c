/**
 * The positions of the groups that have expired on a partition (ADR 33). A worker that returns continues from there, so it neither
 * repeats finished jobs nor skips new ones.
 */
import { record, string, struct, type ValueOf, varint } from '../rsm/layout.ts';

export const expiredPosition = struct({
  /** The first record that the group has not read. */
  offset: varint,
  /** The topic's number of partitions when the group started in this partition. See QueueState.partitionCount. */
  partitionCount: varint,
});

/** Where a group resumes if it returns after its queue has expired. */
export type ExpiredPosition = ValueOf<typeof expiredPosition>;

export const expiryChanges = {
  /** Expires an abandoned group on a partition: its queue state is dropped, and only the position from which it would resume is kept. */
  expired: record(60, { groupId: string, ...expiredPosition.fields }),
};
