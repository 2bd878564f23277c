import type { GivenConfig, TestConnectOptions } from 'flotilla/connect/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { jdbcSink, jdbcSource } from '../../../connectors/jdbc/index.ts';
import { type Logger, silentLogger } from '../../../src/base/environment.ts';
import { ALL_TYPES } from '../../connect/storage/all-types.ts';
import { testCertificates } from '../../security/certificates.ts';
import { startConnect, TOLERANT } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { type Kind, type Mysql, startMysql } from './server.ts';

const PLAIN = { 'value.converter.schemas.enable': false };
const UPSERT = { 'insert.mode': 'upsert', 'pk.mode': 'record_value', 'pk.fields': 'id' };
const ID = 'id INT AUTO_INCREMENT PRIMARY KEY';
const CHANGED = 'changed TIMESTAMP(6) NOT NULL DEFAULT NOW(6) ON UPDATE NOW(6)';
/** Each type, with two values. */
const TYPES = [
  ['TINYINT', '-128', '127'],
  ['TINYINT UNSIGNED', '0', '255'],
  ['MEDIUMINT UNSIGNED', '0', '16777215'],
  ['INT UNSIGNED', '0', '4294967295'],
  ['BIGINT', '-9223372036854775808', '9007199254740993'],
  ['BIGINT UNSIGNED', '0', '18446744073709551615'],
  ['INT(8) ZEROFILL', '7', '80'],
  ['DECIMAL(65,30)', `-${'9'.repeat(35)}.${'9'.repeat(30)}`, '1e-30'],
  ['FLOAT', '0.1', '16777215'],
  ['DOUBLE', '0.30000000000000004', '-1.7976931348623157e308'],
  ['BIT(1)', '0', '1'],
  ['BIT(64)', '1', '18446744073709551615'],
  ['YEAR', '1901', '2155'],
  ['DATE', "'1000-01-01'", "'9999-12-31'"],
  ['TIME(3)', "'00:00:00'", "'23:59:59.999'"],
  ['DATETIME(6)', "'1969-12-31 23:59:59.999999'", "'2026-07-01 02:30:00.000001'"],
  ['TIMESTAMP(6) NULL', "'1970-01-01 00:00:01'", "'2026-10-25 00:30:00.123456'"],
  ['VARCHAR(20)', "''", "'Zoë ''\\\\ 😀\\0\\n'"],
  ['VARCHAR(20) CHARACTER SET latin1', "'é'", "'\\\\x41'"],
  ['VARCHAR(20) COLLATE utf8mb4_bin', "'é'", "'a '"],
  ['VARBINARY(9)', "X''", "X'00ff275c'"],
  ['BLOB', "X'00'", "X'c328'"],
  ["ENUM('b','a')", "'a'", "'b'"],
  ["SET('a','b')", "''", "'a,b'"],
  ['JSON', `'{"a": [9007199254740993, "é"]}'`, "'[]'"],
  ['POINT', 'POINT(1, 2)', 'POINT(-0.5, 0)'],
] as const;

const withParameter = (url: string, parameter: string) => `${url}${url.includes('?') ? '&' : '?'}${parameter}`;

const opened = new AsyncDisposableStack();
const servers = {} as Record<Kind, Mysql>;
beforeAll(async () => {
  for (const kind of ['MySQL', 'MariaDB'] as const) servers[kind] = await startMysql(opened, kind);
});
afterAll(() => opened.disposeAsync());

