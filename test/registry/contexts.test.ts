/** Tests that contexts, subjects and versions stay apart in one registry: their ids, references, settings and parsed schemas. */
import { describe, expect, test } from 'vitest';
import { accessOf, Caller, holder, never, order } from './caller.ts';
import { MemoryLog } from './memory-log.ts';

const json = (schema: object, references: object[] = []) => ({ schemaType: 'JSON', schema: JSON.stringify(schema), references });
const statusOf = async (api: Caller, subject: string, body: object) => (await api.send(`POST /subjects/${subject}/versions`, body)).status;

describe('ids', () => {
  test('name one schema in each context', async () => {
    const api = new Caller();
    const subjects = ['a', 'b', ':.eu:a', ':.eu:b'];
    const schemas = subjects.map((_, at) => order(`field${at}`));
    const ids: number[] = [];
    for (const [at, subject] of subjects.entries()) ids.push(await api.register(subject, schemas[at]!));
    expect(ids).toEqual([1, 2, 1, 2]);
    for (const [at, subject] of subjects.entries()) {
      const found = await api.registry.find({ id: ids[at]! }, subject, { signal: never });
      expect([found?.parsed.canonical, found?.versions]).toEqual([schemas[at]!.schema, [{ subject, version: 1 }]]);
    }
    expect(api.registry.ambiguousIds()).toEqual([]);
  });

  test('are not shared with the same schema in another context', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    await api.register(':.eu:b', order('y'));
    expect(await api.register(':.eu:a', order('x'))).toBe(2);
  });

  test('continue after the highest one that the cluster remembers for their context', async () => {
    const kept: unknown[] = [];
    const last = (context: string) => (context === '.eu' ? 70 : 5);
    const api = new Caller(undefined, { ids: { last, keep: async (_, id) => void kept.push(id) } });
    for (const subject of [':.eu:a', 'a']) await api.register(subject, order('x'));
    expect(kept).toEqual([
      { context: '.eu', id: 71 },
      { context: '.', id: 6 },
    ]);
  });
});

describe('a reference', () => {
  test('keeps only the version that it names from being deleted', async () => {
    const api = new Caller();
    for (const subject of [':.eu:a', ':.eu:b', 'a'])
      for (const schema of [order('x'), order('x', 'y?')]) await api.register(subject, schema);
    await api.register(':.eu:holder', holder('Holder', 'Order', 'a'));
    const statuses: number[] = [];
    for (const version of [':.eu:a/versions/1', ':.eu:a/versions/2', ':.eu:b/versions/1', 'a/versions/1'])
      statuses.push((await api.send(`DELETE /subjects/${version}`)).status);
    expect(statuses).toEqual([422, 200, 200, 200]);
  });

  async function accepted(references: object[]): Promise<unknown[]> {
    const api = new Caller();
    await api.register(':.eu:a', json({ type: 'string' }));
    await api.register(':.us:a', json({ type: 'integer' }));
    const values: unknown[] = [];
    for (const subject of [':.eu:holder', ':.us:holder']) {
      const id = await api.register(subject, json({ $ref: 'own.json' }, references));
      const codec = (await api.registry.find({ id }, subject, { signal: never }))!.parsed.codec();
      values.push(['"text"', '7'].filter((value) => codec.mismatch(Buffer.from(value)) === undefined));
    }
    return values;
  }
  const own = { name: 'own.json', subject: 'a', version: 1 };

  test('without a context means another schema in each context, although the texts are equal', async () => {
    expect(await accepted([own])).toEqual([['"text"'], ['7']]);
  });

  test('without a context does so too if other references name the versions of both contexts', async () => {
    const both = ['eu', 'us'].map((context) => ({ name: `${context}.json`, subject: `:.${context}:a`, version: 1 }));
    expect(await accepted([...both, own])).toEqual([['"text"'], ['7']]);
  });

  test('is followed by its name, although the text and the versions are those of an earlier request', async () => {
    const api = new Caller();
    await api.register('a', json({ type: 'string' }));
    const named = (name: string) => json({ $ref: 'own.json' }, [{ ...own, name }]);
    expect([await statusOf(api, 'b', named('own.json')), await statusOf(api, 'c', named('other.json'))]).toEqual([200, 422]);
  });
});

