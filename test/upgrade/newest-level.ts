/** The checks for what feature levels 10 to 12 add. Replace them when the base moves on. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Assignor, Client } from '../../src/client/index.ts';
import { IDS, type MixedCluster } from './cluster.ts';

const TOPIC = 'left-behind';
const RULE = { principal: 'alice', operation: 'alter', resourceType: 'connector', resourceName: 'orders' } as const;
const TOO_EARLY = { code: 'UNSUPPORTED_VERSION', message: /feature level 10.*flotilla feature upgrade/ };

const withData: Assignor = ([first], partitions) => new Map([[first?.memberId ?? '', { partitions, data: Uint8Array.of(7) }]]);

/** While all brokers run the older release: stores a group's offset. Those brokers know neither data nor tasks. */
export async function leaveBehind(client: Client): Promise<void> {
  await client.admin.createTopic({ name: TOPIC, partitions: 1, replicas: 3 });
  await client.admin.groups.resetOffsets('with-data', [{ topic: TOPIC, partition: 0, offset: 0 }]);
  await checkGroupsRefuse(client, 'older');
  await client.producer().send(TOPIC, { value: 'job' });
  await checkQueueRefuses(client);
}

/** All brokers run the new release, at the older level. */
export async function checkBeforeFinalizing(client: Client, cluster: MixedCluster): Promise<void> {
  assert.deepEqual(withOwnerLists(cluster), []);
  await checkGroupsRefuse(client, 'newer');
  await checkQueueRefuses(client);
  await assert.rejects(client.admin.acls.create(RULE), TOO_EARLY);
  assert.equal((await client.admin.acls.check(RULE)).allowed, true);
}

export async function checkFinalized(client: Client, cluster: MixedCluster): Promise<void> {
  await cluster.whole();
  assert.deepEqual(withOwnerLists(cluster), IDS);
  await client.admin.acls.create(RULE);
  const data = Promise.withResolvers<Uint8Array>();
  await using _ = client.subscribe(TOPIC, { group: 'with-data', assignor: withData, onAssignment: (given) => data.resolve(given.data) });
  assert.deepEqual([...(await data.promise)], [7]);
  const started = Promise.withResolvers<string>();
  await using group = client.shareTasks({ group: 'tasks' }, async (task, signal) => {
    started.resolve(task);
    await once(signal, 'abort');
  });
  group.setTasks(['only'], 0);
  assert.equal(await Promise.race([started.promise, group.ended]), 'only');
  await using queue = client.queue(TOPIC, { group: 'workers' });
  const [job] = await queue.receive({ waitMs: 30_000 });
  assert.deepEqual([job?.offset, await job?.ack()], [0, true]);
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