async function start(kind: Kind, statements = '', options: Partial<TestConnectOptions> = {}) {
  const database = await servers[kind].newDatabase(statements);
  const kit = await startConnect({ plugins: [jdbcSink, jdbcSource], ...options });
  const sinkConfig = { 'connector.class': 'jdbc-sink', topics: 't', ...database.configAt() };
  const sourceConfig = {
    'connector.class': 'jdbc-source',
    'table.whitelist': 't',
    'poll.interval.ms': 50,
    'db.timezone': 'UTC',
    ...database.configAt(),
  };
  const ids = async () => (await kit.values('t')).map((value) => JSON.parse(value ?? '').id);
  return {
    ...kit,
    ...database,
    sinkConfig,
    sourceConfig,
    zeroAsNull: { 'connection.url': withParameter(sourceConfig['connection.url'], 'zeroDateTimeBehavior=CONVERT_TO_NULL') },
    ids,
    sink: (config: GivenConfig) => kit.connect.create('c', { ...sinkConfig, ...config }),
    source: (config: GivenConfig) => kit.connect.create('in', { ...sourceConfig, ...config }),
    hasRows: (sql: string, expected: readonly string[]) => kit.until(async () => expect(await database.rows(sql)).toEqual(expected)),
    hasIds: (expected: readonly number[]) => kit.until(async () => expect(await ids()).toEqual(expected)),
    reasons: async () => (await kit.cluster.records('dead')).map(({ headers }) => headers['__connect.errors.exception.message']),
  };
}

it("the manual's examples copy a table from MySQL to MariaDB, with its changes", async () => {
  const orders = `CREATE TABLE orders (${ID}, item TEXT, ${CHANGED}); INSERT INTO orders (item) VALUES ('tea'), ('rice')`;
  const { connect, session, configAt, until } = await start('MySQL', orders);
  const reports = await servers.MariaDB.newDatabase();
  await connect.create('in', { ...exampleOf('mysql.md', 'JdbcSourceConnector'), ...configAt(), 'poll.interval.ms': 50 });
  await connect.create('out', { ...exampleOf('mysql.md', 'JdbcSinkConnector'), ...reports.configAt() });
  await until(async () => expect(await reports.rows('SELECT id, item FROM orders')).toEqual(['1|tea', '2|rice']));
  await session.query("UPDATE orders SET item = 'milk' WHERE id = 1");
  await until(async () => expect(await reports.rows('SELECT id, item FROM orders')).toEqual(['1|milk', '2|rice']));
});

it("TLS checks the server's certificate if it is asked to, and is refused where there is none", async () => {
  const { ca, foreignCa } = await testCertificates();
  const { problems, sinkConfig } = await start('MySQL', 'CREATE TABLE t (id INT)');
  const withUrl = (url: string, query: string) => problems({ ...sinkConfig, 'connection.url': `${url}?${query}` });
  const verified = (authority: string) => `sslMode=VERIFY_IDENTITY&serverSslCert=${encodeURIComponent(authority)}`;
  expect(await withUrl(sinkConfig['connection.url'], verified(ca))).toBe('');
  expect(await withUrl(sinkConfig['connection.url'], verified(foreignCa))).toMatch(/TLS with MySQL at .* failed/);
  await servers.MySQL.admin.query("ALTER USER flotilla IDENTIFIED BY 'secret'");
  expect(await withUrl(sinkConfig['connection.url'], 'useSSL=false')).toContain('add allowPublicKeyRetrieval=true');
  expect(await withUrl(sinkConfig['connection.url'], 'useSSL=false&allowPublicKeyRetrieval=true')).toBe('');
  expect(await withUrl((await servers.MariaDB.newDatabase()).configAt()['connection.url'], 'sslMode=REQUIRED')).toContain('has no TLS');
});

it('the sink passes over a host that is read-only', async () => {
  const { name, send, sink, hasRows } = await start('MySQL', 'CREATE TABLE t (id INT)');
  await servers.MariaDB.admin.query(`CREATE DATABASE ${name}; SET GLOBAL read_only = 1`);
  try {
    await send('t', ['{"id":1}']);
    await sink({ ...PLAIN, 'connection.url': `jdbc:mysql://127.0.0.1:${servers.MariaDB.port},127.0.0.1:${servers.MySQL.port}/${name}` });
    await hasRows('SELECT id FROM t', ['1']);
  } finally {
    await servers.MariaDB.admin.query('SET GLOBAL read_only = 0');
  }
});

