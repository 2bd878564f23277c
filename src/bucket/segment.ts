/**
 * A segment in the bucket holds a range of a partition's committed record batches, unchanged. It ends at or below the last stable offset,
 * so the outcome of each of its transactions is known. Each block (blocks.ts) but the last holds whole batches. The last is the index, with
 * the types of src/rsm/codec.ts:
 *
 *   u8 version 1
 *   varint blocks, for each: varint nextOffset, varint maxTimestamp + 1, the reference to the block
 *   varint aborted transactions that overlap the range, by their markers: varint producerId, varint firstOffset, varint lastOffset
 *
 * A block covers the offsets from the end of the one before. Some of them have no batch if the topic was once compacted.
 */
import { batchSize } from '../record/batch.ts';
import { ByteReader, ByteWriter } from '../rsm/codec.ts';
import { batchMaxTimestampAt, batchNextOffsetAt } from '../storage/payload.ts';
import { type BlockReference, newerObjectError, type ObjectWriter, readReference, writeReference } from './blocks.ts';
import type { ManifestRow } from './manifest.ts';

const VERSION = 1;
/** Timestamps in the index are capped at this value, because a batch may carry one that is too large for a varint. */
const MAX_TIMESTAMP = Number.MAX_SAFE_INTEGER - 1;

/** A run of whole record batches. The log has no further batch below `nextOffset`. */
export interface BatchBytes {
  readonly bytes: Uint8Array;
  readonly nextOffset: number;
}

/** Where a block of batches is in its segment, with the block's end offset and newest timestamp. */
export interface SegmentBlock extends BlockReference {
  readonly nextOffset: number;
  readonly maxTimestamp: number;
}

/** A segment's last block, which lists its other blocks and its aborted transactions. */
export interface SegmentIndex {
  readonly blocks: readonly SegmentBlock[];
  readonly aborted: readonly { readonly producerId: number; readonly firstOffset: number; readonly lastOffset: number }[];
}

export function writeSegment(
  object: ObjectWriter,
  blocks: readonly BatchBytes[],
  aborted: SegmentIndex['aborted'],
): Pick<ManifestRow, 'bytes' | 'maxTimestamp' | 'lastBlock'> {
  const index = new ByteWriter().u8(VERSION).varint(blocks.length);
  let total = 0;
  let maxTimestamp = -1;
  for (const { bytes, nextOffset } of blocks) {
    const newest = findNewestTimestamp(bytes);
    writeReference(index.varint(nextOffset).varint(newest + 1), object.add(bytes));
    total += bytes.length;
    maxTimestamp = Math.max(maxTimestamp, newest);
  }
  index.varint(aborted.length);
  for (const { producerId, firstOffset, lastOffset } of aborted.toSorted((a, b) => a.lastOffset - b.lastOffset))
    index.varint(producerId).varint(firstOffset).varint(lastOffset);
  return { bytes: total, maxTimestamp, lastBlock: object.add(index.finish()) };
}

export function decodeSegmentIndex(body: Uint8Array, key: string): SegmentIndex {
  const r = new ByteReader(body);
  if (r.u8() !== VERSION) throw newerObjectError(key);
  const blocks = Array.from({ length: r.count(8) }, () => ({ nextOffset: r.varint(), maxTimestamp: r.varint() - 1, ...readReference(r) }));
  const aborted = Array.from({ length: r.count(3) }, () => ({ producerId: r.varint(), firstOffset: r.varint(), lastOffset: r.varint() }));
  r.end();
  return { blocks, aborted };
}

/** Returns up to `maxBytes` of a block, from the first batch that ends above the offset. That batch is included however large it is. */
export function sliceOfBlock({ bytes, nextOffset }: BatchBytes, fromOffset: number, maxBytes: number): BatchBytes {
  let start = 0;
  while (start < bytes.length && batchNextOffsetAt(bytes, start) <= fromOffset) start += batchSize(bytes, start);
  if (bytes.length - start <= maxBytes) return { bytes: bytes.subarray(start), nextOffset };
  let last = start;
  let end = start + batchSize(bytes, start);
  while (end < bytes.length && end + batchSize(bytes, end) - start <= maxBytes) {
    last = end;
    end += batchSize(bytes, end);
  }
  return { bytes: bytes.subarray(start, end), nextOffset: end === bytes.length ? nextOffset : batchNextOffsetAt(bytes, last) };
}

function findNewestTimestamp(batches: Uint8Array): number {
  let newest = -1;
  for (let at = 0; at < batches.length; at += batchSize(batches, at)) newest = Math.max(newest, batchMaxTimestampAt(batches, at));
  return Math.min(newest, MAX_TIMESTAMP);
}
