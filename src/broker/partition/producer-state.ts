/**
 * A partition's state for idempotent producers (KIP-98). It keeps each producer's last batches, to detect duplicates and gaps. The state is
 * a function of the log: leaders and followers record batches in log order as they are appended, and forget truncated ones (hazard B30).
 *
 * Snapshot format (big-endian):
 *
 *   0  u8   version: 1, or 2 if there is any transaction state
 *   1  u32  producers
 *   5  the record of each (producer-batches.ts): the packed ones, and then the others from the least to the most recently appended
 *      version 2 only: the transactions (transaction-state.ts)
 *      only if anything is packed, a trailer (producer-table.ts): for the producers, and in version 2 for the markers
 */
import { assert } from '../../base/assert.ts';
import { readUint32, writeInt32 } from '../../base/big-endian.ts';
import { concat } from '../../base/bytes.ts';
import type { Clock } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Marker } from '../../record/marker.ts';
import { FirstSequences } from './first-sequences.ts';
import { decodeBatches, encodeBatches, endOfBatches, type ProducerBatch } from './producer-batches.ts';
import { ProducerTable } from './producer-table.ts';
import { isBefore, sequenceAfter } from './sequences.ts';
import { TransactionState } from './transaction-state.ts';

export type { ProducerBatch };

/** The committed batches kept per producer, as in Kafka. This many can be in flight and still be recognised as duplicates. */
export const BATCHES_PER_PRODUCER = 5;

/** The number of producers that a partition remembers. At the limit, it refuses new ones until some expire. */
export const MAX_PRODUCERS = 5_000_000;

/** The reserved producer id for the records that schedules send (ticks), far beyond the allocated ids. It never expires (ADR 42). */
export const TICKS_PRODUCER_ID = 0x1f_0000_7469_636b;

/** An empty batch with this id ends a mirror's open transactions, whose markers its source has deleted (ADR 50). */
export const DELETED_MARKERS_PRODUCER_ID = 0x1f_0000_6c69_6e6b;

const PLAIN_VERSION = 1;
const TRANSACTIONS_VERSION = 2;
const SNAPSHOT_HEADER_BYTES = 5;
const STOPPED_CLOCK = { monotonicMs: () => 0 };

/**
 * The producers and transactions of one partition, as of the appended log.
 *
 * Batches are recorded in log order, and recording one twice has no effect. Only uncommitted batches can be truncated, and each producer
 * keeps enough committed batches to detect duplicates after any truncation.
 */
