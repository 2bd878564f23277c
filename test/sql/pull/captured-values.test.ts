/** The rows and the values of a table that is read from its change events. */
import { describe, expect, test, vi } from 'vitest';
import { logical } from '../../../connectors/common/debezium/codec.ts';
import { decimalCodec } from '../../../connectors/common/debezium/decimals.ts';
import { dateCodec, timeCodec, timestampCodec, ZONED_TIME, zonedTimestampCodec } from '../../../connectors/common/debezium/times.ts';
import { nameUuidOf } from '../../../connectors/common/name-uuid.ts';
import { intervalCodec } from '../../../connectors/postgresql/types/intervals.ts';
import { EnvelopeOpener } from '../../../src/sql/formats/connect/envelope.ts';
import { HTTP_STYLE, jsonWriterOf } from '../../../src/sql/formats/json-text.ts';
import { answer, type CaptureOptions, type Columns, capture } from './capture.ts';
import { World } from './world.ts';

const decimal = (scale: number) => decimalCodec('precise', { precision: 40, scale });
const SCHEMALESS = { config: { 'schemas.enable': false } };
const PLACEHOLDER = '__debezium_unavailable_value';
const FORMATS: [string, CaptureOptions][] = [
  ['JSON', {}],
  ['JSON without schemas', SCHEMALESS],
  ['Avro', { converter: 'avro' }],
  ['JSON Schema', { converter: 'json-schema' }],
  ['Protobuf', { converter: 'protobuf' }],
];

describe.each(FORMATS)('%s', (_, options) => {
  test('reads, creates and updates set a row, and deletes and tombstones remove it', async () => {
    const world = new World();
    const table = await capture(
      world,
      't',
      { city: 'string', id: 'int32', zone: 'string' },
      { ...options, key: ['id', 'zone'], partitions: 3 },
    );
    for (const id of [1, 2, 3, 4, 5]) await table.change('r', { id, zone: 'a', city: 'Oslo' });
    await table.insert({ id: 1, zone: 'b', city: 'Rome' });
    await table.change('u', { id: 2, zone: 'a', city: 'Lima' });
    await table.change('d', { id: 3, zone: 'a' });
    await table.tombstone({ id: 4, zone: 'a' });
    // A change of the primary key.
    await table.change('d', { id: 5, zone: 'a' });
    await table.insert({ id: 6, zone: 'a', city: 'Oslo' });
    expect(await answer(world, 'SELECT * FROM t ORDER BY id, zone')).toMatchObject({
      text: 'Oslo 1 a, Rome 1 b, Lima 2 a, Oslo 6 a',
      failed: 0,
    });
    expect((await answer(world, "SELECT count(*) FROM t WHERE City = 'Oslo'")).text).toBe('2');
    const [source] = (await world.plan('SELECT id FROM t')).sources;
    expect(source).toMatchObject({ kind: 'TABLE', statement: '', uniqueBy: ['ID', 'ZONE'] });
    expect(source?.columns[0]).toMatchObject({ role: 'key', isHidden: true });
  });

  test('a truncate and an event without a key are counted as failures', async () => {
    const world = new World();
    const table = await capture(world, 't', { id: 'int32' }, options);
    await table.insert({ id: 1 });
    await table.change('t', null);
    await table.change('c', { id: 2 }, null);
    expect(await answer(world, 'SELECT id FROM t')).toMatchObject({
      text: '1',
      failed: 2,
      failure: expect.stringMatching(/truncated.*resync/),
    });
  });

  test('the placeholder for an unchanged large value is a failure, but only in a column that the query uses', async () => {
    const world = new World();
    const bytes = Buffer.from(PLACEHOLDER);
    const list = (items: object) => ({ type: 'array', items: { ...items, optional: true } });
    const columns = { id: 'int32', a: 'string', b: 'bytes', c: logical('string', 'data.Json'), d: list({ type: 'int32' }) };
    const table = await capture(world, 't', { ...columns, e: list(logical('string', 'data.Uuid')) } as Columns, options);
    await table.insert({ id: 1, a: 'x', b: Buffer.of(1), c: '1', d: [1], e: ['x'] });
    await table.change('u', { id: 1, a: PLACEHOLDER, b: bytes, c: PLACEHOLDER, d: [...bytes], e: [nameUuidOf(bytes)] });
    for (const column of 'abcde')
      expect(await answer(world, `SELECT ${column} FROM t`), column).toMatchObject({
        text: 'null',
        failed: 1,
        failure: expect.stringContaining('REPLICA IDENTITY FULL'),
      });
    expect(await answer(world, 'SELECT id FROM t')).toMatchObject({ text: '1', failed: 0 });
  });
});

