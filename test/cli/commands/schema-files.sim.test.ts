/** `flotilla schema` with schemas that are spread over several files. Each test has a directory and a context of its own. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { SchemaAdmin } from '../../../src/client/index.ts';
import { TestCluster } from '../../../src/testing/index.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { flotilla } from '../command-line.ts';

const directory = new TemporaryDirectory();
let cluster: TestCluster;
let schemas: SchemaAdmin;
let count = 0;

beforeAll(async () => {
  cluster = await TestCluster.start({ time: 'virtual' });
  ({ schemas } = (await cluster.client()).admin);
});
beforeEach(() => void count++);
afterAll(async () => {
  await cluster.close();
  directory[Symbol.dispose]();
});

const context = () => `:.c${count}:`;
const at = (name: string) => directory.join(`t${count}`, name);

function write(files: Readonly<Record<string, string | Buffer>>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), content);
  }
}

/** In the line, `@name` is a file and `%name` a subject. */
function run(line: string, stdin = '') {
  const words = line.split(' ').map((word) => (word.startsWith('@') ? at(word.slice(1)) : word.replace(/^%/, context())));
  return flotilla(['schema', ...words], { stdin, connect: () => cluster.client() });
}

/** Each subject's latest version, with its references. */
async function stored(): Promise<string[]> {
  const all = await Promise.all((await schemas.subjects({ prefix: context() })).map((subject) => schemas.get(subject)));
  const lines = all.map(({ subject, version, references }) =>
    [{ subject, version }, ...references].map((each) => `${each.subject}:${each.version}`),
  );
  return lines.map((line) => line.join(' ').replaceAll(context(), '')).sort();
}

async function refusal(line: string): Promise<string> {
  const before = await stored();
  const { code, err } = await run(line);
  expect([code, await stored()]).toEqual([1, before]);
  return err;
}

const windows = (text: string) => Buffer.from(`\ufeff${text.replaceAll(' ', '\r\n')}`, 'utf16le');

describe('Protobuf', () => {
  const proto = (body: string, ...imports: string[]) => `syntax = "proto3"; ${imports.map((name) => `import "${name}"; `).join('')}${body}`;
  const money = (type = 'int32', more = '') => proto(`message Money { ${type} cents = 1; ${more} }`);
  const order = (body = 'Money total = 1;') => proto(`message Order { ${body} }`, 'money.proto');

  test('imports are found beside the file, above it and in include paths, and each is registered once', async () => {
    const imports = ['line.proto', 'common/money.proto', 'google/protobuf/any.proto', 'google/type/date.proto', 'tax.proto'];
    write({
      'api/shop/order.proto': proto('message Order { Line line = 1; Money total = 2; Tax tax = 3; }', ...imports),
      'api/shop/line.proto': `\ufeff${proto('message Line { Money price = 1; }', 'common/money.proto')}`,
      'api/shop/tax.proto': 'the include path comes first',
      'api/common/money.proto': windows(money()),
      'vendor/tax.proto': proto('message Tax {}'),
    });
    const line = 'register %o @api/shop/order.proto -I @api --include-path @vendor';
    const { out, err } = await run(line.replace('-I @api ', ''));
    expect(out).toMatch(/^\S+o has a new version 1 \(id \d+\)\n$/);
    expect(err).toMatch(/money.proto has a new version 1.*\n.*line.proto has a new.*\n.*vendor.tax.proto: .* has a new/);
    expect(await stored()).toEqual([
      'common/money.proto:1',
      'line.proto:1 common/money.proto:1',
      'o:1 line.proto:1 common/money.proto:1 tax.proto:1',
      'tax.proto:1',
    ]);
    const dependencies = ['common/money.proto', 'line.proto', 'tax.proto'].map((name) => ({ name, version: 1, isNew: false }));
    expect((await run(`${line} --json`)).json).toMatchObject({ version: 1, isNew: false, dependencies });
  });

  test("the root of the file's package comes before its own directory, and a file does not import itself", async () => {
    write({ 'shop/order.proto': `${order()} package shop;`, 'shop/money.proto': 'wrong', 'money.proto': money() });
    write({ 'other/money.proto': order() });
    expect([(await run('register %a @shop/order.proto')).code, (await run('register %b @other/money.proto')).code]).toEqual([0, 0]);
  });

  test('check and diff see a changed import and register nothing, and register then adds both versions', async () => {
    write({ 'order.proto': order(), 'money.proto': money() });
    expect(await run('check %o @order.proto')).toMatchObject({
      code: 0,
      out: expect.stringContaining('money.proto is not registered yet'),
    });
    expect(await stored()).toEqual([]);
    await run('register %o @order.proto');
    expect((await run('diff %o @order.proto')).out).toContain('are the same');

    write({ 'money.proto': money('string') });
    const verdict = { isCompatible: false, dependencies: [{ name: 'money.proto', isCompatible: false }] };
    expect(await run('check %o @order.proto --json')).toMatchObject({ code: 1, json: verdict });
    expect(await refusal('register %o @order.proto')).toMatch(/money.proto: The schema is not compatible with \S*money.proto/);

    write({ 'money.proto': money('int32', 'string unit = 2;'), 'broken.proto': order('int32 total = 1;') });
    expect((await run('diff %o @order.proto')).out).toContain('reference money.proto=money.proto (not registered yet)');
    expect((await run('check %o @broken.proto --json')).json).toMatchObject({ differences: [{ version: 1, direction: 'backward' }] });
    expect(await refusal('register %o @broken.proto')).toContain("can't read what version 1 wrote");
    expect(await stored()).toEqual(['money.proto:1', 'o:1 money.proto:1']);
    await run('register %o @order.proto');
    expect(await stored()).toEqual(['money.proto:2', 'o:2 money.proto:2']);
  });

  test('--reference wins at every depth, and its subject is kept while the file is the same', async () => {
    write({ 'order.proto': order(), 'money.proto': money(), 'cart.proto': proto('message Cart { Order a = 1; }', 'order.proto') });
    await run('register %cash @money.proto');
    await run('register %o @order.proto --reference money.proto=cash:1');
    expect((await run('register %o @order.proto --json')).json).toMatchObject({ isNew: false });
    expect(await run('diff %o -', order())).toMatchObject({ out: expect.stringContaining('are the same') });
    write({ 'money.proto': 'wrong' });
    await run('register %c @cart.proto --reference money.proto=cash:1');
    expect(await stored()).toEqual(['c:1 cash:1 order.proto:1', 'cash:1', 'o:1 cash:1', 'order.proto:1 cash:1']);
  });

  test.each<[Record<string, string | Buffer>, RegExp]>([
    [{}, /order.proto imports 'money.proto', which is not in .*--include-path/],
    [{ 'money.proto': proto('', 'order.proto') }, /use each other.*order.proto -> .*money.proto -> .*order.proto/],
    [{ 'money.proto': 'message {' }, /money.proto: .*line 1, column 9/],
    [{ 'money.proto': proto('message Money { Unit a = 1; }') }, /money.proto: .*Unit/],
    [{ 'money.proto': '' }, /money.proto: it is empty/],
    [{ 'money.proto': Buffer.from('// é', 'latin1') }, /money.proto, line 1, is not UTF-8/],
    [{ 'money.proto': proto('message Cash {}') }, /Money/],
    [
      { 'money.proto': proto('', 'a/x.proto', 'y.proto'), 'a/x.proto': proto('', 'y.proto'), 'a/y.proto': money(), 'y.proto': proto('') },
      /'y.proto' leads to both/,
    ],
  ])('a mistake is named, and nothing is registered (%#)', async (files, message) => {
    write({ 'order.proto': order(), ...files });
    expect(await refusal('register %o @order.proto')).toMatch(message);
  });
});

