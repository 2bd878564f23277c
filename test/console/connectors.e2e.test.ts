/** The shortest way through the connectors' pages. connectors.long.test.ts has the rest. */
import { expect, test } from 'vitest';
import { MockSystem } from '../connect/mock-system.ts';
import { startWebCluster } from '../http/web-cluster.ts';
import { openWorker } from '../worker/http/rig.ts';
import { launchChromium, visit } from './chromium.ts';
import { MARKUP, userAt } from './user-actions.ts';

test('a user fills in the form of a sink, previews a transform, and sees the sink run', async () => {
  const mock = new MockSystem();
  await using browser = await launchChromium();
  await using cluster = await startWebCluster({ settings: ['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1'] });
  await using worker = await openWorker({ cluster: { bootstrap: cluster.bootstrap }, plugins: mock.plugins });
  await Promise.all([worker.start(), cluster.client.admin.createTopic({ name: 'rows', partitions: 1, replicas: 1 })]);
  await cluster.client.producer().send('rows', { value: JSON.stringify({ note: MARKUP }) });
  await using tab = await visit(browser, cluster.url);
  const user = userAt(tab.page);
  await tab.open('#/connectors/new/mock-sink');
  await user.fill({ name: 'out', topics: 'no such topic' });
  await user.sees("is not a topic's name");
  await user.press('Choose topics');
  await user.dialog.getByLabel('no such topic').uncheck();
  await user.field('rows').check();
  await user.confirm('Choose');
  expect(await user.field('topics').inputValue()).toBe('rows');
  await user.field('New transform').selectOption('hoist-field-value');
  await user.press('Add');
  await user.fill({ field: 'wrapped' });
  await user.sees('Valid.');
  await user.press('Show preview');
  const after = await user.field('After hoist-field-value: value').innerText();
  expect(JSON.parse(after)).toEqual({ wrapped: { note: MARKUP } });
  await tab.check('connector-form');
  await user.press('Create…');
  await user.confirm('Create connector');
  await expect.poll(() => user.column('tasks', 2)).toEqual(['running']);
  await expect.poll(() => mock.values).toEqual([JSON.parse(after)]);
});
