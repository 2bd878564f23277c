/** Storage releases its resources when work ends, whichever disk operation failed. No file stays open, and no bytes stay counted. */
import { expect, it } from 'vitest';
import { EntryKind } from '../../src/entry/entry.ts';
import { PooledDisk } from '../../src/storage/disk/pooled.ts';
import type { SegmentedLog } from '../../src/storage/log/partition-log.ts';
import type { BrokerStorage } from '../../src/storage/storage.ts';
import { SimDisk } from '../../src/testing/world/disk.ts';
import { ALL, filled, SIGNAL, settings } from './cleaned-log.ts';
import { A, chainOf, cleanBy, Fixture, fateOf, nextEntry, REPLICA, seeded, TestEnvironment, write } from './fixture.ts';

const ENTRIES = 30;

/** The open segment files. Write-ahead log files always stay open. */
const openFiles = ({ disk }: Fixture) => Array.from(disk.openFiles, ({ path }) => path).filter((path) => !path.includes('/wal/'));

interface Opened {
  readonly storage: BrokerStorage;
  readonly log: SegmentedLog;
}

/** Runs the work on a closed log once per disk operation, and fails that operation. Returns the number of runs. */
async function failingEachTime(work: (opened: Opened) => Promise<unknown>, isOpen: boolean): Promise<number> {
  for (let at = 1; ; at++) {
    const { fixture, storage, log } = await filled(new Fixture(), ENTRIES);
    if (!isOpen) await storage.closeLog(A);
    const { disk } = fixture;
    const failing = disk.operations + at;
    let failed = '';
    disk.intercept = ({ number, kind, path }) => {
      if (number !== failing) return undefined;
      failed = `${kind} of ${path}`;
      return 'EIO';
    };
    await work({ storage, log }).catch(() => {});
    disk.intercept = undefined;
    // After a fatal failure, the process would have ended.
    if (fixture.failures.length === 0) {
      await storage.closeLog(A);
      expect(openFiles(fixture), `after the ${at}th operation, ${failed}`).toEqual([]);
    }
    if (failed === '') return at - 1;
  }
}

it('a failure to open a log leaves no file open', async () => {
  expect(await failingEachTime(({ storage }) => storage.openLog(A, settings, REPLICA), false)).toBeGreaterThan(10);
}, 60_000);

it('a failure to clean a log leaves no file open', async () => {
  expect(await failingEachTime(({ log }) => log.clean(ALL, cleanBy(fateOf), SIGNAL), true)).toBeGreaterThan(10);
}, 60_000);

it('a failure to check a segment leaves no file open', async () => {
  const check = async ({ storage }: Opened) => storage.repairOf(A)?.check(1, async () => {});
  expect(await failingEachTime(check, true)).toBeGreaterThan(3);
}, 60_000);

it('a snapshot that is damaged or cannot be written leaves no file open', async () => {
  const { storage, log } = await filled(new Fixture(1), ENTRIES);
  const snapshot = await log.openSnapshot();
  const files = snapshot?.files ?? [];
  for (const isDamaged of [true, false]) {
    const fixture = new Fixture(2);
    const follower = await fixture.open();
    await follower.openLog(A, settings, REPLICA);
    const staging = await follower.stageSnapshot(A, files);
    for (const [file, { name, length }] of files.entries()) {
      const { bytes, checksum } = (await snapshot?.read(file, 0, length)) ?? { bytes: new Uint8Array(), checksum: 0 };
      expect(await staging.write(file, 0, bytes, checksum)).toBe(true);
      if (isDamaged && name.endsWith('.log')) fixture.disk.corrupt(fixture.disk.files().find((path) => path.endsWith(name)) ?? '', 100);
    }
    if (!isDamaged) fixture.disk.intercept = ({ kind, path }) => (kind === 'sync' && path.endsWith('.snapshot') ? 'EIO' : undefined);
    await expect(staging.verify()).rejects.toThrow();
    await staging.close().catch(() => {});
    await follower.closeLog(A);
    expect(openFiles(fixture)).toEqual([]);
  }
  await storage.close();
});

it('the unwritten bytes of a log that is closed and then deleted are subtracted only once', async () => {
  const fixture = new Fixture();
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  // A no-op alone does not create a segment file.
  const noop = nextEntry(undefined, { kind: EntryKind.noop });
  await storage.wal.append([write([noop], { hardState: { term: 1, vote: 0, commit: 1 } })]);
  log.append([noop]);
  expect(storage.unwrittenBytes).toBeGreaterThan(0);
  await log.close();
  await storage.deleteLog(A);
  expect(storage.unwrittenBytes).toBe(0);
});

it('a pooled file that is used after close does not stay open', async () => {
  const disk = new SimDisk(new TestEnvironment(), seeded(1));
  const pooled = new PooledDisk(disk, 4);
  const file = await pooled.open('a', { create: true });
  await file.write(0, [Uint8Array.of(1)]);
  await file.close();
  expect([...(await file.read(0, 1))]).toEqual([1]);
  await pooled.syncDirectory('');
  expect(disk.openFiles.size).toBe(0);
});

it('a failed read returns its buffer for reuse', async () => {
  const entries = chainOf(3, { bytes: 300_000 });
  const fixture = new Fixture(1, { walFileBytes: 4 << 20 });
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, { segmentBytes: 10e6 }, REPLICA);
  await storage.wal.append([write(entries, { hardState: { term: 1, vote: 0, commit: 3 } })]);
  log.append(entries);
  await log.flush();
  const before = await log.read(0, 3, 1 << 20);
  const memory = before.chunks[0]?.buffer;
  before.release?.();
  fixture.disk.intercept = ({ kind, path }) => (kind === 'read' && path.endsWith('.log') ? 'EIO' : undefined);
  await expect(log.read(0, 3, 1 << 20)).rejects.toThrow('EIO');
  fixture.disk.intercept = undefined;
  expect((await log.read(0, 3, 1 << 20)).chunks[0]?.buffer === memory).toBe(true);
});
