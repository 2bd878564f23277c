/** The ages that a group coordinator reports for open transactions. An old one is taken for an orphan. */
import { beforeEach, expect, test } from 'vitest';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { World } from './coordinator-world.ts';

let world: World;
let write: (producerId: number, serial: number, groupId?: string) => Promise<unknown>;

beforeEach(async () => {
  world = await World.start();
  const key = partitionKey(world.topics.create(1, 1), 0);
  const offsets = new Map([[key, { offset: 5, leaderEpoch: 1, metadata: '', acknowledged: [], rewind: false }]]);
  write = (producerId, serial, groupId = 'g') =>
    world.coordinator.commit({ groupId, memberId: '', memberEpoch: 0, offsets, transaction: { producerId, epoch: 0, serial } });
});

const ages = () => world.coordinator.openTransactions().map(({ producerId, firstOffset, ageMs }) => [producerId, firstOffset, ageMs]);

async function agesAfter(ms: number): Promise<number[][]> {
  ages();
  await world.environment.advance(ms);
  return ages();
}

test('producers with the same serial each have their own age, and the oldest comes first', async () => {
  for (const producerId of [2, 3, 1]) {
    await write(producerId, 1);
    await agesAfter(100);
  }
  expect(ages()).toEqual([
    [2, 1, 300],
    [3, 1, 200],
    [1, 1, 100],
  ]);
});

test('a write to another group does not make a transaction younger', async () => {
  await write(1, 1);
  await agesAfter(100);
  await write(1, 1, 'h');
  expect(await agesAfter(50)).toEqual([[1, 1, 150]]);
});

test.each([true, false])("a producer's next transaction begins at age 0 (the earlier one got its marker: %s)", async (hasMarker) => {
  for (const producerId of [1, 2]) await write(producerId, 1);
  await agesAfter(100);
  if (hasMarker) await world.coordinator.writeMarker({ producerId: 1, epoch: 0, serial: 1, outcome: 'commit' });
  await write(1, 2);
  expect(await agesAfter(50)).toEqual([
    [2, 1, 150],
    [1, 2, 50],
  ]);
});
