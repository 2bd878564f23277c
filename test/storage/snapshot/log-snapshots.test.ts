/** The snapshots of an open log: what followers read, and what is retained while they read. */
import { beforeEach, describe, expect, it } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import { countReferences } from '../../../src/base/counted-buffers.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import { SNAPSHOT_IDLE_MS } from '../../../src/storage/snapshot/log-snapshots.ts';
import { decodeSnapshot, writeSnapshot } from '../../../src/storage/snapshot/record.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import type { LogSettings, LogSnapshot } from '../../../src/storage/types.ts';
import { A, bytesOf, chainOf, checksums, entriesFrom, Fixture, groupKey, last, nextEntry, REPLICA, write } from '../fixture.ts';

const all = chainOf(30, { bytes: 300, records: 2 });
let fixture: Fixture;
let storage: BrokerStorage;
let log: SegmentedLog;

beforeEach(() => {
  fixture = new Fixture();
});

/** Writes ten segments of three entries each, with a snapshot at each roll. The last segment is full. */
async function filled(more: Partial<LogSettings> = {}): Promise<void> {
  storage = await fixture.open();
  const opened = await storage.openLog(A, { segmentBytes: 1_000, ...more }, REPLICA);
  log = opened.log as SegmentedLog;
  log.snapshotSource = (nextOffset, index) => Uint8Array.of(nextOffset, index);
  for (const entry of all) {
    await storage.wal.append([write([entry])]);
    log.append([entry]);
  }
  await log.flush();
  await storage.wal.append([]);
}

async function recordIn(snapshot: LogSnapshot) {
  const { bytes } = await snapshot.read(0, 0, snapshot.files[0]?.length ?? 0);
  return decodeSnapshot(bytes, checksums.crc32);
}

