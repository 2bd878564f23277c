/** Tests a controller whose metadata log has damage that the other controllers cannot repair. */
import { expect, test } from 'vitest';
import { METADATA_TOPIC_ID } from '../../src/base/ids.ts';
import { ControllersWorld } from './controllers-world.ts';

const IDS = [1, 2, 3];

test('a controller is rebuilt without a restart if the others have dropped its damaged entries', async () => {
  await using world = await ControllersWorld.start({ brokers: 3 });
  const { cluster, client } = world;
  const create = (name: string) => world.settle(client.admin.createTopic({ name, partitions: 1, replicas: 1 }));
  await create('rotting');
  const victim = IDS.find((id) => id !== world.leader!.id)!;
  await cluster.time.run(1_000);
  await world.settle(world.replicaOn(victim)!.log.flush());
  for (const id of IDS.filter((other) => other !== victim)) {
    const { log } = world.replicaOn(id)!;
    expect(await world.settle(log.dropBefore(log.lastIndex + 1))).toBeGreaterThan(1);
  }
  const { disk, broker } = cluster.machine(victim);
  const segment = disk.files().find((path) => path.includes(`/groups/${METADATA_TOPIC_ID}`) && /\.(?:log|entries)$/.test(path))!;
  disk.corrupt(segment, 100, 1);

  broker!.scrubber!.scrubNow();
  expect(await cluster.time.runUntil(() => world.replicaOn(victim)?.irreparable !== undefined, 10_000)).toBe(true);
  expect(broker!.readiness.reasons).toEqual(['its replica of the metadata log is damaged']);
  await cluster.time.run(10_000);
  expect(broker!.scrubber!.status.findings).not.toEqual([]);
  broker!.scrubber!.scrubNow();
  await cluster.time.run(10_000);
  expect(broker!.scrubber!.status.findings).toEqual([]);
  expect(broker!.readiness.ready).toBe(true);
  expect(cluster.machine(victim).broker).toBe(broker);
  expect(world.replicaOn(victim)).toMatchObject({ quarantined: undefined, irreparable: undefined, onProbation: false });
  // The victim counts again. Otherwise the quorum could not commit with another controller down.
  cluster.kill(IDS.find((id) => id !== victim && id !== world.leader!.id)!);
  await create('later');
  expect(cluster.failures).toEqual([]);
});
