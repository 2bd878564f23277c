/** The idempotent producers that a partition remembers. Kafka: DescribeProducers (KIP-664). */
import type { Caller } from '../access/caller.ts';
import type { BrokerContext } from './context.ts';
import { each, type Outcome, type PartitionName, partitionName } from './outcomes.ts';

export interface ActiveProducer {
  readonly producerId: number;
  readonly epoch: number;
  readonly lastSequence: number;
  /** The newest time in its last batch, in milliseconds since the epoch; -1: not known any more. */
  readonly lastTimestampMs: number;
  /** -1: it is in no transaction. */
  readonly currentTransactionStartOffset: number;
}

/** Each partition for itself, as the replica here knows it. Errors of a partition: TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER (it is not here). */
export function activeProducers(
  broker: BrokerContext,
  caller: Caller,
  partitions: readonly PartitionName[],
): Promise<readonly Outcome<PartitionName, { readonly producers: readonly ActiveProducer[] }>[]> {
  return each(broker, partitions, partitionName, ({ topic, partition }) => {
    broker.rights.require(caller, 'describe-producers', topic);
    const { state } = broker.partitions.find(broker.partitions.topicIdOf(topic), partition);
    const last = state.producers?.lastBatches() ?? [];
    return {
      producers: last.map(({ producerId, epoch, lastSequence, timestampMs = -1 }) => ({
        producerId,
        epoch,
        lastSequence,
        lastTimestampMs: timestampMs,
        currentTransactionStartOffset: -1,
      })),
    };
  });
}
