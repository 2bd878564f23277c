/** Compares batches by their checksums, and describes records without showing their contents. */
import type { BatchHeader } from '../../../record/types.ts';
import { findDifferentPart, type LogRecord } from '../mirrors/log-records.ts';

/** The position of a marker's type in its key, where 1 means a commit (record/marker.ts). */
const MARKER_TYPE_AT = 3;

/** A batch that has records, and whose checksum was computed from its bytes. */
export interface CheckedBatch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
}

/** Whether two batches have the same offsets, size and checksum. The checksum covers all of a batch but its offset and leader epoch. */
export function isSameBatch({ header: one }: CheckedBatch, { header: other }: CheckedBatch): boolean {
  return one.baseOffset === other.baseOffset && one.batchLength === other.batchLength && one.crc === other.crc;
}

export function isCommitMarker({ batch, key }: LogRecord): boolean {
  return batch.isControl && key?.[MARKER_TYPE_AT] === 1;
}

/** Says what kind of record this is, such as `a tombstone`. */
export function describeRecord(record: LogRecord | undefined): string {
  if (record === undefined) return 'no record';
  if (record.batch.isControl) return isCommitMarker(record) ? 'a commit marker' : 'an abort marker';
  return record.value === null ? 'a tombstone' : 'a record';
}

/** Describes how the mirror's record differs from the source's at the same offset. Returns undefined if they are the same. */
export function describeChange(source: LogRecord, mirror: LogRecord): string | undefined {
  const kind = describeRecord(mirror);
  if (kind !== describeRecord(source)) return kind;
  const part = findDifferentPart(source, mirror);
  if (part === undefined) return undefined;
  if (part === 'producer') return `${kind} of another producer or transaction`;
  return part === 'headers' ? `${kind} with other headers` : `${kind} with another ${part}`;
}
