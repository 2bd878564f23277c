/** Share groups beside the consumer groups of the same coordinator. */
import { expect, test } from 'vitest';
import { silentLogger } from '../../../../src/base/environment.ts';
import { commitBatch } from '../../../../src/coordinator/group/offsets/commit-queue.ts';
import { checkNoShareGroup, ShareCoordinator } from '../../../../src/coordinator/group/share/coordinator.ts';
import { applyGroupRecords, noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import { partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';
import type { GroupRecord } from '../../../../src/coordinator/group/state/records.ts';
import { emptyImage } from '../../../../src/metadata/apply.ts';
import { nodeEnvironment } from '../../../../src/platform/environment.ts';
import { uuid } from '../../../metadata/arbitrary.ts';

const worker = { memberId: 'w', clientId: '', host: '', rack: '', topics: ['jobs'], takesAll: true, joinEpoch: 1 };
const JOIN: GroupRecord[] = [
  { type: 'shareGroup', groupId: 'mailer', epoch: 1, topics: ['jobs'] },
  { type: 'shareMember', groupId: 'mailer', member: worker },
];
const withQueue = applyGroupRecords(noGroups, JOIN).state;
const offsets = new Map([[partitionKey(uuid(1), 0), { offset: 5, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false }]]);
const commit = { groupId: 'billing', memberId: '', memberEpoch: 0, offsets };

test.each(['commit', 'abort'] as const)("a queue outlasts another group's transaction and its %s", (outcome) => {
  const transaction = { producerId: 1, epoch: 3, serial: 7 };
  let image = withQueue;
  for (const step of [
    { ...commit, transaction },
    { ...transaction, outcome },
  ]) {
    image = applyGroupRecords(image, commitBatch(image, [step], 1).records).state;
    expect(image.shareGroups).toBe(withQueue.shareGroups);
  }
  expect(image.markers.size).toBe(1);
});

test("a replica that has forgotten a queue can apply a worker's departure", async () => {
  let replica = noGroups;
  const coordinator = new ShareCoordinator({
    environment: nodeEnvironment,
    log: silentLogger,
    metadata: () => emptyImage,
    limitsOf: () => ({ sessionTimeoutMs: 1, maxMembers: 1 }),
    image: () => withQueue,
    isTaken: () => false,
    async run(operation) {
      const { records, response } = operation(withQueue);
      replica = applyGroupRecords(replica, records).state;
      return response;
    },
  });
  await coordinator.leave('mailer', 'w');
  expect(replica.shareGroups?.get('mailer')).toMatchObject({ epoch: 2, topics: ['jobs'], members: { size: 0 } });
});

test('a consumer group keeps the id that it took while a queue was forgotten', () => {
  const { records } = commitBatch(noGroups, [{ ...commit, groupId: 'mailer' }], 1);
  expect(() => checkNoShareGroup(withQueue, 'mailer')).toThrow('It belongs to a queue');
  expect(() => checkNoShareGroup(applyGroupRecords(withQueue, records).state, 'mailer')).not.toThrow();
});
