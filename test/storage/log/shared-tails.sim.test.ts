/** When the memory for held tails is full, they go to files that all logs share. */
import { describe, expect, it } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { readDirectory } from '../../../src/storage/directory/identity.ts';
import { withFile } from '../../../src/storage/disk/files.ts';
import { readStored } from '../../../src/storage/inspection/directory.ts';
import { MAX_HELD_MS } from '../../../src/storage/log/held-tails.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import { MAX_RUNS_BYTES } from '../../../src/storage/log/shared-runs.ts';
import type { StorageSettings } from '../../../src/storage/storage.ts';
import { readRunRows } from '../../../src/storage/tails/file.ts';
import { SPARSE_MS } from '../../../src/storage/tails/shared-tails.ts';
import { batchesIn, bytesOf, checksums, entriesFrom, groupKey, hex, nextEntry, REPLICA } from '../fixture.ts';
import { ManyLogs, SETTINGS } from './many-logs.ts';

/** Each tail leaves the memory within 200 ms. */
const SHARING: StorageSettings = { walFileBytes: 256 * 1024, walFiles: 2, manyLogs: 0, heldTailsMemory: 0 };

async function started(count: number, rounds: number, settings: StorageSettings = {}, seed = 1): Promise<ManyLogs> {
  const broker = await new ManyLogs(count, { ...SHARING, ...settings }, seed).start();
  for (let round = 0; round < rounds; round++) await produce(broker, broker.all);
  return broker;
}

async function produce(broker: ManyLogs, ...given: Parameters<ManyLogs['produce']>): Promise<void> {
  await broker.produce(...given);
  await broker.settle();
}

const filesOf = ({ fixture }: ManyLogs) => fixture.disk.list('data/tails');
const versionOf = async ({ fixture: { disk } }: ManyLogs) => (await readDirectory({ disk, path: 'data', ...checksums }))?.version;

