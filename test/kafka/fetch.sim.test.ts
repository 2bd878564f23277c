import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type ErrorCode, ErrorCodes } from '../../src/base/errors.ts';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { deleteRecords } from '../../src/kafka/api/delete-records.ts';
import { fetch } from '../../src/kafka/api/fetch.ts';
import { listOffsets } from '../../src/kafka/api/list-offsets.ts';
import { offsetForLeaderEpoch } from '../../src/kafka/api/offset-for-leader-epoch.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { hostOf } from '../../src/testing/world/cluster.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';
import { FETCH_BY_ID, TopicCaller, valuesOf } from './data.ts';

let world: SimWorld;
let orders: TopicCaller;

beforeAll(async () => {
  world = await SimWorld.start();
  orders = await TopicCaller.open(world, 'orders');
  await world.send(orders.topic, 'a', 'b', 'c');
});
afterAll(() => world[Symbol.asyncDispose]());

const code = (name: ErrorCode) => ErrorCodes[name].code;
const LAST_BY_NAME = FETCH_BY_ID - 1;

describe('Fetch', () => {
  test('returns the records from an offset in every version', async () => {
    for (let version = fetch.versions[0]; version <= fetch.versions[1]; version++) {
      const answer = await orders.fetch(version, 0);
      expect(answer).toMatchObject({ errorCode: 0, highWatermark: 3, lastStableOffset: 3, abortedTransactions: null });
      expect(valuesOf(answer.records)).toEqual(['a', 'b', 'c']);
    }
  });

  test('waits for records, and returns them as soon as they are committed', async () => {
    const answer = orders.caller.send(fetch, 12, orders.fetchRequest(3, { maxWaitMs: 3_600_000 }));
    await world.send(orders.topic, 'd');
    const { responses } = await world.settle(answer, 1_000);
    expect(valuesOf(responses[0]?.partitions[0]?.records ?? null)).toEqual(['d']);
  });

  test('stops waiting as soon as a request other than Fetch arrives after it', async () => {
    const ended: string[] = [];
    const sent = <T>(what: string, answer: Promise<T>) => answer.then(() => void ended.push(what));
    const { caller } = orders;
    const waiting = orders.fetchRequest(4, { maxWaitMs: 3_600_000 });
    const all = [sent('first', caller.send(fetch, 12, waiting)), sent('second', caller.send(fetch, 12, waiting))];
    await world.cluster.time.run(2_000);
    expect(ended).toEqual([]);
    all.push(sent('other', caller.send(apiVersions, 0, {})));
    await world.settle(Promise.all(all), 1_000);
    expect(ended).toEqual(['first', 'second', 'other']);
  });

  test('returns the whole batch for an offset in the middle of a batch', async () => {
    const topic = await TopicCaller.open(world, 'middle');
    const builder = new BatchBuilder({ crc32c });
    for (const value of ['a', 'b', 'c']) builder.append(null, Buffer.from(value), [], 0);
    await topic.produce(9, builder.build());
    expect(valuesOf((await topic.fetch(12, 2)).records)).toEqual(['a', 'b', 'c']);
  });

  test('reports partition errors with codes that consumers know', async () => {
    const errorOf = async (version: number, offset: number, position: object = {}, asked: object = {}) =>
      (await orders.fetch(version, offset, asked, position)).errorCode;
    expect(await errorOf(LAST_BY_NAME, 99)).toBe(code('OFFSET_OUT_OF_RANGE'));
    expect(await errorOf(LAST_BY_NAME, 0, { partition: 4 })).toBe(code('UNKNOWN_TOPIC_OR_PARTITION'));
    const unknown = [{ topicId: 'ab'.repeat(16), partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }];
    expect(await errorOf(FETCH_BY_ID, 0, {}, { topics: unknown })).toBe(code('UNKNOWN_TOPIC_ID'));
    expect(await errorOf(LAST_BY_NAME, 0, { currentLeaderEpoch: 1_000 })).toBe(code('UNKNOWN_LEADER_EPOCH'));
  });

  test('from a broker without a replica returns the leader and its address', async () => {
    const { topicId } = await world.settle(world.client.admin.createTopic({ name: 'single', partitions: 1, replicas: 1 }));
    const topic = { name: 'single', topicId: Buffer.from(topicId, 'hex') };
    const leader = await world.leaderOf(topic);
    await world.cluster.time.run(1_000);
    const other = new TopicCaller(world, topic, await KafkaCaller.connect(world, (leader % 3) + 1));
    expect(await other.caller.ask(fetch, 16, other.fetchRequest(0))).toMatchObject({
      responses: [{ partitions: [{ errorCode: code('NOT_LEADER_OR_FOLLOWER'), currentLeader: { leaderId: leader } }] }],
      nodeEndpoints: [{ nodeId: leader, host: `broker-${leader}` }],
    });
  });

  test('reads from a follower from version 11 on, and is refused there in older versions', async () => {
    const leader = await world.leaderOf(orders.topic);
    const follower = new TopicCaller(world, orders.topic, await KafkaCaller.connect(world, (leader % 3) + 1));
    expect((await follower.fetch(10, 0)).errorCode).toBe(code('NOT_LEADER_OR_FOLLOWER'));
    expect(valuesOf((await follower.fetch(11, 0)).records).slice(0, 3)).toEqual(['a', 'b', 'c']);
  });

  test('from an isolated broker returns the remaining records, and then tells the consumer to find the leader', async () => {
    const topic = await TopicCaller.open(world, 'cut-off');
    await world.send(topic.topic, 'a');
    const leader = await world.leaderOf(topic.topic);
    const heal = world.cluster.network.isolate(hostOf(leader));
    await world.cluster.time.run(10_000);
    expect(valuesOf((await topic.fetch(12, 0)).records)).toEqual(['a']);
    expect((await topic.fetch(12, 1)).errorCode).toBe(code('NOT_LEADER_OR_FOLLOWER'));
    heal();
    await world.cluster.time.run(10_000);
    expect((await topic.fetch(12, 1)).errorCode).toBe(0);
  });

  test('redirects a consumer to the replica in its rack', async () => {
    const leader = await world.leaderOf(orders.topic);
    const near = (leader % 3) + 1;
    expect(await orders.fetch(11, 0, { rackId: `rack-${near}` })).toMatchObject({ preferredReadReplica: near, records: [{ length: 0 }] });
    expect(await orders.fetch(11, 0, { rackId: `rack-${leader}` })).toMatchObject({ preferredReadReplica: -1 });
    expect(await orders.fetch(11, 0, { rackId: 'elsewhere' })).toMatchObject({ preferredReadReplica: -1 });
  });

  test('supports sessions, which return only changes', async () => {
    const topic = await TopicCaller.open(world, 'session');
    await world.send(topic.topic, 'a');
    const ask = (offset: number, options: object) => topic.caller.ask(fetch, FETCH_BY_ID, topic.fetchRequest(offset, options));
    const first = await ask(0, { sessionId: 0, sessionEpoch: 0 });
    expect(first).toMatchObject({ errorCode: 0, responses: [{ partitions: [{ highWatermark: 1 }] }] });
    const { sessionId } = first;
    const moved = await ask(1, { sessionId, sessionEpoch: 1 });
    expect(moved).toMatchObject({ errorCode: 0, sessionId, responses: [] });
    await world.send(topic.topic, 'b');
    const next = await ask(0, { sessionId, sessionEpoch: 2, topics: [] });
    expect(valuesOf(next.responses[0]?.partitions[0]?.records ?? null)).toEqual(['b']);
    expect((await ask(0, { sessionId, sessionEpoch: 2, topics: [] })).errorCode).toBe(71);
    expect((await ask(0, { sessionId: sessionId + 1, sessionEpoch: 3, topics: [] })).errorCode).toBe(70);
  });
});

