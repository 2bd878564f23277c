/**
 * The marker that ends a transaction in a partition: Kafka's control batch (KIP-98). It is a transactional batch with the control bit, no
 * compression, base sequence -1 and one record, so it takes one offset. Big-endian:
 *
 *   key    i16 version 0, i16 type (0: abort, 1: commit)
 *   value  i16 version 0, i32 serial
 *
 * Kafka keeps the coordinator's epoch where we keep the serial. Clients read only the key. See ADR 21.
 *
 * A failover may write a rollback marker (ADR 55). It is an abort marker whose value has the version 0x5242, and whose base sequence says
 * over how many offsets it reaches back.
 */
import { readInt16, readInt32, writeInt32 } from '../base/big-endian.ts';
import { FlotillaError } from '../base/errors.ts';
import { BATCH_HEADER_BYTES, baseSequenceOf, isControlBatch, producerEpochOf, producerIdOf, stampCrc } from './batch.ts';
import { BatchBuilder } from './builder.ts';
import type { Crc32c } from './types.ts';

export type TransactionOutcome = 'commit' | 'abort';

/** A producer id with its epoch. */
export interface ProducerIdentity {
  readonly producerId: number;
  readonly epoch: number;
}

/** One transaction of a producer. */
export interface TransactionIdentity extends ProducerIdentity {
  /** Counts the transactions of a transactional id. It wraps from 2^31 - 1 to 0. */
  readonly serial: number;
}

/** The end of a transaction. Its epoch is that of the transaction, or one more if the producer gets a new epoch or is fenced. */
export interface Marker extends TransactionIdentity {
  readonly outcome: TransactionOutcome;
  /** Set in a rollback marker, which also aborts the producer's committed transactions within this many offsets before it. */
  readonly reach?: number;
}

/** The furthest that a rollback marker can reach back. */
export const MAX_REACH = 0x7fff_ffff;

/** The size of every marker's batch. */
export const MARKER_BYTES = BATCH_HEADER_BYTES + 17;

const TYPE_AT = BATCH_HEADER_BYTES + 8;
const VALUE_VERSION_AT = BATCH_HEADER_BYTES + 10;
const ROLLBACK_VERSION = 0x5242;
const SERIAL_AT = BATCH_HEADER_BYTES + 12;
const SERIAL_MASK = 0x7fff_ffff;
/**
 * How far a transaction's serial number may be behind that of the last marker and still count as an ended transaction. Any other serial
 * counts as newer, which lets the numbers wrap around.
 */
const SERIAL_WINDOW = 2 ** 20;

export function nextSerial(serial: number): number {
  return (serial + 1) & SERIAL_MASK;
}

/**
 * Whether a transaction has ended in a log whose last marker for that producer is `last`. If so, the log accepts neither its records nor
 * its marker again (hazard B33).
 */
export function hasEnded(transaction: TransactionIdentity, last: Pick<Marker, 'epoch' | 'serial'> | undefined): boolean {
  if (last === undefined) return false;
  if (transaction.epoch !== last.epoch) return transaction.epoch < last.epoch;
  return ((last.serial - transaction.serial) & SERIAL_MASK) < SERIAL_WINDOW;
}

/** Builds the batches of markers. */
export class MarkerBuilder {
  readonly #builder: BatchBuilder;

  constructor(crc32c: Crc32c) {
    this.#builder = new BatchBuilder({ crc32c, isTransactional: true, isControl: true });
  }

  /** Builds a marker's batch. `timestampMs` is in milliseconds since the epoch. The leader still has to stamp the batch with its offset. */
  build({ producerId, epoch, serial, outcome, reach }: Marker, timestampMs: number): Uint8Array {
    const value = new Uint8Array(6);
    if (reach !== undefined) value.set([ROLLBACK_VERSION >> 8, ROLLBACK_VERSION & 0xff]);
    writeInt32(value, 2, serial);
    this.#builder.append(Uint8Array.of(0, 0, 0, outcome === 'commit' ? 1 : 0), value, [], timestampMs);
    this.#builder.setProducer(producerId, epoch, reach ?? -1);
    return this.#builder.build();
  }
}

/** Returns the part of a batch that producer state needs: the header, or the entire batch if it is a marker. */
export function scannedPartOf(batch: Uint8Array): Uint8Array {
  return batch.subarray(0, batch.length >= MARKER_BYTES && isControlBatch(batch) ? MARKER_BYTES : BATCH_HEADER_BYTES);
}

/** Reads a control batch. `batch` must hold at least {@link MARKER_BYTES} of it. Throws CORRUPT_MESSAGE. */
export function readMarker(batch: Uint8Array): Marker {
  const type = batch[TYPE_AT];
  const isRollback = isRollbackMarker(batch);
  if (batch.length < MARKER_BYTES || (baseSequenceOf(batch) !== -1 && !isRollback) || (type !== 0 && type !== 1))
    throw new FlotillaError('CORRUPT_MESSAGE', 'The control batch is not the marker of a transaction.');
  return {
    producerId: producerIdOf(batch),
    epoch: producerEpochOf(batch),
    serial: readInt32(batch, SERIAL_AT),
    outcome: type === 1 ? 'commit' : 'abort',
    ...(isRollback && { reach: baseSequenceOf(batch) }),
  };
}

/** Returns true if the control batch is a rollback marker. */
export function isRollbackMarker(batch: Uint8Array): boolean {
  const isAbort = batch.length >= MARKER_BYTES && batch[TYPE_AT] === 0;
  return isAbort && readInt16(batch, VALUE_VERSION_AT) === ROLLBACK_VERSION && baseSequenceOf(batch) >= 0;
}

/** Returns true if the marker at this position commits its transaction. */
export function isCommitMarker(bytes: Uint8Array, at: number): boolean {
  return bytes[at + TYPE_AT] === 1;
}

/** Turns a commit marker into an abort marker, in place. */
export function stampAbort(marker: Uint8Array, crc32c: Crc32c): void {
  marker[TYPE_AT] = 0;
  stampCrc(marker, crc32c);
}
