/** Decodes and compares the records of a mirror and of its source. */
import { isSameBytes } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { decodeBatch, readBatchHeader } from '../../../record/batch.ts';
import { recordsOf } from '../../../record/builder.ts';
import { type CompressionTable, MAX_DECOMPRESSED_BYTES } from '../../../record/compression.ts';
import type { BatchHeader, Record } from '../../../record/types.ts';
import type { SourceBatch } from './batches.ts';

/** A record or a transaction marker, with the header of its batch. */
export interface LogRecord extends Record {
  readonly batch: BatchHeader;
}

/** The part in which two records at the same offset differ. */
export type RecordPart = 'kind' | 'key' | 'value' | 'headers' | 'timestamp' | 'producer';

/**
 * Decodes a batch. One that its producer has built wrongly counts as a single record without a key, whose value is the stored bytes. No
 * cleaner rewrites such a batch, so both sides have the same bytes.
 */
export function decodeRecords({ header, bytes }: SourceBatch, compression: CompressionTable): LogRecord[] {
  if (bytes === undefined) return [];
  try {
    // A rebuilt marker carries no offset of its own, so the header of its original says where it is.
    const own = { ...readBatchHeader(bytes), baseOffset: header.baseOffset };
    const records = decodeBatch(bytes, { compression, maxBytes: MAX_DECOMPRESSED_BYTES }, own);
    return records.map((record) => Object.assign(record, { batch: header }));
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    return [{ offset: header.baseOffset, timestamp: header.baseTimestamp, key: null, value: recordsOf(bytes), headers: [], batch: header }];
  }
}

/** Returns the first part in which the records differ, or undefined if they are the same. */
export function findDifferentPart(one: LogRecord, other: LogRecord): RecordPart | undefined {
  const { isControl } = one.batch;
  if (isControl !== other.batch.isControl) return 'kind';
  if (!isSameField(one.key, other.key)) return 'key';
  // A marker's key is its outcome. Its value names the coordinator, which a rebuilt marker may not.
  if (!isControl && !isSameField(one.value, other.value)) return 'value';
  if (!hasSameHeaders(one, other)) return 'headers';
  if (one.timestamp !== other.timestamp) return 'timestamp';
  return hasSameProducer(one.batch, other.batch) ? undefined : 'producer';
}

function isSameField(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : isSameBytes(one, other);
}

function hasSameHeaders({ headers: one }: Record, { headers: other }: Record): boolean {
  return one.length === other.length && one.every(({ key, value }, at) => other[at]?.key === key && isSameField(value, other[at].value));
}

function hasSameProducer(one: BatchHeader, other: BatchHeader): boolean {
  return one.producerId === other.producerId && one.producerEpoch === other.producerEpoch && one.isTransactional === other.isTransactional;
}
