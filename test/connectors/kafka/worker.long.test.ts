import { expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { DevCluster } from '../../dev-cluster.ts';
import { freePorts, until } from '../../processes.ts';
import { create, Running, statusOf } from '../../worker/processes.ts';

it('a real worker mirrors its own cluster under an alias, and refuses to copy a topic into itself', async () => {
  await using opened = new AsyncDisposableStack();
  const { bootstrap } = opened.use(await DevCluster.start({ brokers: 1, quiet: true }));
  const client = opened.use(await connect({ bootstrap }));
  await client.admin.createTopic({ name: 'orders', partitions: 1 });
  await client.producer().send('orders', { value: 'once' });
  const listener = `--set=listeners=http://127.0.0.1:${await freePorts(1)}`;
  const url = await opened.use(new Running(['worker', '--bootstrap', bootstrap, listener])).ready();
  const config = { 'connector.class': 'kafka-source', 'source.cluster.bootstrap.servers': bootstrap, topics: 'orders' };
  await create(url, 'itself', { ...config, 'replication.policy.class': 'IdentityReplicationPolicy' });
  await create(url, 'alias', config);
  const end = async () => (await client.admin.describeTopic('orders')).partitions[0]?.highWatermark;
  const task = async () => (await statusOf(url, 'itself')).tasks?.[0];
  await until(async () => (await task())?.state === 'FAILED' || (await end()) !== 1);
  expect((await task())?.trace).toContain("is the worker's own cluster");
  const copy = await client
    .consumer({ topics: ['source.orders'], from: 'beginning' })
    [Symbol.asyncIterator]()
    .next();
  expect([Buffer.from(copy.value.value).toString(), await end()]).toEqual(['once', 1]);
});