describe('busy logs with small tails', () => {
  it('share one file for each round, and need none of their own, across recycling and power cuts', async () => {
    const broker = await started(100, 3);
    await broker.turnFiles(3);
    expect([broker.operations, (await filesOf(broker)).length, broker.storage.unwrittenBytes]).toEqual([[], 3, 0]);
    await broker.cutPower();
    await produce(broker, broker.all);
    expect([broker.operations, (await filesOf(broker)).length, await versionOf(broker)]).toEqual([[], 4, 3]);
  });

  it.each([
    [4, 1],
    [3, 0],
  ])('write a tail of 50 kB to its segment unless there are more than %i logs', async (crowdedLogs, writtenIndex) => {
    const broker = await started(4, 0, { crowdedLogs, walFileBytes: 1 << 20 });
    await produce(broker, broker.all, { bytes: 50_000 });
    expect(broker.log(0).writtenIndex).toBe(writtenIndex);
    await broker.cutPower();
  });

  it('end a segment at a roll that comes while its shared runs are being read (broker seed 200151)', async () => {
    const broker = await started(2, 1);
    const log = broker.log(1) as SegmentedLog;
    const second = nextEntry(broker.entries[1]?.at(-1));
    log.configure({ segmentBytes: 1 });
    const writing = log.write();
    await Promise.resolve();
    log.append([second]);
    await writing;
    log.append([nextEntry(second)]);
    await log.flush();
    expect(broker.fixture.disk.files().filter((name) => name.endsWith('.entries'))).toHaveLength(3);
  });

  it('do not keep a file for long after the logs of a large topic in it were deleted', async () => {
    const broker = await started(32, 1);
    for (const at of broker.all.slice(2)) await broker.storage.deleteLog(groupKey(at));
    expect(await filesOf(broker)).toHaveLength(1);
    broker.fixture.environment.advance(SPARSE_MS);
    await broker.settle();
    expect([await filesOf(broker), broker.log(0).writtenIndex]).toEqual([[], 1]);
  });

  it('share a file instead of syncing their segments when the write-ahead log cannot carry them', async () => {
    const broker = await started(100, 0, { heldTailsMemory: 1 << 30 });
    for (let round = 0; round < 8; round++) await produce(broker, broker.all, { bytes: 1_500 });
    expect(broker.operations).toEqual([]);
    expect(await filesOf(broker)).not.toEqual([]);
    await broker.cutPower();
  });

  it.each([{ sharedTailsBytes: 0 }])('are written to segments with %o', async (settings) => {
    const broker = await started(3, 2, settings);
    expect([await broker.fixture.disk.exists('data/tails'), await versionOf(broker), broker.log(1).writtenIndex]).toEqual([false, 1, 2]);
  });

  it('are read as one log, from segments, shared files and memory', async () => {
    const broker = await started(2, 2);
    const log = broker.log(1);
    await log.flush();
    for (const timestamp of [5_000, 3_000]) await produce(broker, [1], { records: 2, timestamp });
    await broker.produce([1], { kind: EntryKind.noop });
    await produce(broker, [1], { timestamp: 4_000 });
    await broker.produce([1], { timestamp: 6_000 });
    const entries = must(broker.entries[1], 'the log has entries');
    const batches = entries.filter(({ recordCount }) => recordCount > 0);
    for (const maxBytes of [1, 1e6]) {
      const read: string[] = [];
      for (let offset = 0; offset < log.nextOffset;) {
        const { chunks, nextOffset } = await log.read(offset, log.nextOffset, maxBytes);
        read.push(...chunks.flatMap(batchesIn).map(hex));
        offset = nextOffset;
      }
      expect(read).toEqual(batches.map(({ payload }) => hex(payload)));
      expect(bytesOf(await entriesFrom(log, 4, maxBytes))).toEqual(bytesOf(entries.slice(3)));
    }
    const ends: number[] = [];
    await log.scanBatchHeaders(1, (_, nextOffset) => ends.push(nextOffset));
    expect(ends).toEqual([2, 4, 6, 7, 8]);
    const times = [log.offsetForTime(2_000), log.offsetForTime(3_500, 4), log.offsetForTime(4_500, 4), log.offsetForTime(7_000)];
    expect([await Promise.all(times), log.writtenIndex]).toEqual([[2, 6, 7, undefined], 2]);
  });

  it('count for size and for retention, also after a restart', async () => {
    const broker = await started(2, 3);
    await broker.cutPower();
    const [segment] = broker.log(1).segments();
    expect([broker.log(1).sizeBytes, segment?.sizeBytes, await segment?.maxTimestamp()]).toEqual([300, 300, 1_003]);
  });

  it('are found by the inspection of the directory', async () => {
    const broker = await started(2, 3);
    await broker.storage.close();
    const { replicas, damage } = await readStored({ disk: broker.fixture.disk, path: 'data', ...checksums });
    expect([damage, replicas.map(({ wal }) => bytesOf(wal?.entries ?? []))]).toEqual([[], broker.entries.map(bytesOf)]);
  });

  it('are not shared behind entries that are written but not synced (B25)', async () => {
    const broker = await started(2, 0);
    await broker.produce(broker.all);
    await broker.log(0).flush();
    await (broker.log(1) as SegmentedLog).write();
    await produce(broker, broker.all);
    const areShared = broker.logs.map((log) => (log as SegmentedLog).hasSharedRuns);
    await broker.turnFiles(3);
    await broker.cutPower();
    expect(areShared).toEqual([true, false]);
  });

  it('lose nothing wherever the power is cut', async () => {
    for (let at = 1, isCut = true; isCut; at++) {
      const broker = await started(3, 1, { sharedTailsBytes: 1_000 }, at);
      isCut = await broker.fixture.cutPower(at, async () => {
        for (let round = 0; round < 3; round++) await produce(broker, broker.all);
      });
      await broker.cutPower();
    }
  });
});

