/** Checks that the features up to the cluster's level work and keep their state, and that the later ones are refused. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ErrorCodes } from '../../src/base/errors.ts';
import type { Assignor, Client } from '../../src/client/index.ts';
import { incrementalAlterConfigs } from '../../src/kafka/api/incremental-alter-configs.ts';
import { streamsGroupHeartbeat } from '../../src/kafka/api/streams-group-heartbeat.ts';
import { ResourceType } from '../../src/kafka/settings.ts';
import {
  MIGRATION_LEVEL,
  QUEUES_LEVEL,
  SHARED_FILES_LEVEL,
  TEAMS_LEVEL,
  TIERS_LEVEL,
  WORKERS_LEVEL,
} from '../../src/metadata/feature-levels.ts';
import { coordinatorAt } from '../interop/coordinator-socket.ts';
import { beatOf, joinOf, wireSubtopology } from '../kafka/streams-requests.ts';
import { IDS, type MixedCluster } from './cluster.ts';

const TOPIC = 'left-behind';
const RULE = { principal: 'alice', operation: 'alter', resourceType: 'connector', resourceName: 'orders' } as const;
const TOO_EARLY = { code: 'UNSUPPORTED_VERSION', message: /feature level 10.*flotilla feature upgrade/ };

const withData: Assignor = ([first], partitions) => new Map([[first?.memberId ?? '', { partitions, data: Uint8Array.of(7) }]]);

/** Creates the topic for the checks, and stores a group's offset. Call it while all brokers run the older release. */
export async function leaveBehind(client: Client): Promise<void> {
  await client.admin.createTopic({ name: TOPIC, partitions: 1, replicas: 3 });
  await client.admin.groups.resetOffsets('with-data', [{ topic: TOPIC, partition: 0, offset: 0 }]);
  await client.producer().send(TOPIC, { value: 'job' });
}

/** For brokers of any release. `phase` is a new name for each call. */
export async function checkFeatures(client: Client, level: number, phase: string): Promise<void> {
  await (level >= WORKERS_LEVEL ? checkGroupsWork(client) : checkGroupsRefuse(client, `refused-${phase}`));
  await (level >= QUEUES_LEVEL ? checkQueueWorks(client) : checkQueueRefuses(client));
  if (level >= QUEUES_LEVEL) await checkQueueLosses(client, level, `rejecting-${phase}`);
  assert.equal((await client.admin.acls.checkOwner({ principal: 'alice' })).state, 'present');
}

/** The further checks for a cluster whose brokers all run the new release. */
export async function checkNewerBrokers(client: Client, cluster: MixedCluster, level: number): Promise<void> {
  await cluster.whole();
  assert.deepEqual(withOwnerLists(cluster), level >= SHARED_FILES_LEVEL ? IDS : []);
  if (level >= WORKERS_LEVEL) await client.admin.acls.create(RULE);
  else await assert.rejects(client.admin.acls.create(RULE), TOO_EARLY);
  assert.equal((await client.admin.acls.check(RULE)).allowed, true);
  await checkTeams(client, level);
  await checkTiers(client, level);
  await checkStreamsGroup(cluster, level);
  await checkMetricsSubscription(cluster, level);
  // A cluster is no source for itself, but that is checked after the level.
  const link = client.admin.links.create('self', { 'bootstrap.servers': cluster.bootstrap });
  await assert.rejects(link, level >= MIGRATION_LEVEL ? { message: /this cluster/i } : { code: 'UNSUPPORTED_VERSION' });
  const racks = client.admin.alterTopicConfigs(TOPIC, { set: { 'flotilla.leader.racks': '' } });
  await (level >= MIGRATION_LEVEL ? racks : assert.rejects(racks, { code: 'INVALID_CONFIG', message: /feature level 16/ }));
}

async function checkMetricsSubscription({ bootstrap }: MixedCluster, level: number): Promise<void> {
  using socket = await coordinatorAt(bootstrap, 'tally');
  const configs = [{ name: 'metrics', value: '*', configOperation: 0 }];
  const resources = [{ resourceType: ResourceType.clientMetrics, resourceName: 'all', configs }];
  const { responses } = await socket.ask(incrementalAlterConfigs, 1, { resources, validateOnly: false });
  assert.equal(responses[0]?.errorCode, level >= MIGRATION_LEVEL ? 0 : ErrorCodes.UNSUPPORTED_VERSION.code);
}

