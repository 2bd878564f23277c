import { expect, test } from 'vitest';
import type { SinkRecord, Value } from '../../src/connect/api/record.ts';
import { trackingKeys } from '../../src/connect/task/rekeying.ts';

test.each<[string, Value, Value, boolean]>([
  ['a cast', { id: 1 }, { id: 'one' }, false],
  ['a rename', { id: 1 }, { number: 1 }, false],
  ['the only field', { id: 1 }, 1, false],
  ['a field from a text', '1', { id: 1 }, false],
  ['a flattened struct', { id: { a: 1, b: 2 } }, { id_a: 1, id_b: 2 }, false],
  ['a wrapped struct', { a: 1, b: 2 }, { id: { a: 1, b: 2 } }, false],
  ['a parsed id', { id: '{"a":1}' }, { id: { a: 1 } }, false],
  ['one of two fields', { a: 1, b: 1 }, { a: 1 }, true],
  ['another field', { a: 1, b: 1 }, { c: 1, d: 2 }, true],
  ['another struct', { id: { a: 1 } }, { city: { b: 2 } }, true],
  ['a part of a struct', { id: { a: 1, b: 2 } }, { id: { a: 1 } }, true],
  ['other bytes', { id: Uint8Array.of(1) }, { city: Uint8Array.of(2) }, true],
])('whether %s is another identity', (_, before, after, expected) => {
  const transform = trackingKeys((record) => ({ ...record, key: after }));
  const record = transform({ topic: 't', key: before, value: null, headers: [] }) as SinkRecord;
  expect(record.isRekeyed ?? false).toBe(expected);
});
