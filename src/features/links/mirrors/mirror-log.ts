/** Proposes the entries of a mirror's log: copied batches, and changes of the mirror's state. @throws The errors of Replica.propose. */

import { assert, must } from '../../../base/assert.ts';
import { crc32 } from '../../../base/crc32.ts';
import { proposeChanges } from '../../../broker/partition/delayed-records.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { DELETED_MARKERS_PRODUCER_ID } from '../../../broker/partition/producer-state.ts';
import { orphanMarker } from '../../../broker/partition/transaction-rules.ts';
import { EntryKind } from '../../../entry/entry.ts';
import { endOfCopies, type MirrorPhase, type MirrorState } from '../../../queue/mirror.ts';
import { emptyBatch, lastOffsetDeltaOf, readBatchHeader, stampBatch, stampProducer, storedCrc } from '../../../record/batch.ts';
import { MAX_REACH, MarkerBuilder } from '../../../record/marker.ts';
import type { Crc32c } from '../../../record/types.ts';
import { encodeLogStart } from '../../../storage/log/start.ts';
import type { Rollback } from '../cuts/rollback.ts';

/**
 * For each phase of a mirror, the phases that may follow it. A mirror that has ceased to copy never copies again, unless a new generation
 * of the mirror begins.
 */
const NEXT_PHASES: Readonly<Record<MirrorPhase, readonly MirrorPhase[]>> = {
  sealed: ['copying', 'diverged', 'stopped', 'promoting'],
  // After a reversal, the source's answer moves the mirror from `sealed` to `copying`. A second answer can arrive just after the first and
  // differ from it, so `copying` allows the same next phases as `sealed`.
  copying: ['copying', 'diverged', 'stopped', 'promoting'],
  diverged: ['promoting'],
  stopped: ['promoting'],
  promoting: ['promoted'],
  promoted: [],
};

const NEW_STATE: Omit<MirrorState, 'generation' | 'phase'> = {
  offset: 0,
  stableOffset: 0,
  sourceEpoch: -1,
  epochOffset: 0,
  sourceEnd: -1,
  beganMs: 0,
  caughtUpMs: 0,
  skipped: 0,
  reason: '',
  doubt: '',
  aborted: [],
};

/**
 * Writes to one mirror's log during one term of leadership. Every method proposes its entries before it returns, and the getters include
 * entries that have not committed yet.
 *
 * A leader may fail after any entry, so every prefix of a method's entries leaves a state from which the next leader can continue. A copied
 * batch keeps the offsets that it has at the source. The log's end offset grows only while the mirror is copying, and by the abort markers
 * that a promotion writes.
 */
export class MirrorLog {
  readonly #partition: Partition;
  readonly #crc32c: Crc32c;
  #proposedStart = 0;

  constructor(partition: Partition, crc32c: Crc32c) {
    this.#partition = partition;
    this.#crc32c = crc32c;
  }

