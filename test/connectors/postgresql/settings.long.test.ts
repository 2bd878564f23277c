/** What the keys do, and what the comparison with Debezium cannot show because we differ from it. */

import { createPrivateKey } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import type { GivenConfig } from 'flotilla/connect/testing';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { testCertificates } from '../../security/certificates.ts';
import { holdResyncs } from '../debezium/copies.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME, replay, setUp } from './capture.ts';

const TABLE = 'CREATE TABLE t (id int PRIMARY KEY, note text); INSERT INTO t VALUES (1);';
const PARTITIONED = `CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
  CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10);
  CREATE TABLE high PARTITION OF t DEFAULT; INSERT INTO t VALUES (1), (11)`;

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start();
});
afterAll(() => server.close());

type Capture = Awaited<ReturnType<typeof setUp>>;
const topicsOf = async ({ connect }: Capture) => (await connect.ask((all, call) => all.topics(NAME, call))).toSorted();
const problemsOf = async ({ connect, login }: Capture, config: GivenConfig) =>
  (await connect.validate({ ...login, ...config })).problems.map(({ key, message }) => `${key}: ${message}`).join('\n');

describe('snapshot.mode', () => {
  test.each([
    ['initial', ['r:1', 'c:2', 'd:1', 'tombstone', 'c:3']],
    ['no_data', ['c:2', 'd:1', 'tombstone', 'c:3']],
    ['always', ['r:1', 'c:2', 'd:1', 'tombstone', 'r:2', 'c:3']],
  ])('%s, over a restart', async (mode, expected) => {
    const { sql, start, stop, resume, changes } = await setUp(server, TABLE);
    await start({ 'snapshot.mode': mode, 'plugin.name': 'decoderbufs' });
    await stop();
    await sql('INSERT INTO t VALUES (2); DELETE FROM t WHERE id = 1');
    await resume();
    await changes('t', expected.length - 1);
    await sql('INSERT INTO t VALUES (3)');
    expect(brief(await changes('t', expected.length))).toEqual(expected);
  });

  test.each(['initial', 'initial_only'])('%s is refused if row security hides rows from it', async (mode) => {
    const { sql, validate } = await setUp(
      server,
      `${TABLE} CREATE PUBLICATION dbz_publication FOR ALL TABLES; CREATE USER ${mode} REPLICATION PASSWORD 'of-tenant';
       GRANT SELECT ON t TO ${mode}; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON t USING (id = 1)`,
    );
    const config = { 'database.user': mode, 'database.password': 'of-tenant', 'snapshot.mode': mode };
    expect((await validate(config)).problems).toEqual([expect.stringMatching(/Row security may hide rows of public.t.*BYPASSRLS/)]);
    await sql(`ALTER ROLE ${mode} BYPASSRLS`);
    expect((await validate(config)).problems).toEqual([]);
  });

  test('initial and the stream outlast idle_session_timeout', async () => {
    const { database, start, sql, until, changes, warnings } = await setUp(server, TABLE);
    await sql(`CREATE USER idler SUPERUSER PASSWORD 'of-idler'; ALTER USER idler SET idle_session_timeout = '1s'`);
    await start({ 'database.user': 'idler', 'database.password': 'of-idler' });
    const sessions = `SELECT FROM pg_stat_activity WHERE datname = '${database}' AND usename = 'idler' AND backend_type = 'client backend'`;
    await until(async () => (await sql(`${sessions} AND state_change > now() - interval '1.5s'`)).length === 0);
    await sql('INSERT INTO t VALUES (2)');
    expect(brief(await changes('t', 2))).toEqual(['r:1', 'c:2']);
    expect(warnings).toEqual([]);
  });

  test('initial_only leaves no slot and no publication, and can read with a statement of yours', async () => {
    const capture = await setUp(server, `${TABLE} INSERT INTO t VALUES (2); CREATE TABLE u AS SELECT 1 AS id`);
    const overrides = {
      'snapshot.select.statement.overrides': 'public.t',
      'snapshot.select.statement.overrides.public.t': 'SELECT * FROM t WHERE id > 1;',
    };
    await capture.create({
      'snapshot.mode': 'initial_only',
      'snapshot.include.collection.list': 'public.t',
      'snapshot.locking.mode': 'shared',
      ...overrides,
    });
    expect(await capture.changes('t')).toMatchObject([{ after: { id: 2 }, source: { snapshot: 'last' } }]);
    expect([await capture.slot(), await capture.sql('SELECT FROM pg_publication')]).toEqual([undefined, []]);
    expect((await capture.connect.status(NAME)).tasks).toMatchObject([{ state: 'RUNNING' }]);
  });
});

