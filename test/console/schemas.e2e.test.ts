import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startWebCluster, type WebCluster } from '../http/web-cluster.ts';
import { launchChromium, PHONE, visit } from './chromium.ts';
import { inShell, MARKUP, upload, userAt } from './user-actions.ts';

let cluster: WebCluster;
let browser: Browser;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startWebCluster(), launchChromium()]);
});
afterAll(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

const money = JSON.stringify({ type: 'record', name: 'Money', fields: [{ name: 'cents', type: 'long' }] });
const order = (...more: object[]) =>
  JSON.stringify(
    { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'string' }, { name: 'total', type: 'Money' }, ...more] },
    null,
    2,
  );

test('a subject from its first version to its permanent deletion', async () => {
  const { schemas } = cluster.client.admin;
  await cluster.client.admin.createTopic({ name: 'orders' });
  const odd = `a/b %2F ${MARKUP}`;
  await schemas.register(odd, { type: 'AVRO', schema: money });
  await using tab = await visit(browser, cluster.url);
  const person = userAt(tab.page);

  await tab.open('#/topics/orders');
  await person.press('Register orders-value');
  await upload(person.field('From a file'), 'order.avsc', Buffer.from(`\ufeff${order().replaceAll('\n', '\r\n')}`, 'utf16le'));
  await person.dialog.getByRole('alert').getByText('Money').waitFor();
  await person.fill({ References: `Money=${odd}:1` });
  await person.confirm('Register');

  await person.press('New version');
  await person.fill({ Schema: order({ name: 'note', type: 'string' }, { name: 'rush', type: 'boolean' }) });
  await person.sees('Consumers with this schema cannot read records written with version 1.');
  expect(await person.dialog.getByRole('listitem').allInnerTexts()).toEqual([
    expect.stringContaining('note'),
    expect.stringContaining('rush'),
  ]);
  expect(await person.button('Register').isDisabled()).toBe(true);
  await tab.check('schema-refused');
  const second = order({ name: 'note', type: 'string', default: '' });
  await person.fill({ Schema: second });
  const line = await person.command();
  await person.confirm('Register');
  await person.sees('Changes from version 1 to 2');
  await expect.poll(() => tab.page.locator('ins').allInnerTexts()).toContainEqual(expect.stringContaining('"name": "note"'));
  await tab.page.getByRole('link', { name: 'orders', exact: true }).waitFor();
  await tab.check('subject');

  const directory = mkdtempSync(join(tmpdir(), 'flotilla-console-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'schema.avsc'), second);
  expect(await inShell(line, directory)).toContain('already has this schema as version 2');

  await person.press('Compatibility BACKWARD (default)');
  await person.field('Compatibility').selectOption('FULL');
  await tab.check('schema-level');
  await person.confirm('Save');
  expect(await schemas.compatibility('orders-value')).toBe('FULL');

  await person.follow(`${odd}, version 1`);
  await person.sees('orders-value, version 2');
  expect(await tab.page.getByRole('heading', { level: 1 }).innerText()).toBe(odd);
  await person.press('Mode READWRITE (default)');
  await person.field('Mode').selectOption('READONLY');
  await person.confirm('Save');
  await person.button('Mode READONLY').waitFor();
  await person.follow('Schemas');
  await expect.poll(() => person.column('subjects', 1)).toEqual([odd, 'orders-value']);
  expect(await tab.page.locator('main img, main b').count()).toBe(0);
  await tab.check('subjects');

  await using phone = await visit(browser, cluster.url, { ...PHONE, colorScheme: 'dark' });
  await phone.open('#/schemas/orders-value');
  await userAt(phone.page).sees('Changes from');
  await phone.check('subject-phone');

  await person.follow('orders-value');
  await person.press('Delete version');
  await person.fill({ 'Type orders-value to confirm': 'orders-value' });
  await person.confirm('Delete');
  expect(await schemas.versions('orders-value')).toEqual([1]);
  await person.press('Delete subject');
  await person.fill({ 'Type orders-value to confirm': 'orders-value' });
  await person.confirm('Delete');
  await person.press('Delete permanently');
  await person.sees('removes orders-value with 2 versions permanently');
  await person.fill({ 'Type orders-value to confirm': 'orders-value' });
  await tab.check('schema-delete');
  await person.confirm('Delete permanently');
  await person.field('Show deleted').check();
  await expect.poll(() => person.column('subjects', 1)).toEqual([odd]);
});

test('a broker without a registry and without downloads says so, and offers neither', async () => {
  await using plain = await startWebCluster({ settings: ['flotilla.schema.registry=off', 'flotilla.http.downloads=off'] });
  await plain.client.admin.createTopic({ name: 'notes' });
  await using producer = plain.client.producer();
  await producer.send('notes', { value: 'hello' });
  await using tab = await visit(browser, plain.url);
  const person = userAt(tab.page);
  await tab.open('#/schemas/notes-value');
  await person.sees('The schema registry is off.');
  await tab.open('#/topics/notes?tab=records');
  await person.sees('hello');
  expect(await person.button('Download').count()).toBe(0);
});

test('the dialog that deletes _schemas says that the schemas go with it, and shows the refusal', async () => {
  await cluster.client.admin.schemas.register('kept', { type: 'AVRO', schema: money });
  await using tab = await visit(browser, cluster.url);
  const person = userAt(tab.page);
  await tab.open('#/topics/_schemas?tab=settings');
  await person.press('Delete');
  await person.sees('These records are the schemas of the registry.');
  await person.fill({ 'Type _schemas to confirm': '_schemas' });
  await person.button('Delete topic').click();
  await person.sees('flotilla.unprotected.topics=_schemas');
  expect(await cluster.client.admin.schemas.subjects()).toContain('kept');
});
