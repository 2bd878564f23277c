/** Backups that stay beyond the delete delay keep what they need, and nothing else. */
import { describe, expect, it } from 'vitest';
import { parseLogObject, timeOfId } from '../../../src/bucket/keys.ts';
import { FROM, RestoreWorld, values } from '../restore/world.ts';
import { LosingWorld, TIERED } from './losing-world.ts';

const SETTINGS = { 'flotilla.backup.interval.ms': '2s', 'flotilla.remote.delete.delay.ms': '8s', 'flotilla.remote.segment.ms': 500 };
/** After this time, all that no backup keeps has gone. */
const EXPIRY_MS = 30_000;

const start = (brokers = 1, settings = {}) => RestoreWorld.start({ brokers, settings: { ...SETTINGS, ...settings } });
const pinNew = async (world: RestoreWorld) => (await world.settle(world.admin.createBackup({ pin: true }))).id;
const unpin = (world: RestoreWorld, id: string) => world.settle(world.admin.unpinBackup(id));
const backupIds = (world: RestoreWorld) =>
  world.store.keys(/\.backup$/).map((key) => key.slice(key.lastIndexOf('/') + 1, -'.backup'.length));

/** The end offsets of a topic's segments and pages. */
function ends(world: RestoreWorld, topicId: string): number[] {
  return world.store.keys(new RegExp(`/topics/${topicId}/`)).map((key) => parseLogObject(key)?.nextOffset ?? -1);
}

async function fill(world: RestoreWorld, topic: string, from: number, to: number): Promise<void> {
  await world.send(topic, values(from, to));
  await world.run(3_000);
}

function trim(world: RestoreWorld, topic: string, offset: number) {
  return world.settle(world.admin.deleteRecords([{ topic, partition: 0, before: offset }]));
}

async function restored(world: RestoreWorld, backup: string, ...topics: string[]): Promise<string[][]> {
  await using spare = await world.another({ settings: { 'flotilla.backup.interval.ms': 0 } });
  await spare.settle(spare.admin.restoreCluster({ from: FROM, cluster: world.id, backup, inPlace: true }));
  const records: string[][] = [];
  for (const topic of topics) records.push(await spare.read(topic));
  return records;
}

