/** Tests what a registry keeps of the schemas that it has parsed, on the event loop and in the worker thread. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { MAX_WAITING_REQUESTS, SchemaThread } from '../../src/platform/threads/schema-thread.ts';
import { MAX_TOTAL_LENGTH } from '../../src/registry/schemas/references.ts';
import { MAX_LENGTH_ON_LOOP, type SchemaWorker } from '../../src/schema/worker-requests.ts';
import { times } from '../schema/written.ts';
import { Caller, holder, order } from './caller.ts';
import { MemoryLog } from './memory-log.ts';

const padded = ({ schema }: { schema: string }, length = MAX_LENGTH_ON_LOOP + 1) => ({ schema: schema.padEnd(length) });

function startThread(): SchemaThread {
  const thread = new SchemaThread();
  onTestFinished(() => thread.close());
  return thread;
}

test('a stored schema is found in each of its forms, whichever was asked for first', async () => {
  const log = new MemoryLog();
  const api = new Caller(log);
  const unsorted = { type: 'record', name: 'Holder', fields: [{ name: 'held', type: 'Order' }], b: 1, a: 2 };
  const { references } = holder('Holder', 'Order', 'order');
  await api.register('order', order('x'));
  await api.ok('PUT /mode/holder', { mode: 'IMPORT' });
  await api.register('holder', { schema: JSON.stringify(unsorted, null, 1), references, id: 7 });
  const inlined = { ...unsorted, fields: [{ name: 'held', type: JSON.parse(order('x').schema) }] };
  const forms = [
    ['', { schema: JSON.stringify(unsorted), references }],
    ['?normalize=true', { schema: JSON.stringify(unsorted), references }],
    ['', { schema: JSON.stringify(inlined) }],
    ['?normalize=true', { schema: JSON.stringify(inlined) }],
  ] as const;
  for (const asked of [forms, forms.toReversed()]) {
    const restarted = new Caller(log);
    for (const [query, body] of asked) expect(await restarted.ok(`POST /subjects/holder${query}`, body)).toMatchObject({ id: 7 });
  }
});

test('each format of a schema is what a fresh registry returns', async () => {
  const log = new MemoryLog();
  const api = new Caller(log);
  await api.register('a', {
    schemaType: 'PROTOBUF',
    schema: 'syntax = "proto2"; message M { extensions 5; } extend M { optional M m = 5; }',
  });
  const lines = ['serialized', 'ignore_extensions', 'unknown'].map((format) => `GET /subjects/a/versions/1/schema?format=${format}`);
  const fresh = await Promise.all(lines.map((line) => new Caller(log).send(line)));
  expect(new Set(fresh.map(({ body }) => body)).size).toBe(lines.length);
  for (const [at, line] of lines.entries()) expect(await api.send(line)).toEqual(fresh[at]);
});

test('the cache drops the oldest schemas, and has all its room after several times its size has passed through', async () => {
  let parsed = 0;
  // A mock that calls every schema valid.
  const worker: SchemaWorker = { request: async () => ({ text: `${++parsed}` }), close: async () => {} };
  const api = new Caller(undefined, { worker });
  const check = (at: number) => api.ok('POST /compatibility/subjects/a/versions', padded(order(`f${at}`), MAX_TOTAL_LENGTH / 4 - 100));
  for (let at = 0; at < 12; at++) await check(at);
  for (const at of [8, 9, 10, 11, 8]) await check(at);
  expect(parsed).toBe(12);
  await check(7);
  expect(parsed).toBe(13);
});

test('registries that share a worker thread each get the answers for their own schemas', async () => {
  const worker = startThread();
  for (const schema of [order('x'), order('y')]) {
    const api = new Caller(undefined, { worker });
    await api.register('a', padded(schema));
    expect(await api.ok('GET /subjects/a/versions/1')).toMatchObject(schema);
  }
});

test('the worker thread has all its room after answers, invalid schemas and refusals', async () => {
  const thread = startThread();
  let serial = 0;
  const ask = (schema: string) =>
    thread.request({ kind: 'canonical', schema: { serial: ++serial, type: 'AVRO', source: { schema, references: [] } } }).then(
      ({ text }) => text,
      ({ code }) => code,
    );
  for (const schema of ['"int"', '{', '"long"', '"string"']) {
    const answers = await Promise.all(times(MAX_WAITING_REQUESTS + 1, () => ask(schema)));
    expect(answers).toEqual([
      ...times(MAX_WAITING_REQUESTS, () => (schema === '{' ? 'INVALID_SCHEMA' : schema)),
      'THROTTLING_QUOTA_EXCEEDED',
    ]);
  }
});

test('the worker finds and changes the tags of a large schema as the event loop does', async () => {
  const thread = startThread();
  const request = vi.spyOn(thread, 'request');
  const large = { schema: JSON.stringify({ ...JSON.parse(order('x').schema), doc: 'x'.repeat(MAX_LENGTH_ON_LOOP) }) };
  const tag = (entityPath: string) => ({ tagsToAdd: [{ schemaEntity: { entityPath, entityType: 'sr_field' }, tags: ['PII'] }] });
  const outcome = async (api: Caller) => {
    await api.register('a', large);
    const refused = await api.send('POST /subjects/a/versions/1/tags', tag('Order.y'));
    await api.ok('POST /subjects/a/versions/1/tags', tag('Order.x'));
    return [refused, await api.ok('GET /subjects/a/versions/2?findTags=*')];
  };
  const inWorker = await outcome(new Caller(undefined, { worker: thread }));
  expect(inWorker).toEqual(await outcome(new Caller()));
  expect(inWorker).toMatchObject([{ status: 422 }, { schemaTags: [{ tags: ['PII'] }] }]);
  expect(request.mock.calls.filter(([{ kind }]) => kind === 'tags')).toHaveLength(3);
});
