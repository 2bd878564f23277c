/** Tests that the worker threads convert and check records as the event loop does. */
import { afterAll, expect, test, vi } from 'vitest';
import { SchemaQueue } from '../../../src/platform/threads/schema-queue.ts';
import { MAX_RECORD_SCHEMA_ON_LOOP } from '../../../src/schema/worker-requests.ts';
import { startRecordsRig } from './records-rig.ts';

const run = vi.spyOn(SchemaQueue.prototype, 'run');
afterAll(() => run.mockRestore());
const jobs = () => new Set(run.mock.calls.map(([, request]) => (request() as { kind: string }).kind));
const JSON_BODY = 'application/json';
const SCHEMAS = {
  AVRO: '{"type":"record","name":"R","fields":[{"name":"n","type":"long"},{"name":"s","type":"string"}]}',
  PROTOBUF: 'syntax = "proto3"; message R { int64 n = 1; string s = 2; }',
};

test('a large inline schema gives the results and messages of a small one', async () => {
  await using rig = await startRecordsRig();
  for (const [type, small] of Object.entries(SCHEMAS)) {
    const outcome = async (schema: string) => {
      run.mockClear();
      const topic = await rig.topic();
      const send = (value: string) =>
        topic.upload(JSON_BODY, `{"valueSchema":${JSON.stringify({ type, schema, isBare: true })},"records":[{"value":${value}}]}`);
      expect(await send('{"n":1766750400123456789,"s":"é"}')).toMatchObject({ status: 200 });
      const body = JSON.stringify({ from: 'beginning', withBytes: true, valueSchema: { type, schema } });
      const found = await rig.api.fetch(`${topic.path}/search`, { method: 'POST', body, headers: { 'content-type': JSON_BODY } });
      const shown = /"value":.*"valueBase64":"[^"]*"/.exec(await found.text())?.[0];
      expect(shown).toContain('1766750400123456789');
      return { shown, refused: await send('{"n":true,"s":""}') };
    };
    const onLoop = await outcome(small);
    expect(jobs().size).toBe(0);
    expect(await outcome(small.padEnd(MAX_RECORD_SCHEMA_ON_LOOP + 1))).toEqual(onLoop);
    expect(jobs()).toContain('encode');
  }
});

test('the workers convert and check a large value, and the records of a large registered schema', async () => {
  await using rig = await startRecordsRig();
  const large = JSON.stringify({ ...JSON.parse(SCHEMAS.AVRO), doc: 'x'.repeat(MAX_RECORD_SCHEMA_ON_LOOP) });
  const messages = [];
  for (const [schema, s] of [
    [SCHEMAS.AVRO, 'x'.repeat(200_000)],
    [large, 'x'],
  ] as const) {
    run.mockClear();
    const topic = await rig.topic(1, { 'flotilla.schema.validation': 'payload' });
    const { id } = await rig.client.admin.schemas.register(`${topic.name}-value`, { type: 'AVRO', schema });
    await topic.send({ value: { n: 1, s } }, { valueSchema: 'latest' });
    expect(await topic.values()).toEqual([{ n: 1, s }]);
    expect([...jobs()]).toEqual(expect.arrayContaining(['encode', 'mismatches', 'decode']));
    expect(await topic.upload('text/csv', 'N,s\n1 000,a', { valueSchema: 'latest' })).toMatchObject({ sent: 1 });
    expect([(await topic.values())[1], jobs().has('cell-type')]).toEqual([{ n: 1000, s: 'a' }, schema === large]);
    expect((await rig.api.fetch(`${topic.path}/example`)).status).toBe(200);
    const { message } = await topic.upload('application/octet-stream', Uint8Array.of(0, 0, 0, 0, id, 2, 8));
    messages.push(/does not fit schema \d+: (.*) Topic/.exec(message ?? '')?.[1]);
  }
  expect(messages).toEqual([expect.any(String), messages[0]]);
});
