/** Tests the in-flight accounting of one connection. Every batch that is counted is released again, whatever its outcome. */

import { beforeEach, expect, it } from 'vitest';
import { type AppendRequest, Appends } from '../../../src/broker/operations/produce/append.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import type { AddOrVerifyPartition } from '../../../src/coordinator/transaction/participant.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { rejectionCodeOf } from '../../refusal.ts';
import { batch, openPartition } from '../batches.ts';
import { FakeReplica, topicId } from '../fake-replica.ts';
import { contextOf } from '../handlers.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const caller = { principal: ANONYMOUS, host: '127.0.0.1', clientId: '', listener: 'PLAINTEXT' };
const request = { topic: topicId, partition: 0, acks: 'quorum', leaderEpoch: 0, timeoutMs: 0, transactionalId: '' } as const;

let environment: ManualEnvironment;
let fake: FakeReplica;
let partition: Partition;

beforeEach(async () => {
  environment = new ManualEnvironment();
  fake = new FakeReplica();
  partition = await openPartition(fake, environment);
});

it('counts an appended batch until it is committed', async () => {
  const context = contextOf([partition], environment);
  const appends = new Appends(context, caller);
  const records = batch(2);
  const { length } = records;
  const appended = appends.append({ ...request, records });
  expect(context.produceLoad).toMatchObject({ batches: 1, pendingBytes: length });
  fake.commitTo(1);
  expect(await appended).toMatchObject({ baseOffset: 0, leaderEpoch: 1, logStartOffset: 0 });
  expect(context.produceLoad).toMatchObject({ batches: 0, pendingBytes: 0, bytes: length });
});

it('stops counting a batch that is refused, whether at once or by its partition', async () => {
  const context = contextOf([partition], environment);
  const appends = new Appends(context, caller);
  const refused = [
    appends.append({ ...request, partition: 7, records: batch(1) }),
    appends.append({ ...request, topic: { name: 'nowhere' }, records: batch(1) }),
    appends.append({ ...request, transactionalId: 'payments', records: batch(1) }),
    appends.append({ ...request, leaderEpoch: 9, records: batch(1) }),
  ];
  expect(await Promise.all(refused.map(rejectionCodeOf))).toEqual([
    'UNKNOWN_TOPIC_OR_PARTITION',
    'UNKNOWN_TOPIC_OR_PARTITION',
    'INVALID_REQUEST',
    'UNKNOWN_LEADER_EPOCH',
  ]);
  expect(context.produceLoad).toMatchObject({ batches: 0, pendingBytes: 0 });
});

it('asks the coordinator about a transactional batch, and counts the batch while it is held', async () => {
  const context = contextOf([partition], environment, ['queued.max.request.bytes=1MiB']);
  const asked: AddOrVerifyPartition[] = [];
  const answer = Promise.withResolvers<number>();
  const enlist = (enlistment: AddOrVerifyPartition) => {
    asked.push(enlistment);
    return answer.promise;
  };
  const appends = new Appends({ ...context, transactions: { ...context.transactions, enlist } }, caller);
  const send = (producerId: number, more: Partial<AppendRequest> = {}) => {
    const records = batch(1, { producer: [producerId, 3, 0], isTransactional: true, value: '.'.repeat(400_000) });
    return rejectionCodeOf(appends.append({ ...request, transactionalId: `payments-${producerId}`, records, ...more }));
  };
  const plain = [{ key: null, value: null, headers: [], timestampMs: undefined }];
  expect(await send(1, { records: plain })).toBe('INVALID_REQUEST');
  const held = [send(1), send(2, { addsPartition: true })];
  expect(await send(3)).toBe('THROTTLING_QUOTA_EXCEEDED');
  expect(asked).toEqual([
    { transactionalId: 'payments-1', producerId: 1, epoch: 3, partition: `${topicId}0`, adds: false },
    { transactionalId: 'payments-2', producerId: 2, epoch: 3, partition: `${topicId}0`, adds: true },
  ]);
  answer.resolve(1);
  await settled();
  fake.commitTo(2);
  expect(await Promise.all(held)).toEqual(['none', 'none']);
  expect(context.produceLoad).toMatchObject({ batches: 0, pendingBytes: 0 });
});

it('does not append a batch that was waiting for its partition when the client disconnected', async () => {
  const context = contextOf([partition], environment);
  const opening = Promise.withResolvers<void>();
  context.assignedReplicas.opening = () => opening.promise;
  const appends = new Appends(context, caller);
  const waiting = rejectionCodeOf(appends.append({ ...request, records: batch(1) }));
  appends.close();
  opening.resolve();
  await settled();
  expect(await waiting).toBe('ABORTED');
  expect(fake.entries).toHaveLength(0);
  expect(context.produceLoad).toMatchObject({ batches: 0, pendingBytes: 0 });
});

it('counts responses that the client has not read yet', () => {
  let unread = 131_071;
  const appends = new Appends(contextOf([partition], environment), caller, { unread: () => unread });
  expect(() => appends.checkReads()).not.toThrow();
  unread++;
  expect(() => appends.checkReads()).toThrow('This client has not read the results');
});
