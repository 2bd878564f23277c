import { describe, expect, it } from 'vitest';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';
import { base64, collected, failure, ID, refusal, told, topicId } from './fixtures.ts';

const { method } = Admin;
const timeoutMs = 10_000;

describe('Raft groups', () => {
  const voters = [1, 2, 3].map((id) => ({ replicaId: BigInt(id), brokerId: id }));
  const replica = (broker: number, partition: number) => ({
    group: `orders/${partition}`,
    topicId,
    replicaId: BigInt(broker),
    membership: 1,
    role: 1,
    recoverable: true,
    nextOffset: 9n,
    configuration: { committed: true, voters },
  });

  const unknown = { name: 'nowhere', error: refusal('UNKNOWN_TOPIC_OR_PARTITION', 'no such topic') };

  /** All replicas of partition 0 are available, but only one replica of partition 1. */
  async function open(...others: (typeof unknown)[]) {
    const partitions = [0, 1].map((partition) => ({ partition, leader: 1, replicas: [1, 2, 3] }));
    const brokers = new ScriptedBrokers(3, { topics: [{ ...told, partitions }, ...others] });
    brokers.answer(method.describeReplicas, ({ group, after }, broker) => {
      const held = [0, 1].filter((partition) => partition === 0 || broker === 1).map((partition) => replica(broker, partition));
      return { replicas: after === '' ? held.filter((each) => group === '' || each.group === group) : [] };
    });
    const { admin } = await brokers.client();
    return { brokers, admin };
  }

  it('are found by name, including the metadata log', async () => {
    const { brokers, admin } = await open();
    const { name, topicId, replicas } = await brokers.settle(admin.describeRaftGroup('orders/1'));
    expect([name, topicId, replicas.map(({ brokerId }) => brokerId)]).toEqual(['orders/1', ID, [1]]);
    expect(await brokers.settle(admin.describeRaftGroup('metadata'))).toMatchObject({ name: 'metadata', topic: undefined, partition: 0 });
  });

  it.each([
    ['orders/2', 'UNKNOWN_TOPIC_OR_PARTITION', "Topic 'orders' has partitions 0 to 1, not 2"],
    ['nowhere/0', 'UNKNOWN_TOPIC_OR_PARTITION', 'no such topic'],
    ['orders', 'INVALID_REQUEST', 'orders'],
  ])('are not found by the invalid name %s', async (name, code, message) => {
    const { brokers, admin } = await open(unknown);
    const error = await brokers.settle(failure(admin.describeRaftGroup(name)));
    expect(error).toMatchObject({ code, message: expect.stringContaining(message) as string });
  });

  it('are listed without the metadata log when filtered by topic', async () => {
    const { brokers, admin } = await open();
    const names = async (filter?: { topic: string }) => (await collected(admin.listRaftGroups(filter))).map(({ name }) => name);
    expect(await brokers.settle(names({ topic: 'orders' }))).toEqual(['orders/0', 'orders/1']);
    expect(brokers.calls('DescribeReplicas').at(0)?.request).toEqual({ topic: 'orders' });
  });

  it('get a recovery plan if they cannot elect a leader, and are recovered with that plan', async () => {
    const { brokers, admin } = await open();
    const plan = await brokers.settle(admin.planRecovery('orders/1'));
    expect(plan).toMatchObject({ group: 'orders/1', survivor: { brokerId: 1, endOffset: 9 }, needless: undefined });
    expect(await brokers.settle(admin.planRecovery('orders/1', { from: 2 }))).toMatchObject({ survivor: undefined });
    expect((await brokers.settle(admin.planRecovery('orders/0'))).needless).toMatch(/^3 of its replicas are available/);
    expect(await brokers.settle(collected(admin.planRecoveries()))).toEqual([plan]);
    brokers.answer(method.operate, {});
    await brokers.settle(admin.recoverPartition(plan, { acceptDataLoss: true }));
    expect(brokers.calls('Operate').map(({ request }) => request)).toEqual([
      { recoverPartition: { topic: 'orders', topicId: base64, partition: 1, replicaId: '1', endOffset: '9' }, timeoutMs },
    ]);
  });

  it('get no recovery plan for the metadata log, which has its own command', async () => {
    const { admin } = await open();
    const message = 'The metadata log is not a partition. Use `flotilla controller recover`.';
    expect(await failure(admin.planRecovery('metadata'))).toMatchObject({ code: 'INVALID_REQUEST', message });
  });
});
