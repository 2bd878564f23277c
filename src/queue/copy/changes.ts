/** The changes with which a mirror takes over the queues of its source (ADR 50). They are queue changes (../changes.ts). */
import { blob, boolean, type RecordOf, record, struct, type ValueOf, varint } from '../../rsm/layout.ts';

export const position = struct({
  /**
   * The index and term of the last entry in the source partition's log that the copied queue state includes. Both are 0 if the queue state
   * was not copied from a state of the source.
   */
  index: varint,
  term: varint,
  /**
   * A checksum of the rules by which the source filters and rewrites its queue state for this link. The source's later changes can be
   * applied only to a copy that was made under the same rules.
   */
  view: varint,
  /**
   * The copied state knows the delays and the job ids of all source records below this offset. The offset may be beyond the end of the
   * mirror's own log.
   */
  offset: varint,
  atMs: varint,
});

/** The position in the source's log up to which a mirror has copied the source's queue state. */
export type CopyPosition = ValueOf<typeof position>;

export const copyChanges = {
  /** One chunk of a serialized queue state (../snapshot.ts, without producers), from byte `at`. A chunk at 0 discards earlier chunks. */
  copyPart: record(51, { at: varint, bytes: blob }),
  /**
   * Replaces the partition's queue state with the state in the `copyPart` chunks received so far. If those chunks are empty, the partition
   * has no queues and no copy position.
   */
  copyReplaced: record(52, { position }),
  /** Applies the source's changes since the last position. `changes` is encoded like an entry's payload, and may be empty. */
  copyAdvanced: record(53, { position, changes: blob }),
  /**
   * The leader has inspected the records of the {@link UninspectedTail}. Retention must keep the delayed ones, from `heldOffset` on until
   * `heldUntilMs`, which is 0 if no record is delayed. `hasIds` is true if any record has a job id, which must then be checked for
   * duplicates.
   */
  tailInspected: record(54, { heldOffset: varint, heldUntilMs: varint, hasIds: boolean }),
};

/** A change with which a mirror partition copies the queue state of its source partition in another cluster. */
export type CopyChange = RecordOf<typeof copyChanges>;

export function isCopyChange(change: { readonly type: string }): change is CopyChange {
  return change.type in copyChanges;
}
