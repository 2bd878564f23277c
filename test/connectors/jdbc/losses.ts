/** The ways in which a running sink or source could lose rows, on any of the databases. */
import { describe, expect, it } from 'vitest';
import { TOLERANT } from '../kit.ts';
import { type Server, startOn } from './databases.ts';
import { envelope, PLAIN, UPSERT } from './scene.ts';

const UNAVAILABLE = '__debezium_unavailable_value';
const NOTHING = /^$/;
const BY_ID = { ...PLAIN, mode: 'incrementing', 'incrementing.column.name': 'id' };
const BY_TIME = { ...PLAIN, mode: 'timestamp', 'timestamp.column.name': 'at' };
const TABLE = 'CREATE TABLE t (id int PRIMARY KEY, v text);';
const FIRST_ROWS = "INSERT INTO t VALUES (1, 'a'), (2, 'b');";
const OTHER_ROWS = "INSERT INTO t VALUES (1, 'x'), (2, 'y'), (3, 'z');";

const change = (id: number, value: object | null) => ({ key: String(id), value: value && JSON.stringify(value) });
const localTime = ({ isMysql }: Server) => (isMysql ? 'datetime' : 'timestamp');

export function describeLosses(server: Server): void {
  describe('the sink', () => {
    testValues(server);
    testRefusals(server);
  });
  describe('the source', () => {
    testHistories(server);
    testOffsets(server);
    testTimes(server);
  });
}

function testValues(server: Server): void {
  const LONG =
    "CREATE TABLE t (id int PRIMARY KEY, n int, body text NOT NULL, doc json NOT NULL); INSERT INTO t VALUES (1, 0, 'old', '[]')";
  const partial = (n: number) =>
    envelope({
      n: [{ type: 'int32' }, n],
      body: [{ type: 'string' }, UNAVAILABLE],
      doc: [{ type: 'string', name: 'io.debezium.data.Json' }, UNAVAILABLE],
    });

  it.each(['upsert', 'update'])('keeps a value that the record does not have, with %s', async (mode) => {
    const { send, sink, hasRows } = await startOn(server, LONG);
    await send('t', [change(1, partial(1)), change(1, { n: 2, body: 'new', doc: UNAVAILABLE }), change(1, partial(3))]);
    await sink({ ...UPSERT, 'insert.mode': mode });
    await hasRows('SELECT * FROM t', ['1|3|new|[]']);
  });

  it('warns for as long as it has a row that never got such a value', async () => {
    const { send, sink, hasRows, warns } = await startOn(server, LONG);
    await send('t', [change(1, partial(1)), change(2, partial(2))]);
    await sink({ ...UPSERT, 'delete.enabled': true });
    await hasRows('SELECT n, body FROM t ORDER BY id', ['1|old', `2|${UNAVAILABLE}`]);
    await warns(/values of body, doc.*REPLICA IDENTITY FULL/);
    await send('t', [change(2, null)]);
    await warns(NOTHING);
  });

  it('makes a dead letter of such a row if its column takes no placeholder, and goes on to its delete', async () => {
    const { send, sink, done, warns } = await startOn(server, 'CREATE TABLE t (id int PRIMARY KEY, body varchar(5) NOT NULL)');
    await send('t', [change(1, { body: UNAVAILABLE })]);
    await sink({ ...UPSERT, 'delete.enabled': true, 'errors.deadletterqueue.topic.name': 'dead' });
    await done({ state: 'RUNNING', deadLetters: 1 });
    await warns(/values of body/);
    await send('t', [change(1, null)]);
    await warns(NOTHING);
  });

  it('writes bits, leaves a generated column to the database, and replaces a null only on request', async () => {
    const { send, sink, hasRows } = await startOn(server, 'CREATE TABLE t (n int, g int GENERATED ALWAYS AS (2 * n) STORED, b bit(12))');
    const bits = { type: 'bytes', name: 'io.debezium.data.Bits', parameters: { length: '12' } };
    await send('t', [change(1, envelope({ n: [{ type: 'int32', default: 4 }, null], g: [{ type: 'int32' }, 8], b: [bits, 'MQE='] }))]);
    await sink({});
    await hasRows("SELECT n, g FROM t WHERE b = b'000100110001'", ['NULL|NULL']);
    await sink({ 'replace.null.with.default': true }, 'replacing');
    await hasRows('SELECT n, g FROM t WHERE n IS NOT NULL', ['4|8']);
  });
}

