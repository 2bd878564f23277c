/** Tests serdes whose schemas refer to others, across subjects, versions and contexts. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Client, defineTopic, type Serde } from '../../../src/client/index.ts';
import { jsonSchema } from '../../../src/client/schemas/index.ts';
import { sourceOf } from '../../../src/schema/sources.ts';
import { TestCluster } from '../../../src/testing/index.ts';

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await TestCluster.start({ time: 'virtual', brokers: 1, settings: { 'num.partitions': 1 } });
  client = await cluster.client();
  await client.admin.createTopic({ name: 't' });
});
afterAll(() => cluster.close());

const send = (value: Serde<unknown>) => client.producer().send(defineTopic('t', { value }), { value: 'text' });
const titled = (title: string) => ({ title });

test('a reference without a context is registered in the context of the schema that has it', async () => {
  const unit = { name: 'unit', schema: titled('unit') };
  const money = { name: 'money', subject: ':.shared:money', schema: { $ref: 'unit' }, references: [unit] };
  await client.admin.schemas.register(':.shared:unit', { type: 'JSON', schema: titled('older') });
  await send(jsonSchema({ allOf: [{ $ref: 'money' }, { $ref: 'unit' }] }, { subject: ':.eu:order', references: [money, unit] }));
  const referencesOf = async (subject: string) => (await client.admin.schemas.get(subject)).references;
  expect(await referencesOf(':.shared:money')).toEqual([{ name: 'unit', subject: 'unit', version: 2 }]);
  expect(await referencesOf(':.eu:order')).toMatchObject([{ version: 1 }, { subject: 'unit', version: 1 }]);
});

test('references that differ only in their subject, or only in their schema, are each registered', async () => {
  const references = [
    { name: 'a', subject: 'one', schema: titled('first') },
    { name: 'b', subject: 'other', schema: titled('first') },
    { name: 'c', subject: 'one', schema: titled('second') },
  ];
  await send(jsonSchema({}, { subject: 'holder', references }));
  expect((await client.admin.schemas.get('holder')).references).toEqual([
    { name: 'a', subject: 'one', version: 1 },
    { name: 'b', subject: 'other', version: 1 },
    { name: 'c', subject: 'one', version: 2 },
  ]);
});

test("a writer's references are fetched by context, subject and version", async () => {
  const { schemas } = client.admin;
  const register = (subject: string, title: string, ...targets: (readonly [string, number])[]) => {
    const references = targets.map(([subject, version], at) => ({ name: `${title}${at}`, subject, version }));
    return schemas.register(subject, { type: 'JSON', schema: titled(title), references });
  };
  await register(':.a:x', 'x1');
  await register(':.a:x', 'x2');
  await register(':.a:y', 'y1');
  await register(':.b:x', 'foreign');
  await register(':.b:via', 'via', ['x', 1]);
  await register(':.a:root', 'root', ['x', 1], ['x', 2], ['y', 1], [':.b:via', 1]);
  const { references } = await sourceOf(await schemas.get(':.a:root'), ':.a:root', (name, which) => schemas.get(name, which));
  const sources = [...references, ...references.at(-1)!.source.references].map(({ source }) => JSON.parse(source.schema));
  expect(sources).toEqual(['x1', 'x2', 'y1', 'via', 'foreign'].map(titled));
});

test('the subjects of a schema are found by its id and by its GUID, in each context', async () => {
  const { schemas } = client.admin;
  const spec = { type: 'JSON', schema: titled('twice') } as const;
  const { id, schema } = await schemas.register('first', spec);
  await schemas.register('second', spec);
  await schemas.register(':.eu:third', spec);
  await schemas.delete('second');
  const guid = createHash('md5')
    .update(schema)
    .digest('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  expect((await schemas.subjectsOf(id)).sort()).toEqual(['first', 'second']);
  expect((await schemas.subjectsOf(guid)).sort()).toEqual([':.eu:third', 'first', 'second']);
});
