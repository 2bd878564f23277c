import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Operation } from '../../src/http/api/openapi.ts';
import { ApiClient } from '../http/api/api-client.ts';
import { startWebCluster, type WebCluster } from '../http/web-cluster.ts';
import { launchChromium, PHONE, visit } from './chromium.ts';

let cluster: WebCluster;
let browser: Browser;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startWebCluster(), launchChromium()]);
});
afterAll(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

test('a person finds an operation, reads its shapes and gets a curl line', async () => {
  await using tab = await visit(browser, cluster.url);
  const { page } = tab;
  await tab.open('#/api');
  await page.getByRole('heading', { name: 'Topics' }).waitFor();
  await tab.check('api');
  await page.getByLabel('Search operations').fill('post {topic}/partitions');
  await page.getByRole('link', { name: '/api/topics/{topic}/partitions' }).click();
  expect(await page.getByRole('group', { name: 'The same with curl' }).textContent()).toBe(
    `curl -X POST ${cluster.url}/api/topics/TOPIC/partitions -H 'Content-Type: application/json' -d '{"partitions":1}'`,
  );
  expect(await page.getByRole('group', { name: 'Body' }).textContent()).toContain(
    '// The new total number of partitions.\n  partitions: integer\n',
  );
  await tab.check('api-operation');
});

test('each kind of operation has a page, also on a phone', async () => {
  await using tab = await visit(browser, cluster.url, PHONE);
  await tab.open('#/api');
  await tab.page.getByRole('heading', { name: 'Topics' }).waitFor();
  await tab.check('api-phone');
  const operations = Object.values((await new ApiClient(cluster.url).document()).paths).flatMap((methods) => Object.values(methods));
  // Operations with the same statuses and media types are rendered in the same way.
  const kindOf = ({ responses, requestBody }: Operation) => `${Object.keys(responses)} ${Object.keys(requestBody?.content ?? {})}`;
  for (const { operationId, summary } of new Map(operations.map((each) => [kindOf(each), each])).values()) {
    await tab.open(`#/api/${operationId}`);
    await tab.page.getByRole('heading', { name: summary, exact: true, level: 1 }).waitFor();
  }
  await tab.open('#/api/listOffsets');
  await tab.page.getByRole('heading', { name: 'Parameters' }).waitFor();
  await tab.check('api-operation-phone');
});