function testRefusals(server: Server): void {
  it('leaves out a record for its coordinates only if the row has its values', async () => {
    const table = `CREATE TABLE t (topic varchar(9), part int, pos bigint, n decimal(3, 1), doc json, PRIMARY KEY (topic, part, pos));
      INSERT INTO t VALUES ('t', 0, 0, 1.3, '[1]'), ('t', 0, 2, 9, NULL)`;
    const { send, sink, hasRows, failure } = await startOn(server, table);
    await send('t', ['{"n":1.30,"doc":[1]}', '{"n":2,"doc":null}']);
    await sink({ ...TOLERANT, 'pk.mode': 'kafka', 'pk.fields': 'topic,part,pos' });
    await hasRows('SELECT n FROM t ORDER BY pos', ['1.3', '2.0', '9.0']);
    await send('t', ['{"n":3}']);
    expect(await failure()).toContain('If the topic was created again');
  });

  it("does not change another key's row that matches in a unique index", async () => {
    const { send, sink, hasRows, done } = await startOn(server, 'CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, v text)');
    await send('t', [change(1, { code: 7, v: 'a' }), change(1, { code: 7, v: 'b' }), change(2, { code: 7, v: 'c' })]);
    await sink({ ...UPSERT, ...TOLERANT });
    await done({ deadLetters: 1 });
    await hasRows('SELECT * FROM t', ['1|7|b']);
  });

  const brokenTables = server.isMysql
    ? {
        'lacks a partition': 'CREATE TABLE t (n int) PARTITION BY LIST (n) (PARTITION p VALUES IN (0))',
        'has used up its ids': 'CREATE TABLE t (id tinyint AUTO_INCREMENT PRIMARY KEY, n int); INSERT INTO t VALUES (127, 0)',
      }
    : {
        'lacks a partition': 'CREATE TABLE t (n int) PARTITION BY LIST (n)',
        'has used up its ids': "CREATE TABLE t (id smallserial, n int); SELECT setval('t_id_seq', 32767)",
        'is ahead of its sequence': 'CREATE TABLE t (id serial PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 99)',
        'has a broken trigger': `CREATE TABLE t (n int); CREATE TABLE audit (who text NOT NULL);
          CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO audit DEFAULT VALUES; END $$;
          CREATE TRIGGER f AFTER INSERT ON t EXECUTE FUNCTION f()`,
      };
  it.each(Object.entries(brokenTables))('blames no record if the table %s', async (_, table) => {
    const { send, sink, failure } = await startOn(server, table);
    await send('t', ['{"n":1}']);
    await sink(TOLERANT);
    expect(await failure()).toMatch(/partition|sequence|AUTO_INCREMENT|audit/);
  });
}

function testHistories(server: Server): void {
  const startAndStop = async () => {
    const scene = await startOn(server, TABLE + FIRST_ROWS);
    await scene.source(BY_ID);
    await scene.hasIds([1, 2]);
    await scene.stop();
    return scene;
  };

  it.each([
    ['created again', `DROP TABLE t; ${TABLE} ${OTHER_ROWS}`],
    ['truncated and filled again', `TRUNCATE t; ${OTHER_ROWS}`],
    ['restored from an older dump', `DROP TABLE t; ${TABLE} INSERT INTO t VALUES (1, 'a')`],
  ])('stops at a table that was %s, and goes on as it advises', async (_, statements) => {
    const { run, rows, setState, stop, connect, failure, hasIds } = await startAndStop();
    await run(statements);
    await setState('RUNNING');
    expect(await failure()).toMatch(/other rows up to its offset.*reset its offsets/);
    await stop();
    await connect.ask((all, call) => all.alterOffsets('c', undefined, call));
    await setState('RUNNING');
    await hasIds([1, 2, ...(await rows('SELECT id FROM t ORDER BY id')).map(Number)]);
  });

  it.each([
    ['restored whole', `DROP TABLE t; ${TABLE} ${FIRST_ROWS}`],
    ['truncated, while its ids go on', 'TRUNCATE t;'],
    ['updated', "UPDATE t SET v = 'new';"],
    ['given a column', 'ALTER TABLE t ADD n int;'],
  ])('goes on in a table that was %s', async (_, statements) => {
    const { run, setState, hasIds } = await startAndStop();
    await run(`${statements} INSERT INTO t (id) VALUES (3)`);
    await setState('RUNNING');
    await hasIds([1, 2, 3]);
  });

  it('warns while the table ends before the offset, and stops when an id is used again', async () => {
    const { run, source, hasIds, warns, failure } = await startOn(server, TABLE + FIRST_ROWS);
    await source(BY_ID);
    await hasIds([1, 2]);
    await run('DELETE FROM t WHERE id = 2');
    await warns(/ids up to 2 are not read/);
    await run("INSERT INTO t VALUES (2, 'again')");
    expect(await failure()).toContain('other rows up to its offset');
  });

  it('warns of a table with timestamps that was replaced, and reads its new changes', async () => {
    const table = (name: string) => `CREATE TABLE ${name} (id int PRIMARY KEY, at ${localTime(server)} NOT NULL);`;
    const { run, source, hasIds, warns } = await startOn(server, `${table('t')} INSERT INTO t VALUES (1, '2020-01-02')`);
    await source(BY_TIME);
    await hasIds([1]);
    // MySQL has a table's time of creation in seconds.
    await run(
      `SELECT ${server.isMysql ? 'SLEEP(1)' : '1'}; DROP TABLE t; ${table('t')} INSERT INTO t VALUES (2, '2020-01-01'), (3, '2020-01-03')`,
    );
    await hasIds([1, 3]);
    await warns(/other rows up to its offset/);
  });
}

