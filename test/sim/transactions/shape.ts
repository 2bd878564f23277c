/** What a seed decides about the transactions of its world. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';

/** `kafka-old` sends AddPartitionsToTxn and EndTxn 1, and keeps its epoch. `kafka-new` sends Produce 12 and EndTxn 5 (KIP-890). */
export type Style = 'sdk' | 'kafka-old' | 'kafka-new';

export interface TransactionShape {
  /** Each entry gets one transactional id. */
  readonly styles: readonly Style[];
  /** Partitions per topic. */
  readonly partitions: number;
  readonly timeoutMs: number;
  /** Milliseconds between two transactions of a producer, on average. */
  readonly pauseMs: number;
  /** The chance at each step of a transaction that its producer stalls, dies or gets a rival. */
  readonly mishaps: number;
  readonly segmentBytes: number;
  /** The number of members of the `client.process` group. 0 means no group. */
  readonly processors: number;
}

/** Keeps every record, and is the input of `client.process`. */
export const KEPT = 'txn-kept';
export const COMPACTED = 'txn-compacted';
/** Deletes records by size. */
export const RETAINED = 'txn-retained';
/** The topic that `client.process` writes to. */
export const OUTPUT = 'txn-output';
/** The topics that the producers write to. */
export const WRITTEN = [KEPT, COMPACTED, RETAINED] as const;

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export function partitionsOf(topics: readonly string[], { partitions }: TransactionShape): TopicPartition[] {
  return topics.flatMap((topic) => Array.from({ length: partitions }, (_, partition) => ({ topic, partition })));
}

export function drawTransactions(random: SeededRandom): TransactionShape {
  const styles: readonly Style[] = ['sdk', 'kafka-old', 'kafka-new'];
  return {
    styles: [...styles, ...Array.from({ length: random.below(2) }, () => random.pick(styles))],
    partitions: random.pick([1, 1, 2]),
    timeoutMs: random.pick([1_000, 3_000, 8_000]),
    pauseMs: random.pick([20, 100, 300]),
    mishaps: random.pick([0.003, 0.01, 0.04]),
    segmentBytes: random.pick([2_000, 2_000, 10_000]),
    processors: random.pick([0, 2, 3]),
  };
}

/** The settings of a topic, by Kafka's keys. */
export function configsOf(topic: string, { segmentBytes }: TransactionShape): Record<string, string> {
  return {
    'segment.bytes': String(topic === KEPT || topic === OUTPUT ? 4 * segmentBytes : segmentBytes),
    'retention.ms': '-1',
    ...(topic === RETAINED && { 'retention.bytes': String(2 * segmentBytes) }),
    ...(topic === COMPACTED && { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01', 'delete.retention.ms': '1500' }),
  };
}
