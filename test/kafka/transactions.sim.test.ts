/** Tests Kafka's transaction APIs, as clients of each generation use them. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../src/base/errors.ts';
import { pause } from '../../src/base/pause.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { describeTransactions } from '../../src/kafka/api/describe-transactions.ts';
import { listTransactions } from '../../src/kafka/api/list-transactions.ts';
import { offsetFetch } from '../../src/kafka/api/offset-fetch.ts';
import { updateFeatures } from '../../src/kafka/api/update-features.ts';
import { writeTxnMarkers } from '../../src/kafka/api/write-txn-markers.ts';
import { kafkaError } from '../../src/kafka/errors.ts';
import { coordinatorCode, offsetsCode, produceCode } from '../../src/kafka/transactions/errors.ts';
import { BROKER } from '../../src/security/principal.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';
import { TopicCaller } from './data.ts';
import { TransactionCaller } from './transaction-caller.ts';

const code = (name: ErrorCode) => ErrorCodes[name].code;
const OLD_EPOCH = code('INVALID_PRODUCER_EPOCH');
const FENCED = code('PRODUCER_FENCED');
const ABORTABLE = 120;

let world: SimWorld;
beforeAll(async () => {
  world = await SimWorld.start({
    brokers: 1,
    settings: { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' },
  });
});
afterAll(() => world[Symbol.asyncDispose]());

async function open(name: string, timeoutMs?: number): Promise<TransactionCaller> {
  const { topicId } = await world.settle(world.client.admin.createTopic({ name, partitions: 1, replicas: 1 }));
  const topic = new TopicCaller(world, { name, topicId: Buffer.from(topicId, 'hex') }, await KafkaCaller.connect(world, 1));
  return TransactionCaller.open(topic, timeoutMs);
}

/** Returns what a read_committed consumer sees once the markers have had time to arrive. */
async function committed({ topic }: TransactionCaller) {
  await world.cluster.time.run(100);
  const { lastStableOffset, abortedTransactions } = await topic.fetch(12, 0, { isolationLevel: 1, maxWaitMs: 0 });
  return { lastStableOffset, abortedFrom: abortedTransactions?.map(({ firstOffset }) => firstOffset) };
}

async function stableOffset({ groupCoordinator, topic: { names } }: TransactionCaller, { ofAllTopics = false } = {}) {
  const asked = { groupId: names.name, topics: ofAllTopics ? null : [{ name: names.name, partitionIndexes: [0] }], requireStable: true };
  const found = (await groupCoordinator.ask(offsetFetch, 7, asked)).topics[0]?.partitions[0];
  return found?.errorCode === code('UNSTABLE_OFFSET_COMMIT') ? 'unstable' : found?.committedOffset;
}

