/** The columns of a topic that nobody has declared. */
import { expect, test, vi } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { frame } from '../../../src/schema/framing.ts';
import { MemoryRegistry } from '../../../src/sql/cases/registry.ts';
import { inferColumns, inferTopic, openReader } from '../../../src/sql/formats/index.ts';
import type { Layout } from '../../../src/sql/formats/layout.ts';
import { arrayOf, BIGINT, columnText, TIME, TIMESTAMP } from '../../../src/sql/types.ts';
import { avro, bytesOf, layoutOf, proto, read, record, registryWith, signal, struct, write } from './layouts.ts';

type Parts = readonly (Uint8Array | string | null)[];

function infer(keys: Parts, values: Parts, registry = new MemoryRegistry()) {
  const all = (parts: Parts) => parts.map((part) => (part === null ? null : bytesOf(part)));
  return inferTopic({ topic: 't', keys: all(keys), values: all(values) }, registry, signal);
}

const shown = ({ format, columns }: Layout) => `${format.name} ${columns.map(columnText).join(', ').replaceAll('`', '')}`;
const manyNames = JSON.stringify(Object.fromEntries(Array.from({ length: 101 }, (_, at) => [`k${at}`, at])));

test.each<[Parts, string]>([
  [['{"b":1,"a":null}', null, '{"c":true,"b":2.5}', 'junk'], 'JSON B NUMERIC, A JSON, C BOOLEAN'],
  [['{"id":1,"ID":"x","n":9223372036854775808}'], 'JSON id NUMERIC, ID STRING, N NUMERIC'],
  [
    ['{"a":[{"x":1}],"m":1,"e":[]}', '{"a":[{"y":"s"},null],"m":"s","o":{}}'],
    'JSON A ARRAY<STRUCT<X NUMERIC, Y STRING>>, M JSON, E ARRAY<JSON>, O MAP<STRING, JSON>',
  ],
  [[`{"m":${manyNames}}`], 'JSON M MAP<STRING, NUMERIC>'],
  [[`{"a":${'['.repeat(30)}${']'.repeat(30)}}`], `JSON A ${'ARRAY<'.repeat(20)}JSON${'>'.repeat(20)}`],
  [['{"windowStart":1,"ROWTIME":2}'], 'JSON windowStart NUMERIC'],
  [['{"a":1}', 'text'], 'KAFKA ROWVAL STRING'],
  [['{}'], 'KAFKA ROWVAL STRING'],
  [[], 'KAFKA ROWVAL STRING'],
  [['text', Uint8Array.of(0xff)], 'KAFKA ROWVAL BYTES'],
  [[frame(3, Uint8Array.of(1))], 'KAFKA ROWVAL BYTES'],
])('the values of case %# are $1', async (values, columns) => {
  const { value } = await infer([], values);
  expect(shown(value)).toBe(columns);
  if (values[0]) expect(await read(value, values[0])).toHaveLength(value.columns.length);
});

test.each<[Parts, string]>([
  [[null], 'KAFKA '],
  [[null, 'k'], 'KAFKA ROWKEY_1 STRING'],
  [[Uint8Array.of(0, 0, 0, 1)], 'KAFKA ROWKEY_1 BYTES'],
])('the keys of case %# are $1', async (keys, columns) => {
  expect(shown((await infer(keys, ['{"rowkey":1}'])).key)).toBe(columns);
});

test("Connect's envelope is opened", async () => {
  const text = '{"schema":{"type":"struct"},"payload":{"id":1}}';
  const { value } = await infer([], [text, '{"schema":null,"payload":null}']);
  expect([shown(value), await read(value, text), await read(value, '{"payload":null}')]).toEqual(['JSON ID NUMERIC', [1], null]);
  expect(await read(value, (await write(value, [2]))!)).toEqual([2]);
});

test("framed records and an empty topic get the columns of the subject's latest schema", async () => {
  const registry = await registryWith(avro(record({ a: 'int' })), avro(record({ a: 'int', b: 'string' })));
  const old = frame(1, Uint8Array.of(2));
  const { value } = await infer([null], [old], registry);
  expect([shown(value), shown((await infer([], [], registry)).value)]).toEqual(['AVRO A INTEGER, B STRING', 'AVRO A INTEGER, B STRING']);
  expect(await read(value, old, registry)).toEqual([1, null]);
});

test('a key of Protobuf is one struct, also if its schema is in another subject', async () => {
  const registry = await registryWith({ name: 'other', ...proto('message M {} message N { int32 id = 1; }') });
  const bytes = frame(1, Uint8Array.of(2, 2, 8, 5));
  const { key, value } = await infer([bytes], [bytes], registry);
  expect([shown(key), shown(value)]).toEqual(['PROTOBUF ROWKEY STRUCT<ID INTEGER>', 'PROTOBUF ID INTEGER']);
  expect(await read(key, bytes, registry)).toEqual([{ ID: 5 }]);
  expect(shown((await infer([frame(1, Uint8Array.of(0, 0, 0))], [], registry)).key)).toBe('KAFKA ROWKEY BYTES');
});

test('a cluster needs no registry', async () => {
  const registry = new MemoryRegistry();
  vi.spyOn(registry, 'get').mockRejectedValue(new FlotillaError('UNSUPPORTED_VERSION', 'The cluster has no registry.'));
  expect(shown((await infer([], [], registry)).value)).toBe('KAFKA ROWVAL STRING');
});

test('in the plan of an earlier release, a number that the sample did not foresee fails, instead of losing its fraction', async () => {
  const layout = layoutOf({ name: 'JSON', isSampled: true }, { PRICE: BIGINT, PARTS: arrayOf(struct({ SIZE: BIGINT })) });
  const reader = await openReader(layout, new MemoryRegistry(), signal);
  const read = (text: string) => reader.read(new TextEncoder().encode(text), [], 0);
  expect(read('{"price": 12.0}')).toBe(true);
  expect(() => read('{"price": 12.5}')).toThrow(/PRICE/);
  expect(() => read('{"parts": [{"size": 1e30}]}')).toThrow(/SIZE/);
});

test("Protobuf's times lose their nanoseconds only in a column that was declared so", async () => {
  const imports = 'import "google/protobuf/timestamp.proto"; import "google/type/timeofday.proto";';
  const registry = await registryWith(proto(`${imports} message M { google.protobuf.Timestamp at = 1; google.type.TimeOfDay clock = 2; }`));
  const secondAnd = (nanos: number) => frame(1, Uint8Array.of(0, 0x0a, 4, 0x08, 1, 0x10, nanos, 0x12, 4, 0x18, 1, 0x20, nanos));
  const { value } = await infer([], [secondAnd(7)], registry);
  expect(await read(value, secondAnd(7), registry)).toEqual(['1970-01-01T00:00:01.000000007Z', '00:00:01.000000007']);
  const declared = layoutOf('PROTOBUF', { AT: TIMESTAMP, CLOCK: TIME }, { isExact: true });
  expect(await read(declared, secondAnd(7), registry)).toEqual([1_000, 1_000]);
  const fromSchema = { ...declared, ...(await inferColumns(declared, false, registry, signal)) };
  expect(await read(fromSchema, secondAnd(0), registry)).toEqual([1_000, 1_000]);
  await expect(read(fromSchema, secondAnd(7), registry)).rejects.toThrow('digits below a millisecond');
});
