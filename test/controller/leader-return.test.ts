import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import type { BrokerId } from '../../src/base/ids.ts';
import {
  CALM_MS,
  LeaderBalancer,
  RETRY_MS,
  SETTLED_MS,
  settledBrokers,
  TRANSFER_DEADLINE_MS,
  TRANSFERS_PER_PASS,
} from '../../src/controller/leader-return.ts';
import { settled } from '../rsm/fakes.ts';
import { Quorum, topicId } from './quorum.ts';

const all = new Set([1, 2, 3, 4, 5] as BrokerId[]);

/** Creates partitions that broker 2 leads and whose preferred leader is broker 1. The test decides when transfers finish. */
function start(partitions: number) {
  const quorum = new Quorum(Array.from({ length: partitions }, () => [0, 1, 2]));
  const lead = (partition: number, leader: number, leaderEpoch: number) =>
    quorum.apply([{ type: 'partitionLeader', topicId, partition, leader: leader as BrokerId, leaderEpoch }]);
  for (let partition = 0; partition < partitions; partition++) lead(partition, 2, 1);
  const late = new Set<number>();
  const asked: number[] = [];
  const open: { end: () => void; fail: () => void }[] = [];
  const balancer = new LeaderBalancer(
    (topic, partition, to, deadlineMs) => {
      expect([topic, to, deadlineMs]).toEqual([topicId, 1, TRANSFER_DEADLINE_MS]);
      asked.push(partition);
      return new Promise((resolve, reject) => open.push({ end: resolve, fail: () => reject(new Error('no')) }));
    },
    silentLogger,
    (broker) => !late.has(broker),
  );
  const pass = (nowMs: number, settledOnes: ReadonlySet<BrokerId> = all) => {
    balancer.pass(quorum.image, nowMs, settledOnes);
    return asked.splice(0);
  };
  const proceed = (nowMs: number) => {
    balancer.proceed(quorum.image, nowMs, all);
    return asked.splice(0);
  };
  return { quorum, lead, pass, proceed, open, late };
}

describe('leadership transfers to the preferred leader', () => {
  test('run a few hundred at a time, and more start as those succeed or fail', async () => {
    const { pass, open } = start(2 * TRANSFERS_PER_PASS + 5);
    expect(pass(0)).toHaveLength(TRANSFERS_PER_PASS);
    expect(pass(1)).toEqual([]);
    open.forEach(({ end, fail }, at) => void (at % 2 === 0 ? end() : fail()));
    await settled();
    expect(pass(2)).toEqual(Array.from({ length: TRANSFERS_PER_PASS }, (_, at) => TRANSFERS_PER_PASS + at));
    for (const { fail } of open) fail();
    await settled();
    expect(pass(3)).toHaveLength(5);
  });

  test('go on between passes, with the partitions that still need it, until their receiver is late', async () => {
    const { pass, proceed, open, lead, late } = start(3 * TRANSFERS_PER_PASS);
    const finish = () => {
      for (const { end } of open.splice(0)) end();
      return settled();
    };
    pass(0);
    expect(proceed(1)).toEqual([]);
    await finish();
    lead(TRANSFERS_PER_PASS, 1, 2);
    expect(proceed(2)).toEqual(Array.from({ length: TRANSFERS_PER_PASS }, (_, at) => TRANSFERS_PER_PASS + 1 + at));
    await finish();
    late.add(1);
    expect(proceed(3)).toEqual([]);
    late.clear();
    expect([pass(2 + CALM_MS).length, pass(3 + CALM_MS).length]).toEqual([0, TRANSFERS_PER_PASS - 1]);
  });

  test('are tried for every partition, even if the first transfers keep failing', async () => {
    const count = 13 * TRANSFERS_PER_PASS;
    const { pass, open } = start(count);
    const asked = new Set<number>();
    for (let nowMs = 0; nowMs <= 2 * RETRY_MS; nowMs += 5_000) {
      for (const partition of pass(nowMs)) asked.add(partition);
      for (const { fail } of open.splice(0)) fail();
      await settled();
    }
    expect(asked.size).toBe(count);
  });

  test('are retried after a minute if the leader has not changed', async () => {
    const { pass, lead, open } = start(2);
    expect(pass(0)).toEqual([0, 1]);
    for (const { end } of open) end();
    await settled();
    lead(0, 1, 2);
    expect(pass(RETRY_MS - 1)).toEqual([]);
    expect(pass(RETRY_MS)).toEqual([1]);
    expect(pass(RETRY_MS + 1)).toEqual([]);
  });

  test.each<[string, (world: ReturnType<typeof start>) => void]>([
    ['whose replicas are moving', ({ quorum }) => void quorum.move(1, 2, 4)],
    ['whose preferred leader lost its disk', ({ quorum }) => quorum.wipe(1)],
    ['whose preferred leader gave up its replica', ({ quorum }) => quorum.fail(1)],
    ['that already has its preferred leader', ({ lead }) => void lead(0, 1, 2)],
  ])('skip a partition %s', (_what, change) => {
    const world = start(1);
    change(world);
    expect(world.pass(0)).toEqual([]);
  });

  test('skip a partition without a leader, and a broker that has not settled', () => {
    expect(start(1).pass(0, new Set([2, 3] as BrokerId[]))).toEqual([]);
    const { image } = new Quorum();
    const asked: number[] = [];
    new LeaderBalancer(
      async (_topic, partition) => void asked.push(partition),
      silentLogger,
      () => true,
    ).pass(image, 0, all);
    expect(asked).toEqual([]);
  });
});

test('a broker is settled if it has been live for a while and is allowed to lead', () => {
  const quorum = new Quorum();
  quorum.apply([
    { type: 'fenceBroker', brokerId: 2 as BrokerId },
    { type: 'brokerState', brokerId: 3 as BrokerId, state: 'draining' },
  ]);
  const liveFor = (brokerId: BrokerId) => (brokerId === 4 ? SETTLED_MS - 1 : SETTLED_MS);
  expect([...settledBrokers(quorum.image, liveFor)]).toEqual([1, 5]);
});
