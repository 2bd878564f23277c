/** The rules for leader racks, on random clusters. test/broker/leader-racks.sim.test.ts runs them on brokers. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runToEnd } from '../../src/base/effort.ts';
import { silentLogger } from '../../src/base/environment.ts';
import type { BrokerId } from '../../src/base/ids.ts';
import { betterLeader, electedLeader, LEADER_RACKS, rackRank } from '../../src/base/leader-racks.ts';
import { LeaderBalancer } from '../../src/controller/leader-return.ts';
import { LeaderSpread } from '../../src/controller/leader-spread.ts';
import { addReplicas, placeReplicas } from '../../src/controller/planner/new-replicas.ts';
import { planBalance } from '../../src/controller/planner/plans.ts';
import type { PlannerPartition } from '../../src/controller/planner/types.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { brokerRecord } from '../metadata/arbitrary.ts';
import { Quorum, topicId } from './quorum.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e'];

const clusters = fc
  .record({
    sizes: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 3, maxLength: 5 }),
    named: fc.shuffledSubarray(NAMES.slice(0, 3), { minLength: 1 }),
    partitions: fc.integer({ min: 1, max: 30 }),
    replicas: fc.integer({ min: 1, max: 3 }),
    seed: fc.nat(),
  })
  .map(({ sizes, ...rest }) => {
    const racks = sizes.flatMap((size, at) => Array<string>(size).fill(NAMES[at]!));
    const brokers = racks.map((rack, at) => ({ brokerId: (at + 1) as BrokerId, rack, replicas: 0, leaders: 0, eligible: true }));
    return { ...rest, brokers, rackOf: (brokerId: number | undefined) => racks[(brokerId ?? 0) - 1] };
  });

type Cluster = typeof clusters extends fc.Arbitrary<infer T> ? T : never;

function expectObeyed({ named, replicas, brokers, rackOf }: Cluster, placed: readonly (readonly BrokerId[])[]): void {
  for (const partition of placed) {
    expect(rackOf(partition[0])).toBe(named[0]);
    expect(partition.map(rackOf)).toEqual(expect.arrayContaining(named.slice(0, replicas)));
    expect(new Set(partition.map(rackOf)).size).toBe(replicas);
  }
  const led = brokers.filter(({ rack }) => rack === named[0]).map(({ brokerId }) => placed.filter(([first]) => first === brokerId).length);
  expect(Math.max(...led) - Math.min(...led)).toBeLessThanOrEqual(1);
}

describe('with leader racks', () => {
  it('new partitions have replicas in them, and leaders spread evenly over the first', async () => {
    await fc.assert(
      fc.property(clusters, (cluster) => {
        const { brokers, partitions, replicas, seed, named } = cluster;
        expectObeyed(cluster, placeReplicas(brokers, partitions, replicas, seed, named));
      }),
    );
  });

  it('an added replica goes to the best one that has none', async () => {
    await fc.assert(
      fc.property(clusters, ({ brokers, partitions, seed, named, rackOf }) => {
        const held = placeReplicas(brokers, partitions, 1, seed);
        const added = addReplicas(
          brokers,
          held.map((ids) => ({ brokers: ids, bytes: 0 })),
          2,
          { seed, isEligible: () => true, leaderRacks: named },
        );
        for (const [at, [brokerId]] of added.entries()) {
          const missing = named.find((rack) => rack !== rackOf(held[at]?.[0]));
          if (missing !== undefined) expect(rackOf(brokerId)).toBe(missing);
        }
      }),
    );
  });

  it('a balance repairs any placement, and the next one moves nothing', async () => {
    await fc.assert(
      fc.property(clusters, (cluster) => {
        const { brokers, partitions, replicas, seed, named } = cluster;
        const before = placeReplicas(brokers, partitions, replicas, seed).map(
          (ids, partition): PlannerPartition => ({ topic: 'orders', partition, replicas: ids, bytes: 0, leaderRacks: named }),
        );
        const targets = new Map(planBalance(brokers, before).moves.map(({ partition, target }) => [partition, target]));
        const after = before.map((each) => ({ ...each, replicas: targets.get(each.partition) ?? each.replicas }));
        expectObeyed(
          cluster,
          after.map((each) => each.replicas),
        );
        expect(planBalance(brokers, after).moves).toEqual([]);
      }),
    );
  });

  it('one transfer reaches the best rack that can lead, and no second one follows', async () => {
    const replica = fc.record({ rack: fc.constantFrom(...NAMES), isAble: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(replica, { minLength: 1, maxLength: 5 }), fc.nat(), fc.nat(), (all, led, partition) => {
        const rankOf = (id: number) => rackRank(['a', 'b'], all[id]?.rack);
        const ranked = { partition, replicas: [...all.keys()], leader: led % all.length, rankOf, canLead: (id: number) => all[id]!.isAble };
        const leader = betterLeader(ranked) ?? ranked.leader;
        expect(rankOf(leader)).toBe(Math.min(...[ranked.leader, ...ranked.replicas.filter(ranked.canLead)].map(rankOf)));
        expect(leader === ranked.leader || ranked.canLead(leader)).toBe(true);
        expect(betterLeader({ ...ranked, leader })).toBeUndefined();
        expect(rankOf(electedLeader(ranked)!)).toBeLessThanOrEqual(rankOf(leader));
      }),
    );
  });
});

describe('the controller', () => {
  const brokers = [1, 2, 3] as BrokerId[];

  /** Brokers 1 to 3 are in `racks`, and the topic prefers a, then b. */
  function quorumOf(racks: string, partitions: readonly (readonly number[])[], leaderOf: (partition: number) => number): Quorum {
    const quorum = new Quorum(partitions);
    quorum.apply([
      ...brokers.map((id) => ({ ...brokerRecord(id), rack: racks[id - 1] }) as MetadataRecord),
      { type: 'topicConfig', topicId, key: LEADER_RACKS, value: 'a,b' },
      ...partitions.map(
        (_, partition) => ({ type: 'partitionLeader', topicId, partition, leader: leaderOf(partition), leaderEpoch: 1 }) as MetadataRecord,
      ),
    ]);
    return quorum;
  }

  it.each([
    ['nothing', 1],
    ['lagging', 2],
    ['late', 2],
    ['just started', 2],
  ])("with the first rack's replica %s, asks for a transfer to broker %i", (trouble, expected) => {
    const quorum = quorumOf('abc', [[0, 1, 2]], () => 3);
    if (trouble === 'lagging')
      quorum.apply([{ type: 'laggingReplicas', topicId, lists: [{ partition: 0, brokers: brokers.slice(0, 1) }] }]);
    const asked: number[] = [];
    const balancer = new LeaderBalancer(
      async (_topic, _partition, to) => void asked.push(to),
      silentLogger,
      (broker) => trouble !== 'late' || broker !== 1,
    );
    for (const nowMs of [0, 5_000]) balancer.pass(quorum.image, nowMs, new Set(brokers.slice(trouble === 'just started' ? 1 : 0)));
    expect(asked).toEqual([expected]);
  });

  it.each([
    [1e3, []],
    [1e7, [1, 2]],
  ])('with %i bytes a second on each partition of one broker, gives leaderships to %j, and none to another rack', (weight, expected) => {
    const orders = Array.from({ length: 8 }, (_, partition) => (partition < 4 ? [0, 1, 2] : [1, 0, 2]));
    const { image } = quorumOf('aac', orders, (partition) => (partition < 4 ? 1 : 2));
    const spread = new LeaderSpread(() => 1);
    for (const brokerId of image.brokers.keys())
      spread.recordLoad(brokerId, { weight: brokerId === 1 ? 4 * weight : 0, partitions: 4, heaviest: [] });
    const moves = [1, 2, 3].flatMap((nowMs) => runToEnd(spread.check(image, nowMs, new Set(brokers))));
    expect([...new Set(moves.map(({ target }) => target[0]))].sort()).toEqual(expected);
  });
});
