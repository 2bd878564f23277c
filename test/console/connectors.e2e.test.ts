/** The shortest way through the connectors' pages. connectors.long.test.ts has the rest. */
import { expect, test } from 'vitest';
import { MockSystem } from '../connect/mock-system.ts';
import { startWebCluster } from '../http/web-cluster.ts';
import { openWorker } from '../worker/http/rig.ts';
import { create } from '../worker/processes.ts';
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

test("a user's changes outlast a tab and keep another user's, and a corrected dead letter reaches the sink", async () => {
  const mock = new MockSystem();
  await using browser = await launchChromium();
  await using cluster = await startWebCluster({ settings: ['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1'] });
  await using worker = await openWorker({ cluster: { bootstrap: cluster.bootstrap }, plugins: mock.plugins });
  await Promise.all([worker.start(), cluster.client.admin.createTopic({ name: 'rows', partitions: 1, replicas: 1 })]);
  await cluster.client.producer().send('rows', { value: '{oops' });
  const errors = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': 'dead' };
  // The broker may not know of the worker yet.
  await create(worker.url, 'out', { 'connector.class': 'mock-sink', topics: 'rows', ...errors });
  await using tab = await visit(browser, cluster.url);
  const user = userAt(tab.page);
  await tab.open('#/connectors/out?tab=configuration');
  await user.fill({ topics: 'rows,more' });
  await user.follow('Offsets');
  const config = `${cluster.url}/connectors/out/config`;
  await fetch(config, { method: 'PATCH', headers: { 'content-type': 'application/json' }, body: '{"errors.log.enable":"true"}' });
  await user.follow('Configuration unsaved');
  expect(await user.field('topics').inputValue()).toBe('rows,more');
  await tab.check('connector-unsaved');
  await user.press('Save…');
  await user.confirm('Save changes');
  expect(await (await fetch(config)).json()).toMatchObject({ topics: 'rows,more', 'errors.log.enable': 'true', ...errors });

  await user.follow('Dead letters');
  await user.press('0 · 0');
  await user.press('Edit and send again');
  expect(await user.field('Topic').inputValue()).toBe('rows');
  await user.fill({ Value: '{"n":1}' });
  await user.confirm('Send');
  await expect.poll(() => mock.values).toEqual([{ n: 1 }]);

  await tab.open('#/connectors/new/mock-source');
  await user.field('Value as JSON').waitFor();
  expect(await user.field('Record').innerText()).not.toContain('From the source');
});
