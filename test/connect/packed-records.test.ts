import fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedRecords } from '../../src/connect/task/packed-records.ts';
import { SEED } from '../seeds.ts';

const data = fc.oneof(fc.constant(null), fc.uint8Array(), fc.string({ unit: 'binary' }), fc.constant('half a pair: \ud83d'));
const record = fc.record({
  topic: fc.constantFrom('a', 'b'),
  partition: fc.constantFrom(undefined, 1),
  timestamp: fc.constantFrom(undefined, 7),
  headers: fc.constantFrom([], [{ key: 'h', value: 'v' }]),
  key: data,
  value: data,
});
const bytesOf = (given: Uint8Array | string | null) => (typeof given === 'string' ? new TextEncoder().encode(given) : given);

test('records come back as they were added, whatever the first capacity', () => {
  const property = fc.property(fc.array(record), fc.nat(200), (records, capacity) => {
    const packed = new PackedRecords(capacity);
    for (const each of records) packed.add(each);
    expect([...packed]).toEqual(records.map((each) => ({ ...each, key: bytesOf(each.key), value: bytesOf(each.value) })));
    expect(packed.topics).toEqual(new Set(records.map(({ topic }) => topic)));
  });
  fc.assert(property, { seed: SEED });
});