const STAMP = '2024-02-29 13:14:15.123456';
/** A column, a value as the database or the connector has it, the column's SQL type, and the value in an answer. */
const TYPES: [column: Columns[string], given: unknown, kind: string, shown: string][] = [
  ['boolean', true, 'BOOLEAN', 'true'],
  ['int16', -7, 'INTEGER', '-7'],
  ['int64', 2n ** 63n - 1n, 'BIGINT', '9223372036854775807'],
  ['float', Math.fround(0.1), 'DOUBLE', '0.1'],
  ['bytes', Buffer.of(0, 255), 'BYTES', '"AP8="'],
  [decimal(2), '-12345678901234567890.10', 'NUMERIC', '-12345678901234567890.1'],
  [decimalCodec('precise'), '-0.000000000000000000001', 'NUMERIC', '-0.000000000000000000001'],
  [logical('string', 'data.Uuid'), 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'STRING', '"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"'],
  [logical('string', 'data.Enum', { parameters: { allowed: 'sad,ok' } }), 'ok', 'STRING', '"ok"'],
  [logical('string', 'data.Json'), '{"a": [12345678901234567890]}', 'JSON', '{"a":[12345678901234567890]}'],
  [{ type: 'array', items: { ...decimal(1).schema, optional: true } }, [decimal(1).read('1.5'), null], 'ARRAY', '[1.5,null]'],
  [{ type: 'map', keys: { type: 'string' }, values: dateCodec('adaptive').schema }, new Map([['a', 1]]), 'MAP', '{"a":"1970-01-02"}'],
  ...(['adaptive', 'connect', 'isostring'] as const).map((mode) => [dateCodec(mode), '1969-12-31', 'DATE', '"1969-12-31"'] as never),
  ...(['adaptive', 'connect'] as const).map((mode) => [timeCodec(mode, 3), '13:14:15.123', 'TIME', '"13:14:15.123"'] as never),
  ...(['adaptive', 'isostring', 'microseconds', 'nanoseconds'] as const).map(
    (mode) => [timeCodec(mode, 6), '13:14:15.123456', 'STRING', '"13:14:15.123456"'] as never,
  ),
  [timeCodec('adaptive', 6), '24:00:00', 'STRING', '"24:00:00"'],
  [logical('int64', 'time.MicroTime'), -3_020_399_000_000, 'STRING', '"-838:59:59"'],
  [ZONED_TIME.schema, '01:14:15+02:00', 'STRING', '"01:14:15+02:00"'],
  ['double', Number.NaN, 'DOUBLE', '"NaN"'],
  [decimal(0), '18446744073709551615', 'NUMERIC', '18446744073709551615'],
  [timestampCodec('adaptive', 3), '1969-12-31 23:59:59.9', 'TIMESTAMP', '"1969-12-31T23:59:59.900"'],
  [timestampCodec('connect', 3), '1969-12-31 23:59:59.9', 'TIMESTAMP', '"1969-12-31T23:59:59.900"'],
  [timestampCodec('adaptive', 6), '1969-12-31 23:59:59.999999', 'STRING', '"1969-12-31T23:59:59.999999"'],
  [timestampCodec('adaptive', 6), '9999-12-31 23:59:59.000001', 'STRING', '"9999-12-31T23:59:59.000001"'],
  [timestampCodec('adaptive', 6), '-infinity', 'STRING', '"-infinity"'],
  [timestampCodec('nanoseconds', 6), STAMP, 'STRING', '"2024-02-29T13:14:15.123456000"'],
  [timestampCodec('isostring', 6), STAMP, 'STRING', '"2024-02-29T13:14:15.123456"'],
  [zonedTimestampCodec(6), STAMP, 'STRING', '"2024-02-29T13:14:15.123456Z"'],
  [intervalCodec('numeric'), '1 day 00:00:01.5', 'STRING', '"24:00:01.5"'],
  [intervalCodec('string'), '-1 mons +2 days 00:00:01.5', 'STRING', '"-1 mons +2 days 00:00:01.5"'],
  [logical('string', 'time.Interval'), 'P178000000Y0M0DT0H0M-0.000001S', 'STRING', '"178000000 years -00:00:00.000001"'],
];