describe('shared files are removed', () => {
  it('when a log has enough in them for a write', async () => {
    const broker = await started(2, 0);
    const rounds = Math.floor(MAX_RUNS_BYTES / 30_000);
    for (let round = 0; round < rounds; round++) await produce(broker, [1], { bytes: 30_000 });
    expect([(await filesOf(broker)).length, broker.log(1).writtenIndex]).toEqual([rounds, 0]);
    await produce(broker, [1], { bytes: 30_000 });
    expect([await filesOf(broker), broker.log(1).writtenIndex]).toEqual([[], rounds + 1]);
  });

  it('when they take too much space, oldest first', async () => {
    const broker = await started(3, 0, { sharedTailsBytes: 2_500 });
    for (const at of broker.all) await produce(broker, [at], { bytes: 1_000 });
    expect([await filesOf(broker), broker.logs.map(({ writtenIndex }) => writtenIndex)]).toEqual([
      ['0000000002.tails', '0000000003.tails'],
      [1, 0, 0],
    ]);
  });

  it('after ten minutes', async () => {
    const broker = await started(3, 2);
    broker.fixture.environment.advance(MAX_HELD_MS);
    await broker.settle();
    expect([await filesOf(broker), broker.logs.map(({ writtenIndex }) => writtenIndex)]).toEqual([[], [2, 2, 2]]);
    await broker.cutPower();
  });

  it('when their logs are deleted, and a new replica gets nothing from them', async () => {
    const broker = await started(2, 2);
    await broker.storage.deleteLog(groupKey(1));
    await broker.storage.openLog(groupKey(1), SETTINGS, REPLICA);
    broker.entries[1] = [];
    await broker.cutPower();
    expect([broker.log(1).lastIndex, (await filesOf(broker)).length]).toEqual([0, 2]);
    await broker.storage.deleteLog(groupKey(0));
    await broker.settle();
    expect(await filesOf(broker)).toEqual([]);
  });
});

describe('damage in a shared file', () => {
  const SECOND = 'data/tails/0000000002.tails';

  async function damage({ fixture: { disk } }: ManyLogs, where: 'run' | 'row'): Promise<void> {
    await withFile(disk, SECOND, async (file) => {
      const { rows } = await readRunRows(file, checksums.crc32);
      const last = must(rows.at(-1), 'the file has runs');
      expect(last.group).toBe(groupKey(1));
      // The byte in the run is part of the batch's base offset, which the batch's own checksum does not cover.
      await file.writeSynced(where === 'run' ? last.position + 50 : (await file.size()) - 10, [Uint8Array.of(0xee)]);
    });
  }

  it.each(['run', 'row'] as const)('to a %s makes its log incomplete, and no other (B22)', async (where) => {
    const broker = await started(2, 3);
    await broker.storage.close();
    await damage(broker, where);
    const stored = await readStored({ disk: broker.fixture.disk, path: 'data', ...checksums });
    expect([stored.damage[0]?.file, stored.replicas.map(({ wal }) => wal?.whole)]).toEqual([SECOND, [true, false]]);
    const storage = await broker.fixture.open();
    expect(await storage.openLog(groupKey(0), SETTINGS, REPLICA)).toMatchObject({ whole: true, log: { lastIndex: 3 } });
    expect(await storage.openLog(groupKey(1), SETTINGS, REPLICA)).toMatchObject({ whole: false, gapless: false, log: { lastIndex: 1 } });
  });

  it.each([
    ['a read', (broker: ManyLogs) => expect(broker.log(1).read(0, 3, 1e6)).rejects.toMatchObject({ code: 'STORAGE_ERROR' })],
    ['a write', (broker: ManyLogs) => broker.log(1).flush()],
    ['the scrubber', (broker: ManyLogs) => broker.storage.repairOf(groupKey(1))?.renewSnapshots(async () => {})],
  ])('that %s finds is reported, and reaches no segment, while the other logs go on (B23)', async (_, find) => {
    const broker = await started(2, 3);
    const losses: unknown[] = [];
    broker.storage.onLoss = (...loss) => void losses.push(loss);
    await damage(broker, 'run');
    await find(broker);
    expect(losses).toEqual([[groupKey(1), expect.stringContaining(`${SECOND}: entries 2 to 2`)]]);
    await broker.produce(broker.all);
    await broker.storage.closeLog(groupKey(1));
    await broker.log(0).flush();
    await broker.turnFiles(3);
    const written = broker.logs.map(({ writtenIndex }) => writtenIndex);
    expect([written, broker.fixture.failures, broker.storage.unwrittenBytes]).toEqual([[4, 0], [], 0]);
  });
});

it('after the loss of the write-ahead log, a log keeps what the shared files have, but is not whole', async () => {
  const broker = await started(2, 3);
  await broker.storage.close();
  await broker.fixture.disk.removeTree('data/wal');
  const { log, whole } = await (await broker.fixture.open()).openLog(groupKey(1), SETTINGS, REPLICA, true);
  expect([whole, log.writtenIndex, bytesOf(await entriesFrom(log))]).toEqual([false, 3, bytesOf(broker.entries[1] ?? [])]);
});
