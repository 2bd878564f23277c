/** For each sink: its real server, and the plain loop that a program would write with the same client. */
import { createClient } from '@redis/client';
import { connect as dial } from 'amqplib';
import { MongoClient } from 'mongodb';
import { connectAsync } from 'mqtt';
import { startHdfs } from '../../test/connectors/hdfs/server.ts';
import { startMongod } from '../../test/connectors/mongodb/mongod.ts';
import { LOGIN as MQTT_LOGIN, startMosquitto } from '../../test/connectors/mqtt/server.ts';
import { startMysql } from '../../test/connectors/mysql/server.ts';
import { LOGIN as RABBITMQ_LOGIN, startRabbitmq } from '../../test/connectors/rabbitmq/server.ts';
import { startS3 } from '../../test/connectors/s3/server.ts';
import { ServerProcess } from '../../test/connectors/server-process.ts';
import { freePorts } from '../../test/processes.ts';
import type { Config } from './worker.ts';

export interface Entry {
  readonly key: string;
  /** JSON. */
  readonly value: string;
}

export interface SinkSystem {
  readonly config: Config;
  /** Returns the keys that keep a connector's files apart from those of earlier ones. */
  placeOf?(connector: string): Config;
  /** That of the sink. */
  readonly batchSize: number;
  /** Resolves when the server has confirmed the entries. */
  write(entries: readonly Entry[]): Promise<unknown>;
  clear(): Promise<unknown>;
}

export const PLAIN_JSON = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' };
const FILE_LINES = 50_000;
const AS_LINES = { 'format.class': 'ByteArrayFormat', 'value.converter': 'ByteArrayConverter', 'flush.size': String(FILE_LINES) };

/** Returns orders of about 90 bytes. */
export function entriesFrom(first: number, length: number): Entry[] {
  return Array.from({ length }, (_, at) => {
    const id = first + at;
    return {
      key: `order-${id}`,
      value: `{"id":${id},"customer":"customer-${id % 1_000}","total":${id % 500}.25,"status":"paid","items":[1,2,3]}`,
    };
  });
}

async function redis(opened: AsyncDisposableStack): Promise<SinkSystem> {
  const port = await freePorts(1);
  await opened.use(new ServerProcess()).start(['redis-server', '--bind', '127.0.0.1', '--save', '', '--port', String(port)], /Ready to/);
  const client = await createClient({ RESP: 2, socket: { host: '127.0.0.1', port } }).connect();
  opened.defer(() => client.destroy());
  return {
    config: { 'connector.class': 'redis-sink', 'redis.hosts': `127.0.0.1:${port}` },
    batchSize: 2_000,
    write: (entries) => client.mSet(entries.map(({ key, value }): [string, string] => [key, value])),
    clear: () => client.flushAll(),
  };
}

async function mongodb(opened: AsyncDisposableStack): Promise<SinkSystem> {
  const port = await freePorts(1);
  const uri = `mongodb://127.0.0.1:${port}`;
  await startMongod(opened.use(new ServerProcess()), port);
  const collection = opened.use(new MongoClient(uri)).db('bench').collection<{ _id: string }>('records');
  const upsert = ({ key, value }: Entry) => ({ replaceOne: { filter: { _id: key }, replacement: JSON.parse(value), upsert: true } });
  const target = { 'connection.uri': uri, database: 'bench', collection: 'records' };
  return {
    config: { 'connector.class': 'mongodb-sink', ...target, 'document.id.strategy': 'ProvidedInKeyStrategy' },
    batchSize: 2_000,
    write: (entries) => collection.bulkWrite(entries.map(upsert)),
    clear: () => collection.drop(),
  };
}

