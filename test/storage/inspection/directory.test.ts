/** Read-only access to a data directory, as `flotilla log` uses it. */
import { beforeEach, describe, expect, it } from 'vitest';
import { readStored } from '../../../src/storage/inspection/directory.ts';
import { A, chainOf, checksums, Fixture, groupKey, REPLICA, write } from '../fixture.ts';

const B = groupKey(1);
const entries = chainOf(9, { bytes: 500 });
let fixture: Fixture;

const read = () => readStored({ disk: fixture.disk, path: 'data', ...checksums });
const fileOf = (ending: string) => fixture.disk.files().find((name) => name.endsWith(ending)) ?? '';

/** Two groups, of which one has segments and a snapshot, and a third group that was deleted. */
beforeEach(async () => {
  fixture = new Fixture();
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, { segmentBytes: 1_500 }, REPLICA);
  await storage.openLog(B, { segmentBytes: 1_500 }, REPLICA);
  await storage.openLog(groupKey(2), { segmentBytes: 1_500 }, REPLICA);
  log.snapshotSource = () => Uint8Array.of(1);
  for (const entry of entries) {
    await storage.wal.append([write([entry])]);
    log.append([entry]);
  }
  await storage.deleteLog(groupKey(2));
  await storage.close();
});

describe('a data directory', () => {
  it('shows its replicas, their data, and the contents of the quarantine', async () => {
    const { identity, wal, replicas, aside, quarantine, damage } = await read();
    expect([identity?.brokerId, damage, aside]).toEqual([1, [], []]);
    expect(quarantine).toEqual([`${'a'.repeat(32)}-2.0.${identity?.incarnation}`]);
    expect(replicas.map(({ group, replicaId, segments }) => [group, replicaId, segments.length])).toEqual([
      [A, REPLICA, 3],
      [B, REPLICA, 0],
    ]);
    const [first] = replicas;
    expect(first?.directory).toBe(`data/groups/${'a'.repeat(32)}-0.0`);
    expect(first?.segments.map(({ base, lastIndex }) => [base.index, lastIndex])).toEqual([
      [1, 3],
      [4, 6],
      [7, 9],
    ]);
    expect(first?.snapshots.map(({ lastIndex }) => lastIndex)).toEqual([3, 6]);
    expect(first?.wal).toMatchObject({ synced: 9, whole: true });
    expect(wal.files.length).toBeGreaterThan(0);
  });

  it('shows logs that were set aside, which are never purged', async () => {
    const storage = await fixture.open();
    await storage.restartLog(A, { segmentBytes: 1_500 }, REPLICA);
    await storage.close();
    const { aside, replicas, damage } = await read();
    expect(aside.map(({ group, replicaId, segments }) => [group, replicaId, segments.length])).toEqual([[A, REPLICA, 3]]);
    expect(replicas[0]?.wal?.whole).toBe(false);
    const what = `the write-ahead log can't prove that ${'a'.repeat(32)}-0 is complete, so this replica will not start and must be replaced`;
    expect(damage).toEqual([{ file: 'data/wal', position: 0, what }]);
  });

  it.each([
    ['/replica', 9, 'does not say which replica owns the directory'],
    ['.snapshot', 30, 'does not match its checksum, or was written by a newer release'],
    ['/directory.json', 60, expect.stringContaining('data/directory.json is damaged')],
  ])('names a damaged file, %s, and shows the rest', async (ending, at, what) => {
    const file = fileOf(ending);
    fixture.disk.corrupt(file, at);
    const { identity, replicas, damage } = await read();
    expect(damage).toEqual([{ file, position: 0, what }]);
    expect([identity?.brokerId, replicas.length]).toEqual([1, 2]);
  });

  it('is recognised by write-ahead log files or groups alone, and any other directory is refused with advice', async () => {
    const { disk } = fixture;
    for (const name of ['directory.json', 'directory.copy.json']) await disk.remove(`data/${name}`);
    expect((await read()).identity).toBeUndefined();
    await disk.removeTree('data/wal');
    expect((await read()).replicas).toHaveLength(2);
    await disk.removeTree('data/groups');
    const message = "data is not a data directory. Give the path that log.dirs has in the broker's configuration.";
    await expect(read()).rejects.toThrow(expect.objectContaining({ code: 'DATA_DIRECTORY', message }));
  });
});
