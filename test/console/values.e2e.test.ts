/** Decimals, dates and binary numbers in the console, from the form or the file to the stored bytes. */
import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ProducerRecord } from '../../src/client/index.ts';
import { startWebCluster, type WebCluster } from '../http/web-cluster.ts';
import { launchChromium, visit } from './chromium.ts';
import { inShell, upload, userAt } from './user-actions.ts';

const price = { name: 'price', type: { type: 'bytes', logicalType: 'decimal', precision: 12, scale: 2 } };
const day = { name: 'day', type: { type: 'int', logicalType: 'date' } };
const bill = { type: 'record', name: 'Bill', fields: [price, day] };
/** Avro's bytes for 2026-01-31, and for some prices, in hex. */
const DAY = '88c002';
const PRICES = { '40.58': '040fda', '10.67': '04042b', '1234.00': '0601e208' };

let cluster: WebCluster;
let browser: Browser;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startWebCluster(), launchChromium()]);
});
afterAll(() => Promise.all([browser.close(), cluster[Symbol.asyncDispose]()]));

const bytes = (hex: string) => Buffer.from(hex, 'hex');

async function fill(topic: string, records: readonly ProducerRecord[] = []): Promise<void> {
  await cluster.client.admin.createTopic({ name: topic, partitions: 1, ifNotExists: true });
  await using producer = cluster.client.producer();
  await Promise.all(records.map((record) => producer.send(topic, record)));
}

/** Creates a topic of bills. Resolves to a function that gives a bill's bytes in hex. */
async function billsIn(topic: string) {
  await fill(topic);
  const { id } = await cluster.client.admin.schemas.register(`${topic}-value`, { type: 'AVRO', schema: JSON.stringify(bill) });
  return (amount: keyof typeof PRICES) => `${id.toString(16).padStart(10, '0')}${PRICES[amount]}${DAY}`;
}

/** Keys, values and headers in hex. */
async function stored(topic: string) {
  const hex = (part: Uint8Array | null) => part && Buffer.from(part).toString('hex');
  const records = [];
  await using consumer = cluster.client.consumer({ topics: [topic], from: 'beginning', until: 'end' });
  for await (const { key, value, headers } of consumer)
    records.push({ key: hex(key), value: hex(value), headers: headers.map((each) => `${each.key}=${hex(each.value)}`) });
  return records;
}

const storedValues = async (topic: string) => (await stored(topic)).map(({ value }) => value);

async function pick(page: Page, name: string, content: string | Buffer): Promise<void> {
  await userAt(page).press('Upload');
  await upload(userAt(page).field('File'), name, Buffer.from(content));
}

test('decimals and dates are readable, a filter compares decimals, and an edited record has the right bytes', async () => {
  const hexOf = await billsIn('bills');
  await fill('bills', [{ value: bytes(hexOf('40.58')) }, { value: bytes(hexOf('1234.00')) }]);
  await using tab = await visit(browser, cluster.url);
  const person = userAt(tab.page);
  const values = () => person.column('records', 4);
  await tab.open('#/topics/bills?tab=records');
  const [small, large] = ['40.58', '1234.00'].map((amount) => expect.stringContaining(`{"price":"${amount}","day":"2026-01-31"}`));
  await expect.poll(values).toEqual([large, small]);
  expect(await inShell(await person.command())).toContain('"1234.00"');
  // As text, 1234.00 would come before 200.
  for (const [filter, found] of Object.entries({ 'value.price > 200': large, 'value.price == 40.58': small })) {
    await person.fill({ 'Filter (CEL)': filter });
    await person.press('Search');
    await expect.poll(values).toEqual([found]);
  }
  await person.press('0 · 0');
  await person.sees('"price": "40.58"');
  await tab.check('values-records');

  await person.press('Edit and send again');
  const text = await person.field('Value').inputValue();
  await person.fill({ Value: text.replace('40.58', '10.678') });
  await person.press('Send');
  expect(await person.dialog.getByRole('alert').innerText()).toContain('$.price');
  await person.fill({ Value: text.replace('40.58', '10.67') });
  await inShell(await person.command());
  await person.confirm('Send');
  expect((await storedValues('bills')).slice(2)).toEqual([hexOf('10.67'), hexOf('10.67')]);
});

test('int64 keys are shown, searched and written, also if a decoder is saved', async () => {
  const small = '000000000000002a';
  const large = '0020000000000001';
  const negative = 'ffffffffffffffff';
  await fill(
    'longs',
    [small, large].map((key) => ({ key: bytes(key), value: 'x' })),
  );
  await using tab = await visit(browser, cluster.url);
  const person = userAt(tab.page);
  const keys = () => person.column('records', 3);
  await tab.open('#/topics/longs?tab=records');
  await person.press('Decoder');
  await person.choose('What to decode', 'Keys');
  await person.fill({ Schema: '"double"' });
  await person.confirm('Save');
  await person.field('Keys as').selectOption('int64');
  await expect.poll(keys).toEqual(['9007199254740993', '42']);
  await person.fill({ Key: '9007199254740993' });
  await person.press('Search');
  await expect.poll(keys).toEqual(['9007199254740993']);
  expect(await inShell(await person.command())).toContain('"key":9007199254740993');

  await person.press('0 · 1');
  await person.press('Edit and send again');
  expect(await person.field('Key').inputValue()).toBe('9007199254740993');
  await person.fill({ Key: '-1' });
  await person.confirm('Send');
  await person.choose('Which records', 'Live');
  await person.sees('Waiting for records.');
  await person.press('Produce');
  await person.choose('Format of the key', 'Number');
  await person.fill({ Key: '1.5', Value: 'y' });
  await person.sees('Enter a whole number');
  await person.fill({ Key: '9223372036854775808' });
  await person.press('Send');
  await person.dialog.getByRole('alert').waitFor();
  await person.fill({ Key: '9007199254740993' });
  await person.confirm('Send');
  await expect.poll(keys).toEqual(['9007199254740993']);
  expect((await stored('longs')).map(({ key }) => key)).toEqual([small, large, negative, large]);
});

