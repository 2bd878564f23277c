import { expect, it } from 'vitest';
import { backupKey } from '../../../src/bucket/keys.ts';
import { decodeRoot, encodeRoot } from '../../../src/features/backups/backup/format.ts';
import { FROM, RestoreWorld, values } from './world.ts';

const COMPACTING = { 'log.cleanup.policy': 'compact', 'log.retention.hours': -1 };

async function ownSettings(world: RestoreWorld, name: string) {
  const { topics, topicIds } = (await world.broker()).metadata.image;
  return Object.fromEntries(topics.get(topicIds.get(name)!)!.configs);
}

/** Makes a backup, and rewrites its root in version 1. That is version 2 without the last two lists. */
async function backUpWithoutDefaults(world: RestoreWorld): Promise<void> {
  const { id } = await world.backUp();
  const { clusterId, buckets } = (await world.broker()).remote!;
  const key = backupKey(clusterId, id);
  const { signal } = new AbortController();
  const [body] = await world.settle(buckets.own.readAll(key, signal));
  const root = buckets.own.writer(key);
  root.add(
    encodeRoot({ ...decodeRoot(body!, key), defaults: [], excluded: [] })
      .slice(0, -2)
      .with(0, 1),
  );
  await world.settle(buckets.own.put(root, signal));
}

function addedSettings({ topics }: { topics: readonly { name: string; addedSettings: object }[] }) {
  const changed = topics.filter((topic) => Object.keys(topic.addedSettings).length > 0);
  return Object.fromEntries(changed.map((topic) => [topic.name, topic.addedSettings]));
}

it('keeps a topic compacted that took its policy from the old files, also through a second restore', async () => {
  await using old = await RestoreWorld.start({ settings: COMPACTING });
  await old.create('table', { 'segment.ms': '1000' });
  await old.create('events', { 'cleanup.policy': 'delete', 'retention.ms': '30d' });
  await old.send('table', values(0, 5));
  await old.settle(old.admin.groups.resetOffsets('g', [{ topic: 'table', partition: 0, offset: 1 }]));
  await old.backUp();
  const settings = { 'log.retention.ms': 2_000 };
  await using world = await old.another({ settings });
  const added = { table: { 'cleanup.policy': 'compact', 'retention.ms': '-1' } };
  expect(addedSettings(await world.settle(world.admin.restoreCluster({ from: FROM }, { validateOnly: true })))).toEqual(added);
  const created: unknown[] = [];
  (await world.broker()).metadata.subscribe(({ createdTopics }) =>
    created.push(...createdTopics.filter(({ name }) => name === 'table').map(({ configs }) => Object.fromEntries(configs))),
  );
  const report = await world.restore(old);
  expect([addedSettings(report), report.notes]).toEqual([added, []]);
  expect(created).toEqual([{ 'segment.ms': '1000', ...added.table }]);
  expect(addedSettings(await world.restore(old))).toEqual(added);
  await world.sim.restartAll();
  await world.run(20_000);
  expect(await world.read('table')).toEqual(values(0, 5));

  await world.backUp();
  await using third = await world.another({ settings });
  expect(addedSettings(await third.restore(world))).toEqual({});
  expect(await ownSettings(third, 'table')).toMatchObject(added.table);
});

it("takes the leaders' defaults, and compares them with those of every new broker", async () => {
  const retentionOf = (id: number) => ({ 'log.retention.ms': `${id}d` });
  await using old = await RestoreWorld.start({ brokers: 3, settingsOf: retentionOf });
  await old.settle(old.admin.createTopic({ name: 'wide', partitions: 3, replicas: 1 }));
  const leaders: Record<string, number> = {};
  for (const name of ['a', 'b', 'c']) {
    await old.settle(old.admin.createTopic({ name, partitions: 1, replicas: 1 }));
    await old.send(name, ['x']);
    leaders[name] = (await old.settle(old.admin.describeTopic(name))).partitions[0]!.leader!;
  }
  expect(new Set(Object.values(leaders)).size).toBeGreaterThan(1);
  await old.backUp();
  // The next backup must remember the defaults of a broker that is down, whichever broker is then the controller.
  old.sim.cluster.kill(3);
  await old.run(30_000);
  await old.backUp();
  await using world = await old.another({ brokers: 3, settingsOf: (id) => ({ 'log.retention.ms': id === 2 ? '1h' : '3d' }) });
  const report = await world.restore(old);
  const days = (count: number) => ({ 'retention.ms': String(count * 86_400_000) });
  expect(addedSettings(report)).toEqual({ wide: days(3), a: days(leaders.a!), b: days(leaders.b!), c: days(leaders.c!) });
  expect(report.notes).toEqual([expect.stringMatching(/^wide: The old leaders had different defaults for retention.ms/)]);
});

