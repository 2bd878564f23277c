/** The shortest way through the SQL page. sql.long.test.ts has the rest. */
import { expect, test } from 'vitest';
import { startWebCluster } from '../http/web-cluster.ts';
import { openWorker } from '../worker/http/rig.ts';
import { launchChromium, visit } from './chromium.ts';
import { sqlUserAt } from './sql-user.ts';
import { MARKUP } from './user-actions.ts';

test("a user goes from a topic's page to its rows, and only that page loads the editor or calls a worker", async () => {
  await using browser = await launchChromium();
  await using cluster = await startWebCluster({ settings: ['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1'] });
  await using worker = await openWorker({ cluster: { bootstrap: cluster.bootstrap } });
  await Promise.all([worker.start(), cluster.client.admin.createTopic({ name: 'orders', partitions: 1, replicas: 1 })]);
  await cluster.client.producer().send('orders', { value: `{"id": 9007199254740993, "note": "${MARKUP}"}` });
  await using tab = await visit(browser, cluster.url);
  const user = sqlUserAt(tab.page);
  const requests: string[] = [];
  tab.page.on('request', (request) => requests.push(request.url()));
  await tab.open('#/topics/orders');
  await user.sees('Query with SQL');
  expect(requests.join()).not.toMatch(/codemirror|ksql/);

  await user.follow('Query with SQL');
  await user.sees('Run a query to see rows.');
  expect(await user.text()).toBe('SELECT * FROM `orders` LIMIT 100;');
  await tab.page.keyboard.press('ControlOrMeta+Enter');
  await expect.poll(user.rows).toEqual([expect.stringContaining(`9007199254740993 ${MARKUP}`)]);
  await tab.check('sql');
  await user.press('Download');
  expect(await user.save('JSON')).toEqual({ name: 'result.jsonl', text: expect.stringContaining('"ID":9007199254740993,') });
});