describe('the publication', () => {
  const published = 'SELECT tablename FROM pg_publication_tables ORDER BY 1';

  test('follows the lists when it is filtered, for a user who only owns the tables', async () => {
    const owned = `CREATE SCHEMA other; CREATE TABLE other.t (id int); CREATE TABLE u (id int PRIMARY KEY);
      ALTER TABLE t OWNER TO ann; ALTER TABLE u OWNER TO ann`;
    const { sql, database, create, start, failure, changes, until } = await setUp(
      server,
      `CREATE ROLE ann LOGIN REPLICATION PASSWORD 'of-ann'; ${TABLE} ${owned}`,
    );
    await sql(`GRANT CREATE ON DATABASE ${database} TO ann`);
    const ann = { 'database.user': 'ann', 'database.password': 'of-ann' };
    await create({ ...ann, 'publication.autocreate.mode': 'all_tables' });
    expect(await failure()).toContain('publication.autocreate.mode=filtered needs no superuser');
    const filtered = { ...ann, 'schema.exclude.list': 'OTHER' };
    await create({ ...filtered, 'table.include.list': '.*\\.t{1,2}' });
    await changes('t', 1);
    expect(await sql(published)).toEqual([{ tablename: 't' }]);
    await start(filtered);
    await until(async () => expect(await sql(published)).toHaveLength(2));
    await sql('INSERT INTO u VALUES (5)');
    expect(replay(await changes('u', 1))).toEqual([{ id: 5 }]);
  });

  test('is not created if that is disabled, and neither is the slot', async () => {
    const { create, failure, slot } = await setUp(server, TABLE);
    await create({ 'publication.autocreate.mode': 'disabled' });
    expect(await failure()).toContain('does not exist. Create it');
    expect(await slot()).toBeUndefined();
  });

  test('with all_tables gives a warning for a table without a key', async () => {
    const { start, warnings } = await setUp(server, `${TABLE} CREATE TABLE keyless (id int)`);
    await start({ 'publication.autocreate.mode': 'all_tables', 'table.include.list': 'public.t' });
    expect(warnings).toMatchObject([{ event: 'postgresql.table-without-key', tables: 'public.keyless' }]);
  });

  test.each([
    ['all_tables', '', 'public.keyless, public.nothing, public.other'],
    ['filtered', '', undefined],
    ['all_tables', 'CREATE PUBLICATION dbz_publication FOR TABLE t, other', 'public.other'],
    ['disabled', "CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish = 'insert')", undefined],
  ])('is checked for tables without a key by validation, with %s %s', async (mode, publication, tables) => {
    const { connect, login } = await setUp(
      server,
      `${TABLE} CREATE TABLE keyless (id int); CREATE TABLE whole (id int); ALTER TABLE whole REPLICA IDENTITY FULL;
       CREATE TABLE nothing (id int PRIMARY KEY); ALTER TABLE nothing REPLICA IDENTITY NOTHING;
       CREATE UNLOGGED TABLE scratch (id int); CREATE TABLE other (id int); ${publication}`,
    );
    const found = await connect.validate({
      ...login,
      'publication.autocreate.mode': mode,
      'table.include.list': 'public.t',
      'skipped.operations': 'u,d,t',
    });
    const warnings = tables === undefined ? [] : [{ message: expect.stringContaining(`identity in ${tables}. PostgreSQL refuses`) }];
    expect(found.problems).toEqual([]);
    expect(found.warnings.filter(({ key }) => key === 'publication.autocreate.mode')).toMatchObject(warnings);
  });

  test.each([
    [false, { low: ['r:1', 'c:2'], high: ['r:11', 'c:12'] }],
    [true, { t: ['r:1', 'r:11', 'c:2', 'c:12'] }],
  ])('has each row of a partitioned table once, with publish.via.partition.root=%s', async (isViaRoot, expected) => {
    const capture = await setUp(server, PARTITIONED);
    await capture.start({ 'publish.via.partition.root': isViaRoot, 'publication.autocreate.mode': 'filtered' });
    await capture.sql('INSERT INTO t VALUES (2), (12)');
    for (const [table, changes] of Object.entries(expected)) expect(brief(await capture.changes(table, changes.length))).toEqual(changes);
    await capture.until(async () => expect(await topicsOf(capture)).toHaveLength(Object.keys(expected).length));
    expect(capture.warnings).toEqual([]);
  });

  // https://github.com/spiceai/spiceai/issues/11290
  test('has the changes of a partitioned table whose partitions are not in the lists', async () => {
    const { start, stop, resume, sql, changes, warnings } = await setUp(server, PARTITIONED);
    await start({ 'publication.autocreate.mode': 'filtered', 'table.include.list': 'public.t' });
    expect(warnings).toEqual([]);
    await sql('INSERT INTO t VALUES (2)');
    await stop();
    await resume();
    await sql('INSERT INTO t VALUES (12)');
    expect(brief(await changes('t', 4))).toEqual(['r:1', 'r:11', 'c:2', 'c:12']);
  });
});

