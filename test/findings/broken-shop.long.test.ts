/**
 * Breaks examples/sql/shop as its users would, with real PostgreSQL, OpenSearch, a worker and Chromium. An operator and a member of the
 * shop's team watch the console's first page. Each test begins and ends without a finding, and with an index that equals the database.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { launchChromium, visit } from '../console/chromium.ts';
import { userAt } from '../console/user-actions.ts';
import { basic } from '../http/web-cluster.ts';
import { expectSameSales, startTraffic } from '../sql/example/shop.ts';
import { PASSWORD, startSecuredShop } from './secured-shop.ts';
import { payments, receipts, startLedger, startMailer, startReceipts } from './services.ts';

const SHOWN = { timeout: 30_000, interval: 250 };
/** A failed query may wait 30 seconds before it tries again. */
const GONE = { timeout: 60_000, interval: 250 };
const NEW_ORDER = "INSERT INTO orders (customer_id, amount, status) SELECT min(id), 10, 'placed' FROM customers";

const opened = new AsyncDisposableStack();
let shop: Awaited<ReturnType<typeof startSecuredShop>>;
let operator: Awaited<ReturnType<typeof logIn>>;
let bob: typeof operator;
let application: Awaited<ReturnType<typeof startReceipts>>;
let ledger: AsyncDisposable;
let booking = Promise.resolve();

async function logIn(browser: Browser, name: string) {
  const tab = opened.use(await visit(browser, shop.url));
  const user = userAt(tab.page);
  // The broker compiles the console's files for its first visitor, while all the servers are still warming up.
  tab.page.setDefaultTimeout(90_000);
  await tab.open();
  await user.fill({ User: name, Password: PASSWORD });
  await user.press('Log in');
  return { ...tab, ...user };
}

beforeAll(async () => {
  shop = opened.use(await startSecuredShop());
  for (const { name } of [payments, receipts]) await shop.client.admin.createTopic({ name, partitions: 1 });
  application = opened.use(await startReceipts(shop.client, (email) => email!.toLowerCase()));
  ledger = opened.use(startLedger(shop.client, () => booking));
  opened.use(startMailer(shop.client));
  await pay();
  const browser = opened.use(await launchChromium());
  [operator, bob] = await Promise.all([logIn(browser, 'operator'), logIn(browser, 'bob')]);
});
beforeEach(async () => {
  await expectSameSales(shop.database, shop.search);
  await expectHealthy();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.log(shop.workers.at(-1)?.said.slice(-5_000));
  await Promise.all([operator.open(), bob.open()]);
  await expectHealthy();
  await shop.database.query(NEW_ORDER);
  await expectSameSales(shop.database, shop.search);
});
afterAll(() => opened.disposeAsync());

async function pay(email: string | null = 'ada@example.com'): Promise<void> {
  await using producer = shop.client.producer();
  await producer.send(payments, { key: 'order', value: { email } });
}

/** Expands the rows that stand for several findings of one kind, and returns the text of each finding that is then shown. */
async function findingsOn({ page }: typeof operator): Promise<string[]> {
  await page.locator('.finding.collapsed > details:not([open]) > summary').evaluateAll((rows: HTMLElement[]) => {
    for (const row of rows) row.click();
  });
  return (await page.locator('.finding:not(.collapsed)').allInnerTexts()).map((text) => text.replaceAll(/\s+/g, ' '));
}

async function expectHealthy(): Promise<void> {
  for (const viewer of [operator, bob]) {
    const verdict = viewer.page.locator('.answer', { hasText: 'Is the data flowing?' }).locator('.verdict');
    await expect.poll(async () => [await verdict.innerText(), ...(await findingsOn(viewer))], GONE).toEqual(['Yes']);
  }
}

/** Waits until both pages have a finding for each pattern. Carol, who is in no team, must learn nothing. */
async function expectShown(picture: string, ...patterns: RegExp[]): Promise<void> {
  const wanted = expect.arrayContaining(patterns.map((pattern) => expect.stringMatching(pattern)));
  await expect.poll(() => Promise.all([operator, bob].map(findingsOn)), SHOWN).toEqual([wanted, wanted]);
  expect(await (await fetch(`${shop.url}/api/findings`, { headers: basic('carol', PASSWORD) })).json()).toEqual({ findings: [] });
  await bob.check(`shop-${picture}`);
}

async function markAsSeen(): Promise<void> {
  await bob.press('Mark as seen');
  await bob.confirm('Mark as seen');
}

async function sendJson(method: string, url: string, body: object, login = {}): Promise<void> {
  const response = await fetch(url, { method, headers: { ...login, 'content-type': 'application/json' }, body: JSON.stringify(body) });
  expect(response.ok, await response.text()).toBe(true);
}

test('the healthy shop has no finding, whether it is busy or idle, and the graph has all its parts', async () => {
  const watch = async (seconds: number, act?: () => Promise<void>) => {
    for (let second = 0; second < seconds; second++) {
      await Promise.all([act?.(), sleep(1_000)]);
      expect(await findingsOn(operator)).toEqual([]);
    }
  };
  await watch(30);
  await using _traffic = startTraffic(shop.database);
  await watch(30, pay);
  await bob.open('#/flows');
  const flowFrom = (name: string) => bob.field(`The flow from ${name}`).locator('strong').allInnerTexts();
  await expect
    .poll(() => flowFrom('shop-changes'))
    .toEqual(['shop-changes', 'shop.public.customers', 'shop.public.orders', expect.stringMatching(/^CMV_SALES/), 'sales', 'shop-search']);
  expect(await flowFrom('shop.payments')).toEqual(['shop.payments', 'shop-ledger', 'shop-receipts', 'shop.receipts', 'shop-mailer']);
  await bob.check('shop-flows');
});