it("adds nothing for a restored cluster setting, but does for a broker's setting and for one that the operator has overruled", async () => {
  await using old = await RestoreWorld.start();
  await old.configure({ 'log.retention.ms': '30d', 'log.retention.bytes': '1GiB' });
  await old.settle(old.admin.alterBrokerConfigs(1, { set: { 'log.message.timestamp.type': 'LogAppendTime' } }));
  await old.create('a');
  await old.backUp();
  await using world = await old.another();
  await world.configure({ 'log.retention.bytes': '1MiB' });
  const expected = { a: { 'retention.bytes': String(2 ** 30), 'message.timestamp.type': 'LogAppendTime' } };
  expect(addedSettings(await world.restore(old))).toEqual(expected);
});

it('gives a copy and an undeleted topic the defaults of their backup', async () => {
  await using world = await RestoreWorld.start({ brokers: 3 });
  await world.create('orders');
  await world.send('orders', values(0, 3));
  const { id } = await world.backUp();
  await world.configure({ 'log.retention.ms': '1h', 'log.message.timestamp.type': 'LogAppendTime' });
  const type = { 'message.timestamp.type': 'CreateTime' };
  const copy = (validateOnly: boolean) => world.settle(world.admin.restoreTopic('orders', { backup: id, as: 'before', validateOnly }));
  for (const validateOnly of [true, false, false]) expect(addedSettings(await copy(validateOnly))).toEqual({ before: type });
  await world.settle(world.admin.deleteTopic('orders'));
  await world.settle(world.admin.restoreTopic('orders'));
  expect([await ownSettings(world, 'before'), await ownSettings(world, 'orders')]).toEqual([
    { ...type, 'retention.ms': '-1' },
    { ...type, 'retention.ms': '604800000' },
  ]);
});

it('keeps the defaults that expire offsets, and names what the new brokers cannot take', async () => {
  await using old = await RestoreWorld.start({ settings: { 'offsets.retention.minutes': 525_600, 'flotilla.wal.file.bytes': '4MiB' } });
  await old.create('a');
  await old.backUp();
  await using world = await old.another({ settings: { 'offsets.retention.minutes': 1 } });
  expect((await world.restore(old)).notes).toEqual([
    expect.stringMatching(/^a: max.message.bytes was \d+, .* Raise flotilla.wal.file.bytes/),
    expect.stringMatching(/offsets.retention.minutes=525600, .* a setting of the cluster/),
  ]);
  expect((await world.broker()).config.groups.offsetRetentionMs).toBe(525_600 * 60_000);
});

it('does not turn a default that only stopped tiering into a setting that deletes tiered records', async () => {
  const settings = { 'flotilla.log.remote.delete.on.disable': 'true', 'log.local.retention.bytes': 1, 'log.segment.bytes': 1024 };
  await using old = await RestoreWorld.start({ settings });
  await old.configure({ 'flotilla.log.remote.storage.enable': 'true' });
  await old.create('a');
  await old.send('a', values(0, 60));
  await old.run(20_000);
  await old.settle(old.admin.alterBrokerConfigs(undefined, { remove: ['flotilla.log.remote.storage.enable'] }));
  await old.backUp();
  await using world = await old.another({ settings: { ...settings, 'flotilla.log.remote.storage.enable': 'true' } });
  expect(addedSettings(await world.restore(old))).toEqual({
    a: { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'false' },
  });
  await world.run(10_000);
  expect(await world.read('a')).toEqual(values(0, 60));
});

it('infers the policy from a backup that has no defaults, and says what now comes from this cluster', async () => {
  await using old = await RestoreWorld.start({ settings: { 'log.segment.bytes': 1024 } });
  await old.create('events');
  await old.send('events', values(0, 40, 2));
  await old.run(5_000);
  await using compacting = await RestoreWorld.start({ settings: { ...COMPACTING, 'log.segment.bytes': 1024 } });
  await compacting.create('table');
  await compacting.create('young');
  await compacting.send('table', values(0, 40, 2));
  await compacting.run(10_000);
  for (const each of [old, compacting]) await backUpWithoutDefaults(each);

  await using first = await compacting.another();
  const report = await first.restore(compacting);
  expect(addedSettings(report)).toEqual({ table: { 'cleanup.policy': 'compact' } });
  expect(report.notes).toEqual([
    expect.stringMatching(/lacks the defaults in the old brokers' files.*offsets.retention.minutes=10080/),
    ...[/^table: .*apply: retention.ms=604800000/, /^young: .*apply: cleanup.policy=delete, retention.ms=604800000/].map((pattern) =>
      expect.stringMatching(pattern),
    ),
  ]);
  await using second = await old.another({ settings: COMPACTING });
  expect(addedSettings(await second.restore(old))).toEqual({ events: { 'cleanup.policy': 'delete' } });
});
