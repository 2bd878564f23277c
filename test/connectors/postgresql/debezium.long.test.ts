/** Real Debezium reads the same database through its own slot. Its JSON, with schemas, must be ours. */
import { join } from 'node:path';
import * as fc from 'fast-check';
import { parseExact } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { literal } from '../../../connectors/postgresql/connection.ts';
import { jarsOf } from '../../interop/java/jvm.ts';
import { SEED } from '../../seeds.ts';
import { holdResyncs } from '../debezium/copies.ts';
import {
  differences,
  forget,
  forgetNullableDefaults,
  type Json,
  type Line,
  runDebezium,
  type Text,
  topicDifferences,
} from '../debezium.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { TYPES as ALL_TYPES, DEFAULTS, EXTREMES, SETUP } from './all-types.ts';
import { brief, NAME, setUp } from './capture.ts';

let server: PostgresqlServer;
let jars: string;
beforeAll(async () => {
  [server, jars] = await Promise.all([PostgresqlServer.start(), jarsOf(join(import.meta.dirname, 'pom.xml'))]);
});
afterAll(() => server.close());

// Debezium does not resync a table after a migration.
beforeEach(holdResyncs);

const startDebezium = (configs: readonly GivenConfig[]) =>
  runDebezium(
    jars,
    configs.map((config) => ({ ...config, 'plugin.name': 'pgoutput' })),
  );

/** Leaves out the clock's times, and what depends on the slot or the run. */
function comparable({ key, value, headers }: Text): Json {
  const parsed: Json = value === null ? null : parseExact(value, 20);
  const { payload } = parsed ?? {};
  forgetNullableDefaults(parsed?.schema);
  if (payload) forget(payload, 'ts_ms', 'ts_us', 'ts_ns');
  if (payload?.op === 'r') forget(payload.source, 'ts_ms', 'ts_us', 'ts_ns', 'lsn', 'txId', 'sequence');
  if (payload?.source?.txId === null) forget(payload.source, 'ts_ms', 'ts_us', 'ts_ns');
  // Debezium leaves `snapshot` to its default, and knows no commit before its first transaction.
  if (payload?.source) payload.source.snapshot ??= 'false';
  if (payload?.op === 'u' && payload.source.table === 'zz_end') forget(payload.source, 'sequence');
  const kept = { ...headers };
  forget(kept, '__debezium.context.runId');
  return { key: key === null ? null : parseExact(key, 20), value: parsed, headers: kept };
}

