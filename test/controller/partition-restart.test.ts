import { beforeEach, describe, expect, it } from 'vitest';
import type { BrokerId, ReplicaId } from '../../src/base/ids.ts';
import { type OperationInput, operationRecords } from '../../src/controller/operations.ts';
import type { RestartSurvey } from '../../src/controller/types.ts';
import { Quorum, topic, topicId } from './quorum.ts';

let quorum: Quorum;
beforeEach(() => {
  quorum = new Quorum();
  quorum.lead(1, 7);
});

function fence(...brokers: number[]): void {
  quorum.apply(brokers.map((brokerId) => ({ type: 'fenceBroker', brokerId: brokerId as BrokerId })));
}

function restart(survey: Partial<RestartSurvey> = {}, { generation = 0, reported = undefined as number | undefined } = {}) {
  const empty = { knownEndOffset: 0, bucketEndOffset: 0, unusableReplicas: [], queueGroups: [], ...survey };
  const unused = { replicaId: 0 as ReplicaId, endOffset: 0, lastTerm: 0 };
  const request = { type: 'recoverPartition', topic, partition: 0, generation, term: 0, force: true, empty, ...unused } as const;
  const mockReports = { usageOf: () => undefined, maxReplicasOf: () => undefined, endOffsetOf: () => reported };
  const input = { seed: 1, atMs: 1234, reports: mockReports } as unknown as OperationInput;
  return quorum.apply(operationRecords(quorum.image, request, input));
}

const failure = (code: string, message: RegExp) => expect.objectContaining({ code, message: expect.stringMatching(message) });

describe('the empty restart of a partition', () => {
  it('puts a new replica on a live broker, above every earlier term, and owes the other replicas', () => {
    fence(1, 2, 3, 4);
    const replicaId = quorum.image.nextReplicaId;
    restart({ queueGroups: ['b', 'a', 'b'] });
    expect(quorum.partition).toMatchObject({
      groupGeneration: 1,
      leaderEpoch: 1007,
      owedReplicas: 2,
      replicas: [{ replicaId, brokerId: 5 }],
    });
    expect(quorum.partition.recoveries).toMatchObject([{ atMs: 1234, restart: { queueGroups: ['a', 'b'] } }]);
    expect(quorum.image.nextReplicaId).toBe(replicaId + 1);
  });

  it.each([
    ['nothing', {}, undefined, 0, 1e9],
    ["a group's offset", { knownEndOffset: 9e8 }, 5, 9e8, 1e9],
    ['the bucket', { knownEndOffset: 5, bucketEndOffset: 9e8 + 1 }, undefined, 9e8 + 1, 2e9],
    ["the leader's last report", { knownEndOffset: 5, bucketEndOffset: 6 }, 42e9, 42e9, 43e9],
  ])('leaves a gap above %s', (_, survey, reported, knownEndOffset, startOffset) => {
    fence(1, 2, 3);
    expect(restart(survey, { reported })).toMatchObject([{ restart: { knownEndOffset, startOffset } }]);
  });

  it('starts above the end of an earlier recovery', () => {
    const recovery = { replicaId: 4 as ReplicaId, leaderEpoch: 1007, endOffset: 6e9, lastTerm: 7, atMs: 0 };
    quorum.apply([{ type: 'recoverPartition', topicId, partition: 0, ...recovery }]);
    fence(1);
    expect(() => restart()).toThrow(failure('INVALID_REQUEST', /recovered in the meantime/));
    expect(restart({}, { generation: 1 })).toMatchObject([{ restart: { startOffset: 7e9 } }]);
    expect(restart({}, { generation: 1 })).toEqual([]);
  });

  it('is refused until every replica on a live disk has been found unusable', () => {
    expect(() => restart({ unusableReplicas: [4, 5, 6] as ReplicaId[] })).toThrow(failure('INELIGIBLE_REPLICA', /majority/));
    fence(1);
    quorum.wipe(2);
    expect(() => restart()).toThrow(failure('INELIGIBLE_REPLICA', /broker 3 may still be usable/));
    expect(restart({ unusableReplicas: [6 as ReplicaId] })).toHaveLength(1);
  });

  it('is refused if the replica that a move has added may be usable', () => {
    quorum.move(1, 2, 4);
    fence(1, 2, 3);
    expect(() => restart()).toThrow(failure('INELIGIBLE_REPLICA', /broker 4 may still be usable/));
  });
});
