/** Cases that produce, look up and fetch records. */
import { fetch } from '../../../../src/kafka/api/fetch.ts';
import { initProducerId } from '../../../../src/kafka/api/init-producer-id.ts';
import { listOffsets } from '../../../../src/kafka/api/list-offsets.ts';
import { produce } from '../../../../src/kafka/api/produce.ts';
import { NO_UUID } from '../../../../src/kafka/wire/primitives.ts';
import { BatchField } from '../../../../src/record/batch.ts';
import { forged, sampleBatch } from '../../../record/fixtures.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const topicOf = (asked: CaseContext) => `${asked.topic('a-topic')}-4`;
const QUORUM = -1;
/** From this version on, topics are named by id. */
const IDS_SINCE = 13;

interface Place {
  readonly topic?: (asked: CaseContext) => string;
  readonly partition?: number;
}

/** Names a topic in the way that this version requires. */
async function named(asked: CaseContext, topic: string) {
  const topicId = asked.version < IDS_SINCE ? NO_UUID : await asked.idOf(topic);
  return { name: topic, topicId: topicId === NO_UUID && asked.version >= IDS_SINCE ? 'f'.repeat(32) : topicId };
}

/** Kafka advertises earlier versions too, but closes the connection if a client uses them. */
const PRODUCE_SINCE = 3;

const producing = (what: string, batch: Uint8Array, { topic = topicOf, partition = 0 }: Place = {}, acks = QUORUM): Case => ({
  ...requestCase(produce, what, async (asked) => ({
    transactionalId: null,
    acks,
    timeoutMs: 10_000,
    topicData: [{ ...(await named(asked, topic(asked))), partitionData: [{ index: partition, records: [batch] }] }],
  })),
  since: PRODUCE_SINCE,
});

const fetching = (what: string, fetchOffset: number, { topic = topicOf, partition = 0 }: Place = {}, currentLeaderEpoch = -1): Case =>
  requestCase(fetch, what, async (asked) => {
    const { name, topicId } = await named(asked, topic(asked));
    return {
      replicaId: -1,
      maxWaitMs: 100,
      minBytes: 1,
      maxBytes: 1_000_000,
      isolationLevel: 0,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [{ topic: name, topicId, partitions: [{ partition, currentLeaderEpoch, fetchOffset, partitionMaxBytes: 1_000_000 }] }],
      forgottenTopicsData: [],
      rackId: '',
    };
  });

const EARLIEST = -2;
const LATEST = -1;
const MAX_TIMESTAMP = -3;

const finding = (what: string, timestamp: number, { topic = topicOf, partition = 0 }: Place = {}): Case =>
  requestCase(listOffsets, what, (asked) => ({
    replicaId: -1,
    isolationLevel: 0,
    timeoutMs: 10_000,
    topics: [{ name: topic(asked), partitions: [{ partitionIndex: partition, timestamp }] }],
  }));

const never = (asked: CaseContext) => asked.topic('never');
/** The batch has current timestamps, because retention would delete older records in the middle of the run. */
const batch = forged(sampleBatch(), (view) => {
  const age = BigInt(Date.now()) - view.getBigInt64(BatchField.maxTimestamp);
  for (const at of [BatchField.baseTimestamp, BatchField.maxTimestamp]) view.setBigInt64(at, view.getBigInt64(at) + age);
});

export const records: readonly Case[] = [
  requestCase(initProducerId, 'an idempotent producer', () => ({ transactionalId: null, transactionTimeoutMs: 60_000 })),
  producing('a batch', batch),
  producing('a batch, on the leader alone', batch, {}, 1),
  producing(
    'a batch with a wrong checksum',
    forged(batch, () => undefined).map((byte, at) => (at === batch.length - 1 ? byte ^ 1 : byte)),
  ),
  producing('half a batch', batch.subarray(0, batch.length - 5)),
  producing('acks of 2', batch, {}, 2),
  producing('an empty batch', new Uint8Array()),
  producing('a partition that there is not', batch, { partition: 77 }),
  producing('a topic that there is not', batch, { topic: never }),
  finding('the start', EARLIEST),
  finding('the end', LATEST),
  finding('a time', 1),
  finding('a time to come', 4_102_444_800_000),
  finding('the newest time', MAX_TIMESTAMP),
  finding('the start of a partition that there is not', EARLIEST, { partition: 77 }),
  finding('the start of a topic that there is not', EARLIEST, { topic: never }),
  fetching('the first records', 0),
  fetching('from beyond the end', 1_000_000),
  fetching('from below 0', -5),
  fetching('a partition that there is not', 0, { partition: 77 }),
  fetching('a topic that there is not', 0, { topic: never }),
  fetching('a leader epoch to come', 0, {}, 1_000),
];
