import { expect, test } from 'vitest';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { surveyThisBroker } from '../../../src/features/backups/restore/lost-partition/restart-survey.ts';
import { Quorum, topicId } from '../../controller/quorum.ts';

const at = (offset: number, acknowledged: { first: number; last: number }[] = []) => ({ offset, acknowledged });

/** Surveys partition 0 on a mock of broker 1, which coordinates one group. */
function survey({ committed = at(0), pending = [] as number[], replica = undefined as object | undefined, generation = 0 }) {
  const key = partitionKey(topicId, 0);
  const offsets = new Map([
    [key, committed],
    [partitionKey(topicId, 1), at(1_000)],
  ]);
  const group = { offsets, pending: new Map([[key, pending.map((offset) => ({ offset: at(offset) }))]]) };
  const context = {
    broker: { config: { nodeId: 1 }, metadata: { image: new Quorum().image }, assignedReplicas: { failureOf: () => undefined } },
    host: { get: () => replica && { replicaId: 4, describe: () => replica } },
    coordinators: { all: () => [{ image: { groups: new Map([['g', group]]) } }] },
  };
  return surveyThisBroker(context as never, { topicId, partition: 0, generation });
}

test('the known end covers records acknowledged out of order, and the offsets of open transactions', async () => {
  expect(await survey({ committed: at(5, [{ first: 8, last: 9 }]) })).toMatchObject({ knownEndOffset: 10 });
  expect(await survey({ committed: at(5), pending: [30, 20] })).toMatchObject({ knownEndOffset: 30 });
});

test.each([
  ['still opening', undefined, [], 0],
  ['intact', { lastIndex: 3, nextOffset: 2 }, [], 0],
  ['without entries', { lastIndex: 0, nextOffset: 0 }, [4], 0],
  ['quarantined', { lastIndex: 3, nextOffset: 2, quarantined: 'it differs' }, [4], 2],
])('a replica that is %s', async (_, replica, unusableReplicas, knownEndOffset) => {
  expect(await survey({ replica })).toMatchObject({ unusableReplicas, knownEndOffset });
});

test('a broker with another generation of the partition does not answer', async () => {
  await expect(survey({ generation: 1 })).rejects.toMatchObject({ code: 'BROKER_NOT_AVAILABLE' });
});
