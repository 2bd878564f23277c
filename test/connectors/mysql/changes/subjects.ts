import type { SourceSubject } from '../../faults.ts';
import type { Row } from '../../rows.ts';
import type { Kind, Mysql } from '../server.ts';
import { loginAt, SOURCES, withBinlog } from './scene.ts';

/** So that a statement stays below the server's max_allowed_packet. */
const ROWS_AT_ONCE = 100;

/** Each place has a database, a user and a prefix of its name. */
async function prepare(server: Mysql, port: number) {
  const { name, session } = await server.newDatabase('CREATE TABLE t (id int PRIMARY KEY, more mediumtext)');
  const rights = 'SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT';
  await session.query(`CREATE USER ${name} IDENTIFIED BY 'first-secret'; GRANT ${rights} ON *.* TO ${name}`);
  return {
    name,
    topic: `${name}.${name}.t`,
    config: {
      ...loginAt(port),
      'database.user': name,
      'database.password': 'first-secret',
      'topic.prefix': name,
      'value.converter.schemas.enable': false,
      'database.include.list': name,
    },
    async add(rows: readonly Row[]) {
      for (let at = 0; at < rows.length; at += ROWS_AT_ONCE)
        await session.query('INSERT INTO t VALUES ?', [rows.slice(at, at + ROWS_AT_ONCE).map(({ id, more }) => [id, more ?? null])]);
    },
    /** Also ends the user's sessions. */
    async change(statement: string) {
      await session.query(statement);
      const [sessions] = await session.query('SELECT ID FROM information_schema.PROCESSLIST WHERE USER = ?', [name]);
      for (const { ID } of sessions as { ID: number }[])
        await session.query(`KILL ${ID}`).catch((error) => error.code === 'ER_NO_SUCH_THREAD' || Promise.reject(error));
    },
  };
}

type Place = Awaited<ReturnType<typeof prepare>>;

export function withChanges(kind: Kind): SourceSubject<Place> {
  const server = withBinlog(kind);
  return {
    source: SOURCES[kind],
    place: 'MySQL at',
    port: () => server().port,
    prepare: (port) => prepare(server(), port),
    rowOf: (value) => JSON.parse(value).after,
    wrongLogin: { config: () => ({ 'database.password': 'not-the-password' }), key: 'database.password' },
    questions: {
      proof: { after: { 'max.batch.size': 3, 'table.include.list': '.*\\.t' } },
      refusal: {
        async begin({ name, change }) {
          await change(`REVOKE REPLICATION SLAVE ON *.* FROM ${name}`);
          return () => change(`GRANT REPLICATION SLAVE ON *.* TO ${name}`);
        },
        fails: /REPLICATION SLAVE/,
      },
      history: {
        replace: () => server().admin.query(kind === 'MySQL' ? 'RESET BINARY LOGS AND GTIDS' : 'RESET MASTER'),
      },
      neighbour: () => prepare(server(), server().port),
      values: {},
      login: ({ name, change }) => ({
        key: 'database.password',
        change: () => change(`ALTER USER ${name} IDENTIFIED BY 'next-secret'`).then(() => 'next-secret'),
      }),
    },
  };
}
