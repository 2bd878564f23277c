import { BATCH_HEADER_BYTES } from '../../record/batch.ts';
import { partitionForKey } from '../../record/partitioner.ts';

/**
 * Chooses a partition, 0 to `partitions` - 1.
 * @param key the key's bytes; null: no key
 */
export type Partitioner = (topic: string, key: Uint8Array | null, partitions: number) => number;

/** How many bytes of records without a key go to one partition before the next (KIP-480's sticky partitioner, by bytes as KIP-794 has it). */
export const STICKY_BYTES = 16 * 1024;

/** A backlog is spread over at least this many partitions, where the topic has them. */
const BACKLOG_SPREAD = 32;

/**
 * Kafka's murmur2 for records with a key. Without one, a partition takes {@link STICKY_BYTES}, and then the next takes over. While the producer has
 * a backlog, a partition takes more, up to one full batch: otherwise a topic with many partitions would get only small batches.
 */
export class DefaultPartitioner {
  readonly #sticky = new Map<string, { partition: number; bytes: number }>();
  readonly #start: number;
  readonly #maxBytes: number;

  /** @param start any number: the partition that records without a key start with, spread among producers */
  constructor(start: number, maxBatchBytes: number) {
    this.#maxBytes = maxBatchBytes - BATCH_HEADER_BYTES;
    this.#start = start;
  }

  /** `backlog`: the bytes that the producer has taken and that are not acknowledged yet. */
  partition(topic: string, key: Uint8Array | null, bytes: number, partitions: number, backlog: number): number {
    if (key !== null) return partitionForKey(key, partitions);
    let sticky = this.#sticky.get(topic);
    if (sticky === undefined) {
      sticky = { partition: this.#start % partitions, bytes: 0 };
      this.#sticky.set(topic, sticky);
    }
    if (sticky.bytes >= STICKY_BYTES && sticky.bytes + bytes > Math.min(this.#maxBytes, backlog / BACKLOG_SPREAD)) {
      sticky.partition = (sticky.partition + 1) % partitions;
      sticky.bytes = 0;
    }
    sticky.bytes += bytes;
    return sticky.partition % partitions;
  }
}