describe('records', () => {
  test('names are data', async () => {
    const table = `"a'""; DROP TABLE t; --"`;
    const { sql, start, records } = await setUp(
      server,
      `CREATE TABLE ${table} ("__proto__" text PRIMARY KEY, "x"" y" int); INSERT INTO ${table} VALUES ('a', 1)`,
    );
    await start({ 'publication.name': `It's a "name", \\`, 'publication.autocreate.mode': 'filtered' });
    await sql(`INSERT INTO ${table} VALUES ('b', 2)`);
    const found = await records('db.public.a____DROP_TABLE_t__--', 2);
    expect(found.map(({ key }) => key)).toEqual(['{"__proto__":"a"}', '{"__proto__":"b"}']);
    expect(found[1]?.value).toContain('"after":{"__proto__":"b","x\\" y":2}');
  });

  test("the server's settings do not change values", async () => {
    const row = `'2024-02-03 04:05:06+00', '1 day', '\\x00ff', 0.1::float8 + 0.2`;
    const { sql, database, start, changes } = await setUp(
      server,
      `CREATE TABLE t (at timestamptz, i interval, b bytea, f float8); INSERT INTO t VALUES (${row})`,
    );
    for (const setting of [
      `DateStyle = 'German'`,
      `TimeZone = 'Asia/Kolkata'`,
      `IntervalStyle = 'iso_8601'`,
      `bytea_output = 'escape'`,
      'extra_float_digits = -3',
    ])
      await sql(`ALTER DATABASE ${database} SET ${setting}`);
    await start();
    await sql(`INSERT INTO t VALUES (${row})`);
    const after = { at: '2024-02-03T04:05:06.000000Z', i: 'P0Y0M1DT0H0M0S', b: 'AP8=', f: 0.1 + 0.2 };
    expect(await changes('t', 2)).toMatchObject([{ after }, { after }]);
  });

  test('a change is read as the table was at its time', async () => {
    holdResyncs();
    const { sql, start, stop, resume, changes, records } = await setUp(server, `${TABLE} CREATE TYPE mood AS ENUM ('ok')`);
    await start({ 'publication.autocreate.mode': 'all_tables' });
    await stop();
    await sql(`CREATE TABLE gone (id int PRIMARY KEY, m mood); INSERT INTO gone VALUES (7, 'ok'); INSERT INTO t VALUES (2, NULL)`);
    await sql(
      `UPDATE t SET note = 'a' WHERE id = 2; DELETE FROM t WHERE id = 1; ALTER TABLE t ALTER note SET NOT NULL;
       DROP TABLE gone; DROP TYPE mood`,
    );
    await sql(`ALTER TABLE t RENAME id TO number; INSERT INTO t VALUES (3, 'b')`);
    await resume();
    expect(await changes('gone', 1)).toMatchObject([{ after: { id: 7, m: 'ok' } }]);
    expect((await changes('t', 6))[1]?.after).toEqual({ id: 2, note: null });
    expect((await records('db.public.t')).map(({ key }) => key)).toEqual([...[1, 2, 2, 1, 1].map((id) => `{"id":${id}}`), '{"number":3}']);
  });

  test('a new label of an enum joins the schema', async () => {
    const { sql, start, records } = await setUp(server, `CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (m mood)`);
    await start({ 'value.converter.schemas.enable': true });
    await sql(`INSERT INTO t VALUES ('ok')`);
    await records('db.public.t', 1);
    await sql(`ALTER TYPE mood ADD VALUE 'sad' BEFORE 'ok'`);
    await sql(`INSERT INTO t VALUES ('sad')`);
    expect((await records('db.public.t', 2))[1]?.value).toContain('"allowed":"sad,ok"');
  });

  // https://github.com/airbytehq/airbyte/issues/30518
  test('an unchanged TOAST value is the placeholder that is set, and never null', async () => {
    holdResyncs();
    const { sql, start, changes } = await setUp(
      server,
      `${TABLE} ALTER TABLE t ALTER note SET STORAGE EXTERNAL; UPDATE t SET note = repeat('x', 9000)`,
    );
    await start({ 'unavailable.value.placeholder': 'hex:3f3f' });
    await sql(`UPDATE t SET id = id; ALTER TABLE t REPLICA IDENTITY FULL; UPDATE t SET id = id`);
    expect((await changes('t', 3)).map((change) => change?.after?.['note'])).toEqual(['x'.repeat(9_000), '??', 'x'.repeat(9_000)]);
  });

  test('a key outside of the replica identity is never made up', async () => {
    const { sql, start, records, changes, warnings } = await setUp(server, `CREATE TABLE t (id int PRIMARY KEY, code int NOT NULL)`);
    await start({ 'message.key.columns': 'public.t:code' });
    await sql('INSERT INTO t VALUES (1, 5); UPDATE t SET id = 2; DELETE FROM t; INSERT INTO t VALUES (3, 6)');
    expect(brief(await changes('t', 4))).toEqual(['c:1', 'u:2', 'd:2', 'c:3']);
    expect((await records('db.public.t')).map(({ key }) => key)).toEqual(['{"code":5}', '{"code":5}', null, '{"code":6}']);
    expect(warnings).toMatchObject([{ event: 'postgresql.key-outside-replica-identity' }]);
  });

  test('a value that does not fit is null with a warning if that is allowed, and else fails the task', async () => {
    const { sql, start, create, changes, failure, warnings } = await setUp(
      server,
      'CREATE TABLE t (id int PRIMARY KEY, a numeric, b numeric NOT NULL)',
    );
    await start({ 'event.converting.failure.handling.mode': 'warn' });
    await sql(`INSERT INTO t VALUES (1, 'NaN', 1)`);
    expect((await changes('t', 1))[0]?.after?.['a']).toBeNull();
    expect(warnings).toMatchObject([{ event: 'postgresql.value-dropped' }]);
    await sql(`INSERT INTO t VALUES (2, 1, 'NaN')`);
    expect(await failure()).toMatch(/^The column public.t.b has NaN.*decimal.handling.mode/);
    await create({ 'decimal.handling.mode': 'string' });
    expect((await changes('t', 2))[1]?.after).toEqual({ id: 2, a: '1', b: 'NAN' });
  });

  test('messages are filtered, and one outside of a transaction is not repeated', async () => {
    const { sql, start, stop, resume, records } = await setUp(server, TABLE);
    const emit = (prefix: string) => sql(`SELECT pg_logical_emit_message(false, '${prefix}', 'x'); UPDATE t SET id = id`);
    await start({ 'message.prefix.exclude.list': 'b' });
    await emit('a');
    await records('db.message', 1);
    await stop();
    for (const prefix of ['b', 'c']) await emit(prefix);
    await resume();
    expect((await records('db.message', 2)).map(({ key }) => key)).toEqual(['{"prefix":"a"}', '{"prefix":"c"}']);
  });

  test('heartbeats come while nothing changes, and run their statement', async () => {
    const { start, records, changes } = await setUp(server, TABLE);
    await start({ 'heartbeat.interval.ms': 100 });
    expect((await records('__debezium-heartbeat.db', 3))[2]).toMatchObject({
      key: '{"serverName":"db"}',
      value: expect.stringMatching(/^{"ts_ms":\d+}$/),
    });
    await start({ 'heartbeat.interval.ms': 100, 'heartbeat.action.query': `UPDATE t SET note = 'beat'` });
    expect(brief(await changes('t', 3))).toEqual(['r:1', 'u:1', 'u:1']);
  });
});

