import { expect, it } from 'vitest';
import { BackupWorld } from '../backup/world.ts';
import { textOf } from '../sim-world.ts';
import { RestoreWorld, values } from './world.ts';

const KEY = 'flotilla.backup.enable';
const OUT = { [KEY]: 'false' };
const secrets = (from: number, to: number) => values(from, to).map((value) => `${value}SECRET`);

function objectsWithSecrets({ store }: RestoreWorld): string[] {
  return store.keys(/./).filter((key) => Buffer.from(store.objects.get(key)!.bytes).includes('SECRET'));
}

function setBackup(world: RestoreWorld, topic: string, isOn: boolean) {
  return world.settle(world.admin.alterTopicConfigs(topic, { set: { [KEY]: String(isOn) } }));
}

it('keeps the records out, and restores the topic empty with working groups and queues', async () => {
  await using old = await RestoreWorld.start({ brokers: 3 });
  await old.create('kept');
  await old.create('raw', { ...OUT, 'retention.ms': '1d' });
  await old.create('cache', { ...OUT, 'cleanup.policy': 'compact' });
  await old.settle(old.admin.queues.reset({ topic: 'raw', group: 'mailers' }, 'end'));
  await old.send('kept', values(0, 30));
  for (const topic of ['raw', 'cache']) await old.send(topic, secrets(0, 30));
  await old.settle(
    old.admin.groups.resetOffsets(
      'g',
      ['raw', 'kept'].map((topic) => ({ topic, partition: 0, offset: 12 })),
    ),
  );
  await old.run(5_000);
  expect(await old.backUp()).toMatchObject({ excluded: ['cache', 'raw'], excludedCount: 2, staleCount: 0, lostCount: 0 });
  expect(objectsWithSecrets(old)).toEqual([]);
  await old.sim.refused(
    old.admin.restoreTopic('raw', { backup: (await old.backUp()).id, as: 'b' }),
    'RESOURCE_NOT_FOUND',
    RegExp(`${KEY}=false`),
  );

  await using world = await old.another({ brokers: 3 });
  const report = await world.restore(old);
  expect(report).toMatchObject({ excluded: ['cache', 'raw'], stale: [], lost: [] });
  expect(report.topics.find(({ name }) => name === 'raw')?.partitions).toEqual([{ partition: 0, startOffset: 30, endOffset: 30 }]);
  expect([await world.read('raw'), await world.read('kept')]).toEqual([[], values(0, 30)]);
  expect(await world.offsets('g')).toEqual({ raw: 30, kept: 12 });
  await world.send('raw', ['new SECRET']);
  await world.sim.restartAll();
  const subscription = world.sim.client.subscribe(['raw'], { group: 'g' });
  expect((await world.settle(subscription[Symbol.asyncIterator]().next())).value).toMatchObject({ offset: 30 });
  const queue = world.sim.client.queue('raw', { group: 'mailers' });
  expect(textOf((await world.settle(queue[Symbol.asyncIterator]().next())).value!)).toBe('new SECRET');
  await world.settle(queue.close({ deadlineMs: 100 }));
  expect((await world.backUp()).excluded).toEqual(['cache', 'raw']);
  expect(objectsWithSecrets(world)).toEqual([]);
});

it('never calls an excluded partition stale, and remembers its end while it has no leader', async () => {
  await using old = await RestoreWorld.start({ brokers: 3 });
  await old.create('kept');
  await old.settle(old.admin.createTopic({ name: 'raw', partitions: 3, replicas: 1, configs: OUT }));
  await old.send('raw', values(0, 30));
  const ends = (await old.settle(old.admin.describeTopic('raw'))).partitions.map(({ highWatermark }) => highWatermark);
  await old.backUp();
  old.sim.cluster.kill(1);
  await old.run(30_000);
  expect(await old.backUp()).toMatchObject({ staleCount: 0, excluded: ['raw'] });
  await using world = await old.another();
  await world.restore(old);
  expect((await world.settle(world.admin.describeTopic('raw'))).partitions.map(({ highWatermark }) => highWatermark)).toEqual(ends);
});

