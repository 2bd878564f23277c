import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startWebCluster, type WebCluster } from '../http/web-cluster.ts';
import { launchChromium, visit } from './chromium.ts';

let cluster: WebCluster;
let browser: Browser;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startWebCluster(), launchChromium()]);
});
afterAll(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

test('the console opens, and says when an address has no page', async () => {
  await using tab = await visit(browser, cluster.url);
  await tab.open();
  await tab.page.getByRole('heading', { name: 'Overview' }).waitFor();
  await tab.check('overview');
  await tab.open('#/100%');
  await expect.poll(() => tab.page.title()).toBe('No such page · Flotilla');
});
