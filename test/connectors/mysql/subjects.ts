import { jdbcSink, jdbcSource } from '../../../connectors/jdbc/index.ts';
import { type Row, type SinkSubject, type SourceSubject, WRONG_PASSWORD } from '../faults.ts';
import { withServer } from '../with-server.ts';
import { type Kind, type Mysql, startMysql } from './server.ts';

type SourcePlace = Awaited<ReturnType<typeof sourcePlace>>;

const PLAIN = { 'value.converter.schemas.enable': false };
const UPSERT = { 'insert.mode': 'upsert', 'pk.mode': 'record_value', 'pk.fields': 'id', 'auto.evolve': true, 'table.name.format': 't' };

/** Runs MySQL or MariaDB for the tests of a file or a suite. */
export function withMysql(kind: Kind) {
  const mysql = withServer((opened) => startMysql(opened, kind));
  const wrongLogin = { config: () => ({ 'connection.password': WRONG_PASSWORD }), key: 'connection.password' };
  const shared = { port: () => mysql().port, place: 'MySQL at', wrongLogin };
  const login = ({ name }: { readonly name: string }) => loginOf(mysql(), name);

  const sink: SinkSubject<Awaited<ReturnType<typeof sinkPlace>>> = {
    sink: jdbcSink,
    ...shared,
    badRecords: [{ value: '{"id":"x"}' }, { value: '{"id":1e30}' }],
    prepare: (port) => sinkPlace(mysql(), port),
    questions: {
      proof: { before: { 'batch.size': 10 }, after: { 'batch.size': 3 }, sameKey: 'all' },
      refusal: {
        async begin() {
          await mysql().admin.query('SET GLOBAL read_only = 1');
          return () => mysql().admin.query('SET GLOBAL read_only = 0');
        },
      },
      history: true,
      neighbour: () => sinkPlace(mysql(), mysql().port),
      values: {},
      login,
    },
  };

  const source: SourceSubject<SourcePlace> = {
    source: jdbcSource,
    ...shared,
    polls: true,
    backlog: { rows: 8_000, bytes: 8_000 },
    prepare: (port) => sourcePlace(mysql(), port),
    questions: {
      proof: { after: { 'batch.max.rows': 3, 'db.timezone': 'Asia/Tokyo' } },
      refusal: {
        async begin({ name }) {
          await alterUser(mysql(), name, 'WITH MAX_QUERIES_PER_HOUR 1');
          return () => alterUser(mysql(), name, 'WITH MAX_QUERIES_PER_HOUR 0');
        },
      },
      history: { replace: ({ session }: SourcePlace) => session.query('TRUNCATE t'), fails: /reset its offsets/ },
      neighbour: (first) => ({ ...first, config: { ...first.config, 'topic.prefix': 'second-' }, topic: 'second-t' }),
      values: {},
      login,
    },
  };

  return { sink, source };
}

async function sinkPlace(mysql: Mysql, port: number) {
  const { name, configAt, session } = await mysql.newDatabase('CREATE TABLE t (id INT PRIMARY KEY)');
  return {
    name,
    config: { ...configAt(port, '?socketTimeout=20000'), ...PLAIN, ...UPSERT },
    written: async () => (await session.query('SELECT * FROM t'))[0] as Row[],
  };
}

/** The source has a user of its own, with the database's name. */
async function sourcePlace(mysql: Mysql, port: number) {
  const { name, configAt, session } = await mysql.newDatabase('CREATE TABLE t (n INT AUTO_INCREMENT PRIMARY KEY, id INT, more TEXT)');
  const user = (await loginOf(mysql, name)).config;
  return {
    name,
    session,
    config: { ...configAt(port), ...user, ...PLAIN, mode: 'incrementing', 'table.whitelist': 't', 'poll.interval.ms': 100 },
    topic: 't',
    async add(rows: readonly Row[]) {
      await session.query('BEGIN');
      const values = rows.map(({ id, more }) => [id, more]);
      while (values.length > 0) await session.query('INSERT INTO t (id, more) VALUES ?', [values.splice(0, 100)]);
      await session.query('COMMIT');
    },
  };
}

async function loginOf(mysql: Mysql, user: string) {
  await mysql.admin.query(
    `CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY 'first-word'; GRANT SELECT, INSERT, UPDATE, PROCESS ON *.* TO ${user}`,
  );
  return {
    key: 'connection.password',
    config: { 'connection.user': user, 'connection.password': 'first-word' },
    change: () => alterUser(mysql, user, "IDENTIFIED BY 'second-word'").then(() => 'second-word'),
  };
}

/** Also ends the user's sessions. */
async function alterUser({ admin }: Mysql, user: string, change: string): Promise<void> {
  await admin.query(`ALTER USER ${user} ${change}`);
  const [sessions] = await admin.query('SELECT id AS id FROM information_schema.processlist WHERE user = ?', [user]);
  for (const { id } of sessions as Row[])
    await admin.query(`KILL ${id}`).catch((error) => (error.code === 'ER_NO_SUCH_THREAD' ? undefined : Promise.reject(error)));
}