test.each<[string, CaptureOptions]>([
  ['JSON', {}],
  ['JSON with decimals as numbers', { config: { 'decimal.format': 'NUMERIC' } }],
  ['Avro', { converter: 'avro' }],
  ['JSON Schema', { converter: 'json-schema' }],
])('the schema gives each column its type: %s', async (_, options) => {
  const world = new World();
  const table = await capture(world, 't', { id: 'int32', ...Object.fromEntries(TYPES.map(([column], at) => [`c${at}`, column])) }, options);
  await table.insert({ id: 1, ...Object.fromEntries(TYPES.map(([, given], at) => [`c${at}`, given])) } as never, { id: 2 });
  const { rows, columns, firstFailure } = await world.query('SELECT * FROM t ORDER BY id');
  expect(firstFailure).toBeUndefined();
  const shown = columns.map(({ type }, at) => [type.kind, jsonWriterOf(type, HTTP_STYLE)(rows[0]![at]!)]);
  expect(shown.slice(1)).toEqual(TYPES.map(([, , kind, text]) => [kind, text]));
  expect(rows[1]).toEqual([2, ...TYPES.map(() => null)]);
});

test('Protobuf keeps its types, and JSON without schemas has a warning', async () => {
  const world = new World();
  const columns = { id: 'int32', a: decimal(2), b: decimalCodec('precise'), day: dateCodec('adaptive') } as const;
  await (await capture(world, 'p', columns, { converter: 'protobuf' })).insert(
    { id: 1, a: '0.10', b: '0.2', day: '2024-02-29' },
    { id: 2 },
  );
  await (await capture(world, 'j', columns, SCHEMALESS)).insert({ id: 1, a: '0.10', b: '0.2' });
  expect(await answer(world, 'SELECT a + b, day::text FROM p ORDER BY id')).toMatchObject({
    text: '0.3 2024-02-29, null null',
    warnings: [],
  });
  expect(await answer(world, 'SELECT a FROM j')).toMatchObject({
    text: 'Cg==',
    warnings: [expect.stringContaining('schemas.enable=true')],
  });
  // Follows the advice.
  await (await capture(world, 'j', columns)).change('r', { id: 1, a: '0.10', b: '0.2' });
  expect(await answer(world, 'SELECT a + b FROM j')).toMatchObject({ text: '0.3', warnings: [], failed: 1 });
});

test('a null stays null in a column that has a default', async () => {
  const world = new World();
  await (await capture(world, 'o', { id: 'int32', status: { type: 'string', default: 'new' } })).insert({ id: 1, status: null });
  expect(await answer(world, 'SELECT status FROM o')).toMatchObject({ text: 'null', warnings: [] });
});

test('timestamps keep their microseconds, and decimals need no warning about guessed numbers', async () => {
  const world = new World();
  const columns = { id: 'int32', at: timestampCodec('adaptive', 6), clock: timeCodec('adaptive', 6), total: decimal(2) } as const;
  const table = await capture(world, 't', columns);
  await table.insert(
    { id: 1, at: STAMP, clock: '10:00:00.000001', total: '2.50' },
    { id: 2, at: '2024-02-29 13:14:15.123455', total: '0.10' },
  );
  const quiet = { failed: 0, failure: undefined, warnings: [] };
  expect(await answer(world, "SELECT id FROM t WHERE at > '2024-02-29 13:14:15.123455'")).toEqual({ ...quiet, text: '1' });
  const daily = "SELECT date_trunc('day', at), sum(total) / 2, round(max(total)) FROM t GROUP BY 1";
  expect(await answer(world, daily)).toEqual({ ...quiet, text: `${Date.UTC(2024, 1, 29)} 1.3 3` });
  expect((await answer(world, "SELECT at + INTERVAL '1 day' FROM t")).warnings).toEqual([expect.stringContaining('beyond milliseconds')]);
  expect(await answer(world, "SELECT clock FROM t WHERE clock > TIME '10:00'")).toEqual({ ...quiet, text: '10:00:00.000001' });
});

test.each<[Columns[string], string]>([
  [dateCodec('adaptive'), 'infinity'],
  [timeCodec('adaptive', 3), '24:00:00'],
  [timestampCodec('adaptive', 3), 'infinity'],
  [timestampCodec('adaptive', 6), '12345-06-07 08:09:10'],
  [zonedTimestampCodec(6), '0044-03-15 12:00:00 BC'],
])('a time that SQL cannot hold is a counted null: %#', async (column, text) => {
  const world = new World();
  await (await capture(world, 't', { id: 'int32', a: column })).insert({ id: 1, a: text });
  expect(await answer(world, 'SELECT id, a FROM t')).toMatchObject({
    text: '1 null',
    failed: 1,
    failure: expect.stringContaining('column a'),
  });
});