function testOffsets(server: Server): void {
  it.each([
    ['of an earlier version', false],
    ['whose id a user has edited', true],
  ])('goes on from an offset %s', async (_, keepsSeen) => {
    const { run, source, stop, setState, connect, hasIds } = await startOn(server, TABLE + FIRST_ROWS);
    await source(BY_ID);
    await hasIds([1, 2]);
    await stop();
    const offsets = (await connect.offsets('c')).map(({ partition, offset }) => ({
      partition,
      offset: { ...(keepsSeen && offset), incrementing: 3 },
    }));
    await connect.ask((all, call) => all.alterOffsets('c', offsets, call));
    await run('INSERT INTO t (id) VALUES (3), (4)');
    await setState('RUNNING');
    await hasIds([1, 2, 4]);
  });

  it('says at its creation and in its status that a table is missing', async () => {
    const { source, sourceWarnings, connect, until } = await startOn(server, TABLE);
    const config = { ...BY_ID, 'table.whitelist': 't,absent' };
    expect(await sourceWarnings(config)).toMatch(/^table.whitelist: .*no table for absent/);
    await source(config);
    await until(async () => expect((await connect.status('c')).connector.warnings).toEqual([expect.stringContaining('absent')]));
  });
}

function testTimes(server: Server): void {
  const type = localTime(server);

  const UNSET = { ...BY_TIME, 'db.timezone': undefined };
  const local = new Date(Date.now() + 5.4 * 3_600_000).toISOString().slice(0, 19);
  const tableWith = (rule: string) =>
    `CREATE TABLE t (id int PRIMARY KEY, at ${type}(0) NOT NULL ${rule}); INSERT INTO t VALUES (1, '${local}')`;

  it.each([
    ['is not set', '', UNSET],
    ['is not set, for a column that is only read', '', { ...UNSET, ...BY_ID }],
    ["contradicts the clock that fills the table's column", 'DEFAULT CURRENT_TIMESTAMP', BY_TIME],
  ])('refuses a server in another zone if db.timezone %s', async (_, rule, config) => {
    const { source, hasIds } = await startOn(server, tableWith(rule));
    await expect(source(config)).rejects.toThrow(/the server is in .*Set db.timezone/);
    await source({ ...config, 'db.timezone': 'Asia/Kolkata' });
    await hasIds([1]);
  });

  it('stops at a table that gets such times later', async () => {
    const { source, run, failure } = await startOn(server, '');
    await source({ ...UNSET, 'table.poll.interval.ms': 100 });
    await run(tableWith(''));
    expect(await failure()).toMatch(/the server is in .*Set db.timezone/);
  });

  it('obeys db.timezone for times that the application writes, and warns if they are in the future', async () => {
    const { source, warns } = await startOn(server, tableWith(''));
    await source(BY_TIME);
    await warns(/in the future.*Set db.timezone/);
  });

  it.each(['Asia/Kolkata', 'America/Lima', '+03:00'])('runs a query in the zone %s', async (zone) => {
    const { source, cluster, until } = await startOn(server, '');
    const before = Date.now();
    await source({
      ...PLAIN,
      mode: 'bulk',
      query: 'SELECT LOCALTIMESTAMP(6) AS at',
      'table.whitelist': '',
      'topic.prefix': 't',
      'db.timezone': zone,
    });
    await until(async () => (await cluster.records('t')).length > 0);
    const { at } = JSON.parse((await cluster.records('t'))[0]?.value ?? '');
    expect(Date.parse(at)).toSatisfy((ms: number) => before <= ms && ms <= Date.now());
  });

  it.each([{ 'db.timezone': undefined }, { 'text.types': 'time,timetz,timestamp,timestamptz' }])(
    'makes an equal copy of times with %j',
    async (config) => {
      const [types, values] = server.isMysql
        ? ['c timestamp(6) NULL, d time(6)', "'2024-10-27 00:30:00.000001', '-838:59:59'"]
        : ['c timestamptz, d timetz', "'2024-10-27 00:30:00.000001Z', '10:00+02'"];
      const columns = `(id int PRIMARY KEY, a ${type}(6), b time(6), ${types})`;
      const tables = `CREATE TABLE t ${columns}; CREATE TABLE copy ${columns};
      INSERT INTO t VALUES (1, '2024-03-31 02:30:00.000001', '10:00:00.000001', ${values})`;
      const { source, sink, rows, hasRows, cluster, until } = await startOn(server, tables);
      await source({ ...BY_ID, ...config, 'value.converter.schemas.enable': true });
      await until(async () => (await cluster.records('t')).length > 0);
      await sink({ 'table.name.format': 'copy' }, 'out');
      await hasRows('SELECT * FROM copy', await rows('SELECT * FROM t'));
    },
  );
}
