import { beforeEach, describe, expect, it } from 'vitest';
import type { ErrorCode } from '../../src/base/errors.ts';
import type { BrokerId, ReplicaId } from '../../src/base/ids.ts';
import { REPAIRS_AT_A_TIME } from '../../src/controller/balancer/review.ts';
import { recoverPartitionRecords } from '../../src/controller/partition-recovery.ts';
import { leaderRecords } from '../../src/controller/topics.ts';
import type { RecoverPartition } from '../../src/controller/types.ts';
import { repairs } from './balancer/review.ts';
import { Quorum, targetsIn, topic, topicId } from './quorum.ts';

let quorum: Quorum;
beforeEach(() => {
  quorum = new Quorum();
  quorum.lead(1, 7);
});

/** Broker 2's replica is the survivor. */
const asked: RecoverPartition = {
  type: 'recoverPartition',
  topic,
  partition: 0,
  generation: 0,
  replicaId: 5 as ReplicaId,
  endOffset: 99,
  lastTerm: 7,
  term: 9,
  force: false,
};

function recover(change: Partial<RecoverPartition> = {}) {
  return quorum.apply(recoverPartitionRecords(quorum.image, { ...asked, ...change }, 1234));
}

function fence(...brokers: number[]): void {
  quorum.apply(brokers.map((brokerId) => ({ type: 'fenceBroker', brokerId: brokerId as BrokerId })));
}

function refused(code: ErrorCode, message: RegExp, change: Partial<RecoverPartition> = {}): void {
  expect(() => recover(change)).toThrow(expect.objectContaining({ code, message: expect.stringMatching(message) }));
}

describe('the recovery of a partition', () => {
  it('starts above every term that a replica can have seen, and is idempotent', () => {
    fence(1, 3);
    expect(recover()).toMatchObject([
      { type: 'recoverPartition', topicId, replicaId: 5, leaderEpoch: 1009, endOffset: 99, lastTerm: 7, atMs: 1234 },
    ]);
    expect(recover()).toEqual([]);
    refused('INVALID_REQUEST', /recovered in the meantime, from broker 2/, { replicaId: 4 as ReplicaId });
  });

  it('is refused without force if a majority is intact and live', () => {
    fence(3);
    refused(
      'INELIGIBLE_REPLICA',
      /^A majority of the replicas of topic-1\/0 is intact, on live brokers \(1, 2\), and can elect a leader\. Wait for the election, and check flotilla raft describe topic-1\/0\.$/,
    );
    expect(recover({ force: true })).toHaveLength(1);
  });

  it('counts failed replicas as lost', () => {
    fence(3);
    quorum.fail(1);
    expect(recover()).toHaveLength(1);
  });

  it('requires the surviving replica to be available', () => {
    fence(1, 2, 3);
    const elsewhere = 'topic-1/0 cannot be recovered from that replica:';
    refused('INELIGIBLE_REPLICA', new RegExp(`^${elsewhere} broker 2 is down or has a different disk\\.$`));
    refused('INELIGIBLE_REPLICA', new RegExp(`^${elsewhere} it has no replica 99\\.$`), { replicaId: 99 as ReplicaId });
    refused('UNKNOWN_TOPIC_OR_PARTITION', /^topic-1\/1 does not exist\. The topic has 1 partition\.$/, { partition: 1 });
    quorum.wipe(2);
    refused('INELIGIBLE_REPLICA', /has a different disk/);
  });

  it('ignores leaders and replica failures reported for the old group', () => {
    fence(1, 3);
    quorum.fail(2);
    recover();
    expect(quorum.partition.failed).toEqual([]);
    quorum.fail(2);
    expect(quorum.partition.failed).toEqual([]);
    quorum.repair();
    // The survivor stays. It only gets its former number of replicas back.
    expect(quorum.partition.target?.replicas[0]).toEqual(quorum.partition.replicas[0]);
    const report = (leader: number, leaderEpoch: number) =>
      leaderRecords(quorum.image, [{ topicId, partition: 0, leader: leader as BrokerId, leaderEpoch }]);
    // The old group may have held elections that the controller never heard of.
    expect(report(1, 20)).toEqual([]);
    expect(report(2, quorum.partition.leaderEpoch + 1)).toHaveLength(1);
  });
});

