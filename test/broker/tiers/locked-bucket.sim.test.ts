/** Tiers, backups and restores on a bucket with a retention policy, which neither replaces nor deletes a young object. */
import { describe, expect, it } from 'vitest';
import { PROBE_GRACE_MS, RENEW_MS } from '../../../src/features/tiers/probe.ts';
import { values as keyedValues, RestoreWorld } from '../restore/world.ts';
import { DELETE_DELAY_MS, TIERED, TieredWorld, URL, values } from './tiered-world.ts';

const FOR_EVER = Number.POSITIVE_INFINITY;
const NUMBERED_PROBES = /\/brokers\/\d+\/.*\.probe$/;
/** For tests that run for a long simulated time. */
const SLOW_TASKS = {
  'flotilla.remote.delete.delay.ms': 3 * RENEW_MS,
  'flotilla.remote.audit.interval.ms': '1m',
  'remote.log.manager.task.interval.ms': 1_000,
  'log.retention.check.interval.ms': '1m',
};

async function lockedWorld(retentionMs: number, options: Parameters<typeof TieredWorld.start>[1] = {}) {
  const tiers = await TieredWorld.start(TIERED, options);
  tiers.store.retentionMs = retentionMs;
  await tiers.run(3_000);
  return tiers;
}

describe('probes', () => {
  it('let the disks be freed after each restart, with one more object for each start of a broker', async () => {
    await using tiers = await lockedWorld(FOR_EVER);
    for (const restarts of [1, 2]) {
      await tiers.world.restartAll();
      await tiers.fill(20);
      await tiers.offloaded();
      await tiers.run(PROBE_GRACE_MS + 20_000);
      expect(await tiers.findings()).toEqual([]);
      expect(tiers.store.keys(NUMBERED_PROBES)).toHaveLength(3 * restarts);
    }
    expect(await tiers.world.readAll(tiers.topic, 40)).toEqual(values(0, 40));
  });

  it('still show that a broker has moved to another store', async () => {
    let thirdUrl = URL;
    const settingsOf = (id: number) => ({ 'flotilla.remote.storage.url': id === 3 ? thirdUrl : URL });
    await using tiers = await lockedWorld(FOR_EVER, { settingsOf });
    await tiers.world.restartAll();
    await tiers.run(5_000);
    thirdUrl = `${URL}-other`;
    await tiers.world.restartAll();
    await tiers.fill(20);
    await tiers.run(PROBE_GRACE_MS + 5_000);
    expect((await tiers.partition()).log.localStartOffset).toBe(0);
    expect((await tiers.served(1)).store.probe?.problem).toMatch(/Broker 3 does not write to the store/);
  });

  it('work after a change of the encryption key, although the first probes cannot be read or replaced', async () => {
    let key = 'q83vEjRWeJCrze8SNFZ4kAECAwQFBgcICQoLDA0ODxA=';
    await using tiers = await lockedWorld(FOR_EVER, { settingsOf: () => ({ 'flotilla.remote.storage.encryption.keys': key }) });
    key = 'EA8ODQwLCgkIBwYFBAMCAZB4VjQS782rkHhWNBLvzas=';
    await tiers.world.restartAll();
    await tiers.fill(20);
    await tiers.offloaded();
    await tiers.run(PROBE_GRACE_MS);
    expect(await tiers.findings()).toEqual([]);
  });

  it('replace the probe with the fixed key as soon as the policy allows it, and are deleted when outdated', async () => {
    await using tiers = await lockedWorld(30_000, { brokers: 1 });
    const { store, world } = tiers;
    const [fixedKey = ''] = store.keys(/\/1\.probe$/);
    await world.restartAll();
    await tiers.run(90_000);
    const { incarnation } = (await tiers.broker()).metadata.image.brokers.values().next().value!;
    expect(Buffer.from(store.objects.get(fixedKey)!.bytes).toString('latin1')).toContain(` ${incarnation}FLOB`);
    const [outdated] = store.keys(NUMBERED_PROBES);
    await world.restartAll();
    await tiers.run(5_000);
    expect(store.keys(NUMBERED_PROBES)).toEqual([expect.not.stringContaining(outdated!)]);
  });

  // With the shorter policy, one process can overwrite the probe while the other is refused.
  it.each([FOR_EVER, RENEW_MS - 10_000])('reveal a cluster on copied disks under a policy of %d ms', async (retentionMs) => {
    await using tiers = await lockedWorld(retentionMs, { brokers: 1, settings: SLOW_TASKS });
    const { cluster } = tiers.world;
    const copy = cluster.copy(1, {
      unsynced: true,
      apart: true,
      differs: (): Record<string, string> => ({ 'controller.quorum.voters': `1@${copy.address}` }),
    });
    await tiers.fill(8);
    await tiers.run(3_000);
    await tiers.world.settle(cluster.startCopy(copy));
    await tiers.run(4 * RENEW_MS);
    const deletions = [...tiers.store.changes, ...tiers.store.refusals].filter(({ request }) => request === 'delete');
    expect(deletions.filter(({ key }) => key.endsWith('.segment'))).toEqual([]);
    for (const { store } of [await copy.operations!, await tiers.served()])
      expect(store.probe?.problem).toMatch(/Another process writes to .* as broker 1/);

    cluster.discard(copy);
    await tiers.run(RENEW_MS + 10_000);
    const probes = tiers.store.keys(NUMBERED_PROBES);
    await tiers.run(3 * RENEW_MS + 10_000);
    expect([await tiers.findings(), (await tiers.broker()).remote?.horizon.isSoleWriter]).toEqual([[], true]);
    expect(tiers.store.keys(NUMBERED_PROBES)).toEqual(probes);
  });
});

