/** Inspects entry payloads. The entry's record count distinguishes a record batch (RecordBatch v2) from a command. */
import { readInt64, readUint32 } from '../base/big-endian.ts';
import type { Entry } from '../entry/entry.ts';
import { EntryKind } from '../entry/entry.ts';
import { BATCH_CRC_START, BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField, storedCrc } from '../record/batch.ts';
import type { Crc32c } from '../record/types.ts';
import type { Crc32 } from './wal/frame.ts';

export interface Checksums {
  readonly crc32: Crc32;
  readonly crc32c: Crc32c;
}

/** The number of bytes at the start of a batch that its own checksum does not cover. */
export const UNCOVERED_HEAD_BYTES = BATCH_CRC_START;

/** The most no-ops that may stay unwritten until a group's next records arrive. */
const FEW = 4;

/**
 * Whether the entries are only a few Raft no-ops, as elections leave them. Such entries need no segment yet, since the write-ahead log has
 * them. Thousands of groups have them at the same time, and creating and syncing files for them would take longer than all other work.
 */
export function areFewNoops(entries: readonly Entry[]): boolean {
  return entries.length <= FEW && entries.every(({ kind }) => kind === EntryKind.noop);
}

export function isRecordBatch(entry: Pick<Entry, 'kind' | 'recordCount'>): boolean {
  return entry.kind === EntryKind.batch && entry.recordCount > 0;
}

/** Whether the payload matches the entry's payloadChecksum, which is a batch's own CRC32C or the crc32 of the entire payload. */
export function payloadIntact(entry: Entry, { crc32, crc32c }: Checksums): boolean {
  const { payload, payloadChecksum } = entry;
  if (isRecordBatch(entry) && payload.length >= BATCH_HEADER_BYTES) {
    if (crc32c(payload.subarray(BATCH_CRC_START)) >>> 0 === payloadChecksum) return true;
  }
  return crc32(payload) >>> 0 === payloadChecksum;
}

/** Returns the batch's greatest timestamp in milliseconds since the epoch, or -1 if the payload is not a batch. */
export function maxTimestampOf(entry: Entry): number {
  const { payload } = entry;
  if (!isRecordBatch(entry) || payload.length < BATCH_HEADER_BYTES) return -1;
  return batchMaxTimestampAt(payload, 0);
}

/** Returns the total length that the batch's header states, or undefined if the header is incomplete. */
export function batchLengthAt(bytes: Uint8Array, at: number): number | undefined {
  return at + BATCH_HEADER_BYTES > bytes.length ? undefined : BATCH_OVERHEAD_BYTES + readUint32(bytes, at + BatchField.batchLength);
}

/** Whether a complete batch matches its own CRC32C. */
export function batchIntactAt(bytes: Uint8Array, at: number, length: number, crc32c: Crc32c): boolean {
  return crc32c(bytes.subarray(at + BATCH_CRC_START, at + length)) >>> 0 === storedCrc(bytes, at);
}

export function batchBaseOffsetAt(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at + BatchField.baseOffset);
}

export function batchMaxTimestampAt(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at + BatchField.maxTimestamp);
}

export function batchNextOffsetAt(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at + BatchField.baseOffset) + readUint32(bytes, at + BatchField.lastOffsetDelta) + 1;
}
