/** Verifies record batches as they are stored in a segment, back to back. */
import { fromWords } from '../../base/big-endian.ts';
import {
  BATCH_CRC_START,
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  batchSize,
  storedCrc,
} from '../../record/batch.ts';
import { CASTAGNOLI } from '../../record/crc32c.ts';
import type { Crc32c } from '../../record/types.ts';
import { batchBaseOffsetAt, batchIntactAt, batchLengthAt, batchNextOffsetAt } from '../payload.ts';
import { type IndexRow, isHeadOf, isInLog, RowCursor } from './rows.ts';

/** Bytes of a segment, starting at a batch. The last batch may be truncated. */
export interface StoredBatches {
  readonly bytes: Uint8Array;
  /**
   * Runs of intact rows as they are stored, from that of the first batch on. They are needed because a batch's checksum does not cover the
   * fields that the leader stamped, and in a cleaned segment only the rows say which batch is next.
   */
  readonly rows: readonly Uint8Array[];
}

/** The batches at the start of some {@link StoredBatches}. */
export interface Prefix {
  readonly bytes: number;
  readonly nextOffset: number;
  /** Whether the next batch is damaged. */
  readonly damaged: boolean;
}

/**
 * Measures the complete batches up to `untilOffset`, stopping at the first damaged one.
 *
 * The batches' own checksums add up to that of the whole range, so one call of `crc32c` checks them all. It notices every error in one
 * batch that the batch's own checksum would. Only if it fails are the batches checked one by one.
 */
export function wholeBatches(stored: StoredBatches, fromOffset: number, untilOffset: number, crc32c: Crc32c): Prefix {
  const prefix = intactHeaders(stored, fromOffset, untilOffset);
  const bytes = stored.bytes.subarray(0, prefix.bytes);
  if (crc32c(bytes) >>> 0 === combinedCrc(bytes)) return prefix;
  let [at, nextOffset] = [0, fromOffset];
  for (; batchIntactAt(bytes, at, batchSize(bytes, at), crc32c); at += batchSize(bytes, at)) nextOffset = batchNextOffsetAt(bytes, at);
  return { bytes: at, nextOffset, damaged: true };
}

/** Like {@link wholeBatches}, but checks only that each header matches its row. */
function intactHeaders({ bytes, rows }: StoredBatches, fromOffset: number, untilOffset: number): Prefix {
  const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  let nextOffset = fromOffset;
  for (const run of rows) {
    for (const row = new RowCursor(run); row.isAtRow; row.next()) {
      if (!isInLog(row)) continue;
      // The read took all of the first batch, so that one is cut short only if the file is.
      if (at + row.length > bytes.length) return { bytes: at, nextOffset, damaged: at === 0 };
      if (!isStampedAs(row, words, at) && !isOfRow(row, bytes, at)) return { bytes: at, nextOffset, damaged: true };
      if (row.nextOffset > untilOffset) return { bytes: at, nextOffset, damaged: false };
      at += row.length;
      nextOffset = row.nextOffset;
    }
  }
  return { bytes: at, nextOffset, damaged: false };
}

/**
 * Whether the row repeats the 21 bytes that a batch's own checksum leaves out. They include that checksum, which the caller verifies, so
 * this proves all that {@link isOfRow} does, without a checksum of the header.
 */
function isStampedAs(row: RowCursor, words: DataView, at: number): boolean {
  return (
    row.length >= BATCH_HEADER_BYTES &&
    fromWords(words.getUint32(at), words.getUint32(at + 4)) === row.nextOffset - row.recordCount &&
    words.getUint32(at + BatchField.batchLength) === row.length - BATCH_OVERHEAD_BYTES &&
    words.getUint32(at + BatchField.leaderEpoch) === row.term &&
    words.getUint8(at + BatchField.magic) === BATCH_MAGIC &&
    words.getUint32(at + BatchField.crc) === row.payloadChecksum
  );
}

/** Returns the CRC32C that these complete batches have if each matches its own. */
function combinedCrc(bytes: Uint8Array): number {
  let crc = 0;
  for (let at = 0; at < bytes.length; ) {
    const length = batchSize(bytes, at);
    crc = CASTAGNOLI.combine(CASTAGNOLI.of(bytes, at, at + BATCH_CRC_START, crc), storedCrc(bytes, at), length - BATCH_CRC_START);
    at += length;
  }
  return crc;
}

/**
 * Whether the bytes at `at` are the intact header of the row's batch. Comparing offsets is not enough, because zeros would match at the
 * start of a log.
 */
export function isOfRow(row: IndexRow | RowCursor, bytes: Uint8Array, at: number): boolean {
  const { length, nextOffset } = row;
  if (length < BATCH_HEADER_BYTES || batchLengthAt(bytes, at) !== length) return false;
  if (batchBaseOffsetAt(bytes, at) !== nextOffset - row.recordCount || batchNextOffsetAt(bytes, at) !== nextOffset) return false;
  return isHeadOf(row, bytes, at);
}
