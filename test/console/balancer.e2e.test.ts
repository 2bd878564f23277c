/** The console shows what the balancer moves and why, while it does so. */
import { test } from 'vitest';
import { startWebCluster } from '../http/web-cluster.ts';
import { launchChromium, visit } from './chromium.ts';

test('an empty broker gets its share, and the page follows the moves until the cluster is balanced', { timeout: 180_000 }, async () => {
  await using cluster = await startWebCluster({ brokers: 4 });
  await using browser = await launchChromium();
  const { admin } = cluster.client;
  const setPace = (pace: string) =>
    admin.alterBrokerConfigs(undefined, { set: { 'flotilla.balancer.settle.ms': '0', 'flotilla.balancer.bytes.per.second': pace } });
  await setPace('64KiB');
  await admin.changeBrokerState(4, 'draining');
  await admin.createTopic({ name: 'orders', partitions: 4, replicas: 3 });
  const producer = cluster.client.producer();
  for (let at = 0; at < 400; at++) await producer.send('orders', { partition: at % 4, value: new Uint8Array(100_000) });

  await using tab = await visit(browser, cluster.url);
  const see = (text: string) => tab.page.getByText(text).first().waitFor({ timeout: 60_000 });
  await tab.open('#/cluster?tab=reassignments');
  await see('The balancer is waiting for broker 4 to be undrained.');
  await admin.changeBrokerState(4, 'active');
  await see('evens out replica counts');
  await tab.check('cluster-balancer');
  await setPace('16MiB');
  await see('balanced');
});
