/** Tests offsets in transactions, with a group coordinator whose log the test controls. The test acts as the transaction coordinator. */
import { beforeEach, expect, test, vi } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { OffsetsTopic } from '../../../src/broker/coordinators/groups/offsets-topic.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { GroupOperations } from '../../../src/broker/operations/groups/groups.ts';
import { type PartitionKey, partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import type { AddOrVerifyPartition } from '../../../src/coordinator/transaction/participant.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { neverAborted, outcome } from '../../rsm/fakes.ts';
import { topicId } from '../fake-replica.ts';
import { LocalCoordinator } from '../groups/local-coordinator.ts';
import { settled } from '../manual-environment.ts';

const caller = { principal: ANONYMOUS, host: '10.0.0.1', clientId: '', listener: 'external' };
const call: Call = { caller, signal: neverAborted, timeoutMs: 0, forwarded: false };
const [first, second] = [0, 1].map((partition) => partitionKey(topicId, partition)) as [PartitionKey, PartitionKey];
const transaction = { transactionalId: 't', producerId: 7, epoch: 2, adds: true };
const marker = { producerId: 7, epoch: 2, serial: 5, outcome: 'commit' } as const;

const enlist = vi.fn<(enlistment: AddOrVerifyPartition) => Promise<number>>();
let here: LocalCoordinator;
let groups: GroupOperations;

beforeEach(async () => {
  enlist.mockReset().mockResolvedValue(marker.serial);
  here = new LocalCoordinator();
  const context = Object.create(here.context, { transactions: { value: { enlist } } });
  groups = new GroupOperations({ context, coordinators: here.coordinators, topic: {} as OffsetsTopic });
  await here.lead();
});

function commit(offset: bigint) {
  const offsets = [{ key: first, offset, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false }];
  return groups.commitOffsets({ groupId: 'g', memberId: '', memberEpoch: 0, offsets, transaction }, call);
}

test('only the first write of a transaction asks its coordinator', async () => {
  await commit(3n);
  await commit(4n);
  expect(enlist.mock.calls.map(([enlistment]) => enlistment)).toMatchObject([transaction]);
  expect(await groups.fetchOffsets('g', [], call)).toEqual({ committed: [], pending: new Set([first]) });
  await here.coordinators.of('g').writeMarker(marker);
  expect(await groups.fetchOffsets('g', [], call)).toMatchObject({ committed: [[first, { offset: 4 }]], pending: new Set() });
});

test('a write is refused if the coordinator refuses it, or if the marker overtakes it (B33)', async () => {
  enlist.mockRejectedValueOnce(new FlotillaError('PRODUCER_FENCED', 'no'));
  await expect(commit(3n)).rejects.toMatchObject({ code: 'PRODUCER_FENCED' });
  enlist.mockImplementationOnce(() =>
    here.coordinators
      .of('g')
      .writeMarker(marker)
      .then(() => marker.serial),
  );
  await expect(commit(3n)).rejects.toMatchObject({ code: 'INVALID_TXN_STATE' });
  expect(here.coordinators.of('g').openTransactions()).toEqual([]);
});

test('a write needs the right to the transactional id, also when it joins an open transaction', async () => {
  await commit(3n);
  const required = vi.spyOn(here.context.authorizer, 'require');
  await commit(4n);
  expect(required).toHaveBeenCalledWith(caller, 'transact', 't');
  required.mockRestore();
});

test('a fetch of stable offsets waits a second for the marker, and only for its own partitions (B35)', async () => {
  await commit(3n);
  expect(await groups.fetchStableOffsets('g', [second], call)).toEqual([]);
  const early = outcome(groups.fetchStableOffsets('g', [first], call));
  await settled();
  await here.environment.advance(1_000);
  await settled();
  expect(early.error).toMatchObject({ code: 'UNSTABLE_OFFSET_COMMIT', retriable: true });
  const waiting = groups.fetchStableOffsets('g', [], call);
  await settled();
  await here.coordinators.of('g').writeMarker(marker);
  expect(await waiting).toMatchObject([[first, { offset: 3 }]]);
});

test('an open transaction reports its age, and can be aborted as an orphan only once', async () => {
  await commit(3n);
  const coordinator = here.coordinators.of('g');
  const open = { producerId: 7, epoch: 2, firstOffset: marker.serial, ageMs: 0 };
  expect(coordinator.openTransactions()).toEqual([open]);
  await here.environment.advance(500);
  expect(coordinator.openTransactions()).toEqual([{ ...open, ageMs: 500 }]);
  expect([await coordinator.abortOrphan(open), await coordinator.abortOrphan(open)]).toEqual([true, false]);
  expect(await groups.fetchStableOffsets('g', [], call)).toEqual([]);
});
