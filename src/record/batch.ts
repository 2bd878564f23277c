/**
 * Kafka's RecordBatch v2 (KIP-98; protocol guide, "Record Batch"). Producers build, logs store and consumers read this format,
 * byte for byte. Big-endian:
 *
 *   0  i64  baseOffset            stamped by the leader
 *   8  i32  batchLength           bytes after this field
 *  12  i32  partitionLeaderEpoch  stamped by the leader
 *  16  i8   magic                 2
 *  17  u32  crc                   CRC32C of everything from attributes to the end, so stamping does not change it
 *  21  i16  attributes            0-2 compression, 3 timestamp type (1: LogAppendTime), 4 transactional, 5 control
 *  23  i32  lastOffsetDelta
 *  27  i64  baseTimestamp
 *  35  i64  maxTimestamp
 *  43  i64  producerId            -1: none
 *  51  i16  producerEpoch
 *  53  i32  baseSequence
 *  57  i32  recordCount
 *  61  the records, compressed as a whole when attributes say so
 *
 * A record: varint length of the rest, i8 attributes (0), varlong timestamp delta, varint offset delta, varint key length (-1: null),
 * key, varint value length (-1: null), value, varint header count, and for each header: varint key length, key (UTF-8), varint value
 * length (-1: null), value.
 */

import { readInt16, readInt32, readInt64, readUint32, writeInt32, writeInt64 } from '../base/big-endian.ts';
import { Budget } from '../base/budget.ts';
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import type { CompressionTable } from './compression.ts';
import { CostlyBatchError, decodedCostOf, MAX_RECORD_HEADERS, tooManyHeaders } from './cost.ts';
import { storedHeader } from './job-id.ts';
import { type BatchHeader, CompressionCodec, type CompressionName, type Crc32c, type Record, type RecordHeader } from './types.ts';
import { readUtf8 } from './utf8.ts';
import { VarintReader, type ViewClass } from './varint.ts';

export const BATCH_HEADER_BYTES = 61;
/** The size of baseOffset and batchLength, which batchLength does not include. */
export const BATCH_OVERHEAD_BYTES = 12;
export const BATCH_MAGIC = 2;
/** The position of the first byte that the CRC covers. */
export const BATCH_CRC_START = 21;

/** The timestamp of a record that has none. */
export const NO_TIMESTAMP = -1;

