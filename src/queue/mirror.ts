/**
 * How far a partition has come as a mirror (ADR 50). The change 50, `mirror`, holds the whole state, and is the only change of its entry.
 * Section 50 of the snapshot holds the same fields:
 *
 *   varint generation, u8 phase (its place in `mirrorPhases`), varint offset, varint stableOffset, varint sourceEpoch + 1,
 *   varint epochOffset, varint sourceEnd + 1, varint beganMs, varint caughtUpMs, varint skipped, string reason, string doubt,
 *   varint aborted, for each: varint producerId
 *
 * Times are milliseconds since the epoch.
 */
import { type BodyCodecs, ByteReader, type ByteWriter, MalformedRecordError } from '../rsm/codec.ts';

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

/** The replicated state of a partition that is or was a mirror: its phase, and how far it has copied its source partition. */
export interface MirrorState {
  /** The `generation` of the topic's mirror in the cluster metadata, which counts how often the topic has become a mirror. */
  readonly generation: number;
  readonly phase: MirrorPhase;
  /** If promoted, the offset after the last copied record. If diverged, the offset from which the two logs differ. Otherwise 0. */
  readonly offset: number;
  /** Equal to `offset`, or the first offset of the oldest transaction that the promotion aborted or rolled back. */
  readonly stableOffset: number;
  /** The source's leader epoch of the records from `epochOffset` on. -1 if it is not known. */
  readonly sourceEpoch: number;
  readonly epochOffset: number;
  /** The end offset of the source partition when this state was written. -1 if it is not known. */
  readonly sourceEnd: number;
  /** When the first record was copied, or 0. */
  readonly beganMs: number;
  /** The log has every record that the source had at this time. 0 if the mirror has never caught up. */
  readonly caughtUpMs: number;
  /** The number of offsets that the source deleted before they were copied. */
  readonly skipped: number;
  /** Why the mirror has stopped or diverged. */
  readonly reason: string;
  /** Why the log may differ from the source's although copying continues. Empty if there is no such doubt. */
  readonly doubt: string;
  /** The producers whose transactions the promotion aborted or rolled back, in the order of its markers. */
  readonly aborted: readonly number[];
}

/** A log change that replaces the partition's whole mirror state. */
export interface MirrorChange {
  readonly type: 'mirror';
  readonly state: MirrorState;
}

export const mirrorBodies: BodyCodecs<MirrorChange> = {
  mirror: { number: NUMBER, write: (w, c) => writeMirror(w, c.state), read: (r) => ({ type: 'mirror', state: readMirror(r) }) },
};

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
  return payload[0] === 0 && payload[1] === NUMBER ? readMirror(new ByteReader(payload.subarray(FRAME_BYTES))) : undefined;
}

export function writeMirror(w: ByteWriter, state: MirrorState): void {
  w.varint(state.generation).u8(mirrorPhases.indexOf(state.phase)).varint(state.offset).varint(state.stableOffset);
  w.varint(state.sourceEpoch + 1).varint(state.epochOffset);
  w.varint(state.sourceEnd + 1)
    .varint(state.beganMs)
    .varint(state.caughtUpMs);
  w.varint(state.skipped).string(state.reason).string(state.doubt).varint(state.aborted.length);
  for (const producerId of state.aborted) w.varint(producerId);
}

export function readMirror(r: ByteReader): MirrorState {
  const generation = r.varint();
  const number = r.u8();
  const phase = mirrorPhases[number];
  if (phase === undefined) throw new MalformedRecordError(`The phase ${number} of a mirror is unknown.`);
  return {
    generation,
    phase,
    offset: r.varint(),
    stableOffset: r.varint(),
    sourceEpoch: r.varint() - 1,
    epochOffset: r.varint(),
    sourceEnd: r.varint() - 1,
    beganMs: r.varint(),
    caughtUpMs: r.varint(),
    skipped: r.varint(),
    reason: r.string(),
    doubt: r.string(),
    aborted: Array.from({ length: r.count(1) }, () => r.varint()),
  };
}
