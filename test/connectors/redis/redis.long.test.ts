import { RESP_TYPES } from '@redis/client';
import { expect, it, onTestFinished } from 'vitest';
import { redisSink } from '../../../connectors/redis/index.ts';
import { freePorts, until } from '../../processes.ts';
import { testCertificates } from '../../security/certificates.ts';
import { describeSinkFaults } from '../faults.ts';
import { startConnect, TOLERANT } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { ServerProcess } from '../server-process.ts';
import { PASSWORD, runRedis } from './server.ts';
import { withRedis } from './subjects.ts';

const { sink, port, open, prepare } = withRedis();

describeSinkFaults(sink);

it("the manual's example keeps the last value of each key, and a tombstone deletes it", async () => {
  const { redis } = await prepare();
  const { connect, send, done } = await startConnect({ plugins: [redisSink], provided: { 'env:REDIS_PASSWORD': PASSWORD } });
  const values = [
    ['a', '1'],
    ['b', '2'],
    ['a', null],
    ['b', '3'],
    ['a', '4'],
    ['ü', '5'],
    ['c', '6'],
    ['c', null],
  ] as const;
  await send(
    'prices',
    values.map(([key, value]) => ({ key, value })),
  );
  await connect.create('c', { ...exampleOf('redis.md', 'RedisSinkConnector'), 'redis.hosts': `localhost:${port()}` });
  await done({ records: values.length });
  await redis.select(0);
  expect(await redis.mGet(['a', 'b', 'c', 'ü'])).toEqual(['4', '3', null, '5']);
});

it('bytes stay as they are, and other values become JSON with all their digits', async () => {
  const { redis, config } = await prepare();
  const { connect, cluster, send, done } = await startConnect({ plugins: [redisSink] });
  const exact = '{"n":9223372036854775807,"price":12345678901234567890.12,"text":"a\\r\\nFLUSHALL"}';
  await send('records', [{ key: 'json', value: exact }]);
  await connect.create('c', config);
  await done({ records: 1 });
  const bytes = Buffer.of(0, 255, 13, 10);
  await (await cluster.client()).producer().send('records', { key: bytes, value: bytes });
  await connect.create('c', { ...config, 'key.converter': 'ByteArrayConverter', 'value.converter': 'ByteArrayConverter' });
  await until(async () => (await redis.exists(bytes)) === 1);
  expect([await redis.get('json'), await redis.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer }).get(bytes)]).toEqual([exact, bytes]);
});

it('validation names a missing right, a missing database, a wrong mode and a forbidden host, and changes nothing', async () => {
  const { redis, config } = await prepare();
  await redis.aclSetUser('setter', ['on', '>pw', '~own:*', '+@connection', '+@transaction', '+mset']);
  await redis.aclSetUser('writer', ['on', '>pw', '~own:*', '+@connection', '+@transaction', '+@write']);
  const { problems } = await startConnect({ plugins: [redisSink], allowedHosts: [`127.0.0.1:${port()}`] });
  expect(await problems({ ...config, 'redis.username': 'setter', 'redis.password': 'pw' })).toMatch(/^redis.username: .*'del'/);
  const writer = { ...config, 'redis.username': 'writer', 'redis.password': 'pw' };
  expect(await problems(writer)).toMatch(/^redis.wait.replicas: .*Let the user run INFO/);
  expect(await problems({ ...writer, 'redis.wait.replicas': 0 })).toBe('');
  expect(await problems({ ...config, 'redis.database': 99 })).toMatch(/^redis.database: .*out of range/);
  expect(await problems({ ...config, 'redis.client.mode': 'Cluster' })).toMatch(/^redis.client.mode: .*cluster support disabled/);
  expect(await problems({ ...config, 'redis.hosts': `127.0.0.1:${port() + 1}` })).toContain('flotilla.connect.allowed.hosts');
  expect([await problems(config), await redis.dbSize()]).toEqual(['', 0]);
});

it("TLS checks the server's certificate, and presents the client's", async () => {
  const { ca, foreignCa, client } = await testCertificates();
  const { problems } = await startConnect({ plugins: [redisSink] });
  const own = { 'redis.ssl.keystore.certificate.chain': client.cert, 'redis.ssl.keystore.key': client.key };
  const config = { ...(await prepare()).config, ...own, 'redis.hosts': `localhost:${port() + 1}`, 'redis.ssl.enabled': true };
  expect(await problems({ ...config, 'redis.ssl.truststore.certificates': ca })).toBe('');
  expect(await problems({ ...config, 'redis.ssl.truststore.certificates': foreignCa })).toContain('TLS with Redis at localhost');
});

it('a server that is full is waited for', async () => {
  const { redis, config } = await prepare();
  const { connect, send, done, task, until } = await startConnect({ plugins: [redisSink] });
  await send('records', [{ key: 'a', value: '1' }]);
  await redis.configSet('maxmemory', '1');
  await connect.create('c', config);
  await until(async () => expect((await task())?.waiting).toContain('OOM')).finally(() => redis.configSet('maxmemory', '0'));
  await done({ records: 1 });
  expect(await redis.get('a')).toBe('1');
});

