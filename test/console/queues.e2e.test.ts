import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../http/api/api-client.ts';
import { startWebCluster, type WebCluster } from '../http/web-cluster.ts';
import { launchChromium, visit } from './chromium.ts';

let cluster: WebCluster;
let browser: Browser;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startWebCluster(), launchChromium()]);
});
afterAll(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

test('a person finds a dead letter, and sends it back', async () => {
  const [api, path] = [new ApiClient(cluster.url), '/api/queues/jobs/mailers'];
  await api.post('/api/topics', { name: 'jobs', partitions: 1 });
  await api.post('/api/topics/jobs/records', { records: [{ value: '<b>bad</b>' }, { value: 'next' }] });
  const { records } = await api.post<{ records: { receipt: string }[] }>(`${path}/receive?limit=1`);
  await api.post(`${path}/ack`, { records: [{ receipt: records[0]!.receipt, outcome: 'reject', reason: '<i>why</i>' }] });

  await using tab = await visit(browser, cluster.url);
  const { page } = tab;
  await tab.open();
  await page.getByRole('link', { name: 'jobs, partition 0, offset 0' }).waitFor();
  await page.locator('[data-kind^=queue-dead]').getByRole('link', { name: 'Show its flow' }).click();
  await expect.poll(() => page.locator('.node strong').allInnerTexts()).toEqual(['jobs', 'mailers']);
  await tab.check('flow');
  await tab.open('#/queues');
  await page.getByRole('table', { name: 'queues' }).waitFor();
  await page.getByRole('link', { name: 'mailers' }).waitFor();
  await tab.check('queues');
  await page.getByRole('link', { name: 'mailers' }).click();
  await page.getByText('Dead letters', { exact: true }).click();
  await page.getByText('<b>bad</b>').waitFor();
  await page.getByText('<i>why</i>').waitFor();
  await tab.check('queue');
  await page.getByRole('button', { name: 'Retry 0:0' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Retry', exact: true }).click();
  await page.getByText('Sent back 1 dead letter.').waitFor();
  expect(await api.get(path)).toMatchObject({ waiting: 2, dead: 0 });
});
