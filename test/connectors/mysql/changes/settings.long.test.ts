import { writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CLIENTS, TcpProxy } from '../../../jepsen-lite/proxy.ts';
import { testCertificates } from '../../../security/certificates.ts';
import { temporaryDirectory } from '../../kit.ts';
import { exampleOf } from '../../manual.ts';
import { brief, KINDS, NAME, numbers, setUp, TABLE, withBinlog } from './scene.ts';

describe.each(KINDS)('with %s', (kind) => {
  const server = withBinlog(kind, ['--binlog-ignore-db=unlogged', '--lower-case-table-names=1', '--max-allowed-packet=64M']);

  it("runs the manual's example, and a configuration with Debezium's older keys", async () => {
    const { connect, records, login } = await setUp(server(), '');
    await server().admin.query(`CREATE DATABASE shop; CREATE TABLE shop.Orders (id int PRIMARY KEY, item text)`);
    await server().admin.query(`INSERT INTO shop.ORDERS VALUES (1, 'tea')`);
    const example = exampleOf('mysql-changes.md', 'MySqlConnector');
    await connect.create(NAME, { ...example, 'database.hostname': '127.0.0.1', 'database.port': server().port });
    const { 'topic.prefix': _, 'database.include.list': __, ...rest } = login;
    const older = { 'database.server.name': 'old', 'database.whitelist': 'shop', 'table.whitelist': 'shop.orders' };
    await connect.create('old', { ...rest, ...older, 'database.history.kafka.topic': 'history', 'database.serverTimezone': 'Asia/Tokyo' });
    for (const prefix of ['shop', 'old']) await records(`${prefix}.shop.orders`, 1);
    await server().admin.query(`ALTER TABLE SHOP.oRDERS ADD n int FIRST; INSERT INTO shop.Orders VALUES (7, 2, 'milk')`);
    for (const prefix of ['shop', 'old'])
      expect(JSON.parse((await records(`${prefix}.shop.orders`, 2))[1]?.value ?? '').payload.after).toEqual({ n: 7, id: 2, item: 'milk' });
  });

  it.each([
    ['binlog_format', 'MIXED', 'ROW'],
    ['binlog_row_image', 'NOBLOB', 'FULL'],
  ])('refuses a server with %s=%s', async (name, wrong, right) => {
    const { validate } = await setUp(server(), TABLE);
    await server().admin.query(`SET GLOBAL ${name} = ${wrong}`);
    const { problems } = await validate().finally(() => server().admin.query(`SET GLOBAL ${name} = ${right}`));
    expect(problems).toEqual([expect.stringContaining(`Set ${name}=${right}`)]);
  });

  it('refuses a user without the right to replicate', async () => {
    const { validate } = await setUp(server(), TABLE);
    expect(await validate()).toEqual({ problems: [], warnings: [] });
    expect((await validate({ 'database.user': 'reader' })).problems).toEqual([
      expect.stringMatching(/^database.user: .*REPLICATION CLIENT/),
    ]);
  });

  it("names the types of chosen columns in schemas, and works with the server's own id as many tutorials have it", async () => {
    const { start, sql, records, database } = await setUp(server(), 'CREATE TABLE t (a decimal(5,2), b varchar(9), c int)');
    const propagate = { 'column.propagate.source.type': '.*\\.a', 'datatype.propagate.source.type': '.+\\.VARCHAR' };
    await start({ ...propagate, 'value.converter.schemas.enable': true, 'database.server.id': 1 });
    await sql('INSERT INTO t VALUES ()');
    const { fields } = JSON.parse((await records(`db.${database}.t`))[0]?.value ?? '').schema.fields[1];
    const column = '__debezium.source.column';
    expect(fields[0].parameters).toMatchObject({
      scale: '2',
      [`${column}.type`]: 'DECIMAL',
      [`${column}.length`]: '5',
      [`${column}.scale`]: '2',
    });
    expect(fields[1].parameters).toEqual({
      '__flotilla.collation': expect.stringMatching(/^mysql:\w+_ci$/),
      [`${column}.type`]: 'VARCHAR',
      [`${column}.length`]: '9',
      [`${column}.name`]: 'b',
    });
    expect(fields[2].parameters).toBeUndefined();
  });

  const CASCADE = 'CREATE TABLE c (id int PRIMARY KEY, CONSTRAINT fk FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)';

  it('refuses the tables that the server does not log, unless the user accepts that', async () => {
    const { validate, start, shows, database } = await setUp(server(), `${TABLE}; CREATE DATABASE unlogged`);
    const config = { 'database.include.list': `${database},unlogged` };
    expect(await validate(config)).toEqual({ problems: [], warnings: [] });
    await server().admin.query('CREATE TABLE unlogged.u (id int PRIMARY KEY)');
    expect((await validate(config)).problems).toEqual([expect.stringContaining('logs no changes of unlogged.u')]);
    expect((await validate({ 'table.include.list': 't' })).warnings).toEqual([expect.stringMatching(/No table .* matches t\./)]);
    await start({ ...config, 'event.processing.failure.handling.mode': 'warn' });
    await shows(/logs no changes of unlogged.u/);
  });

  it('stores a table as stale before it stops because the server does not log it', async () => {
    const { start, stop, resume, failure, connect, database } = await setUp(server(), `${TABLE}; DROP DATABASE IF EXISTS unlogged`);
    await start({ 'database.include.list': `${database},unlogged` });
    await stop();
    await server().admin.query('CREATE DATABASE unlogged; CREATE TABLE unlogged.u (id int PRIMARY KEY)');
    await resume();
    expect(await failure()).toContain('logs no changes of unlogged.u');
    expect((await connect.offsets(NAME)).flatMap(({ partition }) => partition['stale'] ?? [])).toEqual(['unlogged.u']);
  });

  if (kind === 'MySQL')
    it('captures the cascades that the server logs', async () => {
      const { start, sql, changes } = await setUp(server(), `${TABLE}; ${CASCADE}`);
      await start();
      await sql(`INSERT INTO t VALUES (1, ''); INSERT INTO c VALUES (1); DELETE FROM t`);
      expect(brief(await changes('c', 3))).toEqual(['c:1', 'd:1', 'tombstone']);
    });
  else {
    it.each([
      [CASCADE, /foreign keys cascade to \w+\.c\./],
      ['CREATE TABLE c (id int PRIMARY KEY) WITH SYSTEM VERSIONING', /a delete from \w+\.c as an update/],
      ['CREATE TABLE c (id int PRIMARY KEY) ENGINE = MERGE', /The rows of \w+\.c belong to other tables/],
    ])('refuses %s', async (statement, reason) => {
      const { validate, database } = await setUp(server(), `${TABLE}; ${statement}`);
      expect((await validate()).problems).toEqual([expect.stringMatching(reason)]);
      expect((await validate({ 'table.exclude.list': `${database}.c` })).problems).toEqual([]);
    });

    it('stops at a new cascade, and repairs the topic once the key is gone', async () => {
      const { start, sql, failure, stop, resume, changes } = await setUp(server(), `${TABLE}; CREATE TABLE c (id int PRIMARY KEY)`);
      await start();
      await sql(`INSERT INTO t VALUES (1, ''); INSERT INTO c VALUES (1)`);
      await sql('ALTER TABLE c ADD CONSTRAINT fk FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE; DELETE FROM t');
      expect(await failure()).toContain('foreign keys cascade');
      await stop();
      await sql('ALTER TABLE c DROP FOREIGN KEY fk');
      await resume();
      expect(brief(await changes('c', 3))).toEqual(['c:1', 'd:1', 'tombstone']);
    });
  }

  it("reads a table that takes longer than the server's limit for a statement", async () => {
    const limit = (seconds: number) =>
      `SET GLOBAL ${kind === 'MySQL' ? `max_execution_time = ${1_000 * seconds}` : `max_statement_time = ${seconds}`}`;
    const { start, changes, database } = await setUp(server(), `${TABLE}; INSERT INTO t SELECT n, '' FROM ${numbers(3)}`);
    await server().admin.query(limit(0.5));
    onTestFinished(async () => void (await server().admin.query(limit(0))));
    const overrides = 'snapshot.select.statement.overrides';
    await start({ [overrides]: `${database}.t`, [`${overrides}.${database}.t`]: `SELECT * FROM ${database}.t WHERE SLEEP(0.3) = 0` });
    expect(brief(await changes('t', 3))).toEqual(['r:1', 'r:2', 'r:3']);
  });

  it('reads an event of several packets, and a binlog that stops having checksums', async () => {
    const { start, sql, changes, database } = await setUp(server(), 'CREATE TABLE t (id int, v longblob)');
    await start({ 'column.exclude.list': `${database}.t.v` });
    await sql(`INSERT INTO t VALUES (1, REPEAT('x', 17000000)); SET GLOBAL binlog_checksum = NONE; INSERT INTO t VALUES (2, '');
      SET GLOBAL binlog_checksum = CRC32; INSERT INTO t SELECT 2 + n, '' FROM ${numbers(2)} ORDER BY n`);
    expect(brief(await changes('t', 4))).toEqual(['c:1', 'c:2', 'c:3', 'c:4']);
  });

  it('uses TLS as it is told', async () => {
    const directory = temporaryDirectory();
    const { ca } = await testCertificates();
    writeFileSync(`${directory}/ca.pem`, ca);
    writeFileSync(`${directory}/store.jks`, Buffer.from('feedfeed', 'hex'));
    const { validate, start, sql, changes } = await setUp(server(), TABLE, { fileRoots: [directory] });
    const problemsWith = async (mode: string, store = '') =>
      (await validate({ 'database.ssl.mode': mode, 'database.ssl.truststore': store && `${directory}/${store}` })).problems.join();
    expect(await problemsWith('verify_ca', 'store.jks')).toMatch(/^database.ssl.truststore: .* is not PEM/);
    // The tests' MariaDB has no certificate.
    if (kind === 'MariaDB') return expect(await problemsWith('trust')).toContain('has no TLS');
    expect(await problemsWith('verify_ca')).toMatch(/TLS with MySQL at .* failed/);
    // The certificate is for localhost and 127.0.0.1.
    const proxy = new TcpProxy('127.0.0.2');
    const port = await proxy.listen(0, 1, { host: '127.0.0.1', port: server().port }, () => CLIENTS);
    onTestFinished(() => proxy.leave(port));
    const elsewhere = { 'database.hostname': '127.0.0.2', 'database.port': port, 'database.ssl.truststore': `${directory}/ca.pem` };
    expect((await validate({ ...elsewhere, 'database.ssl.mode': 'verify_ca' })).problems).toEqual([]);
    expect((await validate({ ...elsewhere, 'database.ssl.mode': 'verify_identity' })).problems).toEqual([
      expect.stringContaining('127.0.0.2 is not'),
    ]);
    await start({ 'database.ssl.mode': 'verify_identity', 'database.ssl.truststore': `${directory}/ca.pem` });
    await sql(`INSERT INTO t VALUES (1, '')`);
    expect(brief(await changes('t', 1))).toEqual(['c:1']);
  });
});
