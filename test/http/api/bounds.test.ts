/** Small requests that would cost a broker much, and clients that would hold it up. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Caller } from '../../port/speaking.ts';
import { type RecordsRig, startRecordsRig } from './records-rig.ts';

let rig: RecordsRig;
beforeAll(async () => {
  rig = await startRecordsRig();
});
afterAll(() => rig[Symbol.asyncDispose]());

const avro = (...fields: readonly object[]) => ({ type: 'AVRO', schema: JSON.stringify({ type: 'record', name: 'R', fields }) });
const containing = (text: string) => expect.stringContaining(text);

test('a body with too many values is refused before it is parsed', async () => {
  const response = await rig.api.fetch('/api/topics', { method: 'POST', body: '['.repeat(500_001) });
  expect([response.status, await response.text()]).toEqual([413, containing('Send less')]);
});

test('records that a schema fills with defaults count as they are encoded', async () => {
  const topic = await rig.topic();
  const valueSchema = { ...avro({ name: 'a', type: 'string', default: 'x'.repeat(900_000) }), isBare: true };
  const sent = topic.send({ valueSchema, records: Array(40).fill({ value: {} }) });
  await expect(sent).rejects.toMatchObject({ status: 413, message: containing('Nothing was sent') });
});

test('rows that long column names make large are not all held at once', async () => {
  const topic = await rig.topic();
  // Together they are 60 GB.
  const answer = await topic.upload('text/csv', `${'n'.repeat(2_000_000)}\n${'a\n'.repeat(30_000)}`);
  expect(answer).toMatchObject({ status: 413, sent: 0 });
});

// It stops the broker, so it comes last.
test('a WebSocket that does not answer does not hold up a stop', async () => {
  const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==';
  const caller = new Caller(Number(new URL(rig.url).port), `GET /api/live HTTP/1.1\r\nHost: localhost\r\n${upgrade}\r\n\r\n`);
  await caller.hears('101');
  const { broker, logged } = rig.brokers[0]!;
  await broker.stop(600_000);
  expect(await caller.closed).toContain('This broker is stopping');
  expect(logged.filter((line) => line.includes('stop.step-failed'))).toEqual([]);
});