describe.each(['MySQL', 'MariaDB'] as const)('in %s, types', (kind) => {
  it.each(['UTC', 'Europe/Berlin'])('go from a table to a topic to a table, in the zone %s', async (zone) => {
    const columns = TYPES.map(([type], at) => `c${at} ${type}`).join();
    const values = [1, 2].map((id) => `(${id}, ${TYPES.map((each) => each[id]).join()})`).join();
    const tables = `CREATE TABLE t (${ID}, ${columns}); CREATE TABLE copy LIKE t; INSERT INTO t VALUES ${values}; INSERT INTO t (id) VALUES (3)`;
    const { source, sink, rows, hasRows } = await start(kind, tables);
    await source({ mode: 'incrementing', 'timestamp.granularity': 'micros_long', 'db.timezone': zone });
    await sink({ 'table.name.format': 'copy', 'db.timezone': zone, 'timestamp.fields.list': 'c15,c16', ...UPSERT });
    const exact = ([type]: readonly string[], at: number) =>
      /BIT|BINARY|BLOB|POINT/.test(type ?? '') ? `HEX(c${at})` : type === 'FLOAT' ? `c${at} + 0e0` : `c${at}`;
    await hasRows(`SELECT ${TYPES.map(exact)} FROM copy ORDER BY id`, await rows(`SELECT ${TYPES.map(exact)} FROM t ORDER BY id`));
  });

  it('get columns in a new table', async () => {
    const { send, sink, hasRows } = await start(kind);
    await send('t', [ALL_TYPES]);
    await sink({ 'auto.create': true });
    await hasRows("SELECT big, small, flag, text, nothing, HEX(raw), price, day, clock, at, JSON_EXTRACT(points, '$[0].x') FROM t", [
      '9007199254740993|-128|1|Zoë "x",\n\'y\\|NULL|00FF0A|-12345678901234567890.1234|1969-12-31|23:59:59.999000|2026-01-31 23:59:59.123000|1',
    ]);
  });

  it('that Connect lacks are bad, and a zero date is null only on request', async () => {
    const table = `CREATE TABLE t (${ID}, day DATE NOT NULL, at DATETIME NOT NULL, span TIME);
      INSERT INTO t VALUES (1, '0000-00-00', '2026-01-00', NULL), (2, '1970-01-02', '1970-01-01', '100:00'), (3, '1970-01-02', '1970-01-01', '00:01')`;
    const { source, values, until, connect, zeroAsNull } = await start(kind, table);
    await source({ mode: 'incrementing', ...PLAIN });
    expect(await connect.failure('in', '30s')).toMatch(/The column day has a date that no calendar has/);
    await source({ mode: 'incrementing', ...PLAIN, 'errors.tolerance': 'all', ...zeroAsNull });
    const expected = ['{"id":1,"day":null,"at":null,"span":null}', '{"id":3,"day":1,"at":0,"span":60000}'];
    await until(async () => expect(await values('t')).toEqual(expected));
  });
});

