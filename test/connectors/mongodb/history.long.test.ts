/** The source against real servers that are restored, replaced or renamed, or whose oplog moves on. */
import { cpSync } from 'node:fs';
import { MongoClient } from 'mongodb';
import { expect, it, onTestFinished } from 'vitest';
import { mongodbSource } from '../../../connectors/mongodb/index.ts';
import { freePorts, until as untilReally } from '../../processes.ts';
import { startConnect } from '../kit.ts';
import { ServerProcess } from '../server-process.ts';
import { startMongod } from './mongod.ts';

const OTHER_HISTORY = /has another history.*reset its offsets/;
/** The oplog is cut only behind a checkpoint. */
const SMALL_OPLOG = ['--oplogSize', '1', '--syncdelay', '1', '--setParameter', 'minSnapshotHistoryWindowInSeconds=0'];

function newServer(): ServerProcess {
  const server = new ServerProcess();
  onTestFinished(() => server[Symbol.asyncDispose]());
  return server;
}

/** Starts a replica set, and a source that follows it. */
async function start() {
  const port = await freePorts(1);
  const uri = `mongodb://127.0.0.1:${port}/?directConnection=true`;
  const client = new MongoClient(uri);
  onTestFinished(() => client.close());
  const admin = client.db('admin');
  const run = async (server: ServerProcess, isNew: boolean) => {
    await startMongod(server, port, '--replSet', 'rs', ...SMALL_OPLOG);
    await using fresh = new MongoClient(uri);
    if (isNew) await fresh.db('admin').command({ replSetInitiate: { _id: 'rs', members: [{ _id: 0, host: `127.0.0.1:${port}` }] } });
    await untilReally(async () => (await fresh.db('admin').command({ hello: 1 }))['isWritablePrimary']);
  };
  const server = newServer();
  await run(server, true);
  const worker = await startConnect({ plugins: [mongodbSource] });
  const { connect, cluster, until } = worker;
  const config = {
    'connector.class': 'mongodb-source',
    'connection.uri': uri,
    database: 'shop',
    collection: 'rows',
    'startup.mode': 'latest',
    'errors.tolerance': 'all',
  };
  await connect.create('c', config);
  await until(async () => expect(await connect.offsets('c')).toHaveLength(1));
  const add = (_id: number) => client.db('shop').collection<{ _id: number }>('rows').insertOne({ _id });
  const ids = async () => (await cluster.records('shop.rows')).map(({ key }) => JSON.parse(key ?? '')._id);
  const has = (...expected: number[]) => until(async () => expect(await ids()).toEqual(expected));
  const noise = (bytes = 0) =>
    client
      .db('other')
      .collection('noise')
      .insertOne({ text: 'x'.repeat(bytes) });
  const now = async (): Promise<bigint> => (await admin.command({ hello: 1 }))['operationTime'].toBigInt();
  /** Waits until the offset is the token of a quiet stream, which names no event. */
  const idle = async () => {
    await noise();
    const time = await now();
    await until(async () => {
      await cluster.clock.advance('1s');
      const { _data } = JSON.parse(String((await connect.offsets('c'))[0]?.offset?.['_id']));
      return BigInt(`0x${_data.slice(2, 18)}`) >= time;
    });
  };
  const rollOplog = async () => {
    const time = await now();
    const oldest = async () => (await client.db('local').collection('oplog.rs').findOne())?.['ts'].toBigInt();
    await untilReally(async () => (await noise(20_000).then(oldest)) > time);
  };
  return { ...worker, server, run, admin, config, add, has, idle, rollOplog };
}

it('fails if the server is restored from a backup that lacks a stored change', async () => {
  const { connect, server, run, admin, add, has, idle, setState } = await start();
  const backup = newServer();
  await add(1);
  await admin.command({ fsync: 1, lock: true });
  cpSync(server.directory, backup.directory, { recursive: true });
  await admin.command({ fsyncUnlock: 1 });
  await add(2);
  await has(1, 2);
  await idle();
  await setState('STOPPED');
  await server.stop();
  await run(backup, false);
  await setState('RUNNING');
  expect(await connect.failure('c', '1m')).toMatch(OTHER_HISTORY);
});

it('fails if another replica set takes the address while it runs', async () => {
  const { connect, server, run, idle } = await start();
  await idle();
  await server.stop();
  await run(newServer(), true);
  expect(await connect.failure('c', '1m')).toMatch(OTHER_HISTORY);
});

it('goes on after a crash of the server', async () => {
  const { server, run, add, has } = await start();
  await add(1);
  await has(1);
  await server.stop();
  await run(server, false);
  await add(2);
  await has(1, 2);
});

it('goes on if the oplog has passed its last event, and fails if it has passed the offset', async () => {
  const { connect, add, has, idle, rollOplog, setState } = await start();
  await add(1);
  await has(1);
  await rollOplog();
  await idle();
  await setState('STOPPED');
  await add(2);
  await setState('RUNNING');
  await has(1, 2);
  await setState('STOPPED');
  await rollOplog();
  await setState('RUNNING');
  expect(await connect.failure('c')).toMatch(/left the oplog.*reset its offsets/);
});

it('goes on from the offset of an earlier version, which is only a token', async () => {
  const { connect, add, has, setState } = await start();
  await add(1);
  await has(1);
  await setState('STOPPED');
  const old = (await connect.offsets('c')).map(({ partition, offset }) => ({ partition, offset: { _id: String(offset?.['_id']) } }));
  await connect.ask((all, call) => all.alterOffsets('c', old, call));
  await add(2);
  await setState('RUNNING');
  await has(1, 2);
});

it('keeps its place when the URI names the same replica set by other hosts', async () => {
  const { connect, config, add, has, setState } = await start();
  await setState('STOPPED');
  await add(1);
  await connect.create('c', { ...config, 'connection.uri': config['connection.uri'].replace('127.0.0.1', 'localhost') });
  await setState('RUNNING');
  await has(1);
  expect(await connect.offsets('c')).toMatchObject([{ partition: { ns: expect.stringContaining('localhost') } }]);
});

it('starts again, and says so, when the URI names another replica set', async () => {
  const { connect, config, server, run, setState, until, task } = await start();
  await setState('STOPPED');
  await server.stop();
  await run(newServer(), true);
  await connect.create('c', { ...config, 'connection.uri': config['connection.uri'].replace('127.0.0.1', 'localhost') });
  await setState('RUNNING');
  await until(async () => expect((await task())?.warnings).toContainEqual(expect.stringContaining('has started again')));
});
