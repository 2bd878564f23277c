/** Tests that a fetch session skips partitions with nothing new, and still reports everything that happens to them. */

import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { type ErrorCode, ErrorCodes } from '../../src/base/errors.ts';
import { Partitions } from '../../src/broker/partition/partitions.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { fetch, UNCOUNTED_PARTITIONS } from '../../src/kafka/api/fetch.ts';
import type { Written } from '../../src/kafka/wire/codec.ts';
import { hostOf } from '../../src/testing/world/cluster.ts';
import { GuardedCluster } from '../broker/access/guarded-cluster.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';
import { TopicCaller, valuesOf } from './data.ts';

let world: SimWorld;
beforeAll(async () => {
  world = await SimWorld.start();
});
afterAll(() => world[Symbol.asyncDispose]());
afterEach(() => void vi.restoreAllMocks());

const code = (name: ErrorCode) => ErrorCodes[name].code;
const HOUR_MS = 3_600_000;

/** Pairs of partition and offset. */
type Offsets = readonly (readonly [number, number])[];

/** Opens a session on these offsets of a topic's partitions. The returned function sends its next request. */
async function openSession(caller: KafkaCaller, topic: string, offsets: readonly number[], { version = 12, isolationLevel = 0 } = {}) {
  const positions = (all: Offsets) =>
    all.map(([partition, fetchOffset]) => ({ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }] }));
  const terms = { maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20, isolationLevel };
  const { sessionId } = await caller.ask(fetch, version, { ...terms, sessionEpoch: 0, topics: positions([...offsets.entries()]) });
  let sessionEpoch = 1;
  return async ({ moved = [], ...options }: Partial<Written<typeof fetch.request>> & { readonly moved?: Offsets } = {}) => {
    const topics = positions(moved);
    const { responses } = await caller.send(fetch, version, { ...terms, sessionId, sessionEpoch: sessionEpoch++, topics, ...options });
    return responses.flatMap(({ partitions }) => partitions);
  };
}

/** Returns a session that has read a new topic's only record, at its leader. */
async function atTheEnd(name: string, options: Parameters<typeof openSession>[3] = {}) {
  const { topic, caller } = await TopicCaller.open(world, name);
  await world.send(topic, 'a');
  const leader = await world.leaderOf(topic);
  const { broker } = await (world.cluster.machine(leader).operations as Promise<ServedOperations>);
  const { state } = broker.partitions.find(broker.partitions.topicIdOf(name), 0);
  return { leader, state, next: await openSession(caller, name, [1], options) };
}

test('a request looks only at the partitions that have changed', async () => {
  await world.settle(world.client.admin.createTopic({ name: 'wide', partitions: 40, replicas: 3 }));
  await world.cluster.time.run(2_000);
  const next = await openSession(await KafkaCaller.connect(world, 1), 'wide', Array(40).fill(0));
  const producer = world.client.producer();
  const find = vi.spyOn(Partitions.prototype, 'find');
  const lookedAt = () => new Set(find.mock.calls.map(([, partition]) => partition));
  expect([await world.settle(next({ maxWaitMs: 500 })), lookedAt()]).toEqual([[], new Set()]);
  for (const offset of [0, 1]) {
    const waiting = next({ maxWaitMs: HOUR_MS, moved: offset === 0 ? [] : [[7, offset]] });
    await world.settle(producer.send('wide', { partition: 7, value: `v${offset}` }));
    const answer = await world.settle(waiting, 1_000);
    expect(answer.map(({ partitionIndex, records }) => [partitionIndex, valuesOf(records)])).toEqual([[7, [`v${offset}`]]]);
  }
  expect(lookedAt()).toEqual(new Set([7]));
  await world.settle(producer.close());
});

test('large fetches without a session wait only while there is room for their partitions', async () => {
  const many = UNCOUNTED_PARTITIONS + 1;
  await world.settle(world.client.admin.createTopic({ name: 'crowded', partitions: many, replicas: 3 }));
  await world.cluster.time.run(2_000);
  const waitingSlots = { used: 0, max: () => 2 * many };
  const waits = async (length: number) => {
    const caller = await KafkaCaller.sharing(world, 1, { waitingSlots });
    const partitions = Array.from({ length }, (_, partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 << 20 }));
    const topics = [{ topic: 'crowded', partitions }];
    const answered = vi.fn();
    void caller.send(fetch, 12, { maxWaitMs: 5_000, minBytes: 1, maxBytes: 1 << 20, isolationLevel: 0, topics }).then(answered);
    await world.cluster.time.run(100);
    return answered.mock.calls.length === 0;
  };
  expect([await waits(many), await waits(many), await waits(many), await waits(many - 1)]).toEqual([true, true, false, true]);
  await world.cluster.time.run(5_000);
  expect([waitingSlots.used, await waits(many)]).toEqual([0, true]);
  await world.cluster.time.run(5_000);
});

