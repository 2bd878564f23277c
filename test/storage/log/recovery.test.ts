/** How a start recovers a log's directory, given how far the write-ahead log says that segments can be trusted. */
import { beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { BrokerId, DirectoryId, ReplicaId } from '../../../src/base/ids.ts';
import { encodeConfiguration } from '../../../src/entry/configuration.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { loadLog } from '../../../src/storage/log/recovery.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import { encodeTombstoneFloor } from '../../../src/storage/log/tombstone-floor.ts';
import { CleanedSegment } from '../../../src/storage/segment/cleaned.ts';
import { Segment } from '../../../src/storage/segment/segment.ts';
import { chainOf as chainText, describeConfiguration, type SegmentSnapshot, writeSnapshot } from '../../../src/storage/snapshot/record.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { checksums, nextEntry, seeded, TestEnvironment } from '../fixture.ts';

const voter = { replicaId: 5 as ReplicaId, brokerId: 1 as BrokerId, directoryId: 'b'.repeat(32) as DirectoryId };
const configuration = { voters: [voter], outgoing: [], learners: [] };
const config = encodeConfiguration(configuration);

/** Thirty entries, ten of each term. Batches have two records, and Raft's own entries none. */
const own: Readonly<Record<number, readonly [EntryKind, Uint8Array]>> = {
  5: [EntryKind.config, config],
  12: [EntryKind.setLogStart, encodeLogStart(7)],
  13: [EntryKind.setLogStart, encodeLogStart(3)],
  15: [EntryKind.tombstoneFloor, encodeTombstoneFloor(9)],
  16: [EntryKind.tombstoneFloor, encodeTombstoneFloor(4)],
};
const all: Entry[] = [];
for (let index = 1; index <= 30; index++) {
  const term = Math.ceil(index / 10);
  const [kind, payload] = own[index] ?? [];
  all.push(nextEntry(all.at(-1), payload === undefined ? { bytes: 100, records: 2, term } : { kind: kind as EntryKind, payload, term }));
}
const at = (index: number) => all[index - 1] as Entry;
const starts = (...terms: readonly number[]) =>
  terms.map((term) => ({ term, index: 10 * term - 9, offset: all[10 * term - 11]?.nextOffset ?? 0 }));

let disk: SimDisk;
beforeEach(async () => {
  disk = new SimDisk(new TestEnvironment(), seeded(1));
  await disk.makeDirectory('log');
});

async function segment(from: number, to: number): Promise<Segment> {
  const base = { index: from, offset: from === 1 ? 0 : at(from - 1).nextOffset, generation: 0 };
  const made = new Segment(disk, 'log', checksums, base, undefined);
  await made.append(all.slice(from - 1, to));
  await made.writeDeferred();
  await made.close();
  return made;
}

async function snapshot(lastIndex: number, more: Partial<SegmentSnapshot> = {}): Promise<void> {
  const end = at(lastIndex);
  const start = { logStartOffset: 0, firstIndex: 1, firstReplicableIndex: 1, tombstoneFloor: 0 };
  const position = { lastIndex, lastTerm: end.term, nextOffset: end.nextOffset, chain: chainText(end) };
  const terms = starts(1, 2, 3).filter(({ index }) => index <= lastIndex);
  const known = { group: 'a', terms, configuration: describeConfiguration({ index: 5, payload: config }), state: Uint8Array.of(lastIndex) };
  await writeSnapshot(disk, 'log', { ...position, ...start, ...known, ...more }, checksums.crc32);
}

const load = (synced: number | undefined) => loadLog({ disk, directory: 'log', checksums, log: silentLogger }, synced);
/** Returns a summary: where the log ends, its segments, and whether all synced data is present. */
async function loaded(synced: number | undefined) {
  const { last, segments, whole } = await load(synced);
  return [last.index, segments.map(({ base, rowCount }) => [base.index, rowCount]), whole ? 'whole' : 'not whole'];
}
const sizeOf = ({ segments }) => segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
const sizes = () =>
  disk
    .files()
    .filter((name) => /\.(log|control)$/.test(name))
    .reduce((sum, name) => sum + disk.sizeOf(name), 0);

async function three(): Promise<void> {
  for (const from of [1, 11, 21]) await segment(from, from + 9);
}

describe('an intact log', () => {
  beforeEach(three);

  it('recovers the terms, the configuration, and the highest start and floor from its entries', async () => {
    const log = await load(30);
    expect(log).toMatchObject({
      whole: true,
      terms: starts(1, 2, 3),
      configuration: { index: 5, configuration },
      start: { firstIndex: 1, firstReplicableIndex: 1, logStartOffset: 7 },
      tombstoneFloor: 9,
      snapshot: undefined,
      newestSnapshot: undefined,
    });
    expect(sizeOf(log)).toBe(sizes());
    const { index, term, nextOffset, chainHigh, chainLow } = at(30);
    expect(log.last).toMatchObject({ index, term, nextOffset, chainHigh, chainLow });
  });

  it('recovers the earlier state from a snapshot, and reads only the later entries', async () => {
    await snapshot(20, { logStartOffset: 11, tombstoneFloor: 12 });
    // The entries that the snapshot covers need not be read.
    for (const name of disk
      .files()
      .filter((path) => path.endsWith('.entries'))
      .slice(0, 2))
      disk.corrupt(name, 30);
    expect(await load(30)).toMatchObject({
      whole: true,
      terms: starts(1, 2, 3),
      configuration: { index: 5, configuration },
      start: { logStartOffset: 11 },
      tombstoneFloor: 12,
      snapshot: { index: 20, nextOffset: at(20).nextOffset, state: Uint8Array.of(20) },
      newestSnapshot: { lastIndex: 20, nextOffset: at(20).nextOffset },
    });
  });

  it('combines a snapshot in the middle of a segment with the rows after it', async () => {
    await snapshot(14, { logStartOffset: 2, tombstoneFloor: 1 });
    expect(await load(30)).toMatchObject({ whole: true, terms: starts(1, 2, 3), tombstoneFloor: 9, start: { logStartOffset: 2 } });
    await snapshot(11);
    await disk.remove(disk.files().find((name) => name.endsWith('15.snapshot')) ?? '');
    expect(await load(30)).toMatchObject({ terms: starts(1, 2, 3), start: { logStartOffset: 7 } });
  });

  it('ignores and removes a snapshot beyond the durable entries, because the log may differ there', async () => {
    await snapshot(10);
    await snapshot(20);
    expect((await load(15)).snapshot?.index).toBe(10);
    expect(disk.files().filter((name) => name.endsWith('.snapshot'))).toHaveLength(1);
  });

  it.each([
    [
      30,
      [
        30,
        [
          [1, 10],
          [11, 10],
          [21, 10],
        ],
        'whole',
      ],
    ],
    [
      25,
      [
        25,
        [
          [1, 10],
          [11, 10],
          [21, 5],
        ],
        'whole',
      ],
    ],
    [
      20,
      [
        20,
        [
          [1, 10],
          [11, 10],
        ],
        'whole',
      ],
    ],
    [
      11,
      [
        11,
        [
          [1, 10],
          [11, 1],
        ],
        'whole',
      ],
    ],
    [0, [0, [], 'whole']],
    [
      31,
      [
        30,
        [
          [1, 10],
          [11, 10],
          [21, 10],
        ],
        'not whole',
      ],
    ],
  ])('that is durable up to entry %i is truncated there, and the later files are removed', async (synced, due) => {
    expect(await loaded(synced)).toEqual(due);
    const payloads = all.slice(0, Math.min(30, synced)).reduce((sum, { payload }) => sum + payload.length, 0);
    expect([sizes(), sizeOf(await load(synced))]).toEqual([payloads, payloads]);
  });

  it('is trusted as far as it is readable if the durable index is unknown', async () => {
    expect(await loaded(undefined)).toEqual([
      30,
      [
        [1, 10],
        [11, 10],
        [21, 10],
      ],
      'whole',
    ]);
    disk.corrupt(disk.files().findLast((name) => name.endsWith('.log')) ?? '', 470);
    expect(await loaded(undefined)).toEqual([
      24,
      [
        [1, 10],
        [11, 10],
        [21, 4],
      ],
      'whole',
    ]);
  });
});

describe('a log with missing data', () => {
  const path = (index: number, extension: string) => disk.files().find((name) => name.endsWith(`${index}.${extension}`)) ?? '';

  it.each<[string, (() => unknown)[]]>([
    ['a row of its last segment', [three, () => disk.corrupt(path(21, 'entries'), 72 * 3)]],
    ['a row of an earlier segment that no snapshot covers', [three, () => disk.corrupt(path(11, 'entries'), 72 * 3)]],
    ['rows at the end of a segment', [() => segment(1, 9), () => segment(11, 20), () => segment(21, 30)]],
    ['its first segment', [() => segment(11, 20), () => segment(21, 30)]],
    [
      'the snapshot that covered the deleted entries',
      [() => segment(11, 30), () => snapshot(9, { firstIndex: 11, firstReplicableIndex: 11 })],
    ],
    ['everything', []],
  ])('is incomplete if it lost %s', async (_what, made) => {
    for (const step of made) await step();
    expect((await load(30)).whole).toBe(false);
  });

  it.each<[string, number | undefined]>([
    ['if the durable index is known', 30],
    ['if the durable index is unknown', undefined],
  ])('ends at its last intact row, even with a snapshot that reaches further, %s', async (_what, synced) => {
    await segment(1, 30);
    await snapshot(30);
    disk.corrupt(path(1, 'entries'), 72 * 12 + 3);
    expect(await load(synced)).toMatchObject({ last: { index: 12, term: 2 }, terms: starts(1, 2) });
    disk.corrupt(path(1, 'entries'), 3);
    expect(await load(synced)).toMatchObject({ last: { index: 0, term: 0, nextOffset: 0 }, terms: [], segments: [{ sizeBytes: 0 }] });
  });

  it('ends before its first segment if that has no intact row', async () => {
    await segment(11, 30);
    await snapshot(30, { firstIndex: 11, firstReplicableIndex: 11 });
    disk.corrupt(path(11, 'entries'), 3);
    for (const synced of [30, undefined])
      expect(await load(synced)).toMatchObject({ whole: false, last: { index: 10, nextOffset: at(10).nextOffset } });
  });

  it('is complete if its snapshot records the deletion, and earlier leftover segments are removed', async () => {
    await three();
    await snapshot(20, { firstIndex: 11, firstReplicableIndex: 15, logStartOffset: 22 });
    const { start, segments, whole } = await load(30);
    expect([segments.map(({ base }) => base.index), start, whole]).toEqual([
      [11, 21],
      { firstIndex: 11, firstReplicableIndex: 15, logStartOffset: 22 },
      true,
    ]);
    expect(disk.files().some((name) => /0001\.(log|entries|control)$/.test(name))).toBe(false);
  });

  it('ends at its snapshot if all entries were deleted on purpose', async () => {
    const { nextOffset } = at(30);
    await snapshot(30, { firstIndex: 31, firstReplicableIndex: 31, logStartOffset: nextOffset });
    const { last, start, whole, terms } = await load(30);
    expect([last.index, last.nextOffset, last.chainLow, whole, terms]).toEqual([30, nextOffset, at(30).chainLow, true, starts(1, 2, 3)]);
    expect(start).toEqual({ firstIndex: 31, firstReplicableIndex: 31, logStartOffset: nextOffset });
    await snapshot(30, { firstIndex: 31, firstReplicableIndex: 31, chain: undefined });
    expect((await load(30)).whole).toBe(false);
  });
});

describe('files left by a crash', () => {
  it('are removed if they belong to a segment without rows after the durable entries', async () => {
    await three();
    const begun = `log/${String(at(30).nextOffset).padStart(20, '0')}-${'31'.padStart(20, '0')}`;
    for (const name of [
      `${begun}.log`,
      `${begun}.control`,
      `${begun.replace('31', '29')}.1.log`,
      `${begun}.1.entries.aside`,
      'log/replica',
    ])
      await (await disk.open(name, { create: true })).close();
    expect(await loaded(30)).toEqual([
      30,
      [
        [1, 10],
        [11, 10],
        [21, 10],
      ],
      'whole',
    ]);
    expect(disk.files().filter((name) => !/(00[12]?1)\.(log|entries|control)$/.test(name))).toEqual(['log/replica']);
  });
});

describe('a log with a cleaned segment', () => {
  async function cleaned(from: number): Promise<void> {
    const was = await segment(from, from + 9);
    const made = await CleanedSegment.begin(disk, 'log', checksums, { ...was.base, generation: 1 });
    for await (const { rows, bytes } of was.batches(1e6)) await made.add(rows, bytes.subarray(0, 200));
    const end = (await was.lastRow())!;
    await made.finish(end);
    await made.publish(end);
  }

  it('is complete if its snapshot records the cleaning, and the original files are removed', async () => {
    await cleaned(1);
    await segment(11, 30);
    await snapshot(10, { firstReplicableIndex: 11 });
    expect(await loaded(30)).toEqual([
      30,
      [
        [1, 3],
        [11, 20],
      ],
      'whole',
    ]);
    expect(disk.files().filter((name) => name.endsWith('.log'))).toHaveLength(2);
    expect(sizeOf(await load(30))).toBe(sizes());
  });

  it.each<[string, number, Partial<SegmentSnapshot>]>([
    ['marks entries of that segment as replicable', 10, { firstReplicableIndex: 10 }],
    ['ends before that segment does', 9, { firstReplicableIndex: 11 }],
  ])('is incomplete if its snapshot %s', async (_what, lastIndex, more) => {
    await cleaned(1);
    await segment(11, 30);
    await snapshot(lastIndex, more);
    expect((await load(30)).whole).toBe(false);
  });

  it('continues in a new segment if the cleaned one is the last', async () => {
    await cleaned(1);
    await snapshot(10, { firstReplicableIndex: 11 });
    expect(await loaded(10)).toEqual([
      10,
      [
        [1, 3],
        [11, 0],
      ],
      'whole',
    ]);
    expect((await load(10)).last).toMatchObject({ index: 10, nextOffset: at(10).nextOffset });
    expect((await load(12)).whole).toBe(false);
  });
});
