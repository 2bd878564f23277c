/** One segment of a log, compared with the entries that were put into it. */
import { beforeEach, describe, expect, it } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { StoredBatches } from '../../../src/storage/segment/batches.ts';
import { decodeRows, isInLog } from '../../../src/storage/segment/rows.ts';
import { Segment } from '../../../src/storage/segment/segment.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { bytesOf, chainOf, checksums, last, nextEntry, seeded, TestEnvironment } from '../fixture.ts';

/** The segment begins in the middle of a log. It has multi-record batches, some no-ops, and some payloads that are not batches. */
const before = chainOf(3, { records: 5 });
const base = { index: 4, offset: 15, generation: 0 };
const all: Entry[] = [];
for (let i = 0; i < 200; i++) {
  const after = all.at(-1) ?? last(before);
  if (i % 9 === 4) all.push(nextEntry(after, { kind: EntryKind.noop }));
  else if (i % 9 === 7) all.push(nextEntry(after, { kind: EntryKind.producerExpiry, payload: new Uint8Array(i) }));
  else all.push(nextEntry(after, { bytes: 70 + (i % 5) * 30, records: 1 + (i % 3), timestamp: 1_000 + ((i * 37) % 210) }));
}
const batchRows = (read: StoredBatches | undefined) => (read?.rows ?? []).flatMap(decodeRows).filter(isInLog);
const batches = all.filter(({ recordCount }) => recordCount > 0);
const stored = concat(batches.map(({ payload }) => payload));
const end = last(all).nextOffset;
const timeOf = ({ payload }: Entry) => Number(new DataView(payload.buffer).getBigInt64(35));
const placeOf = (entry: Entry) => batches.slice(0, batches.indexOf(entry)).reduce((sum, { payload }) => sum + payload.length, 0);
const NO_ROOM = () => undefined;

let disk: SimDisk;
let reads: string[];

beforeEach(async () => {
  disk = new SimDisk(new TestEnvironment(), seeded(1));
  await disk.makeDirectory('log');
  await disk.syncDirectory('');
  reads = [];
  disk.intercept = ({ kind, path }) => {
    if (kind === 'read') reads.push(path.replace(/.*\./, ''));
    return undefined;
  };
});

const made = () => new Segment(disk, 'log', checksums, base, undefined);
/** The segment as a start finds it. Its rows are read on demand. */
const found = (rows = all.length) => new Segment(disk, 'log', checksums, base, { rows });

async function written(entries: readonly Entry[] = all): Promise<Segment> {
  const segment = made();
  for (let at = 0; at < entries.length; at += 70) await segment.append(entries.slice(at, at + 70));
  await segment.writeDeferred();
  return segment;
}

const path = (extension: string) => disk.files().find((name) => name.endsWith(`.${extension}`)) ?? '';