describe('a partition that had nothing new', () => {
  test('is read again from an offset that the client names, until the client moves on', async () => {
    const { next } = await atTheEnd('sought');
    for (const moved of [[[0, 0]], []] as const) expect(valuesOf((await world.settle(next({ moved })))[0]?.records ?? null)).toEqual(['a']);
  });

  test('reports a new log start', async () => {
    const { next } = await atTheEnd('trimmed');
    await world.settle(world.client.admin.deleteRecords([{ topic: 'trimmed', partition: 0, before: 1 }]));
    expect(await world.settle(next())).toMatchObject([{ errorCode: 0, logStartOffset: 1 }]);
    expect(await world.settle(next())).toEqual([]);
  });

  test('reports the high watermark of an open transaction, and its records to a reader that stops caring', async () => {
    const { next } = await atTheEnd('open', { isolationLevel: 1 });
    const producer = world.client.producer();
    const mayCommit = Promise.withResolvers<void>();
    const sent = Promise.withResolvers<void>();
    const committed = producer.transaction(async (tx) => {
      await tx.send('open', { value: 'b' });
      sent.resolve();
      await mayCommit.promise;
    });
    await world.settle(sent.promise);
    const [open] = await world.settle(next());
    expect(open?.highWatermark).toBeGreaterThan(Number(open?.lastStableOffset));
    const moved = [[0, Number(open?.lastStableOffset)]] as const;
    expect(await world.settle(next({ moved }))).toEqual([]);
    expect(valuesOf((await world.settle(next({ isolationLevel: 0 })))[0]?.records ?? null)).toEqual(['b']);
    expect(await world.settle(next())).toEqual([]);
    const waiting = next({ maxWaitMs: HOUR_MS });
    mayCommit.resolve();
    expect((await world.settle(waiting))[0]?.lastStableOffset).toBeGreaterThan(Number(open?.highWatermark));
    await world.settle(committed.then(() => producer.close()));
  });

  test('ends a wait when its leader changes, and repeats the error', async () => {
    const { next, leader } = await atTheEnd('moved', { version: 10 });
    const waiting = next({ maxWaitMs: HOUR_MS });
    await world.settle(world.client.admin.transferLeader('moved', 0, (leader % 3) + 1));
    const refused = [{ errorCode: code('NOT_LEADER_OR_FOLLOWER') }];
    expect([await world.settle(waiting, 1_000), await world.settle(next())]).toMatchObject([refused, refused]);
  });

  test('ends a wait when its topic is deleted', async () => {
    const { next } = await atTheEnd('deleted');
    const waiting = next({ maxWaitMs: HOUR_MS });
    await world.settle(world.client.admin.deleteTopic('deleted'));
    expect(await world.settle(waiting, 1_000)).toMatchObject([{ errorCode: code('UNKNOWN_TOPIC_OR_PARTITION') }]);
  });

  test('has no reader left once the client has forgotten it or is gone', async () => {
    const { next, leader, state } = await atTheEnd('left');
    const other = await KafkaCaller.connect(world, leader);
    await openSession(other, 'left', [1]);
    expect(state.readers).toBe(2);
    await world.settle(next({ moved: [[1, 0]], forgottenTopicsData: [{ topic: 'left', partitions: [0] }] }));
    other.session.close();
    expect(state.readers).toBe(0);
  });

  test('sends the client away in every request while its broker is cut off', async () => {
    const { next, leader } = await atTheEnd('cut-off');
    const heal = world.cluster.network.isolate(hostOf(leader));
    await world.cluster.time.run(10_000);
    for (const _ of [1, 2]) expect(await world.settle(next())).toMatchObject([{ errorCode: code('NOT_LEADER_OR_FOLLOWER') }]);
    heal();
  });

  test.each(['between requests', 'during a wait'])('reports a right that is revoked %s', async (when) => {
    await using guarded = await GuardedCluster.open();
    await guarded.topic('orders');
    await guarded.grant('read topic orders');
    const next = await openSession(guarded.kafka, 'orders', [0]);
    const waiting = when === 'during a wait' ? next({ maxWaitMs: HOUR_MS }) : undefined;
    await guarded.grant();
    const answer = await guarded.cluster.time.settle(waiting ?? next(), 1_000);
    expect(answer).toMatchObject([{ errorCode: code('TOPIC_AUTHORIZATION_FAILED') }]);
  });
});
