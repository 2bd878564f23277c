import {
  appendFileSync,
  closeSync,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import type { SourceBatch, SourceDefinition } from 'flotilla/connect';
import { checkSource, type GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, it } from 'vitest';
import { folderSource } from '../../../connectors/folder/index.ts';
import { startConnect, temporaryDirectory } from '../kit.ts';
import { exampleOf } from '../manual.ts';

const QUICK = { 'connector.class': 'folder-source', 'input.path': 'in', topic: 'rows', 'file.minimum.age.ms': 0, 'empty.poll.wait.ms': 10 };
const PLAIN = { 'key.converter': 'JsonConverter', 'key.converter.schemas.enable': false, 'value.converter.schemas.enable': false };

function newFolder() {
  const root = temporaryDirectory();
  const input = join(root, 'in');
  mkdirSync(input);
  const drop = (name: string, content: string | Uint8Array) => {
    writeFileSync(join(root, 'upload'), content);
    renameSync(join(root, 'upload'), join(input, name));
  };
  const namesIn = (folder: string) => (existsSync(join(input, folder)) ? readdirSync(join(input, folder)).sort() : []);
  return { root, input, drop, namesIn };
}

async function start(source: SourceDefinition = folderSource) {
  const folder = newFolder();
  const worker = await startConnect({ plugins: [source], fileRoots: [folder.root] });
  await (await worker.cluster.client()).admin.createTopic({ name: 'rows', partitions: 1 });
  const create = (config: GivenConfig = {}) => worker.connect.create('c', { ...QUICK, ...PLAIN, ...config });
  const has = (values: readonly string[]) => worker.until(async () => expect(await worker.values('rows')).toEqual(values));
  return { ...folder, ...worker, create, has };
}

it.each(['MOVE', 'DELETE', 'NONE'])(
  'each row arrives once with cleanup.policy=%s while the worker is killed again and again',
  async (policy) => {
    const { root, drop } = newFolder();
    await checkSource({
      source: folderSource,
      fileRoots: [root],
      topic: 'rows',
      config: { ...QUICK, 'cleanup.policy': policy },
      records: 300,
      add: (ids) => drop(`${ids[0]}.csv`, `id,text\n${ids.map((id) => `${id},${'x'.repeat(1_000)}\n`).join('')}`),
      idOf: ({ value }) => Number(JSON.parse(value ?? '').id),
    });
  },
);

it('a crash in the middle of a file, and one before its cleanup, repeat no row', async () => {
  const stops = [(batch: SourceBatch) => batch.records.length > 0, (batch: SourceBatch) => batch.offset?.['stamp'] !== undefined];
  let stopped = Promise.withResolvers<void>();
  const read: SourceDefinition['read'] = async function* (context) {
    const isLast = stops.shift();
    for await (const batch of folderSource.read(context)) {
      yield isLast?.(batch) ? { ...batch, onStored: stopped.resolve } : batch;
      if (isLast?.(batch)) await context.sleep(3_600_000);
    }
  };
  const { connect, drop, create, has, values, namesIn, until } = await start({ ...folderSource, read });
  const lines = Array.from({ length: 200 }, (_, id) => JSON.stringify({ id, text: 'x'.repeat(1_000) }));
  drop('a.jsonl', lines.join('\n'));
  await create();
  for (const isWhole of [false, true]) {
    await stopped.promise;
    stopped = Promise.withResolvers();
    expect([(await values('rows')).length === lines.length, namesIn('')]).toEqual([isWhole, ['a.jsonl']]);
    await connect.crash();
  }
  const watched = [{ partition: { movedFile: expect.stringMatching(/finished.a\.jsonl$/) } }];
  await until(async () => expect([namesIn('finished'), await connect.offsets('c')]).toMatchObject([['a.jsonl'], watched]));
  await has(lines);
});

describe('a file as people save it gives the records of a clean one', () => {
  const ROWS = ['{"id":"007","name":"Zoë, \\"Z\\"","note":"a\\nb"}', '{"id":"8","name":"Al","note":null}'];
  const CSV = 'id,name,note\n007,"Zoë, ""Z""","a\nb"\n8,Al,\n';
  const LINES = `${ROWS.join('\n')}\n`;
  const pretty = (value: unknown) => JSON.stringify(value, null, 2);
  const XML =
    '<?xml version="1.0"?>\n<all><row id="007"><name>Zoë, "Z"</name><note>a\nb</note></row>\n<row id="8"><name>Al</name><note xsi:nil="true"/></row></all>';
  const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
  const saved = (text: string) => [
    text,
    `\ufeff${text}`,
    text.replaceAll('\n', '\r\n'),
    text.replaceAll('\n', '\r'),
    text.trimEnd(),
    `${text}\n\n`,
    utf16(text),
    utf16(text).swap16(),
  ];

  it.each([
    [
      'CSV',
      'CSV',
      [...saved(CSV), CSV.replace(/,(?! )/g, ';'), CSV.replace(/,(?! )/g, '\t'), `sep=,\n${CSV}`, CSV.replace('8,Al,', '"8","Al",""')],
    ],
    [
      'JSON',
      'json',
      [...saved(LINES), `[${ROWS}]`, pretty(ROWS.map((row) => JSON.parse(row))), ROWS.map((row) => pretty(JSON.parse(row))).join('\n')],
    ],
    ['XML', 'xml', saved(XML)],
    ['a name without a known ending', 'dat', [CSV, LINES, XML]],
  ])('%s', async (_, ending, files) => {
    const { drop, create, has } = await start();
    for (const [at, content] of files.entries()) drop(`${100 + at}.${ending}`, content);
    await create({ 'xml.record.element': 'row', 'input.file.pattern': '\\d+\\..*' });
    await has(files.flatMap(() => ROWS));
  });

  it('also if a character or a line end lies across two reads', async () => {
    const { drop, create, has } = await start();
    const texts = [0, 1, 2, 3].map((shift) => `${'x'.repeat(65_536 - 6 - shift)}ë`);
    for (const [at, text] of texts.entries()) drop(`${at}.csv`, `a\r\n"${text}\r\n"\r\n`);
    await create();
    await has(texts.map((text) => JSON.stringify({ a: `${text}\n` })));
  });
});

it("the manual's example reads types and keys, and a second file of the same name replaces nothing", async () => {
  const { root, cluster, connect, until } = await start();
  const input = join(root, 'incoming');
  mkdirSync(input);
  await connect.create('c', {
    ...exampleOf('folder.md', 'SpoolDirCsvSourceConnector'),
    'file.minimum.age.ms': 50,
    'empty.poll.wait.ms': 10,
  });
  for (const count of [1, 2]) {
    writeFileSync(join(input, 'orders.csv'), 'ID;Price;Day\r\n9223372036854775807;12345678901234567,80;2030-01-31\r\n');
    await until(() => expect(readdirSync(join(input, 'finished'))).toHaveLength(count));
  }
  const record = {
    key: '{"id":9223372036854775807}',
    value: '{"id":9223372036854775807,"price":12345678901234567.80,"day":21945}',
    headers: { 'file.name': 'orders.csv' },
  };
  expect(await cluster.records('orders')).toMatchObject([record, record]);
});

it('a later file may have more columns, or no header', async () => {
  const { drop, create, has, until, namesIn } = await start();
  drop('1.csv', 'a\n1\n');
  drop('2.csv', 'a,b\n2,3\n');
  await create();
  await until(() => expect(namesIn('finished')).toHaveLength(2));
  const schema = JSON.stringify({ type: 'STRUCT', fieldSchemas: { a: { type: 'INT32' }, b: { type: 'STRING', isOptional: true } } });
  await create({ 'value.schema': schema, 'csv.first.row.as.header': false, 'csv.separator.char': 124, 'input.file.pattern': '.*txt' });
  drop('3.txt', '4|x,y\n');
  await has(['{"a":"1"}', '{"a":"2","b":"3"}', '{"a":4,"b":"x,y"}']);
});

describe('a bad file leaves no record', () => {
  it.each([
    ['a.csv', 'a,b\n1,2\n3\n', 'Line 3 has 1 cell'],
    ['a.csv', `a\n1\n${'x'.repeat(2_000_000)}\n`, 'Record 2 has 2000008 bytes'],
    ['a.csv', Buffer.from('a\n1\nZoë\n', 'latin1'), 'set file.charset'],
    ['a.csv', Buffer.from('a,b\n1,2\n', 'utf16le'), 'set file.charset'],
    ['a.csv', Buffer.from('504b0304', 'hex'), 'Excel workbook'],
    ['a.json', '{"a":1}\n{"a":}\n', 'Line 2 cannot be read: the text is not JSON'],
    ['a.json', '{"a":1}\n{"a":\n', 'begins on line 2 does not end'],
    ['a.json', '[{"a":1}, 2]', 'Line 1 has something other than a JSON object'],
    ['a.xml', '<!DOCTYPE a [<!ENTITY e SYSTEM "secret.txt">]><a>&e;</a>', 'the text is not XML'],
  ])('%s %#', async (name, content, reason) => {
    const { drop, create, connect, values } = await start();
    drop(name, content);
    await create();
    expect(await connect.failure('c')).toMatch(new RegExp(`^${name}: .*${reason}`));
    expect(await values('rows')).toEqual([]);
  });

  it('and is moved aside with halt.on.error=false', async () => {
    const { drop, create, has, namesIn, until, losses } = await start();
    drop('1.csv', 'a\n1\n"2\n');
    drop('2.csv', Buffer.from('a\nZoë\n', 'latin1'));
    await create({ 'halt.on.error': false, 'csv.file.charset': 'windows-1252' });
    await has(['{"a":"Zoë"}']);
    await until(() => expect([namesIn('error'), namesIn('finished')]).toEqual([['1.csv'], ['2.csv']]));
    await losses('skipped 1 file');
  });
});

it('a file is read only once it has stopped growing, and links and unfinished names are left alone', async () => {
  const { root, input, cluster, create, has, namesIn, until } = await start();
  writeFileSync(join(root, 'elsewhere'), 'a\nlinked\n');
  symlinkSync(join(root, 'elsewhere'), join(input, 'link.csv'));
  for (const name of ['.hidden.csv', '~$open.csv', 'a.csv.part', 'a.csv']) writeFileSync(join(input, name), 'a\n1');
  await create({ 'input.file.pattern': '.*', 'file.minimum.age.ms': 60_000, 'empty.poll.wait.ms': 1_000 });
  await cluster.clock.advance('5s');
  appendFileSync(join(input, 'a.csv'), '2\n');
  await until(() => cluster.clock.advance('5s').then(() => expect(namesIn('finished')).toEqual(['a.csv'])));
  await has(['{"a":"12"}']);
});

it('validation names a missing folder, one outside the roots, and a schema that does not say whether there is a header', async () => {
  const { problems } = await start();
  expect(await problems({ ...QUICK, 'input.path': 'absent' })).toMatch(/^input.path: .*is not a folder/);
  expect(await problems({ ...QUICK, 'finished.path': '..' })).toMatch(/^finished.path: .*flotilla.connect.file.roots/);
  expect(await problems({ ...QUICK, 'finished.path': 'in/.' })).toMatch(/^finished.path: This must be another folder/);
  expect(await problems({ ...QUICK, 'input.format': 'csv', 'value.schema': '{"type":"STRUCT"}' })).toMatch(/^csv.first.row.as.header: /);
});

describe('an upload that pauses', () => {
  const DEFAULTS = { 'file.minimum.age.ms': '', 'empty.poll.wait.ms': 500 };
  const ROWS = ['{"id":"1","amount":"300"}', '{"id":"2","amount":"1250"}'];

  it('in mid-line is not read until it goes on', async () => {
    const { input, drop, create, has } = await start();
    drop('a.csv', 'id,amount\n1,300\n2,12');
    drop('b.csv', 'id\n0\n');
    await create(DEFAULTS);
    await has(['{"id":"0"}']);
    appendFileSync(join(input, 'a.csv'), '50\n');
    await has(['{"id":"0"}', ...ROWS]);
  });

  it.runIf(process.platform === 'linux')('after a line is not read while it is open', async () => {
    const { input, drop, create, has } = await start();
    const upload = openSync(join(input, 'a.csv'), 'w');
    writeSync(upload, 'id,amount\n1,300\n');
    drop('b.csv', 'id\n0\n');
    await create(DEFAULTS);
    await has(['{"id":"0"}']);
    writeSync(upload, '2,1250\n');
    closeSync(upload);
    await has(['{"id":"0"}', ...ROWS]);
  });

  it('unseen fails the task when the deleted file grows', async () => {
    const { input, drop, create, connect, until, namesIn } = await start();
    drop('a.csv', 'id,amount\n1,300\n');
    // A second name stands in for a writer that the worker cannot see.
    linkSync(join(input, 'a.csv'), join(input, '.upload'));
    await create({ ...DEFAULTS, 'cleanup.policy': 'DELETE' });
    await until(async () => expect(namesIn('')).toEqual(['.upload']));
    appendFileSync(join(input, '.upload'), '2,1250\n');
    expect(await connect.failure('c')).toContain('has grown since its first 16 bytes');
  });

  it('unseen fails the task when the moved file grows, also after a crash', async () => {
    const { input, drop, create, connect, until } = await start();
    drop('a.csv', 'id,amount\n1,300\n');
    await create(DEFAULTS);
    await until(async () => expect(JSON.stringify(await connect.offsets('c'))).toContain('movedFile'));
    await connect.crash();
    appendFileSync(join(input, 'finished', 'a.csv'), '2,1250\n');
    expect(await connect.failure('c')).toContain('has grown since its first 16 bytes');
  });
});
