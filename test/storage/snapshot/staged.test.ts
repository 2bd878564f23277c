/** A snapshot from a leader: how it is verified, and the errors if it is not intact. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Entry } from '../../../src/entry/entry.ts';
import { CleanedSegment } from '../../../src/storage/segment/cleaned.ts';
import { Segment } from '../../../src/storage/segment/segment.ts';
import { chainOf as chainText, type SegmentSnapshot, snapshotName, writeSnapshot } from '../../../src/storage/snapshot/record.ts';
import { StagedSnapshot } from '../../../src/storage/snapshot/staged.ts';
import type { SnapshotFile } from '../../../src/storage/types.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { chainOf, checksums, last, seeded, TestEnvironment } from '../fixture.ts';

const DIRECTORY = 'groups/a.staged';
const all = chainOf(30, { records: 2 });
let disk: SimDisk;

beforeEach(async () => {
  disk = new SimDisk(new TestEnvironment(), seeded(1));
  await disk.makeDirectory(DIRECTORY);
  for (const name of ['', 'groups']) await disk.syncDirectory(name);
});

/** The record of a snapshot that ends with an entry. */
function recordOf(end: Entry, more: Partial<SegmentSnapshot> = {}): SegmentSnapshot {
  const { index: lastIndex, term: lastTerm, nextOffset } = end;
  const start = { firstIndex: 11, firstReplicableIndex: 11, logStartOffset: 20, tombstoneFloor: 0 };
  const position = { lastIndex, lastTerm, nextOffset, chain: chainText(end) };
  return { group: 'a', ...position, ...start, terms: [{ term: 1, index: 1 }], configuration: undefined, state: undefined, ...more };
}

async function segmentOf(entries: readonly Entry[], offset = (entries[0]?.nextOffset ?? 0) - 2): Promise<Segment> {
  const segment = new Segment(disk, DIRECTORY, checksums, { index: entries[0]?.index ?? 0, offset, generation: 0 }, undefined);
  await segment.append(entries);
  await segment.writeDeferred();
  await segment.close();
  return segment;
}

/** Opens all received files under the leader's names, with the record first. */
async function open(record: SegmentSnapshot): Promise<StagedSnapshot> {
  await writeSnapshot(disk, DIRECTORY, record, checksums.crc32);
  const name = snapshotName(record);
  const names = (await disk.list(DIRECTORY)).filter((other) => other !== name);
  const files = [name, ...names].map((each) => ({ name: each, length: disk.sizeOf(`${DIRECTORY}/${each}`) }));
  return StagedSnapshot.open(disk, DIRECTORY, 'a', files, checksums);
}

const notWhole = (how: string) =>
  expect.objectContaining({ code: 'STORAGE_ERROR', message: `The snapshot in ${DIRECTORY} is not intact: ${how}.` });

describe('a fully received snapshot', () => {
  const first = all.slice(10, 20);
  const second = all.slice(20);

  it('is accepted if its segments are consecutive up to the end in its record, and then survives a power cut', async () => {
    await segmentOf(first);
    await segmentOf(second);
    const record = recordOf(last(all));
    expect(await (await open(record)).verify()).toEqual(record);
    disk.crash();
    disk.restart();
    expect(await (await open(record)).verify()).toEqual(record);
  });

  it('may have only a state, or describe an empty log', async () => {
    await expect((await open(recordOf(last(all), { state: Uint8Array.of(1) }))).verify()).resolves.toMatchObject({ lastIndex: 30 });
    await expect((await open(recordOf(last(all), { firstIndex: 31 }))).verify()).resolves.toMatchObject({ lastIndex: 30 });
  });

  const followsNot = (index: number) => `the segment that starts at entry ${index} does not follow what is before it`;
  const endsDiffer = (index: number) => `the last entry of its segments (${index}) differs from that of its record (30)`;
  const otherChain = chainText({ chainHigh: last(all).chainHigh, chainLow: last(all).chainLow ^ 1 });
  it.each<[string, () => Promise<unknown>, SegmentSnapshot]>([
    ['it belongs to b', () => segmentOf(all.slice(10)), recordOf(last(all), { group: 'b' })],
    ['it has neither segments nor state', async () => {}, recordOf(last(all))],
    [endsDiffer(20), () => segmentOf(first), recordOf(last(all))],
    [endsDiffer(30), () => segmentOf(all.slice(10)), recordOf(last(all), { lastTerm: 2 })],
    [endsDiffer(30), () => segmentOf(all.slice(10)), recordOf(last(all), { nextOffset: 61 })],
    [endsDiffer(30), () => segmentOf(all.slice(10)), recordOf(last(all), { chain: otherChain })],
    [followsNot(11), () => segmentOf(all.slice(10)), recordOf(last(all), { firstIndex: 10 })],
    [followsNot(11), () => segmentOf(all.slice(10)), recordOf(last(all), { logStartOffset: 19 })],
    [followsNot(22), () => segmentOf(first).then(() => segmentOf(all.slice(21))), recordOf(last(all))],
    [followsNot(21), () => segmentOf(first).then(() => segmentOf(second, 41)), recordOf(last(all))],
    [
      'entry 21 does not continue the chain',
      () => segmentOf(first).then(() => segmentOf(chainOf(12, { after: all[18], records: 2, term: 5 }).slice(1))),
      recordOf(last(all)),
    ],
  ])('is refused when %s', async (how, sent, record) => {
    await sent();
    await expect((await open(record)).verify()).rejects.toThrow(notWhole(how));
  });

  it('is refused if its record is damaged or a file belongs to none of its segments', async () => {
    const record = recordOf(last(all), { state: new Uint8Array(5) });
    const staging = await open(record);
    disk.corrupt(`${DIRECTORY}/${snapshotName(record)}`, 30);
    await expect(staging.verify()).rejects.toThrow(notWhole('its record is damaged'));
    const name = `${'20'.padStart(20, '0')}-${'11'.padStart(20, '0')}.3.log`;
    await (await disk.open(`${DIRECTORY}/${name}`, { create: true })).write(0, [Uint8Array.of(1)]);
    await expect((await open(record)).verify()).rejects.toThrow(notWhole(`${name} belongs to no segment`));
  });

  it('may have cleaned segments only if its record marks their entries as not replicable', async () => {
    const was = await segmentOf(first);
    const cleaned = await CleanedSegment.begin(disk, DIRECTORY, checksums, { ...was.base, generation: 1 });
    for await (const { rows, bytes } of was.batches(1e6)) await cleaned.add(rows, bytes.subarray(0, 300));
    const end = (await was.lastRow())!;
    await cleaned.finish(end);
    await cleaned.publish(end);
    await was.remove();
    await segmentOf(second);
    const how = 'the segment that starts at entry 11 was cleaned, but the record does not say so';
    await expect((await open(recordOf(last(all), { firstReplicableIndex: 20 }))).verify()).rejects.toThrow(notWhole(how));
    await expect((await open(recordOf(last(all), { firstReplicableIndex: 21 }))).verify()).resolves.toMatchObject({ firstIndex: 11 });
  });
});