it("a cluster gets each key at its slot's node, also after the slots have moved, and a forbidden node is refused", async () => {
  const first = await freePorts(4);
  await using stack = new AsyncDisposableStack();
  const ports = [first, first + 1];
  for (const each of ports)
    await runRedis(stack.use(new ServerProcess()), '--port', each, '--cluster-enabled', 'yes', '--cluster-port', each + 2);
  const one = await open(first, {});
  const other = await open(first + 1, {});
  for (const node of [one, other]) node.on('error', () => {});
  await one.sendCommand(['CLUSTER', 'ADDSLOTSRANGE', '0', '8191']);
  await other.sendCommand(['CLUSTER', 'ADDSLOTSRANGE', '8192', '16383']);
  await one.sendCommand(['CLUSTER', 'MEET', '127.0.0.1', String(first + 1), String(first + 3)]);
  for (const node of [one, other]) await until(async () => (await node.clusterInfo()).includes('cluster_state:ok'));
  const config = {
    'connector.class': 'redis-sink',
    topics: 'records',
    'redis.hosts': `127.0.0.1:${first}`,
    'redis.client.mode': 'Cluster',
  };
  const { connect, send, done } = await startConnect({ plugins: [redisSink] });
  await send(
    'records',
    Array.from({ length: 100 }, (_, at) => ({ key: `k${at}`, value: '1' })),
  );
  await connect.create('c', config);
  await done({ records: 100 });
  const slots = await Promise.all(Array.from({ length: 100 }, (_, at) => one.clusterKeySlot(`k${at}`)));
  const low = slots.filter((slot) => slot < 8_192).length;
  expect([await one.dbSize(), await other.dbSize()]).toEqual([low, 100 - low]);
  const slot = String(await one.clusterKeySlot('b'));
  const target = await other.clusterMyId();
  for (const node of [other, one]) await node.sendCommand(['CLUSTER', 'SETSLOT', slot, 'NODE', target]);
  await send('records', [{ key: 'b', value: '2' }]);
  await done({ records: 101 });
  expect(await other.get('b')).toBe('2');
  await connect.create('c', { ...config, 'redis.wait.replicas': 1, 'redis.operation.timeout.ms': 1_000 });
  await until(async () => {
    await send('records', [{ key: 'b', value: '3' }]);
    return (await connect.status('c')).tasks[0]?.waiting?.includes('on 0 replicas') === true;
  });
  const guarded = await startConnect({ plugins: [redisSink], allowedHosts: [`127.0.0.1:${first}`] });
  expect(await guarded.problems(config)).toContain(`may not connect to 127.0.0.1 at port ${first + 1}`);
});

/** Starts a primary and its replica. The sink is to try the replica first. */
async function startPair(readOnly = 'yes') {
  const first = await freePorts(2);
  const run = async (at: number) => {
    const server = new ServerProcess();
    onTestFinished(() => server[Symbol.asyncDispose]());
    await runRedis(server, '--port', at, '--replica-read-only', readOnly, '--repl-diskless-sync-delay', 0);
    const client = await open(at, { database: 1 });
    const follow = async () => {
      await client.replicaOf('127.0.0.1', at === first ? first + 1 : first);
      await until(async () => (await client.info()).includes('master_link_status:up'));
    };
    return { client, follow, promote: () => client.sendCommand(['REPLICAOF', 'NO', 'ONE']) };
  };
  const replica = await run(first);
  const primary = await run(first + 1);
  await replica.follow();
  const hosts = `127.0.0.1:${first},127.0.0.1:${first + 1}`;
  const config = { 'connector.class': 'redis-sink', topics: 'records', 'redis.hosts': hosts, ...TOLERANT };
  return { primary, replica, config, ...(await startConnect({ plugins: [redisSink] })) };
}

it.each(['yes', 'no'])('the sink finds the primary among its hosts, also after a failover, with replica-read-only %s', async (readOnly) => {
  const { primary, replica, config, connect, send, done } = await startPair(readOnly);
  await send('records', [{ key: 'a', value: '1' }]);
  await connect.create('c', config);
  await done({ records: 1 });
  expect(await primary.client.get('a')).toBe('1');
  await replica.promote();
  await primary.follow();
  await send('records', [{ key: 'b', value: '2' }]);
  await done({ records: 2 });
  expect(await replica.client.get('b')).toBe('2');
});

it.each([{}, { 'redis.wait.replicas': 1 }])('with %j, a failover to a replica that lags loses nothing', async (keys) => {
  const { primary, replica, config, connect, send, done, until, task } = await startPair();
  await send('records', [{ key: 'a', value: '1' }]);
  await connect.create('c', { ...config, ...keys, 'redis.operation.timeout.ms': 2_000 });
  await done({ records: 1 });
  await replica.promote();
  await send('records', [{ key: 'b', value: '2' }]);
  await until(async () => expect((await task())?.waiting).toContain('on 0 replicas'));
  await primary.follow();
  await done({ records: 2 });
  expect(await replica.client.mGet(['a', 'b'])).toEqual(['1', '2']);
});

it('validation warns of eviction', async () => {
  const { primary, config, connect } = await startPair();
  expect((await connect.validate(config)).warnings).toEqual([]);
  await primary.client.configSet({ maxmemory: '1gb', 'maxmemory-policy': 'allkeys-lru' });
  expect((await connect.validate(config)).warnings.map(({ key }) => key)).toEqual(['redis.hosts']);
});

it('a view whose key a transform has cut is refused', async () => {
  const { redis, config } = await prepare();
  const { connect, send } = await startConnect({ plugins: [redisSink], defaults: {} });
  await send('records', [{ key: '{"id":1,"name":"a"}', value: '{"id":1,"name":"a"}', headers: { 'flotilla.view': '1_a' } }]);
  const transform = { transforms: 'k', 'transforms.k.type': 'ExtractField$Key', 'transforms.k.field': 'id' };
  await connect.create('c', { ...config, ...transform, 'key.converter': 'JsonConverter' });
  expect([await connect.failure('c'), await redis.dbSize()]).toEqual([expect.stringContaining('dropped a part of the key'), 0]);
});