export class ProducerState {
  /** The remembered batches of each producer, in log order. */
  readonly #producers = new ProducerTable<ProducerBatch[]>({
    end: endOfBatches,
    pack: (producerId, batches) => this.#pack(producerId, batches),
    unpack: (record) => decodeBatches(record, this.#packedIndex),
  });
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #maxProducers: number;
  /**
   * The highest Raft index among the batches of idle producers that were packed into bytes. Packing drops each batch's own index, so this
   * one is used instead. An index is needed because a duplicate is answered only once its original is on min.insync.replicas disks, which
   * may be more than a commit needs.
   */
  #packedIndex = 0;
  #firstSequences: FirstSequences | undefined;
  #transactions: TransactionState | undefined;
  #nextOffset: number;
  #committedOffset: number;

  /**
   * @param nextOffset the log position that this state describes. Everything before it is committed.
   * @param clock measures the age of open transactions.
   */
  constructor(nextOffset: number, clock: Pick<Clock, 'monotonicMs'> = STOPPED_CLOCK, maxProducers = MAX_PRODUCERS) {
    this.#clock = clock;
    this.#maxProducers = maxProducers;
    this.#nextOffset = nextOffset;
    this.#committedOffset = nextOffset;
  }

  /** The offset after the last recorded batch of any producer. */
  get nextOffset(): number {
    return this.#nextOffset;
  }

  get size(): number {
    return this.#producers.size;
  }

  /** Undefined until the log has a transaction. */
  get transactions(): TransactionState | undefined {
    return this.#transactions;
  }

  /** The newest epoch in a producer's batches and markers. -1 if the partition has none. */
  epochOf(producerId: number): number {
    return Math.max(this.#producers.get(producerId)?.at(-1)?.epoch ?? -1, this.#transactions?.lastMarkerOf(producerId)?.epoch ?? -1);
  }

  /** Yields the last batch of each producer. The state may change between two steps of the iteration. */
  *lastBatches(): Generator<ProducerBatch, undefined> {
    for (const batches of this.#producers.values()) yield* batches.slice(-1);
  }

  lastBatchOf(producerId: number): ProducerBatch | undefined {
    return this.#producers.get(producerId)?.at(-1);
  }

  /** The number of batches remembered for a producer: at most five, plus those that are not committed yet. */
  batchesOf(producerId: number): number {
    return this.#producers.get(producerId)?.length ?? 0;
  }

  /**
   * Checks whether a batch may be appended now. Returns undefined if so, or the original batch if it is a duplicate.
   *
   * A producer begins with sequence 0. If `joinsInTerm` is set, to this leader's term, an unknown producer may begin with another sequence
   * (first-sequences.ts).
   * @throws INVALID_PRODUCER_EPOCH (a newer instance took over), OUT_OF_ORDER_SEQUENCE_NUMBER (an earlier batch is missing, or the producer
   *   has expired), DUPLICATE_SEQUENCE_NUMBER (committed so long ago that its offset is no longer known), THROTTLING_QUOTA_EXCEEDED (too
   *   many producers), and that of FirstSequences.
   */
  check(producerId: number, epoch: number, firstSequence: number, recordCount: number, joinsInTerm?: number): ProducerBatch | undefined {
    const marker = this.#transactions?.lastMarkerOf(producerId);
    if (marker !== undefined && epoch < marker.epoch) throw epochEnded(producerId, epoch, marker.epoch);
    const batches = this.#producers.get(producerId);
    const last = batches?.at(-1);
    if (batches === undefined || last === undefined || epoch > last.epoch) {
      const first = last === undefined ? this.#firstOfUnknown(producerId, epoch, firstSequence, joinsInTerm) : 0;
      if (firstSequence !== first) throw outOfOrder(producerId, epoch, firstSequence, first);
      return undefined;
    }
    if (epoch < last.epoch) {
      throw new FlotillaError(
        'INVALID_PRODUCER_EPOCH',
        `Producer ${producerId} has epoch ${last.epoch} here, but the batch has ${epoch}. A newer instance of this producer took over.`,
      );
    }
    const expected = sequenceAfter(last.lastSequence, 1);
    if (firstSequence === expected) return undefined;
    const lastSequence = sequenceAfter(firstSequence, recordCount - 1);
    for (const batch of batches) {
      if (batch.epoch === epoch && batch.firstSequence === firstSequence && batch.lastSequence === lastSequence) return batch;
    }
    const oldest = batches.find((batch) => batch.epoch === epoch);
    const isMissing = last.joinedAt !== undefined && isBefore(firstSequence, last.joinedAt);
    if (oldest !== undefined && isBefore(lastSequence, oldest.firstSequence) && !isMissing) {
      throw new FlotillaError(
        'DUPLICATE_SEQUENCE_NUMBER',
        `Producer ${producerId} already sent sequence ${firstSequence}, and ${expected} is next. The batch is committed, but its offset is no longer known.`,
      );
    }
    throw outOfOrder(producerId, epoch, firstSequence, expected);
  }

  /**
   * Stops expecting an unknown producer's first batch. Call this if that batch has failed permanently, because librdkafka then skips its
   * sequence.
   */
  forgetFirstSequence(producerId: number): void {
    this.#firstSequences?.forget(producerId);
  }

  #firstOfUnknown(producerId: number, epoch: number, sequence: number, term: number | undefined): number {
    if (this.size >= this.#maxProducers) throw tooManyProducers(this.#maxProducers);
    if (term === undefined) return 0;
    if (this.#firstSequences?.term !== term) this.#firstSequences = new FirstSequences(term);
    return this.#firstSequences.expected(producerId, epoch, sequence);
  }

  /**
   * Records an appended batch. A batch without a producer only advances {@link nextOffset}. A batch that is already recorded is ignored.
   */
  append(batch: ProducerBatch, isTransactional = false): void {
    if (batch.nextOffset <= this.#nextOffset) return;
    this.#nextOffset = batch.nextOffset;
    if (batch.producerId < 0) return;
    if (isTransactional) this.#join(batch);
    const batches = this.#producers.get(batch.producerId) ?? [];
    const last = batches.at(-1);
    if (last === undefined) this.#firstSequences?.forget(batch.producerId);
    const joinedAt = joinedAtOf(batch, last?.epoch === batch.epoch ? last : undefined);
    batches.push(joinedAt === undefined ? batch : { ...batch, joinedAt });
    // Drop old batches, but keep five committed ones, so that five remain after any truncation.
    let surplus = 0;
    while ((batches[surplus + BATCHES_PER_PRODUCER]?.nextOffset ?? Number.POSITIVE_INFINITY) <= this.#committedOffset) surplus++;
    if (surplus > 0) batches.splice(0, surplus);
    this.#producers.set(batch.producerId, batches);
  }

  /** Records an appended marker, unless it was recorded already. */
  appendMarker(marker: Marker, nextOffset: number): void {
    if (nextOffset <= this.#nextOffset) return;
    this.#nextOffset = nextOffset;
    this.#transactions ??= new TransactionState();
    this.#transactions.end(marker, nextOffset - 1);
    this.#transactions.committed(this.#committedOffset);
  }

  /** Forgets the batches and markers of the producers with a lower id, as if they had expired. None may be in a transaction. */
  forgetBelow(firstId: number): void {
    for (const { producerId } of this.lastBatches()) if (producerId < firstId) this.#producers.delete(producerId);
    this.#transactions?.forgetMarkersBelow(firstId);
  }

  /**
   * Forgets all batches and markers when a mirror is promoted, because this cluster allocates the same producer ids as the source. If the
   * promotion's entry is later truncated, they are not restored. The partition is then a mirror again, and a mirror does not need them.
   */
  forgetAll(): void {
    this.#producers.clear();
    this.#firstSequences = undefined;
    this.#transactions?.forgetMarkers();
  }

  /** Records a batch of {@link DELETED_MARKERS_PRODUCER_ID}, unless it was recorded already. */
  dropOpenTransactions(nextOffset: number): void {
    if (nextOffset <= this.#nextOffset) return;
    this.#nextOffset = nextOffset;
    this.#transactions?.dropOpen(nextOffset - 1);
    this.#transactions?.committed(this.#committedOffset);
  }

  /** Advances past a batch without a producer. */
  advance(nextOffset: number): void {
    if (nextOffset > this.#nextOffset) this.#nextOffset = nextOffset;
  }

  /** Records that everything below `offset` is committed and will not be truncated. */
  committed(offset: number): void {
    if (offset > this.#committedOffset) this.#committedOffset = offset;
    this.#transactions?.committed(offset);
  }

  /** Forgets everything from `nextOffset` on, where the log now ends. */
  truncate(nextOffset: number): void {
    assert(nextOffset >= this.#committedOffset, 'producer state is truncated below what is committed', {
      nextOffset,
      committed: this.#committedOffset,
    });
    if (nextOffset >= this.#nextOffset) return;
    this.#nextOffset = nextOffset;
    this.#transactions?.truncate(nextOffset);
    for (const [producerId, batches] of this.#producers.recent) {
      while ((batches.at(-1)?.nextOffset ?? 0) > nextOffset) batches.pop();
      if (batches.length === 0) this.#producers.delete(producerId);
    }
  }

  /**
   * Forgets producers that have not written for `expirationMs`. The most recently active ones (see RECENT_PRODUCERS) are always kept. Call
   * it regularly, with the wall clock.
   */
  expire(nowMs: number, expirationMs: number): void {
    this.#producers.expire(nowMs, expirationMs);
    this.#transactions?.expire(nowMs, expirationMs);
  }

  /** The state as it was at `nextOffset`, where the committed log ends. A transaction whose marker comes later is open in it. */
  encode(nextOffset: number): Uint8Array {
    const recent: Uint8Array[] = [];
    for (const [producerId, batches] of this.#producers.recent) {
      const below = batches.filter((batch) => batch.nextOffset <= nextOffset);
      if (below.length > 0) recent.push(encodeBatches(producerId, below));
    }
    const transactions = this.#transactions?.encode(nextOffset);
    const header = new Uint8Array(SNAPSHOT_HEADER_BYTES);
    header[0] = transactions === undefined ? PLAIN_VERSION : TRANSACTIONS_VERSION;
    writeInt32(header, 1, this.#producers.packedSize + recent.length);
    const trailer =
      this.#producers.packedSize > 0 || transactions?.isPacked ? [this.#producers.trailer(), transactions?.trailer ?? []] : [];
    return concat([[header], this.#producers.packedBytes(), recent, transactions?.lists ?? [], ...trailer].flat());
  }

  /** The state that {@link encode} wrote at `nextOffset`. @throws STORAGE_ERROR. */
  static decode(encoded: Uint8Array, nextOffset: number, clock: Pick<Clock, 'monotonicMs'> = STOPPED_CLOCK): ProducerState {
    const state = new ProducerState(nextOffset, clock);
    const version = encoded.length < SNAPSHOT_HEADER_BYTES ? 0 : encoded[0];
    if (version !== PLAIN_VERSION && version !== TRANSACTIONS_VERSION)
      throw new FlotillaError(
        'STORAGE_ERROR',
        `A producer snapshot has version ${version}, but this broker reads only up to ${TRANSACTIONS_VERSION}. Start the release that wrote it.`,
      );
    let listEnd = SNAPSHOT_HEADER_BYTES;
    for (let left = readUint32(encoded, 1); left > 0 && listEnd <= encoded.length; left--) listEnd = endOfBatches(encoded, listEnd);
    const lists = version === TRANSACTIONS_VERSION ? TransactionState.listsAt(encoded, listEnd) : undefined;
    const end = lists?.end ?? listEnd;
    assert(end <= encoded.length, 'a producer snapshot is complete', { end, length: encoded.length });
    const trailer = state.#producers.load(encoded.subarray(SNAPSHOT_HEADER_BYTES, listEnd), encoded.subarray(end));
    if (lists !== undefined) state.#transactions = TransactionState.decode(lists, trailer, clock.monotonicMs());
    return state;
  }

  #join({ producerId, epoch, baseOffset }: ProducerBatch): void {
    this.#transactions ??= new TransactionState();
    if (this.#transactions.openOf(producerId) !== undefined) return;
    this.#transactions.begin({ producerId, epoch, firstOffset: baseOffset, sinceMs: this.#clock.monotonicMs() });
    this.#transactions.committed(this.#committedOffset);
  }

  /**
   * Encodes a producer for compact storage, where it can expire. Returns undefined if it must stay an object. That is the case if a
   * truncation may still undo one of its batches, or if it must not expire because it is in a transaction or is the producer of schedules.
   */
  #pack(producerId: number, batches: readonly ProducerBatch[]): Uint8Array | undefined {
    if (producerId === TICKS_PRODUCER_ID) return undefined;
    const last = batches.at(-1);
    if (last === undefined || last.nextOffset > this.#committedOffset || this.#transactions?.isActive(producerId)) return undefined;
    this.#packedIndex = Math.max(this.#packedIndex, last.index);
    return encodeBatches(producerId, batches.slice(-BATCHES_PER_PRODUCER));
  }
}

/**
 * Returns the sequence number from which the log has this producer's batches without a gap, or undefined if none is missing. `last` is the
 * previous batch of the same epoch. If this batch follows a gap, the result is its own first sequence number.
 */
function joinedAtOf({ firstSequence }: ProducerBatch, last: ProducerBatch | undefined): number | undefined {
  return firstSequence === (last === undefined ? 0 : sequenceAfter(last.lastSequence, 1)) ? last?.joinedAt : firstSequence;
}

function tooManyProducers(limit: number): FlotillaError {
  return new FlotillaError(
    'THROTTLING_QUOTA_EXCEEDED',
    `This partition remembers ${limit} producers, and accepts no new one until some expire. Reuse producers, or lower producer.id.expiration.ms.`,
  );
}

function epochEnded(producerId: number, epoch: number, markerEpoch: number): FlotillaError {
  return new FlotillaError(
    'INVALID_PRODUCER_EPOCH',
    `Producer ${producerId} has epoch ${markerEpoch} here, but the batch has ${epoch}. Its transaction has ended or timed out, or a newer instance took over.`,
  );
}

function outOfOrder(producerId: number, epoch: number, sequence: number, expected: number): FlotillaError {
  return new FlotillaError(
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    `Producer ${producerId} (epoch ${epoch}) sent sequence ${sequence}, but ${expected} is next. Send the earlier batches again, in order.`,
  );
}
