/** What backups hold and cost, and what they do when brokers or the bucket fail. */
import { describe, expect, it } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import { packKey } from '../../../src/bucket/keys.ts';
import { summarizeBackup } from '../../../src/features/backups/backup/status.ts';
import { BackupWorld, entryOf } from './world.ts';

describe('a backup', () => {
  it('extends the one before, also after a change of leader, and keeps few extents', async () => {
    await using world = await BackupWorld.start();
    const topic = await world.sim.createTopic('a');
    const sent = ['x'.repeat(20_000)];
    await world.sim.send(topic, ...sent);
    const [first] = entryOf(await world.create(), 'a').extents;
    await world.sim.settle(world.admin.transferLeader('a', 0, ((await world.sim.leaderOf(topic)) % 3) + 1));
    for (let round = 0; round < 20; round++) {
      sent.push(`v${round}`);
      await world.sim.send(topic, `v${round}`);
      const backup = await world.create();
      expect(await world.values(backup, 'a')).toEqual(sent);
      expect(entryOf(backup, 'a').extents[0]).toEqual(first);
      expect(entryOf(backup, 'a').extents.length).toBeLessThan(7);
    }
  });

  it('uploads the records of a slow topic once in an hour, and reads them back together', async () => {
    await using world = await BackupWorld.start();
    await world.sim.settle(world.admin.createTopic({ name: 'a', partitions: 3 }));
    const producer = world.sim.client.producer({ compression: 'none' });
    const sent: string[] = [];
    for (let minute = 0; minute < 60; minute++) {
      const value = `${minute}`.padEnd(10_000, '.');
      sent.push(value);
      await world.sim.settle(Promise.all([0, 1, 2].map((partition) => producer.send('a', { partition, value }))));
      await world.sim.settle(world.admin.createBackup());
    }
    const packBytes = world.store.keys(/\.pack$/).reduce((sum, key) => sum + (world.store.objects.get(key)?.bytes.length ?? 0), 0);
    expect(packBytes / (3 * 60 * 10_000)).toBeLessThan(1.1);
    const backup = await world.create();
    expect(backup.root.packs.length).toBeGreaterThan(100);
    world.store.latencyMs = [50, 50];
    const startMs = world.sim.cluster.time.nowMs;
    expect(await world.values(backup, 'a')).toEqual(sent);
    // The number of round trips in a row, on virtual time.
    expect((world.sim.cluster.time.nowMs - startMs) / 50).toBeLessThan(6);
  });

  it('is one small object while many partitions are quiet', async () => {
    await using world = await BackupWorld.start();
    const topic = await world.sim.createTopic('a');
    await world.sim.settle(world.admin.createTopic({ name: 'quiet', partitions: 100, replicas: 1 }));
    const { root } = await world.create();
    await world.sim.send(topic, 'new');
    await world.create();
    const before = world.store.changes.length;
    const backup = await world.create();
    const written = world.store.changes.slice(before).map(({ key }) => world.store.objects.get(key)?.bytes.length);
    expect(written).toHaveLength(1);
    // About 700 bytes are the brokers' defaults. An entry for each partition would take ten times as much.
    expect(written[0]).toBeLessThan(1_400);
    expect([backup.root.table, backup.entries.size, await world.values(backup, 'a')]).toEqual([root.table, 101, ['new']]);
  });

  it('is never older than the interval with a slow store, and an empty cluster has none', async () => {
    await using world = await BackupWorld.start({ 'flotilla.backup.interval.ms': '5s' });
    await world.run(6_000);
    expect([await world.ids(), await world.status()]).toEqual([[], undefined]);
    world.store.latencyMs = [150, 200];
    const topic = await world.sim.createTopic('a');
    await world.run(3_000);
    for (let step = 0; step < 60; step++) {
      await world.sim.send(topic, 'v');
      await world.run(250);
      expect(world.sim.cluster.time.wallMs() - ((await world.status())?.newest?.timeMs ?? 0)).toBeLessThan(5_000);
    }
  });

  it('keeps the old entry of a partition that is down, and the backup that it comes from', async () => {
    await using world = await BackupWorld.start({ 'flotilla.backup.interval.ms': '2s', 'flotilla.remote.delete.delay.ms': '4s' });
    const safe = await world.sim.createTopic('safe');
    await world.sim.settle(world.admin.createTopic({ name: 'lone', partitions: 1, replicas: 1 }));
    const lone = { ...safe, name: 'lone' };
    await world.sim.send(lone, 'old');
    const whole = await world.create();
    const down = await world.sim.leaderOf(lone);
    world.sim.cluster.kill(down);
    await world.sim.send(safe, 'new');
    await world.run(30_000);
    const backup = await world.create();
    expect(summarizeBackup(backup).stale).toMatchObject([{ topic: 'lone', partition: 0, isAbsent: false, sinceMs: whole.root.timeMs }]);
    expect([await world.values(backup, 'lone'), await world.values(backup, 'safe')]).toEqual([['old'], ['new']]);
    expect((await world.ids())[0]).toBe(whole.id);
    await world.sim.settle(world.sim.cluster.start(down));
    await world.run(15_000);
    expect((await world.status())?.newest?.stale).toEqual([]);
    expect(await world.ids()).not.toContain(whole.id);
  });

  it('comes after one from a clock that was ahead, under a new controller', async () => {
    await using world = await BackupWorld.start();
    await world.sim.send(await world.sim.createTopic('a'), 'v');
    world.sim.cluster.time.epochMs += 600_000;
    const ahead = await world.create();
    world.sim.cluster.time.epochMs -= 600_000;
    world.sim.cluster.kill(must(await world.status(), 'a controller').brokerId);
    const next = await world.create();
    expect([(await world.ids()).at(-1), next.root.timeMs < ahead.root.timeMs, next.stale.size]).toEqual([next.id, true, 0]);
    expect(entryOf(next, 'a').extents).toEqual(entryOf(ahead, 'a').extents);
  });

  it('does not extend records that a cluster from older directories never had', async () => {
    await using world = await BackupWorld.start();
    const { cluster } = world.sim;
    const topic = await world.sim.createTopic('a');
    const copies = cluster.machines.map((machine) => ({ machine, content: cluster.copyDisk(machine, machine, true) }));
    await world.sim.send(topic, 'discarded');
    await world.create();
    world.store.inject({ kind: 'down' });
    for (const { machine, content } of copies) {
      cluster.kill(machine.id);
      machine.replaceDisk(content);
    }
    await cluster.startAll();
    await world.sim.send(topic, 'v', 'w');
    world.store.heal();
    expect(await world.values(await world.create(), 'a')).toEqual(['v', 'w']);
  });

  it('leaves out a partition whose uploads to the remote tier are far behind', async () => {
    await using world = await BackupWorld.start({ 'flotilla.remote.segment.bytes': 1024 });
    const topic = await world.sim.createTopic('a');
    await world.sim.createTopic('b');
    world.store.inject({ kind: 'down', keys: /segment$/ });
    await world.sim.send(topic, 'x'.repeat(200_000));
    await world.run(3_000);
    expect(summarizeBackup(await world.create()).stale).toMatchObject([
      { topic: 'a', reason: 'Its older records are still being uploaded.' },
    ]);
  });

  it('says why it fails while the store is down, and is refused while backups are off', async () => {
    await using world = await BackupWorld.start();
    await world.sim.createTopic('a');
    world.store.inject({ kind: 'down' });
    await world.sim.refused(world.admin.createBackup(), 'STORAGE_ERROR', /unavailable/);
    expect((await world.status())?.failure).toMatch(/unavailable/);
    world.store.heal();
    await world.run(5_000);
    expect(await world.status()).toMatchObject({ failure: undefined, newest: { stale: [] } });
    await world.turnOff();
    await world.sim.refused(world.admin.createBackup(), 'INVALID_CONFIG', /Backups are off/);
  });

  it('does not name the packs of a broker that writes elsewhere', async () => {
    await using world = await BackupWorld.start();
    await world.sim.settle(world.admin.createTopic({ name: 'a', partitions: 3, replicas: 3 }));
    await world.create();
    const other = (must(await world.status(), 'a controller').brokerId % 3) + 1;
    world.store.inject({ kind: 'forgets', host: `broker-${other}` });
    const backup = await world.create(true);
    expect(summarizeBackup(backup).stale).toMatchObject([{ reason: expect.stringMatching(`broker ${other} failed.*is missing`) }]);
    expect(await world.problems(backup)).toEqual([]);
  });

  it('replaces a missing pack, and with `full` a damaged one', async () => {
    await using world = await BackupWorld.start();
    await world.sim.send(await world.sim.createTopic('a'), 'v', 'w');
    for (const isDamaged of [false, true]) {
      const backup = await world.create();
      const { pack, position } = must(entryOf(backup, 'a').extents[0], 'an extent').packRange;
      if (isDamaged) world.store.corrupt(packKey(backup.clusterId, pack), position + 30);
      else world.store.objects.delete(packKey(backup.clusterId, pack));
      const message = expect.stringMatching(isDamaged ? /is damaged/ : /is missing/);
      expect(await world.problems(backup)).toContainEqual(expect.objectContaining({ topic: 'a', baseOffset: 0, nextOffset: 2, message }));
      const next = await world.create(isDamaged);
      expect([await world.problems(next), await world.values(next, 'a')]).toEqual([[], ['v', 'w']]);
    }
  });

  it('leaves old records to the remote tier, where verification finds lost segments and pages', async () => {
    await using world = await BackupWorld.start({ 'flotilla.remote.segment.bytes': 1024 });
    const topic = await world.sim.createTopic('a');
    for (let offset = 0; offset < 40; offset++) await world.sim.send(topic, 'x'.repeat(1_100));
    await world.run(3_000);
    await world.sim.send(topic, 'last');
    const backup = await world.create();
    expect([await world.values(backup, 'a'), await world.problems(backup), await world.problems(backup, true)]).toEqual([['last'], [], []]);
    const segments = world.store.keys(/segment$/);
    world.store.objects.delete(segments[5] ?? '');
    world.store.corrupt(segments[36] ?? '');
    const ranges = async (isQuick: boolean) =>
      (await world.problems(backup, isQuick)).map((each) => `${each.baseOffset}-${each.nextOffset}`);
    expect([await ranges(true), await ranges(false)]).toEqual([['5-6'], ['5-6', '36-37']]);
    world.store.objects.delete(world.store.keys(/page$/)[0] ?? '');
    // A quick check now also reads the segment in which the full one has met damage.
    expect(await ranges(true)).toEqual(['1-33', '36-37']);
  });
});

