/** A real PostgreSQL for a file of tests, and for each test a new database with a worker beside it. */
import { type GivenConfig, TestConnect, type TestConnectOptions } from 'flotilla/connect/testing';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { jdbcSink, jdbcSource } from '../../../connectors/jdbc/index.ts';
import { type LogFields, type Logger, silentLogger } from '../../../src/base/environment.ts';
import { PostgresqlServer } from '../postgresql-server.ts';

export const PLAIN = { 'value.converter.schemas.enable': false };
export const TOLERANT = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': 'dead' };
export const UPSERT = { 'insert.mode': 'upsert', 'pk.mode': 'record_key', 'pk.fields': 'id' };

export const upTo = (count: number, first = 0) => Array.from({ length: count }, (_, at) => first + at);

/** A value as JSON text or to be made into it, or a key and a value. */
type Given = string | Record<string, unknown> | readonly [key: unknown, value: string | Record<string, unknown> | null];

export type Scene = Awaited<ReturnType<typeof sceneOn>>;

/** Call it at the top of a file. It returns the function that starts a test's scene. */
export function withPostgresql(settings: Readonly<Record<string, string>> = {}) {
  let server: PostgresqlServer;
  let count = 0;
  beforeAll(async () => {
    server = await PostgresqlServer.start(settings);
  });
  afterAll(() => server?.close());
  return async (sql = '', options: Partial<TestConnectOptions> = {}) => {
    const database = `test${++count}`;
    await server.query(`CREATE DATABASE ${database}`);
    await server.query(sql, database);
    return sceneOn(server, database, options);
  };
}

async function sceneOn(server: PostgresqlServer, database: string, options: Partial<TestConnectOptions>) {
  const warnings: string[] = [];
  const warn = (event: string, fields?: LogFields) => void warnings.push(JSON.stringify([event, fields]));
  const log: Logger = { ...silentLogger, warn, child: () => log };
  const connect = await TestConnect.start({ log, ...options, plugins: [jdbcSink, jdbcSource] });
  onTestFinished(() => connect.close());
  const { cluster } = connect;
  const client = await cluster.client();
  const producer = client.producer();
  const url = `jdbc:postgresql://127.0.0.1:${server.port}/${database}`;
  const login = { 'connection.url': url, 'connection.user': server.user, 'connection.password': server.password };
  const sinkConfig = { 'connector.class': 'io.confluent.connect.jdbc.JdbcSinkConnector', ...login, topics: 't' };
  const sourceConfig = { 'connector.class': 'io.confluent.connect.jdbc.JdbcSourceConnector', ...login, 'poll.interval.ms': 50 };
  const task = async (name: string) => (await connect.status(name)).tasks[0];
  const text = (value: unknown) => (typeof value === 'string' || value === null ? value : JSON.stringify(value));
  /** Like `cluster.until`, but a failed task ends it at once, with its trace. */
  const until = async (check: () => unknown) => {
    let trace: string | undefined;
    await cluster.until(async () => {
      for (const name of ['in', 'out']) {
        const view = await connect.status(name).catch(() => undefined);
        trace ??= [view?.connector, ...(view?.tasks ?? [])].find((job) => job?.state === 'FAILED')?.trace;
      }
      return trace !== undefined || check();
    });
    if (trace !== undefined) throw new Error(trace);
  };
  const rows = (sql: string) => textRows(server, database, sql);
  const values = async (topic = 't') => (await cluster.records(topic)).map(({ value }) => JSON.parse(value ?? 'null'));
  return {
    server,
    database,
    url,
    connect,
    cluster,
    client,
    warnings,
    sinkConfig,
    sourceConfig,
    task,
    until,
    rows,
    values,
    sql: (sql: string) => server.query(sql, database),
    /** Opens a session, and runs the statements in it. */
    session: async (sql: string) => {
      const session = await server.connect(database);
      onTestFinished(() => session.end());
      await session.query(sql);
      return session;
    },
    sink: (config: GivenConfig = {}) => connect.create('out', { ...sinkConfig, ...config }),
    source: (config: GivenConfig) => connect.create('in', { ...sourceConfig, ...config }),
    setState: (name: string, state: 'RUNNING' | 'STOPPED') => connect.ask((all, call) => all.setState(name, state, call)),
    send: async (records: readonly Given[], topic = 't') => {
      await client.admin.createTopic({ name: topic, partitions: 1, ifNotExists: true });
      const recordOf = (each: Given) =>
        Array.isArray(each) ? { key: JSON.stringify(each[0]), value: text(each[1]) } : { value: text(each) };
      await producer.sendBatch(topic, records.map(recordOf));
    },
    expectRows: (sql: string, expected: readonly string[]) => until(async () => expect(await rows(sql)).toEqual(expected)),
    expectIds: (expected: readonly number[], topic = 't') =>
      until(async () => expect((await values(topic)).map(({ id }) => id)).toEqual(expected)),
    /** Returns the message of each dead letter, by its offset. */
    deadLetters: async (count: number) => {
      await until(async () => expect(await cluster.records('dead')).toHaveLength(count));
      const letters = await cluster.records('dead');
      return Object.fromEntries(
        letters.map(({ headers }) => [headers['__connect.errors.offset'], headers['__connect.errors.exception.message']]),
      );
    },
    /** Resolves once the source has begun and ended a poll of each table, and the worker has had time to store it. */
    polled: async () => {
      const lastEnd = `SELECT state_change FROM pg_stat_activity WHERE datname = '${database}' AND query = 'ROLLBACK' AND state = 'idle'`;
      const seen = new Set<string>();
      await until(async () => {
        for (const time of await rows(lastEnd)) seen.add(time);
        return seen.size > 5;
      });
    },
  };
}

/** Each row as PostgreSQL's text, with `|` between its columns. */
export async function textRows(server: PostgresqlServer, database: string, sql: string): Promise<string[]> {
  const session = await server.connect(database);
  const result = await session.query({ text: sql, rowMode: 'array', types: { getTypeParser: () => String } }).finally(() => session.end());
  return result.rows.map((row) => row.map((cell) => cell ?? 'NULL').join('|'));
}

export function columnsOf(table: string): string {
  return `SELECT attname || ' ' || format_type(atttypid, atttypmod) || CASE WHEN attnotnull THEN ' NOT NULL' ELSE '' END
    FROM pg_attribute WHERE attrelid = '${table}'::regclass AND attnum > 0 ORDER BY attnum`;
}

/** JsonConverter's envelope. A field is optional unless its schema says otherwise. */
export function envelope(fields: Readonly<Record<string, readonly [schema: object, value: unknown]>>) {
  const entries = Object.entries(fields);
  return {
    schema: { type: 'struct', fields: entries.map(([field, [schema]]) => ({ field, optional: true, ...schema })) },
    payload: Object.fromEntries(entries.map(([field, [, value]]) => [field, value])),
  };
}
