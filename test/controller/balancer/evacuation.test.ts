import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { removalRecords } from '../../../src/controller/balancer/move-records.ts';
import { REPAIRS_AT_A_TIME } from '../../../src/controller/balancer/review.ts';
import { brokerStateRecords } from '../../../src/controller/broker-state.ts';
import { reassignRecords, reportRecords, wantedReplicas } from '../../../src/controller/reassignment.ts';
import { isHealthy } from '../../../src/controller/replica-health.ts';
import { type BrokerState, namedReplicas, type PartitionImage } from '../../../src/metadata/image.ts';
import { brokerRecord, replica } from '../../metadata/arbitrary.ts';
import { refusalOf } from '../../refusal.ts';
import { Quorum, targetsIn, topic, topicId } from '../quorum.ts';
import { repairs } from './review.ts';

const id = (brokerId: number) => brokerId as BrokerId;

/** A quorum whose brokers start, stop and leave. */
class Fleet extends Quorum {
  readonly gone = new Set<number>();

  change(brokerId: number, state: BrokerState, { force = false }: { force?: boolean } = {}) {
    return this.apply(brokerStateRecords(this.image, { brokerId: id(brokerId), state, force }));
  }

  fence(...brokers: number[]): void {
    this.apply(brokers.map((brokerId) => ({ type: 'fenceBroker', brokerId: id(brokerId) })));
  }

  unfence(...brokers: number[]): void {
    this.apply(brokers.map((brokerId) => ({ type: 'unfenceBroker', brokerId: id(brokerId) })));
  }

  evacuate() {
    const { records, stuck } = repairs(this.image, (brokerId) => this.gone.has(brokerId));
    this.apply(records);
    return { moved: targetsIn(records).length, stuck };
  }

  remove(): number[] {
    const records = removalRecords(this.image);
    this.apply(records);
    return records.flatMap((record) => (record.type === 'removeBroker' ? [record.brokerId] : []));
  }

  get partitions(): readonly PartitionImage[] {
    return this.image.topics.get(topicId)!.partitions;
  }

  /** Elects a live voter, which reports that the target is reached. Returns false if that is impossible, for example without a majority. */
  reach(partition: number): boolean {
    const { replicas, target, leaderEpoch, targetEpoch, configuration } = this.partitions[partition]!;
    const live = replicas.filter((replica) => isHealthy(this.image, this.partitions[partition]!, replica));
    if (target === undefined || live.length <= replicas.length / 2) return false;
    if (target.replicas.some(({ brokerId }) => this.image.brokers.get(brokerId)?.fenced !== false)) return false;
    const leader = live[0]!.brokerId;
    this.apply([{ type: 'partitionLeader', topicId, partition, leader, leaderEpoch: leaderEpoch + 1 }]);
    const voters = target.replicas;
    const report = { topicId, partition, leaderEpoch: leaderEpoch + 1, index: configuration.index + 1, targetEpoch, voters };
    this.apply(reportRecords(this.image, { brokerId: leader, incarnation: 1, committed: [report], failed: [] }));
    // The next leader is one of the new voters.
    this.apply([{ type: 'partitionLeader', topicId, partition, leader: voters[0]!.brokerId, leaderEpoch: leaderEpoch + 2 }]);
    return true;
  }
}

const brokersOf = (partition: PartitionImage) => wantedReplicas(partition).map(({ brokerId }) => brokerId);