describe.each([
  ['written by this process', written],
  [
    'found at startup',
    async () => {
      await (await written()).close();
      return found();
    },
  ],
])('a segment %s', (_name, opened) => {
  it('returns the requested bytes of batches from any offset, with their rows', async () => {
    const segment = await opened();
    for (let offset = base.offset; offset < end; offset += 7) {
      for (const bytes of [1, 1_500, 100_000]) {
        const first = batches.find(({ nextOffset }) => nextOffset > offset) as Entry;
        const from = placeOf(first);
        const due = stored.subarray(from, from + Math.max(bytes, first.payload.length));
        const given: Uint8Array[] = [];
        const read = await segment.readBatches(offset, bytes, (length) => given[given.push(new Uint8Array(length).fill(7)) - 1]);
        expect(Buffer.compare(read?.bytes ?? Buffer.alloc(0), due), `${bytes} bytes from ${offset}`).toBe(0);
        expect(given.some(({ buffer }) => buffer === read?.bytes.buffer)).toBe(true);
        const begun = batches.filter((entry) => placeOf(entry) >= from && placeOf(entry) < from + due.length);
        expect(
          batchRows(read)
            .slice(0, begun.length)
            .map(({ index }) => index),
        ).toEqual(begun.map(({ index }) => index));
      }
    }
    expect(await segment.readBatches(end, 1, NO_ROOM)).toBeUndefined();
  });

  it('visits the headers of its batches between two offsets until the visitor stops', async () => {
    const segment = await opened();
    for (const [from, until] of [
      [0, end],
      [end - 40, end],
      [60, 61],
      [61, 200],
      [200, 200],
      [end, end + 9],
    ] as const) {
      const seen: number[] = [];
      const due = batches.filter(({ nextOffset }) => nextOffset > from && nextOffset <= until).map(({ nextOffset }) => nextOffset);
      const visit = (header: Uint8Array, nextOffset: number) => header.length === 61 && seen.push(nextOffset) > 0;
      expect(await segment.visitHeaders(from, until, visit)).toBe(true);
      expect(seen).toEqual(due);
    }
    let count = 0;
    expect(await segment.visitHeaders(0, end, () => ++count < 5)).toBe(false);
    expect(count).toBe(5);
  });

  it('returns entries for followers within the byte limit, but at least one', async () => {
    const segment = await opened();
    for (let at = 0; at < all.length; at += 13) {
      for (const maxBytes of [1, 700, 3_000]) {
        const entries = await segment.readEntries(base.index + at, maxBytes);
        const sizes = all.slice(at, at + entries.length + 1).map(({ payload }) => 48 + payload.length);
        const size = (count: number) => sizes.slice(0, count).reduce((sum, one) => sum + one, 0);
        expect(bytesOf(entries)).toEqual(bytesOf(all.slice(at, at + entries.length)));
        expect(entries.length === 1 || size(entries.length) <= maxBytes).toBe(true);
        expect(at + entries.length === all.length || size(entries.length + 1) > maxBytes).toBe(true);
      }
    }
  });

  it('finds the first batch at or after a time, and knows its maximum timestamp and size', async () => {
    const segment = await opened();
    expect(await segment.maxTimestamp()).toBe(Math.max(...batches.map(timeOf)));
    await segment.payloadEnds();
    expect(segment.sizeBytes).toBe(all.reduce((sum, { payload }) => sum + payload.length, 0));
    for (let time = 999; time < 1_212; time += 7) {
      const first = batches.find((entry) => timeOf(entry) >= time);
      const due = first && { baseOffset: first.nextOffset - first.recordCount, nextOffset: first.nextOffset };
      expect(await segment.batchForTime(time), `${time}`).toEqual(due);
    }
  });

  it('has a row for each of its entries, and for no other', async () => {
    const segment = await opened();
    expect([segment.rowCount, segment.lastIndex, (await segment.lastRow())?.index]).toEqual([200, 203, 203]);
    const indexes = await Promise.all([3, 4, 100, 203, 204].map(async (index) => (await segment.rowOf(index))?.index));
    expect(indexes).toEqual([undefined, 4, 100, 203, undefined]);
    const visited: number[] = [];
    expect(await segment.visitRows(190, ({ index }) => visited.push(index))).toBe(true);
    expect(visited).toEqual(all.slice(186).map(({ index }) => index));
  });

  it('yields all its batches in runs of about the requested size', async () => {
    const segment = await opened();
    const runs: Uint8Array[] = [];
    for await (const { rows, bytes } of segment.batches(1_000)) {
      expect(rows.reduce((sum, { length }) => sum + length, 0)).toBe(bytes.length);
      expect(bytes.length).toBeLessThanOrEqual(1_000);
      expect(bytes.length).toBeGreaterThan(800);
      runs.push(bytes);
      if (runs.length * 900 > stored.length - 1_000) break;
    }
    const given = concat(runs);
    expect(Buffer.compare(given, stored.subarray(0, given.length))).toBe(0);
    let single = 0;
    for await (const { rows } of segment.batches(1)) {
      expect(rows.map(({ index }) => index)).toEqual([batches[single]?.index]);
      if (++single === 5) break;
    }
    const whole: Uint8Array[] = [];
    for await (const { bytes } of segment.batches(1 << 20)) whole.push(bytes);
    expect(whole.map((bytes) => Buffer.compare(bytes, stored))).toEqual([0]);
  });

  it('lists its files, and reads bytes from them', async () => {
    const segment = await opened();
    const files = await segment.files();
    const name = '00000000000000000015-00000000000000000004';
    expect(files.map((file) => file.name)).toEqual([`${name}.entries`, `${name}.control`, `${name}.log`]);
    expect(files.map(({ length }) => length)).toEqual([72 * 200, expect.any(Number), stored.length]);
    expect(Buffer.compare(await segment.readFile(`${name}.log`, 100, 50), stored.subarray(100, 150))).toBe(0);
    await expect(segment.readFile('other.log', 0, 1)).rejects.toThrow('the file belongs to this segment');
  });
});

