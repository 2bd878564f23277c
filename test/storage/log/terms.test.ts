/** The offsets at which terms begin, above all in logs from a release that did not store them. */
import { beforeEach, describe, expect, it } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import { epochOfOffset } from '../../../src/broker/partition/leader-epochs.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { readFile } from '../../../src/storage/disk/files.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import { INDEX_ROW_BYTES } from '../../../src/storage/segment/rows.ts';
import { decodeSnapshot, writeSnapshot } from '../../../src/storage/snapshot/record.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import { ALL, open, SIGNAL } from '../cleaned-log.ts';
import { checksums, cleanBy, Fixture, nextEntry, write } from '../fixture.ts';

/** Each term has a no-op and four batches of one record. A segment holds thirteen batches. */
const EXACT = Array.from({ length: 8 }, (_, at) => ({ term: at + 1, index: 5 * at + 1, offset: 4 * at }));

let fixture: Fixture;
let storage: BrokerStorage;
let log: SegmentedLog;

beforeEach(async () => {
  fixture = new Fixture();
  ({ storage, log } = await open(fixture));
  let entry: Entry | undefined;
  for (const { term } of EXACT) {
    for (let at = 0; at < 5; at++) {
      entry = nextEntry(entry, at === 0 ? { kind: EntryKind.noop, term } : { bytes: 300, records: 1, term });
      await storage.wal.append([write([entry], { hardState: { term, vote: 0, commit: entry.index } })]);
      log.append([entry]);
    }
  }
  await log.flush();
  await storage.wal.append([]);
});

/** Restarts, with the snapshots that an earlier release would have left if it had run from this term on. */
async function restart(withoutOffsetsFrom = Number.POSITIVE_INFINITY): Promise<void> {
  await storage.close();
  const { disk } = fixture;
  for (const path of disk.files().filter((name) => name.endsWith('.snapshot'))) {
    const snapshot = must(decodeSnapshot(await readFile(disk, path), checksums.crc32), 'the snapshot is intact');
    const terms = snapshot.terms.map((each) => (each.term < withoutOffsetsFrom ? each : { term: each.term, index: each.index }));
    await writeSnapshot(disk, path.slice(0, path.lastIndexOf('/')), { ...snapshot, terms }, checksums.crc32);
  }
  ({ storage, log } = await open(fixture));
}

function keepOnly(...offsets: number[]): Promise<unknown> {
  const clean = cleanBy((offset) => (offsets.includes(offset) ? 'kept' : 'gone'));
  return log.clean(ALL, clean, SIGNAL);
}

const offsets = () => log.terms.map(({ offset, isUpperBound }) => (isUpperBound ? `at most ${offset}` : offset));

describe.each([
  ['compaction', () => keepOnly()],
  ['retention', () => log.dropBefore(35)],
])('the offsets of terms survive %s', (_, remove) => {
  it.each([
    ['this release wrote the log', undefined],
    ['an earlier release wrote it', 1],
    ['an earlier release continued it', 3],
  ])('if %s', async (_, from) => {
    await restart(from);
    await remove();
    expect(log.firstReplicableIndex).toBeGreaterThan(31);
    await restart();
    expect(log.terms).toEqual(EXACT);
  });
});

describe('an offset that an earlier release did not store', () => {
  it('is exact after compaction if the last batch before it remains, and otherwise that of the next batch', async () => {
    await keepOnly(3, 10, 11, 12, 21);
    await restart(1);
    expect(offsets()).toEqual([0, 4, 'at most 10', 12, 'at most 21', 'at most 21', 'at most 25', 28]);
  });

  it("is the log's start after retention", async () => {
    await log.dropBefore(20);
    await restart(1);
    expect(offsets()).toEqual([0, 'at most 13', 'at most 13', 'at most 13', 16, 20, 24, 28]);
  });

  it("is that of the next term if the entry's row is damaged", async () => {
    const rows = fixture.disk.files().find((name) => name.endsWith('.entries')) as string;
    fixture.disk.corrupt(rows, 5 * INDEX_ROW_BYTES + 10);
    await restart(1);
    expect(offsets()).toEqual([0, 'at most 8', 8, 12, 16, 20, 24, 28]);
  });

  it('never gives an offset the wrong leader epoch', async () => {
    await keepOnly(3, 10, 11);
    await restart(1);
    const mockPartition = { log } as unknown as Partition;
    expect([3, 9, 10, 28].map((offset) => epochOfOffset(mockPartition, offset))).toEqual([1, -1, 3, 8]);
  });
});