describe('draining', () => {
  test('keeps the existing replicas and accepts no new ones', () => {
    const fleet = new Fleet();
    fleet.change(1, 'draining');
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 0 });
    expect(fleet.change(1, 'draining')).toEqual([]);
    fleet.change(5, 'draining');
    expect(refusalOf(() => fleet.move(1, 2, 5))).toMatch(/^INVALID_REPLICA_ASSIGNMENT.*broker 5, which is draining.*undrain 5/);
    expect(refusalOf(() => fleet.move(2, 4, 1))).toBe('none');
  });

  test('is refused, with advice, if a partition would lose its majority or its leader', () => {
    const fleet = new Fleet([
      [0, 1, 2],
      [0, 1],
    ]);
    expect(refusalOf(() => fleet.change(1, 'draining'))).toMatch(/^INELIGIBLE_REPLICA: .*topic-1-1 would have no majority.*three replicas/);
    expect(refusalOf(() => fleet.change(3, 'draining'))).toBe('none');
    const three = new Fleet();
    three.fence(2);
    expect(refusalOf(() => three.change(1, 'draining'))).toMatch(/topic-1-0 .*start broker 2 \(it is down\)/);
    expect(refusalOf(() => three.change(4, 'draining'))).toBe('none');
    three.unfence(2);
    three.change(2, 'draining');
    expect(refusalOf(() => three.change(1, 'draining'))).toMatch(/undrain broker 2/);
    expect(three.change(1, 'draining', { force: true })).toHaveLength(1);
    expect(three.change(1, 'active')).toHaveLength(1);
  });

  test('names only a few of many blocking partitions', () => {
    const fleet = new Fleet(Array.from({ length: 9 }, () => [0]));
    expect(refusalOf(() => fleet.change(1, 'draining'))).toMatch(/topic-1-4 and 4 more partitions would/);
  });

  test('is allowed for an offline broker and refused for an unknown one', () => {
    const fleet = new Fleet([[0, 1]]);
    fleet.fence(1);
    expect(fleet.change(1, 'draining')).toHaveLength(1);
    expect(refusalOf(() => fleet.change(9, 'draining'))).toMatch(/^BROKER_ID_NOT_REGISTERED.*1, 2, 3, 4, 5/);
  });
});

test('a controller-only process gets no new replicas, and its existing replicas move away', () => {
  const fleet = new Fleet();
  fleet.apply([{ type: 'processRoles', brokerId: id(3), roles: { broker: false, controller: true } }]);
  expect(fleet.evacuate()).toEqual({ moved: 1, stuck: 0 });
  expect(fleet.reach(0)).toBe(true);
  expect(fleet.partitions[0]!.replicas.map(({ brokerId }) => brokerId)).not.toContain(3);
  expect(refusalOf(() => fleet.move(3, 1, 2))).toMatch(/^INVALID_REPLICA_ASSIGNMENT.*only a controller/);
  expect(fleet.remove()).toEqual([]);
});