describe('a producer', () => {
  test('of an older version adds its partitions and groups itself, and keeps its epoch', async () => {
    const caller = await open('older');
    expect([await caller.produce(10), await caller.produce(11)]).toEqual([code('INVALID_TXN_STATE'), ABORTABLE]);
    expect([await caller.commitOffset(3), await caller.commitOffset(4)]).toEqual([code('INVALID_TXN_STATE'), ABORTABLE]);
    for (const version of [0, 1, 2, 3, 4]) {
      expect(await caller.addPartitions(Math.min(version, 3))).toEqual([0]);
      expect([await caller.produce(7 + version), await caller.addOffsets(version), await caller.commitOffset(version, version)]).toEqual([
        0, 0, 0,
      ]);
      expect(await stableOffset(caller)).toBe('unstable');
      expect(await caller.end(version, version !== 4)).toBe(0);
    }
    expect(await committed(caller)).toEqual({ lastStableOffset: 10, abortedFrom: [8] });
    expect([await stableOffset(caller), caller.producer.producerEpoch]).toEqual([3, 0]);
  });

  test('of KIP-890 adds partitions and groups implicitly, and gets a new epoch for each transaction', async () => {
    const caller = await open('newer');
    expect([await caller.produce(12), await caller.commitOffset(5, 5), await caller.end(5, true)]).toEqual([0, 0, 0]);
    expect([await caller.produce(13), await caller.commitOffset(6, 6)]).toEqual([0, 0]);
    expect(await committed(caller)).toEqual({ lastStableOffset: 2, abortedFrom: [] });
    expect(await stableOffset(caller, { ofAllTopics: true })).toBe('unstable');
    expect(await caller.end(5, false)).toBe(0);
    expect(await committed(caller)).toEqual({ lastStableOffset: 4, abortedFrom: [2] });
    expect([await stableOffset(caller), caller.producer.producerEpoch]).toEqual([5, 2]);
  });

  test('can switch to the newer protocol in the middle of a transaction, as Java does when the feature level rises', async () => {
    const caller = await open('mixed');
    expect([await caller.addPartitions(3), await caller.produce(11), await caller.produce(12)]).toEqual([[0], 0, 0]);
    expect([await caller.end(4, true), await caller.init(5), await caller.produce(12), await caller.end(5, true)]).toEqual([0, 0, 0, 0]);
    expect(await committed(caller)).toEqual({ lastStableOffset: 5, abortedFrom: [] });
  });

  test('continues its sequence in a topic that was created again, unless each transaction has its own epoch', async () => {
    const caller = await open('again');
    expect([await caller.addPartitions(3), await caller.produce(11), await caller.end(4, true)]).toEqual([[0], 0, 0]);
    await world.settle(world.client.admin.deleteTopic('again'));
    await world.settle(world.client.admin.createTopic({ name: 'again', partitions: 1, replicas: 1 }));
    expect([await caller.produce(12), await caller.produce(12)]).toEqual(Array(2).fill(code('OUT_OF_ORDER_SEQUENCE_NUMBER')));
    expect([await caller.addPartitions(3), await caller.produce(11), await caller.produce(11)]).toEqual([
      [0],
      code('NOT_ENOUGH_REPLICAS'),
      0,
    ]);
    expect([await caller.end(4, true), await committed(caller)]).toEqual([0, { lastStableOffset: 2, abortedFrom: [] }]);
  });

  test('must be aborted if its topic is created again meanwhile, and the next one commits', async () => {
    const caller = await open('replaced');
    expect([await caller.addPartitions(3), await caller.produce(10)]).toEqual([[0], 0]);
    await world.settle(world.client.admin.deleteTopic('replaced'));
    await world.settle(world.client.admin.createTopic({ name: 'replaced', partitions: 1, replicas: 1 }));
    expect([await caller.produce(10), await caller.produce(10)]).toEqual([code('NOT_ENOUGH_REPLICAS'), code('INVALID_TXN_STATE')]);
    caller.skipSequence();
    expect([await caller.end(4, false), await caller.addPartitions(3)]).toEqual([0, [0]]);
    expect([await caller.produce(10), await caller.produce(10)]).toEqual([code('NOT_ENOUGH_REPLICAS'), 0]);
    expect([await caller.end(4, true), await committed(caller)]).toEqual([0, { lastStableOffset: 2, abortedFrom: [] }]);
  });

  test('adds all of its partitions or none', async () => {
    const caller = await open('partial');
    expect(await caller.addPartitions(3, [0, 9])).toEqual([code('OPERATION_NOT_ATTEMPTED'), code('UNKNOWN_TOPIC_OR_PARTITION')]);
    expect(await caller.produce(10)).toBe(code('INVALID_TXN_STATE'));
  });

  test('that is fenced gets PRODUCER_FENCED only in the versions that have it', async () => {
    const former = await open('fenced');
    await TransactionCaller.open(former.topic);
    expect([await former.addPartitions(1), await former.addPartitions(2)]).toEqual([[OLD_EPOCH], [FENCED]]);
    expect([await former.addOffsets(1), await former.addOffsets(2)]).toEqual([OLD_EPOCH, FENCED]);
    expect([await former.end(1, true), await former.end(2, true)]).toEqual([OLD_EPOCH, FENCED]);
    expect([await former.init(3), await former.init(4)]).toEqual([OLD_EPOCH, FENCED]);
    expect([await former.produce(13), await former.commitOffset(6)]).toEqual([OLD_EPOCH, OLD_EPOCH]);
  });

  test.each([4, 5])('whose transaction has timed out aborts it with EndTxn %i and continues', async (version) => {
    const caller = await open(`slow-${version}`, 500);
    expect(await caller.produce(12)).toBe(0);
    await world.cluster.time.run(600);
    expect([await caller.produce(12), await caller.commitOffset(5), await caller.end(version, true)]).toEqual(Array(3).fill(OLD_EPOCH));
    expect(await caller.end(version, false)).toBe(0);
    if (version < 5) expect(await caller.init(4)).toBe(0);
    expect([await caller.produce(12), await caller.end(version, true)]).toEqual([0, 0]);
    expect(await committed(caller)).toEqual({ lastStableOffset: 4, abortedFrom: [0] });
  });

  test('gets an error that makes Java abort if its consumer has left the group', async () => {
    const caller = await open('left');
    const refusal = await caller.commitOffset(5, 1, { memberId: 'gone', generationIdOrMemberEpoch: 3 });
    expect([code('ILLEGAL_GENERATION'), code('UNKNOWN_MEMBER_ID')]).toContain(refusal);
  });
});