it('restores a topic from before it was taken out, and keeps the segments that the copy needs', async () => {
  const settings = {
    'flotilla.remote.delete.delay.ms': 20_000,
    'flotilla.backup.interval.ms': 4_000,
    'flotilla.remote.audit.interval.ms': 5_000,
  };
  await using old = await RestoreWorld.start({ settings });
  await old.create('raw');
  await old.send('raw', secrets(0, 35));
  await old.run(5_000);
  const before = await old.backUp();
  expect(objectsWithSecrets(old).join()).toMatch(/segment/);
  await setBackup(old, 'raw', false);
  await old.send('raw', secrets(35, 50));
  await old.run(6_000);
  await old.settle(old.admin.deleteTopic('raw'));
  await old.sim.refused(old.admin.restoreTopic('raw'), 'RESOURCE_NOT_FOUND', /no records of raw.*choose that time/);
  await old.settle(old.admin.restoreTopic('raw', { at: before.timeMs + 100 }));
  expect(await old.read('raw')).toEqual(secrets(0, 35));
  await old.run(5_000);

  await setBackup(old, 'raw', false);
  await old.run(60_000);
  expect(await old.read('raw')).toEqual(secrets(0, 35));
});

it('deletes the earlier objects of a topic that is taken out, and backs all of it up when it is put back', async () => {
  const settings = {
    'flotilla.remote.delete.delay.ms': 10_000,
    'flotilla.backup.interval.ms': 2_000,
    'flotilla.remote.audit.interval.ms': 5_000,
  };
  await using old = await RestoreWorld.start({ settings });
  await old.create('raw');
  await old.send('raw', secrets(0, 35));
  await old.run(5_000);
  await setBackup(old, 'raw', false);
  await old.until(() => objectsWithSecrets(old).length === 0);
  for (const [round, isOn] of [true, false, true].entries()) {
    await setBackup(old, 'raw', isOn);
    await old.send('raw', secrets(35 + round * 5, 40 + round * 5));
    await old.run(3_000);
  }
  await old.run(30_000);
  expect(await old.backUp()).toMatchObject({ excluded: [], staleCount: 0, lostCount: 0 });
  await using world = await old.another();
  await world.restore(old);
  expect(await world.read('raw')).toEqual(secrets(0, 50));
});

it("follows the brokers' default, except for Flotilla's own topics, which refuse the setting", async () => {
  await using old = await RestoreWorld.start({ settings: { 'flotilla.log.backup.enable': 'false' } });
  await old.create('raw');
  await old.create('kept', { [KEY]: 'true' });
  await old.create('__flotilla_state', { 'cleanup.policy': 'compact' });
  await old.send('raw', secrets(0, 30));
  for (const topic of ['kept', '__flotilla_state']) await old.send(topic, values(0, 3));
  await old.settle(old.admin.groups.resetOffsets('g', [{ topic: 'kept', partition: 0, offset: 2 }]));
  for (const topic of ['__flotilla_state', '__consumer_offsets'])
    await old.sim.refused(old.admin.alterTopicConfigs(topic, { set: OUT }), 'INVALID_CONFIG', /restored cluster needs it/);
  const schemas = { name: '_schemas', partitions: 1, configs: { ...OUT, 'cleanup.policy': 'compact' } };
  await old.sim.refused(old.admin.createTopic(schemas), 'INVALID_CONFIG', /restored cluster needs it/);
  await old.run(3_000);
  expect((await old.backUp()).excluded).toEqual(['raw']);
  expect(objectsWithSecrets(old)).toEqual([]);
  await using world = await old.another();
  const { topics } = await world.restore(old);
  expect(topics.filter(({ addedSettings }) => KEY in addedSettings)).toMatchObject([{ name: 'raw', addedSettings: OUT }]);
  expect([await world.read('__flotilla_state'), await world.offsets('g')]).toEqual([values(0, 3), { kept: 2 }]);
});

it('still tiers an excluded topic that asks for it', async () => {
  await using world = await RestoreWorld.start();
  await world.create('raw', { ...OUT, 'remote.storage.enable': 'true' });
  await world.send('raw', secrets(0, 35));
  await world.run(5_000);
  expect((await world.backUp()).excluded).toEqual(['raw']);
  expect(new Set(objectsWithSecrets(world).map((key) => key.split('.').at(-1)))).toEqual(new Set(['segment']));
});

it('drops the entries of an excluded topic from a table that backups share', async () => {
  await using world = await BackupWorld.start();
  await world.sim.settle(world.admin.createTopic({ name: 'wide', partitions: 70, replicas: 1 }));
  const raw = await world.sim.createTopic('raw');
  await world.sim.send(raw, 'x');
  await world.run(3_000);
  const before = await world.create();
  expect(before.root.table).not.toEqual([]);
  await world.sim.settle(world.admin.alterTopicConfigs('raw', { set: OUT }));
  const after = await world.create();
  expect([after.entries.size, after.root.topics]).toEqual([before.entries.size - 1, 1]);
  expect((await world.create()).root.table).toEqual(after.root.table);
});
