/** A database of its own for each test, and a worker that captures it. */
import type { Problem } from 'flotilla/connect';
import { type GivenConfig, TestConnect, type TestConnectOptions } from 'flotilla/connect/testing';
import { expect, onTestFinished } from 'vitest';
import { postgresqlChanges } from '../../../connectors/postgresql/index.ts';
import { type LogFields, type Logger, silentLogger } from '../../../src/base/environment.ts';
import type { PostgresqlServer } from '../postgresql-server.ts';

export type Row = Record<string, unknown> & { readonly id: number };

export interface Change {
  readonly op: string;
  readonly before: Row | null;
  readonly after: Row | null;
  readonly source: Record<string, unknown>;
}

export const NAME = 'changes';
export const TIMEOUT = '2m';
const PLAIN = { 'key.converter.schemas.enable': false, 'value.converter.schemas.enable': false };
const lineOf = ({ key, message }: Problem) => `${key}: ${message}`;
let databases = 0;

/** `op:id` for each change, and `tombstone` for each of those. */
export const brief = (changes: readonly (Change | null)[]) =>
  changes.map((change) => (change === null ? 'tombstone' : `${change.op}:${(change.after ?? change.before)?.id ?? ''}`));

/** The rows that a consumer has after these changes, by id. */
export function replay(changes: readonly (Change | null)[]): Row[] {
  const rows = new Map<number, Row>();
  for (const change of changes) {
    if (change?.after) rows.set(change.after.id, change.after);
    else if (change?.before) rows.delete(change.before.id);
  }
  return [...rows.values()].sort((a, b) => a.id - b.id);
}

export async function setUp(server: PostgresqlServer, statements: string, options: Partial<TestConnectOptions> = {}) {
  const database = `test_${++databases}`;
  await server.query(`CREATE DATABASE ${database}`);
  const sql = <Result = Row>(text: string) => server.query<Result>(text, database);
  await sql(statements);
  const warnings: (LogFields & { event: string })[] = [];
  // `shows` is for the warnings of the status.
  const warn: Logger['warn'] = (event, fields) => void (event === 'connect.warning' || warnings.push({ ...fields, event }));
  const log: Logger = { ...silentLogger, warn, child: () => log };
  const connect = await TestConnect.start({ log, ...options, plugins: [postgresqlChanges, ...(options.plugins ?? [])] });
  onTestFinished(() => connect.close());
  const { cluster } = connect;
  const login = {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'topic.prefix': 'db',
    'slot.name': database,
    'database.hostname': server.host,
    'database.port': server.port,
    'database.dbname': database,
    'database.user': server.user,
    'database.password': server.password,
  };
  const until = (condition: () => unknown) => cluster.until(condition, TIMEOUT);
  const slot = async () =>
    (
      await sql<{ active: boolean; lsn: string }>(
        `SELECT active, confirmed_flush_lsn - '0/0' AS lsn FROM pg_replication_slots WHERE slot_name = '${database}'`,
      )
    )[0];
  const create = (config: GivenConfig = {}) => connect.create(NAME, { ...login, ...PLAIN, 'errors.retry.delay.max.ms': 500, ...config });
  const offset = async () => (await connect.offsets(NAME))[0]?.offset;
  const isStreaming = async () => {
    const { tasks } = await connect.status(NAME);
    if (tasks[0]?.state === 'FAILED') return true;
    const stored = await offset();
    return stored != null && stored['snapshot'] === undefined && (await slot())?.active === true;
  };
  const setState = (state: 'RUNNING' | 'STOPPED') => connect.ask((all, call) => all.setState(NAME, state, call));
  const records = async (topic: string, count?: number) => {
    await until(async () => void (await cluster.records(topic, { count: 1, within: TIMEOUT })));
    return cluster.records(topic, { count, within: TIMEOUT });
  };
  return {
    database,
    sql,
    warnings,
    connect,
    cluster,
    login,
    until,
    slot,
    create,
    offset,
    records,
    /** Creates the connector, and waits until it streams. */
    async start(config: GivenConfig = {}) {
      await create(config);
      await until(isStreaming);
      expect((await connect.status(NAME)).tasks[0]?.trace).toBeUndefined();
    },
    /** Waits until the connector has let go of its slot. */
    async stop() {
      await setState('STOPPED');
      await until(async () => (await connect.status(NAME)).tasks.length === 0 && !(await slot())?.active);
    },
    /** Waits until the offset has reached the present end of the WAL. */
    async catchUp() {
      const [end] = await sql<{ lsn: string }>(`SELECT pg_current_wal_flush_lsn() - '0/0' AS lsn`);
      await until(async () => Number((await offset())?.['lsn_commit']) >= Number(end?.lsn));
    },
    async validate(config: GivenConfig = {}) {
      const found = await connect.validate({ name: NAME, ...login, ...config });
      return { problems: found.problems.map(lineOf), warnings: found.warnings.map(lineOf) };
    },
    /** Waits until the task runs with exactly these warnings. */
    shows: (...messages: RegExp[]) =>
      until(async () => {
        const { state, warnings: shown = [] } = (await connect.status(NAME)).tasks[0] ?? {};
        expect([state, shown]).toEqual(['RUNNING', expect.arrayContaining(messages.map((each) => expect.stringMatching(each)))]);
        expect(shown, shown.join('\n')).toHaveLength(messages.length);
      }),
    resume: () => setState('RUNNING'),
    failure: () => connect.failure(NAME, TIMEOUT),
    waiting: async () => (await connect.status(NAME)).tasks[0]?.waiting,
    /** Without a count, returns the changes that are there. */
    changes: async (table: string, count?: number) =>
      (await records(`db.public.${table}`, count)).map(({ value }) => JSON.parse(value ?? 'null') as Change | null),
  };
}
