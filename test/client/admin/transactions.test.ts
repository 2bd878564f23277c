/** Tests which brokers the Admin asks about transactions, and how it handles brokers that do not answer. */
import { expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Transactions } from '../../../src/gen/flotilla/v1/transaction_pb.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

function withFailingCoordinators(): ScriptedBrokers {
  const brokers = new ScriptedBrokers(1);
  brokers.answer(Admin.method.listReassignments, {});
  brokers.answer(Transactions.method.listTransactions, () => {
    throw new FlotillaError('NETWORK_EXCEPTION', 'no answer');
  });
  return brokers;
}

it('clusterHealth and describeTopic do not list transactions if none is open', async () => {
  const brokers = withFailingCoordinators();
  brokers.answer(Admin.method.health, { brokerId: 1 });
  brokers.answer(Admin.method.describeTopic, { partitions: [{ highWatermark: 3n }] });
  const { admin } = await brokers.client();
  await brokers.settle(Promise.all([admin.clusterHealth(), admin.describeTopic('orders')]));
  expect(brokers.calls('ListTransactions')).toEqual([]);
});

it('clusterHealth and describeTopic omit transactional ids if the coordinators fail', async () => {
  const brokers = withFailingCoordinators();
  brokers.answer(Admin.method.health, {
    brokerId: 1,
    clockMs: BigInt(brokers.environment.wallMs()),
    heldPartitions: [{ group: 'orders/0', producerId: 7n, ageMs: 20_000n }],
  });
  brokers.answer(Admin.method.describeTopic, {
    partitions: [{ lastStableOffset: 0n, highWatermark: 3n, openTransactions: [{ producerId: 7n }] }],
  });
  const { admin } = await brokers.client();
  expect((await brokers.settle(admin.clusterHealth())).findings).toMatchObject([{ named: [expect.stringContaining('producer 7')] }]);
  expect((await brokers.settle(admin.describeTopic('orders'))).partitions).toMatchObject([
    { lastStableOffset: 0, openTransactions: [{ producerId: 7, transactionalId: undefined }] },
  ]);
});
