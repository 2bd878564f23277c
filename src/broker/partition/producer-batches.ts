/**
 * The batches that a partition remembers of one producer, and their record in a snapshot (big-endian):
 *
 *   i64 producerId, u8 rows, then for each row, oldest first:
 *   i16 producerEpoch, i32 firstSequence, i32 lastSequence, i64 baseOffset, i64 nextOffset
 *
 * A first row with epoch -1 is not a batch. Its firstSequence is the `joinedAt` of the batches of the newest epoch, and the rest is 0.
 */
import { readInt16, readInt32, readInt64, writeInt32, writeInt64 } from '../../base/big-endian.ts';

const PRODUCER_BYTES = 9;
const ROW_BYTES = 26;
const JOINED_EPOCH = -1;
/**
 * The limit on stored batches per producer. A producer's record in a snapshot has at most 255 rows, and one is reserved for the `joinedAt`
 * field.
 */
const MAX_STORED_BATCHES = 254;

/** A batch of an idempotent producer, with its position in the log. */
export interface ProducerBatch {
  readonly producerId: number;
  readonly epoch: number;
  readonly firstSequence: number;
  /** Inclusive. Less than firstSequence if the sequence wrapped past 2^31 - 1. */
  readonly lastSequence: number;
  readonly baseOffset: number;
  readonly nextOffset: number;
  /** The Raft index of the batch's entry, or a later committed index. 0 if the batch was committed before this process started. */
  readonly index: number;
  /** The append time that was returned to the producer. Not set for a batch from a snapshot, but its header in the log has it. */
  readonly logAppendTimeMs?: number;
  /** The largest record timestamp. Not set for a batch from a snapshot. */
  readonly timestampMs?: number;
  /**
   * The first sequence number of this producer epoch that the log has. Set only if earlier sequence numbers are missing, as when the
   * producer continued in a partition that did not know it.
   */
  readonly joinedAt?: number;
}

/** The position after the record that starts at `at`. */
export function endOfBatches(bytes: Uint8Array, at: number): number {
  return at + PRODUCER_BYTES + (bytes[at + 8] ?? 0) * ROW_BYTES;
}

export function encodeBatches(producerId: number, batches: readonly ProducerBatch[]): Uint8Array {
  const joinedAt = batches.at(-1)?.joinedAt;
  const joined =
    joinedAt === undefined ? [] : [{ epoch: JOINED_EPOCH, firstSequence: joinedAt, lastSequence: 0, baseOffset: 0, nextOffset: 0 }];
  const rows = [...joined, ...batches.slice(-MAX_STORED_BATCHES)];
  const bytes = new Uint8Array(PRODUCER_BYTES + rows.length * ROW_BYTES);
  writeInt64(bytes, 0, producerId);
  bytes[8] = rows.length;
  for (const [number, row] of rows.entries()) {
    const at = PRODUCER_BYTES + number * ROW_BYTES;
    bytes[at] = row.epoch >> 8;
    bytes[at + 1] = row.epoch;
    writeInt32(bytes, at + 2, row.firstSequence);
    writeInt32(bytes, at + 6, row.lastSequence);
    writeInt64(bytes, at + 10, row.baseOffset);
    writeInt64(bytes, at + 18, row.nextOffset);
  }
  return bytes;
}

/** Decodes a producer's record. The record stores no Raft index, so every batch gets `index`. */
export function decodeBatches(record: Uint8Array, index: number): ProducerBatch[] {
  const producerId = readInt64(record, 0);
  const rows: ProducerBatch[] = [];
  for (let at = PRODUCER_BYTES; at < record.length; at += ROW_BYTES) {
    rows.push({
      producerId,
      epoch: readInt16(record, at),
      firstSequence: readInt32(record, at + 2),
      lastSequence: readInt32(record, at + 6),
      baseOffset: readInt64(record, at + 10),
      nextOffset: readInt64(record, at + 18),
      index,
    });
  }
  const [first] = rows;
  if (first?.epoch !== JOINED_EPOCH || first.nextOffset !== 0) return rows;
  return rows.slice(1).map((batch) => (batch.epoch === rows.at(-1)?.epoch ? { ...batch, joinedAt: first.firstSequence } : batch));
}
