import { describe, expect, test } from 'vitest';
import { Caller, order } from './caller.ts';

const json = (schema: object) => ({ schemaType: 'JSON', schema: JSON.stringify(schema) });
const proto = (text: string) => ({ schemaType: 'PROTOBUF', schema: `syntax = "proto3"; package shop; ${text}` });

test('Protobuf comes and goes as text or as a descriptor, with references', async () => {
  const api = new Caller();
  await api.register('money', proto('message Money { int64 cents = 1; }'));
  const references = [{ name: 'money.proto', subject: 'money', version: 1 }];
  const id = await api.register('a', { ...proto('import "money.proto"; message Order { Money total = 1; }'), references });
  expect((await api.send(`GET /schemas/ids/${id}/schema`)).body).toContain('message Order');
  const serialized = await api.ok(`GET /schemas/ids/${id}?format=serialized`);
  expect(serialized).toMatchObject({ schemaType: 'PROTOBUF', references, schema: expect.stringMatching(/^[\w+/]+=*$/) });
  const idOfDescriptor = await api.register('b', serialized);
  expect(await api.ok('POST /subjects/b?format=serialized', serialized)).toMatchObject({ id: idOfDescriptor, schema: serialized.schema });
  expect(await api.ok('POST /subjects/a?normalize=true', serialized)).toMatchObject({ id });
});

test('the policy LENIENT lets an open JSON object gain a property', async () => {
  const api = new Caller();
  await api.register('a', json({ type: 'object', properties: {} }));
  const wider = json({ type: 'object', properties: { x: { type: 'string' } } });
  expect(await api.code('POST /subjects/a/versions', wider)).toBe(40901);
  await api.ok('PUT /config/a', { compatibilityPolicy: 'LENIENT' });
  expect(await api.register('a', wider)).toBe(2);
});

test('a subject changes its type only with the level NONE', async () => {
  const api = new Caller();
  await api.register('a', order('x'));
  expect((await api.refused('POST /subjects/a/versions', json({}))).message).toContain('The reader is JSON and the writer is AVRO');
  await api.ok('PUT /config/a', { compatibility: 'NONE' });
  expect(await api.register('a', json({}))).toBe(2);
});

test('a schema with a flaw is refused as new, and accepted by an import', async () => {
  const api = new Caller();
  const flawed = { schema: order('x?').schema.replace('0', '"none"') };
  for (const line of ['POST /subjects/a/versions', 'POST /compatibility/subjects/a/versions'])
    expect(await api.code(line, flawed)).toBe(42201);
  await api.ok('PUT /mode', { mode: 'IMPORT' });
  await api.register('a', { ...flawed, id: 5 });
  await api.ok('DELETE /mode');
  expect(await api.register('a', flawed)).toBe(5);
});

test('validateNewSchemas=false lets a subject take a schema with a flaw, but not one that cannot be parsed', async () => {
  const api = new Caller();
  const flawed = { schema: order('x?').schema.replace('0', '"none"') };
  await api.ok('PUT /config', { validateNewSchemas: false });
  await api.ok('PUT /config/strict', { validateNewSchemas: true });
  expect((await api.refused('POST /subjects/strict/versions', flawed)).message).toContain('validateNewSchemas');
  expect(await api.ok('POST /compatibility/subjects/a/versions', flawed)).toEqual({ is_compatible: true });
  expect(await api.register('a', flawed)).toBe(1);
  expect(await api.code('POST /subjects/b/versions', { schema: '"none"' })).toBe(42201);
});

test('a pattern that cannot be checked is refused when its schema is registered', async () => {
  const refused = await new Caller().refused('POST /subjects/a/versions', json({ pattern: '(a)\\1' }));
  expect(refused.message).toContain('backreference');
});

describe('tags', () => {
  const tagged = (entityType: string, entityPath: string, ...tags: string[]) => ({ schemaEntity: { entityPath, entityType }, tags });
  const line = { type: 'record', name: 'Line', fields: [{ name: 'card', type: 'string' }] };
  const avro = {
    type: 'record',
    name: 'Order',
    namespace: 'shop',
    fields: [{ name: 'lines', type: ['null', { type: 'array', items: line }] }],
  };
  const lines = { type: 'array', items: { type: 'object', properties: { card: { type: 'string' } } } };

  test.each([
    ['Avro', { schema: JSON.stringify(avro) }, 'shop.Order', 'shop.Line.card'],
    ['JSON Schema', json({ type: 'object', properties: { lines } }), 'object', 'object.lines.array.object.card'],
    [
      'Protobuf',
      proto('message Order { message Line { string card = 1 [(confluent.field_meta).doc = "kept"]; } }'),
      'Order',
      'Order.Line.card',
    ],
  ])('are added to, found in, passed on by and removed from %s', async (_, schema, record, field) => {
    const api = new Caller();
    const tags = [tagged('sr_record', record, 'BIG'), tagged('sr_field', field, 'PCI', 'PII')];
    const found = async (query: string) => (await api.ok(`GET /subjects/a/versions/latest?findTags=${query}`)).schemaTags;
    await api.register('a', schema);
    for (const _ of ['first', 'again'])
      expect(await api.ok('POST /subjects/a/versions/1/tags', { tagsToAdd: tags, newVersion: 2 })).toMatchObject({ id: 2, version: 2 });
    expect([await found('*'), await found('PII')]).toEqual([tags, [tags[1]]]);
    await api.register('a', { ...schema, propagateSchemaTags: true, schemaTagsToRemove: [tagged('SR_FIELD', field, 'PCI')] });
    expect(await found('*')).toEqual([tags[0], tagged('sr_field', field, 'PII')]);
    const bare = await api.ok('POST /subjects/a/versions/latest/tags', { tagsToRemove: tags });
    expect([await found('*'), bare.schema.includes('kept')]).toEqual([[], schema.schema.includes('kept')]);
    expect(await api.code('POST /subjects/a/versions/1/tags', { tagsToAdd: [tagged('sr_field', 'No.such', 'X')] })).toBe(42201);
  });

  test('the same path merges and removes rules', async () => {
    const api = new Caller();
    const rules = (...names: string[]) => ({ domainRules: names.map((name) => ({ name, type: 'CEL' })) });
    await api.register('a', { ...order('x'), ruleSet: rules('old', 'kept') });
    const post = 'POST /subjects/a/versions/1/tags';
    expect(await api.ok(post, { rulesToMerge: rules('new'), rulesToRemove: ['old'] })).toMatchObject({ ruleSet: rules('kept', 'new') });
    expect(await api.code(post, { ruleSet: rules(), rulesToRemove: ['kept'] })).toBe(42210);
  });
});
