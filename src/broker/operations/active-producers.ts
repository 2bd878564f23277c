/** The idempotent producers that a partition remembers. Kafka: DescribeProducers (KIP-664). */
import type { Caller } from '../access/caller.ts';
import type { ProducerState } from '../partition/producer-state.ts';
import type { BrokerContext } from './context.ts';
import { each, type Outcome, type PartitionName, partitionName } from './outcomes.ts';

export interface ActiveProducer {
  readonly producerId: number;
  readonly epoch: number;
  /** -1: it has no batch of this epoch here. */
  readonly lastSequence: number;
  /** The newest time in its last batch, in milliseconds since the epoch; -1: not known any more. */
  readonly lastTimestampMs: number;
  /** -1: it is in no transaction. */
  readonly currentTransactionStartOffset: number;
  /** Of its last marker; -1: it has none here. */
  readonly lastSerial: number;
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
    return { producers: state.producers === undefined ? [] : describe(state.producers) };
  });
}

function describe(producers: ProducerState): readonly ActiveProducer[] {
  const { transactions } = producers;
  const batches = new Map(producers.lastBatches().map((batch) => [batch.producerId, batch]));
  const producerIds = new Set([...batches.keys(), ...(transactions?.lastMarkers() ?? []).map(({ producerId }) => producerId)]);
  return [...producerIds].map((producerId) => {
    const batch = batches.get(producerId);
    const epoch = producers.epochOf(producerId);
    return {
      producerId,
      epoch,
      lastSequence: batch?.epoch === epoch ? batch.lastSequence : -1,
      lastTimestampMs: batch?.timestampMs ?? -1,
      currentTransactionStartOffset: transactions?.openOf(producerId)?.firstOffset ?? -1,
      lastSerial: transactions?.lastMarkerOf(producerId)?.serial ?? -1,
    };
  });
}
