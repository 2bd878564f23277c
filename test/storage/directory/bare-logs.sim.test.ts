/** On a broker with many logs, a new log is only a row in a list of owners until it writes a segment. */
import { describe, expect, it } from 'vitest';
import { type BrokerId, type DirectoryId, decodeGroupKey, encodeGroupKey, type ReplicaId } from '../../../src/base/ids.ts';
import { MAX_OWNER_ROWS, OWNER_ROW_BYTES } from '../../../src/storage/directory/owner-lists.ts';
import { withFile } from '../../../src/storage/disk/files.ts';
import { readStored } from '../../../src/storage/inspection/directory.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import { A, bytesOf, chainOf, checksums, entriesFrom, Fixture, groupKey, REPLICA, write } from '../fixture.ts';

const SETTINGS = { segmentBytes: 1e6 };
const LIST = 'data/owners/00000001.owners';
const SUCCESSOR = 8 as ReplicaId;
const B = groupKey(1);
const entries = chainOf(4);
const voted = { term: 1, vote: 3, commit: 4 };

const newFixture = (seed = 1) => new Fixture(seed, { walFileBytes: 2 << 20, walFiles: 2, manyLogs: 0 });

/** The first log has a directory. Groups A and B come after it, and A has entries. */
async function started(fixture: Fixture, hasSegments = false): Promise<BrokerStorage> {
  const storage = await fixture.open();
  await storage.openLog(groupKey(9_999), SETTINGS, REPLICA);
  const { log } = await storage.openLog(A, SETTINGS, REPLICA);
  await storage.openLog(B, SETTINGS, REPLICA);
  await storage.wal.append([write(entries, { hardState: voted })]);
  log.append(entries);
  if (hasSegments) await log.flush();
  await storage.wal.append([]);
  return storage;
}

function afterPowerCut(fixture: Fixture): Promise<BrokerStorage> {
  fixture.disk.crash();
  fixture.restart();
  return fixture.open();
}

it('thousands of logs are created with a few writes, and opened again without a file of their own', async () => {
  const fixture = newFixture();
  const groups = Array.from({ length: 2 * MAX_OWNER_ROWS }, (_, at) => groupKey(at + 2));
  const operations: string[] = [];
  const openAll = async (storage: BrokerStorage) => {
    fixture.disk.intercept = ({ kind }) => void operations.push(kind);
    const opened = await Promise.all(groups.map((group) => storage.openLog(group, SETTINGS, REPLICA)));
    fixture.disk.intercept = undefined;
    expect(opened.every(({ whole }) => whole)).toBe(true);
    return operations.splice(0).filter((kind) => kind !== 'exists').length;
  };
  expect(await openAll(await started(fixture))).toBeLessThan(100);
  expect([(await fixture.disk.list('data/groups')).length, (await fixture.disk.list('data/owners')).length]).toEqual([1, 3]);
  const storage = await afterPowerCut(fixture);
  expect(storage.groups()).toHaveLength(groups.length + 3);
  expect(await openAll(storage)).toBe(0);
});

