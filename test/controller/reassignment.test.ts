import { describe, expect, test } from 'vitest';
import type { BrokerId, ReplicaId, TopicId } from '../../src/base/ids.ts';
import { MAX_REBUILDS } from '../../src/controller/planner/restore.ts';
import { MAX_REASSIGNMENTS, reassignRecords, reportRecords } from '../../src/controller/reassignment.ts';
import type { CommittedConfiguration } from '../../src/controller/types.ts';
import { namedReplicas } from '../../src/metadata/image.ts';
import { brokerRecord, uuid } from '../metadata/arbitrary.ts';
import { Quorum, refusalOf, targetsIn, topic, topicId } from './quorum.ts';

describe('a reassignment', () => {
  test('keeps the ids of remaining replicas, and gives new replicas unused ids', () => {
    const quorum = new Quorum();
    const { nextReplicaId } = quorum.image;
    quorum.move(4, 2, 5);
    expect(quorum.target).toEqual([
      [nextReplicaId, 4],
      [5, 2],
      [nextReplicaId + 1, 5],
    ]);
    expect([quorum.leaving, quorum.image.nextReplicaId]).toEqual([[], nextReplicaId + 2]);
    expect(quorum.partition.replicas.map(({ brokerId }) => brokerId)).toEqual([1, 2, 3]);
  });

  test('of several partitions is all or nothing', () => {
    const quorum = new Quorum([[0], [1]]);
    const change = (partition: number, ...brokers: number[]) => ({ topic, partition, brokers: brokers as BrokerId[] });
    expect(() => reassignRecords(quorum.image, [change(0, 4), change(1, 9)])).toThrow(/broker 9/);
    quorum.apply(reassignRecords(quorum.image, [change(0, 4, 5), change(1, 4, 5)]));
    const ids = quorum.image.topics.get(topicId)!.partitions.flatMap(({ target }) => target!.replicas.map(({ replicaId }) => replicaId));
    expect(new Set(ids).size).toBe(4);
  });

  test.each([
    ['needs at least one broker', []],
    ['cannot be on broker 2 twice', [2, 1, 2]],
    ['can be on at most 255 brokers, not 256', Array.from({ length: 256 }, (_, at) => at + 1)],
    ['cannot be on broker 9, which is not registered. The brokers are 1, 2, 3, 4, 5', [1, 9]],
    ['cannot move to broker 4, which is draining. Choose another broker, or run flotilla broker undrain 4', [1, 4]],
    ['cannot move to 5, which is only a controller. Choose a broker', [1, 5]],
    ['cannot move to broker 6, which is down. Start it first', [1, 6]],
  ])('is refused with the reason that the partition %s', (message, brokers) => {
    const quorum = new Quorum();
    const roles = { broker: false, controller: true };
    quorum.apply([
      { type: 'brokerState', brokerId: 4 as BrokerId, state: 'draining' },
      { type: 'processRoles', brokerId: 5 as BrokerId, roles },
    ]);
    const known = brokers.includes(6) && brokers.length === 2;
    if (known) quorum.apply([brokerRecord(6), { type: 'fenceBroker', brokerId: 6 as BrokerId }]);
    expect(refusalOf(() => quorum.move(...brokers))).toBe(`INVALID_REPLICA_ASSIGNMENT: topic-1-0 ${message}.`);
  });

  test('to the same brokers in another order changes the preferred leader and copies nothing', () => {
    const quorum = new Quorum();
    quorum.move(3, 1, 2);
    expect(quorum.target).toEqual([
      [6, 3],
      [4, 1],
      [5, 2],
    ]);
  });

  test('to the current brokers replaces lost replicas', () => {
    const quorum = new Quorum();
    quorum.fail(2);
    quorum.move(1, 2, 3);
    expect(quorum.target?.map(([, brokerId]) => brokerId)).toEqual([1, 2, 3]);
    expect(quorum.target?.[1]).toEqual([7, 2]);
  });

  test('can keep a replica on a draining broker and on a controller-only process', () => {
    const quorum = new Quorum();
    quorum.apply([
      { type: 'brokerState', brokerId: 2 as BrokerId, state: 'draining' },
      { type: 'processRoles', brokerId: 3 as BrokerId, roles: { broker: false, controller: true } },
    ]);
    quorum.move(2, 3);
    expect(quorum.target).toEqual([
      [5, 2],
      [6, 3],
    ]);
  });

  test('is refused for an unknown partition and for an offline broker', () => {
    const quorum = new Quorum();
    const refused = (name: string, partition: number, code: string, image = quorum.image) =>
      expect(() => reassignRecords(image, [{ topic: name, partition, brokers: [1 as BrokerId] }])).toThrow(
        expect.objectContaining({ code }),
      );
    refused('nowhere', 0, 'UNKNOWN_TOPIC_OR_PARTITION');
    refused(topic, 1, 'UNKNOWN_TOPIC_OR_PARTITION');
    const same = { topic, partition: 0, brokers: [1 as BrokerId] };
    expect(refusalOf(() => reassignRecords(quorum.image, [same, same]))).toBe('INVALID_REQUEST: topic-1-0 is named twice.');
    const many = Array.from({ length: MAX_REASSIGNMENTS + 1 }, () => same);
    expect(refusalOf(() => reassignRecords(quorum.image, many))).toBe(
      'INVALID_REQUEST: The request has 1001 partitions, but at most 1000 are allowed. Split it.',
    );
    const wide = new Quorum(Array.from({ length: MAX_REASSIGNMENTS }, () => [0]));
    const each = Array.from({ length: MAX_REASSIGNMENTS }, (_, partition) => ({ topic, partition, brokers: [2 as BrokerId] }));
    expect(targetsIn(reassignRecords(wide.image, each))).toHaveLength(MAX_REASSIGNMENTS);
    expect(refusalOf(() => reassignRecords(quorum.image, [{ ...same, partition: 1 }]))).toBe(
      'UNKNOWN_TOPIC_OR_PARTITION: topic-1-1 does not exist. The topic has 1 partition.',
    );
    quorum.apply([
      { type: 'fenceBroker', brokerId: 4 as BrokerId },
      { type: 'fenceBroker', brokerId: 3 as BrokerId },
    ]);
    expect(() => quorum.move(1, 2, 4)).toThrow(/broker 4, which is down/);
    quorum.move(2, 3);
    expect(quorum.target).toEqual([
      [5, 2],
      [6, 3],
    ]);
  });

  test('is idempotent, and blocks a different reassignment until it is cancelled', () => {
    const quorum = new Quorum();
    expect(quorum.move(1, 2, 3)).toMatchObject([{ type: 'pinPartitions', pinned: true }]);
    expect(quorum.move(1, 2, 3)).toEqual([]);
    quorum.move(1, 2, 4);
    const added = quorum.target![2]![0];
    expect(quorum.move(1, 2, 4)).toEqual([]);
    expect(refusalOf(() => quorum.move(1, 2, 5))).toBe(
      'REASSIGNMENT_IN_PROGRESS: topic-1-0 is moving to brokers 1, 2, 4. Cancel that reassignment or wait for it to finish.',
    );
    quorum.cancel();
    expect([quorum.target, quorum.leaving]).toEqual([
      [
        [4, 1],
        [5, 2],
        [6, 3],
      ],
      [added],
    ]);
    expect(quorum.cancel()).toEqual([]);
    // A move that is being cancelled does not block a new one. A replica that may have become a member stays listed until it is known not
    // to be.
    quorum.move(1, 2, 5);
    expect(quorum.leaving).toEqual([added]);
    expect(refusalOf(() => new Quorum().cancel())).toBe('NO_REASSIGNMENT_IN_PROGRESS: No reassignment of topic-1-0 is in progress.');
  });

  test('that repeats a cancelled move reuses the replica that the move added', () => {
    const quorum = new Quorum();
    quorum.move(1, 2, 4);
    const [, , added] = quorum.target!;
    quorum.cancel();
    quorum.move(1, 2, 4);
    expect(quorum.target![2]).toEqual(added);
  });
});

