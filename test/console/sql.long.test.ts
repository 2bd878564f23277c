/** The SQL page under `flotilla dev`, with its real worker, and on a cluster with logins behind a proxy's prefix. */
import { writeFileSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { aclsOf } from '../../src/cli/access/acl-words.ts';
import { connect } from '../../src/client/connect.ts';
import type { EntityOf } from '../../src/contracts/sql-http.ts';
import { CLUSTER_SECRET, initialUsers } from '../broker/access/secured-broker.ts';
import { startWebCluster } from '../http/web-cluster.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { openWorker } from '../worker/http/rig.ts';
import { Running } from '../worker/processes.ts';
import { launchChromium, PHONE, visit } from './chromium.ts';
import { startProxy } from './proxy.ts';
import { sqlUserAt } from './sql-user.ts';
import { MARKUP } from './user-actions.ts';

const DARK = { colorScheme: 'dark' } as const;
const json = (topic: string) => `WITH (KAFKA_TOPIC = '${topic}', PARTITIONS = 1, VALUE_FORMAT = 'JSON')`;

async function startDev() {
  await using stack = new AsyncDisposableStack();
  const directory = stack.use(new TemporaryDirectory());
  const port = await freePorts(1);
  await stack.use(new Running(['dev', '--brokers=1', `--port=${port}`, '--data=data'], { cwd: directory.path })).says(/^ready /m);
  const client = stack.use(await connect({ bootstrap: `127.0.0.1:${port}` }));
  const url = `http://127.0.0.1:${port}`;
  const ksql = async (statements: string) => {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ ksql: statements }) };
    const answer = await fetch(`${url}/ksql`, request);
    if (!answer.ok) throw new Error(await answer.text());
    return answer.json();
  };
  return Object.assign(stack.move(), { url, directory, client, ksql });
}

let browser: Browser;
let dev: Awaited<ReturnType<typeof startDev>>;
beforeAll(async () => {
  [browser, dev] = await Promise.all([launchChromium(), startDev()]);
});
afterAll(() => Promise.all([browser.close(), dev.disposeAsync()]));

async function openPage(options = {}) {
  const tab = await visit(browser, dev.url, options);
  await tab.open('#/sql');
  const user = sqlUserAt(tab.page);
  await user.sees('Run a query to see rows.');
  return { ...tab, user };
}

async function pushQueries(): Promise<number> {
  const [{ queries }] = (await dev.ksql('SHOW QUERIES;')) as [EntityOf<'queries'>];
  return queries.filter(({ queryType }) => queryType === 'PUSH').length;
}

test('with no worker the page says how to start one, and the editor keeps its text but no secret', async () => {
  await using cluster = await startWebCluster({ settings: ['offsets.topic.num.partitions=1'] });
  await using tab = await visit(browser, cluster.url);
  const user = sqlUserAt(tab.page);
  await tab.open('#/sql');
  await user.sees('flotilla worker');
  await user.run("CREATE SINK CONNECTOR c WITH ('password' = 'hunter2');", 'failed');
  expect(await user.latest.innerText()).not.toContain('hunter2');
  await user.editor.press('ControlOrMeta+End');
  await tab.page.keyboard.insertText('\nSELECT 1 +');
  await user.editor.press('ControlOrMeta+Enter');
  await user.sees(/^Line 2: /);
  await user.editor.locator('.mistake').waitFor();
  await tab.check('sql-no-worker');
  await tab.page.reload();
  await user.editor.waitFor();
  expect(await user.text()).toMatch(/^-- A statement that may hold a secret was not saved\.\s+SELECT 1 \+$/);
});

test('a newcomer gets rows in one click, and a chart in another, also on a phone', async () => {
  await using tab = await openPage(PHONE);
  const { user } = tab;
  await tab.check('sql-empty-phone');
  await user.press('Create an example stream');
  await expect.poll(async () => (await user.rows()).sort()).toEqual(['cocoa 2', 'coffee 5', 'tea 7']);
  await user.choose('Show as', 'Chart');
  expect((await user.field('Bars').locator('li').allTextContents()).sort()).toEqual(['cocoa2', 'coffee5', 'tea7']);
  await user.latest.scrollIntoViewIfNeeded();
  await tab.check('sql-bars-phone');
  await user.press('Query EXAMPLE_ORDERS');
  expect(await user.text()).toMatch(/GROUP BY item;\n\nSELECT \* FROM EXAMPLE_ORDERS LIMIT 100;$/);
});