describe('Avro', () => {
  const record = (name: string, ...types: unknown[]) => ({
    type: 'record',
    name,
    fields: types.map((type, n) => ({ name: `f${n}`, type })),
  });
  const avro = (name: string, ...types: unknown[]) => JSON.stringify(record(name, ...types), null, 1);
  const unit = { type: 'enum', name: 'Unit', symbols: ['EUR'] };

  test('types are found by their full names, in files with any name', async () => {
    write({
      'order.avsc': avro('shop.Order', ['null', 'Order', 'Line'], { type: 'map', values: 'pay.Money' }, 'pay.Unit', 'Tag'),
      'old-order.avsc': avro('shop.Order', record('Line'), record('pay.Money', unit)),
      'a.JSON': windows(avro('shop.Line', { type: 'array', items: { type: 'pay.Money' } })),
      'copy.avsc': JSON.stringify(record('shop.Line', { type: 'array', items: { type: 'pay.Money' } })),
      'other-line.avsc': avro('other.Line'),
      'tag.avsc': avro('Tag'),
      'package.json': '{"name":"shop.Line","type":"module"}',
      'damaged.avsc': '{',
      'types/pay/money.avsc': avro('pay.Money', unit),
    });
    expect(await run('check %o @order.avsc -I @types')).toMatchObject({ code: 0 });
    expect(await stored()).toEqual([]);
    await run('register %o @order.avsc -I @types');
    expect(await stored()).toEqual(['Tag:1', 'o:1 shop.Line:1 pay.Money:1 Tag:1', 'pay.Money:1', 'shop.Line:1 pay.Money:1']);
    write({ 'tag.avsc': avro('Tag', 'int') });
    expect((await run('check %o @order.avsc -I @types --json')).json).toMatchObject({ isCompatible: false, differences: [{ version: 1 }] });
    expect((await run('diff %o @order.avsc -I @types --json')).json).toMatchObject({ backward: [{}], forward: [] });
  });

  test('--reference offers all its types, whatever its name', async () => {
    write({ 'order.avsc': avro('Order', 'Money', 'Unit'), 'money.avsc': avro('Money', unit) });
    await run('register %cash @money.avsc');
    expect((await run('register %o @order.avsc --reference any=cash:1 --json')).json).not.toHaveProperty('dependencies');
    expect(await stored()).toEqual(['cash:1', 'o:1 cash:1']);
  });

  test.each<[Record<string, string>, RegExp]>([
    [{ 'money.avsc': '{"type":' }, /uses the type 'Money', but no file in .*\n.*money.avsc was skipped/],
    [{ 'a.avsc': avro('Money'), 'b.avsc': avro('Money', 'int') }, /Both .*a.avsc and .*b.avsc define the type 'Money'/],
    [{ 'money.avsc': avro('Money', ['null', 'Order']) }, /use each other.*order.avsc -> .*money.avsc -> .*order.avsc/],
    [{ 'money.avsc': avro('Money', 'strng') }, /money.avsc uses the type 'strng'/],
    [{ 'money.avsc': avro('Money', ['int', 'int']) }, /money.avsc: .*int twice/],
  ])('a mistake is named, and nothing is registered (%#)', async (files, message) => {
    write({ 'order.avsc': avro('Order', 'Money'), ...files });
    expect(await refusal('register %o @order.avsc')).toMatch(message);
  });

  test('an include path must be a directory', async () => {
    write({ 'order.avsc': avro('Order') });
    expect(await refusal('register %o @order.avsc -I @none')).toContain('There is no directory');
  });
});