test("the database's password changes", async () => {
  const session = await shop.database.connect();
  await session.query("ALTER USER postgres PASSWORD 'rotated'");
  await session.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'postgres' AND pid <> pg_backend_pid()");
  await expectShown('password', /^Connector shop-changes .*password authentication failed/);
  await session.query(`ALTER USER postgres PASSWORD '${shop.database.password}'`);
  await session.end();
  await shop.runAs('alice', 'connect', 'restart', 'shop-changes');
});

test('the index turns read-only', async () => {
  const block = (isOn: boolean) => sendJson('PUT', `${shop.search.url}/sales/_settings`, { 'index.blocks.write': isOn });
  await block(true);
  await shop.database.query(NEW_ORDER);
  await expectShown('read-only', /^Connector shop-search .*blocked/);
  await bob.sees(/^(?:Some is waiting|Not all of it)$/);
  await block(false);
});

test("the sink's topic is misspelt", async () => {
  const read = (topics: string) => sendJson('PATCH', `${shop.url}/connectors/shop-search/config`, { topics }, basic('alice', PASSWORD));
  await read('shop.sales');
  await expectShown('misspelt', /^Connector shop-search (?=.*shop\.sales).*not exist/);
  await read('sales');
});

test('somebody writes a record that the query cannot read, and later another', async () => {
  await using producer = shop.client.producer();
  for (const value of ['not JSON', '{"amount": "a lot"}']) {
    const { partition, offset } = await producer.send('shop.public.orders', { key: '1000000', value });
    const place = `shop.public.orders, partition ${partition}, offset ${offset.toLocaleString('en-US')}`;
    if (value === 'not JSON') {
      await expectShown('stopped-query', new RegExp(`^Query CMV_SALES\\S* .*failed.*${place}`));
      const [id] = /CMV_SALES\w*/.exec((await findingsOn(operator)).join())!;
      await sendJson('POST', `${shop.url}/ksql`, { ksql: `RESUME ${id} WITH (ON_ERROR = 'SKIP');` }, basic('alice', PASSWORD));
    }
    await expectShown('bad-record', new RegExp(`^Query CMV_SALES\\S* .*skipped.*${place}`));
    await operator.follow(place);
    await operator.sees(value === 'not JSON' ? /^not JSON$/ : /^"a lot"$/);
    await operator.open();
    await markAsSeen();
    await expectHealthy();
  }
});

test("a new rule denies the query's owner its output", async () => {
  const rule = ['alice', 'write', 'topic:sales', '--deny'];
  await shop.runAs('operator', 'acl', 'add', ...rule);
  await expectShown('denied', /^Query CMV_SALES\S* .*alice.*write.*sales/);
  await shop.runAs('operator', 'acl', 'remove', ...rule);
});

test('the streams application crashes on a null', async () => {
  const crash = expect(application.ended).rejects.toThrow('toLowerCase');
  await pay(null);
  await Promise.all([crash, expectShown('crash', /^Application shop-receipts .*toLowerCase.*shop\.payments, partition 0/)]);
  application = opened.use(await startReceipts(shop.client, (email) => email?.toLowerCase() ?? 'office@example.com'));
});

test("the queue's worker rejects a job", async () => {
  await pay('ada.example.com');
  await expectShown('dead-job', /^Queue shop-mailer .*1 dead.*The address has no @.*shop\.receipts, partition 0/);
  await markAsSeen();
});

test('the consumer hangs', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  booking = promise;
  await pay();
  await expectShown('hang', /^Group shop-ledger .*stalled.*shop\.payments, partition 0/).finally(resolve);
});

test('a topic is purged while its consumer is down', async () => {
  await ledger[Symbol.asyncDispose]();
  await using mailed = shop.client.consumer({ topics: [receipts], from: 'beginning', isolation: 'read_committed' });
  for (const name of ['first', 'second', 'last']) await pay(`${name}@example.com`);
  // The application must have read them, so that only the consumer loses them.
  for await (const { value } of mailed) if (value === 'last@example.com') break;
  await shop.client.admin.deleteRecords([{ topic: payments.name, partition: 0, before: 'end' }]);
  await expectShown('purged', /^Group shop-ledger lost up to 3 records/);
  ledger = opened.use(startLedger(shop.client, () => booking));
  await pay();
  await markAsSeen();
});

test('the only worker is killed', async () => {
  await shop.workers.at(-1)?.end('SIGKILL');
  await expectShown('no-worker', /^Connector shop-changes .*no worker/i, /^Connector shop-search .*no worker/i, /^Query .*no worker/i);
  await shop.startWorker();
});

test('the owner leaves the company, and the operator gives her work to a colleague', async () => {
  const names = ['shop-changes', 'shop-search', 'CMV_SALES'];
  await shop.client.admin.users.remove('alice');
  await expectShown('owner', ...names.map((name) => new RegExp(`^\\w+ ${name}.*alice.*removed`)));
  for (const name of names) {
    await operator.open();
    await expect.poll(() => findingsOn(operator), SHOWN).toContainEqual(expect.stringContaining(name));
    await operator.page.locator('.finding h3').getByRole('link', { name }).first().click();
    await operator.page.getByRole('button', { name: 'Change owner' }).click();
    await operator.fill({ 'New owner': 'bob' });
    await operator.check('shop-new-owner');
    await operator.confirm('Change owner');
    await operator.sees('runs as bob');
  }
});
