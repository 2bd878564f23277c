import { describe, expect, test } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import type { SimDisk } from '../../../src/testing/world/disk.ts';
import { cleanBy, fateOf, seeded } from '../../storage/fixture.ts';
import { brokers, groupKey } from './cluster.ts';
import { StoredCluster } from './stored-cluster.ts';

const GROUP = groupKey(0);
const SEGMENT = /\/(\d{20})-(\d{20})(?:\.\d+)?\.(log|entries|control)$/;

function segmentFiles(disk: SimDisk): string[] {
  return disk.files().filter((path) => SEGMENT.test(path) && disk.sizeOf(path) > 0);
}

function firstIndexOf(path: string): number {
  return Number(SEGMENT.exec(path)?.[2]);
}

/** Three replicas with some closed segments, written and synced. */
async function world(seed: number): Promise<{ cluster: StoredCluster; leader: BrokerId }> {
  const cluster = await StoredCluster.start(seed);
  await cluster.elected();
  for (let i = 0; i < 8; i++) {
    cluster.propose(8);
    await cluster.environment.run(100);
    const leader = cluster.replica(await cluster.elected());
    const payload = encodeLogStart(0);
    leader.propose({ kind: EntryKind.setLogStart, payload, recordCount: 0, payloadChecksum: crc32(payload) });
  }
  for (const broker of brokers) await cluster.settle(cluster.replica(broker).log.flush());
  await cluster.environment.run(1_000);
  return { cluster, leader: await cluster.elected() };
}

function flip(disk: SimDisk, path: string, count: number, draw: (bound: number) => number): void {
  for (let i = 0; i < count; i++) disk.corrupt(path, draw(disk.sizeOf(path)), 1 + draw(255));
}

async function untilWhole(cluster: StoredCluster, broker: BrokerId): Promise<void> {
  const { host } = cluster.nodes.get(broker)!;
  expect(await cluster.settle(host.untilRepaired(GROUP))).toBe(true);
}

