/**
 * Keeps a sink's committed offsets behind the records that it has accepted but not stored yet. It applies to sinks that report such records
 * through `held`.
 */
import { must } from '../../base/assert.ts';
import type { OffsetHold, ReceivedBatch } from '../../client/index.ts';
import type { Held, SinkPartition } from '../api/connector.ts';

/**
 * One partition of a sink that buffers records. `held` has the records that are not stored yet, and `hold` keeps commits from passing them.
 */
interface PartitionHold extends SinkPartition {
  readonly topicId: string;
  readonly hold: OffsetHold;
  held: Held | undefined;
}

/**
 * Keeps a sink's group from committing past records that the sink has accepted but not stored yet, which are called held. It has an
 * `OffsetHold` for each partition, which limits commits to the first held record. That limit is revoked when the partition moves to another
 * task.
 */
export class HeldRecords {
  /** The number of records in all partitions that the sink has accepted but not stored yet. */
  count = 0;
  readonly #entries = new Map<string, PartitionHold>();

  /** Starts tracking the batch's partition. Call it before the batch's records go to the sink. */
  watch(batch: ReceivedBatch): void {
    const { topic, partition, topicId } = batch;
    const entry = this.#entries.get(keyOf(batch));
    // Create the partition's commit limit (`OffsetHold`), or replace a revoked one. It is also revoked without a rebalance, when retention
    // has deleted the sink's position.
    if (entry === undefined || entry.hold.revoked)
      this.#entries.set(keyOf(batch), { topic, partition, topicId, hold: batch.offsetHold(), held: entry?.held });
  }

  topicIdOf(partition: SinkPartition): string {
    return must(this.#entries.get(keyOf(partition)), 'the partition of a record that the sink was given').topicId;
  }

  /** Returns the id of a topic of which the sink was given any partition. */
  idOfTopic(topic: string): string {
    const entries = [...this.#entries.values()].filter((entry) => entry.topic === topic);
    return must(entries.find(({ hold }) => !hold.revoked) ?? entries[0], 'the topic of a record that the sink was given').topicId;
  }

  /** Returns the offset of the partition's first record that the sink has accepted but not stored, or undefined if there is none. */
  firstOf(partition: SinkPartition): number | undefined {
    return this.#entries.get(keyOf(partition))?.held?.offset;
  }

  /** Limits each partition's commits to the first record that the sink has not stored yet. Call it before the records are acknowledged. */
  update(all: Iterable<Held>): void {
    const byKey = new Map(Array.from(all, (held) => [keyOf(held), held]));
    this.count = 0;
    for (const [key, entry] of this.#entries) {
      entry.held = byKey.get(key);
      entry.hold.moveTo(entry.held?.offset);
      this.count += entry.held?.records ?? 0;
    }
  }

  /** Forgets the partitions that were lost, and returns them. */
  takeRevoked(): SinkPartition[] {
    const revoked = [...this.#entries.values()].filter(({ hold }) => hold.revoked);
    for (const entry of revoked) {
      this.#entries.delete(keyOf(entry));
      this.count -= entry.held?.records ?? 0;
    }
    return revoked.map(({ topic, partition }) => ({ topic, partition }));
  }
}

function keyOf({ topic, partition }: SinkPartition): string {
  return `${topic} ${partition}`;
}
