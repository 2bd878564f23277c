import { expect, it } from 'vitest';
import { columnsOf, envelope, PLAIN, withPostgresql } from './scene.ts';

// The connectors must not depend on how the server prints values.
const start = withPostgresql({
  datestyle: 'German',
  intervalstyle: 'sql_standard',
  bytea_output: 'escape',
  extra_float_digits: '-3',
  timezone: 'America/Caracas',
});
const ONCE = { mode: 'bulk', 'table.whitelist': 't', 'poll.interval.ms': 1_000_000 };

/** A type, the type that `auto.create` gives it, and values. */
const TYPES: readonly (readonly [string, string, ...string[]])[] = [
  ['bool', 'boolean', 't', 'f'],
  ['int2', 'smallint', '-32768', '32767'],
  ['int4', 'integer', '-2147483648', '2147483647'],
  ['int8', 'bigint', '-9223372036854775808', '9223372036854775807', '9007199254740993'],
  ['float4', 'real', '0.1', '3.4028235e38', '1e-45'],
  ['float8', 'double precision', '0.30000000000000004', '1.7976931348623157e308', '5e-324'],
  ['numeric(40,10)', 'numeric', '-123456789012345678901234567890.0123456789', '0'],
  ['numeric', 'numeric', '100', '0', '-0.105'],
  ['numeric(5,-2)', 'numeric', '1234500'],
  ['text', 'text', '', '\'"\\\n😀', 'NULL'],
  ['varchar(5)', 'text', 'héllo'],
  ['char(3)', 'text', 'a'],
  ['bytea', 'bytea', '\\x00ff5c', '\\x'],
  ['date', 'date', '2024-02-29', '0044-03-15 BC', '5874897-12-31', 'infinity', '-infinity'],
  ['time', 'time without time zone', '00:00', '23:59:59.999999'],
  ['timestamp', 'timestamp without time zone', '2024-10-27 02:30:00.123456', '0044-03-15 12:00 BC', '1969-12-31 23:59:59.999', 'infinity'],
  ['timestamptz', 'timestamp with time zone', '2024-10-27 00:30Z', '2024-10-27 01:30Z', '1800-01-01 00:00Z', '-infinity'],
  ['uuid', 'text', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'],
  ['jsonb', 'text', '{"a": [1.10, 12345678901234567890]}', '"text"', 'null'],
  ['json', 'text', '{ "b" : 1 }'],
  ['interval', 'text', '1 year -2 days 03:04:05.000006'],
  ['inet', 'text', '192.0.2.1/24'],
  ['bit(1)', 'boolean', '1', '0'],
  ['varbit', 'text', '0101'],
  ['int8[]', 'text', '{{1,NULL},{3,4}}', '{}'],
  ['jsonb[]', 'text', '{"{\\"a\\": 1}"}'],
  ['int4range', 'text', '[1,5)'],
  ['mood', 'text', 'fine'],
  ['positive', 'integer', '1'],
];
const literal = (text: string | undefined) => (text === undefined ? 'NULL' : `'${text.replaceAll("'", "''")}'`);
const rowAt = (row: number) => `(${TYPES.map(([, , ...values]) => literal(values[row]))})`;
const ALL = `CREATE TYPE mood AS ENUM ('fine'); CREATE DOMAIN positive AS int CHECK (VALUE > 0);
  CREATE TABLE t (${TYPES.map(([type], at) => `c${at} ${type}`)}); CREATE TABLE copy (LIKE t);
  INSERT INTO t VALUES ${[0, 1, 2, 3, 4, 5].map(rowAt)};`;
const exactly = (table: string) => `SELECT to_jsonb(x), float8send(c5), float4send(c4) FROM ${table} x`;

it.each(['UTC', 'Europe/Berlin', '-03:30'])('every type goes from a table to a topic to a table, in the zone %s', async (zone) => {
  const { source, sink, rows, cluster, expectRows } = await start(ALL);
  await source({ ...ONCE, 'db.timezone': zone });
  await cluster.until(() => cluster.records('t'));
  await sink({ 'table.name.format': 'copy', 'db.timezone': zone });
  await expectRows(exactly('copy'), await rows(exactly('t')));
});

it('every type gets a column in a new table', async () => {
  const { source, sink, rows, cluster, expectRows } = await start(ALL);
  await source(ONCE);
  await cluster.until(() => cluster.records('t'));
  await sink({ 'table.name.format': 'made', 'auto.create': true });
  await expectRows('SELECT count(*) FROM made', ['6']);
  expect(await rows(columnsOf('made'))).toEqual(TYPES.map(([, type], at) => `c${at} ${type}`));
});

it.each([
  ['connect_logical', '1704067200123'],
  ['micros_long', '1704067200123456'],
  ['micros_string', '"1704067200123456"'],
  ['micros_iso_datetime_string', '"2024-01-01T05:30:00.123456"'],
  ['nanos_long', '1704067200123456000'],
  ['nanos_string', '"1704067200123456000"'],
  ['nanos_iso_datetime_string', '"2024-01-01T05:30:00.123456000"'],
])('a timestamp has the granularity %s', async (granularity, text) => {
  const { source, cluster, until } = await start(
    "CREATE TABLE t AS SELECT timestamp '2024-01-01 05:30:00.123456' AS a, timestamptz '2024-01-01 00:00:00.123456Z' AS b",
  );
  await source({ ...ONCE, ...PLAIN, 'timestamp.granularity': granularity, 'db.timezone': '+05:30' });
  await until(async () => expect(await cluster.records('t')).toMatchObject([{ value: `{"a":${text},"b":${text}}` }]));
});

// https://github.com/confluentinc/kafka-connect-jdbc/issues/563
it.each([
  ['none', ['bytes', 'bytes', 'bytes', 'bytes', 'bytes', 'bytes']],
  ['precision_only', ['int8', 'int64', 'bytes', 'bytes', 'bytes', 'bytes']],
  ['best_fit', ['int8', 'int64', 'bytes', 'double', 'bytes', 'bytes']],
  ['best_fit_eager_double', ['int8', 'int64', 'bytes', 'double', 'double', 'double']],
])('decimals arrive as numbers with numeric.mapping=%s and decimal.format=NUMERIC', async (mapping, types) => {
  const { source, values, until } = await start(`
    CREATE TABLE t (a numeric(2), b numeric(18), c numeric(19), d numeric(6, 2), e numeric(30, 2), f numeric);
    INSERT INTO t VALUES (1, 2, 3, 4.5, 5.5, 300.25)`);
  await source({ ...ONCE, 'numeric.mapping': mapping, 'value.converter.decimal.format': 'NUMERIC' });
  const expected = { schema: { fields: types.map((type) => ({ type })) }, payload: { a: 1, b: 2, c: 3, d: 4.5, e: 5.5, f: 300.25 } };
  await until(async () => expect(await values()).toMatchObject([expected]));
});

it('a decimal that is not a number is a bad record', async () => {
  const { source, connect, expectIds } = await start("CREATE TABLE t (id int, price numeric); INSERT INTO t VALUES (1, 'NaN'), (2, 1)");
  await source({ ...ONCE, ...PLAIN });
  expect(await connect.failure('in')).toMatch(/price.*errors.tolerance=all/);
  await source({ ...ONCE, ...PLAIN, 'errors.tolerance': 'all' });
  await connect.cluster.until(async () => (await connect.status('in')).tasks[0]?.state === 'RUNNING');
  await expectIds([2]);
});

const debezium = (type: string, name: string) => ({ type, name: `io.debezium.time.${name}` });

// https://github.com/debezium/debezium-connector-jdbc/pull/85
it("Debezium's infinite dates stay infinite, and the last day stays a day", async () => {
  const { send, sink, expectRows } = await start();
  await send([-2_147_472_691, 2_145_042_905, 2_146_033_979].map((days) => envelope({ day: [debezium('int32', 'Date'), days] })));
  await sink({ 'auto.create': true });
  await expectRows('SELECT to_json(day) FROM t ORDER BY day', ['"-infinity"', '"5874897-12-31"', '"infinity"']);
});

// https://github.com/risingwavelabs/risingwave/issues/16895
it("Debezium's years with a sign, and its year 0, are PostgreSQL's years", async () => {
  const { send, sink, expectRows } = await start('CREATE TABLE t (zoned timestamptz, local timestamp, day date, words text)');
  const rowOf = (day: string) =>
    envelope({
      zoned: [debezium('string', 'ZonedTimestamp'), `${day}T10:00:00.000000Z`],
      local: [debezium('string', 'IsoTimestamp'), `${day}T10:00:00Z`],
      day: [debezium('string', 'IsoDate'), `${day}Z`],
      words: [debezium('string', 'ZonedTimestamp'), `${day}T10:00:00Z`],
    });
  await send(['-0043-03-15', '0000-02-29', '0001-01-01', '+12000-01-01'].map(rowOf));
  await sink();
  await expectRows(`SELECT to_json(day), zoned AT TIME ZONE 'UTC' - day, local - day, words FROM t ORDER BY day`, [
    '"0044-03-15 BC"|10:00:00|10:00:00|-0043-03-15T10:00:00Z',
    '"0001-02-29 BC"|10:00:00|10:00:00|0000-02-29T10:00:00Z',
    '"0001-01-01"|10:00:00|10:00:00|0001-01-01T10:00:00Z',
    '"12000-01-01"|10:00:00|10:00:00|+12000-01-01T10:00:00Z',
  ]);
});
