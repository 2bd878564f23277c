/** Verifies record batches as they are stored in a segment, back to back. */
import { batchBaseOffsetAt, batchIntactAt, batchLengthAt, batchNextOffsetAt, type Checksums } from '../payload.ts';
import type { Crc32 } from '../wal/frame.ts';
import { type IndexRow, isHeadOf } from './rows.ts';

/** Bytes of a segment, starting at a batch. The last batch may be truncated. */
export interface StoredBatches {
  readonly bytes: Uint8Array;
  /**
   * The intact rows of these batches. They are needed because a batch's checksum does not cover the fields that the leader stamped, and in
   * a cleaned segment only the rows say which batch is next.
   */
  readonly rows: readonly IndexRow[];
}

/** Measures the complete batches up to `untilOffset`, stopping at the first damaged one. */
export function wholeBatches(
  { bytes, rows }: StoredBatches,
  fromOffset: number,
  untilOffset: number,
  { crc32, crc32c }: Checksums,
): { bytes: number; nextOffset: number; damaged: boolean } {
  let at = 0;
  let nextOffset = fromOffset;
  for (let place = 0; ; place++) {
    const row = rows[place];
    if (row === undefined) return { bytes: at, nextOffset, damaged: false };
    const length = batchLengthAt(bytes, at);
    // The read used the first batch's length from its row, so that batch looks truncated only if its header is damaged.
    if (length === undefined || at + length > bytes.length) return { bytes: at, nextOffset, damaged: at === 0 };
    const next = batchNextOffsetAt(bytes, at);
    if (!isOfRow(row, bytes, at, crc32) || !batchIntactAt(bytes, at, length, crc32c)) return { bytes: at, nextOffset, damaged: true };
    if (next > untilOffset) return { bytes: at, nextOffset, damaged: false };
    at += length;
    nextOffset = next;
  }
}

/**
 * Whether the bytes at `at` are the intact header of the row's batch. Comparing offsets is not enough, because zeros would match at the
 * start of a log.
 */
export function isOfRow(row: IndexRow, bytes: Uint8Array, at: number, crc32: Crc32): boolean {
  if (batchLengthAt(bytes, at) === undefined) return false;
  if (batchBaseOffsetAt(bytes, at) !== row.nextOffset - row.recordCount || batchNextOffsetAt(bytes, at) !== row.nextOffset) return false;
  return isHeadOf(row, bytes.subarray(at, at + row.length), crc32);
}
