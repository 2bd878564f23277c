import { expect, test } from 'vitest';
import { IdArrivals, MAX_ARRIVALS, MAX_SKIPPED_BLOCKS } from '../../../src/broker/partition/id-arrivals.ts';
import { type IdRow, RowKind } from '../../../src/queue/ids/id-row.ts';
import { FIRST_KEY, IdTable } from '../../../src/queue/ids/id-table.ts';
import { JobIds } from '../../../src/queue/ids/job-ids.ts';
import { BLOCK_OFFSETS, OffsetSet } from '../../../src/queue/ids/offset-set.ts';
import { isInWindow } from '../../../src/queue/ids/window.ts';
import { PartitionQueues } from '../../../src/queue/partition-queues.ts';
import type { Replica } from '../../../src/raft/types.ts';
import { MAX_SCHEDULED_MS } from '../../../src/record/schedule.ts';
import { ByteReader, ByteWriter } from '../../../src/rsm/codec.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';

const inOrder = (a: IdRow, b: IdRow) => a.hash[0] - b.hash[0] || a.hash[1] - b.hash[1] || a.hash[2] - b.hash[2] || b.offset - a.offset;

function bytesOf(table: IdTable): Uint8Array {
  const w = new ByteWriter();
  table.write(w);
  return w.finish();
}

test.each(seeds([], 1))('seed %i: a table of ids behaves like a sorted list, whatever its pages are', (seed) => {
  const random = new SeededRandom(seed);
  const table = new IdTable();
  const word = () => random.below(8) * 2 ** 29;
  let model: IdRow[] = [];
  let offset = 2 ** 47;
  for (const removed of [0.2, 0.9, 1]) {
    for (let left = 1_000; left > 0; left--) {
      const row: IdRow = { hash: [word(), word(), word()], offset: offset++, kind: RowKind.cancelled, timeMs: MAX_SCHEDULED_MS - left };
      model.push(row);
      table.set(row);
    }
    model.sort(inOrder);
    const previous = model.map(({ hash }, at) => (`${model[at + 1]?.hash}` === `${hash}` ? model[at + 1]?.offset : undefined));
    expect(model.map((row) => table.before(row.hash, row.offset)?.offset)).toEqual(previous);
    expect(table.delete({ ...model[0]!, timeMs: 0 })).toBe(false);
    model = model.filter((row) => !(random.chance(removed) && table.delete(row)));
    const restored = new IdTable();
    restored.read(new ByteReader(bytesOf(table)));
    expect(JSON.stringify(restored.list(FIRST_KEY, 10_000))).toBe(JSON.stringify(model));
    expect(bytesOf(restored).toHex()).toBe(bytesOf(table).toHex());
  }
  expect(table.size).toBe(0);
});

test('a set of offsets counts any range, and keeps a block that reaches beyond a trim', () => {
  const set = new OffsetSet();
  const members = [0, 1, 7, 9, 14, 8_191, 8_192, 20_000, 2 ** 40];
  for (const offset of members) expect([set.add(offset), set.add(offset)]).toEqual([true, false]);
  const ends = members.flatMap((offset) => [offset, offset + 1]);
  for (const from of ends)
    expect(ends.map((to) => set.count(from, to))).toEqual(ends.map((to) => members.filter((at) => from <= at && at < to).length));
  set.trim(8_193);
  expect(members.filter((offset) => set.has(offset))).toEqual([8_192, 20_000, 2 ** 40]);
});

test('a time that was far ahead does not take an id until then', () => {
  const row = { ...FIRST_KEY, kind: RowKind.sent, timeMs: 1_000_000 };
  expect([0, 990_000, 1_060_999, 1_061_000].map((atMs) => isInWindow(row, atMs, 60_000))).toEqual([false, true, true, false]);
});

test('ids are refused in a batch that no producer has sent, and when a list is full', () => {
  const ids = new JobIds();
  const state = { queues: Object.assign(new PartitionQueues(), { ids }) };
  const idSettings = { jobIdWindowMs: 1, maxJobIds: 1, compacts: false };
  const mockReplica = {} as Replica;
  const arrivals = new IdArrivals({ topic: 'jobs', partition: 0, replica: mockReplica, state, idSettings });
  const admit = () => arrivals.admit({ jobIds: 1 }, 1, { believedMs: () => 0 });
  expect(() => arrivals.admit({ jobIds: 1 }, 1, undefined)).toThrow('Only the records of producers');
  ids.arrivals = Array(MAX_ARRIVALS).fill({ offset: 7, atMs: 0 });
  expect(admit).toThrow('wait for a transaction at offset 7');
  for (let block = 0; block < MAX_SKIPPED_BLOCKS; block++) ids.skipped.add(block * BLOCK_OFFSETS);
  expect(admit).toThrow('Shorten its retention');
});