test('the editor completes, marks a mistake, and works by keyboard', async () => {
  await dev.client.admin.createTopic({ name: 'page-views', partitions: 1 });
  await dev.client.producer().send('page-views', { value: '{"referrer": "search", "ms": 8}' });
  await using tab = await openPage(DARK);
  const { user, page } = tab;
  const { keyboard } = page;
  /** CodeMirror ignores keys for a moment after its list has opened. */
  const take = async (name: RegExp) => {
    await page.getByRole('option', { name, selected: true }).waitFor();
    await page.waitForTimeout(150);
    await keyboard.press('Tab');
  };
  await user.editor.pressSequentially('show types');
  await page.getByRole('option', { name: 'TYPES', selected: true }).waitFor();
  await page.waitForTimeout(150);
  await keyboard.type('\n;');
  expect(await user.text()).toBe('show types\n;');
  await user.write('SHOW TYPES;\nSELECT  FROM ');
  await keyboard.type('page');
  await take(/^page-views/);
  for (const key of ['Home', ...Array(7).fill('ArrowRight')]) await keyboard.press(key);
  await keyboard.type('ucas');
  await user.sees('UCASE(STRING) => STRING');
  await tab.check('sql-completion-dark');
  await take(/^UCASE/);
  await keyboard.type('(refe');
  await take(/^REFERRER/);
  await keyboard.type('), ms/2, mss');
  await keyboard.press('ControlOrMeta+Enter');
  await user.sees(/^Line 2: .*Did you mean MS\? No record of page-views has the field mss\.$/);
  expect(await user.editor.locator('.mistake').innerText()).toBe('mss');
  await tab.check('sql-mistake-dark');
  await keyboard.press('Backspace');
  expect(await user.editor.locator('.mistake').count()).toBe(0);
  await keyboard.press('ControlOrMeta+Enter');
  await expect.poll(user.rows).toEqual(['SEARCH 4 8']);
  await keyboard.press('Tab');
  expect(await page.evaluate(() => document.activeElement?.textContent)).toBe('Run');
});

test("a table's rows change in place, and Stop and leaving the page end the query", async () => {
  await dev.ksql(`CREATE TABLE prices (item STRING PRIMARY KEY, price DECIMAL(22, 2)) ${json('prices')};`);
  const producer = dev.client.producer();
  const send = (key: string, price?: string) => producer.send('prices', { key, value: price === undefined ? null : `{"price": ${price}}` });
  for (const key of ['tea', MARKUP, 'cocoa']) await send(key, '1');
  await using tab = await openPage();
  const { user } = tab;
  await user.run("SET 'flotilla.sql.on.error' = 'skip'; SELECT * FROM prices EMIT CHANGES;", 'running');
  await expect.poll(user.rows).toEqual(['tea 1.00', `${MARKUP} 1.00`, 'cocoa 1.00']);
  await user.follow('Queries');
  await send('tea', '12345678901234567890.10');
  await send('cocoa');
  await send('bad', '"none"');
  await user.follow('Editor');
  await expect.poll(user.rows).toEqual(['tea 12345678901234567890.10', `${MARKUP} 1.00`]);
  await user.sees('1 row failed.');
  await tab.check('sql-table');
  await expect.poll(pushQueries).toBe(1);
  await user.press('Stop');
  await user.sees('stopped');
  await expect.poll(pushQueries).toBe(0);
  await user.run('SELECT COUNT(*) FROM prices EMIT CHANGES;', 'running');
  await expect.poll(user.rows).toEqual(['2']);
  await tab.page.getByRole('link', { name: 'Topics' }).click();
  await expect.poll(pushQueries).toBe(0);
});