describe('reading headers', () => {
  it('takes one read for small batches, and one read per header for large ones', async () => {
    const small = await written();
    reads.length = 0;
    await small.visitHeaders(0, end, () => true);
    expect(reads.filter((file) => file === 'log')).toHaveLength(1);
    const other = new Segment(disk, 'log', checksums, { index: 1, offset: 0, generation: 0 }, undefined);
    await other.append(chainOf(5, { bytes: 20_000 }));
    await other.writeDeferred();
    reads.length = 0;
    await other.visitHeaders(0, 5, () => true);
    expect(reads.filter((file) => file === 'log')).toHaveLength(5);
  });
});

describe('the recovery of a segment', () => {
  const recovered = async (rows: number, verify = false) => {
    const segment = found(0);
    const seen: number[] = [];
    const count = await segment.recover(rows, ({ index }) => seen.push(index), verify);
    expect(seen).toEqual(all.slice(0, count).map(({ index }) => index));
    await segment.trim(await disk.list('log'));
    return segment;
  };

  it('keeps the durable entries, truncates the rest from all files, and continues from there', async () => {
    await (await written()).close();
    const segment = await recovered(50);
    const rest = all.slice(0, 50);
    const payloads = (kept: (entry: Entry) => boolean) => rest.filter(kept).reduce((sum, { payload }) => sum + payload.length, 0);
    const isBatch = ({ kind }: Entry) => kind === EntryKind.batch;
    expect(disk.sizeOf(path('entries'))).toBe(50 * 72);
    expect(disk.sizeOf(path('log'))).toBe(payloads(isBatch));
    expect(disk.sizeOf(path('control'))).toBe(payloads((entry) => !isBatch(entry)));
    await segment.append(all.slice(50, 120));
    expect(bytesOf(await segment.readEntries(4, 1e9))).toEqual(bytesOf(all.slice(0, 120)));
    expect(await segment.maxTimestamp()).toBe(Math.max(...all.slice(0, 120).filter(isBatch).map(timeOf)));
  });

  it('stops at a damaged row, and also at a damaged payload if payloads are verified', async () => {
    await (await written()).close();
    const at = placeOf(all[90] as Entry);
    disk.corrupt(path('log'), at + 65);
    expect((await recovered(1_000)).rowCount).toBe(200);
    disk.corrupt(path('entries'), 72 * 150);
    expect((await recovered(1_000)).rowCount).toBe(150);
    expect((await recovered(1_000, true)).rowCount).toBe(90);
  });
});

