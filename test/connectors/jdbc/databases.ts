/** What the tests that PostgreSQL, MySQL and MariaDB share need from a server. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { expect } from 'vitest';
import { jdbcSink, jdbcSource } from '../../../connectors/jdbc/index.ts';
import { startConnect } from '../kit.ts';

export interface Database {
  readonly config: GivenConfig;
  run(statements: string): Promise<unknown>;
  /** Each row as the server's text, with `|` between its columns. */
  rows(query: string): Promise<string[]>;
}

export interface Server {
  readonly isMysql: boolean;
  /** The server's time zone is +05:30. */
  newDatabase(statements: string): Promise<Database>;
}

const withoutUnset = (config: Partial<GivenConfig>) =>
  Object.fromEntries(Object.entries(config).filter(([, value]) => value !== undefined)) as GivenConfig;

/** Starts a worker beside a new database. The connector `c` reads the table or the topic `t`. */
export async function startOn(server: Server, statements: string) {
  const database = await server.newDatabase(statements);
  const kit = await startConnect({ plugins: [jdbcSink, jdbcSource] });
  const { connect, until, values, task } = kit;
  const sourceConfig = {
    'connector.class': 'jdbc-source',
    'table.whitelist': 't',
    'poll.interval.ms': 50,
    'db.timezone': 'UTC',
    ...database.config,
  };
  return {
    ...kit,
    ...database,
    sink: (config: GivenConfig, name = 'c') =>
      connect.create(name, { 'connector.class': 'jdbc-sink', topics: 't', ...database.config, ...config }),
    source: (config: Partial<GivenConfig>) => connect.create('c', withoutUnset({ ...sourceConfig, ...config })),
    sourceWarnings: async (config: GivenConfig) =>
      (await connect.validate({ ...sourceConfig, ...config })).warnings.map(({ key, message }) => `${key}: ${message}`).join('\n'),
    hasRows: (query: string, expected: readonly string[]) => until(async () => expect(await database.rows(query)).toEqual(expected)),
    hasIds: (ids: readonly number[]) =>
      until(async () => expect((await values('t')).map((value) => JSON.parse(value ?? '').id)).toEqual(ids)),
    warns: (pattern: RegExp) => until(async () => expect((await task())?.warnings?.join() ?? '').toMatch(pattern)),
    failure: () => connect.failure('c', '30s'),
    /** Resolves once the task has ended, and the stored offsets are final. */
    async stop() {
      await kit.setState('STOPPED');
      await until(async () => (await task()) === undefined);
    },
  };
}