describe.each(FORMATS.filter(([name]) => name === 'JSON' || name === 'Avro'))('an altered table in %s', (_, options) => {
  const before = { id: 'int32', n: 'int32', price: decimal(2), day: dateCodec('adaptive'), old: 'string' } as const;
  const after = { id: 'int64', n: 'int64', price: decimal(4), day: timestampCodec('adaptive', 6), added: 'string' } as const;

  async function altered() {
    const world = new World();
    const first = await capture(world, 't', before, options);
    await first.insert({ id: 1, n: 1, price: '1.25', day: '2024-02-29', old: 'a' }, { id: 2 });
    const plan = await world.plan('SELECT * FROM t ORDER BY id');
    const second = await capture(world, 't', after, options);
    await second.change('u', { id: 2, n: 2, price: '0.0001', day: '2024-03-01 00:00:00', added: 'b' });
    await second.insert({ id: 3, n: 2 ** 40, day: '2024-03-01 10:00:00' });
    return { world, plan };
  }

  test('a new query converts the old events, and a key stays the same when its schema changes', async () => {
    const { world } = await altered();
    expect(await answer(world, 'SELECT * FROM t ORDER BY id')).toMatchObject({
      text: `1 1 1.25 2024-02-29 null, 2 2 0.0001 2024-03-01T00:00:00.000000 b, 3 ${2 ** 40} null 2024-03-01T10:00:00.000000 null`,
      failed: 0,
    });
  });

  test('an old plan converts the new events, and reports what does not fit', async () => {
    const { world, plan } = await altered();
    vi.spyOn(world, 'plan').mockResolvedValue(plan);
    expect(await answer(world, '')).toMatchObject({
      text: '1 1 1.25 19782 a, 2 2 0.0001 19783 null, 3 null null null null',
      failed: 1,
      warnings: [expect.stringMatching(/leaves out .*added/)],
    });
  });
});

test('a decimal key stays the same when its scale changes', async () => {
  const world = new World();
  await (await capture(world, 't', { id: decimal(1), n: 'int32' })).insert({ id: '1.5', n: 1 });
  await (await capture(world, 't', { id: decimal(3), n: 'int32' })).change('u', { id: '1.500', n: 2 });
  expect((await answer(world, 'SELECT id, n FROM t')).text).toBe('1.5 2');
});

test('hand-made events need only `after` and `op`, and other records beside them are failures', async () => {
  const world = new World();
  world.logs.set('t', [[]]);
  const event = (key: string, city: string) => ({ key, value: { after: { city }, op: 'c' } });
  world.put('t', event('a', 'Oslo'), event('b', 'Lima'), event('a', 'Rome'), event('c', 'Bern'), { key: 'c', value: { op: 'd' } });
  world.put('t', { key: 'a', value: '{"op":"u","after":{"city"' }, { key: { serverName: 'db' }, value: { ts_ms: 1 } });
  expect(await answer(world, 'SELECT city FROM t ORDER BY 1')).toMatchObject({ text: 'Lima, Rome', failed: 2, warnings: [] });
});

test('each schema is compiled once, however its records alternate', () => {
  const compile = vi.fn((type) => type?.kind);
  const envelopes = new EnvelopeOpener(compile);
  const open = (text: string) => {
    const envelope = envelopes.open(Buffer.from(text));
    return envelope && `${envelope.compiled} ${Buffer.from(envelope.payload)}`;
  };
  for (const n of [1, 2, 3]) {
    expect(open(`{"schema":{"type":"int32"},"payload":${n}}`)).toBe(`INTEGER ${n}`);
    expect(open(`{"schema":{"type":"int32"},"payload": [${n}] } `)).toBe(`INTEGER [${n}]`);
    expect(open(`{"schema":{"type":"int32"},"payload":${n},"more":1}`)).toBeUndefined();
    expect(open(`{ "payload": ${n}, "schema": {"type":"int64"} }`)).toBe(`BIGINT ${n}`);
    expect(open(`{"schema":"public","payload":${n}}`)).toBeUndefined();
  }
  expect(compile).toHaveBeenCalledTimes(2);
});

test('decimals that are captured as texts warn a query that sorts them', async () => {
  const world = new World();
  const table = await capture(world, 't', { id: 'int32', total: 'string', city: 'string' });
  await table.insert({ id: 1, total: '9.00', city: 'Oslo' }, { id: 2, total: '100.00', city: '7' });
  expect((await answer(world, 'SELECT max(total) FROM t')).warnings).toEqual([expect.stringContaining('Write x::numeric')]);
  expect(await answer(world, 'SELECT max(total::numeric), max(city) FROM t')).toMatchObject({ text: '100 Oslo', warnings: [] });
});