describe('decommissioning', () => {
  test('moves every replica away and then removes the broker permanently', () => {
    const fleet = new Fleet([[0, 1, 2], [0], [1, 2]]);
    fleet.change(1, 'decommissioning');
    expect(fleet.remove()).toEqual([]);
    expect(fleet.evacuate()).toEqual({ moved: 2, stuck: 0 });
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 0 });
    expect(fleet.partitions.map(brokersOf)).toEqual([[5, 2, 3], [4], [2, 3]]);
    fleet.reach(0);
    expect(fleet.remove()).toEqual([]);
    fleet.reach(1);
    const { directoryId } = fleet.image.brokers.get(id(1))!;
    fleet.apply([{ type: 'brokerConfig', brokerId: id(1), key: 'num.io.threads', value: '3' }]);
    expect(fleet.remove()).toEqual([1]);
    expect(fleet.image.removedDirectories.has(directoryId)).toBe(true);
    expect(fleet.image.brokerConfigs.size).toBe(0);
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 0 });
  });

  test('waits while the metadata still names the broker as a leader', () => {
    const fleet = new Fleet([[1]]);
    fleet.lead(1, 7);
    fleet.change(1, 'decommissioning');
    expect(fleet.remove()).toEqual([]);
    fleet.lead(2, 8);
    expect(fleet.remove()).toEqual([1]);
  });

  test('is refused if too few brokers remain, if replicas cannot move, or if the broker is a controller', () => {
    const fleet = new Fleet();
    fleet.change(4, 'draining');
    fleet.fence(5);
    const reason = refusalOf(() => fleet.change(1, 'decommissioning'));
    expect(reason).toMatch(/^INELIGIBLE_REPLICA: Only 2 other brokers are live and take replicas, too few for topic-1 \(3 replicas\)/);
    expect(fleet.change(1, 'decommissioning', { force: true })).toHaveLength(1);
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 1 });
    fleet.unfence(5);
    expect(fleet.evacuate()).toEqual({ moved: 1, stuck: 0 });

    const halved = new Fleet();
    halved.fence(2, 3);
    halved.apply([brokerRecord(6)]);
    expect(refusalOf(() => halved.change(1, 'decommissioning'))).toMatch(/Cannot move topic-1-0: most of the replicas/);
    halved.apply([{ type: 'setControllers', replicas: [replica(1, 1)] }]);
    expect(refusalOf(() => halved.change(1, 'decommissioning', { force: true }))).toMatch(/^INVALID_REQUEST.*flotilla controller remove 1/);
  });

  test('limits concurrent moves of replicated partitions too', () => {
    const fleet = new Fleet(Array.from({ length: REPAIRS_AT_A_TIME + 5 }, () => [0, 1, 2]));
    fleet.change(1, 'decommissioning');
    expect([fleet.evacuate().moved, fleet.evacuate().moved]).toEqual([REPAIRS_AT_A_TIME, 0]);
  });

  test('starts no more moves once it is cancelled, but lets running moves finish', () => {
    const fleet = new Fleet(Array.from({ length: REPAIRS_AT_A_TIME + 5 }, () => [0]));
    fleet.change(1, 'decommissioning');
    expect(fleet.evacuate().moved).toBe(REPAIRS_AT_A_TIME);
    expect(fleet.evacuate().moved).toBe(0);
    fleet.reach(0);
    expect(fleet.evacuate().moved).toBe(1);
    fleet.change(1, 'active');
    fleet.reach(1);
    expect([fleet.evacuate().moved, fleet.remove()]).toEqual([0, []]);
  });

  test('starts further moves while earlier moves wait for a dead broker', () => {
    const fleet = new Fleet(Array.from({ length: REPAIRS_AT_A_TIME + 5 }, () => [0]));
    fleet.fence(2, 3, 5);
    fleet.change(1, 'decommissioning');
    expect(fleet.evacuate().moved).toBe(REPAIRS_AT_A_TIME);
    fleet.fence(4);
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 5 });
    fleet.unfence(5);
    expect(fleet.evacuate()).toEqual({ moved: 5, stuck: 0 });
  });

  test('starts further moves while replicated partitions wait for a dead broker', () => {
    const fleet = new Fleet(Array.from({ length: REPAIRS_AT_A_TIME + 5 }, () => [0, 1, 2]));
    fleet.fence(5);
    fleet.change(1, 'decommissioning');
    expect(fleet.evacuate().moved).toBe(REPAIRS_AT_A_TIME);
    fleet.fence(4);
    fleet.unfence(5);
    expect(fleet.evacuate()).toEqual({ moved: 5, stuck: 0 });
  });

  test('prefers other racks, spreads replicas evenly, and first moves the partitions with the fewest replicas', () => {
    const fleet = new Fleet(Array.from({ length: REPAIRS_AT_A_TIME + 2 }, (_, at) => (at === REPAIRS_AT_A_TIME + 1 ? [0, 1, 2] : [0, 1])));
    fleet.apply([brokerRecord(4, 1, 'rack-b'), brokerRecord(5, 1, 'rack-a'), brokerRecord(6, 1, 'rack-c')]);
    fleet.change(1, 'decommissioning');
    fleet.evacuate();
    const taken = fleet.partitions.flatMap((partition) => (partition.target === undefined ? [] : brokersOf(partition)[0]!));
    // Broker 4 shares the rack of broker 2. Broker 3 has no replica of these partitions, but has one more replica than the others.
    expect(new Set(taken)).toEqual(new Set([3, 5, 6]));
    expect(fleet.partitions.at(-1)!.target).toBeUndefined();
    const counts = [3, 5, 6].map((broker) => taken.filter((each) => each === broker).length);
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(2);
  });

  test('does not recreate a lost replica on the leaving broker', () => {
    const fleet = new Fleet();
    fleet.change(1, 'decommissioning');
    fleet.wipe(1);
    expect(fleet.evacuate().moved).toBe(1);
    expect(brokersOf(fleet.partition)).toEqual([4, 2, 3]);
  });

  test('picks another broker if both the old and the new replica are lost', () => {
    const fleet = new Fleet();
    fleet.change(1, 'decommissioning');
    fleet.evacuate();
    expect(brokersOf(fleet.partition)).toEqual([4, 2, 3]);
    fleet.fence(1, 4);
    expect(fleet.evacuate().moved).toBe(0);
    fleet.gone.add(4);
    expect(fleet.evacuate().moved).toBe(1);
    expect(brokersOf(fleet.partition)).toEqual([5, 2, 3]);
    // A replica that the first target may have added stays listed until a leader knows the second target.
    expect(namedReplicas(fleet.partition).map(({ brokerId }) => brokerId)).toContain(4);
  });
});