  get state(): MirrorState {
    return must(this.#partition.state.mirror, 'a mirror has begun');
  }

  /** The offset after the last appended record, committed or not. */
  get endOffset(): number {
    return this.#partition.logEndOffset;
  }

  get startOffset(): number {
    return Math.max(this.#proposedStart, this.#partition.logStartOffset);
  }

  get hasOpenTransactions(): boolean {
    return this.#partition.openTransactions().length > 0;
  }

  begin(generation: number, phase: 'copying' | 'sealed'): void {
    assert(!this.hasOpenTransactions, "a mirror's open transactions are all its source's");
    const before = this.#partition.state.mirror;
    const followsPromotion = before === undefined || (before.phase === 'promoted' && before.generation < generation);
    assert(followsPromotion, 'a generation begins only after the previous one was promoted', { before, generation });
    if (phase === 'sealed') this.ownQueuesTo(this.endOffset);
    this.#write({ ...NEW_STATE, generation, phase });
  }

  update(change: Partial<MirrorState>): void {
    const before = this.state;
    const after = { ...before, ...change };
    assert(NEXT_PHASES[before.phase].includes(after.phase), "a mirror's phase only moves forward", { before, after });
    this.#write(after);
  }

  /**
   * Records that the local queue state covers the records below the offset. A promotion inspects the later records, unless a copy of the
   * source's queues replaces the state first.
   */
  ownQueuesTo(offset: number): void {
    const position = { index: 0, term: 0, view: 0, offset, atMs: 0 };
    proposeChanges(this.#partition.replica, [{ type: 'copyAdvanced', position, changes: new Uint8Array() }]);
  }

  /** Appends a batch of the source. `baseOffset` is its offset there, which a rebuilt marker does not carry. The log must end at it. */
  appendCopy(batch: Uint8Array, baseOffset: number): void {
    this.#assertCopying();
    const { endOffset } = this;
    assert(baseOffset === endOffset, 'a copied batch keeps its offsets', { baseOffset, endOffset });
    const { baseTimestamp, maxTimestamp } = readBatchHeader(batch);
    this.#partition.noteAppend(Math.min(baseTimestamp, maxTimestamp));
    this.append(batch);
  }

  /** Appends the batch at the log's end, and stamps it with this leader's epoch. The epoch is not covered by the checksum. */
  append(batch: Uint8Array, isUrgent = false): void {
    const { replica, leaderEpoch, load } = this.#partition;
    const baseOffset = this.endOffset;
    const recordCount = lastOffsetDeltaOf(batch) + 1;
    stampBatch(batch, baseOffset, leaderEpoch);
    replica.propose({ kind: EntryKind.batch, payload: batch, recordCount, payloadChecksum: storedCrc(batch) }, isUrgent);
    if (!isUrgent) load.produced(batch.length, recordCount, baseOffset);
  }

  /** Appends empty batches up to the offset, for offsets that have no records at the source. */
  fillTo(offset: number): void {
    this.#assertCopying();
    while (this.endOffset < offset) this.append(emptyBatch(this.endOffset, offset, 0, this.#crc32c), true);
  }

  /**
   * Deletes all records, and continues the log at a later offset. The markers of open transactions may have been in the skipped range, so
   * this also ends those transactions, after their records have been deleted so that no reader sees them.
   */
  restartAt(offset: number): void {
    if (this.hasOpenTransactions) {
      this.fillTo(offset - 1);
      this.startAt(offset - 1);
      const last = emptyBatch(offset - 1, offset, 0, this.#crc32c);
      stampProducer(last, DELETED_MARKERS_PRODUCER_ID, 0, -1, this.#crc32c);
      this.append(last, true);
    }
    this.fillTo(offset);
    this.startAt(offset);
  }

  /** Moves the log's start, at most to its end. */
  startAt(wanted: number): void {
    const offset = Math.min(wanted, this.endOffset);
    if (offset <= this.startOffset) return;
    const payload = encodeLogStart(offset);
    this.#partition.replica.propose({ kind: EntryKind.setLogStart, payload, recordCount: 0, payloadChecksum: crc32(payload) }, true);
    this.#proposedStart = offset;
  }

  /**
   * Promotes the mirror: aborts the transactions that the source left open, rolls back those in `rollbacks`, and lets the partition take
   * writes. The first entry ends the copying, so that no copied record can follow an abort marker.
   */
  promote(progress: Partial<MirrorState>, nowMs: number, rollbacks: ReadonlyMap<number, Rollback> = new Map()): void {
    const producers = must(this.#partition.state.producers, 'producer state is restored');
    const open = new Map(this.#partition.openTransactions().map((transaction) => [transaction.producerId, transaction]));
    if (this.state.phase !== 'promoting') {
      const { phase, reason, doubt } = this.state;
      const ended = [...open.values(), ...rollbacks.values()];
      const firstOffset = ended.reduce((lowest, each) => Math.min(lowest, each.firstOffset), this.endOffset);
      const stableOffset = Math.max(firstOffset, this.startOffset);
      const aborted = [...new Set([...open.keys(), ...rollbacks.keys()])];
      const at = { offset: this.endOffset, stableOffset, aborted, doubt: phase === 'stopped' ? reason : doubt, reason: '' };
      this.update({ ...progress, ...at, phase: 'promoting' });
    }
    const markers = new MarkerBuilder(this.#crc32c);
    // An earlier leader may have written the first markers.
    for (const producerId of this.state.aborted.slice(this.endOffset - this.state.offset)) {
      const rollback = rollbacks.get(producerId);
      // If the records were deleted between two leaders, the producer has nothing left to abort. Its marker only takes up its offset.
      const marker = orphanMarker(producers, open.get(producerId) ?? rollback?.lastMarker ?? { producerId, epoch: 0 });
      const reach = rollback && Math.min(MAX_REACH, this.endOffset - rollback.firstOffset);
      this.append(markers.build(reach === undefined ? marker : { ...marker, reach }, nowMs), true);
    }
    // Check that the log ends where the replicas expect it, because they forget the source's producers at exactly that offset. Otherwise a
    // local write could be dropped as a duplicate.
    const { state, endOffset } = this;
    assert(endOffset === endOfCopies(state), 'a promotion appends only one marker for each producer that it ends', { state, endOffset });
    assert(!this.hasOpenTransactions, "a promoted mirror has none of its source's transactions open", state);
    this.update({ phase: 'promoted' });
  }

  #assertCopying(): void {
    const { state } = this;
    assert(state.phase === 'copying', "only a mirror that is copying takes its source's offsets", state);
  }

  #write(state: MirrorState): void {
    proposeChanges(this.#partition.replica, [{ type: 'mirror', state }]);
  }
}