describe('ListOffsets', () => {
  test('returns the start offset, the end offset and offsets by timestamp in every version', async () => {
    const topic = await TopicCaller.open(world, 'times');
    for (const timestamp of [1_000, 3_000, 2_000]) {
      const builder = new BatchBuilder({ crc32c });
      builder.append(null, null, [], timestamp);
      await topic.produce(9, builder.build());
    }
    for (let version = listOffsets.versions[0]; version <= listOffsets.versions[1]; version++) {
      const ask = async (timestamp: number) => {
        const partitions = [{ partitionIndex: 0, timestamp }];
        const { topics } = await topic.caller.ask(listOffsets, version, { replicaId: -1, topics: [{ name: 'times', partitions }] });
        const [answer] = topics[0]?.partitions ?? [];
        return [answer?.errorCode, answer?.offset, answer?.timestamp];
      };
      expect(await ask(-2)).toEqual([0, 0, -1]);
      expect(await ask(-1)).toEqual([0, 3, -1]);
      expect(await ask(1_500)).toEqual([0, 1, 3_000]);
      expect(await ask(3_001)).toEqual([0, -1, -1]);
      expect(await ask(-3)).toEqual([0, 1, 3_000]);
      expect(await ask(-4)).toEqual([0, 0, -1]);
      expect(await ask(-5)).toEqual([0, -1, -1]);
      expect((await ask(-99))[0]).toBe(code('INVALID_REQUEST'));
    }
    const newer = [{ name: 'times', partitions: [{ partitionIndex: 0, timestamp: -1, currentLeaderEpoch: 1_000 }] }];
    const { topics } = await topic.caller.ask(listOffsets, 4, { replicaId: -1, topics: newer });
    expect(topics[0]?.partitions[0]?.errorCode).toBe(code('UNKNOWN_LEADER_EPOCH'));
  });
});

