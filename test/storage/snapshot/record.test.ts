import { beforeEach, describe, expect, it, test } from 'vitest';
import { crc32 } from '../../../src/platform/crc32.ts';
import {
  chainOf,
  decodeSnapshot,
  describeConfiguration,
  encodeSnapshot,
  oldSnapshots,
  positionOf,
  readSnapshot,
  type SegmentSnapshot,
  snapshotName,
  writeSnapshot,
} from '../../../src/storage/snapshot/record.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { readGolden } from '../../golden/files.ts';
import { seeded, TestEnvironment } from '../fixture.ts';

test('a snapshot with any bit flipped is read as damaged, not as another version or as having no state', () => {
  const bytes = readGolden('segment-snapshot-v4');
  expect(decodeSnapshot(bytes, crc32)?.state).toBeDefined();
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    const flipped = bytes.slice();
    flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    expect(decodeSnapshot(flipped, crc32), `bit ${bit}`).toBeUndefined();
  }
});

const newest = decodeSnapshot(readGolden('segment-snapshot-v4'), crc32) as SegmentSnapshot;

describe('a snapshot from an earlier release', () => {
  it.each([
    [3, {}],
    [2, { firstIndex: newest.firstReplicableIndex, tombstoneFloor: 0 }],
    [1, { group: undefined, chain: undefined, logStartOffset: 0, firstIndex: 1, firstReplicableIndex: 1, tombstoneFloor: 0 }],
  ])('of version %i is read, with defaults for the missing fields', (version, lacks) => {
    expect(decodeSnapshot(readGolden(`segment-snapshot-v${version}`), crc32)).toEqual({ ...newest, ...lacks });
  });

  it.each([
    [[], 0],
    [[2, 3, 7], 7],
  ])('of version 1 takes its last term from its list of terms: %j', (terms, last) => {
    const bytes = encodeSnapshot({ ...newest, terms: terms.map((term) => ({ term, index: term })) }, crc32);
    const view = new DataView(bytes.buffer);
    view.setUint16(4, 1);
    view.setUint32(8, crc32(bytes.subarray(12)));
    expect(decodeSnapshot(bytes, crc32)?.lastTerm).toBe(last);
  });
});

describe('a snapshot', () => {
  it('keeps its state, and distinguishes an empty state from none', () => {
    for (const state of [undefined, new Uint8Array(), Uint8Array.of(1, 2)]) {
      const bytes = encodeSnapshot({ ...newest, state }, crc32);
      expect(decodeSnapshot(bytes, crc32)).toEqual({ ...newest, state });
      for (const length of [0, 15]) expect(decodeSnapshot(bytes.subarray(0, length), crc32)).toBeUndefined();
    }
  });

  it('records the log position, with leading zeros in both halves of the chain hash', () => {
    const position = { chainHigh: 0x00000abc, chainLow: 0xf0000001 };
    expect(chainOf(position)).toBe('00000abcf0000001');
    const { lastIndex: index, lastTerm: term, nextOffset } = newest;
    expect(positionOf({ ...newest, chain: chainOf(position) })).toEqual({ index, term, nextOffset, ...position });
    expect(positionOf({ ...newest, chain: undefined })).toBeUndefined();
    expect(describeConfiguration({ index: 7, payload: Uint8Array.of(0, 0xab) })).toEqual({ index: 7, payload: '00ab' });
    expect(describeConfiguration(undefined)).toBeUndefined();
  });
});

describe('the snapshots of a log', () => {
  let disk: SimDisk;
  beforeEach(async () => {
    disk = new SimDisk(new TestEnvironment(), seeded(1));
    await disk.makeDirectory('log');
    for (const lastIndex of [10, 20, 30]) await writeSnapshot(disk, 'log', at(lastIndex), crc32);
  });
  const at = (lastIndex: number): SegmentSnapshot => ({ ...newest, lastIndex, nextOffset: 2 * lastIndex });
  const found = async (lastIndex: number) => (await readSnapshot(disk, 'log', lastIndex, crc32))?.lastIndex;

  it('are searched for the newest intact one that is not beyond the trusted index', async () => {
    expect(await disk.list('log')).toEqual([10, 20, 30].map((index) => snapshotName(at(index))));
    expect(snapshotName(at(20))).toBe('00000000000000000040-00000000000000000021.snapshot');
    expect(await Promise.all([9, 10, 19, 20, 99].map(found))).toEqual([undefined, 10, 10, 20, 30]);
    disk.corrupt(`log/${snapshotName(at(20))}`, 30);
    expect(await Promise.all([29, 30].map(found))).toEqual([10, 30]);
    expect((await readSnapshot(disk, 'log', 99, crc32, [snapshotName(at(10)), 'replica']))?.lastIndex).toBe(10);
  });

  it('can be removed, except for the two newest that recovery can use and those that it cannot use yet', () => {
    const names = [10, 20, 30, 40, 50].map((index) => snapshotName(at(index)));
    expect([9, 29, 30, 39, 50].map((synced) => oldSnapshots(names, synced).length)).toEqual([0, 0, 1, 1, 3]);
    expect(oldSnapshots(names, 50)).toEqual(names.slice(0, 3));
    expect(oldSnapshots([...names, 'replica'], 50)).toEqual(names.slice(0, 3));
  });
});