describe('the newest snapshot of a log', () => {
  it('frees a counted state once it is written, and gives a follower chunks that outlast it', async () => {
    await filled();
    const state = Uint8Array.of(1, 2, 3);
    countReferences(state);
    log.snapshotSource = () => state;
    await log.dropBefore(log.lastIndex + 1);
    const snapshot = (await log.openSnapshot())!;
    const { length } = snapshot.files[0]!;
    const chunks = [await snapshot.read(0, 0, 5), await snapshot.read(0, 5, length - 7), await snapshot.read(0, length - 2, 2)];
    snapshot.release();
    expect(state.buffer.detached).toBe(true);
    expect(decodeSnapshot(concat(chunks.map(({ bytes }) => bytes)), checksums.crc32)?.state).toEqual(Uint8Array.of(1, 2, 3));
  });

  it("consists of the last roll's record, with the owner's state, and the segment files up to that roll", async () => {
    await filled();
    expect(log.lastSnapshot).toEqual({ index: 27, nextOffset: 54 });
    const snapshot = (await log.openSnapshot())!;
    expect(snapshot).toMatchObject({ lastIndex: 27, lastTerm: 1 });
    const { chainHigh, chainLow } = all[26] as Entry;
    const chain = [chainHigh, chainLow].map((word) => word.toString(16).padStart(8, '0')).join('');
    expect(await recordIn(snapshot)).toEqual({
      group: `${'a'.repeat(32)}-0.0`,
      lastIndex: 27,
      lastTerm: 1,
      nextOffset: 54,
      chain,
      terms: [{ term: 1, index: 1, offset: 0 }],
      state: Uint8Array.of(54, 27),
      firstIndex: 1,
      firstReplicableIndex: 1,
      logStartOffset: 0,
      tombstoneFloor: 0,
      configuration: undefined,
    });
    expect(snapshot.files.map(({ name }) => name.replace(/^.*\./, ''))).toEqual(['snapshot', ...Array(9).fill(['entries', 'log']).flat()]);
    const payloads: Uint8Array[] = [];
    for (const [file, { name, length }] of snapshot.files.entries()) {
      const { bytes, checksum } = await snapshot.read(file, 10, length - 10);
      expect(checksum).toBe(checksums.crc32(bytes));
      if (name.endsWith('.log')) payloads.push(bytes);
    }
    const due = concat(
      [0, 3, 6, 9, 12, 15, 18, 21, 24].map((at) => concat(all.slice(at, at + 3).map(({ payload }) => payload)).subarray(10)),
    );
    expect(Buffer.compare(concat(payloads), due)).toBe(0);
    await expect(snapshot.read(0, 0, (snapshot.files[0]?.length ?? 0) + 1)).rejects.toThrow('a read is within the file');
  });

  it.each([
    { offset: 38, firstIndex: 19 },
    { offset: 60, firstIndex: 28 },
  ])('leaves out the segments below offset $offset, where the log starts, although they are not removed yet', async (expected) => {
    await filled();
    const earlier = await log.openSnapshot();
    const start = nextEntry(last(all), { kind: EntryKind.setLogStart, payload: encodeLogStart(expected.offset) });
    await storage.wal.append([write([start])]);
    log.append([start]);
    const snapshot = (await log.openSnapshot())!;
    const { firstIndex } = (await recordIn(snapshot))!;
    expect([firstIndex, (snapshot.files.length - 1) / 2]).toEqual([expected.firstIndex, (snapshot.lastIndex + 1 - firstIndex) / 3]);
    expect(await recordIn(snapshot)).toMatchObject({ firstReplicableIndex: firstIndex });
    earlier?.release();
  });

  it("is only its record if the owner's state covers all entries, and does not exist before the first roll", async () => {
    await filled({ stateAlone: true });
    expect((await log.openSnapshot())?.files).toHaveLength(1);
    const other = await storage.openLog(groupKey(1), { segmentBytes: 1e6 }, REPLICA);
    expect([other.log.lastSnapshot, await other.log.openSnapshot()]).toEqual([undefined, undefined]);
  });

  it('is not served if it is corrupt, and the next roll writes a new one', async () => {
    await filled();
    const path = fixture.disk.files().findLast((name) => name.endsWith('.snapshot')) ?? '';
    fixture.disk.corrupt(path, 40);
    const message = expect.stringMatching(/: the snapshot at entry 27 is damaged\. Check this disk\.$/);
    await expect(log.openSnapshot()).rejects.toThrow(expect.objectContaining({ code: 'STORAGE_ERROR', message }));
    expect(log.lastSnapshot?.index).not.toBe(27);
    const more = chainOf(1, { after: last(all), bytes: 300 });
    await storage.wal.append([write(more)]);
    log.append(more);
    await log.flush();
    expect((await log.openSnapshot())?.lastIndex).toBe(30);
  });
});

describe('while a follower reads a snapshot', () => {
  beforeEach(() => filled());

  it('its segments are kept until it is released', async () => {
    const first = (await log.openSnapshot())!;
    const second = (await log.openSnapshot())!;
    expect(await log.dropBefore(20)).toBe(1);
    first.release();
    first.release();
    expect(await log.dropBefore(20)).toBe(1);
    second.release();
    expect(await log.dropBefore(20)).toBe(19);
    await expect(second.read(1, 0, 1)).rejects.toMatchObject({
      code: 'OFFSET_OUT_OF_RANGE',
      message: 'The snapshot was released. Open another one.',
    });
    expect(bytesOf(await entriesFrom(log, 19))).toEqual(bytesOf(all.slice(18)));
  });

  it('its segments are kept while reads continue, however slowly, and for a minute afterwards', async () => {
    const snapshot = (await log.openSnapshot())!;
    for (let reads = 0; reads < 3; reads++) {
      fixture.environment.advance(SNAPSHOT_IDLE_MS);
      expect(await log.dropBefore(20)).toBe(1);
      await snapshot.read(1, 10 * reads, 10);
    }
    fixture.environment.advance(SNAPSHOT_IDLE_MS + 1);
    expect(await log.dropBefore(20)).toBe(19);
    await expect(snapshot.read(1, 0, 10)).rejects.toThrow('was released');
  });

  it('no segments are kept if opening it fails with a disk error', async () => {
    fixture.disk.intercept = ({ kind }) => (kind === 'size' ? 'EIO' : undefined);
    await expect(log.openSnapshot()).rejects.toThrow('EIO');
    fixture.disk.intercept = undefined;
    expect(await log.dropBefore(20)).toBe(19);
  });

  it('deleting the log releases it', async () => {
    const snapshot = (await log.openSnapshot())!;
    await storage.deleteLog(A);
    await expect(snapshot.read(0, 0, 10)).rejects.toThrow('was released');
  });
});

