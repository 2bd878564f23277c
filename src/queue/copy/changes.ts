/**
 * The changes with which a mirror takes over the queues of its source (ADR 50). ../changes.ts has the frame:
 *
 *   51 copyPart      varint at, bytes
 *   52 copyReplaced  position
 *   53 copyAdvanced  position, bytes
 *   54 tailInspected varint heldOffset, varint heldUntilMs, u8 hasIds
 *
 *   position  varint index, varint term, varint view, varint offset, varint atMs
 *   bytes     varint length, the bytes
 *
 * Times are milliseconds since the epoch.
 */
import { copyOf } from '../../base/bytes.ts';
import type { BodyCodecs, ByteReader, ByteWriter } from '../../rsm/codec.ts';

/** The position in the source's log up to which a mirror has copied the source's queue state. */
export interface CopyPosition {
  /**
   * The index and term of the last entry in the source partition's log that the copied queue state includes. Both are 0 if the queue state
   * was not copied from a state of the source.
   */
  readonly index: number;
  readonly term: number;
  /**
   * A checksum of the rules by which the source filters and rewrites its queue state for this link. The source's later changes can be
   * applied only to a copy that was made under the same rules.
   */
  readonly view: number;
  /**
   * The copied state knows the delays and the job ids of all source records below this offset. The offset may be beyond the end of the
   * mirror's own log.
   */
  readonly offset: number;
  readonly atMs: number;
}

/** A change with which a mirror partition copies the queue state of its source partition in another cluster. */
export type CopyChange =
  /**
   * One chunk of a serialized queue state (../snapshot.ts, without producers), starting at byte `at`. A chunk at 0 discards earlier chunks.
   */
  | { readonly type: 'copyPart'; readonly at: number; readonly bytes: Uint8Array }
  /**
   * Replaces the partition's queue state with the state in the `copyPart` chunks received so far. If those chunks are empty, the partition
   * has no queues and no copy position.
   */
  | { readonly type: 'copyReplaced'; readonly position: CopyPosition }
  /** Applies the source's changes since the last position. `changes` is encoded like an entry's payload, and may be empty. */
  | { readonly type: 'copyAdvanced'; readonly position: CopyPosition; readonly changes: Uint8Array }
  /**
   * The leader has inspected the records of the {@link UninspectedTail}. Retention must keep the delayed ones, from `heldOffset` on until
   * `heldUntilMs`, which is 0 if no record is delayed. `hasIds` is true if any record has a job id, which must then be checked for
   * duplicates.
   */
  | { readonly type: 'tailInspected'; readonly heldOffset: number; readonly heldUntilMs: number; readonly hasIds: boolean };

export const copyBodies: BodyCodecs<CopyChange> = {
  copyPart: {
    number: 51,
    write: (w, c) => writeBytes(w.varint(c.at), c.bytes),
    read: (r) => ({ type: 'copyPart', at: r.varint(), bytes: readBytes(r) }),
  },
  copyReplaced: {
    number: 52,
    write: (w, c) => writePosition(w, c.position),
    read: (r) => ({ type: 'copyReplaced', position: readPosition(r) }),
  },
  copyAdvanced: {
    number: 53,
    write: (w, c) => writeBytes(writePosition(w, c.position), c.changes),
    read: (r) => ({ type: 'copyAdvanced', position: readPosition(r), changes: readBytes(r) }),
  },
  tailInspected: {
    number: 54,
    write: (w, c) => w.varint(c.heldOffset).varint(c.heldUntilMs).u8(Number(c.hasIds)),
    read: (r) => ({ type: 'tailInspected', heldOffset: r.varint(), heldUntilMs: r.varint(), hasIds: r.u8() !== 0 }),
  },
};

export function isCopyChange(change: { readonly type: string }): change is CopyChange {
  return change.type in copyBodies;
}

export function writePosition(w: ByteWriter, { index, term, view, offset, atMs }: CopyPosition): ByteWriter {
  return w.varint(index).varint(term).varint(view).varint(offset).varint(atMs);
}

export function readPosition(r: ByteReader): CopyPosition {
  return { index: r.varint(), term: r.varint(), view: r.varint(), offset: r.varint(), atMs: r.varint() };
}

export function writeBytes(w: ByteWriter, bytes: Uint8Array): ByteWriter {
  return w.varint(bytes.length).bytes(bytes);
}

/** Reads length-prefixed bytes into a new array, because the entry's buffer is reused. */
export function readBytes(r: ByteReader): Uint8Array {
  return copyOf(r.bytes(r.varint()));
}
