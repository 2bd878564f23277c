/** Every kind of reader meets stored batches that expand to very many headers or records. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { decodeGroupKey } from '../../src/base/ids.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import { readBatchHeader, stampBatch, storedCrc } from '../../src/record/batch.ts';
import { type RecordsRig, startRecordsRig } from '../http/api/records-rig.ts';
import { batchWithHeaders } from '../record/costly-batches.ts';

let rig: RecordsRig;

beforeAll(async () => {
  rig = await startRecordsRig();
});
afterAll(() => rig[Symbol.asyncDispose]());

/** Stores the batch between two small records, without the checks of a produce, as a link or an earlier release does. */
async function topicWith(payload: Uint8Array) {
  const topic = await rig.topic();
  await topic.send([{ value: 'before' }]);
  const { broker } = rig.brokers[0]!;
  const topicId = broker.metadata?.topicIds.get(topic.name);
  const replica = [...broker.replicas].find(({ group }) => decodeGroupKey(group).topicId === topicId)!;
  stampBatch(payload, replica.nextOffset, replica.leadership.term);
  const { recordCount } = readBatchHeader(payload);
  replica.propose({ kind: EntryKind.batch, payload, recordCount, payloadChecksum: storedCrc(payload) });
  await topic.send([{ value: 'after' }]);
  return topic;
}

const textsOf = (records: readonly { readonly value: Uint8Array | null }[]) => records.map(({ value }) => Buffer.from(value!).toString());
const TOO_MANY = expect.stringMatching(/^Offset 2 cannot be shown. A record has more than 100000 headers/);

test('a record with millions of headers fails alone', async () => {
  const topic = await topicWith(batchWithHeaders([1, 4_000_000, 1]));
  const shown = ['before', '0', TOO_MANY, '2', 'after'];
  const { records } = await topic.read({ from: 'beginning' });
  expect(records.map(({ value }) => value)).toEqual(shown);
  expect(records[2]).toMatchObject({ offset: 2, valueFormat: 'unreadable' });
  expect((await topic.read({})).records.map(({ value }) => value).sort()).toEqual(['0', '2', TOO_MANY, 'after', 'before']);
  expect((await topic.read({ from: 'beginning', key: 'other' })).records).toMatchObject([{ offset: 2 }]);

  const download = await (await fetch(`${rig.url}${topic.path}/download`)).text();
  const lines = download.trim().split('\n');
  expect(lines.map((line) => JSON.parse(line).value)).toEqual(shown);
  expect(await topic.upload('application/x-ndjson', `${lines[2]}\n`)).toMatchObject({ status: 400, sent: 0 });

  const reading = { topics: [topic.name], from: 'beginning', until: 'end' } as const;
  await expect(Array.fromAsync(rig.client.consumer(reading))).rejects.toMatchObject({ offset: 2, nextOffset: 3 });
  expect(textsOf(await Array.fromAsync(rig.client.consumer({ ...reading, skipUnreadable: true })))).toEqual(['before', '0', '2', 'after']);
});

test('a batch that is too large for REST fails alone', async () => {
  const topic = await topicWith(batchWithHeaders([9_000_000, 0]));
  const { records } = await topic.read({ from: 'beginning' });
  expect(records.map(({ value }) => value)).toEqual(['before', expect.stringContaining('Offsets 1 to 2 cannot be shown'), 'after']);
});

test('a batch of very many records arrives whole, one part at a time', async () => {
  const count = 120_000;
  const topic = await topicWith(batchWithHeaders(Array(count).fill(0)));
  const sent = ['before', ...Array.from({ length: count }, (_, at) => `${at}`), 'after'].join();
  const reading = { topics: [topic.name], from: 'beginning', until: 'end' } as const;
  expect(textsOf(await Array.fromAsync(rig.client.consumer(reading))).join()).toBe(sent);
  const batches = await Array.fromAsync(rig.client.consumer(reading).batches(), ({ records }) => textsOf(records));
  expect([batches.length, batches.flat().join()]).toEqual([5, sent]);
  const { records } = await topic.read({ offset: 100_000, limit: 4 });
  expect(records.map(({ value }) => value)).toEqual(['99999', '100000', '100001', '100002']);
});

test('a queue hands out the records around one with millions of headers', async () => {
  const topic = await topicWith(batchWithHeaders([1, 4_000_000, 1]));
  const offsets: number[] = [];
  await using queue = rig.client.queue(topic.name, { group: 'workers', from: 'beginning' });
  for await (const job of queue) {
    job.ack();
    if (offsets.push(job.offset) === 4) break;
  }
  expect(offsets.sort()).toEqual([0, 1, 3, 4]);
});
