/** Abandoned queues and groups do not push those in use out of the metrics. */
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { MAX_GROUPS } from '../../../src/broker/metrics/groups.ts';
import { metrics } from '../../../src/features/catalog.ts';
import { name, type Scene, scenario, upTo } from '../limits/scene.ts';

const options = { brokers: 1, topics: [{ name: 'jobs', partitions: 1 }] };
/** These sort before `workers`. */
const abandoned = upTo(MAX_GROUPS).map((at) => `preview-${at}`);

/** Returns the distinct values of a metric's label. */
async function labelsOf({ cluster }: Scene, metric: string, label: string): Promise<string[]> {
  const observation = await cluster.clock.waitedFor(cluster.world.machine(1).broker!.observe());
  const samples = metrics.find((each) => each.name === metric)!.read(observation);
  return [...new Set(samples.map(({ labels }) => labels[label]!))];
}

scenario('a queue keeps its records and findings in the metrics, also when its workers have just left', options, async (scene) => {
  const { client, admin, send, worker } = scene;
  for (const group of abandoned) await admin.queues.reset({ topic: 'jobs', group }, 'beginning');
  await send(1);
  const queue = worker();
  await (await queue.receive())[0]!.reject();
  await delay(15_000);
  await labelsOf(scene, 'flotilla_finding_affected', 'name');
  await delay(5_000);
  expect(await labelsOf(scene, 'flotilla_finding_affected', 'name')).toContain(name.group);
  await queue.close();
  await delay(600_000);
  const reported = await labelsOf(scene, 'flotilla_queue_records', 'group');
  expect(reported).toContain(name.group);
  expect(reported).toHaveLength(MAX_GROUPS);

  for (const group of [...abandoned, 'senders']) void client.queue('jobs', { group }).run(() => {});
  await delay(100_000);
  expect((await labelsOf(scene, 'flotilla_queue_records', 'group')).sort()).toEqual([...abandoned, 'senders'].sort());
});

scenario('a consumer group with members keeps its lag in the metrics', options, async (scene) => {
  const { client, admin, send } = scene;
  for (const group of abandoned) await admin.groups.resetOffsets(group, [{ topic: 'jobs', partition: 0, offset: 0 }]);
  await send(1);
  await using subscription = client.subscribe('jobs', { group: 'readers', from: 'beginning' });
  await subscription[Symbol.asyncIterator]().next();
  expect(await labelsOf(scene, 'flotilla_group_lag_records', 'group')).toContain('readers');
});
