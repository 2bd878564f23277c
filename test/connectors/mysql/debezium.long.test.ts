/** Real Debezium reads the same binlog. Its JSON, with schemas, must be ours. */
import { join } from 'node:path';
import { parseExact } from 'flotilla/connect';
import { type GivenConfig, TestConnect } from 'flotilla/connect/testing';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { jarsOf } from '../../interop/java/jvm.ts';
import { holdResyncs } from '../debezium/copies.ts';
import { forget, forgetNullableDefaults, type Json, type Line, runDebezium, type Text, topicDifferences } from '../debezium.ts';
import { connectorsIn } from '../shipped.ts';
import { changesOf, DEBEZIUM_DEFAULTS, LAST_ID, MODES, tablesOf } from './debezium-cases.ts';
import { BINLOG, type Kind, LOGIN, startMysql } from './server.ts';

const TIMEOUT = '2m';
const CLASSES = { MySQL: 'io.debezium.connector.mysql.MySqlConnector', MariaDB: 'io.debezium.connector.mariadb.MariaDbConnector' };
const HISTORY = { 'schema.history.internal': 'io.debezium.relational.history.MemorySchemaHistory' };

/** Where we differ on purpose. A topic without a dot or a dash has the schema changes. */
const INTENDED = [
  // Debezium drops a fraction's last zeros in a snapshot, and keeps them in the stream. A key would differ between the two.
  /\/timestamp_[36]__c: ours "(.*?)\.?0*Z", Debezium's "\1Z"$/,
  // It prints JSON without spaces in the stream, and with them in a snapshot.
  /\/json_c: ours "\{\\"a\\": \[1, 2\.5, .*Debezium's "\{\\"a\\":\[1,2\.5,/,
  // It rounds a REAL to 32 bits, and garbles a UUID of MariaDB that ends with a zero byte.
  /_later\/.*\/real_c\/type: ours "double", Debezium's "float"$/,
  /\/uuid_c: ours "123e4567-e89b-12d3-a456-426614174000", Debezium's "00123e45-/,
  // We describe FLOAT(30) as the DOUBLE that it is.
  /^mode\d\/.*\/columns\/19\/(jdbcType: ours 8,|type\w+: ours "DOUBLE"|length: ours null, Debezium's 30)/,
  // For most statements on an index it names no table, and it drops the first word of one.
  /^mode\d\/.*\/source\/table: ours "(pairs|keyless)", Debezium's ""$/,
  /^mode\d\/.*\/tableChanges\/0: ours \{"type":"ALTER".*Debezium's undefined$/,
  /^mode\d\/.*\/ddl: ours "CREATE (UNIQUE INDEX .*)", Debezium's "\1"$/,
  // It lists a statement's tables in no order.
  /^mode\d\/.*\/source\/table: ours "old,pairs", Debezium's "pairs,old"$/,
  // Only its connector for MariaDB has comments without include.schema.comments, and passes over ON UPDATE.
  /\/(doc|comment): ours (undefined|null), Debezium's "(four|two)"$/,
  /^mode\d\/.*\/columns\/26\/(autoIncremented|generated): ours true/,
];

// Debezium does not resync a table after a migration.
beforeEach(holdResyncs);

let jars: string;
beforeAll(async () => {
  jars = await jarsOf(join(import.meta.dirname, 'pom.xml'));
});

async function setUp(opened: AsyncDisposableStack, kind: Kind, statements: readonly string[]) {
  const server = await startMysql(opened, kind, BINLOG[kind]);
  const { name, session, rows } = await server.newDatabase(statements.join(';'));
  const connect = opened.adopt(await TestConnect.start({ plugins: await connectorsIn('mysql') }), (each) => each.close());
  const { cluster } = connect;
  const login = {
    'connector.class': CLASSES[kind],
    'database.hostname': '127.0.0.1',
    'database.port': server.port,
    'database.user': LOGIN.user,
    'database.password': LOGIN.password,
    'database.include.list': name,
  };
  const readers = `SELECT 1 FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'`;
  return {
    name,
    connect,
    login,
    sql: (text: string) => session.query(text),
    untilReaders: (count: number) => cluster.until(async () => expect(await rows(readers)).toHaveLength(count), TIMEOUT),
    async records(topic: string, count?: number) {
      await cluster.until(async () => void (await cluster.records(topic, { count: 1, within: TIMEOUT })), TIMEOUT);
      return cluster.records(topic, { count, within: TIMEOUT });
    },
  };
}

function startDebezium(configs: readonly GivenConfig[]) {
  return runDebezium(
    jars,
    configs.map((config, at) => ({ ...config, ...HISTORY, 'database.server.id': 200 + at })),
  );
}

/** Leaves out the clock's times, and what depends on the run. */
function comparable({ key, value, headers }: Text): Json {
  const parsed: Json = value === null ? null : parseExact(value, 20);
  const { payload } = parsed ?? {};
  forgetNullableDefaults(parsed?.schema);
  if (payload) {
    forget(payload, 'ts_ms', 'ts_us', 'ts_ns');
    // Debezium leaves `snapshot` to its default.
    payload.source.snapshot ??= 'false';
    // It gives a statement's time only in milliseconds, and its `row` is left over from an earlier event.
    if (payload.ddl !== undefined || payload.op === 't') forget(payload.source, 'ts_us', 'ts_ns', 'row');
    if (payload.source.snapshot !== 'false') forget(payload.source, 'ts_ms', 'ts_us', 'ts_ns');
  }
  const kept = { ...headers };
  forget(kept, '__debezium.context.runId');
  return { key: key === null ? null : parseExact(key, 20), value: parsed, headers: kept };
}

describe.each(['MySQL', 'MariaDB'] as const)('%s', (kind) => {
  test('the same changes give the same records, in each mode', async () => {
    await using opened = new AsyncDisposableStack();
    const { connect, login, sql, untilReaders, records } = await setUp(opened, kind, tablesOf(kind));
    const configs = MODES.map((mode, at) => ({
      ...login,
      ...DEBEZIUM_DEFAULTS,
      ...mode,
      'topic.prefix': `mode${at}`,
      'database.server.id': 100 + at,
    }));
    await using debezium = startDebezium(configs);
    const converters = { 'key.converter.replace.null.with.default': false, 'value.converter.replace.null.with.default': false };
    for (const config of configs) await connect.create(config['topic.prefix'], { ...config, ...converters });
    await untilReaders(2 * MODES.length);
    for (const statements of [...changesOf(kind), `DELETE FROM zz_end WHERE id = ${LAST_ID}`]) await sql(statements);
    await debezium.until(() => debezium.out.split(`\\"before\\":{\\"id\\":${LAST_ID}}`).length > MODES.length);
    const theirs = Map.groupBy(debezium.lines(), ({ topic }) => topic);
    for (const [topic, lines] of theirs) if (topic.endsWith('zz_end')) await records(topic, lines.length);
    const found = await topicDifferences(theirs, records, comparable);
    expect(found.filter((line) => !INTENDED.some((pattern) => pattern.test(line)))).toEqual([]);
    // A worker notes a connector's topics some time after it has written to them.
    const topics = () => Promise.all(configs.map((config) => connect.ask((all, call) => all.topics(config['topic.prefix'], call))));
    await connect.cluster.until(async () => expect((await topics()).flat().sort()).toEqual([...theirs.keys()].sort()), TIMEOUT);
  });

  test("it goes on from Debezium's offset, in the middle of an event of a transaction", async () => {
    await using opened = new AsyncDisposableStack();
    const table = ['CREATE TABLE t (id int PRIMARY KEY)', 'INSERT INTO t VALUES (0)'];
    const { name, connect, login, sql, untilReaders, records } = await setUp(opened, kind, table);
    const config = { ...login, 'topic.prefix': 'db', 'include.schema.changes': false, 'database.server.id': 100 };
    await using debezium = startDebezium([config]);
    await untilReaders(1);
    await sql(
      'INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (2); INSERT INTO t VALUES (3), (4), (5); INSERT INTO t VALUES (6); COMMIT',
    );
    await sql('INSERT INTO t VALUES (7)');
    await debezium.until(() => debezium.lines().length === 8);
    await debezium.end('SIGKILL');
    const { partition, offset } = debezium.lines()[3] as Line;
    const texts = Object.entries({ ...config, 'value.converter.schemas.enable': false }).map(([key, value]) => [key, String(value)]);
    await connect.ask((all, call) => all.create('changes', Object.fromEntries(texts), 'STOPPED', call));
    await connect.ask((all, call) => all.alterOffsets('changes', [{ partition, offset }], call));
    await connect.ask((all, call) => all.setState('changes', 'RUNNING', call));
    const changes = (await records(`db.${name}.t`, 4)).map(({ value }) => JSON.parse(value ?? 'null'));
    expect(changes.map(({ op, after }) => `${op}:${after.id}`)).toEqual(['c:4', 'c:5', 'c:6', 'c:7']);
  });
});
