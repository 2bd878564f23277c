/** Tests one broker's record checks on several topics at once, and on batches that mix the ways to name a schema. */
import { beforeEach, expect, test } from 'vitest';
import { RecordChecks } from '../../../src/broker/coordinators/schemas/record-checks.ts';
import { TopicSubjects } from '../../../src/broker/coordinators/schemas/topic-subjects.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import type { RefusedRecordsError } from '../../../src/broker/partition/refused-records.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import { frame } from '../../../src/schema/framing.ts';
import { Caller, order } from '../../registry/caller.ts';
import { ManualEnvironment } from '../manual-environment.ts';

interface Written {
  readonly key?: Uint8Array;
  readonly value: Uint8Array;
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array }[];
}

let api: Caller;
let checks: RecordChecks;

beforeEach(() => {
  const environment = new ManualEnvironment();
  api = new Caller(undefined, { environment });
  checks = new RecordChecks({
    environment,
    compression: new CompressionTable(),
    crc32c,
    subjects: new TopicSubjects(async () => api.registry, environment),
  });
});

/** An Avro record of this many ints. */
const ints = (count: number) => new Uint8Array(count).fill(2);

/** Returns the positions of the refused records. */
async function refused(topic: string, schemaValidation: Partition['schemaValidation'], records: readonly Written[]): Promise<unknown> {
  const builder = new BatchBuilder({ crc32c });
  for (const { key = null, value, headers = [] } of records) builder.append(key, value, headers, 0);
  const partition = { topic, schemaValidation, maxMessageBytes: 1 << 20, checkReader: () => {} };
  const refusal = await checks.refusalOf(partition, builder.build(), 1_000);
  return (refusal as RefusedRecordsError | undefined)?.records ?? [];
}

test('each topic is checked at its own level', async () => {
  for (const topic of ['a', 'b', 'c']) await api.register(`${topic}-value`, order('x'));
  const records = [{ value: frame(1, ints(1)) }, { value: frame(1, ints(2)) }, { value: ints(1) }];
  expect([await refused('a', 'payload', records), await refused('b', 'id', records), await refused('c', 'off', records)]).toEqual([
    [1, 2],
    [2],
    [],
  ]);
});

test('keys are checked only in the topic that has a key schema', async () => {
  for (const subject of ['keyed-key', 'keyed-value', 'plain-value']) await api.register(subject, order('x'));
  const records = [{ key: ints(1), value: frame(1, ints(1)) }];
  const outcomes: unknown[] = [];
  for (const topic of ['plain', 'keyed', 'plain', 'keyed']) outcomes.push(await refused(topic, 'id', records));
  expect(outcomes).toEqual([[], [0], [], [0]]);
});

test('a schema that one record may have as its key is still refused as a value of the same batch, and the reverse', async () => {
  const key = frame(await api.register('a-key', order('k')), ints(1));
  const value = frame(await api.register('a-value', order('v')), ints(1));
  const records = [
    { key, value },
    { key, value: key },
    { key: value, value },
  ];
  expect(await refused('a', 'id', records)).toEqual([1, 2]);
});

test('a batch may mix ids and GUIDs, in prefixes and in headers, and each record is checked against the schema that it names', async () => {
  api.acceptsUnknownProperties = true;
  const inHeader = (part: string, value: Uint8Array) => ({ key: `__${part}_schema_id`, value });
  const keyHeader = inHeader('key', frame(await api.register('a-key', order('a', 'b', 'c')), ints(0)));
  const forms: ((body: Uint8Array) => Written)[][] = [];
  for (const schema of [order('x'), order('x', 'y?')]) {
    const { id, guid } = await api.ok('POST /subjects/a-value/versions', schema);
    const names = [frame(id, ints(0)), Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex')];
    forms.push(
      names.flatMap((name) => [
        (body) => ({ value: Buffer.concat([name, body]) }),
        (body) => ({ key: ints(3), value: Buffer.concat([name, body]), headers: [keyHeader] }),
        (value) => ({ key: ints(3), value, headers: [inHeader('value', keyHeader.value), inHeader('value', name), keyHeader] }),
      ]),
    );
  }
  const withInts = (counts: readonly number[]) => forms.flatMap((ofSchema, at) => ofSchema.map((form) => form(ints(counts[at]!))));
  for (const records of [withInts([1, 2]), withInts([1, 2]).reverse()]) expect(await refused('a', 'payload', records)).toEqual([]);
  expect(await refused('a', 'payload', withInts([1, 1]))).toEqual([6, 7, 8, 9, 10, 11]);
});
