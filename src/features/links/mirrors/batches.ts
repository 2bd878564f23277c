/**
 * Splits a fetch response from a link's source into batches, and validates them. Batches with records are not decompressed or changed,
 * unless they are in one of Kafka's older formats.
 */
import { readInt32, readInt64 } from '../../../base/big-endian.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { BATCH_MAGIC, BATCH_OVERHEAD_BYTES, BatchField, batchSize, checkCrc, decodeBatch, readBatchHeader } from '../../../record/batch.ts';
import { isRollbackMarker, MARKER_BYTES, MarkerBuilder } from '../../../record/marker.ts';
import type { BatchHeader } from '../../../record/types.ts';
import { convertLegacyMessages, isLegacyAt } from './legacy-batches.ts';
import type { BatchRules, SourceBatch } from './source-batch.ts';
import { oversizedError, uncopyableError } from './uncopyable.ts';

export type { BatchRules, SourceBatch } from './source-batch.ts';
export { UncopyableError } from './uncopyable.ts';

/** The most bytes that a control batch may decompress to. A transaction marker needs only a few. */
const MAX_CONTROL_BYTES = 1 << 16;

/** Returns the offset after a batch's last one. */
export function nextOffsetOf({ baseOffset, lastOffsetDelta }: BatchHeader): number {
  return baseOffset + lastOffsetDelta + 1;
}

/**
 * Yields the complete batches. Messages in the older formats become batches with the same offsets. Where such a batch begins and ends
 * depends on the response, so two responses can be compared only record by record.
 * @throws UncopyableError, CORRUPT_MESSAGE.
 */
export function* parseSourceBatches(records: Uint8Array, rules: BatchRules): Generator<SourceBatch, undefined> {
  for (let at = 0; at + BatchField.magic < records.length;) {
    if (isLegacyAt(records, at)) {
      const next = yield* convertLegacyMessages(records, at, rules);
      if (next === at) return;
      at = next;
      continue;
    }
    checkFormat(records, at, rules);
    const size = batchSize(records, at);
    if (at + size > records.length) return;
    const bytes = records.subarray(at, at + size);
    const header = readBatchHeader(bytes);
    checkCrc(bytes, header, rules.crc32c);
    checkHeader(header);
    at += size;
    if (header.recordCount === 0) yield { header, bytes: undefined };
    else yield { header, bytes: header.isControl ? normalizeMarker(bytes, header, rules) : bytes };
  }
}

/** Refuses a batch that is too large, or in a format that is newer than any known. */
function checkFormat(records: Uint8Array, at: number, { largestBatchBytes }: BatchRules): void {
  const size = readInt32(records, at + BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
  const magic = records[at + BatchField.magic];
  if (magic === BATCH_MAGIC && size <= largestBatchBytes) return;
  const offset = readInt64(records, at);
  if (magic !== BATCH_MAGIC) throw uncopyableError(offset, `has the unknown message format ${magic}`);
  throw oversizedError(offset, size, largestBatchBytes);
}

function checkHeader({ baseOffset, lastOffsetDelta, recordCount, producerId, isTransactional, compression }: BatchHeader): void {
  if (compression === undefined) throw uncopyableError(baseOffset, 'has an unknown compression');
  if (!Number.isSafeInteger(producerId) || !Number.isSafeInteger(baseOffset + lastOffsetDelta + 1))
    throw uncopyableError(baseOffset, 'has an offset or a producer id beyond 2^53');
  const isSound = baseOffset >= 0 && lastOffsetDelta >= 0 && recordCount >= 0 && recordCount <= lastOffsetDelta + 1;
  if (!isSound || (isTransactional && producerId < 0)) throw uncopyableError(baseOffset, 'has a header that contradicts itself');
}

/**
 * Returns a transaction marker in the standard layout, whose fields replicas read at fixed positions. Kafka's cleaner shifts the fields
 * when it stores a deletion time in the batch, so such a marker is rebuilt.
 */
function normalizeMarker(bytes: Uint8Array, header: BatchHeader, { crc32c, compression }: BatchRules): Uint8Array {
  const { baseOffset, producerId, producerEpoch: epoch, lastOffsetDelta, isTransactional } = header;
  const [record] = readable(baseOffset, () => decodeBatch(bytes, { compression, maxBytes: MAX_CONTROL_BYTES }, header));
  const type = record?.key?.length === 4 ? readInt32(record.key, 0) : -1;
  if (record === undefined || (type !== 0 && type !== 1) || lastOffsetDelta !== 0 || !isTransactional)
    throw uncopyableError(baseOffset, 'is a control batch that does not end a transaction');
  if (bytes.length === MARKER_BYTES && record.value?.length === 6 && (header.baseSequence === -1 || isRollbackMarker(bytes))) return bytes;
  const serial = record.value !== null && record.value.length >= 6 ? readInt32(record.value, 2) : 0;
  return new MarkerBuilder(crc32c).build({ producerId, epoch, serial, outcome: type === 1 ? 'commit' : 'abort' }, record.timestamp);
}

function readable<T>(offset: number, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof FlotillaError ? uncopyableError(offset, 'is a control batch that cannot be read') : error;
  }
}