describe.each([false, true])('a listed log (with segments: %s)', (hasSegments) => {
  it('keeps its vote, its entries and its owner through a power cut', async () => {
    const fixture = newFixture();
    await started(fixture, hasSegments);
    const storage = await afterPowerCut(fixture);
    expect([await storage.replicaOf(A), storage.opensBare(A)]).toEqual([REPLICA, !hasSegments]);
    await expect(storage.openLog(A, SETTINGS, 6 as ReplicaId)).rejects.toMatchObject({ code: 'DATA_DIRECTORY' });
    const { log, ...opened } = await storage.openLog(A, SETTINGS, REPLICA);
    expect(opened).toMatchObject({ whole: true, hardState: voted });
    expect(bytesOf(await entriesFrom(log))).toEqual(bytesOf(entries));
  });

  it('is not whole if the write-ahead log is lost (B03)', async () => {
    const fixture = newFixture();
    await (await started(fixture, hasSegments)).close();
    await fixture.disk.removeTree('data/wal');
    const storage = await fixture.open();
    for (const group of [A, B]) expect(await storage.openLog(group, SETTINGS, REPLICA, true)).toMatchObject({ whole: false });
  });

  it('is not whole if its row is damaged, which harms no other row', async () => {
    const fixture = newFixture();
    await started(fixture, hasSegments);
    await withFile(fixture.disk, LIST, (file) => file.writeSynced(12 + OWNER_ROW_BYTES - 5, [Uint8Array.of(0xff)]));
    const { damage } = await readStored({ disk: fixture.disk, path: 'data', ...checksums });
    expect(damage).toContainEqual({ file: LIST, position: 12, what: 'does not match its checksum' });
    const storage = await afterPowerCut(fixture);
    expect(await storage.openLog(A, SETTINGS, REPLICA, true)).toMatchObject({ whole: false });
    expect(await storage.openLog(B, SETTINGS, REPLICA)).toMatchObject({ whole: true });
  });

  it('is found by the inspection of the directory', async () => {
    const fixture = newFixture();
    await started(fixture, hasSegments);
    const { replicas, damage } = await readStored({ disk: fixture.disk, path: 'data', ...checksums });
    expect(damage).toEqual([]);
    expect(replicas.map(({ group, replicaId }) => [group, replicaId])).toEqual([A, B, groupKey(9_999)].map((group) => [group, REPLICA]));
  });

  it('leaves nothing behind when it is deleted', async () => {
    const fixture = newFixture();
    const storage = await started(fixture, hasSegments);
    await Promise.all([A, B].map((group) => storage.deleteLog(group)));
    expect([(await afterPowerCut(fixture)).groups(), await fixture.disk.list('data/owners')]).toEqual([[groupKey(9_999)], []]);
  });

  it('never comes back empty under its old identity, whatever fails while it is replaced (B14)', async () => {
    for (let at = 1, hasFailed = true; hasFailed; at++) {
      for (let cut = 1, wasCut = true; wasCut; cut++) {
        const fixture = newFixture(at);
        const storage = await started(fixture, hasSegments);
        const failing = fixture.disk.operations + at;
        fixture.disk.intercept = ({ number, path }) => (number === failing && !path.includes('/wal/') ? 'EIO' : undefined);
        await storage.deleteLog(A).catch(() => {});
        hasFailed = fixture.disk.operations > failing;
        wasCut = await fixture.cutPower(cut, () => storage.openLog(A, SETTINGS, SUCCESSOR));
        const again = await afterPowerCut(fixture);
        const owner = await again.replicaOf(A);
        if (!wasCut) expect(owner).toBe(SUCCESSOR);
        const former = owner === REPLICA ? await again.openLog(A, SETTINGS, REPLICA) : undefined;
        if (former?.whole) expect(former, `${at}, ${cut}`).toMatchObject({ hardState: voted, log: { lastIndex: entries.length } });
      }
    }
  }, 120_000);

  it('passes to the next generation of its partition', async () => {
    const fixture = newFixture();
    const storage = await started(fixture, hasSegments);
    await storage.closeLog(A);
    const group = encodeGroupKey({ ...decodeGroupKey(A), groupGeneration: 1 });
    const voters = [{ replicaId: REPLICA, brokerId: 1 as BrokerId, directoryId: 'd'.repeat(32) as DirectoryId }];
    await storage.inheritLog(A, {
      group,
      replicaId: REPLICA,
      settings: SETTINGS,
      term: 5,
      configuration: { voters, outgoing: [], learners: [] },
    });
    const again = await afterPowerCut(fixture);
    expect([await again.replicaOf(A), await again.replicaOf(group)]).toEqual([undefined, REPLICA]);
    const { log, whole } = await again.openLog(group, SETTINGS, REPLICA);
    expect([whole, bytesOf(await entriesFrom(log)).slice(0, -1)]).toEqual([true, bytesOf(entries)]);
  });
});

it('a listed log whose directory was lost is not whole', async () => {
  const fixture = newFixture();
  await (await started(fixture, true)).close();
  await fixture.disk.removeTree(`data/groups/${'a'.repeat(32)}-0.0`);
  const storage = await fixture.open();
  expect(storage.groups()).not.toContain(A);
  expect(await storage.openLog(A, SETTINGS, REPLICA)).toMatchObject({ whole: false });
});
