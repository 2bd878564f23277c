/** How far a partition has come as a mirror (ADR 50). Times are milliseconds since the epoch. */

import { ByteReader } from '../rsm/codec.ts';
import { array, oneOf, record, string, struct, type ValueOf, varint, varintPlusOne } from '../rsm/layout.ts';

const NUMBER = 50;
/** The size of the header that precedes the body of each change in a log entry (rsm/codec.ts). */
const FRAME_BYTES = 7;

/**
 * - `copying`: it follows its source.
 * - `stopped`: it cannot follow, for good.
 * - `promoting`: it copies no more, and aborts its open transactions.
 * - `promoted`: it takes writes.
 * - `sealed`: it took writes before, and waits to learn where its new source has left it.
 * - `diverged`: it was sealed, and has records that its new source lacks.
 */
export const mirrorPhases = ['copying', 'stopped', 'promoting', 'promoted', 'sealed', 'diverged'] as const;
/** The phase of a partition that mirrors a partition of another cluster. {@link mirrorPhases} explains each value. */
export type MirrorPhase = (typeof mirrorPhases)[number];

export const mirrorState = struct({
  /** The `generation` of the topic's mirror in the cluster metadata, which counts how often the topic has become a mirror. */
  generation: varint,
  phase: oneOf(mirrorPhases, 'phase of a mirror'),
  /** If promoted, the offset after the last copied record. If diverged, the offset from which the two logs differ. Otherwise 0. */
  offset: varint,
  /** Equal to `offset`, or the first offset of the oldest transaction that the promotion aborted or rolled back. */
  stableOffset: varint,
  /** The source's leader epoch of the records from `epochOffset` on. -1 if it is not known. */
  sourceEpoch: varintPlusOne,
  epochOffset: varint,
  /** The end offset of the source partition when this state was written. -1 if it is not known. */
  sourceEnd: varintPlusOne,
  /** When the first record was copied, or 0. */
  beganMs: varint,
  /** The log has every record that the source had at this time. 0 if the mirror has never caught up. */
  caughtUpMs: varint,
  /** The number of offsets that the source deleted before they were copied. */
  skipped: varint,
  /** Why the mirror has stopped or diverged. */
  reason: string,
  /** Why the log may differ from the source's although copying continues. Empty if there is no such doubt. */
  doubt: string,
  /** The producers whose transactions the promotion aborted or rolled back, in the order of its markers. */
  aborted: array(varint),
});

/** The replicated state of a partition that is or was a mirror: its phase, and how far it has copied its source partition. */
export type MirrorState = ValueOf<typeof mirrorState>;

/** The change replaces the whole state, and is the only one in its entry. */
export const mirrorChanges = { mirror: record(NUMBER, { state: mirrorState }) };

/**
 * Returns the offset at which a promoted mirror began to take writes. It comes after the copied records, and after one abort marker for
 * each producer in `aborted`.
 */
export function endOfCopies({ offset, aborted }: MirrorState): number {
  return offset + aborted.length;
}

/**
 * Returns the mirror state in the payload of a `queue` log entry, or undefined if the entry holds other changes. It is cheap for such other
 * entries, because it then reads only two bytes.
 */
export function mirrorStateIn(payload: Uint8Array): MirrorState | undefined {
  return payload[0] === 0 && payload[1] === NUMBER ? mirrorState.read(new ByteReader(payload.subarray(FRAME_BYTES))) : undefined;
}