describe('expiry', () => {
  it('removes old backups, abandoned packs and deleted topics, and everything once backups are off', async () => {
    await using world = await BackupWorld.start({ 'flotilla.backup.interval.ms': '1s', 'flotilla.remote.delete.delay.ms': '4s' });
    const kept = await world.sim.createTopic('kept');
    const gone = await world.sim.createTopic('gone');
    await world.sim.settle(world.admin.transferLeader('gone', 0, await world.sim.leaderOf(kept)));
    await world.sim.send(kept, 'stays');
    await world.sim.send(gone, 'a secret');
    const first = await world.create(true);
    const abandoned = packKey(first.clusterId, first.id);
    world.store.objects.set(abandoned, { bytes: new Uint8Array(1), modifiedMs: first.root.timeMs });
    const hasSecret = () => [...world.store.objects.values()].some(({ bytes }) => Buffer.from(bytes).includes('a secret'));
    await world.sim.settle(world.admin.deleteTopic('gone'));
    await world.run(3_000);
    expect([await world.values(await world.open(first.id), 'gone'), hasSecret()]).toEqual([['a secret'], true]);
    await world.run(10_000);
    expect([hasSecret(), world.store.objects.has(abandoned)]).toEqual([false, false]);

    world.store.inject({ kind: 'down', requests: ['put'] });
    await world.run(10_000);
    const ids = await world.ids();
    expect(ids.length).toBeGreaterThan(2);
    for (const id of ids) expect(await world.values(await world.open(id), 'kept')).toEqual(['stays']);

    await world.turnOff();
    await world.run(7_000);
    expect(world.store.keys(/\.(pack|backup)$/)).toEqual([]);
  });
});