async function checkStreamsGroup({ bootstrap }: MixedCluster, level: number): Promise<void> {
  const topology = { epoch: 0, subtopologies: [wireSubtopology('0', { sourceTopics: [TOPIC] })] };
  for (const beat of [joinOf('tally', 'one', topology), beatOf('tally', 'one', -1)]) {
    using coordinator = await coordinatorAt(bootstrap, 'tally');
    const { errorCode } = await coordinator.ask(streamsGroupHeartbeat, 0, beat);
    assert.equal(errorCode, level >= MIGRATION_LEVEL ? 0 : ErrorCodes.UNSUPPORTED_VERSION.code);
  }
}

/** Uploads the records that the older release wrote. */
async function checkTiers({ admin }: Client, level: number): Promise<void> {
  const tiering = admin.alterTopicConfigs(TOPIC, { set: { 'remote.storage.enable': 'true' } });
  if (level < TIERS_LEVEL) {
    const tooEarly = { code: 'INVALID_CONFIG', message: /feature level 15.*flotilla feature upgrade/ };
    await assert.rejects(tiering, tooEarly);
    return assert.rejects(admin.alterBrokerConfigs(undefined, { set: { 'flotilla.backup.interval.ms': '1m' } }), tooEarly);
  }
  await tiering;
  await admin.alterBrokerConfigs(undefined, { set: { 'flotilla.remote.segment.ms': '1' } });
  const signal = AbortSignal.timeout(60_000);
  while (!(await admin.describeTopic(TOPIC, { signal })).partitions[0]?.tiers?.remoteBytes) await sleep(100);
}

async function checkTeams({ admin: { acls, users } }: Client, level: number): Promise<void> {
  const changes = [
    () => acls.create({ ...RULE, principal: 'Group:ops' }),
    () => acls.create({ ...RULE, operation: 'read', resourceType: 'secret' }),
    () => users.alterGroup('ops', { add: ['alice'] }),
    () => users.revoke('bob'),
  ];
  const works = level >= TEAMS_LEVEL;
  for (const change of changes) await (works ? change() : assert.rejects(change, { ...TOO_EARLY, message: /feature level 13/ }));
  assert.deepEqual(await users.listGroups(), works ? [{ name: 'ops', members: ['alice'], claimedBy: [] }] : []);
}

async function checkGroupsWork(client: Client): Promise<void> {
  const data = Promise.withResolvers<Uint8Array>();
  await using _ = client.subscribe(TOPIC, {
    group: 'with-data',
    assignor: withData,
    // A new member of an existing group may first get an empty assignment, while the assignor runs.
    onAssignment: (given) => given.partitions.length > 0 && data.resolve(given.data),
  });
  assert.deepEqual([...(await data.promise)], [7]);
  const started = Promise.withResolvers<string>();
  await using group = client.shareTasks({ group: 'tasks' }, async (task, signal) => {
    started.resolve(task);
    await once(signal, 'abort');
  });
  group.setTasks(['only'], 0);
  assert.equal(await Promise.race([started.promise, group.ended]), 'only');
}

/** An older broker could not apply the change that begins the counting. */
async function checkQueueLosses(client: Client, level: number, group: string): Promise<void> {
  const queue = client.queue(TOPIC, { group });
  const [job] = await queue.receive({ maxRecords: 1, waitMs: 30_000 });
  assert.equal(await job?.reject(), true);
  await queue.close();
  const { dead, partitions } = await client.admin.queues.describe({ topic: TOPIC, group });
  const losses = partitions[0]?.losses;
  assert.equal(losses === undefined ? dead : losses.died?.count, 1);
  assert.equal(losses?.since !== undefined, level >= TEAMS_LEVEL);
}

/** The topic always has one job that is not done. A queue that forgot an acknowledgement would deliver an earlier one. */
async function checkQueueWorks(client: Client): Promise<void> {
  const queue = client.queue(TOPIC, { group: 'workers' });
  const [job] = await queue.receive({ waitMs: 30_000 });
  assert.equal(await job?.ack(), true);
  await queue.close();
  const next = await client.producer().send(TOPIC, { value: 'job' });
  assert.equal(job?.offset, next.offset - 1);
}

async function checkQueueRefuses(client: Client): Promise<void> {
  await assert.rejects(client.queue(TOPIC, { group: 'workers' }).receive(), { code: 'UNSUPPORTED_VERSION' });
}

function withOwnerLists(cluster: MixedCluster): number[] {
  return IDS.filter((id) => existsSync(join(cluster.dataOf(id), 'owners')));
}

async function checkGroupsRefuse(client: Client, group: string): Promise<void> {
  await assert.rejects(client.shareTasks({ group }, async () => {}).ended, TOO_EARLY);
  await assert.rejects(
    client.subscribe(TOPIC, { group, assignor: withData }).run(() => {}),
    TOO_EARLY,
  );
}
