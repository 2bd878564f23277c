/**
 * Compares a fetch response from a link's source with the mirror's log, record by record. The batches of the two sides may differ although
 * their records are the same, because each side compacts by itself, markers are rebuilt, and old formats are converted.
 */

import type { Isolation, Partition } from '../../../broker/partition/partition.ts';
import { AbortedRanges, packAborted } from '../../../record/aborted-ranges.ts';
import { readBatchHeader, splitBatches } from '../../../record/batch.ts';
import type { BatchHeader } from '../../../record/types.ts';
import { type BatchRules, nextOffsetOf, parseSourceBatches, type SourceBatch } from './batches.ts';
import { decodeRecords, findDifferentPart, type LogRecord } from './log-records.ts';

/** Consecutive batches of one side. They are all that it has from the requested offset up to `nextOffset`. */
export interface BatchRange {
  readonly batches: readonly SourceBatch[];
  readonly nextOffset: number;
}

/** Batches of the mirror's own log. */
export interface LocalRange extends BatchRange {
  /** Whether a batch belongs to an aborted transaction. It is always false for a read with read_uncommitted. */
  readonly isAborted: (batch: BatchHeader) => boolean;
}

/** How the two sides differ in a range of offsets. */
export interface RecordDiff {
  /** Whether both sides have the same record at some offset. */
  readonly hasMatch: boolean;
  /** The first offset at which both sides have a record, but not the same. */
  readonly conflictAt: number | undefined;
  readonly onlyHere: readonly LogRecord[];
  readonly onlyAtSource: readonly LogRecord[];
}

/**
 * Returns the batches of a response that begin below `until`. Returns undefined if it has no complete batch.
 * @throws The errors of {@link parseSourceBatches}.
 */
export function parseRange(records: Uint8Array, until: number, rules: BatchRules): BatchRange | undefined {
  const batches: SourceBatch[] = [];
  for (const batch of parseSourceBatches(records, rules)) {
    if (batch.header.baseOffset < until) batches.push(batch);
    if (nextOffsetOf(batch.header) >= until) return { batches, nextOffset: until };
  }
  const last = batches.at(-1);
  return last && { batches, nextOffset: nextOffsetOf(last.header) };
}

/** Reads about `maxBytes` of the mirror's log, from its disk or its remote tier. @throws The errors of Partition.read. */
export async function readLocalRange(partition: Partition, from: number, maxBytes: number, isolation: Isolation): Promise<LocalRange> {
  const { chunks, nextOffset, aborted = [] } = await partition.read(from, maxBytes, isolation);
  const ranges = new AbortedRanges(packAborted(aborted));
  const batches = chunks.flatMap(splitBatches).map((bytes) => {
    const header = readBatchHeader(bytes);
    return { header, bytes: header.recordCount === 0 ? undefined : bytes };
  });
  return {
    batches,
    nextOffset,
    isAborted: ({ isTransactional, producerId, baseOffset }) => isTransactional && ranges.has(producerId, baseOffset),
  };
}

/** Compares the records from the offset `from` up to where the shorter range ends. Batches with the same checksum are not decoded. */
export function diffRanges(here: BatchRange, source: BatchRange, from: number, rules: BatchRules): RecordDiff {
  const until = Math.min(here.nextOffset, source.nextOffset);
  const overlaps = ({ header, bytes }: SourceBatch) => bytes !== undefined && header.baseOffset < until && nextOffsetOf(header) > from;
  const own = new Map(here.batches.filter(overlaps).map((batch) => [batch.header.baseOffset, batch]));
  const theirs: SourceBatch[] = [];
  let hasMatch = false;
  for (const batch of source.batches.filter(overlaps)) {
    const { baseOffset, crc } = batch.header;
    if (own.get(baseOffset)?.header.crc !== crc) theirs.push(batch);
    else {
      own.delete(baseOffset);
      hasMatch = true;
    }
  }
  const decode = (batches: readonly SourceBatch[]) =>
    batches.flatMap((batch) => decodeRecords(batch, rules.compression)).filter(({ offset }) => offset >= from && offset < until);
  const unmatched = new Map(decode([...own.values()]).map((record) => [record.offset, record]));
  const onlyAtSource: LogRecord[] = [];
  let conflictAt: number | undefined;
  for (const record of decode(theirs)) {
    const copy = unmatched.get(record.offset);
    unmatched.delete(record.offset);
    if (copy === undefined) onlyAtSource.push(record);
    else if (findDifferentPart(copy, record) === undefined) hasMatch = true;
    else conflictAt ??= record.offset;
  }
  return { hasMatch, conflictAt, onlyHere: [...unmatched.values()], onlyAtSource };
}