describe.each(['MySQL', 'MariaDB'] as const)('in %s, the sink', (kind) => {
  it.each(['upsert', 'update'])('keeps the order of changes and deletes, with %s', async (mode) => {
    const { send, sink, hasRows } = await start(
      kind,
      'CREATE TABLE t (id INT PRIMARY KEY, v TEXT); INSERT INTO t (id) VALUES (0), (1), (2)',
    );
    const change = (id: number, v: string | null) => ({ key: String(id), value: v && JSON.stringify({ v }) });
    await send('t', [change(0, 'a'), change(1, 'b'), change(0, 'c'), change(2, 'd'), change(2, null)]);
    const key = { 'key.converter': 'JsonConverter', 'key.converter.schemas.enable': false, 'pk.mode': 'record_key', 'pk.fields': 'id' };
    await sink({ ...PLAIN, ...key, 'insert.mode': mode, 'delete.enabled': true });
    await hasRows('SELECT * FROM t', ['0|c', '1|b']);
  });

  it('takes any names and text, and tells keys apart by case, accents and spaces', async () => {
    const { send, sink, hasRows } = await start(kind);
    const name = 'a`b; DROP TABLE t -- ?';
    const text = "\\'); DROP TABLE t; -- ?";
    await send(
      't',
      ['a', 'A', 'á', 'a '].map((id) => JSON.stringify({ id, [name]: text })),
    );
    await sink({ ...PLAIN, ...UPSERT, 'auto.create': true, 'table.name.format': 'order' });
    await hasRows('SELECT `a``b; DROP TABLE t -- ?` FROM `order`', Array(4).fill(text));
  });

  it('loses only its bad rows, and cuts no value', async () => {
    const { send, sink, hasRows, reasons, done } = await start(kind, 'CREATE TABLE t (id INT PRIMARY KEY, V VARCHAR(3), big LONGTEXT)');
    await send('t', ['{"id":1,"v":"abc"}', '{"id":2,"v":"abcd"}', '{"id":1,"v":"x"}', '{"id":null}', '{"id":5,"v":null}']);
    await send('t', [JSON.stringify({ id: 6, big: "'".repeat(900_000) })]);
    await sink({ ...PLAIN, ...TOLERANT });
    await hasRows('SELECT id, v FROM t', ['1|abc', '5|NULL']);
    await done({ deadLetters: 4 });
    const causes = [/too long/, /Duplicate entry/, /null/, /max_allowed_packet/];
    expect(await reasons()).toEqual(expect.arrayContaining(causes.map((cause) => expect.stringMatching(cause))));
  });

  it('warns of a table that is missing or in another database, and refuses an upsert without a unique index', async () => {
    const { send, sink, connect, sinkConfig } = await start(kind, 'CREATE TABLE t (id INT)');
    const warnings = async (more: GivenConfig) =>
      (await connect.validate({ ...sinkConfig, ...more })).warnings.map(({ message }) => message);
    expect(await warnings({ topics: 't,missing', 'auto.create': false })).toEqual([
      expect.stringMatching(/missing. does not exist.*auto\.create/),
    ]);
    expect(await warnings({ topics: 'mysql.user' })).toEqual([expect.stringContaining('is not a table in the database')]);
    expect(await warnings({ topics: 'missing', 'auto.create': true })).toEqual([]);
    await send('t', ['{"id":1}']);
    await sink({ ...PLAIN, ...UPSERT });
    expect(await connect.failure('c')).toContain('needs a primary key or a unique index on exactly id');
  });
});