describe('a damaged segment', () => {
  const damaged = (what: string) =>
    expect.objectContaining({
      code: 'STORAGE_ERROR',
      message: `log/00000000000000000015-00000000000000000004.entries: ${what} is damaged. Read it from another replica, and check this disk.`,
    });

  it('names the entry with the corrupt row or payload, and returns the entries before it', async () => {
    const segment = await written();
    disk.corrupt(path('log'), placeOf(all[20] as Entry) + 65);
    disk.corrupt(path('control'), 0);
    const whole = async () => {
      for await (const _ of segment.batches(1_000));
    };
    await expect(whole()).rejects.toThrow(damaged('entry 24'));
    disk.corrupt(path('entries'), 72 * 100 + 30);
    await expect(segment.readEntries(24, 1)).rejects.toThrow(damaged('entry 24'));
    await expect(segment.readEntries(11, 1)).rejects.toThrow(damaged('entry 11'));
    expect((await segment.readEntries(12, 1e9)).map(({ index }) => index)).toEqual([12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23]);
    expect((await segment.readEntries(90, 1e9)).at(-1)?.index).toBe(103);
    await expect(segment.rowOf(104)).rejects.toThrow(damaged('entry 104'));
    expect(await segment.visitRows(90, () => {})).toBe(false);
    expect(await segment.visitRows(105, () => {})).toBe(true);
    await expect(found().batchForTime(0)).rejects.toThrow(damaged('entry 104'));
  });

  it('rejects an intact row that belongs to another entry', async () => {
    const segment = await written();
    const rows = disk.bytes(path('entries'));
    for (let i = 0; i < 72; i++) disk.corrupt(path('entries'), 72 * 10 + i, (rows[72 * 10 + i] ?? 0) ^ (rows[72 * 11 + i] ?? 0));
    await expect(segment.rowOf(14)).rejects.toThrow(damaged('entry 14'));
    expect((await segment.rowOf(15))?.index).toBe(15);
  });

  it('is read on the next attempt after a disk error', async () => {
    await (await written()).close();
    const segment = found();
    let failures = 1;
    disk.intercept = ({ kind }) => (kind === 'read' && failures-- > 0 ? 'EIO' : undefined);
    await expect(segment.batchForTime(0)).rejects.toThrow('EIO');
    expect((await segment.batchForTime(0))?.baseOffset).toBe(15);
    await segment.close();
    failures = 1;
    disk.intercept = ({ kind }) => (kind === 'open' && failures-- > 0 ? 'EIO' : undefined);
    await expect(segment.readEntries(4, 1)).rejects.toThrow('EIO');
    expect(await segment.readEntries(4, 1)).toHaveLength(1);
  });
});

describe('the files of a segment', () => {
  it('survive a power cut once they are synced, including their names, and a second sync does nothing', async () => {
    const segment = await written();
    await segment.sync();
    disk.crash();
    disk.restart();
    expect(bytesOf(await found().readEntries(4, 1e9))).toEqual(bytesOf(all));
    const again = made();
    await again.append(all);
    await again.sync();
    const { operations } = disk;
    await again.sync();
    expect(disk.operations).toBe(operations);
  });

  it('are synced for all concurrent callers, including data written during a sync', async () => {
    const segment = await written(all.slice(0, 100));
    const first = segment.sync();
    const appended = segment.append(all.slice(100)).then(() => segment.sync());
    await Promise.all([first, segment.sync(), appended]);
    disk.crash();
    disk.restart();
    expect(bytesOf(await found().readEntries(4, 1e9))).toEqual(bytesOf(all));
  });

  it('are removed with the segment, and later reads fail with the reason', async () => {
    const segment = await written();
    await segment.remove();
    expect(disk.files()).toEqual([]);
    const message = "log/00000000000000000015-00000000000000000004.log is no longer kept. Read from the log's start.";
    await expect(segment.readEntries(4, 1)).rejects.toThrow(expect.objectContaining({ code: 'OFFSET_OUT_OF_RANGE', message }));
    const other = await written();
    await other.retire(new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'deleted'));
    await expect(other.readEntries(4, 1)).rejects.toThrow('deleted');
    expect(disk.files()).toHaveLength(3);
  });
});

it('a segment may have more rows than are read at once', async () => {
  const many: Entry[] = [];
  for (let i = 0; i < 8_300; i++) many.push(nextEntry(many.at(-1), i % 100 === 99 ? { bytes: 61 } : { kind: EntryKind.noop }));
  const segment = new Segment(disk, 'log', checksums, { index: 1, offset: 0, generation: 0 }, undefined);
  await segment.append(many);
  const again = new Segment(disk, 'log', checksums, segment.base, { rows: many.length });
  expect(await again.recover(1e9, () => {}, false)).toBe(8_300);
  const offsets: number[] = [];
  expect(await again.visitHeaders(0, 83, (_header, nextOffset) => offsets.push(nextOffset) > 0)).toBe(true);
  expect(offsets).toEqual(Array.from({ length: 83 }, (_, i) => i + 1));
  expect(batchRows(await again.readBatches(0, 1e6, NO_ROOM))).toHaveLength(83);
  expect(await again.readEntries(1, 1e9)).toHaveLength(4_096);
  let length = 0;
  for await (const { bytes } of again.batches(1e6)) length += bytes.length;
  expect(length).toBe(83 * 61);
});