describe('a report', () => {
  function moving() {
    const quorum = new Quorum();
    quorum.lead(1, 3);
    quorum.move(1, 2, 4);
    return { quorum, voters: quorum.partition.target!.replicas };
  }

  test('that matches the target clears the target, and the removed replica is no longer listed', () => {
    const { quorum, voters } = moving();
    quorum.report(1, [quorum.committed(3, 20, voters)]);
    expect(quorum.partition).toMatchObject({ replicas: voters, target: undefined, configuration: { term: 3, index: 20 } });
    expect(namedReplicas(quorum.partition).map(({ brokerId }) => brokerId)).toEqual([1, 2, 4]);
  });

  test('counts only if it comes from the leader of the current term and is about the current target', () => {
    const { quorum, voters } = moving();
    const ignored = (brokerId: number, report: CommittedConfiguration) => expect(quorum.report(brokerId, [report])).toEqual([]);
    ignored(2, quorum.committed(3, 20, voters));
    ignored(1, quorum.committed(2, 20, voters));
    ignored(1, quorum.committed(4, 20, voters));
    ignored(1, quorum.committed(3, 20, voters, { targetEpoch: 0 }));
    ignored(1, quorum.committed(3, 20, voters, { topicId: uuid<TopicId>(77) }));
    const late = quorum.committed(3, 20, voters);
    quorum.cancel();
    ignored(1, late);
    quorum.lead(2, 4);
    ignored(1, quorum.committed(3, 20, voters));
  });

  test('of an intermediate configuration updates the voters and keeps the target', () => {
    const { quorum, voters } = moving();
    quorum.report(1, [quorum.committed(3, 20, voters.slice(0, 2))]);
    expect([quorum.partition.replicas.length, quorum.target?.length]).toEqual([2, 3]);
    quorum.report(1, [quorum.committed(3, 19, voters)]);
    expect(quorum.target).toHaveLength(3);
    quorum.report(1, [quorum.committed(3, 22, voters)]);
    expect(quorum.target).toBeUndefined();
  });

  test('that lists the voters in another order keeps the target', () => {
    const { quorum, voters } = moving();
    quorum.report(1, [quorum.committed(3, 20, [...voters].reverse())]);
    expect(quorum.target).toHaveLength(3);
  });

  test('is ignored for an old group, and for a replica that has already failed', () => {
    const { quorum } = moving();
    const failed = [{ topicId, partition: 0, generation: 0, replicaId: 5 as ReplicaId }];
    const of = (more: object) => reportRecords(quorum.image, { brokerId: 2 as BrokerId, incarnation: 1, committed: [], failed, ...more });
    expect(of({})).toHaveLength(1);
    expect(of({ failed: [{ ...failed[0], generation: 1 }] })).toEqual([]);
    expect(of({ failed: [{ ...failed[0], partition: 1 }] })).toEqual([]);
    quorum.fail(2);
    expect(of({})).toEqual([]);
  });

  test('clears the target of a cancelled move that never started', () => {
    const quorum = new Quorum();
    quorum.lead(1, 1);
    quorum.move(4);
    quorum.cancel();
    quorum.report(1, [quorum.committed(1, 0, quorum.partition.replicas)]);
    expect(quorum.target).toBeUndefined();
  });
});

