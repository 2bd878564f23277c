/** Records as applications copy them and read them as text. */
import assert from 'node:assert';
import { expect, it } from 'vitest';
import { BatchDecoder } from '../../../src/client/consumer/batch-decoder.ts';
import { defineTopic, headerText, json, RecordTypeError, string } from '../../../src/client/index.ts';
import { DecodedRecord } from '../../../src/client/topics/decoded-record.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { readBatchHeader } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { CompressionTable } from '../../../src/record/compression.ts';

const bytes = (text: string) => new TextEncoder().encode(text);

function read(topic, value: string) {
  const builder = new BatchBuilder({ crc32c });
  const headers = [
    { key: 'region', value: bytes('us') },
    { key: 'region', value: bytes('Zürich') },
    { key: 'empty', value: null },
  ];
  builder.append(bytes('a'), bytes(value), headers, 5);
  const batch = builder.build();
  const decoder = new BatchDecoder({ compression: new CompressionTable(), crc32c }, {}, {});
  return new DecodedRecord(topic, 2, decoder.recordsFrom(0, { topic: 't', partition: 2 }, batch, readBatchHeader(batch))[0]);
}

const typed = defineTopic('t', { key: string(), value: json() });

it.each([
  ['a spread', (record) => ({ ...record })],
  ['Object.assign', (record) => Object.assign({}, record)],
  ['structuredClone', structuredClone],
])('%s copies the fields that a record prints', (_name, copyOf) => {
  for (const record of [read(typed, '{"cents":5}'), read(defineTopic('t'), '7')]) {
    const copy = copyOf(record);
    expect(Object.entries(copy)).toEqual(Object.entries(record.toJSON()));
    expect(['region', 'empty', 'missing'].map((name) => headerText(copy, name))).toEqual(['Zürich', undefined, undefined]);
  }
});

it('a value that does not match its type throws only when it is read or copied', () => {
  const record = read(typed, 'no JSON');
  expect(record.key).toBe('a');
  expect(() => ({ ...record })).toThrow(RecordTypeError);
});

it('bytes give their text, also after the record was detached from its batch', () => {
  const record = read(defineTopic('t'), '7 €');
  for (const _ of ['in its batch', 'detached']) {
    const { key, value, valueBytes, headers } = record;
    expect([key, value, valueBytes, headers[1].value, value.slice(), value.subarray(2)].map(String)).toEqual([
      'a',
      '7 €',
      '7 €',
      'Zürich',
      '7 €',
      '€',
    ]);
    expect(key.toString('hex')).toBe('61');
    record.detach();
  }
  expect(record.value.buffer.byteLength).toBe(5);
});

it('bytes still behave as a Uint8Array', () => {
  const { value } = read(defineTopic('t'), 'ab');
  assert.deepStrictEqual(value, bytes('ab'));
  expect(value).toStrictEqual(bytes('ab'));
  expect(JSON.stringify(value)).toBe(JSON.stringify(bytes('ab')));
  value.slice(1).fill(0);
  value.subarray(0, 1).fill(99);
  expect(value.toString()).toBe('cb');
});
