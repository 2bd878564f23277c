import { expect, it } from 'vitest';
import { balanceInput, evacuationInput } from '../../src/admin/balance.ts';
import { readLayout } from '../../src/admin/layout.ts';
import { Client } from '../../src/client/client.ts';
import { MIN_LOAD } from '../../src/controller/leader-spread.ts';
import { planBalance } from '../../src/controller/planner/plans.ts';
import { SimCluster } from '../../src/testing/world/cluster.ts';

it('neither health nor a plan wants replicas on a dedicated controller', async () => {
  const cluster = new SimCluster({ seed: 1, brokers: 4, controllers: 1, settings: { 'flotilla.wal.file.bytes': '1MiB' } });
  const settle = <T>(promise: Promise<T>) => cluster.time.settle(promise, 60_000);
  Object.assign(cluster.machine(1), { settings: () => ({ 'process.roles': 'controller' }) });
  await cluster.startAll();
  const { admin } = await settle(Client.open(cluster.client('client'), { bootstrap: cluster.bootstrap }));
  await settle(admin.createTopic({ name: 'orders', partitions: 30, replicas: 3 }));

  const layout = await settle(readLayout(admin, undefined, {}));
  expect(planBalance(...balanceInput(layout, undefined, MIN_LOAD)).moves).toEqual([]);
  expect(() => evacuationInput(layout, [1, 2, 3])).toThrow('Broker 1 is a dedicated controller');
  const findings = async () => JSON.stringify((await settle(admin.clusterHealth())).findings);
  expect(await findings()).not.toContain('replicas-uneven');

  cluster.kill(4);
  await cluster.time.run(10_000);
  expect(await findings()).toContain('needs another broker to rebuild');
  for (const id of [1, 2, 3]) cluster.kill(id);
});
