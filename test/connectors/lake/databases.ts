/** The databases whose table goes to the lake, and how their SQL differs. */
import { BINLOG, LOGIN, startMysql } from '../mysql/server.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { type ColumnType, MYSQL_TYPES, POSTGRESQL_TYPES, type Types } from './types.ts';

export interface Column {
  readonly name: string;
  readonly type: ColumnType;
  readonly isRequired: boolean;
  /** A literal. */
  readonly fallback?: string | undefined;
}

export interface Database {
  readonly types: Types;
  /** The last part of its connector's class, and the page that has the manual's configuration. */
  readonly example: readonly [page: string, connectorClass: string];
  /** The connector's keys that name the server. */
  readonly config: Readonly<Record<string, string>>;
  /** The topic of the table `orders`, after the prefix. */
  readonly topic: string;
  /** What follows CREATE TABLE. */
  readonly setUp: string;
  /** Runs statements. */
  run(sql: string): Promise<unknown>;
  /** Returns the server's text for each value. */
  rows(sql: string): Promise<(string | null)[][]>;
  /** Returns statements that convert a value which does not fit, if the database can do that. */
  lenient(statements: string): string;
  /** Returns the statement that inserts a row unless its key is taken. */
  insert(into: string): string;
  /** Returns the clauses of ALTER TABLE that give a column this type and nullability. */
  modify(column: Column): string;
  /** Returns the clause that places a new column, if the database has one. */
  after(column: string): string;
}

export function definitionOf({ name, type, isRequired, fallback }: Column): string {
  return `${name} ${type.sql} ${isRequired ? 'NOT NULL' : 'NULL'} ${fallback === undefined ? '' : `DEFAULT ${fallback}`}`;
}

export async function openMysql(opened: AsyncDisposableStack): Promise<Database> {
  const server = await startMysql(opened, 'MySQL', BINLOG.MySQL);
  await server.admin.query('CREATE DATABASE shop');
  const session = await server.connect('shop');
  await session.query("SET NAMES utf8mb4, sql_mode = 'STRICT_ALL_TABLES'");
  return {
    types: MYSQL_TYPES,
    example: ['iceberg.md', 'MySqlConnector'],
    config: {
      'database.hostname': '127.0.0.1',
      'database.port': String(server.port),
      'database.user': LOGIN.user,
      'database.password': LOGIN.password,
    },
    topic: 'shop.orders',
    setUp: '',
    run: (sql) => session.query(sql),
    rows: async (sql) => (await session.query({ sql, rowsAsArray: true, typeCast: (field) => field.string('utf8') }))[0] as string[][],
    lenient: (statements) => `SET sql_mode = ''; ${statements} SET sql_mode = 'STRICT_ALL_TABLES';`,
    insert: (into) => `INSERT INTO ${into} ON DUPLICATE KEY UPDATE version = version;`,
    modify: (column) => `MODIFY ${definitionOf(column)}`,
    after: (column) => `AFTER ${column}`,
  };
}

export async function openPostgresql(opened: AsyncDisposableStack, version?: 18): Promise<Database> {
  const server = opened.use(await PostgresqlServer.start({}, version));
  await server.query('CREATE DATABASE shop');
  const session = opened.adopt(await server.connect('shop'), (client) => client.end());
  await session.query("SET timezone = 'UTC'");
  return {
    types: POSTGRESQL_TYPES,
    example: ['postgresql-changes.md', 'PostgresConnector'],
    config: {
      'database.hostname': server.host,
      'database.port': String(server.port),
      'database.user': server.user,
      'database.password': server.password,
    },
    topic: 'public.orders',
    // Otherwise the server leaves out a long value that an update does not change.
    setUp: 'ALTER TABLE orders REPLICA IDENTITY FULL;',
    run: (sql) => session.query(sql),
    rows: async (text) => (await session.query({ text, rowMode: 'array', types: { getTypeParser: () => String } })).rows,
    lenient: String,
    insert: (into) => `INSERT INTO ${into} ON CONFLICT DO NOTHING;`,
    modify: ({ name, type, isRequired }) => `ALTER ${name} TYPE ${type.sql}, ALTER ${name} ${isRequired ? 'SET' : 'DROP'} NOT NULL`,
    after: () => '',
  };
}
