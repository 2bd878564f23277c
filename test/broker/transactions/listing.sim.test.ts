/** Checks that operators get whole answers about transactional ids and groups, or an error. */
import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../src/base/internal-topics.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { ListTransactionsRequestSchema, Transactions } from '../../../src/gen/flotilla/v1/transaction_pb.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { SimWorld } from '../sim-world.ts';

const caller = { principal: ANONYMOUS, host: '10.0.0.1', clientId: '', listener: 'PLAINTEXT' };
const call: Call = { caller, signal: undefined, timeoutMs: 0, forwarded: false };

it('lists ids that fill several pages', async () => {
  await using world = await SimWorld.start({ brokers: 1, settings: { 'transaction.state.log.num.partitions': '2' } });
  const { transactions } = await world.settle(world.cluster.machines[0]?.operations ?? expect.unreachable());
  const ids = Array.from({ length: 2_200 }, (_, at) => `${at}:`.padEnd(1_000, 'x')).sort();
  await world.settle(transactions.findCoordinator('any', call));
  await world.cluster.time.run(1_000);
  await world.settle(Promise.all(ids.map((transactionalId) => transactions.initProducer({ transactionalId, timeoutMs: 1_000 }, call))));
  const listed = await world.settle(world.client.admin.listTransactions());
  expect(listed.map(({ transactionalId }) => transactionalId)).toEqual(ids);

  const channel = world.connect('broker-1:9000');
  const ask = (page: { pageToken?: string }) =>
    world.settle(channel.unary(Transactions.method.listTransactions, create(ListTransactionsRequestSchema, page), { timeoutMs: 5_000 }));
  expect((await ask({ pageToken: '' })).transactions.length).toBeLessThan(1_000);
  expect((await ask({})).transactions.length, 'a client that knows no pages').toBe(ids.length);
  expect((await ask({ pageToken: 'nonsense' })).error?.message).toMatch(/page token/);
  channel.close();
});

it('fails instead of leaving out the ids and groups of a coordinator that has no leader', async () => {
  const settings = { 'transaction.state.log.replication.factor': '1', 'offsets.topic.replication.factor': '1' };
  await using world = await SimWorld.start({
    settings: { ...settings, 'offsets.topic.num.partitions': '3', 'transaction.state.log.num.partitions': '3' },
  });
  const { admin } = world.client;
  const { transactions, groups } = await world.settle(world.cluster.machines[0]?.operations ?? expect.unreachable());
  await world.settle(Promise.all([transactions.findCoordinator('any', call), groups.findCoordinator('any', call)]));
  const { topics } = await world.settle(admin.describeCluster());
  for (const name of [TRANSACTIONS_TOPIC, OFFSETS_TOPIC])
    expect(topics.find((topic) => topic.name === name)?.partitions.map(({ leader }) => leader)).toContain(3);
  world.cluster.kill(3);
  await world.cluster.time.run(20_000);
  await world.refused(admin.listTransactions({ timeoutMs: 2_000 }), 'REQUEST_TIMED_OUT', /list of transactions would be incomplete/);
  await world.refused(admin.groups.list({ timeoutMs: 2_000 }), 'REQUEST_TIMED_OUT', /list of groups would be incomplete/);
  await world.settle(world.cluster.start(3));
  expect(await world.settle(Promise.all([admin.listTransactions(), admin.groups.list()]))).toEqual([[], []]);
});

it('a broker whose metadata is behind does not deny that an id exists', async () => {
  await using world = await SimWorld.start({ settings: { 'transaction.state.log.num.partitions': '1' } });
  const operationsOf = (id: number) => world.settle(world.cluster.machines[id - 1]?.operations ?? expect.unreachable());
  const { transactions } = await operationsOf(3);
  await world.refused(transactions.describe('pay', call), 'TRANSACTIONAL_ID_NOT_FOUND', /no transactional id/);
  await world.createTopic('a');
  for (const other of ['broker-1', 'broker-2']) world.cluster.network.block(other, 'broker-3');
  await world.cluster.time.run(15_000);
  await world.settle(world.client.producer({ transactionalId: 'pay' }).transaction((tx) => tx.send('a', { value: 'in' })));
  await expect(world.settle(transactions.describe('pay', call))).rejects.toMatchObject({ retriable: true });
  world.cluster.network.heal();
});