describe('OffsetForLeaderEpoch', () => {
  test('returns the end offset of each epoch, even after a leader change', async () => {
    const topic = await TopicCaller.open(world, 'epochs');
    await world.send(topic.topic, 'a', 'b');
    const first = await world.leaderOf(topic.topic);
    const epochOf = async (caller: KafkaCaller, leaderEpoch: number, version = 4, currentLeaderEpoch = -1) => {
      const partitions = [{ partition: 0, currentLeaderEpoch, leaderEpoch }];
      const { topics } = await caller.ask(offsetForLeaderEpoch, version, { topics: [{ topic: 'epochs', partitions }] });
      return topics[0]?.partitions[0];
    };
    const high = await epochOf(topic.caller, 1_000);
    expect(high).toMatchObject({ errorCode: 0, leaderEpoch: -1, endOffset: -1 });
    expect((await epochOf(topic.caller, 1, 4, 1_000))?.errorCode).toBe(code('UNKNOWN_LEADER_EPOCH'));
    const next = (first % 3) + 1;
    await world.settle(world.client.admin.transferLeader('epochs', 0, next));
    await world.send(topic.topic, 'c');
    const caller = await KafkaCaller.connect(world, next);
    const ends = new Map<number, number>();
    for (let epoch = 1; ; epoch++) {
      const end = await epochOf(caller, epoch, 2 + (epoch % 3));
      if (end === undefined || end.leaderEpoch === -1) break;
      expect(end.errorCode).toBe(0);
      ends.set(end.leaderEpoch, end.endOffset);
    }
    expect([...ends.values()].slice(-2)).toEqual([2, 3]);
    expect((await epochOf(topic.caller, 1))?.errorCode).toBe(code('NOT_LEADER_OR_FOLLOWER'));
  });
});

describe('DeleteRecords', () => {
  test('advances the start offset of a partition in every version', async () => {
    const topic = await TopicCaller.open(world, 'deleted');
    await world.send(topic.topic, 'a', 'b', 'c', 'd');
    const ask = async (version: number, offset: number) => {
      const topics = [{ name: 'deleted', partitions: [{ partitionIndex: 0, offset }] }];
      return (await topic.caller.ask(deleteRecords, version, { topics, timeoutMs: 5_000 })).topics[0]?.partitions[0];
    };
    expect(await ask(0, 1)).toMatchObject({ errorCode: 0, lowWatermark: 1 });
    expect(await ask(1, 2)).toMatchObject({ errorCode: 0, lowWatermark: 2 });
    expect(await ask(2, 9)).toMatchObject({ errorCode: code('OFFSET_OUT_OF_RANGE') });
    expect(await ask(2, -1)).toMatchObject({ errorCode: 0, lowWatermark: 4 });
    expect((await topic.fetch(12, 1)).errorCode).toBe(code('OFFSET_OUT_OF_RANGE'));
  });

  test.each([
    ['compact', { errorCode: 44, lowWatermark: -1 }, 0],
    ['compact,delete', { errorCode: 0, lowWatermark: 1 }, code('OFFSET_OUT_OF_RANGE')],
  ])('follows cleanup.policy=%s', async (policy, expected, ofFetch) => {
    const name = policy.replace(',', '-');
    const topic = await TopicCaller.open(world, name);
    await world.send(topic.topic, 'a', 'b');
    await world.settle(world.client.admin.alterTopicConfigs(name, { set: { 'cleanup.policy': policy } }));
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }];
    expect((await topic.caller.ask(deleteRecords, 2, { topics, timeoutMs: 5_000 })).topics[0]?.partitions).toMatchObject([expected]);
    expect((await topic.fetch(12, 0)).errorCode).toBe(ofFetch);
  });
});