test('it keeps a bounded number of rows, and draws lines over time', async () => {
  await dev.ksql(`CREATE STREAM readings (room STRING, n INT, celsius DOUBLE) ${json('readings')};`);
  const producer = dev.client.producer();
  const reading = (n: number) => ({ room: ['attic', 'cellar', 'porch'][n % 3], n, celsius: 8 * (n % 3) + 10 * Math.sin(n / 900) });
  // The readings begin on the hour, so that they fill exactly 40 windows for each room.
  const start = (Math.floor(Date.now() / 3_600_000) - 4) * 3_600_000;
  await Promise.all(
    Array.from({ length: 12_000 }, (_, n) =>
      producer.send('readings', { value: JSON.stringify(reading(n)), timestamp: start + n * 1_000 }),
    ),
  );
  await using tab = await openPage(DARK);
  const { user } = tab;
  await user.run('SELECT n FROM readings;');
  await user.sees('the first 10,000 rows');
  await user.press('Download');
  await user.sees('The file has only the first 10,000 rows.');
  await tab.check('sql-download-dark');
  const { name, text } = await user.save('CSV');
  expect([name, text.trim().split('\r\n').length]).toEqual(['result-partial.csv', 10_001]);
  await user.run('SELECT n FROM readings EMIT CHANGES;', 'running');
  await user.sees('the newest 10,000 of 12,000 rows');
  expect((await user.rows())[0]).toBe('11999');
  await user.run(
    'SELECT room, WINDOWSTART, AVG(celsius) AS mean\nFROM readings WINDOW TUMBLING (SIZE 5 MINUTES)\nGROUP BY room EMIT CHANGES;',
    'running',
  );
  await user.sees(/^120 rows from/);
  await user.choose('Show as', 'Chart');
  await expect.poll(() => user.field('MEAN over time').locator('path.line').count()).toBe(3);
  await tab.check('sql-lines-dark');
});