describe('validation', () => {
  test('names the key that is wrong', async () => {
    const capture = await setUp(server, `CREATE ROLE bob LOGIN PASSWORD 'of-bob'`);
    const cases: [GivenConfig, RegExp][] = [
      [{ 'snapshot.fetch.size': 5, 'slot.drop.on.stop': false, 'database.history.kafka.topic': 'x' }, /^$/],
      [{ 'database.password': 'not-this-one' }, /^database.password: .*authentication failed/],
      [{ 'database.dbname': 'missing' }, /^database.dbname: .*does not exist/],
      [{ 'database.user': 'bob', 'database.password': 'of-bob' }, /^database.user: .*ALTER ROLE … REPLICATION/],
      [{ 'database.sslmode': 'require' }, /does not support SSL/],
      [{ 'database.sslmode': 'verify-ca', 'database.sslrootcert': join(import.meta.dirname, 'pom.xml') }, /flotilla.connect.file.roots/],
      [{ 'table.include.list': 'a', 'table.exclude.list': 'b' }, /^table.exclude.list: Set either/],
      [{ 'table.include.list': 'a(' }, /^table.include.list: This is not a regular expression/],
      [{ 'message.key.columns': 'public.t' }, /^message.key.columns: Expected/],
      [{ 'slot.name': 'a-b' }, /^slot.name: /],
      [{ 'column.mask.with.3.chars': 'public.t.note' }, /^column.mask.with.3.chars: This key is not supported/],
    ];
    for (const [config, problem] of cases) expect.soft(await problemsOf(capture, config)).toMatch(problem);
  });

  test("does not use the worker's own password", async () => {
    const capture = await setUp(server, '');
    vi.stubEnv('PGPASSWORD', server.password);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await problemsOf(capture, { 'database.password': '' })).toMatch(/^database.password: /);
  });

  test('keeps to the allowed hosts', async () => {
    expect(await problemsOf(await setUp(server, '', { allowedHosts: ['192.0.2.1'] }), {})).toContain('flotilla.connect.allowed.hosts');
  });

  test('checks wal_level, and TLS with the name that was given', async () => {
    await using own = await PostgresqlServer.start();
    const { authority, ca, foreignCa, client } = await testCertificates();
    const { cert, key } = await authority.issue('CN=database', { hosts: ['localhost'] });
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-tls-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = (name: string, content: string | Buffer) => {
      writeFileSync(join(directory, name), content);
      return join(directory, name);
    };
    const tls = {
      ssl: 'on',
      ssl_cert_file: own.writeFile('cert', cert),
      ssl_key_file: own.writeFile('key', key),
      ssl_ca_file: own.writeFile('ca', ca),
      hba_file: own.writeFile('hba', 'hostssl all alice all cert\nhostssl all all all scram-sha-256'),
    };
    const capture = await setUp(own, `${TABLE} CREATE ROLE alice LOGIN SUPERUSER`, { fileRoots: [directory] });
    await own.restart({ wal_level: 'replica' });
    expect(await problemsOf(capture, {})).toContain('ALTER SYSTEM SET wal_level = logical');
    await own.restart(tls);
    const full = { 'database.sslmode': 'verify-full', 'database.sslrootcert': file('ca', ca), 'database.hostname': 'localhost' };
    const der = createPrivateKey(client.key).export({ format: 'der', type: 'pkcs8', cipher: 'aes-128-cbc', passphrase: 'of-the-key' });
    const alice = {
      ...full,
      'database.user': 'alice',
      'database.sslcert': file('cert', client.cert),
      'database.sslkey': file('key.pk8', der),
    };
    const cases: [GivenConfig, RegExp][] = [
      ...['prefer', 'allow', 'require'].map((mode): [GivenConfig, RegExp] => [{ 'database.sslmode': mode }, /^$/]),
      [{ 'database.sslmode': 'disable' }, /pg_hba.conf/],
      [full, /^$/],
      [{ ...full, 'database.hostname': own.host }, /does not match/],
      [{ ...full, 'database.hostname': own.host, 'database.sslmode': 'verify-ca' }, /^$/],
      [{ ...full, 'database.sslrootcert': file('foreign', foreignCa), 'database.sslmode': 'verify-ca' }, /certificate/],
      [{ ...alice, 'database.sslpassword': 'not-this-one' }, /The files for TLS cannot be used/],
      [{ ...alice, 'database.sslkey': file('key.pem', client.key) }, /^$/],
    ];
    for (const [config, problem] of cases) expect.soft(await problemsOf(capture, config), JSON.stringify(config)).toMatch(problem);
    const authorities = getCACertificates();
    onTestFinished(() => setDefaultCACertificates(authorities));
    setDefaultCACertificates([ca]);
    expect(await problemsOf(capture, { 'database.hostname': own.host, 'database.sslmode': 'verify-ca' })).toMatch(/does not match/);
    await capture.create({
      ...alice,
      'database.sslpassword': 'of-the-key',
      'heartbeat.interval.ms': 100,
      'heartbeat.action.query': 'TRUNCATE t',
      'skipped.operations': 'none',
    });
    expect(brief(await capture.changes('t', 2))).toEqual(['r:1', 't:']);
  });
});
