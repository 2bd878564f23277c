/** A sink that sets and deletes Redis keys. It is compatible with Jeremy Custenborder's RedisSinkConnector. */
import { ConnectorError, convertEach, DataError, defineSink, messageContent, type Problem, type SinkRecord } from 'flotilla/connect';
import { isTableRecord, refuseRekeyed } from '../common/table-records.ts';
import { type Command, Connection } from './connection.ts';
import { SETTINGS } from './settings.ts';
import { Writer } from './writer.ts';

interface Change {
  readonly key: string | Buffer;
  /** Null deletes the key. */
  readonly value: string | Buffer | null;
}

const BATCH_SIZE = 2_000;

export const redisSink = defineSink({
  name: 'redis-sink',
  classes: ['com.github.jcustenborder.kafka.connect.redis.RedisSinkConnector'],
  doc: "Sets each record's key to its value in Redis. A tombstone deletes the key.",
  config: SETTINGS,
  guarantee: 'exactly-once',
  keepsTables: true,
  storesJson: true,
  async validate(context) {
    const connection = await Connection.open(context);
    try {
      await connection.run([['PING']]);
      if (!connection.isCluster) for (const name of ['MSET', 'DEL']) await checkRight(connection, name);
      if (context.config['redis.wait.replicas'] === undefined) await connection.replication();
      return { warnings: warningsOf(await connection.info()) };
    } finally {
      connection.close();
    }
  },
  batchSize: () => BATCH_SIZE,
  open: (context) => new Writer(context).open(),
  async write(records, context, writer) {
    const isCluster = context.config['redis.client.mode'] === 'Cluster';
    await writer.write(commandsOf(convertEach(records, context, changeOf), isCluster));
  },
  close: (writer) => writer.close(),
});

/** Warns if Redis is set up as a cache, which drops keys. */
function warningsOf(info: string): Problem[] {
  const evicts = /^maxmemory_policy:allkeys/m.test(info) && /^maxmemory:[1-9]/m.test(info);
  const message = 'Redis evicts keys when it is full. To keep all, set its maxmemory-policy to noeviction.';
  return evicts ? [{ key: 'redis.hosts', message }] : [];
}

/** Checks the right to run a command, by queueing it in a transaction that is discarded. A refusal of the sample key is ignored. */
async function checkRight(connection: Connection, name: string): Promise<void> {
  try {
    await connection.run([['MULTI']]);
  } catch (error) {
    if (error instanceof ConnectorError) return;
    throw error;
  }
  await connection.run([[name, 'flotilla', 'flotilla']]).catch((error: Error) => {
    if (!/permissions to access/.test(error.message)) throw error;
  });
  await connection.run([['DISCARD']]).catch(() => {});
}

function changeOf(record: SinkRecord): Change {
  const { keySchema, key, valueSchema, value } = record;
  if (record.isRekeyed && (value === null || isTableRecord(record))) refuseRekeyed(record);
  if (key === null) throw new DataError('The record has no key. Give it one with the transforms ValueToKey and ExtractField.');
  return { key: argumentOf(messageContent(keySchema, key)), value: value === null ? null : argumentOf(messageContent(valueSchema, value)) };
}

/** Returns a string that is equal for equal keys, even if one is text and the other bytes. */
function identityOf(key: Change['key']): string {
  // ASCII text needs no conversion. It is recognized by having as many bytes as characters.
  return typeof key === 'string' && Buffer.byteLength(key) === key.length ? key : Buffer.from(key).toString('latin1');
}

function argumentOf(content: string | Uint8Array): string | Buffer {
  return typeof content === 'string' ? content : Buffer.from(content.buffer, content.byteOffset, content.length);
}

/**
 * Builds the commands that apply the last change of each key, so the order of the commands does not matter. A cluster gets one command per
 * key, because a command cannot mix keys of different hash slots.
 */
function commandsOf(all: readonly Change[], isCluster: boolean): Command[] {
  const last = new Map<string, Change>();
  for (const change of all) last.set(identityOf(change.key), change);
  const changes = last.size === all.length ? all : [...last.values()];
  if (isCluster) return changes.map(({ key, value }) => (value === null ? ['DEL', key] : ['SET', key, value]));
  const set: Command = ['MSET'];
  const deleted: Command = ['DEL'];
  for (const { key, value } of changes) {
    if (value === null) deleted.push(key);
    else set.push(key, value);
  }
  return [set, deleted].filter(({ length }) => length > 1);
}