describe('a lost replica', () => {
  test('is replaced on the same broker if the broker has a new disk', () => {
    const quorum = new Quorum();
    expect(quorum.repair()).toEqual({ records: 0, stuck: 0 });
    quorum.wipe(2);
    expect(quorum.repair()).toEqual({ records: 1, stuck: 0 });
    const { target } = quorum.partition;
    expect(target!.replicas.map(({ brokerId }) => brokerId)).toEqual([1, 2, 3]);
    expect(target!.replicas[1]).toMatchObject({ replicaId: 7, directoryId: quorum.image.brokers.get(2 as BrokerId)!.directoryId });
    expect(quorum.repair()).toEqual({ records: 0, stuck: 0 });
  });

  test('is replaced if its own broker reports it as failed, but not if another broker does', () => {
    const quorum = new Quorum();
    expect(quorum.report(1, [], [5])).toEqual([]);
    expect(quorum.report(2, [], [5, 99])).toHaveLength(1);
    expect(quorum.report(2, [], [5])).toEqual([]);
    quorum.repair();
    expect(quorum.target).toEqual([
      [4, 1],
      [7, 2],
      [6, 3],
    ]);
  });

  test('is replaced only while a majority of the voters is intact and live', () => {
    const quorum = new Quorum();
    quorum.wipe(1);
    quorum.apply([{ type: 'fenceBroker', brokerId: 2 as BrokerId }]);
    expect(quorum.repair()).toEqual({ records: 0, stuck: 1 });
    quorum.apply([{ type: 'unfenceBroker', brokerId: 2 as BrokerId }]);
    quorum.fail(2);
    expect(quorum.repair()).toEqual({ records: 0, stuck: 1 });
    expect(quorum.target).toBeUndefined();
  });

  test('is never replaced in a partition with only one or two replicas', () => {
    const quorum = new Quorum([[0]]);
    quorum.wipe(1);
    expect(quorum.repair()).toEqual({ records: 0, stuck: 1 });
    const pair = new Quorum([[0, 1]]);
    pair.fail(1);
    expect(pair.repair()).toEqual({ records: 0, stuck: 1 });
  });

  test('is not replaced until its broker is back', () => {
    const quorum = new Quorum();
    quorum.fail(3);
    quorum.apply([{ type: 'fenceBroker', brokerId: 3 as BrokerId }]);
    expect(quorum.repair()).toEqual({ records: 0, stuck: 1 });
    quorum.apply([{ type: 'unfenceBroker', brokerId: 3 as BrokerId }]);
    expect(quorum.repair()).toEqual({ records: 1, stuck: 0 });
  });

  test('is replaced only after the previous replacement has finished', () => {
    const quorum = new Quorum();
    quorum.lead(1, 1);
    quorum.wipe(2);
    quorum.repair();
    quorum.wipe(3);
    expect(quorum.repair()).toEqual({ records: 0, stuck: 1 });
    quorum.report(1, [quorum.committed(1, 30, quorum.partition.target!.replicas)]);
    expect(quorum.repair()).toEqual({ records: 1, stuck: 0 });
  });

  test('is also replaced in a target, unless the target drops it', () => {
    const quorum = new Quorum();
    quorum.move(1, 2, 4);
    const [, , added] = quorum.target!;
    quorum.wipe(4);
    quorum.wipe(3);
    expect(quorum.repair()).toEqual({ records: 1, stuck: 0 });
    expect(quorum.target!.map(([, brokerId]) => brokerId)).toEqual([1, 2, 4]);
    expect(quorum.target![2]).not.toEqual(added);
    expect(quorum.leaving).toEqual([added![0]]);
  });

  test('is reinstated if its disk returns while it is still listed', () => {
    const quorum = new Quorum();
    quorum.wipe(2);
    quorum.repair();
    quorum.apply([brokerRecord(2)]);
    quorum.repair();
    expect(quorum.target).toEqual([
      [4, 1],
      [5, 2],
      [6, 3],
    ]);
  });

  test('is replaced in any number of partitions, one batch per entry', () => {
    const quorum = new Quorum(Array.from({ length: MAX_REBUILDS + 3 }, () => [0, 1, 2]));
    quorum.wipe(2);
    expect([quorum.repair(), quorum.repair(), quorum.repair()].map(({ records }) => records)).toEqual([MAX_REBUILDS, 3, 0]);
    const ids = quorum.image.topics.get(topicId)!.partitions.map(({ target }) => target!.replicas[1]!.replicaId);
    expect(new Set(ids).size).toBe(MAX_REBUILDS + 3);
  });

  test('is not replaced on a broker that must give up its replicas', () => {
    const quorum = new Quorum();
    quorum.wipe(2);
    for (const record of [
      { type: 'brokerState', brokerId: 2 as BrokerId, state: 'decommissioning' },
      { type: 'processRoles', brokerId: 2 as BrokerId, roles: { broker: false, controller: true } },
    ] as const) {
      const leaving = new Quorum();
      leaving.wipe(2);
      leaving.apply([record]);
      leaving.repair();
      expect(leaving.target?.map(([, brokerId]) => brokerId)).toEqual([1, 4, 3]);
      leaving.wipe(3);
      expect(leaving.repair()).toEqual({ records: 0, stuck: 1 });
    }
    quorum.apply([{ type: 'brokerState', brokerId: 2 as BrokerId, state: 'draining' }]);
    expect(quorum.repair()).toEqual({ records: 1, stuck: 0 });
  });

  test('does not prevent an operator from moving the partition', () => {
    const quorum = new Quorum();
    quorum.wipe(2);
    quorum.repair();
    quorum.move(1, 4, 3);
    expect(quorum.target!.map(([, brokerId]) => brokerId)).toEqual([1, 4, 3]);
    expect(quorum.leaving).toEqual([7]);
  });
});
