/**
 * Builds the batches that a restore appends to a partition's backed-up records, such as transaction markers, and keeps the partition's
 * state in step with them. Call {@link endTransactions} first, and {@link state} last.
 */

import { isReadOnly } from '../../../broker/partition/mirror-rules.ts';
import { ProducerState } from '../../../broker/partition/producer-state.ts';
import { markersToEnd, orphanMarker } from '../../../broker/partition/transaction-rules.ts';
import { partitionKey } from '../../../coordinator/group/state/partition-key.ts';
import { markerOf } from '../../../coordinator/transaction/transaction.ts';
import { endCopy } from '../../../queue/copy/copy.ts';
import { PartitionQueues } from '../../../queue/partition-queues.ts';
import { joinSnapshot, splitSnapshot } from '../../../queue/snapshot.ts';
import { emptyBatch, lastOffsetDeltaOf, recordCountOf, stampBatch } from '../../../record/batch.ts';
import { MarkerBuilder } from '../../../record/marker.ts';
import type { Crc32c } from '../../../record/types.ts';
import type { StoredPartition } from '../backup/stored-backup.ts';
import type { CommittingTransactions } from './commits.ts';

export class RestoredLogEnd {
  readonly batches: Uint8Array[] = [];
  readonly producers: ProducerState;
  #queues: PartitionQueues | undefined;
  readonly #stored: StoredPartition;
  readonly #term: number;
  readonly #isMirror: boolean;

  /** `state` is the partition's encoded state in the backup. `term` is the leader epoch for the appended batches. */
  constructor(stored: StoredPartition, state: Uint8Array, term: number) {
    const { producers, queues } = splitSnapshot(state);
    this.producers = ProducerState.decode(producers, stored.nextOffset);
    this.#queues = queues;
    this.#stored = stored;
    this.#term = term;
    this.#isMirror = isReadOnly(undefined, queues?.mirror);
    if (queues?.mirror === undefined || !this.#isMirror) return;
    const stableOffset = this.producers.transactions?.openTransactions()[0]?.firstOffset ?? stored.nextOffset;
    endCopy(queues, { ...queues.mirror, offset: stored.nextOffset, stableOffset });
  }

  /**
   * Appends a marker for each open transaction: a commit if `commits` has the transaction, and otherwise an abort.
   *
   * If the backup has only an older copy of the partition, all its transactions are aborted, because that copy may lack some of their
   * records. They are also all aborted if the partition was a mirror of another cluster's partition.
   */
  endTransactions(commits: CommittingTransactions, crc32c: Crc32c): void {
    const { topicId, partition, stale, capturedAtMs } = this.#stored;
    const { producers } = this;
    const builder = new MarkerBuilder(crc32c);
    for (const open of producers.transactions?.openTransactions() ?? []) {
      const decided = stale === undefined && !this.#isMirror ? commits.get(open.producerId) : undefined;
      const [committing] = decided?.partitions.has(partitionKey(topicId, partition)) ? markersToEnd(producers, markerOf(decided)) : [];
      const marker = committing ?? orphanMarker(producers, open);
      producers.appendMarker(marker, this.#appendAtEnd(builder.build(marker, capturedAtMs)));
    }
    producers.committed(producers.nextOffset);
  }

  /** Appends batches without records up to the offset, so that the log stays contiguous and readers pass over the offsets in between. */
  skipTo(offset: number, crc32c: Crc32c): void {
    const { producers } = this;
    while (producers.nextOffset < offset) {
      const batch = emptyBatch(producers.nextOffset, offset, this.#term, crc32c);
      this.batches.push(batch);
      producers.advance(producers.nextOffset + lastOffsetDeltaOf(batch) + 1);
    }
  }

  /** Gives each of these queue groups a position at the log's end, unless the backup has one for it. */
  startQueues(groupIds: readonly string[], partitionCount: number): void {
    const offset = this.producers.nextOffset;
    for (const groupId of groupIds) {
      this.#queues ??= new PartitionQueues();
      const hasPosition = this.#queues.groups.has(groupId) || this.#queues.expired.has(groupId);
      if (!hasPosition) this.#queues.apply({ type: 'started', groupId, offset, partitionCount });
    }
  }

  /** Forgets where the queues stood. Delayed jobs, job ids and schedules belong to the topic, and stay. */
  dropQueues(): void {
    this.#queues?.groups.clear();
    this.#queues?.expired.clear();
  }

  /** Adds a batch that has no producer. */
  append(batch: Uint8Array): void {
    this.producers.advance(this.#appendAtEnd(batch));
  }

  /** Encodes the partition's final state, with its schedules paused, and without the producers whose ids are below `firstProducerId`. */
  state(firstProducerId: number): Uint8Array {
    const queues = this.#queues;
    // Reset the metadata index that a leader must have reached before it hands out a queue's records (the fence). It refers to the old
    // cluster's metadata log. No new fence is needed: a broker that knows the restored topic also knows the queues' limits.
    if (queues !== undefined) for (const fenced of [queues, ...queues.groups.values()]) fenced.fence = 0;
    queues?.schedules?.pauseAll();
    this.producers.forgetBelow(firstProducerId);
    // A topic that was a mirror of another cluster's topic is restored as an ordinary topic, without the source's producers.
    if (this.#isMirror) this.producers.forgetAll();
    if (queues !== undefined) queues.mirror = undefined;
    return joinSnapshot(this.producers.encode(this.producers.nextOffset), queues);
  }

  /** Gives a batch the next offsets and appends it. Returns the offset after the batch. */
  #appendAtEnd(batch: Uint8Array): number {
    const { nextOffset } = this.producers;
    stampBatch(batch, nextOffset, this.#term);
    this.batches.push(batch);
    return nextOffset + recordCountOf(batch);
  }
}
