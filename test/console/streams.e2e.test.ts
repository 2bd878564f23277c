import { expect, test } from 'vitest';
import { customers, notifications, shipments, shipping } from '../../examples/streams/shipping.ts';
import { startWebCluster } from '../http/web-cluster.ts';
import { launchChromium, visit } from './chromium.ts';
import { userAt } from './user-actions.ts';

test('a user finds an application, and sees its topology, its tasks and that it has stopped', async () => {
  await using browser = await launchChromium();
  await using cluster = await startWebCluster({ settings: ['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1'] });
  const { client } = cluster;
  await using tab = await visit(browser, cluster.url);
  const user = userAt(tab.page);
  await tab.open('#/streams');
  await user.sees('No streams applications.');
  for (const { name } of [shipments, customers, notifications]) await client.admin.createTopic({ name, partitions: 1 });
  await client.producer().send(shipments, { key: 'parcel', value: { customerId: 'ada', status: 'packed' } });
  await using running = await shipping.start(client, { directory: false });
  await tab.page.getByRole('link', { name: 'shipping' }).click();
  await expect.poll(() => user.column('tasks', 3)).toEqual(['running', 'running']);
  const boxes = () => tab.page.getByRole('group', { name: 'Topology' }).locator('title').allTextContents();
  await expect
    .poll(boxes)
    .toEqual(expect.arrayContaining([expect.stringMatching(/^with-customer-repartition: .*, 0 behind$/), 'notifications: output']));
  await tab.check('streams');
  await running.close();
  await user.sees('No task is running.');
});