test('Produce starts from an example that can be sent, and never overwrites typed text', async () => {
  await billsIn('examples');
  const { schemas } = cluster.client.admin;
  const note = { name: 'note', type: 'string', default: '' };
  await schemas.register('examples-value', { type: 'AVRO', schema: JSON.stringify({ ...bill, fields: [price, day, note] }) });
  await schemas.register('examples-key', { type: 'PROTOBUF', schema: 'syntax = "proto3"; message Id { int64 id = 1; }' });
  await using tab = await visit(browser, cluster.url);
  const person = userAt(tab.page);
  const typed = (label = 'Value') => person.field(label).inputValue();
  await tab.open('#/topics/examples?tab=records');
  await person.press('Produce');
  await expect.poll(() => typed()).toContain('"note"');
  await expect.poll(() => typed('Key')).toContain('"id"');
  await tab.check('values-produce');
  await person.field('Schema version of the value').selectOption('1');
  await expect.poll(() => typed()).not.toContain('"note"');
  const example = JSON.stringify(JSON.parse(await typed()));
  await inShell(await person.command());
  await person.confirm('Send');
  await expect.poll(() => person.column('records', 4)).toEqual(Array(2).fill(expect.stringContaining(example)));
  const [byCli, byPage] = await stored('examples');
  expect(byPage).toEqual(byCli);

  const held = Promise.withResolvers<void>();
  await tab.page.route('**/records/example?*', (route) => held.promise.then(() => route.continue()));
  await person.press('Produce');
  await person.fill({ Value: '{"price": 1' });
  const answered = tab.page.waitForResponse(/records\/example\?part=value/);
  held.resolve();
  await (await answered).finished();
  await expect.poll(() => typed('Key')).toContain('"id"');
  await person.choose('Format of the value', 'Text');
  await person.choose('Format of the value', 'Schema');
  await person.field('Schema version of the value').selectOption('1');
  await person.choose('Format of the key', 'Text');
  expect([await typed('Key'), await typed()]).toEqual(['', '{"price": 1']);
});

test('plain events and a spreadsheet are uploaded with the schema, and a file without records says so', async () => {
  const hexOf = await billsIn('files');
  await using tab = await visit(browser, cluster.url);
  const person = userAt(tab.page);
  await tab.open('#/topics/files?tab=records');
  await pick(tab.page, 'events.jsonl', '{"price":"10.67","day":"2026-01-31"}\n{"price":40.58,"day":20484}\n');
  await person.confirm('Send');
  expect(await storedValues('files')).toEqual([hexOf('10.67'), hexOf('40.58')]);

  await pick(tab.page, 'empty.csv', 'price,day\r\n');
  await person.press('Send');
  await person.sees(/^Nothing was sent\. \w/);
  await upload(person.field('File'), 'bills.csv', Buffer.from('\ufeffBills of January;\rPrice;Day\r1.234;31.1.2026\r10,67;31.1.2026\r'));
  await person.press('Send');
  await person.dialog.getByRole('alert').getByText('skipLines').waitFor();
  await person.fill({ 'Lines to skip': '1' });
  await person.press('Send');
  await person.dialog.getByRole('alert').getByText('decimalMark').waitFor();
  await person.field('Decimal mark').selectOption('comma');
  await tab.check('values-upload');
  await person.confirm('Send');
  expect((await storedValues('files')).slice(2)).toEqual([hexOf('1234.00'), hexOf('10.67')]);

  await fill('events');
  await tab.open('#/topics/events?tab=records');
  await pick(tab.page, 'events.json', '[{"id":9007199254740993,"value":1}]');
  await person.fill({ 'Field of the key': 'id' });
  await person.field('Format of the key').selectOption('int64');
  await person.confirm('Send');
  const value = Buffer.from('{"id":9007199254740993,"value":1}').toString('hex');
  expect(await stored('events')).toEqual([{ key: '0020000000000001', value, headers: [] }]);
});

test.each(['JSON', 'CSV'])('a %s download, uploaded again, gives the same records', async (format) => {
  const topic = `saved-${format}`;
  const hexOf = await billsIn(topic);
  await fill(topic, [
    { key: bytes('0020000000000001'), value: bytes(hexOf('10.67')), headers: [{ key: 'raw', value: bytes('ff00') }] },
    { key: '=1+1', value: '{ "a": 1.10 }\r\n' },
    { key: '', value: null },
    { value: bytes('fffe') },
  ]);
  const before = await stored(topic);
  await using tab = await visit(browser, cluster.url);
  const person = userAt(tab.page);
  await tab.open(`#/topics/${topic}?tab=records&keyFormat=int64`);
  await person.press('Download');
  await person.choose('Format', format);
  const [file] = await Promise.all([tab.page.waitForEvent('download'), person.confirm('Download')]);
  await pick(tab.page, file.suggestedFilename(), readFileSync(await file.path()));
  await person.confirm('Send');
  expect(await stored(topic)).toEqual([...before, ...before]);
});