describe('an administrator', () => {
  test('describes and lists transactions, with every filter', async () => {
    const busy = await open('listed-busy');
    const idle = await open('listed-idle');
    await busy.produce(12);
    await world.cluster.time.run(1_000);
    const { transactionStates } = await busy.coordinator.ask(describeTransactions, 0, {
      transactionalIds: ['listed-busy', 'listed-idle', 'x'],
    });
    expect(transactionStates).toMatchObject([
      { ...busy.producer, transactionState: 'Ongoing', transactionTimeoutMs: 60_000, topics: [{ topic: 'listed-busy', partitions: [0] }] },
      { ...idle.producer, transactionState: 'Empty', transactionStartTimeMs: -1, topics: [] },
      { transactionalId: 'x', errorCode: code('TRANSACTIONAL_ID_NOT_FOUND') },
    ]);
    const all = { stateFilters: [], producerIdFilters: [], transactionalIdPattern: 'listed-.*' };
    const list = (filters: object) => busy.coordinator.ask(listTransactions, 2, { ...all, ...filters });
    const ids = async (filters: object) => (await list(filters)).transactionStates.map(({ transactionalId }) => transactionalId).sort();
    expect(await ids({})).toEqual(['listed-busy', 'listed-idle']);
    expect(await ids({ stateFilters: ['Empty', 'Dead'] })).toEqual(['listed-idle']);
    expect(await ids({ producerIdFilters: [idle.producer.producerId], transactionalIdPattern: '' })).toEqual(['listed-idle']);
    expect([await ids({ durationFilter: 900 }), await ids({ durationFilter: 9_000 })]).toEqual([['listed-busy'], []]);
    expect(await ids({ transactionalIdPattern: 'listed' })).toEqual([]);
    expect(await list({ stateFilters: ['Asleep', 'Dead'] })).toMatchObject({ unknownStateFilters: ['Asleep'], transactionStates: [] });
    expect(await list({ transactionalIdPattern: '(a)\\1' })).toMatchObject({ errorCode: code('INVALID_REGULAR_EXPRESSION') });
  });

  test('aborts a transaction at a partition, and cannot commit it there', async () => {
    const caller = await open('stuck');
    await caller.produce(12);
    const write = async (transactionResult: boolean) => {
      const marker = { ...caller.producer, transactionResult, coordinatorEpoch: 0, topics: [{ name: 'stuck', partitionIndexes: [0] }] };
      return (await caller.topic.caller.ask(writeTxnMarkers, 1, { markers: [marker] })).markers[0]?.topics[0]?.partitions[0]?.errorCode;
    };
    expect([await write(true), await write(false)]).toEqual([code('INVALID_REQUEST'), 0]);
    expect(await committed(caller)).toEqual({ lastStableOffset: 2, abortedFrom: [0] });
    expect(await caller.end(5, true)).toBe(OLD_EPOCH);
  });

  test('answers an abort at a partition only when readers can see it, also if the request is repeated meanwhile', async () => {
    const caller = { principal: BROKER, host: '', clientId: '', listener: '' };
    const call = { caller, signal: undefined, timeoutMs: 5_000, forwarded: false };
    const stableOffsets = [];
    for (let delayMs = 0; delayMs < 40; delayMs += 4) {
      const name = `visible-${delayMs}`;
      const writer = await open(name);
      await writer.produce(12);
      const { broker, transactions } = (await world.cluster.machine(1).operations) as ServedOperations;
      const partition = broker.partitions.find(broker.partitions.topicIdOf(name), 0);
      // The marker arrives late, as it would from a coordinator on another broker.
      const writeMarker = partition.writeMarker.bind(partition);
      partition.writeMarker = (...request) => pause(broker.environment, 10, undefined).then(() => writeMarker(...request));
      const { producerId, producerEpoch: epoch } = writer.producer;
      const abort = async () => {
        await transactions.abortByPartition({ topic: name, partition: 0, producerId, epoch }, call);
        return partition.lastStableOffset;
      };
      const first = abort();
      await world.cluster.time.run(delayMs);
      stableOffsets.push(...(await world.settle(Promise.all([first, abort()]))));
    }
    expect(stableOffsets).toEqual(Array(20).fill(2));
  });
});