describe('the beginning of a log', () => {
  beforeEach(() => filled());

  it.each([
    [1, 1],
    [3, 1],
    [4, 4],
    [6, 4],
    [27, 25],
    [28, 28],
  ])('moves to the segment that holds entry %i when earlier entries are dropped, and survives a power cut', async (index, first) => {
    expect(await log.dropBefore(index)).toBe(first);
    expect([log.firstReplicableIndex, log.logStartOffset]).toEqual([first, 2 * (first - 1)]);
    expect(fixture.disk.files().filter((name) => name.endsWith('.log'))).toHaveLength(10 - Math.floor((first - 1) / 3));
    await expect(log.readEntries(first - 1, 1)).rejects.toThrow(`Entry ${first - 1} is below the first retained entry, ${first}`);
    await expect(log.read(2 * (first - 1) - 1, 60, 1)).rejects.toThrow(
      `Offset ${2 * (first - 1) - 1} is below the log's start, ${2 * (first - 1)}`,
    );
    fixture.disk.crash();
    fixture.restart();
    const again = await (await fixture.open()).openLog(A, { segmentBytes: 1_000 }, REPLICA);
    expect([again.whole, again.log.firstReplicableIndex, again.log.logStartOffset]).toEqual([true, first, 2 * (first - 1)]);
    expect(bytesOf([...(await entriesFrom(again.log, first)), ...again.tail])).toEqual(bytesOf(all.slice(first - 1)));
  });

  it('moves to the end for an index beyond the log, and the next entry keeps its index', async () => {
    expect(await log.dropBefore(31)).toBe(31);
    expect([log.sizeBytes, log.logStartOffset, log.nextOffset]).toEqual([0, 60, 60]);
    expect(await log.dropBefore(99)).toBe(31);
    const more = chainOf(2, { after: last(all) });
    await storage.wal.append([write(more)]);
    log.append(more);
    await log.flush();
    expect(bytesOf(await entriesFrom(log, 31))).toEqual(bytesOf(more));
  });
});

it('keeps the two newest snapshots that recovery can use, and falls back to the older if the newer is corrupt', async () => {
  await filled();
  const more = chainOf(1, { after: last(all), bytes: 300 });
  await storage.wal.append([write(more)]);
  log.append(more);
  await log.flush();
  const paths = fixture.disk.files().filter((name) => name.endsWith('.snapshot'));
  expect(paths.map((name) => Number(name.slice(-29, -9)) - 1)).toEqual([27, 30]);
  await storage.close();
  const opened = async () => (await (await fixture.open()).openLog(A, { segmentBytes: 1_000 }, REPLICA)).log.snapshot;
  expect(await opened()).toEqual({ index: 30, nextOffset: 60, state: Uint8Array.of(60, 30) });
  fixture.restart();
  fixture.disk.corrupt(last(paths), 40);
  expect(await opened()).toEqual({ index: 27, nextOffset: 54, state: Uint8Array.of(54, 27) });
});

it('a snapshot from an earlier release gets its missing fields before the entries that it covers are dropped', async () => {
  await filled();
  const known = await recordIn((await log.openSnapshot())!);
  await storage.close();
  const directory = last(fixture.disk.files().filter((name) => name.endsWith('.snapshot'))).replace(/\/[^/]*$/, '');
  const former = { ...known!, group: undefined, lastTerm: 0, chain: undefined };
  await writeSnapshot(fixture.disk, directory, former, checksums.crc32);
  fixture.restart();
  storage = await fixture.open();
  log = (await storage.openLog(A, { segmentBytes: 1_000 }, REPLICA)).log as SegmentedLog;
  expect(await log.dropBefore(20)).toBe(19);
  expect(await recordIn((await log.openSnapshot())!)).toEqual({ ...known, firstIndex: 19, firstReplicableIndex: 19, logStartOffset: 36 });
});
