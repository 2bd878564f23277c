import { describe, expect, test } from 'vitest';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { Quorum } from '../../../src/raft/core/quorum.ts';
import { configurationOf } from '../../sim/core/simulated-replica.ts';

const { voters } = configurationOf(5);
const values = (given: number[]) => (id: ReplicaId) => given[id - 1] ?? 0;

describe('quorum', () => {
  test('commits the index that a majority has reached', () => {
    const quorum = new Quorum({ voters: voters.slice(0, 3), outgoing: [], learners: [] });
    expect(quorum.reached(values([9, 5, 7]))).toBe(7);
    expect(quorum.reachedBy(1, values([9, 5, 7]))).toBe(9);
    expect(quorum.reachedBy(3, values([9, 5, 7]))).toBe(5);
    expect(quorum.reachedBy(4, values([9, 5, 7]))).toBe(0);
  });

  test('an even number of voters needs more than half', () => {
    expect(new Quorum({ voters: voters.slice(0, 4), outgoing: [], learners: [] }).reached(values([9, 9, 1, 1]))).toBe(1);
  });

  test('a replica decides alone only if it is the sole voter of both the new and the old configuration', () => {
    const of = (incoming: number[], outgoing: number[]) => {
      const pick = (ids: number[]) => voters.filter(({ replicaId }) => ids.includes(replicaId));
      return new Quorum({ voters: pick(incoming), outgoing: pick(outgoing), learners: [] });
    };
    const cases = [of([1], []), of([1], [1]), of([2], []), of([1, 2], []), of([1], [1, 2]), of([1], [2]), of([1, 2], [1])];
    expect(cases.map((quorum) => quorum.isSingleVoter(1 as ReplicaId))).toEqual([true, true, false, false, false, false, false]);
    expect(cases.map((quorum) => quorum.isJoint)).toEqual([false, true, false, false, true, true, true]);
    const changing = of([1, 2], [2, 3]);
    expect([changing.voters, changing.has(3 as ReplicaId), of([1, 2], []).has(3 as ReplicaId)]).toEqual([[1, 2, 3], true, false]);
  });

  test('a joint configuration needs both majorities', () => {
    const quorum = new Quorum({ voters: voters.slice(2, 5), outgoing: voters.slice(0, 3), learners: [] });
    expect(quorum.reached(values([1, 1, 9, 9, 9]))).toBe(1);
    expect(quorum.reached(values([9, 9, 9, 1, 1]))).toBe(1);
    expect(quorum.reached(values([9, 1, 9, 9, 1]))).toBe(9);
    const vote = (yes: number[], no: number[]) =>
      quorum.tally(new Map([...yes.map((id) => [id as ReplicaId, true] as const), ...no.map((id) => [id as ReplicaId, false] as const)]));
    expect(vote([3, 4, 5], [])).toBe('pending');
    expect(vote([3, 4, 5, 1], [])).toBe('won');
    expect(vote([3, 4, 5], [1, 2])).toBe('lost');
  });
});