describe('temporary errors', () => {
  const troubles = [
    'REQUEST_TIMED_OUT',
    'THROTTLING_QUOTA_EXCEEDED',
    'COORDINATOR_NOT_AVAILABLE',
    'NOT_LEADER_OR_FOLLOWER',
    'CLOSED',
  ] as const;
  const errorOf = (name: ErrorCode) => kafkaError({} as never, new FlotillaError(name, 'just now'));

  test.each(troubles)('%s makes a producer look for its coordinator again', (name) => {
    expect([coordinatorCode(errorOf(name)), offsetsCode(errorOf(name))]).toEqual(Array(2).fill(code('NOT_COORDINATOR')));
  });

  test.each(['GROUP_ID_NOT_FOUND', 'STALE_MEMBER_EPOCH', 'FENCED_MEMBER_EPOCH', 'REBALANCE_IN_PROGRESS'] as const)(
    '%s makes a producer abort and continue',
    (name) => {
      expect(offsetsCode(errorOf(name))).toBe(code('ILLEGAL_GENERATION'));
    },
  );

  test.each(['CONCURRENT_TRANSACTIONS', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'] as const)(
    '%s makes a producer resend its batch',
    (name) => {
      expect(produceCode(errorOf(name))).toBe(code('NOT_ENOUGH_REPLICAS'));
    },
  );
});

test('the feature transaction.version is at level 2', async () => {
  const caller = await KafkaCaller.open(world, 1, 'test');
  const { finalizedFeatures } = await caller.ask(apiVersions, 4, { clientSoftwareName: 'test', clientSoftwareVersion: '1' });
  expect(finalizedFeatures).toContainEqual({ name: 'transaction.version', minVersionLevel: 2, maxVersionLevel: 2 });
  const featureUpdates = [{ feature: 'transaction.version', maxVersionLevel: 2 }];
  expect(await caller.ask(updateFeatures, 2, { timeoutMs: 1_000, featureUpdates })).toMatchObject({ errorCode: 0 });
});
