/**
 * Converts the messages that Kafka stored before 0.11 (magic 0 and 1) to record batches. Each record keeps its offset, key, value,
 * timestamp and the type of that timestamp. record/message-set.ts has the format.
 */
import { readInt32 } from '../../../base/big-endian.ts';
import { crc32 } from '../../../base/crc32.ts';
import { FlotillaError } from '../../../base/errors.ts';
import {
  BATCH_MAGIC,
  BATCH_OVERHEAD_BYTES,
  BatchAttribute,
  BatchField,
  NO_TIMESTAMP,
  readBatchHeader,
  stampBatch,
  stampLogAppendTime,
} from '../../../record/batch.ts';
import { BatchBuilder, recordSizeBound } from '../../../record/builder.ts';
import { MAX_DECOMPRESSED_BYTES } from '../../../record/compression.ts';
import { compressionOf, decompressWrapper, type LegacyMessage, messagesOf } from '../../../record/message-set.ts';
import type { Compression } from '../../../record/types.ts';
import type { BatchRules, SourceBatch } from './source-batch.ts';
import { oversizedError, uncopyableError } from './uncopyable.ts';

/** The size before compression at which a converted batch is closed. A single larger record gets a batch of its own. */
const TARGET_BATCH_BYTES = 256 << 10;
const MAX_OFFSET_DELTA = 2 ** 31 - 1;
const NO_LEADER_EPOCH = -1;

/** A record of an old message, with its absolute offset and the timestamp that Kafka's consumers see. */
interface LegacyRecord extends Pick<LegacyMessage, 'offset' | 'timestamp' | 'key' | 'value'> {
  readonly isLogAppendTime: boolean;
}

/** Whether the entry at this position is in an older format. All formats have the offset, length and magic at the same positions. */
export function isLegacyAt(records: Uint8Array, at: number): boolean {
  return (records[at + BatchField.magic] ?? BATCH_MAGIC) < BATCH_MAGIC;
}

/**
 * Yields batches for the old messages from the position `from` on, and returns the position of the first entry that is incomplete or in
 * the current format. Plain messages share batches, and each compressed wrapper keeps its codec.
 * @throws UncopyableError, CORRUPT_MESSAGE. The messages before the faulty one are yielded first.
 */
export function* convertLegacyMessages(records: Uint8Array, from: number, rules: BatchRules): Generator<SourceBatch, number> {
  const plain = new LegacyBatcher(rules, undefined);
  let at = from;
  try {
    while (isLegacyAt(records, at)) {
      const size = Math.max(readInt32(records, at + BatchField.batchLength), 0) + BATCH_OVERHEAD_BYTES;
      if (at + size > records.length) break;
      for (const message of messagesOf(records.subarray(at, at + size), crc32)) {
        if ((message.attributes & BatchAttribute.compressionMask) === 0) yield* plain.add(toRecord(message, message.offset, message));
        else {
          yield* plain.flush();
          yield* convertWrapper(message, rules);
        }
      }
      at += size;
    }
  } catch (error) {
    yield* plain.flush();
    throw error;
  }
  yield* plain.flush();
  return at;
}

function* convertWrapper(wrapper: LegacyMessage, rules: BatchRules): Generator<SourceBatch, void> {
  const { codec, messages } = openWrapper(wrapper, rules);
  // A wrapper has the offset of its last message. With magic 0, the inner offsets are absolute. With magic 1, they are relative, and keep
  // their gaps after compaction. As in Kafka's client, a wrapper at offset 0 leaves them as they are.
  const baseOffset = wrapper.magic === 0 || wrapper.offset === 0 ? 0 : wrapper.offset - (messages.at(-1)?.offset ?? 0);
  const batcher = new LegacyBatcher(rules, codec);
  for (const message of messages) yield* batcher.add(toRecord(message, baseOffset + message.offset, wrapper));
  yield* batcher.flush();
}