describe('a snapshot in transfer', () => {
  const name = `${'0'.repeat(20)}-${'31'.padStart(20, '0')}`;
  const files: SnapshotFile[] = [
    { name: `${name}.snapshot`, length: 40 },
    { name: `${name}.log`, length: 20 },
  ];
  const bytes = Uint8Array.from({ length: 10 }, (_, i) => i);
  const sum = checksums.crc32(bytes);

  it('writes chunks with a valid checksum at their position, and knows which are stored', async () => {
    const staging = await StagedSnapshot.open(disk, DIRECTORY, 'a', files, checksums);
    expect(await staging.storedChecksum(1, 0, 10)).toBeUndefined();
    expect(await staging.write(1, 5, bytes, sum ^ 1)).toBe(false);
    expect(await staging.storedChecksum(1, 0, 1)).toBeUndefined();
    expect(await staging.write(1, 5, bytes, sum)).toBe(true);
    expect([await staging.storedChecksum(1, 5, 10), await staging.storedChecksum(1, 5, 11)]).toEqual([sum, undefined]);
    await staging.close();
    expect(disk.bytes(`${DIRECTORY}/${name}.log`)).toEqual(Uint8Array.of(0, 0, 0, 0, 0, ...bytes));
  });

  it('resumes from existing files, removes foreign ones, and truncates those that are too long', async () => {
    for (const each of [`${name}.log`, `${name}.control`]) {
      const file = await disk.open(`${DIRECTORY}/${each}`, { create: true });
      await file.write(0, [new Uint8Array(50)]);
    }
    const staging = await StagedSnapshot.open(disk, DIRECTORY, 'a', files, checksums);
    expect(await disk.list(DIRECTORY)).toEqual([`${name}.log`]);
    await expect(staging.verify()).rejects.toThrow(notWhole('its record is damaged'));
    expect(disk.sizeOf(`${DIRECTORY}/${name}.log`)).toBe(20);
  });

  it('is synced after each 8 MiB', async () => {
    const staging = await StagedSnapshot.open(disk, DIRECTORY, 'a', files, checksums);
    const large = new Uint8Array(4 << 20);
    let syncs = 0;
    disk.intercept = ({ kind }) => {
      if (kind === 'sync') syncs++;
      return undefined;
    };
    const seen: number[] = [];
    for (let at = 0; at < 4; at++) {
      await staging.write(1, 0, large, checksums.crc32(large));
      seen.push(syncs);
    }
    expect(seen).toEqual([0, 1, 1, 2]);
  });

  it.each<[string, readonly SnapshotFile[]]>([
    ['truncated rows', [files[0]!, { name: `${name}.entries`, length: 73 }]],
    ['a length that is not an integer', [files[0]!, { name: `${name}.log`, length: 1.5 }]],
    ['a duplicate name', [files[0]!, files[1]!, files[1]!]],
    ['an unknown file extension', [files[0]!, { name: `${name}.index`, length: 5 }]],
    ['a name outside the directory', [files[0]!, { name: `../${name}.log`, length: 5 }]],
    ['a first file that is not the record', [files[1]!, files[0]!]],
  ])('is refused if it is offered with %s', async (_what, offered) => {
    const message = `The leader's offer is not a valid snapshot: it has ${offered.length} files, and the first is ${offered[0]?.name}.`;
    await expect(StagedSnapshot.open(disk, DIRECTORY, 'a', offered, checksums)).rejects.toThrow(
      expect.objectContaining({ code: 'INVALID_REQUEST', message }),
    );
  });
});