test('variables last for the page, and other answers are readable', async () => {
  await using tab = await openPage();
  const { user } = tab;
  await user.run(`DEFINE name = 'notes'; CREATE STREAM notes (id INT KEY, body STRING, tags ARRAY<STRING>) ${json('notes')};`);
  await user.run(`INSERT INTO \${name} VALUES (1, '${'long '.repeat(50)}end', ARRAY['a']); SELECT * FROM \${name};`);
  await user.press('Show all of BODY');
  expect(await user.field('The whole value').innerText()).toMatch(/long end$/);
  await user.confirm('Close');
  await user.run('PRINT notes FROM BEGINNING LIMIT 1;');
  await user.sees(/long long/);
  await user.run("SET 'auto.offset.reset' = 'sometimes';", 'failed');
  const shown = [
    'TOPICS EXTENDED',
    'FUNCTIONS',
    'PROPERTIES',
    'VARIABLES',
    'TYPES',
    'QUERIES',
    'CONNECTORS',
    'CONNECTOR PLUGINS',
    'STREAMS',
  ];
  const others = 'DESCRIBE FUNCTION concat;\nEXPLAIN SELECT body FROM notes EMIT CHANGES;\nDESCRIBE notes EXTENDED;';
  await user.run(`${shown.map((what) => `SHOW ${what};`).join(' ')}\n${others}`);
  expect(await user.rows()).toEqual(['ID INTEGER key', 'BODY STRING', 'TAGS ARRAY<STRING>']);
  expect(await tab.page.locator('main').innerText()).not.toMatch(/undefined|\[object|@type/);
  await tab.check('sql-answers');
});

test('SHOW MATERIALIZED VIEWS gives a table with the state and the key of each view', async () => {
  await dev.ksql(`CREATE STREAM visits (page STRING) ${json('visits')};
CREATE MATERIALIZED VIEW hits AS SELECT page, count(*) AS n FROM visits GROUP BY page;`);
  onTestFinished(() => dev.ksql('DROP MATERIALIZED VIEW hits DELETE TOPIC; DROP STREAM visits DELETE TOPIC;'));
  await using tab = await openPage();
  await tab.user.run('SHOW MATERIALIZED VIEWS;');
  expect(await tab.user.rows()).toEqual([expect.stringMatching(/^hits (building|running) (–|\d+) (–|[\d.]+ \w+) page hits \w+$/i)]);
  await tab.user.run('DESCRIBE hits;');
  expect(await tab.user.latest.innerText()).toMatch(/Materialized view\s+hits/i);
});

test('a user follows a persistent query in the graph, and pauses, resumes and terminates it', async () => {
  writeFileSync(dev.directory.join('lines.txt'), '{"level": "error"}\nno JSON\n{"level": "info"}\n');
  await using tab = await openPage();
  const { user, page } = tab;
  await user.run(`CREATE STREAM logs (level STRING) ${json('logs')};
CREATE SOURCE CONNECTOR \`log-file\` WITH ('connector.class' = 'file-source', 'file' = 'lines.txt', 'topic' = 'logs',
  'value.converter' = 'org.apache.kafka.connect.storage.StringConverter');
CREATE TABLE levels WITH (ON_ERROR = 'SKIP') AS SELECT level, COUNT(*) AS n FROM logs GROUP BY level;`);
  await user.follow('Graph');
  await expect
    .poll(() => user.field('The flow from log-file').getByRole('link').allInnerTexts())
    .toEqual([
      expect.stringMatching(/^source\nlog-file\n/),
      expect.stringMatching(/^stream LOGS\nlogs\n/),
      expect.stringMatching(/^query\nCTAS_LEVELS_\d+\n.* 0 behind\n1 finding$/),
      expect.stringMatching(/^table LEVELS\nLEVELS\n/),
    ]);
  await tab.check('sql-graph');
  await page.getByRole('link', { name: /CTAS_LEVELS/ }).click();
  await user.follow('Open its page');
  await expect.poll(() => user.column('queries', 7)).toEqual(['1']);
  const [id = ''] = await page.locator('summary').allInnerTexts();
  await page.locator('summary').click();
  await tab.check('sql-queries');

  await using phone = await visit(browser, dev.url, { ...PHONE, ...DARK });
  await phone.open('#/sql?tab=graph');
  await phone.page.getByRole('link', { name: /log-file/ }).waitFor();
  await phone.check('sql-graph-phone');
  await phone.open('#/streams');
  await sqlUserAt(phone.page).sees('No streams applications.');
  await sqlUserAt(phone.page).follow('the SQL page');
  await sqlUserAt(phone.page).sees(id);
  await phone.check('sql-queries-phone');

  for (const [verb, state] of Object.entries({ Pause: 'paused', Resume: 'running' })) {
    await user.press(`${verb} ${id}`);
    await user.confirm(verb);
    await expect.poll(() => user.column('queries', 2)).toEqual([state]);
  }
  await user.press(`Terminate ${id}`);
  await user.fill({ [`Type ${id} to confirm`]: id });
  await user.confirm('Terminate');
  await user.sees('No persistent queries.');
  await user.follow('Editor');
  await user.run('SELECT * FROM levels;');
  expect(await user.latest.locator('.notice.warn').first().innerText()).toContain('terminated');
  await tab.check('sql-warning');
});

test("with logins and behind a proxy, the page has the user's rights, and says when its worker is lost", async () => {
  const password = 'pässword: 1';
  const users = await initialUsers({ worker: password, alice: password });
  const settings = ([open, secured]: readonly number[]) => [
    `listeners=PLAINTEXT://127.0.0.1:${open},SASL_PLAINTEXT://127.0.0.1:${secured}`,
    ...['sasl.enabled.mechanisms=SCRAM-SHA-256', 'authorizer.class.name=StandardAuthorizer', 'super.users=User:ANONYMOUS;User:worker'],
    ...['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1', CLUSTER_SECRET, users],
  ];
  await using cluster = await startWebCluster({ settings });
  const { admin } = cluster.client;
  const url = cluster.secondUrls[0]!;
  await admin.acls.create(aclsOf({ user: 'alice', operations: 'read', resources: ['topic:rows'] }));
  for (const name of ['rows', 'salaries']) {
    await admin.createTopic({ name, partitions: 1, replicas: 1 });
    await cluster.client.producer().send(name, { value: '{"n": 1}' });
  }
  await using worker = new AsyncDisposableStack();
  await worker.use(await openWorker({ cluster: { bootstrap: new URL(url).host, sasl: { username: 'worker', password } } })).start();
  await using proxy = await startProxy(url);
  await using tab = await visit(browser, proxy.url);
  const user = sqlUserAt(tab.page);
  await tab.open('#/sql');
  await user.fill({ User: 'alice', Password: password });
  await user.press('Log in');
  await user.press('Show rows');
  await expect.poll(user.rows).toEqual([expect.stringMatching(/1$/)]);
  expect(await user.field('Topics').getByRole('button').allInnerTexts()).toEqual(['rows']);
  await user.run('SELECT n FROM salaries;', 'failed');
  await user.run("SET 'auto.offset.reset' = 'latest'; SELECT n FROM `rows` EMIT CHANGES;", 'running');
  await user.sees('Waiting for rows');
  await cluster.client.producer().send('rows', { value: '{"n": 2}' });
  await expect.poll(user.rows).toEqual(['2']);
  await worker.disposeAsync();
  await user.latest.getByRole('alert').waitFor();
  await user.sees('No worker is running.');
  expect(await user.rows()).toEqual(['2']);
});
