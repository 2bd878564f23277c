/** The sinks that hold tables, each with its real server and with only the keys that lead there. */
import { randomUUID } from 'node:crypto';
import { createClient } from '@redis/client';
import { MongoClient } from 'mongodb';
import { freePorts, until } from '../../processes.ts';
import { startOpenSearch } from '../elasticsearch/servers.ts';
import { openReaders } from '../iceberg/readers.ts';
import { startIceberg } from '../iceberg/server.ts';
import { startMongod } from '../mongodb/mongod.ts';
import { startMysql } from '../mysql/server.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { runRedis } from '../redis/server.ts';
import { ServerProcess } from '../server-process.ts';
import { parseJson, withNumbers } from './forms.ts';
import { EXACT } from './mongodb-source.ts';
import { isNamedAfter, type Row, readTable, rowOf } from './rows.ts';
import type { Config } from './source.ts';

/** An empty place for copies. */
export interface End {
  /** Returns the sink's keys for one topic. */
  configOf(topic: string): Config;
  read(topic: string): Promise<Row[]>;
}

/** Starts a server. The result makes a new place on it for each chain. */
type Start = (opened: AsyncDisposableStack) => Promise<() => Promise<End>>;

const JDBC = 'io.debezium.connector.jdbc.JdbcSinkConnector';

const newName = () => `copy${randomUUID().slice(0, 8)}`;

/** Starts a replica set of one member, without logins. */
export async function startMongodb(opened: AsyncDisposableStack): Promise<{ uri: string; client: MongoClient }> {
  const port = await freePorts(1);
  await startMongod(opened.use(new ServerProcess()), port, '--replSet', 'rs', '--oplogSize', '200');
  const uri = `mongodb://127.0.0.1:${port}/?directConnection=true`;
  const client = opened.use(new MongoClient(uri));
  const admin = client.db('admin');
  await admin.command({ replSetInitiate: { _id: 'rs', members: [{ _id: 0, host: `127.0.0.1:${port}` }] } });
  await until(async () => (await admin.command({ hello: 1 }))['isWritablePrimary']);
  return { uri, client };
}

const postgresql: Start = async (opened) => {
  const server = opened.use(await PostgresqlServer.start({ timezone: 'UTC' }, 18));
  return async () => {
    const name = newName();
    await server.query(`CREATE DATABASE ${name}`);
    const session = opened.adopt(await server.connect(name), (client) => client.end());
    await session.query("SET intervalstyle = 'iso_8601'");
    const rows = async (text: string) => (await session.query({ text, rowMode: 'array', types: { getTypeParser: () => String } })).rows;
    const url = `jdbc:postgresql://${server.host}:${server.port}/${name}`;
    return {
      configOf: () => ({
        'connector.class': JDBC,
        'connection.url': url,
        'connection.username': server.user,
        'connection.password': server.password,
      }),
      read: (topic) => readTable({ rows }, 'postgresql', topic),
    };
  };
};

const mysql: Start = async (opened) => {
  const server = await startMysql(opened, 'MySQL', ['--innodb-flush-log-at-trx-commit=0', '--max-allowed-packet=64M']);
  return async () => {
    const { session, configAt } = await server.newDatabase();
    const { 'connection.user': user, ...place } = configAt();
    const rows = async (sql: string) =>
      (await session.query({ sql, rowsAsArray: true, typeCast: (field) => field.string('utf8') }))[0] as string[][];
    return {
      configOf: () => ({ 'connector.class': JDBC, ...place, 'connection.username': user }),
      read: (topic) => readTable({ rows }, 'mysql', topic),
    };
  };
};

const mongodb: Start = async (opened) => {
  const { uri, client } = await startMongodb(opened);
  return async () => {
    const database = client.db(newName());
    return {
      configOf: () => ({ 'connector.class': 'mongodb-sink', 'connection.uri': uri, database: database.databaseName }),
      async read(topic) {
        const documents = await database.collection(topic).find({}, EXACT).toArray();
        // A table's key is the document `_id`, and a change event's row lacks those fields.
        return documents.map(({ _id, ...rest }) => rowOf(Object.entries({ ...(_id.constructor === Object ? _id : { _id }), ...rest })));
      },
    };
  };
};

const opensearch: Start = async (opened) => {
  const { url } = await startOpenSearch(opened);
  const call = async (method: string, path: string) => parseJson(await (await fetch(`${url}/${path}`, { method })).text());
  return async () => {
    await call('DELETE', '_all');
    return {
      configOf: () => ({ 'connector.class': 'opensearch-sink', 'connection.url': url }),
      async read(topic) {
        await call('POST', '_refresh');
        const hits: { _index: string; _source: object }[] = (await call('GET', '_search?size=10000')).hits.hits;
        return hits.filter(({ _index }) => isNamedAfter(_index, topic)).map(({ _source }) => rowOf(Object.entries(_source)));
      },
    };
  };
};

const iceberg: Start = async (opened) => {
  const server = await startIceberg(opened);
  const { duckdb } = openReaders(opened, server);
  return async () => {
    const namespace = newName();
    const tableOf = (topic: string) => `${namespace}.${topic.split('.').at(-1)?.toLowerCase()}`;
    // The default is a minute. The key only says how soon rows appear: a sink with a backlog commits sooner by itself.
    const common = { 'connector.class': 'iceberg-sink', ...server.config, 'iceberg.control.commit.interval-ms': '2000' };
    return {
      configOf: (topic) => ({ ...common, 'iceberg.tables': tableOf(topic) }),
      read: async (topic) => (await duckdb.scan(tableOf(topic))).map((row) => rowOf(Object.entries(row))),
    };
  };
};

const redis: Start = async (opened) => {
  const server = opened.use(new ServerProcess());
  const port = await freePorts(1);
  await runRedis(server, '--port', port);
  const client = opened.adopt(await createClient({ socket: { host: '127.0.0.1', port } }).connect(), (each) => each.destroy());
  return async () => {
    await client.flushAll();
    const databases = new Map<string, number>();
    const databaseOf = (topic: string) => databases.getOrInsert(topic, databases.size);
    return {
      configOf: (topic) => ({
        'connector.class': 'redis-sink',
        'redis.hosts': `127.0.0.1:${port}`,
        'redis.database': String(databaseOf(topic)),
      }),
      async read(topic) {
        await client.select(databaseOf(topic));
        const keys = await client.keys('*');
        const values = keys.length === 0 ? [] : (await client.mGet(keys)).map((text) => parseJson(String(text)));
        // Redis keeps a change event as it is.
        const rowIn = (event) => Object.entries(event.after).map(([name, value]) => [name, withNumbers(value)]);
        return values.map((value) => rowOf('after' in value ? rowIn(value) : Object.entries(value)));
      },
    };
  };
};

export const ENDS = { postgresql, mysql, mongodb, opensearch, iceberg, redis };
export type EndName = keyof typeof ENDS;
