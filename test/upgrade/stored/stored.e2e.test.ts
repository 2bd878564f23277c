/** This release opens the cluster that each release has stored. ../README.md says how those were made. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { BALANCER_MODE } from '../../../src/contracts/balancer-status.ts';
import { FEATURE_LEVEL, MIN_FEATURE_LEVEL } from '../../../src/metadata/feature-levels.ts';
import { variants } from '../../variants.ts';
import { IDS, type ReleaseCluster } from '../cluster.ts';
import { CURRENT_SOURCES, PREVIOUS_RELEASE, RELEASES, releaseAt } from '../releases.ts';
import * as checks from './checks.ts';
import type { Contents } from './contents.ts';
import { expectFlows } from './flows-checks.ts';
import { unpackCluster } from './open.ts';

async function expectContents(cluster: ReleaseCluster, contents: Contents): Promise<void> {
  await using client = await connect({ bootstrap: cluster.bootstrap });
  const opened = { cluster, client, contents };
  expect((await client.admin.describeFeatures()).finalized).toBe(MIN_FEATURE_LEVEL);
  await checks.expectTopics(opened);
  await checks.expectGroups(opened);
  if (contents.access) await checks.expectAccess(opened);
  if (contents.openTransaction) await checks.expectTransactions(opened);
  if (contents.schemas) await checks.expectSchemas(opened);
  if (contents.jobs) await checks.expectJobs(opened);
  if (contents.schedules) await checks.expectSchedules(opened);
  if (contents.connectors) await expectFlows(opened);
  await client.admin.raiseFeatureLevel(FEATURE_LEVEL);
  await checks.expectReplicas(opened);
  if (contents.backup) await checks.expectBackup(opened);
  for (const broker of cluster.brokers.values()) expect(broker.isRunning, broker.log).toBe(true);
}

test('the previous release is the one whose feature level is the lowest supported', () => {
  expect(PREVIOUS_RELEASE.level, 'See "After a release" in test/upgrade/README.md.').toBe(MIN_FEATURE_LEVEL);
});

/** The test of kills makes the same checks on this cluster. */
const KILLED = releaseAt(8);
const OPENED = [...RELEASES.filter((release) => release !== KILLED), ...variants(KILLED)];

test.for(OPENED)('a cluster of feature level $level has all that was put in, and goes on', async (release) => {
  await using stored = await unpackCluster(release);
  await stored.cluster.startBrokers(CURRENT_SOURCES);
  await expectContents(stored.cluster, stored.contents);
});

test('kills of all brokers during the migration lose nothing, and two brokers finish it without the third', async () => {
  await using stored = await unpackCluster(KILLED);
  const { cluster, contents } = stored;
  const killWhen = async (isReached: () => boolean) => {
    for (const id of IDS) cluster.launch(id, CURRENT_SOURCES);
    await expect.poll(isReached, { interval: 1, timeout: 120_000 }).toBe(true);
    await cluster.endBrokers('SIGKILL');
  };
  // The migration's entry sets this key. A write-ahead log has the entry before it is committed.
  const hasEntry = (id: number) => walFilesOf(cluster, id).some((path) => readFileSync(path).includes(BALANCER_MODE));
  expect(IDS.some(hasEntry)).toBe(false);
  await killWhen(() => IDS.some(hasEntry));
  // A broker registers once the migration is committed, and opens its partitions at the same time.
  await killWhen(() => [...cluster.brokers.values()].some(({ log }) => log.includes('"broker.registered"')));

  await cluster.startBrokers(CURRENT_SOURCES, [2, 3]);
  await cluster.startBrokers(CURRENT_SOURCES, [1]);
  await expectContents(cluster, contents);
});

function walFilesOf({ directory }: ReleaseCluster, id: number): string[] {
  return globSync(join(directory, `broker-${id}/wal/*.wal`));
}
