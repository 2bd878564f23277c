/** A transactional producer that sends each request explicitly, in the version that the test chooses. */
import { addOffsetsToTxn } from '../../src/kafka/api/add-offsets-to-txn.ts';
import { addPartitionsToTxn } from '../../src/kafka/api/add-partitions-to-txn.ts';
import { endTxn } from '../../src/kafka/api/end-txn.ts';
import { findCoordinator } from '../../src/kafka/api/find-coordinator.ts';
import { initProducerId } from '../../src/kafka/api/init-producer-id.ts';
import { txnOffsetCommit } from '../../src/kafka/api/txn-offset-commit.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { KafkaCaller } from './caller.ts';
import type { TopicCaller } from './data.ts';

/** One record of a transaction. */
export function transactionalBatch(producerId: number, epoch: number, sequence: number, value = 'v'): Uint8Array {
  const builder = new BatchBuilder({ crc32c, isTransactional: true });
  builder.append(null, new TextEncoder().encode(value), [], 1_000_000);
  builder.setProducer(producerId, epoch, sequence);
  return builder.build();
}

/** The transactional id and the group have the name of the topic. Most methods resolve with an error code. */
export class TransactionCaller {
  readonly topic: TopicCaller;
  readonly coordinator: KafkaCaller;
  readonly groupCoordinator: KafkaCaller;
  producer: { transactionalId: string; producerId: number; producerEpoch: number };
  #sequence = 0;

  private constructor(topic: TopicCaller, coordinator: KafkaCaller, groupCoordinator: KafkaCaller) {
    this.topic = topic;
    this.coordinator = coordinator;
    this.groupCoordinator = groupCoordinator;
    this.producer = { transactionalId: topic.names.name, producerId: -1, producerEpoch: -1 };
  }

  static async open(topic: TopicCaller, timeoutMs = 60_000): Promise<TransactionCaller> {
    const connect = async (keyType: number) => {
      const { nodeId } = await topic.caller.ask(findCoordinator, 3, { key: topic.names.name, keyType });
      return KafkaCaller.connect(topic.world, nodeId);
    };
    const opened = new TransactionCaller(topic, await connect(1), await connect(0));
    await topic.world.cluster.time.run(100);
    const errorCode = await opened.init(5, timeoutMs);
    if (errorCode !== 0) throw new Error(`InitProducerId: error ${errorCode}`);
    return opened;
  }

  async init(version: number, transactionTimeoutMs = 60_000): Promise<number> {
    return this.#adopt(await this.coordinator.ask(initProducerId, version, { ...this.producer, transactionTimeoutMs }));
  }

  /** Resolves with a code for each partition. */
  async addPartitions(version: number, partitions = [0]): Promise<number[]> {
    const { transactionalId, producerId, producerEpoch } = this.producer;
    const { resultsByTopicV3AndBelow: results } = await this.coordinator.ask(addPartitionsToTxn, version, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: partitions.map((partition) => ({ name: transactionalId, partitions: [partition] })),
    });
    return results.flatMap(({ resultsByPartition }) => resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode));
  }

  async addOffsets(version: number): Promise<number> {
    return (await this.coordinator.ask(addOffsetsToTxn, version, { ...this.producer, groupId: this.topic.names.name })).errorCode;
  }

  async produce(version: number, value = 'v'): Promise<number> {
    const { transactionalId, producerId, producerEpoch } = this.producer;
    const batch = transactionalBatch(producerId, producerEpoch, this.#sequence, value);
    const { errorCode } = await this.topic.produce(version, batch, { transactionalId });
    if (errorCode === 0) this.#sequence++;
    return errorCode;
  }

  /** As librdkafka does after a batch has failed for good. */
  skipSequence(): void {
    this.#sequence++;
  }

  async commitOffset(version: number, committedOffset = 1, member: object = {}): Promise<number | undefined> {
    const { names } = this.topic;
    const topics = [{ ...names, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }] }];
    const answer = await this.groupCoordinator.ask(txnOffsetCommit, version, { ...this.producer, groupId: names.name, ...member, topics });
    return answer.topics[0]?.partitions[0]?.errorCode;
  }

  async end(version: number, committed: boolean): Promise<number> {
    return this.#adopt(await this.coordinator.ask(endTxn, version, { ...this.producer, committed }));
  }

  #adopt({ errorCode, producerId, producerEpoch }: { errorCode: number; producerId: number; producerEpoch: number }): number {
    if (producerId < 0) return errorCode;
    this.producer = { ...this.producer, producerId, producerEpoch };
    this.#sequence = 0;
    return errorCode;
  }
}
