/**
 * Where each term of a log begins. The log's snapshots keep this list, so it outlasts the entries that compaction and retention remove.
 * Only committed entries add to it, so it is never truncated.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { Entry } from '../../entry/entry.ts';
import type { TermStart } from '../../entry/types.ts';
import type { Segment } from '../segment/segment.ts';

/** The record offset at which a Raft term begins. */
interface TermOffset {
  /** The offset that follows the records of all earlier terms. */
  readonly offset: number;
  /** True if `offset` is only an upper bound, because an earlier release did not keep the exact offset. */
  readonly isUpperBound?: true;
}

/** A Raft term of a log, with the index and the record offset at which it begins. */
export interface LogTerm extends TermStart, TermOffset {}

/** A term in a snapshot. Earlier releases add terms without an offset. */
export type StoredTerm = LogTerm | TermStart;

/** Returns the term whose first entry this is. */
export function termBegunBy({
  term,
  index,
  nextOffset,
  recordCount,
}: Pick<Entry, 'term' | 'index' | 'nextOffset' | 'recordCount'>): LogTerm {
  return { term, index, offset: nextOffset - recordCount };
}

/**
 * Adds the start offset to the stored terms that lack one, by looking it up in the segments of a log that ends at `nextOffset`. If the
 * segments do not show an offset, an upper bound is used. A guess that is too low would make consumers go back to it.
 */
export async function withOffsets(stored: readonly StoredTerm[], segments: readonly Segment[], nextOffset: number): Promise<LogTerm[]> {
  const newestFirst: LogTerm[] = [];
  for (const term of stored.toReversed()) {
    const atMost = newestFirst.at(-1)?.offset ?? nextOffset;
    newestFirst.push('offset' in term ? term : { ...term, ...(await offsetOfEntry(term.index, segments, atMost)) });
  }
  return newestFirst.toReversed();
}

async function offsetOfEntry(index: number, segments: readonly Segment[], atMost: number): Promise<TermOffset> {
  if (index === 1) return { offset: 0 };
  const at = segments.findLastIndex(({ base }) => base.index <= index);
  const segment = segments[at];
  if (segment?.base.index === index) return { offset: segment.base.offset };
  const { before, from } = (await segment?.rowsAround(index).catch(unlessDamaged)) ?? {};
  if (before?.index === index - 1) return { offset: before.nextOffset };
  const offset = from === undefined ? (segments[at + 1]?.base.offset ?? atMost) : from.nextOffset - from.recordCount;
  if (from?.index === index || before?.nextOffset === offset) return { offset };
  return { offset: Math.min(offset, atMost), isUpperBound: true };
}

/**
 * Turns a read error for damaged data into undefined, and rethrows other errors. A damaged index row below the snapshot must not keep the
 * log from opening, because only an open log can be repaired.
 */
function unlessDamaged(error: unknown): undefined {
  if (error instanceof FlotillaError && error.code === 'STORAGE_ERROR') return undefined;
  throw error;
}