describe('the replicas that a recovery removed', () => {
  it('are restored as brokers become available, up to the former count', () => {
    fence(1, 3, 4, 5);
    recover();
    expect(repairs(quorum.image)).toEqual({ records: [], stuck: 1 });
    quorum.apply([{ type: 'unfenceBroker', brokerId: 4 as BrokerId }]);
    quorum.apply(repairs(quorum.image).records);
    expect(quorum.partition.target?.replicas.map(({ brokerId }) => brokerId)).toEqual([2, 4]);
    quorum.apply([{ type: 'unfenceBroker', brokerId: 1 as BrokerId }]);
    // Replicas are restored one at a time.
    expect(repairs(quorum.image).records).toEqual([]);
    const arrived = () => {
      const { index } = quorum.partition.configuration;
      const replicas = quorum.partition.target?.replicas ?? [];
      quorum.apply([
        { type: 'replicasCommitted', topicId, partition: 0, term: 1010, index: index + 9, replicas },
        { type: 'clearTarget', topicId, partition: 0 },
      ]);
    };
    arrived();
    quorum.apply(repairs(quorum.image).records);
    expect(quorum.partition.target?.replicas.map(({ brokerId }) => brokerId)).toEqual([2, 4, 1]);
    arrived();
    expect(repairs(quorum.image)).toEqual({ records: [], stuck: 0 });
  });

  it('are restored in batches, but not while the survivor is lost', () => {
    const partitions = Array.from({ length: REPAIRS_AT_A_TIME + 2 }, (_, partition) => partition);
    quorum = new Quorum(partitions.map(() => [0, 1, 2]));
    fence(1, 3);
    for (const partition of partitions) recover({ partition, replicaId: (5 + 3 * partition) as ReplicaId });
    const { records, stuck } = repairs(quorum.image);
    expect([targetsIn(records).length, stuck]).toEqual([REPAIRS_AT_A_TIME, 0]);
    quorum.apply(records);
    expect(repairs(quorum.image)).toEqual({ records: [], stuck: 0 });
    const finished = quorum.image.topics.get(topicId)!.partitions.slice(0, 5);
    quorum.apply(
      finished.flatMap(({ partition, target }) => [
        { type: 'replicasCommitted', topicId, partition, term: 1010, index: 9, replicas: target!.replicas } as const,
        { type: 'clearTarget', topicId, partition } as const,
      ]),
    );
    const moves = () => {
      const { records, stuck } = repairs(quorum.image);
      return { records: targetsIn(records).length, stuck };
    };
    expect(moves()).toEqual({ records: 2, stuck: 0 });
    quorum.wipe(2);
    // Only the five partitions that have their other replicas back can replace the survivor's.
    expect(moves()).toEqual({ records: 5, stuck: partitions.length - 5 });
  });

  it('are restored if a broker is available, even while many other partitions wait for one', () => {
    const partitions = Array.from({ length: REPAIRS_AT_A_TIME + 1 }, (_, partition) => partition);
    quorum = new Quorum(partitions.map(() => [0, 1, 2]));
    fence(3, 4, 5);
    const survivorOf = (partition: number) => (4 + 3 * partition) as ReplicaId;
    const last = REPAIRS_AT_A_TIME;
    for (const partition of partitions) recover({ partition, replicaId: survivorOf(partition), force: true });
    // All partitions but the last have their second replica, and wait for a broker to take the third.
    quorum.apply(repairs(quorum.image).records);
    const { partitions: moving } = quorum.image.topics.get(topicId)!;
    quorum.apply(
      moving
        .slice(0, last)
        .flatMap(({ partition, target }) => [
          { type: 'replicasCommitted', topicId, partition, term: 1010, index: 9, replicas: target!.replicas } as const,
          { type: 'clearTarget', topicId, partition } as const,
        ]),
    );
    const { records, stuck } = repairs(quorum.image);
    expect(targetsIn(records)).toMatchObject([{ type: 'setTarget', partition: last, replicas: [{ brokerId: 1 }, { brokerId: 2 }] }]);
    // The last partition waits for its third replica too.
    expect(stuck).toBe(last + 1);
  });
});