describe('a broker that is offline for too long', () => {
  test('is replaced only if another broker is free', () => {
    const fleet = new Fleet();
    fleet.fence(3, 5);
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 0 });
    fleet.gone.add(3);
    expect(fleet.evacuate()).toEqual({ moved: 1, stuck: 0 });
    expect(brokersOf(fleet.partition)).toEqual([1, 2, 4]);
    // The broker returns during the move. The move still finishes, and its replica is no longer listed.
    fleet.unfence(3);
    fleet.gone.clear();
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 0 });
    fleet.reach(0);
    expect(namedReplicas(fleet.partition).map(({ brokerId }) => brokerId)).toEqual([1, 2, 4]);
    expect(fleet.image.brokers.has(id(3))).toBe(true);

    const three = new Fleet();
    three.fence(3, 4, 5);
    three.gone.add(3);
    expect(three.evacuate()).toEqual({ moved: 0, stuck: 1 });
    three.unfence(4);
    expect(three.evacuate()).toEqual({ moved: 1, stuck: 0 });
  });

  test('is not replaced without a live majority, or while it is draining', () => {
    const fleet = new Fleet();
    fleet.fence(2, 3);
    fleet.gone.add(2).add(3);
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 1 });
    fleet.unfence(2);
    fleet.gone.delete(2);
    fleet.change(3, 'draining', { force: true });
    expect(fleet.evacuate()).toEqual({ moved: 0, stuck: 0 });
    fleet.change(3, 'active');
    expect(fleet.evacuate()).toEqual({ moved: 1, stuck: 0 });
  });

  test('has its replicas of internal topics replaced first', () => {
    const fleet = new Fleet(Array.from({ length: REPAIRS_AT_A_TIME }, () => [0, 1, 2]));
    const { partitions: _, ...record } = fleet.image.topics.get(topicId)!;
    const disks = [1, 2, 3].map((brokerId) => ({
      brokerId: id(brokerId),
      directoryId: fleet.image.brokers.get(id(brokerId))!.directoryId,
    }));
    const internal = 'e'.repeat(32) as typeof topicId;
    const firstReplicaId = fleet.image.nextReplicaId;
    fleet.apply([
      {
        ...record,
        type: 'createTopic',
        topicId: internal,
        name: '__consumer_offsets',
        firstReplicaId,
        disks,
        partitions: [
          [0, 1, 2],
          [0, 1, 2],
        ],
      },
    ]);
    fleet.fence(3);
    fleet.gone.add(3);
    expect(fleet.evacuate().moved).toBe(REPAIRS_AT_A_TIME);
    expect(fleet.image.topics.get(internal)!.partitions.every(({ target }) => target !== undefined)).toBe(true);
  });
});

