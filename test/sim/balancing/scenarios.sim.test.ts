/** What an operator sees of the balancer, on production brokers with finite disks. */
import { expect, test } from 'vitest';
import { BalancingWorld, MIB, REPLACE_AFTER_MS, SETTLE_MS } from './world.ts';

const machines = (racks: string, diskMib = 40) => [...racks].map((rack) => ({ rack, diskMib }));
const racksOf = (world: BalancingWorld) =>
  world.partitions.map(({ replicas }) => new Set(replicas.map(({ brokerId }) => world.shape.machines[brokerId - 1].rack)).size);
const findingOf = async (world: BalancingWorld, kind: string) => (await world.findings()).find((finding) => finding.kind === kind);
const setMode = (world: BalancingWorld, mode: string) =>
  world.settle(world.client.admin.alterBrokerConfigs(undefined, { set: { 'flotilla.balancer.mode': mode } }));

test('a repair that does not fit waits, health says how much it needs and where, and that much is enough', async () => {
  await using world = await BalancingWorld.start({ seed: 1, machines: machines('abcc', 30), started: 4 });
  await world.fill('orders', 8, 2 * MIB);
  world.cluster.machine(3).disk.sizeBytes = 18 * MIB;
  world.load(200);
  await world.untilAtRest();

  world.cluster.kill(4);
  await world.run(REPLACE_AFTER_MS + 5_000);
  const { state, blocked } = await world.untilAtRest();
  expect(state).toBe('blocked');
  expect(await findingOf(world, 'repair-blocked')).toMatchObject({
    severity: 'degraded',
    message: expect.stringMatching(/cannot replace a lost replica.* needs \d+\.\d MB more in rack c \(broker 3\)/),
  });

  world.cluster.machine(3).disk.sizeBytes += blocked.find(({ reason }) => reason === 'lost-replica').needs[0].bytes;
  await world.untilAtRest();
  expect(await findingOf(world, 'repair-blocked')).toBeUndefined();
  expect(racksOf(world)).toEqual(Array(8).fill(3));
  await world.checkNothingLost();
});

test('after a rack outage, health is degraded until the replicas are back in three racks', async () => {
  await using world = await BalancingWorld.start({ seed: 2, machines: machines('abca'), started: 4 });
  await world.fill('orders', 6, MIB);
  world.load(200);
  const heal = world.cutOff('c');
  await world.run(REPLACE_AFTER_MS + 15_000);
  expect(racksOf(world)).toEqual(Array(6).fill(2));

  await setMode(world, 'off');
  heal();
  await world.run(30_000);
  expect(await findingOf(world, 'replicas-in-one-rack')).toMatchObject({
    severity: 'degraded',
    count: 6,
    remedy: expect.stringContaining('flotilla cluster balance'),
  });

  await setMode(world, 'repair');
  await world.untilAtRest();
  expect(racksOf(world)).toEqual(Array(6).fill(3));
  expect((await world.findings()).filter(({ severity }) => severity !== 'notice')).toEqual([]);
  await world.checkNothingLost();
});

test('a broker that joins gets its share at the pace, but not during a rolling restart', async () => {
  const settings = { 'flotilla.balancer.bytes.per.second': '100KiB' };
  await using world = await BalancingWorld.start({ seed: 3, machines: machines('abcd'), started: 3, settings });
  await world.fill('orders', 12, MIB);
  world.load(200);
  await world.start(4);
  for (const id of [1, 2, 3, 1, 2, 3]) {
    await world.settle(world.cluster.machine(id).broker.stop(10_000));
    world.cluster.kill(id);
    await world.start(id);
    await world.run(SETTLE_MS - 2_000);
  }
  expect(world.moves.size).toBe(0);
  expect((await world.status()).waitingFor).toMatch(/brokers to settle/);

  await world.run(10_000);
  const { state, moves } = await world.status();
  expect([state, moves.length, moves[0].reason]).toEqual(['moving', 8, 'disk-usage']);
  // Three brokers have each sent at most 800 KiB of the 8 MiB so far.
  const { disk } = world.cluster.machine(4);
  expect(disk.usedBytes).toBeLessThan(6.5 * MIB);

  const { brokers } = await world.untilAtRest();
  expect(brokers.map(({ replicas }) => replicas)).toEqual([9, 9, 9, 9]);
  expect(world.moves.size).toBe(9);
  await world.checkNothingLost();
});

test('a paced move finishes although producers write faster than the pace', async () => {
  const settings = { 'flotilla.balancer.bytes.per.second': '64KiB' };
  await using world = await BalancingWorld.start({ seed: 4, machines: machines('abcd'), started: 3, settings });
  await world.fill('orders', 4, MIB);
  world.load(20);
  await world.start(4);
  const { brokers } = await world.untilAtRest(180_000);
  expect(brokers.map(({ replicas }) => replicas)).toEqual([3, 3, 3, 3]);
  await world.checkNothingLost();
});

test('a pin survives a change of controller, and a request that is too large is refused', async () => {
  const settings = { 'flotilla.broker.replicas.max': 50 };
  await using world = await BalancingWorld.start({ seed: 5, machines: machines('abcd'), started: 3, settings });
  const { admin } = world.client;
  await world.fill('orders', 8, MIB / 4);
  const { topics } = await world.settle(admin.describeCluster());
  await world.settle(
    admin.reassignPartitions(topics[0].partitions.map(({ partition, replicas }) => ({ topic: 'orders', partition, brokers: replicas }))),
  );
  await world.start(4);
  for (const id of [1, 2, 3]) world.cluster.powerCut(id);
  await world.start(1, 2, 3);
  expect(await world.untilAtRest()).toMatchObject({ state: 'balanced', pinnedPartitions: 8 });
  expect(world.moves.size).toBe(0);
  await expect(world.settle(admin.createTopic({ name: 'huge', partitions: 100_000, replicas: 3 }))).rejects.toMatchObject({
    code: 'INVALID_PARTITIONS',
    message: expect.stringContaining('flotilla.broker.replicas.max'),
  });
});

test('health reports a metadata quorum with its majority in one rack, and its remedy ends that', async () => {
  await using world = await BalancingWorld.start({ seed: 6, machines: machines('aabc'), started: 4 });
  const { admin } = world.client;
  expect(await findingOf(world, 'controllers-in-one-rack')).toMatchObject({
    severity: 'degraded',
    remedy: 'Run `flotilla controller add 4 --wait`, then `flotilla controller remove 2`.',
  });
  await world.settle(admin.changeControllers({ add: [4] }));
  await world.run(5_000);
  await world.settle(admin.changeControllers({ remove: [2] }));
  await world.run(5_000);
  expect(await findingOf(world, 'controllers-in-one-rack')).toBeUndefined();
});

test("a repair onto a new broker leaves room for that broker's write-ahead log, which has not reached its size yet", async () => {
  const machines = [60, 60, 60, 36].map((diskMib, at) => ({ rack: 'abcc'[at], diskMib }));
  const settings = { 'flotilla.wal.file.bytes': '4MiB', 'flotilla.wal.file.count': 4, 'flotilla.balancer.mode': 'repair' };
  await using world = await BalancingWorld.start({ seed: 1, machines, started: 3, settings });
  await world.fill('orders', 10, 2 * MIB);
  await world.start(4);
  world.cluster.powerCut(3);
  await world.run(2 * REPLACE_AFTER_MS);
  const { blocked, brokers } = await world.untilAtRest();
  expect(blocked[0]).toMatchObject({ reason: 'lost-replica', cause: 'no-space' });
  expect(brokers[3].replicas).toBeGreaterThan(3);
});