describe('a pinned backup', () => {
  it('keeps its own records while others go on time, and frees them when it is unpinned, also after restarts', async () => {
    await using world = await start(3);
    const topicId = await world.create('a', TIERED);
    await fill(world, 'a', 0, 50);
    await trim(world, 'a', 50);
    await fill(world, 'a', 50, 350);
    const first = await pinNew(world);
    await fill(world, 'a', 350, 400);
    await trim(world, 'a', 400);
    await fill(world, 'a', 400, 450);
    const second = await pinNew(world);
    await fill(world, 'a', 450, 500);
    await trim(world, 'a', 500);
    await world.run(EXPIRY_MS);
    expect(world.store.keys(/\.page$/)).not.toEqual([]);
    expect(ends(world, topicId).filter((end) => end <= 50 || (end > 350 && end <= 400) || end > 450)).toEqual([]);
    expect([await restored(world, first, 'a'), await restored(world, second, 'a')]).toEqual([[values(50, 350)], [values(400, 450)]]);

    await world.sim.restartAll();
    await world.run(EXPIRY_MS);
    expect(await unpin(world, first)).toMatchObject({ isChanged: true });
    await world.run(EXPIRY_MS);
    expect(ends(world, topicId).filter((end) => end <= 400)).toEqual([]);
    expect(await restored(world, second, 'a')).toEqual([values(400, 450)]);
    await unpin(world, second);
    await world.run(EXPIRY_MS);
    expect([ends(world, topicId), world.store.keys(/\.(pin|kept)$/)]).toEqual([[], []]);
  });

  it('keeps a deleted topic of several partitions, without listing its objects again and again', async () => {
    await using world = await start();
    const { topicId } = await world.settle(world.admin.createTopic({ name: 'a', partitions: 3, replicas: 1, configs: TIERED }));
    await world.create('table', { 'cleanup.policy': 'compact' });
    await world.create('trimmed', TIERED);
    await fill(world, 'a', 0, 90);
    await fill(world, 'table', 0, 5);
    await fill(world, 'trimmed', 0, 30);
    const id = await pinNew(world);
    const needed = ends(world, topicId);
    await fill(world, 'a', 90, 150);
    const laterId = await world.create('later');
    await fill(world, 'later', 0, 30);
    await trim(world, 'trimmed', 30);
    for (const topic of ['a', 'table', 'later']) await world.settle(world.admin.deleteTopic(topic));
    await world.run(EXPIRY_MS);
    expect([ends(world, topicId), ends(world, laterId)]).toEqual([needed, []]);

    const listed: string[] = [];
    world.store.onEffect = ({ request, key }) => void (request === 'list' && key.includes('/topics/') && listed.push(key));
    await world.run(EXPIRY_MS);
    expect(listed).toEqual([]);

    await world.sim.refused(world.admin.restoreTopic('a'), 'RESOURCE_NOT_FOUND', /choose a time/);
    await world.settle(world.admin.restoreTopic('a', { at: timeOfId(id), as: 'b' }));
    expect((await world.read('b')).sort()).toEqual(values(0, 90).sort());
    expect(await restored(world, id, 'table')).toEqual([values(0, 5)]);
    await unpin(world, id);
    await world.run(2 * EXPIRY_MS);
    expect([ends(world, topicId), (await world.broker()).metadata.image.tombstones]).toEqual([[], undefined]);
    expect((await world.read('b')).sort()).toEqual(values(0, 90).sort());
  });

  it('keeps the objects that a restored topic has taken over from the deleted one', async () => {
    await using world = await start();
    const oldId = await world.create('a', TIERED);
    await fill(world, 'a', 0, 60);
    await world.backUp();
    await world.settle(world.admin.deleteTopic('a'));
    await world.settle(world.admin.restoreTopic('a'));
    const id = await pinNew(world);
    await trim(world, 'a', 60);
    await world.run(EXPIRY_MS);
    expect(await restored(world, id, 'a')).toEqual([values(0, 60)]);
    await unpin(world, id);
    await world.run(EXPIRY_MS);
    expect(ends(world, oldId)).toEqual([]);
  });

  it('keeps the source of a copy that it has in an unfinished state', async () => {
    await using world = await start();
    const topicId = await world.create('a', TIERED);
    await fill(world, 'a', 0, 100);
    const source = (await world.backUp()).id;
    await world.settle(world.admin.deleteTopic('a'));
    await world.configure({ 'remote.log.manager.copy.max.bytes.per.second': '1000' });
    await world.settle(world.admin.restoreTopic('a', { backup: source, as: 'copy' }));
    const id = await pinNew(world);
    await world.run(2 * EXPIRY_MS);
    expect(backupIds(world).slice(0, 2)).toEqual([source, id]);
    expect(await restored(world, id, 'copy')).toEqual([values(0, 100)]);
    await unpin(world, id);
    await world.run(EXPIRY_MS);
    expect([backupIds(world).includes(source), ends(world, topicId)]).toEqual([false, []]);
  });

  it('stays when backups are turned off, with the segments that the manifest has dropped', async () => {
    await using world = await start(1, { 'flotilla.remote.audit.interval.ms': '3s' });
    const topicId = await world.create('a');
    await fill(world, 'a', 0, 40);
    const id = await pinNew(world);
    await fill(world, 'a', 40, 80);
    await world.configure({ 'flotilla.backup.interval.ms': '0' });
    await world.run(EXPIRY_MS);
    expect([backupIds(world), Math.max(...ends(world, topicId))]).toEqual([[id], 40]);
    await trim(world, 'a', 80);
    await world.run(EXPIRY_MS);
    expect(await restored(world, id, 'a')).toEqual([values(0, 40)]);
    await unpin(world, id);
    await world.run(EXPIRY_MS);
    expect(world.store.keys(/\/(topics|packs|backups)\//)).toEqual([]);
  });

  it('keeps all older objects while its root is lost, and lets newer ones go', async () => {
    await using world = await start();
    const topicId = await world.create('a', TIERED);
    await fill(world, 'a', 0, 50);
    const id = await pinNew(world);
    const root = new Map([...world.store.objects].filter(([key]) => key.endsWith(`${id}.backup`)));
    await world.run(5_000);
    for (const key of root.keys()) world.store.objects.delete(key);
    await fill(world, 'a', 50, 100);
    await trim(world, 'a', 100);
    await world.run(EXPIRY_MS);
    expect(Math.max(...ends(world, topicId))).toBe(50);
    expect(await world.settle(world.admin.pinBackup(id))).toMatchObject({ isChanged: false, unreadable: expect.stringMatching(/missing/) });
    world.store.fill(root);
    expect(await restored(world, id, 'a')).toEqual([values(0, 50)]);
  });

  it('works again when its lost key comes back', async () => {
    await using losing = await LosingWorld.start({ settings: SETTINGS });
    const { world } = losing;
    await losing.create('a', TIERED);
    await losing.send('a', 50);
    const id = await pinNew(world);
    await trim(world, 'a', 50);
    await losing.useKeys(1);
    await world.run(2 * EXPIRY_MS);
    expect(backupIds(world).filter((each) => timeOfId(each) < timeOfId(id) + EXPIRY_MS)).toEqual([id]);
    await losing.useKeys(1, 0);
    await losing.expectRestorable(id);
  });

  it('is verified, and a repeated or impossible request says so', async () => {
    await using world = await start(3, { 'flotilla.backup.interval.ms': '1h' });
    await world.create('a', TIERED);
    await fill(world, 'a', 0, 50);
    const { id } = await world.backUp();
    expect(await unpin(world, id)).toMatchObject({ isChanged: false });
    expect(await world.settle(world.admin.pinBackup(id))).toMatchObject({ isChanged: true, lostCount: 0, unreadable: undefined });
    world.store.objects.delete(world.store.keys(/\.segment$/)[0] ?? '');
    expect(await world.settle(world.admin.pinBackup(id))).toMatchObject({ isChanged: false, lostCount: 1, lost: [{ topic: 'a' }] });
    await world.sim.refused(world.admin.pinBackup('../yesterday'), 'RESOURCE_NOT_FOUND', /has no backup/);
  });
});

describe('a schedule', () => {
  it('keeps one backup of each period across restarts, deletes none in an outage, and frees their objects in the end', async () => {
    await using world = await start(3);
    await world.sim.refused(
      world.admin.alterBrokerConfigs(undefined, { set: { 'flotilla.backup.keep': '1w' } }),
      'INVALID_CONFIG',
      /EVERY:FOR/,
    );
    await world.configure({ 'flotilla.backup.keep': '20s:100s' });
    const topicId = await world.create('a', TIERED);
    const made = new Set<string>();
    world.store.onEffect = () => {
      for (const id of backupIds(world)) made.add(id);
    };
    for (let from = 0; from < 200; from += 20) {
      await fill(world, 'a', from, from + 20);
      await trim(world, 'a', from);
      await world.run(4_000);
      if (from === 100) await world.sim.restartAll();
    }
    await trim(world, 'a', 200);
    const firsts = Array.from(Map.groupBy(made, (id) => Math.floor(timeOfId(id) / 20_000)).values(), (ids) => ids[0] ?? '');
    expect(firsts.length).toBeGreaterThan(3);
    await world.run(12_000);
    world.store.inject({ kind: 'down', requests: ['put'] });
    await world.run(200_000);
    expect(backupIds(world).slice(0, firsts.length)).toEqual(firsts);
    await world.configure({ 'flotilla.backup.keep': '20s:1h' });
    world.store.heal();
    await world.run(2 * EXPIRY_MS);
    for (const id of firsts) {
      expect(await world.settle(world.admin.pinBackup(id))).toMatchObject({ lostCount: 0, unreadable: undefined });
      await unpin(world, id);
    }
    await world.configure({ 'flotilla.backup.keep': '20s:100s' });
    await world.run(EXPIRY_MS);
    expect([backupIds(world).filter((id) => firsts.includes(id)), ends(world, topicId)]).toEqual([[], []]);
  });
});