test('any sequence of events keeps one replica per broker, moves only with a majority, and lets evacuation finish', async () => {
  const step = fc.record({
    what: fc.constantFrom(
      'fence',
      'unfence',
      'gone',
      'back',
      'decommission',
      'drain',
      'undrain',
      'evacuate',
      'reach',
      'cancel',
      'remove',
      'wipe',
    ),
    at: fc.nat(1000),
  });
  const shape = fc.array(fc.constantFrom([0], [0, 1], [0, 1, 2], [2, 0, 1], [1, 2]), { minLength: 1, maxLength: 40 });
  await fc.assert(
    fc.property(shape, fc.array(step, { maxLength: 60 }), (partitions, steps) => {
      const fleet = new Fleet(partitions);
      fleet.apply([brokerRecord(6, 1, 'rack-b')]);
      for (const { what, at } of steps) {
        const brokers = [...fleet.image.brokers.keys()];
        const broker = brokers[at % brokers.length]!;
        const partition = at % fleet.partitions.length;
        const before = fleet.partitions;
        if (what === 'fence') fleet.fence(broker);
        else if (what === 'unfence') fleet.unfence(broker);
        else if (what === 'gone') fleet.gone.add(broker);
        else if (what === 'back') fleet.gone.delete(broker);
        else if (what === 'wipe') fleet.wipe(broker);
        else if (what === 'reach') fleet.reach(partition);
        else if (what === 'remove')
          for (const removed of fleet.remove())
            expect(fleet.partitions.flatMap(namedReplicas).some((replica) => replica.brokerId === removed)).toBe(false);
        else if (what === 'cancel') refusalOf(() => fleet.apply(reassignRecords(fleet.image, [{ topic, partition, brokers: undefined }])));
        else if (what !== 'evacuate') {
          const state = ({ decommission: 'decommissioning', drain: 'draining', undrain: 'active' } as const)[what];
          refusalOf(() => fleet.change(broker, state, { force: at % 3 === 0 }));
        } else {
          const { image } = fleet;
          fleet.evacuate();
          fleet.partitions.forEach((now, number) => {
            const was = before[number]!;
            if (now.target === was.target) return;
            expect(was.replicas.filter((replica) => isHealthy(image, was, replica)).length).toBeGreaterThan(was.replicas.length / 2);
            for (const { brokerId, replicaId } of now.target!.replicas) {
              if (wantedReplicas(was).some((replica) => replica.replicaId === replicaId)) continue;
              // A drained broker gets no further replicas, but it rebuilds those that it has lost.
              const isRebuilt = brokersOf(was).includes(brokerId);
              expect(image.brokers.get(brokerId)).toMatchObject({ fenced: false, ...(!isRebuilt && { state: 'active' }) });
            }
          });
        }
        for (const now of fleet.partitions) {
          const on = brokersOf(now);
          expect(new Set(on).size).toBe(on.length);
        }
      }
      // The cluster is healthy again. Leaving brokers are removed within the number of rounds that the limit on moves requires.
      fleet.gone.clear();
      fleet.apply(Array.from({ length: 3 }, (_, at) => brokerRecord(7 + at)));
      for (const { brokerId, state } of fleet.image.brokers.values()) {
        fleet.unfence(brokerId);
        if (state === 'draining') fleet.change(brokerId, 'active');
      }
      for (let round = 0; round < 10; round++) {
        fleet.evacuate();
        for (const { partition } of fleet.partitions) fleet.reach(partition);
        for (const { partition, leader, leaderEpoch } of fleet.partitions)
          if (leader !== undefined && !brokersOf(fleet.partitions[partition]!).includes(leader))
            fleet.apply([
              {
                type: 'partitionLeader',
                topicId,
                partition,
                leader: brokersOf(fleet.partitions[partition]!)[0]!,
                leaderEpoch: leaderEpoch + 1,
              },
            ]);
        fleet.remove();
      }
      // A partition with a wiped majority can no longer move. An operator must recover it.
      const alive = fleet.partitions.filter(
        (each) => each.replicas.filter((replica) => isHealthy(fleet.image, each, replica)).length > each.replicas.length / 2,
      );
      for (const each of alive)
        for (const brokerId of namedReplicas(each)) expect(fleet.image.brokers.get(brokerId.brokerId)?.state).toBe('active');
    }),
    { numRuns: 200 },
  );
});