export const BatchField = {
  baseOffset: 0,
  batchLength: 8,
  leaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const;

export const BatchAttribute = { compressionMask: 0x07, logAppendTime: 0x08, transactional: 0x10, control: 0x20 } as const;

const MAX_OFFSET_DELTA = 2 ** 31 - 1;

/** The size of an empty record, which has seven one-byte fields. A record count is checked against this before anything is allocated. */
const MIN_RECORD_BYTES = 7;
/** The size of an empty record header: one byte each for the lengths of its key and its value. */
const MIN_HEADER_BYTES = 2;

const compressionNames = Object.keys(CompressionCodec) as readonly CompressionName[];
const noHeaders: readonly RecordHeader[] = Object.freeze([]);

/**
 * Reads the header of the batch at `at`. Checks only that the header is complete and has magic 2.
 * @throws FlotillaError CORRUPT_MESSAGE
 */
export function readBatchHeader(bytes: Uint8Array, at = 0): BatchHeader {
  if (bytes.length - at < BATCH_HEADER_BYTES) throw corrupt(`a batch header takes 61 bytes, but only ${bytes.length - at} are left`);
  const magic = bytes[at + BatchField.magic];
  if (magic !== BATCH_MAGIC) throw corrupt(`its magic is ${magic}, but only record batches of version 2 are supported`);
  const attributes = readInt16(bytes, at + BatchField.attributes);
  return {
    baseOffset: readInt64(bytes, at + BatchField.baseOffset),
    batchLength: readInt32(bytes, at + BatchField.batchLength),
    leaderEpoch: readInt32(bytes, at + BatchField.leaderEpoch),
    crc: readUint32(bytes, at + BatchField.crc),
    attributes,
    compression: compressionNames[attributes & BatchAttribute.compressionMask],
    timestampType: attributes & BatchAttribute.logAppendTime ? 'LogAppendTime' : 'CreateTime',
    isTransactional: (attributes & BatchAttribute.transactional) !== 0,
    isControl: (attributes & BatchAttribute.control) !== 0,
    lastOffsetDelta: readInt32(bytes, at + BatchField.lastOffsetDelta),
    baseTimestamp: readInt64(bytes, at + BatchField.baseTimestamp),
    maxTimestamp: readInt64(bytes, at + BatchField.maxTimestamp),
    producerId: readInt64(bytes, at + BatchField.producerId),
    producerEpoch: readInt16(bytes, at + BatchField.producerEpoch),
    baseSequence: readInt32(bytes, at + BatchField.baseSequence),
    recordCount: readInt32(bytes, at + BatchField.recordCount),
  };
}

/**
 * Returns the total size of the batch at `at`, at least {@link BATCH_HEADER_BYTES}. The batch may extend past the end of `bytes`.
 * @throws FlotillaError CORRUPT_MESSAGE if the length field is missing or invalid.
 */
export function batchSize(bytes: Uint8Array, at = 0): number {
  if (bytes.length - at < BATCH_OVERHEAD_BYTES) throw corrupt(`${bytes.length - at} bytes are left, too few for a batch`);
  const size = readInt32(bytes, at + BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
  if (size < BATCH_HEADER_BYTES) throw corrupt(`a batch states a size of ${size} bytes, less than its header`);
  return size;
}

// Accessors for single fields, for hot paths where allocating a header object costs too much.

/** Returns the CRC32C stored in the batch's header. */
export function storedCrc(batch: Uint8Array, at = 0): number {
  return readUint32(batch, at + BatchField.crc);
}

/** Returns the batch's producer id, or -1 if it has none. */
export function producerIdOf(batch: Uint8Array): number {
  return readInt64(batch, BatchField.producerId);
}

export function producerEpochOf(batch: Uint8Array): number {
  return readInt16(batch, BatchField.producerEpoch);
}

export function baseSequenceOf(batch: Uint8Array): number {
  return readInt32(batch, BatchField.baseSequence);
}

/** Whether the batch at `at` is a control batch (a transaction's commit or abort marker), which holds no record for consumers. */
export function isControlBatch(bytes: Uint8Array, at = 0): boolean {
  return (readInt16(bytes, at + BatchField.attributes) & BatchAttribute.control) !== 0;
}

export function isTransactionalBatch(bytes: Uint8Array, at = 0): boolean {
  return (readInt16(bytes, at + BatchField.attributes) & BatchAttribute.transactional) !== 0;
}

export function isCompressedBatch(batch: Uint8Array): boolean {
  return (readInt16(batch, BatchField.attributes) & BatchAttribute.compressionMask) !== 0;
}

export function recordCountOf(batch: Uint8Array): number {
  return readInt32(batch, BatchField.recordCount);
}

export function lastOffsetDeltaOf(batch: Uint8Array): number {
  return readInt32(batch, BatchField.lastOffsetDelta);
}

/**
 * Validates a batch from a producer before it is appended. The bytes must be exactly one complete batch with a correct checksum and a
 * consistent header. `inspectBatch` (inspection.ts) then checks the records.
 * @throws FlotillaError CORRUPT_MESSAGE, MESSAGE_TOO_LARGE (over `maxBytes`), UNSUPPORTED_COMPRESSION_TYPE, INVALID_RECORD
 */
export function validateBatch(bytes: Uint8Array, options: { readonly maxBytes: number; readonly crc32c: Crc32c }): BatchHeader {
  const { maxBytes, crc32c } = options;
  if (bytes.length > maxBytes) {
    throw new FlotillaError(
      'MESSAGE_TOO_LARGE',
      `The record batch has ${bytes.length} bytes, but the topic takes at most ${maxBytes} (max.message.bytes). Send smaller batches, or raise the limit, which cannot exceed 32 MiB.`,
    );
  }
  const size = batchSize(bytes);
  if (size !== bytes.length) throw corrupt(`the batch states ${size} bytes, but ${bytes.length} were received`);
  const header = readBatchHeader(bytes);
  checkCrc(bytes, header, crc32c);
  if (header.compression === undefined) throw unknownCodec(header.attributes);
  const wrong = headerProblem(header);
  if (wrong !== undefined) throw invalidBatch(wrong);
  return header;
}

function headerProblem(header: BatchHeader): string | undefined {
  const { recordCount, lastOffsetDelta, producerId, producerEpoch, baseSequence } = header;
  if (recordCount <= 0) return `its record count is ${recordCount}`;
  if (lastOffsetDelta !== recordCount - 1) return `${recordCount} records can't end at offset delta ${lastOffsetDelta}`;
  const payload = header.batchLength + BATCH_OVERHEAD_BYTES - BATCH_HEADER_BYTES;
  if (header.compression === 'none' && recordCount * MIN_RECORD_BYTES > payload)
    return `${recordCount} records don't fit in ${payload} bytes`;
  if (producerId < -1 || !Number.isSafeInteger(producerId)) return `its producer id is ${producerId}`;
  if (producerId >= 0 && (producerEpoch < 0 || baseSequence < 0)) {
    return `producer ${producerId} states epoch ${producerEpoch} and sequence ${baseSequence}`;
  }
  if (header.isTransactional && producerId < 0) return 'it is transactional without a producer id';
  return undefined;
}

/**
 * Returns a batch without records that advances a reader from one offset to another. Kafka's logs contain such batches where compaction
 * removed all records.
 */
export function emptyBatch(baseOffset: number, nextOffset: number, leaderEpoch: number, crc32c: Crc32c): Uint8Array {
  const bytes = new Uint8Array(BATCH_HEADER_BYTES);
  writeInt32(bytes, BatchField.batchLength, BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES);
  bytes[BatchField.magic] = BATCH_MAGIC;
  writeInt32(bytes, BatchField.lastOffsetDelta, Math.min(nextOffset - baseOffset - 1, MAX_OFFSET_DELTA));
  // The timestamps, producer and sequence are all -1.
  bytes.fill(0xff, BatchField.baseTimestamp, BatchField.recordCount);
  stampBatch(bytes, baseOffset, leaderEpoch);
  stampCrc(bytes, crc32c);
  return bytes;
}

/** Writes the leader's offset and epoch into the batch, in place. Both are outside the CRC. */
export function stampBatch(bytes: Uint8Array, baseOffset: number, leaderEpoch: number): void {
  writeInt64(bytes, BatchField.baseOffset, baseOffset);
  writeInt32(bytes, BatchField.leaderEpoch, leaderEpoch);
}

/** Sets the batch's time to the broker's time (message.timestamp.type=LogAppendTime) in place, and recomputes the checksum. */
export function stampLogAppendTime(bytes: Uint8Array, timeMs: number, crc32c: Crc32c): void {
  bytes[BatchField.attributes + 1] = (bytes[BatchField.attributes + 1] as number) | BatchAttribute.logAppendTime;
  writeInt64(bytes, BatchField.maxTimestamp, timeMs);
  stampCrc(bytes, crc32c);
}

/** Sets the batch's maximum timestamp in place, lets the records keep their own times (CreateTime), and recomputes the checksum. */
export function stampMaxTimestamp(bytes: Uint8Array, timeMs: number, crc32c: Crc32c): void {
  bytes[BatchField.attributes + 1] = (bytes[BatchField.attributes + 1] as number) & ~BatchAttribute.logAppendTime;
  writeInt64(bytes, BatchField.maxTimestamp, timeMs);
  stampCrc(bytes, crc32c);
}

/**
 * Returns the timestamp that retention and lookups by time use for the batch: that of its newest record, or of its append if a record has
 * no time.
 */
export function maxTimestampOf(batch: Uint8Array): number {
  return readInt64(batch, BatchField.maxTimestamp);
}

/** Returns the timestamp that retention and lookups by time use for a record. A record without one has that of its batch. */
export function logTimeOf({ timestamp }: Pick<Record, 'timestamp'>, header: BatchHeader): number {
  return timestamp < 0 ? header.maxTimestamp : timestamp;
}

/** The time that {@link stampLogAppendTime} wrote, or -1. */
export function logAppendTimeOf(batch: Uint8Array): number {
  return hasLogAppendTime(batch) ? readInt64(batch, BatchField.maxTimestamp) : -1;
}

export function hasLogAppendTime(batch: Uint8Array): boolean {
  return (readInt16(batch, BatchField.attributes) & BatchAttribute.logAppendTime) !== 0;
}

/** Sets the producer id, epoch and sequence of a built batch in place, and recomputes the checksum. Used to retry with a new epoch. */
export function stampProducer(bytes: Uint8Array, producerId: number, epoch: number, baseSequence: number, crc32c: Crc32c): void {
  writeInt64(bytes, BatchField.producerId, producerId);
  bytes[BatchField.producerEpoch] = epoch >> 8;
  bytes[BatchField.producerEpoch + 1] = epoch;
  writeInt32(bytes, BatchField.baseSequence, baseSequence);
  stampCrc(bytes, crc32c);
}

/** Recomputes the checksum in place. */
export function stampCrc(bytes: Uint8Array, crc32c: Crc32c): void {
  writeInt32(bytes, BatchField.crc, crc32c(bytes.subarray(BATCH_CRC_START)));
}

/**
 * Splits consecutive batches into one view per batch.
 * @throws FlotillaError CORRUPT_MESSAGE if the last batch is truncated.
 */
export function splitBatches(bytes: Uint8Array): Uint8Array[] {
  const batches: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const size = batchSize(bytes, at);
    if (size > bytes.length - at) throw corrupt(`a batch of ${size} bytes is cut off after ${bytes.length - at}`);
    batches.push(bytes.subarray(at, at + size));
    at += size;
  }
  return batches;
}

export interface DecodeOptions {
  readonly compression: CompressionTable;
  /** The limit on the decompressed size of the records. */
  readonly maxBytes: number;
  /** If set, the checksum is verified first. */
  readonly crc32c?: Crc32c | undefined;
  /** If true, the decompressed bytes are valid only until the next batch is decompressed. Default: false. */
  readonly borrows?: boolean;
  /** The class of the keys, values and header values. Default: Uint8Array. */
  readonly View?: ViewClass;
  /** What the decoded records may cost together (cost.ts). Default: `FULL_BUDGET_BYTES`. */
  readonly budgetBytes?: number;
  /** If true, every record is returned without headers, however many it has. Default: false. */
  readonly skipsHeaders?: boolean;
}

/**
 * Decodes the records of one batch. Keys and values are views into `bytes`, or into the decompressed bytes of a compressed batch. Compacted
 * batches with gaps in their offsets are accepted. Pass `header` if it has already been read.
 * @throws FlotillaError CORRUPT_MESSAGE, INVALID_RECORD, UNSUPPORTED_COMPRESSION_TYPE, MESSAGE_TOO_LARGE (over `maxBytes` decompressed);
 * CostlyBatchError, after which parts.ts can divide the batch
 */
export function decodeBatch(bytes: Uint8Array, options: DecodeOptions, header: BatchHeader = readBatchHeader(bytes)): Record[] {
  return decodeRecords(checkedPayloadOf(bytes, header, options), header, options);
}

/** Like {@link payloadOf}, but first checks that the batch is complete, and its checksum if `crc32c` is set. */
export function checkedPayloadOf(bytes: Uint8Array, header: BatchHeader, options: DecodeOptions): Uint8Array {
  const size = batchSize(bytes);
  if (size > bytes.length) throw corrupt(`the batch states ${size} bytes, but ${bytes.length} were received`);
  if (options.crc32c !== undefined) checkCrc(bytes.subarray(0, size), header, options.crc32c);
  return payloadOf(bytes, header, options);
}

/**
 * Returns the bytes of the records, decompressed.
 * @throws FlotillaError CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE, MESSAGE_TOO_LARGE (over `maxBytes` decompressed)
 */
export function payloadOf(bytes: Uint8Array, header: BatchHeader, options: DecodeOptions): Uint8Array {
  if (header.compression === undefined) throw unknownCodec(header.attributes);
  const stored = bytes.subarray(BATCH_HEADER_BYTES, header.batchLength + BATCH_OVERHEAD_BYTES);
  return header.compression === 'none' ? stored : decompress(stored, header.compression, options);
}

/** Verifies a batch's checksum. @throws FlotillaError CORRUPT_MESSAGE if it does not match. */
export function checkCrc(batch: Uint8Array, header: BatchHeader, crc32c: Crc32c): void {
  const crc = crc32c(batch.subarray(BATCH_CRC_START));
  if (crc !== header.crc) throw corrupt(`its CRC32C is ${crc}, but its header states ${header.crc}`);
}

function decompress(payload: Uint8Array, name: CompressionName, options: DecodeOptions): Uint8Array {
  const codec = options.compression.get(name);
  try {
    if (options.borrows && codec.lend !== undefined) return codec.lend(payload, options.maxBytes);
    return codec.decompress(payload, options.maxBytes);
  } catch (error) {
    if (error instanceof FlotillaError) throw error;
    throw new FlotillaError('CORRUPT_MESSAGE', `The record batch does not decompress as ${name}: ${sentenceOf(error)}`, { cause: error });
  }
}

/** Decodes the decompressed records of a batch. Throws as {@link decodeBatch} does. */
export function decodeRecords(payload: Uint8Array, header: BatchHeader, options: DecodeOptions): Record[] {
  const reader = new VarintReader(payload, 0, payload.length, options.View);
  const { recordCount, lastOffsetDelta } = header;
  if (recordCount < 0 || recordCount * MIN_RECORD_BYTES > reader.end - reader.position) {
    throw invalidBatch(`${recordCount} records don't fit in ${reader.end - reader.position} bytes`);
  }
  const budget = new Budget(options.budgetBytes, costlyBatch);
  budget.charge(decodedCostOf(recordCount, 0));
  const headerBudget = options.skipsHeaders ? undefined : budget;
  const records: Record[] = new Array(recordCount);
  let previousDelta = -1;
  let previousHeaders = noHeaders;
  for (let i = 0; i < recordCount; i++) {
    const record = decodeRecord(reader, header, previousHeaders, headerBudget);
    const delta = record.offset - header.baseOffset;
    if (delta <= previousDelta || delta > lastOffsetDelta) throw invalidBatch(`offset delta ${delta} follows ${previousDelta}`);
    previousDelta = delta;
    previousHeaders = record.headers;
    records[i] = record;
  }
  if (reader.position !== reader.end) throw invalidBatch(`${reader.end - reader.position} bytes follow the last record`);
  return records;
}

/** The record's headers are charged to `budget`, or skipped if there is none. */
function decodeRecord(
  reader: VarintReader,
  header: BatchHeader,
  previousHeaders: readonly RecordHeader[],
  budget: Budget | undefined,
): Record {
  const length = reader.varint();
  const end = reader.position + length;
  reader.byte();
  const timestampDelta = reader.varlong();
  const offsetDelta = reader.varint();
  const keyLength = reader.varint();
  const key = keyLength === -1 ? null : reader.take(keyLength);
  const valueLength = reader.varint();
  const value = valueLength === -1 ? null : reader.take(valueLength);
  const headerCount = reader.varint();
  const headers = headerCount === 0 ? noHeaders : decodeHeaders(reader, headerCount, previousHeaders, budget);
  if (reader.position !== end) throw invalidBatch(`a record states ${length} bytes but has ${reader.position - end + length}`);
  const timestamp = header.timestampType === 'CreateTime' ? header.baseTimestamp + timestampDelta : header.maxTimestamp;
  return { key, value, headers, timestamp, offset: header.baseOffset + offsetDelta };
}

/** Decodes a record's headers. It reuses the key strings of the previous record where they match, which they mostly do. */
function decodeHeaders(
  reader: VarintReader,
  count: number,
  previous: readonly RecordHeader[],
  budget: Budget | undefined,
): readonly RecordHeader[] {
  if (count < 0 || count * MIN_HEADER_BYTES > reader.end - reader.position) throw invalidBatch(`a record states ${count} headers`);
  if (budget === undefined) return skipHeaders(reader, count);
  if (count > MAX_RECORD_HEADERS) throw tooManyHeaders();
  budget.charge(decodedCostOf(0, count));
  const headers: RecordHeader[] = new Array(count);
  for (let i = 0; i < count; i++) {
    const keyLength = reader.varint();
    const before = previous[i]?.key;
    const key = before !== undefined && reader.skip(before, keyLength) ? before : readUtf8(reader.take(keyLength));
    const length = reader.varint();
    headers[i] = storedHeader(key, length === -1 ? null : reader.take(length));
  }
  return headers;
}

function skipHeaders(reader: VarintReader, count: number): readonly RecordHeader[] {
  for (let left = count; left > 0; left--) {
    reader.advance(reader.varint());
    const length = reader.varint();
    if (length !== -1) reader.advance(length);
  }
  return noHeaders;
}

function costlyBatch(): Error {
  return new CostlyBatchError();
}

function corrupt(what: string): FlotillaError {
  return new FlotillaError('CORRUPT_MESSAGE', `The record batch is damaged: ${what}.`);
}

/** Returns the error for a batch that arrived intact but was built wrongly. */
export function invalidBatch(what: string): FlotillaError {
  return new FlotillaError('INVALID_RECORD', `The record batch is invalid: ${what}. The producer that built it is at fault.`);
}

function unknownCodec(attributes: number): FlotillaError {
  const codec = attributes & BatchAttribute.compressionMask;
  return new FlotillaError(
    'UNSUPPORTED_COMPRESSION_TYPE',
    `Compression type ${codec} is unknown. Use one of ${compressionNames.join(', ')}.`,
  );
}
