/** The limits on a backup's extents and packs, and how many bytes they make a slow topic upload again. */
import { describe, expect, it } from 'vitest';
import { newBackupId, packKey } from '../../../src/bucket/keys.ts';
import { findGaps, MAX_SPARE_EXTENTS, reusableExtents } from '../../../src/features/backups/backup/extents.ts';
import { auditPacks, MAX_SMALL_PACKS, MAX_SMALL_PACKS_WITH_RECENT } from '../../../src/features/backups/backup/pack-audit.ts';
import { BLOCK_BYTES } from '../../../src/features/backups/backup/packs.ts';

describe('a partition that never gets a segment', () => {
  /** Runs a mock upload, in which an offset is a byte, for each of the amounts. */
  function backUp(amounts: number[]) {
    let entry = { generation: 0, index: 0, cleanedTo: 0, localFrom: 0, nextOffset: 0, extents: [] };
    let uploaded = 0;
    let mostSmall = 0;
    for (const amount of amounts) {
      const bounds = { ...entry, nextOffset: entry.nextOffset + amount };
      const extents = reusableExtents(entry, bounds);
      for (const gap of findGaps({ ...bounds, extents })) {
        for (let { baseOffset } = gap; baseOffset < gap.nextOffset; baseOffset += BLOCK_BYTES) {
          const length = Math.min(BLOCK_BYTES, gap.nextOffset - baseOffset);
          extents.push({ baseOffset, nextOffset: baseOffset + length, packRange: { length } });
          uploaded += length;
        }
      }
      entry = { ...bounds, extents: extents.sort((a, b) => a.baseOffset - b.baseOffset) };
      const full = extents.filter(({ packRange }) => packRange.length >= BLOCK_BYTES / 2).length;
      // A full extent may have one small neighbour, which no merge would save.
      mostSmall = Math.max(mostSmall, extents.length - 2 * full);
    }
    return { times: uploaded / entry.nextOffset, mostSmall };
  }

  it.each([
    [1_100, 3],
    [10_000, 2],
    [100_000, 2.1],
  ])('keeps few extents with %i bytes for each backup, and uploads them at most %d times', (bytes, limit) => {
    const { times, mostSmall } = backUp(Array(3_000).fill(bytes));
    expect(times).toBeLessThanOrEqual(limit);
    expect(mostSmall).toBeLessThanOrEqual(MAX_SPARE_EXTENTS + 2);
  });

  it('also merges the small extents between bursts', () => {
    const { times, mostSmall } = backUp(Array.from({ length: 1_000 }, (_, at) => (at % 20 === 0 ? BLOCK_BYTES : 2_000)));
    expect(times).toBeLessThan(1.1);
    expect(mostSmall).toBeLessThanOrEqual(MAX_SPARE_EXTENTS + 2);
  });
});

it.each([
  [MAX_SMALL_PACKS, 500, 0],
  [MAX_SMALL_PACKS + 1, 500, MAX_SMALL_PACKS + 1],
  [0, MAX_SMALL_PACKS_WITH_RECENT + 1, MAX_SMALL_PACKS_WITH_RECENT + 1],
])('of %i older and %i recent small packs, an audit has %i written again', async (older, recent, expected) => {
  const nowMs = 10_000;
  const segmentMs = 1_000;
  const packs = Array.from({ length: older + recent }, (_, at) => newBackupId(at, { uint32: () => 1 }));
  const listing = packs.map((pack, at) => ({
    key: packKey('c', pack),
    bytes: 100,
    modifiedMs: at < older ? nowMs - 2 * segmentMs : nowMs,
  }));
  const mockContext = {
    clusterId: 'c',
    buckets: { own: { objects: () => listing } },
    environment: { wallMs: () => nowMs },
    config: () => ({ segmentMs, deleteDelayMs: nowMs }),
  };
  const ranges = packs.map((pack) => ({ pack, position: 0, length: 100 }));
  expect((await auditPacks(mockContext, ranges)).wasteful).toEqual(packs.slice(0, expected));
});