describe('segment corruption', () => {
  for (const kind of ['log', 'entries', 'control'] as const) {
    for (const damage of ['a bit', 'many bytes', 'truncated', 'gone'] as const) {
      test(`in a .${kind} file (${damage}) is repaired from the other replicas, byte for byte`, async () => {
        const { cluster, leader } = await world(7);
        const victim = brokers.find((broker) => broker !== leader)!;
        const disk = cluster.disks.get(victim)!;
        const random = seeded(3);
        const draw = (bound: number) => random.uint32() % bound;
        const files = segmentFiles(disk).filter((path) => path.endsWith(kind));
        expect(files.length).toBeGreaterThan(0);
        const path = files[Math.floor((files.length - 1) / 2)]!;
        const before = disk.bytes(path);
        if (damage === 'a bit') disk.corrupt(path, Math.floor(before.length / 2), 4);
        else if (damage === 'many bytes') flip(disk, path, 50, draw);
        else if (damage === 'gone') await cluster.settle(disk.remove(path));
        else await cluster.settle(disk.open(path, { create: false }).then((file) => file.truncate(Math.floor(before.length / 3))));
        const { host } = cluster.nodes.get(victim)!;
        host.repair(GROUP, firstIndexOf(path));
        await untilWhole(cluster, victim);
        expect(disk.bytes(path)).toEqual(before);
        expect(host.repairs.repaired).toBeGreaterThan(0);
        expect(cluster.fatal).toEqual([]);
        await cluster.converge();
      });
    }
  }

  test('fails the read that finds it with a retriable error, and is then repaired', async () => {
    const { cluster, leader } = await world(11);
    const disk = cluster.disks.get(leader)!;
    const path = segmentFiles(disk).find((each) => each.endsWith('.log'))!;
    disk.corrupt(path, 150);
    const { log } = cluster.replica(leader);
    await expect(cluster.settle(log.read(0, 1, 1000))).rejects.toMatchObject({ code: 'STORAGE_ERROR', retriable: true });
    await untilWhole(cluster, leader);
    expect((await cluster.settle(log.read(0, 1, 1000))).nextOffset).toBe(1);
  });

  test('in any byte of a batch header is found and repaired by a header scan, which producer state relies on', async () => {
    const { cluster, leader } = await world(19);
    const disk = cluster.disks.get(leader)!;
    const path = segmentFiles(disk).find((each) => each.endsWith('.log'))!;
    const before = disk.bytes(path);
    const { log } = cluster.replica(leader);
    for (let byte = 0; byte < 61; byte++) {
      disk.corrupt(path, 200 + byte, 1 << (byte % 8));
      const reading = cluster.settle(log.scanBatchHeaders(0, () => {}));
      await expect(reading, `byte ${byte}`).rejects.toMatchObject({ code: 'STORAGE_ERROR', retriable: true });
      await untilWhole(cluster, leader);
      expect(disk.bytes(path)).toEqual(before);
    }
    await cluster.settle(log.scanBatchHeaders(0, () => {}));
  });

  test('in a batch keeps that batch from being served, but not the batches before it', async () => {
    const { cluster, leader } = await world(12);
    const disk = cluster.disks.get(leader)!;
    const path = segmentFiles(disk).find((each) => each.endsWith('.log'))!;
    // Damage the third 200-byte batch, after its header and offset.
    disk.corrupt(path, 2 * 200 + 100);
    const { log } = cluster.replica(leader);
    expect((await cluster.settle(log.read(0, 8, 4000))).nextOffset).toBe(2);
    await untilWhole(cluster, leader);
    expect((await cluster.settle(log.read(0, 8, 4000))).nextOffset).toBe(8);
  });

  test('in a different place on each replica is repaired on all of them', async () => {
    const { cluster } = await world(13);
    const paths = brokers.map((broker, at) => {
      const path = segmentFiles(cluster.disks.get(broker)!).find((each) => each.endsWith('.log'))!;
      cluster.disks.get(broker)!.corrupt(path, 200 * at + 100);
      return path;
    });
    for (const [at, broker] of brokers.entries()) cluster.nodes.get(broker)!.host.repair(GROUP, firstIndexOf(paths[at]!));
    for (const broker of brokers) await untilWhole(cluster, broker);
    const [first, ...rest] = brokers.map((broker, at) => cluster.disks.get(broker)!.bytes(paths[at]!));
    for (const other of rest) expect(other).toEqual(first);
  });

  test('in the same entry on all replicas is not served, and is repaired once one replica has the entry again', async () => {
    const { cluster, leader } = await world(14);
    for (const broker of brokers) {
      const path = segmentFiles(cluster.disks.get(broker)!).find((each) => each.endsWith('.log'))!;
      cluster.disks.get(broker)!.corrupt(path, 100);
      cluster.nodes.get(broker)!.host.repair(GROUP, firstIndexOf(path));
    }
    await cluster.environment.run(20_000);
    for (const broker of brokers) {
      expect(cluster.nodes.get(broker)!.host.damageOf(GROUP)).toContain('entry 2 does not match its checksum');
      await expect(cluster.settle(cluster.replica(broker).log.read(0, 1, 1000))).rejects.toMatchObject({ code: 'STORAGE_ERROR' });
    }
    // Once one disk returns the original data, all replicas get it.
    const disk = cluster.disks.get(leader)!;
    disk.corrupt(segmentFiles(disk).find((each) => each.endsWith('.log'))!, 100);
    for (const broker of brokers) await untilWhole(cluster, broker);
  });

  describe('in a partly cleaned log', () => {
    async function cleanedWorld(seed: number): Promise<{ cluster: StoredCluster; victim: BrokerId; disk: SimDisk; cleaned: string }> {
      const { cluster, leader } = await world(seed);
      const victim = brokers.find((broker) => broker !== leader)!;
      const { log } = cluster.replica(victim);
      const { lastIndex } = log.cleanable()[1]!;
      const { before, after } = await cluster.settle(log.clean(lastIndex, cleanBy(fateOf), new AbortController().signal));
      expect(after).toBeLessThan(before);
      expect(log.cleanable().filter(({ cleaned }) => cleaned)).not.toEqual([]);
      const disk = cluster.disks.get(victim)!;
      return { cluster, victim, disk, cleaned: segmentFiles(disk).find((path) => /\.1\.log$/.test(path))! };
    }

    for (const extension of ['log', 'entries'] as const) {
      for (const damage of ['a bit', 'truncated', 'gone'] as const) {
        test(`in a cleaned .${extension} file (${damage}) is not repaired, and the replica is quarantined`, async () => {
          const { cluster, victim, disk, cleaned } = await cleanedWorld(16);
          const { host } = cluster.nodes.get(victim)!;
          const path = cleaned.replace(/log$/, extension);
          if (damage === 'a bit') disk.corrupt(path, 30);
          else if (damage === 'gone') await cluster.settle(disk.remove(path));
          else await cluster.settle(disk.open(path, { create: false }).then((file) => file.truncate(disk.sizeOf(path) - 72)));
          const bytes = damage === 'gone' ? undefined : disk.bytes(path);
          host.repair(GROUP, firstIndexOf(path));
          expect(await cluster.settle(host.untilRepaired(GROUP))).toBe(false);
          expect(cluster.quarantined.map(({ broker }) => broker)).toEqual([victim]);
          expect(cluster.quarantined[0]!.reason).toContain(path);
          expect(host.damageOf(GROUP)).toContain(path);
          // Other replicas do not have the same segment, so nothing is written to it.
          if (bytes !== undefined) expect(disk.bytes(path)).toEqual(bytes);
          expect(cluster.fatal).toEqual([]);
        });
      }
    }

    test('quarantines the replica when a read finds it', async () => {
      const { cluster, victim, disk, cleaned } = await cleanedWorld(17);
      disk.corrupt(cleaned, 100);
      const reading = cluster.settle(cluster.replica(victim).log.read(0, 8, 1000));
      await expect(reading).rejects.toMatchObject({ code: 'STORAGE_ERROR', retriable: true });
      await cluster.environment.until(() => cluster.quarantined.length > 0, 'it is found', 10_000);
      expect(cluster.quarantined[0]!.broker).toBe(victim);
    });

    test('is repaired in the first uncleaned segment, even in its first entry', async () => {
      const { cluster, victim, disk, cleaned } = await cleanedWorld(18);
      const next = segmentFiles(disk).filter((path) => path.endsWith('.log') && path > cleaned)[0]!;
      const files = [next, next.replace(/log$/, 'entries')];
      const before = files.map((path) => disk.bytes(path));
      for (const path of files) disk.corrupt(path, 30);
      cluster.nodes.get(victim)!.host.repair(GROUP, firstIndexOf(next));
      await untilWhole(cluster, victim);
      expect(files.map((path) => disk.bytes(path))).toEqual(before);
      expect(cluster.quarantined).toEqual([]);
    });
  });

  test('that cannot be repaired makes the leader hand over', async () => {
    const { cluster, leader } = await world(15);
    const disk = cluster.disks.get(leader)!;
    const path = segmentFiles(disk).find((each) => each.endsWith('.log'))!;
    disk.corrupt(path, 150);
    // The entries that it lacks never reach it.
    cluster.network.lose = (_from, to, lane) => to === leader && lane === 'bulk';
    cluster.nodes.get(leader)!.host.repair(GROUP, firstIndexOf(path));
    await cluster.environment.until(() => cluster.leader() !== undefined && cluster.leader() !== leader, 'another leads', 30_000);
  });
});