/** Decompresses a wrapper. Its own checksum was right, so any fault is stored at the source, and a new fetch would not help. */
function openWrapper(wrapper: LegacyMessage, { compression }: BatchRules) {
  try {
    const messages = [...messagesOf(decompressWrapper(wrapper, MAX_DECOMPRESSED_BYTES, compression), crc32)];
    if (messages.length === 0 || messages.some((message) => compressionOf(message) !== 'none'))
      throw uncopyableError(wrapper.offset, 'is a compressed message that holds no message, or another compressed one');
    return { codec: compression.get(compressionOf(wrapper)), messages };
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    throw uncopyableError(wrapper.offset, `is a compressed message of format ${wrapper.magic} that cannot be read (${error.code})`);
  }
}

/** `outer` is the message's wrapper, or the message itself. If it has the time of its append, that time applies to all that it holds. */
function toRecord({ key, value, timestamp }: LegacyMessage, offset: number, outer: LegacyMessage): LegacyRecord {
  const isLogAppendTime = outer.timestamp !== NO_TIMESTAMP && (outer.attributes & BatchAttribute.logAppendTime) !== 0;
  return { offset, key, value, timestamp: isLogAppendTime ? outer.timestamp : timestamp, isLogAppendTime };
}

/** Collects records in the order of their offsets, and closes a batch whenever the next record cannot share it. */
class LegacyBatcher {
  readonly #rules: BatchRules;
  readonly #builder: BatchBuilder;
  /** The first record of the open batch. Undefined if none is open. */
  #first: LegacyRecord | undefined;
  #nextOffset = 0;

  constructor(rules: BatchRules, compression: Compression | undefined) {
    this.#rules = rules;
    this.#builder = new BatchBuilder({ crc32c: rules.crc32c, compression, initialBytes: 1024 });
  }

  /** Adds a record, and yields the batch that it has closed, if any. @throws UncopyableError. */
  *add(record: LegacyRecord): Generator<SourceBatch, void> {
    const { offset, key, value, timestamp } = record;
    if (offset < this.#nextOffset || !Number.isSafeInteger(offset + 1)) throw uncopyableError(offset, 'has offsets that are out of order');
    if (offset < (this.#rules.convertFrom ?? 0)) return;
    if (this.#first !== undefined && !this.#fits(record, this.#first)) yield* this.flush();
    if (this.#first === undefined) this.#first = record;
    else this.#builder.skipOffsets(offset - this.#nextOffset);
    this.#builder.append(key, value, [], timestamp);
    this.#nextOffset = offset + 1;
  }

  /** Yields the open batch, if there is one. @throws UncopyableError. */
  *flush(): Generator<SourceBatch, void> {
    const first = this.#first;
    if (first === undefined) return;
    this.#first = undefined;
    const { crc32c, largestBatchBytes } = this.#rules;
    const bytes = this.#builder.build();
    if (bytes.length > largestBatchBytes) throw oversizedError(first.offset, bytes.length, largestBatchBytes);
    stampBatch(bytes, first.offset, NO_LEADER_EPOCH);
    if (first.isLogAppendTime) stampLogAppendTime(bytes, first.timestamp, crc32c);
    yield { header: readBatchHeader(bytes), bytes };
  }

  /** A batch has one append time. Records without a timestamp get batches of their own, so that the header shows that they lack one. */
  #fits({ offset, key, value, timestamp, isLogAppendTime }: LegacyRecord, first: LegacyRecord): boolean {
    const maxBytes = Math.min(TARGET_BATCH_BYTES, this.#rules.largestBatchBytes / 2);
    if (this.#builder.sizeBytes + recordSizeBound(key, value, []) > maxBytes || offset - first.offset > MAX_OFFSET_DELTA) return false;
    if (isLogAppendTime !== first.isLogAppendTime) return false;
    return isLogAppendTime ? timestamp === first.timestamp : (timestamp === NO_TIMESTAMP) === (first.timestamp === NO_TIMESTAMP);
  }
}