async function rabbitmq(opened: AsyncDisposableStack): Promise<SinkSystem> {
  const port = await startRabbitmq(opened);
  const connection = await dial({ hostname: '127.0.0.1', port, ...RABBITMQ_LOGIN }, { noDelay: true });
  opened.defer(() => connection.close());
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('records');
  const login = { 'rabbitmq.username': RABBITMQ_LOGIN.username, 'rabbitmq.password': RABBITMQ_LOGIN.password };
  const target = {
    'rabbitmq.host': '127.0.0.1',
    'rabbitmq.port': String(port),
    'rabbitmq.exchange': '',
    'rabbitmq.routing.key': 'records',
  };
  return {
    config: { 'connector.class': 'rabbitmq-sink', ...login, ...target },
    batchSize: 1_000,
    write(entries) {
      for (const { value } of entries) channel.sendToQueue('records', Buffer.from(value), { persistent: true });
      return channel.waitForConfirms();
    },
    clear: () => channel.purgeQueue('records'),
  };
}

async function mqtt(opened: AsyncDisposableStack): Promise<SinkSystem> {
  const port = await startMosquitto(opened);
  const client = await connectAsync(`mqtt://127.0.0.1:${port}`, { ...MQTT_LOGIN, protocolVersion: 5, reconnectPeriod: 0 });
  opened.defer(() => client.endAsync());
  const login = { 'mqtt.username': MQTT_LOGIN.username, 'mqtt.password': MQTT_LOGIN.password };
  return {
    config: { 'connector.class': 'mqtt-sink', 'mqtt.server.uri': `tcp://127.0.0.1:${port}`, ...login },
    // Mosquitto's Receive Maximum.
    batchSize: 20,
    write: (entries) => Promise.all(entries.map(({ value }) => client.publishAsync('records', value, { qos: 1, retain: true }))),
    clear: async () => {},
  };
}

async function mysql(opened: AsyncDisposableStack): Promise<SinkSystem> {
  const table = 'CREATE TABLE mysql (id BIGINT PRIMARY KEY, customer TEXT, total DOUBLE, status TEXT, items JSON)';
  const { session, configAt } = await (await startMysql(opened, 'MySQL')).newDatabase(table);
  const changes = ['customer', 'total', 'status', 'items'].map((column) => `${column} = VALUES(${column})`);
  const rowOf = ({ value }: Entry) => {
    const { id, customer, total, status, items } = JSON.parse(value);
    return [id, customer, total, status, JSON.stringify(items)];
  };
  const upsert = { 'insert.mode': 'upsert', 'pk.mode': 'record_value', 'pk.fields': 'id' };
  return {
    config: { 'connector.class': 'jdbc-sink', ...configAt(), ...upsert, ...PLAIN_JSON },
    batchSize: 3_000,
    write: (entries) => session.query(`INSERT INTO mysql VALUES ? ON DUPLICATE KEY UPDATE ${changes}`, [entries.map(rowOf)]),
    clear: () => session.query('TRUNCATE mysql'),
  };
}

async function s3(opened: AsyncDisposableStack): Promise<SinkSystem> {
  const { client, Bucket, config } = await startS3(opened);
  return {
    config: { 'connector.class': 's3-sink', ...config, ...AS_LINES },
    placeOf: (connector) => ({ 'topics.dir': connector }),
    batchSize: FILE_LINES,
    write: (entries) => client.putObject({ Bucket, Key: `loop/${entries[0]?.key}`, Body: linesOf(entries) }),
    clear: async () => {},
  };
}

async function hdfs(opened: AsyncDisposableStack): Promise<SinkSystem> {
  const { put, port } = await startHdfs(opened);
  let files = 0;
  return {
    config: { 'connector.class': 'hdfs-sink', 'hdfs.url': `webhdfs://127.0.0.1:${port()}`, ...AS_LINES },
    placeOf: (connector) => ({ 'topics.dir': `/data/${connector}` }),
    batchSize: FILE_LINES,
    write: (entries) => put(`/data/${files++}`, linesOf(entries)),
    clear: async () => {},
  };
}

function linesOf(entries: readonly Entry[]): string {
  return entries.map(({ value }) => `${value}\n`).join('');
}

export const SINK_SYSTEMS = { redis, mongodb, rabbitmq, mqtt, mysql, s3, hdfs };
