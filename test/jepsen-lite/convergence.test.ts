import { expect, test } from 'vitest';
import { movesBetween, placementFlaws } from './convergence.ts';

/** Brokers 1 and 4 are in rack a, 2 and 5 in b, and 3 in c. */
function placement(...partitions: number[][]) {
  return { topics: [{ name: 't', partitions: partitions.map((replicas, partition) => ({ partition, replicas })) }] } as never;
}

test('a placement is flawed by a shared rack, a replica on a broker that does not run, and an empty broker', () => {
  expect(placementFlaws(placement([1, 2, 3], [4, 2, 3], [4]), [1, 2, 3, 4])).toEqual([]);
  expect(placementFlaws(placement([1, 2, 3], [4, 2, 1]), [1, 2, 3, 4])).toEqual(['t/1 on 1 2 4 is in too few racks']);
  expect(placementFlaws(placement([1, 2, 3], [4, 5, 3]), [1, 2, 3, 4])).toEqual(['t/1 on 3 4 5 is in too few racks']);
  expect(placementFlaws(placement([1, 2, 3]), [1, 2, 3, 4])).toEqual(['broker 4 has no replica']);
});

test('another broker is a move, and another order is not', () => {
  expect(movesBetween(placement([1, 2, 3], [1, 2, 3]), placement([3, 2, 1], [4, 2, 3]))).toEqual(['t/1 has moved from 1 2 3 to 2 3 4']);
});
