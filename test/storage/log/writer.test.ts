/** When a log rolls a segment, and which entries wait to be written. */
import { beforeEach, describe, expect, it } from 'vitest';
import { LOG_ORIGIN } from '../../../src/entry/chain.ts';
import type { LogContext } from '../../../src/storage/log/context.ts';
import type { SharedRuns } from '../../../src/storage/log/shared-runs.ts';
import { LogTail } from '../../../src/storage/log/tail.ts';
import { LogWriter, MAX_SEGMENT_ENTRIES } from '../../../src/storage/log/writer.ts';
import { RepairedFiles } from '../../../src/storage/repair/repaired-files.ts';
import { SegmentList } from '../../../src/storage/segment/list.ts';
import type { LogSnapshots } from '../../../src/storage/snapshot/log-snapshots.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { A, chainOf, Fixture, groupKey, last, REPLICA, seeded, settings, TestEnvironment, write } from '../fixture.ts';

describe('the active segment', () => {
  let environment: TestEnvironment;
  let writer: LogWriter;
  beforeEach(() => {
    environment = new TestEnvironment();
    const context = { monotonicMs: environment.monotonicMs } as LogContext;
    const files = {
      segments: new SegmentList([], 1),
      shared: {} as SharedRuns,
      tail: new LogTail(),
      snapshots: {} as LogSnapshots,
      drained() {},
    };
    writer = new LogWriter(context, files, LOG_ORIGIN);
  });
  const limits = { segmentBytes: 1_000, segmentRecords: 50, segmentMs: 100 };
  const roll = (nextOffset: number) => writer.roll({ after: { ...LOG_ORIGIN, nextOffset }, snapshot: undefined });

  it('has room up to its limits of bytes, offsets and entries, and for anything while it is empty', () => {
    const room = (bytes: number, entries: number, nextOffset: number) => writer.hasRoom({ bytes, entries, nextOffset }, limits);
    expect([writer.atRoll, room(5_000, 1, 500)]).toEqual([true, true]);
    writer.planned(600, 1);
    expect([room(400, 1, 50), room(401, 1, 50), room(400, 1, 51)]).toEqual([true, false, false]);
    writer.planned(0, MAX_SEGMENT_ENTRIES - 3);
    expect([room(1, 2, 50), room(1, 3, 50)]).toEqual([true, false]);
    expect(writer.hasRoom({ bytes: 1, entries: 1, nextOffset: 1e9 }, { segmentBytes: 1_000 })).toBe(true);
    roll(50);
    expect([writer.mustRoll, writer.atRoll, room(5_000, 1, 500)]).toEqual([true, true, true]);
    writer.planned(1_000, 1);
    expect([room(0, 1, 100), room(0, 1, 101), room(1, 1, 100)]).toEqual([true, false, false]);
  });

  it('ages from its first entry, and is never old while it is empty', () => {
    const isOld = () => writer.isOld(limits);
    environment.advance(1_000);
    expect(isOld()).toBe(false);
    writer.planned(1, 1);
    environment.advance(60);
    writer.planned(1, 1);
    environment.advance(39);
    expect(isOld()).toBe(false);
    environment.advance(1);
    expect([isOld(), writer.isOld({ segmentBytes: 1 })]).toEqual([true, false]);
    roll(2);
    environment.advance(1_000);
    expect(isOld()).toBe(false);
    writer.planned(1, 1);
    environment.advance(99);
    expect(isOld()).toBe(false);
  });
});

it('unwritten bytes are counted until their log is flushed, closed or deleted', async () => {
  const storage = await new Fixture().open();
  const entries = chainOf(10, { bytes: 200 });
  const size = 10 * 248;
  const opened = async (partition: number) => {
    const { log } = await storage.openLog(groupKey(partition), settings, REPLICA);
    log.append(entries.slice(0, 4));
    log.append(entries.slice(4));
    return log;
  };
  const flushed = await opened(0);
  const closed = await opened(1);
  await opened(2);
  expect(storage.unwrittenBytes).toBe(3 * size);
  await flushed.flush();
  expect(storage.unwrittenBytes).toBe(2 * size);
  await closed.close();
  expect(storage.unwrittenBytes).toBe(size);
  await storage.deleteLog(groupKey(2));
  expect(storage.unwrittenBytes).toBe(0);
});

it('a disk error during a flush is reported to each caller, and the pending entries are not lost', async () => {
  const fixture = new Fixture();
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  const entries = chainOf(5);
  await storage.wal.append([write(entries)]);
  log.append(entries);
  fixture.disk.intercept = ({ kind, path }) => (kind === 'write' && path.endsWith('.log') ? 'EIO' : undefined);
  await Promise.all([expect(log.flush()).rejects.toThrow('EIO'), expect(log.flush()).rejects.toThrow('EIO')]);
  expect((await log.read(0, 5, 1e6)).nextOffset).toBe(5);
  fixture.disk.intercept = undefined;
  await log.flush();
  expect([log.writtenIndex, (await log.read(0, 5, 1e6)).nextOffset]).toEqual([last(entries).index, 5]);
});

it('files under repair are opened and closed once, and a failed write or sync is reported', async () => {
  const disk = new SimDisk(new TestEnvironment(), seeded(1));
  const failures: unknown[] = [];
  const seen: string[] = [];
  disk.intercept = ({ kind, path }) => {
    seen.push(`${kind} ${path}`);
    return undefined;
  };
  const files = new RepairedFiles(disk, 'segment', (error) => void failures.push(error));
  await files.write('log', 0, Uint8Array.of(1));
  await files.write('log', 1, Uint8Array.of(2));
  await files.open('entries');
  await files.sync();
  await files.close();
  expect(seen).toEqual([
    ...['open segment.log', 'write segment.log', 'write segment.log', 'open segment.entries'],
    ...['sync segment.log', 'sync segment.entries', 'close segment.log', 'close segment.entries'],
  ]);
  const failing = new RepairedFiles(disk, 'segment', (error) => void failures.push(error));
  await failing.open('log');
  disk.intercept = ({ kind }) => (kind === 'write' || kind === 'sync' ? 'EIO' : undefined);
  await expect(failing.write('log', 0, Uint8Array.of(1))).rejects.toThrow('EIO');
  await expect(failing.sync()).rejects.toThrow('EIO');
  expect(failures).toHaveLength(2);
});
