/** Tests controllers whose disk has a different history than the others: an older one, or one that continued elsewhere. */
import { expect, test } from 'vitest';
import { METADATA_TOPIC_ID } from '../../src/base/ids.ts';
import { CHECKPOINT_IDLE_MS } from '../../src/rsm/runtime.ts';
import { MemoryStateStore } from '../../src/storage/memory-state-store.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { ControllersWorld } from './controllers-world.ts';

const IDS = [1, 2, 3];

async function untilHealthy(world: ControllersWorld): Promise<void> {
  for (let waited = 0; ; waited += 1_000) {
    const { status, findings } = await world.settle(world.client.admin.clusterHealth());
    if (status === 'healthy') return;
    if (waited >= 60_000) throw new Error(`still ${status}: ${findings.map(({ message, named }) => `${message} ${named}`).join('; ')}`);
    await world.cluster.time.run(1_000);
  }
}

/** Takes a snapshot of the machine's disk. */
async function snapshot({ cluster }: ControllersWorld, id: number) {
  const { disk, completions, stores } = cluster.machine(id);
  const left = disk.afterPowerCut(completions, new SeededRandom(id));
  const copies = new Map<string, MemoryStateStore>();
  for (const [path, store] of stores) {
    const copy = new MemoryStateStore();
    await copy.write((await store.entries('')).map(([key, value]) => ({ key, value })));
    copies.set(path, copy);
  }
  return { disk: left, stores: copies };
}

async function snapshots(world: ControllersWorld) {
  return new Map(await Promise.all(IDS.map(async (id) => [id, await snapshot(world, id)] as const)));
}

const create = (world: ControllersWorld, name: string, replicas = 3) =>
  world.settle(world.client.admin.createTopic({ name, partitions: 1, replicas }));

test('after a disk is restored from an older snapshot, its metadata replica is rebuilt without another restart', async () => {
  await using world = await ControllersWorld.start({ brokers: 3 });
  const victim = IDS.find((id) => id !== world.leader!.id)!;
  await untilHealthy(world);
  const older = await snapshot(world, victim);
  await create(world, 'orders');
  await untilHealthy(world);

  world.cluster.kill(victim);
  Object.assign(world.cluster.machine(victim), older);
  await world.restart(victim);
  await untilHealthy(world);
  expect(world.replicaOn(victim)).toMatchObject({ quarantined: undefined, onProbation: false });
  expect(older.disk.files().filter((path) => path.includes(`/quarantine/${METADATA_TOPIC_ID}`))).not.toEqual([]);
  // The victim counts again. Otherwise the quorum could not commit with another controller down.
  world.cluster.kill(IDS.find((id) => id !== victim && id !== world.leader!.id)!);
  await create(world, 'audit', 1);
});

/** Restarts the cluster, in which broker 3 has a disk that knows the topics 'theirs' and 'also-theirs' instead of 'ours'. */
async function diverge(world: ControllersWorld, { isOutdated = false } = {}): Promise<void> {
  const { cluster } = world;
  const restartWith = async (disks: Awaited<ReturnType<typeof snapshots>>) => {
    for (const id of IDS) cluster.powerCut(id);
    for (const [id, disk] of disks) Object.assign(cluster.machine(id), disk);
    for (const id of IDS) {
      // Only brokers that have replayed their metadata can tell broker 3 that its disk is outdated.
      if (isOutdated && id === 3) for (const other of [1, 2]) await world.ready(other);
      await world.settle(cluster.start(id));
    }
  };
  const copies = await snapshots(world);
  if (isOutdated) {
    cluster.kill(3);
    await world.restart(3);
  }
  await create(world, 'ours');
  await untilHealthy(world);
  const ours = await snapshots(world);

  await restartWith(copies);
  for (const id of IDS) await world.ready(id);
  for (const name of ['theirs', 'also-theirs']) await create(world, name);
  await untilHealthy(world);
  await cluster.time.run(CHECKPOINT_IDLE_MS);

  await restartWith(new Map([...ours].filter(([id]) => id !== 3)));
}

async function expectOurs(world: ControllersWorld): Promise<void> {
  await untilHealthy(world);
  expect(await world.settle(world.client.admin.listTopics())).toEqual([expect.objectContaining({ name: 'ours' })]);
  expect([...world.cluster.machine(3).broker!.metadata!.topics.values()].map(({ name }) => name)).toEqual(['ours']);
}

test('a disk copy that diverged elsewhere and restarts with the rest of the cluster is rebuilt from the majority', async () => {
  await using world = await ControllersWorld.start({ brokers: 3 });
  await diverge(world);
  await expectOurs(world);
});

test('a disk copy that diverged elsewhere is rebuilt from the majority, also if the original has restarted since', async () => {
  await using world = await ControllersWorld.start({ brokers: 3 });
  await diverge(world, { isOutdated: true });
  expect(world.replicaOn(3)).toBeUndefined();
  await expectOurs(world);
});

test('a broker that is killed just after it found that its metadata log diverged does not start with that metadata', async () => {
  await using world = await ControllersWorld.start({ brokers: 3 });
  const { cluster } = world;
  await diverge(world);
  expect(await cluster.time.runUntil(() => world.replicaOn(3)?.hasDiverged === true, 30_000)).toBe(true);
  await cluster.time.run(10);
  cluster.kill(3);
  await world.restart(3);
  await expectOurs(world);
});

test('a controller of a quorum that began with one voter starts again if it is killed while its replica is rebuilt', async () => {
  await using world = await ControllersWorld.start({ brokers: 3, controllers: 1 });
  const { cluster } = world;
  await world.change([2, 3]);
  await world.controllersAre(1, 2, 3);
  await cluster.time.run(CHECKPOINT_IDLE_MS);
  const older = await snapshot(world, 3);
  await create(world, 'orders');
  await untilHealthy(world);
  cluster.kill(3);
  Object.assign(cluster.machine(3), older);
  await world.settle(cluster.start(3));
  expect(await cluster.time.runUntil(() => world.replicaOn(3)?.onProbation === true, 30_000)).toBe(true);
  cluster.kill(3);
  await world.restart(3);
  await untilHealthy(world);
  expect(world.replicaOn(3)).toMatchObject({ quarantined: undefined, onProbation: false });
});

test('a broker is not ready while its metadata replica is quarantined or on probation', async () => {
  await using world = await ControllersWorld.start({ brokers: 3 });
  const { cluster } = world;
  const victim = IDS.find((id) => id !== world.leader!.id)!;
  const older = await snapshot(world, victim);
  await world.controllersAre(...IDS);
  await cluster.time.run(1_000);
  cluster.kill(victim);
  Object.assign(cluster.machine(victim), older);
  await world.settle(cluster.start(victim));
  const readiness = () => cluster.machine(victim).broker?.readiness;
  expect(await cluster.time.runUntil(() => world.replicaOn(victim)?.quarantined !== undefined, 30_000)).toBe(true);
  expect(readiness()?.reasons).toContain('its replica of the metadata log is damaged');
  expect(await cluster.time.runUntil(() => world.replicaOn(victim)?.onProbation === true, 30_000)).toBe(true);
  await cluster.time.run(1);
  expect(readiness()?.reasons).toContain('its replica of the metadata log is being rebuilt from the other controllers');
  await untilHealthy(world);
  expect(readiness()).toEqual({ ready: true, reasons: [] });
});