describe('a put whose retry is refused', () => {
  it('counts as stored if the first attempt arrived', async () => {
    await using tiers = await lockedWorld(FOR_EVER);
    tiers.store.inject({ kind: 'ambiguous', requests: ['put'], keys: /\.segment$/, share: 0.3 });
    await tiers.fill(60);
    await tiers.offloaded();
    const retried = tiers.store.refusals.filter(({ key }) => key.endsWith('.segment'));
    const { rows } = await tiers.manifest();
    expect(rows.filter(({ name }) => retried.some(({ key }) => key.endsWith(name)))).not.toEqual([]);
    expect(await tiers.world.readAll(tiers.topic, 60)).toEqual(values(0, 60));
  });

  it('fails if the store has other bytes', async () => {
    await using tiers = await lockedWorld(FOR_EVER, { brokers: 1 });
    const bucket = (await tiers.broker()).remote!.buckets.own;
    const put = (byte: number) => {
      const object = bucket.writer('object');
      object.add(Uint8Array.of(byte));
      return tiers.world.settle(bucket.put(object, new AbortController().signal));
    };
    await put(1);
    await expect(put(1)).resolves.toEqual({ isSettled: false });
    await expect(put(2)).rejects.toThrow(/retains object/);
  });
});

describe('a refused deletion', () => {
  const deleteRecords = (tiers: TieredWorld, offset: number) =>
    tiers.world.settle(tiers.world.client.admin.deleteRecords([{ topic: tiers.topic.name, partition: 0, before: offset }]));

  it('is no finding, stops no other work, costs few requests, and is repeated by the next leader', async () => {
    await using tiers = await lockedWorld(150_000, { settings: { 'flotilla.remote.delete.delay.ms': 32_000 } });
    const { store } = tiers;
    await tiers.fill(200);
    await tiers.offloaded();
    const expired = tiers.segments;
    await deleteRecords(tiers, 200);
    await tiers.run(40_000);
    const before = store.refusals.length;
    await tiers.run(10_000);
    // An attempt every 2 s, which ends after 16 refusals and the 7 requests that are under way then.
    expect(store.refusals.length - before).toBeGreaterThan(0);
    expect(store.refusals.length - before).toBeLessThanOrEqual(6 * 23);
    await tiers.fill(20);
    await tiers.offloaded();
    expect(await tiers.findings()).toEqual([]);
    expect(tiers.segments).toEqual(expect.arrayContaining(expired));
    await tiers.world.restartAll();
    await tiers.run(110_000);
    expect(expired.filter((key) => store.objects.has(key))).toEqual([]);
    expect((await tiers.manifest()).expiries).toEqual([]);
  });

  it('of one held object does not keep later ones, and the object goes when the hold ends', async () => {
    await using tiers = await lockedWorld(0, { brokers: 1 });
    await tiers.fill(40);
    await tiers.run(3_000);
    const [held = ''] = tiers.segments;
    tiers.store.held.add(held);
    for (const offset of [20, 40]) {
      await deleteRecords(tiers, offset);
      await tiers.run(2 * DELETE_DELAY_MS);
    }
    expect([tiers.segments, await tiers.findings()]).toEqual([[held], []]);
    tiers.store.held.clear();
    await tiers.until(() => tiers.segments.length === 0);
  });

  it("keeps a deleted topic's tombstone until all its objects are gone", async () => {
    await using tiers = await lockedWorld(60_000, { brokers: 1 });
    await tiers.fill(20);
    await tiers.run(3_000);
    const { metadata } = await tiers.broker();
    await tiers.world.settle(tiers.world.client.admin.deleteTopic(tiers.topic.name));
    await tiers.run(3 * DELETE_DELAY_MS);
    expect(tiers.store.refusals.some(({ key }) => key.endsWith('.segment'))).toBe(true);
    expect([metadata.image.tombstones?.size, await tiers.findings()]).toEqual([1, []]);
    await tiers.until(() => !metadata.image.tombstones?.size);
    expect(tiers.segments).toEqual([]);
  });
});

it('a backup that the policy keeps beyond its expiry keeps its older objects, and can be restored', async () => {
  await using world = await RestoreWorld.start({ brokers: 3, settings: { 'flotilla.remote.delete.delay.ms': 8_000 } });
  const { store } = world;
  store.retentionMs = 60_000;
  await world.create('orders');
  await world.send('orders', keyedValues(0, 35));
  await world.backUp();
  await world.run(40_000);
  // This backup refers to packs and segments that leave the policy's protection 40 s before it does.
  const kept = await world.backUp();
  await world.run(1_000);
  await world.settle(world.admin.deleteRecords([{ topic: 'orders', partition: 0, before: 35 }]));
  await world.sim.restartAll();
  await world.send('orders', keyedValues(35, 40));
  await world.run(25_000);
  await world.settle(world.admin.createBackup({ full: true }));
  await world.run(5_000);
  expect(store.keys(/\.backup$/)[0]).toContain(kept.id);
  expect(store.refusals.some(({ key }) => key.includes(kept.id))).toBe(true);
  expect((await world.settle(world.admin.clusterHealth())).findings.filter(({ severity }) => severity !== 'notice')).toEqual([]);

  await using restored = await world.another();
  await restored.settle(restored.admin.restoreCluster({ from: store.url, cluster: world.id, backup: kept.id }));
  expect(await restored.read('orders')).toEqual(keyedValues(0, 35));

  const oldPacks = store.keys(new RegExp(`^${world.id}/packs/`)).slice(0, 1);
  await world.run(40_000);
  expect(store.keys(new RegExp(kept.id))).toEqual([]);
  expect(oldPacks.filter((key) => store.objects.has(key))).toEqual([]);
});