describe.each(['MySQL', 'MariaDB'] as const)('in %s, the source', (kind) => {
  const MODES = ['incrementing', 'timestamp', 'timestamp+incrementing'];

  it.each(MODES)('waits for a row that commits late, in the mode %s', async (mode) => {
    const { source, session, name, hasIds, ids, cluster } = await start(
      kind,
      `CREATE TABLE t (${ID}, ${CHANGED}); INSERT INTO t () VALUES ()`,
    );
    await source({ mode, 'timestamp.column.name': 'changed', ...PLAIN });
    await hasIds([1]);
    const late = await servers[kind].connect(name);
    await late.query('BEGIN; INSERT INTO t () VALUES ()');
    await session.query('INSERT INTO t () VALUES ()');
    const selects = async () =>
      Number(((await session.query("SHOW GLOBAL STATUS LIKE 'Com_rollback'"))[0] as { Value: string }[])[0]?.Value);
    const before = await selects();
    await cluster.until(async () => (await selects()) > before + 5);
    expect(await ids()).toEqual([1]);
    await late.query('COMMIT');
    await hasIds([1, 2, 3]);
  });

  it.each(MODES)('misses no row among busy writers, in the mode %s', async (mode) => {
    const { source, name, until, ids } = await start(kind, `CREATE TABLE t (${ID}, ${CHANGED})`);
    await source({ mode, 'timestamp.column.name': 'changed', 'batch.max.rows': 7, ...PLAIN });
    const write = async (writer: number) => {
      const session = await servers[kind].connect(name);
      for (let round = 0; round < 25; round++)
        await session.query(`BEGIN; INSERT INTO t () VALUES (), (); DO SLEEP(${((writer * 7 + round * 3) % 10) / 40}); COMMIT`);
    };
    await Promise.all([0, 1, 2, 3].map(write));
    await until(async () => expect((await ids()).sort((a, b) => a - b)).toEqual(Array.from({ length: 200 }, (_, at) => at + 1)));
  });

  it('goes on among equal rows without a key after a restart', async () => {
    const rows = "(1, '2020-01-01'), (1, '2020-01-01'), (1, '2020-01-01'), (2, '2020-01-01')";
    const { source, connect, session, until, ids } = await start(
      kind,
      `CREATE TABLE t (id INT, at DATETIME NOT NULL); INSERT INTO t VALUES ${rows}`,
    );
    await source({ mode: 'timestamp', 'timestamp.column.name': 'at', 'batch.max.rows': 2, ...PLAIN });
    await until(async () => (await ids()).length === 4);
    connect.kill(1);
    await connect.startWorker(1);
    await session.query("INSERT INTO t VALUES (3, '2020-01-02')");
    await until(async () => expect((await ids()).sort()).toEqual([1, 1, 1, 2, 3]));
  });

  it.each([
    ['DATETIME', 'Europe/Berlin', "'2026-01-00'"],
    ['TIMESTAMP', 'UTC', '0'],
  ])('reads the rows whose %s is zero first, and again once they have a time', async (type, zone, other) => {
    const warnings: unknown[] = [];
    const log: Logger = { ...silentLogger, warn: (event, fields) => void warnings.push([event, fields?.['rows']]), child: () => log };
    const table = `CREATE TABLE t (${ID}, at ${type} NOT NULL); INSERT INTO t VALUES (1, 0), (3, ${other})`;
    const { source, hasIds, session, zeroAsNull } = await start(kind, table, { log });
    await source({ mode: 'timestamp+incrementing', 'timestamp.column.name': 'at', 'db.timezone': zone, ...PLAIN, ...zeroAsNull });
    await hasIds([1, 3]);
    await session.query("INSERT INTO t VALUES (2, '1971-01-01')");
    await hasIds([1, 3, 2]);
    await session.query("UPDATE t SET at = '2020-01-01' WHERE id = 1");
    await hasIds([1, 3, 2, 1]);
    expect(warnings).toEqual([['jdbc.rows-without-time', 2]]);
  });

  it('names the column that holds a TIME outside a day', async () => {
    const { source, connect, until } = await start(kind, `CREATE TABLE t (${ID}, span TIME); INSERT INTO t VALUES (1, '100:00')`);
    await source({ mode: 'incrementing', ...PLAIN });
    const hint = 'The column span holds a TIME that is negative or longer than a day';
    await until(async () => expect((await connect.status('in')).tasks[0]?.trace).toContain(hint));
  });

  it('reads a query with its own WHERE, and a view in bulk', async () => {
    const tables = `CREATE TABLE a (${ID}); INSERT INTO a VALUES (1), (2), (3); CREATE VIEW v AS SELECT id FROM a WHERE id = 2`;
    const { source, connect, sourceConfig, hasIds, until, values } = await start(kind, tables);
    const query = {
      query: 'SELECT id FROM a WHERE id <> 2;',
      'table.whitelist': '',
      'topic.prefix': 't',
      'incrementing.column.name': 'id',
    };
    await source({ mode: 'incrementing', ...query, ...PLAIN });
    await hasIds([1, 3]);
    await connect.create('view', { ...sourceConfig, mode: 'bulk', 'table.whitelist': 'v', 'table.types': 'VIEW', ...PLAIN });
    await until(async () => expect((await values('v')).slice(0, 2)).toEqual(['{"id":2}', '{"id":2}']));
  });

  it('says that it needs PROCESS, unless it is not to wait', async () => {
    const { problems, sourceConfig, source, hasIds } = await start(kind, `CREATE TABLE t (${ID}); INSERT INTO t VALUES (1)`);
    const reader = { mode: 'incrementing', 'connection.user': 'reader', ...PLAIN };
    expect(await problems({ ...sourceConfig, ...reader })).toContain('Grant PROCESS, or set late.commit.wait.ms=0');
    await source({ ...reader, 'late.commit.wait.ms': 0 });
    await hasIds([1]);
  });
});
