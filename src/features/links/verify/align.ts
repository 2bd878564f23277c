/** Pairs the contents of two logs by offset. Batches with equal checksums are paired whole, and only the others are decoded. */
import type { CompressionTable } from '../../../record/compression.ts';
import { nextOffsetOf } from '../mirrors/batches.ts';
import { decodeRecords, type LogRecord } from '../mirrors/log-records.ts';
import { type CheckedBatch, isSameBatch } from './records.ts';

/** A batch that both sides have, or the records that each has at one offset. */
export type AlignedItem =
  | { readonly offset: number; readonly shared: CheckedBatch }
  | {
      readonly offset: number;
      readonly shared?: undefined;
      readonly source: LogRecord | undefined;
      readonly mirror: LogRecord | undefined;
    };

/** A range of offsets, whose end is exclusive. */
export interface OffsetRange {
  readonly from: number;
  readonly to: number;
}

/** Yields the contents of both sides within the range, in the order of their offsets. */
export function* align(
  source: readonly CheckedBatch[],
  mirror: readonly CheckedBatch[],
  range: OffsetRange,
  compression: CompressionTable,
): Generator<AlignedItem, undefined> {
  const shared = sharedBatches(source, mirror, range);
  const sharedOffsets = new Set(shared.map(({ header }) => header.baseOffset));
  const isOwn = ({ header }: CheckedBatch) => !sharedOffsets.has(header.baseOffset);
  const ofSource = recordsIn(source.filter(isOwn), range, compression);
  const ofMirror = recordsIn(mirror.filter(isOwn), range, compression);
  let atSource = ofSource.next().value;
  let atMirror = ofMirror.next().value;
  let nextShared = 0;
  for (;;) {
    const offset = Math.min(atSource?.offset ?? range.to, atMirror?.offset ?? range.to);
    for (let batch = shared[nextShared]; batch !== undefined && batch.header.baseOffset < offset; batch = shared[++nextShared])
      yield { offset: batch.header.baseOffset, shared: batch };
    if (offset === range.to) return;
    const isAtSource = atSource?.offset === offset;
    const isAtMirror = atMirror?.offset === offset;
    yield { offset, source: isAtSource ? atSource : undefined, mirror: isAtMirror ? atMirror : undefined };
    if (isAtSource) atSource = ofSource.next().value;
    if (isAtMirror) atMirror = ofMirror.next().value;
  }
}

/** Yields the batches' records within the range. It decodes one batch at a time. */
export function* recordsIn(
  batches: readonly CheckedBatch[],
  { from, to }: OffsetRange,
  compression: CompressionTable,
): Generator<LogRecord, undefined> {
  for (const batch of batches)
    for (const record of decodeRecords(batch, compression)) if (record.offset >= from && record.offset < to) yield record;
}

/** Returns the batches that lie wholly within the range, and are the same on both sides. */
function sharedBatches(source: readonly CheckedBatch[], mirror: readonly CheckedBatch[], { from, to }: OffsetRange): CheckedBatch[] {
  const byOffset = new Map(mirror.map((batch) => [batch.header.baseOffset, batch]));
  return source.filter((batch) => {
    const other = byOffset.get(batch.header.baseOffset);
    return other !== undefined && isSameBatch(batch, other) && batch.header.baseOffset >= from && nextOffsetOf(batch.header) <= to;
  });
}
