/**
 * Verifies that entries from a peer are the ones that this replica had. The proof is the replica's own rows, or the hash chain before or
 * after the entries (ADR 8). Repair writes only entries that pass this check.
 */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { continuesChain } from '../../entry/append-check.ts';
import type { Entry } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import { batchBaseOffsetAt, batchNextOffsetAt, type Checksums, isRecordBatch, payloadIntact } from '../payload.ts';
import type { SegmentBase } from '../segment/files.ts';
import type { IndexRow } from '../segment/rows.ts';

const NOTHING = new Uint8Array(0);

/**
 * What is still intact on this replica about some damaged entries and their neighbours. A peer's copy of those entries is checked against
 * it.
 */
export interface EntryEvidence {
  /** The rows of the entries themselves, by index. */
  readonly rows: ReadonlyMap<number, IndexRow>;
  readonly previous: LogPosition | undefined;
  readonly following: IndexRow | undefined;
  /** The segment after the one that holds the entries. */
  readonly next: SegmentBase | undefined;
  /** Where the log ends. */
  readonly end: LogPosition;
}

/**
 * Verifies consecutive entries from a peer. @throws CORRUPT_MESSAGE if an entry is not this replica's, or if there is no evidence either
 * way.
 */
export function verifyEntries(
  entries: readonly Entry[],
  { rows, previous, following, next, end }: EntryEvidence,
  checksums: Checksums,
): void {
  const first = must(entries[0], 'there are entries');
  const last = must(entries.at(-1), 'there are entries');
  let before = previous;
  for (const entry of entries) {
    if (before !== undefined && !(before.index + 1 === entry.index && continuesChain(before, entry)))
      throw mismatch(entry, 'the entry before it');
    if (!payloadIntact(entry, checksums) || !offsetsMatch(entry)) throw mismatch(entry, 'its own checksum');
    before = entry;
  }
  const isEnd = last.index === end.index;
  if (following !== undefined && !continuesChain(last, { ...following, payload: NOTHING })) throw mismatch(last, 'the entry after it');
  if (isEnd && !sameChain(last, end)) throw mismatch(last, 'the end of the log');
  if (next !== undefined && last.index === next.index - 1 && last.nextOffset !== next.offset) throw mismatch(last, 'the next segment');
  const isAnchored = previous !== undefined || following !== undefined || isEnd;
  if (!isAnchored && !entries.some((entry) => matchesRow(rows.get(entry.index), entry)))
    throw mismatch(first, 'anything that is left here');
}

/** Whether the row belongs to the entry. */
export function matchesRow(row: IndexRow | undefined, { header }: Entry): boolean {
  return row?.header.every((byte, at) => byte === header[at]) ?? false;
}

function sameChain(a: LogPosition, b: LogPosition): boolean {
  return a.chainHigh === b.chainHigh && a.chainLow === b.chainLow && a.nextOffset === b.nextOffset;
}

/** Whether the batch's offsets match its entry's. A batch's own checksum does not cover the offset that its leader stamped. */
function offsetsMatch(entry: Entry): boolean {
  if (!isRecordBatch(entry)) return true;
  const { payload, nextOffset, recordCount } = entry;
  return batchBaseOffsetAt(payload, 0) === nextOffset - recordCount && batchNextOffsetAt(payload, 0) === nextOffset;
}

function mismatch({ index }: Entry, what: string): FlotillaError {
  return new FlotillaError('CORRUPT_MESSAGE', `Entry ${index} that a peer sent does not match ${what}.`);
}