/** Debezium's defaults, where ours differ. */
const AS_DEBEZIUM = {
  'publication.autocreate.mode': 'all_tables',
  'interval.handling.mode': 'numeric',
  'include.unknown.datatypes': false,
  'event.converting.failure.handling.mode': 'warn',
  'unavailable.value.placeholder': '__debezium_unavailable_value',
};
/** The types and values that Debezium alters, and for which it has no key. */
const ALTERED = { types: /^(?:varbit|mood\[)/, values: /^\[0:1\]|^\{?\d\d:[\d:.]+[+-](?!00)/ };
const TYPES = Object.fromEntries(
  Object.entries(ALL_TYPES)
    .filter(([type]) => !ALTERED.types.test(type))
    .map(([type, values]) => [type, values.filter((value) => !ALTERED.values.test(value))] as const)
    .filter(([, values]) => values.length > 0),
);

const MODES: readonly GivenConfig[] = [
  { 'skipped.operations': 'none' },
  {
    'decimal.handling.mode': 'string',
    'time.precision.mode': 'connect',
    'binary.handling.mode': 'hex',
    'interval.handling.mode': 'string',
    'hstore.handling.mode': 'map',
    'tombstones.on.delete': false,
    'schema.name.adjustment.mode': 'avro',
    'field.name.adjustment.mode': 'avro',
    'skip.messages.without.change': true,
    'column.exclude.list': 'public.whole.note',
    'message.key.columns': 'public.keyless:b,a',
    'table.exclude.list': '.*\\.part_2',
  },
  {
    'decimal.handling.mode': 'double',
    'time.precision.mode': 'isostring',
    'binary.handling.mode': 'base64-url-safe',
    'schema.name.adjustment.mode': 'avro_unicode',
    'field.name.adjustment.mode': 'avro_unicode',
    'skipped.operations': 'c',
    'extended.headers.enabled': false,
    'table.exclude.list': '.*(extremes|toasted)',
    'topic.delimiter': '-',
  },
  { 'time.precision.mode': 'nanoseconds', 'binary.handling.mode': 'base64', 'table.include.list': 'public.(types|defaults|zz_end)' },
  {
    'time.precision.mode': 'adaptive_time_microseconds',
    'include.unknown.datatypes': true,
    'column.exclude.list': '.*interval..',
    'table.include.list': 'public.(types|zz_end)',
  },
];

const columnOf = (type: string) => `"${type}"`;
const columnsOf = (types: typeof TYPES, more = '') =>
  Object.keys(types)
    .map((type) => `${columnOf(type)} ${type} ${more}`)
    .join();
/** Debezium fails at a delete from a table with a required sparsevec. */
const { sparsevec: _, ...REQUIRED } = TYPES;
const LARGE = `(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) n)`;

/** Rows that have each value at least once. */
function insertAll(table: string, types: typeof TYPES, firstId: number): string {
  const lists = Object.values(types);
  const row = (_: unknown, at: number) => `(${firstId + at}, ${lists.map((values) => literal(values[at % values.length] ?? '')).join()})`;
  return `INSERT INTO ${table} VALUES ${Array.from({ length: Math.max(...lists.map(({ length }) => length)) }, row).join()}`;
}

/** The order of creation is that of the names, since a snapshot goes by the first and Debezium's by the second. */
const TABLES = `${SETUP}
  CREATE TABLE "1 odd-näme" ("the id" int PRIMARY KEY, "2nd_é" text);
  CREATE TABLE defaults (id int PRIMARY KEY, ${DEFAULTS.map((column, at) => `c${at} ${column}`).join()});
  CREATE TABLE extremes (id int PRIMARY KEY, ${columnsOf(EXTREMES)});
  CREATE TABLE indexed (a int NOT NULL, b text NOT NULL, c int); CREATE UNIQUE INDEX by_b ON indexed (b, a);
  ALTER TABLE indexed REPLICA IDENTITY USING INDEX by_b;
  CREATE TABLE keyless (a int, b text); ALTER TABLE keyless REPLICA IDENTITY FULL;
  CREATE TABLE pairs (a int, b text, c int NOT NULL DEFAULT 4, PRIMARY KEY (b, a));
  CREATE TABLE part (id int PRIMARY KEY) PARTITION BY RANGE (id);
  CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (0) TO (10); CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (10) TO (20);
  CREATE TABLE required (id int PRIMARY KEY, ${columnsOf(REQUIRED, 'NOT NULL')});
  CREATE TABLE toasted (id int PRIMARY KEY, n int, t text, b bytea, j jsonb, ts text[], ns int[], h hstore, us uuid[]);
  ${['t', 'b', 'j', 'ts', 'ns', 'h', 'us'].map((column) => `ALTER TABLE toasted ALTER ${column} SET STORAGE EXTERNAL;`).join('')}
  CREATE TABLE types (id int PRIMARY KEY, ${columnsOf(TYPES)});
  CREATE TABLE whole (id int PRIMARY KEY, n int, note text, large text); ALTER TABLE whole REPLICA IDENTITY FULL;
  CREATE TABLE zz_end (id int PRIMARY KEY);
  CREATE PUBLICATION dbz_publication FOR ALL TABLES;
  INSERT INTO "1 odd-näme" VALUES (1, 'a'), (2, 'b'); INSERT INTO defaults VALUES (1); INSERT INTO indexed VALUES (1, 'a', 1);
  INSERT INTO keyless VALUES (1, 'a'); INSERT INTO pairs VALUES (1, 'a', 1); INSERT INTO zz_end VALUES (1), (987654321);
  ${insertAll('required', REQUIRED, 1)}; ${insertAll('types', TYPES, 1)}; INSERT INTO types VALUES (0)`;

const CHANGES = [
  'UPDATE zz_end SET id = id WHERE id = 1',
  `${insertAll('types', TYPES, 11)}; ${insertAll('extremes', EXTREMES, 1)}; UPDATE types SET id = id WHERE id < 11`,
  'INSERT INTO defaults VALUES (2); DELETE FROM defaults; DELETE FROM required WHERE id = 1',
  'UPDATE "1 odd-näme" SET "the id" = "the id" + 10',
  `UPDATE indexed SET c = 2; UPDATE indexed SET a = 2; DELETE FROM indexed; UPDATE keyless SET b = 'b'; DELETE FROM keyless`,
  `UPDATE pairs SET c = 2; UPDATE pairs SET b = 'b c'; DELETE FROM pairs`,
  `INSERT INTO part VALUES (1), (2); UPDATE part SET id = 11 WHERE id = 1`,
  `INSERT INTO toasted SELECT 1, 1, l, l::bytea, to_jsonb(l), ARRAY[l], array_fill(1, '{2000}'), hstore('k', l),
     array_fill('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid, '{500}') FROM ${LARGE} AS large(l); UPDATE toasted SET n = 2`,
  `INSERT INTO whole VALUES (1, 1, 'a', ${LARGE}); UPDATE whole SET n = 2; UPDATE whole SET note = 'b'`,
  `UPDATE whole SET id = 2; DELETE FROM whole`,
  `ALTER TABLE pairs ADD d text DEFAULT 'new', DROP c; INSERT INTO pairs VALUES (5, 'e')`,
  `COPY keyless (a) FROM PROGRAM 'seq 3'`,
  'TRUNCATE pairs, keyless',
  `SELECT pg_replication_origin_create('far')`,
  `SELECT pg_replication_origin_session_setup('far'); SELECT pg_replication_origin_xact_setup('0/AB', now());
   INSERT INTO pairs VALUES (6, 'f')`,
  `SELECT pg_logical_emit_message(true, 'outbox', 'hello')`,
];

async function randomChanges(): Promise<string[]> {
  const cell = (type: string) => fc.option(fc.constantFrom(...(TYPES[type] ?? []).map(literal)), { nil: 'NULL' });
  const id = fc.integer({ min: 100, max: 110 });
  const row = fc.tuple(...Object.keys(TYPES).map(cell));
  const assignment = fc.constantFrom(...Object.keys(TYPES)).chain((type) => cell(type).map((value) => `${columnOf(type)} = ${value}`));
  const statement = fc.oneof(
    fc.tuple(id, row).map(([key, values]) => `INSERT INTO types VALUES (${key}, ${values.join()}) ON CONFLICT DO NOTHING`),
    fc.tuple(id, assignment).map(([key, change]) => `UPDATE types SET ${change} WHERE id = ${key}`),
    fc
      .tuple(id, id)
      .map(([from, to]) => `UPDATE types SET id = ${to} WHERE id = ${from} AND NOT EXISTS (SELECT FROM types WHERE id = ${to})`),
    id.map((key) => `DELETE FROM types WHERE id = ${key}`),
  );
  const transaction = fc.tuple(fc.array(statement, { minLength: 1, maxLength: 4 }), fc.constantFrom('COMMIT', 'COMMIT', 'ROLLBACK'));
  return (await fc.sample(transaction, { seed: SEED, numRuns: 25 })).map(([statements, end]) => `BEGIN; ${statements.join(';')}; ${end}`);
}

test('the same changes give the same records, in each mode', async () => {
  const { database, sql, connect, login, until, records } = await setUp(server, TABLES);
  const configs = MODES.map((mode, at) => ({ ...login, ...AS_DEBEZIUM, ...mode, 'topic.prefix': `mode${at}`, 'slot.name': `ours_${at}` }));
  await using debezium = startDebezium(configs.map((config, at) => ({ ...config, 'slot.name': `theirs_${at}` })));
  const converters = { 'key.converter.replace.null.with.default': false, 'value.converter.replace.null.with.default': false };
  for (const config of configs) await connect.create(config['topic.prefix'], { ...config, ...converters });
  const count = (text: string) => debezium.out.split(text).length - 1;
  await debezium.until(() => count('\\"snapshot\\":\\"last\\"') === MODES.length);
  const streams = `SELECT FROM pg_stat_activity WHERE datname = '${database}' AND query LIKE 'START_REPLICATION%'`;
  await until(async () => expect(await sql(streams)).toHaveLength(2 * MODES.length));
  for (const statements of [...CHANGES, ...(await randomChanges()), 'DELETE FROM zz_end WHERE id = 987654321']) await sql(statements);
  await debezium.until(() => count('\\"before\\":{\\"id\\":987654321}') === MODES.length);
  const theirs = Map.groupBy(debezium.lines(), ({ topic }) => topic);
  for (const [topic, lines] of theirs) if (topic.endsWith('zz_end')) await records(topic, lines.length);
  const found = await topicDifferences(theirs, records, comparable);
  const topics = await Promise.all(configs.map((config) => connect.ask((all, call) => all.topics(config['topic.prefix'], call))));
  expect.soft(topics.flat().sort()).toEqual([...theirs.keys()].sort());
  expect(found).toEqual([]);
});

test('the same signal gives the same records of an incremental snapshot', async () => {
  const signals = 'CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048))';
  const rows = `INSERT INTO pairs SELECT n % 3, 'b' || n / 3, n FROM generate_series(1, 9) n`;
  const { sql, connect, login, until, records } = await setUp(server, `${TABLES}; ${signals}; ${rows}`);
  const config = {
    ...login,
    ...AS_DEBEZIUM,
    'snapshot.mode': 'no_data',
    'signal.data.collection': 'public.signals',
    'incremental.snapshot.chunk.size': 2,
  };
  await using debezium = startDebezium([{ ...config, 'slot.name': 'theirs_signals' }]);
  await connect.create(NAME, {
    ...config,
    'key.converter.replace.null.with.default': false,
    'value.converter.replace.null.with.default': false,
  });
  const streams = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'START_REPLICATION%'`;
  await debezium.until(async () => (await sql(streams)).length > 0);
  await until(async () => expect(await sql(streams)).toHaveLength(2));
  const tables = ['defaults', 'pairs', 'types', 'zz_end'];
  const conditions = [{ 'data-collection': 'public.pairs', filter: 'c <> 4' }];
  const data = { 'data-collections': tables.map((table) => `public.${table}`), 'additional-conditions': conditions };
  await sql(`INSERT INTO signals VALUES ('first', 'execute-snapshot', ${literal(JSON.stringify(data))})`);
  await debezium.until(() => debezium.out.includes('\\"after\\":{\\"id\\":987654321}'));
  await records('db.public.zz_end', 2);
  const found = new Set<string>();
  for (const topic of tables.map((table) => `db.public.${table}`)) {
    const ours = await records(topic);
    const theirs = debezium.lines().filter((line) => line.topic === topic);
    for (const each of differences(ours.map(comparable), theirs.map(comparable), topic)) found.add(each);
    expect(theirs.length).toBeGreaterThan(0);
  }
  expect([...found]).toEqual([]);
});

test("it goes on from Debezium's slot and offset, in the middle of a COPY", async () => {
  const { sql, connect, login, until, slot, changes, resume } = await setUp(
    server,
    'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (0)',
  );
  await using debezium = startDebezium([login]);
  await debezium.until(async () => debezium.lines().length === 1 && (await slot())?.active === true);
  for (const statement of ['INSERT INTO t VALUES (1)', `COPY t FROM PROGRAM 'seq 2 6'`, 'INSERT INTO t VALUES (7)']) await sql(statement);
  await debezium.until(() => debezium.lines().length === 8);
  await debezium.end('SIGKILL');
  await until(async () => !(await slot())?.active);
  const { partition, offset } = debezium.lines()[3] as Line;
  const config = Object.fromEntries(
    Object.entries({ ...login, 'value.converter.schemas.enable': false }).map(([key, value]) => [key, String(value)]),
  );
  await connect.ask((all, call) => all.create(NAME, config, 'STOPPED', call));
  await connect.ask((all, call) => all.alterOffsets(NAME, [{ partition, offset }], call));
  await resume();
  expect(brief(await changes('t', 4))).toEqual(['c:4', 'c:5', 'c:6', 'c:7']);
});