test('one text is parsed as the type that each request gives it', async () => {
  const api = new Caller();
  const statuses: number[] = [];
  for (const schemaType of ['JSON', 'AVRO', 'PROTOBUF']) statuses.push(await statusOf(api, schemaType, { schemaType, schema: '{}' }));
  expect(statuses).toEqual([200, 422, 422]);
});

describe.each([
  ['contexts', ':.eu:', ':.eu:a', ':.us:a'],
  ['subjects', 'a', 'a', 'b'],
  ['subjects of the same name', 'a', 'a', ':.eu:a'],
  ['contexts, one of which is the default', ':.:', 'a', ':.eu:a'],
])('of two %s, only the one with the setting', (_, scope, inside, outside) => {
  const open = (...names: string[]) =>
    json({ type: 'object', properties: Object.fromEntries(names.map((name) => [name, { type: 'string' }])) });
  const major = (major: string) => ({ metadata: { properties: { major } } });
  const reserving = { metadata: { properties: { 'confluent:reserved': 'y' } } };

  test.each<[string, object, object, object, number[]]>([
    ['skips the check', { compatibility: 'NONE' }, order('x'), order('y'), [200, 409]],
    ['checks forward', { compatibility: 'FORWARD' }, order('x', 'y'), order('x'), [409, 200]],
    ['is lenient', { compatibilityPolicy: 'LENIENT' }, open('x'), open('x', 'y'), [200, 409]],
    ['compares in groups', { compatibilityGroup: 'major' }, { ...order('x'), ...major('1') }, { ...order('y'), ...major('2') }, [200, 409]],
    ['reserves fields', { validateFields: true }, order('x'), { ...order('x', 'y?'), ...reserving }, [409, 200]],
  ])('%s', async (_, config, first, second, expected) => {
    const api = new Caller();
    await api.ok(`PUT /config/${scope}`, config);
    for (const subject of [inside, outside]) await api.register(subject, first);
    expect([await statusOf(api, inside, second), await statusOf(api, outside, second)]).toEqual(expected);
  });

  test('normalizes, and adds metadata', async () => {
    const api = new Caller();
    await api.ok(`PUT /config/${scope}`, { normalize: true, overrideMetadata: major('9').metadata });
    const given = json({ type: 'object', properties: {} });
    const stored: unknown[] = [];
    for (const subject of [inside, outside]) {
      await api.register(subject, given);
      const { schema, metadata } = await api.ok(`GET /subjects/${subject}/versions/1`);
      stored.push([schema, metadata]);
    }
    expect(stored).toEqual([
      ['{"properties":{},"type":"object"}', major('9').metadata],
      [given.schema, undefined],
    ]);
  });

  test.each(['READONLY', 'READONLY_OVERRIDE', 'IMPORT'])('refuses a plain registration in the mode %s', async (mode) => {
    const api = new Caller();
    await api.ok(`PUT /mode/${scope}`, { mode });
    expect([await statusOf(api, inside, order('x')), await statusOf(api, outside, order('x'))]).toEqual([422, 200]);
  });

  test('loses its soft-deleted versions to CLEAR_SUBJECT', async () => {
    const log = new MemoryLog();
    const api = new Caller(log);
    for (const subject of [inside, outside]) {
      await api.register(subject, order('x'));
      await api.ok(`DELETE /subjects/${subject}`);
    }
    const subject = scope === ':.:' ? undefined : scope;
    log.put({ keytype: 'CLEAR_SUBJECT', subject, magic: 0 }, { subject });
    expect(await api.ok('GET /subjects?deleted=true')).toEqual([outside]);
  });
});

test('an alias stands for a subject of its own context', async () => {
  const api = new Caller();
  await api.ok('PUT /config/:.eu:short', { alias: 'long' });
  for (const subject of [':.eu:short', 'short']) await api.register(subject, order('x'));
  expect(await api.ok('GET /subjects')).toEqual([':.eu:long', 'short']);
});

test('a right that one request has shown counts for no other right, and for no other subject', async () => {
  const api = new Caller();
  await api.register('secret', order('x'));
  api.access = accessOf((right, subject) => subject === 'a' && right !== 'alter');
  expect(await api.code('POST /subjects/a/versions?force=true', order('x'))).toBe(40301);
  await api.register('a', order('x'));
  const references = ['a', 'secret'].map((subject) => ({ name: subject, subject, version: 1 }));
  expect(await api.code('POST /subjects/a', { schema: '"int"', references })).toBe(40301);
});
