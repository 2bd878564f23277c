/** A broker that cannot join a cluster refuses, and its advice works. The other brokers run the real releases. */
import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { IDS, PORTS, ReleaseCluster } from './cluster.ts';
import { install } from './install.ts';
import { CURRENT_SOURCES, importFrom, releaseAt } from './releases.ts';
import { expectTopics } from './stored/checks.ts';
import type { Contents } from './stored/contents.ts';
import { Writer } from './stored/writer.ts';

/** Lets a release form a cluster with one topic. A stored one would not do, because the first release cannot change all its addresses. */
async function formCluster(resources: AsyncDisposableStack, level: number) {
  const sources = await install(releaseAt(level));
  const directory = resources.use(new TemporaryDirectory()).path;
  mkdirSync(join(directory, 'store'));
  const cluster = resources.use(new ReleaseCluster({ directory, level, host: '127.0.0.1', firstPort: await freePorts(PORTS) }));
  await cluster.startBrokers(sources);
  const sdk = await importFrom(sources, 'src/client/index.ts');
  const client = resources.use(await sdk.connect({ bootstrap: cluster.bootstrap }));
  const writer = new Writer(cluster, client);
  await writer.createTopic('orders', 1);
  await writer.send('orders', [{ key: 'a', value: 'placed' }]);
  return { sources, cluster, admin: client.admin, contents: writer.contents };
}

function checksumsOf({ directory }: ReleaseCluster, id: number): Record<string, string> {
  const files = readdirSync(join(directory, `broker-${id}`), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  // A broker must lock the directory before it may read it.
  const paths = files.filter(({ name }) => name !== 'lock.kernel').map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [path, hash('sha256', readFileSync(path))]));
}

async function expectUpgrade(cluster: ReleaseCluster, contents: Contents): Promise<void> {
  await cluster.endBrokers('SIGKILL');
  await cluster.startBrokers(CURRENT_SOURCES);
  await using client = await connect({ bootstrap: cluster.bootstrap });
  await expectTopics({ cluster, client, contents });
}

test.for([3, 16])('beside level %i a new broker refuses before it writes, and an upgrade has no way back', async (level) => {
  await using resources = new AsyncDisposableStack();
  const { sources, cluster, contents } = await formCluster(resources, level);
  await cluster.endBrokers('SIGTERM', [3]);
  const before = checksumsOf(cluster, 3);

  const refused = await cluster.launch(3, CURRENT_SOURCES).ended;
  expect(refused.code).not.toBe(0);
  expect(refused.err).toContain(`the cluster is at feature level ${level}.`);
  expect(refused.err).toContain('Stop all brokers and workers');
  expect(checksumsOf(cluster, 3)).toEqual(before);
  await cluster.startBrokers(sources, [3]);
  await expectUpgrade(cluster, contents);

  await cluster.endBrokers('SIGTERM', [3]);
  const mistaken = await cluster.launch(3, sources).ended;
  expect(mistaken.code).not.toBe(0);
  expect(mistaken.err).toMatch(/newer release|feature level|upgrade (?:the|this) broker/i);
  await cluster.startBrokers(CURRENT_SOURCES, [3]);
});

test("a user's topic with the name of the transactions' log stops the migration, until the old release has deleted it", async () => {
  const name = '__transaction_state';
  await using resources = new AsyncDisposableStack();
  const { sources, cluster, admin, contents } = await formCluster(resources, 3);
  await admin.createTopic({ name, partitions: 1, replicas: 3 });
  await cluster.endBrokers('SIGKILL');

  const { err } = await Promise.race(IDS.map((id) => cluster.launch(id, CURRENT_SOURCES).ended));
  expect(err).toContain(`The cluster has a topic named ${name}`);
  await cluster.endBrokers('SIGTERM');
  await cluster.startBrokers(sources);
  await admin.deleteTopic(name);
  await expectUpgrade(cluster, contents);
});
