import { expect, it } from 'vitest';
import { jdbcSink, jdbcSource } from '../../../connectors/jdbc/index.ts';
import { TOLERANT } from '../kit.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { describeSinkQuestions, describeSourceQuestions, type SinkPlace, type SourcePlace } from '../questions.ts';
import type { Row } from '../rows.ts';
import { withServer } from '../with-server.ts';
import { startOn } from './databases.ts';
import { describeLosses } from './losses.ts';
import { PLAIN, textRows } from './scene.ts';

const shared = withServer(async (opened) => opened.use(await PostgresqlServer.start({ timezone: 'Asia/Kolkata' })));
const postgresql = { isMysql: false, newDatabase };
const NUMBERED = 'CREATE TABLE t (n serial PRIMARY KEY, id int, more text);';
let databases = 0;

/** The connector has a user of its own, who may read and write all tables. */
async function newDatabase(statements: string, server = shared()) {
  const name = `test${++databases}`;
  await server.query(`CREATE DATABASE ${name}`);
  const run = (text: string) => server.query<Row>(text, name);
  await run(`CREATE USER ${name} PASSWORD 'first-secret' IN ROLE pg_read_all_data, pg_write_all_data; ${statements}`);
  const url = `jdbc:postgresql://127.0.0.1:${server.port}/${name}`;
  return {
    name,
    run,
    config: { 'connection.url': url, 'connection.user': name, 'connection.password': 'first-secret' },
    rows: (query: string) => textRows(server, name, query),
    /** Also ends the user's sessions. */
    async alterUser(change: string) {
      await run(`ALTER USER ${name} ${change}`);
      await run(`SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = '${name}'`);
    },
  };
}

type Place = Pick<Awaited<ReturnType<typeof newDatabase>>, 'alterUser' | 'run'>;

const login = ({ alterUser }: Place) => ({
  key: 'connection.password',
  change: () => alterUser("PASSWORD 'second-secret'").then(() => 'second-secret'),
});

const refusal = (change: string, undo: string) => ({
  begin: ({ alterUser }: Place) => alterUser(change).then(() => () => alterUser(undo)),
});

describeLosses(postgresql);

describeSinkQuestions<Place & SinkPlace>({
  sink: jdbcSink,
  async prepare() {
    const database = await newDatabase(
      'CREATE TABLE records (id int PRIMARY KEY, more text); CREATE TABLE other (LIKE records INCLUDING ALL)',
    );
    const config = { ...database.config, 'insert.mode': 'upsert', 'pk.mode': 'record_value', 'pk.fields': 'id' };
    return { ...database, config, written: () => database.run('TABLE records') };
  },
  questions: {
    proof: { before: { 'batch.size': 10 }, after: { 'batch.size': 3 }, sameKey: 'all' },
    refusal: refusal('SET default_transaction_read_only = on', 'RESET ALL'),
    history: true,
    neighbour: (first) => ({
      ...first,
      config: { ...first.config, 'table.name.format': 'other' },
      written: () => first.run('TABLE other'),
    }),
    values: {},
    login,
  },
});

describeSourceQuestions<Place & SourcePlace>({
  source: jdbcSource,
  async prepare() {
    const database = await newDatabase(NUMBERED);
    const add = (rows: readonly Row[]) =>
      database.run(`INSERT INTO t (id, more) SELECT id, more FROM json_populate_recordset(NULL::t, $json$${JSON.stringify(rows)}$json$)`);
    return { ...database, config: { ...database.config, ...PLAIN, mode: 'incrementing', 'poll.interval.ms': 50 }, topic: 't', add };
  },
  questions: {
    proof: { after: { 'batch.max.rows': 3, 'db.timezone': 'Asia/Tokyo' } },
    refusal: refusal('CONNECTION LIMIT 0', 'CONNECTION LIMIT -1'),
    history: { replace: ({ run }: Place) => run('TRUNCATE t RESTART IDENTITY'), fails: /reset its offsets/ },
    neighbour: (first) => ({ ...first, config: { ...first.config, 'topic.prefix': 'second-' }, topic: 'second-t' }),
    values: {},
    login,
  },
});

it('the source refuses a table whose row security may hide rows', async () => {
  const { source } = await startOn(postgresql, `${NUMBERED} ALTER TABLE t ENABLE ROW LEVEL SECURITY`);
  await expect(source({ mode: 'bulk' })).rejects.toThrow(/BYPASSRLS/);
});

it("the source reads on if it may not ask for the server's timeline", async () => {
  const { source, hasIds } = await startOn(
    postgresql,
    `${NUMBERED} INSERT INTO t (id) VALUES (1); REVOKE ALL ON FUNCTION pg_control_system FROM PUBLIC`,
  );
  await source({ ...PLAIN, mode: 'incrementing' });
  await hasIds([1]);
});

it('the sink blames a record for text that its type cannot read, and for a value too large for its index', async () => {
  const { sink, send, done, hasRows } = await startOn(postgresql, 'CREATE TABLE t (words tsvector, name text UNIQUE)');
  await send(
    't',
    [{ words: "'open" }, { name: 'x'.repeat(400_000) }, { name: 'good' }].map((row) => JSON.stringify(row)),
  );
  await sink(TOLERANT);
  await done({ deadLetters: 2 });
  await hasRows('SELECT name FROM t', ['good']);
});

it.each([
  ['goes on after a failover to a standby that has all rows', false],
  ['stops after a failover to a standby that lacks rows', true],
])('the source %s', async (_, lags) => {
  await using primary = await PostgresqlServer.start({}, 18);
  const own = { isMysql: false, newDatabase: (statements: string) => newDatabase(statements, primary) };
  const { source, run, hasIds, stop, setState, failure } = await startOn(own, NUMBERED);
  await using standby = await primary.startStandby();
  await standby.lag();
  await run('INSERT INTO t (id) VALUES (1)');
  await source({ ...PLAIN, mode: 'incrementing' });
  await hasIds([1]);
  await stop();
  if (!lags) await standby.catchUp();
  await standby.takeOver();
  await run('INSERT INTO t (id) VALUES (2), (3)');
  await setState('RUNNING');
  if (lags) expect(await failure()).toContain('after a failover');
  else await hasIds([1, 2, 3]);
});
