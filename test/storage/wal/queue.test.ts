/** The queue of writes that wait for a write-ahead log frame, and the log's state for each group. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../src/entry/entry.ts';
import { RowKind } from '../../../src/storage/wal/frame.ts';
import { WalGroup } from '../../../src/storage/wal/groups.ts';
import { WalQueue } from '../../../src/storage/wal/queue.ts';
import { A, bytesOf, chainOf } from '../fixture.ts';

const FRAME = 2_000;
/** The size of a row plus the header and payload of each entry. */
const sizeOf = (entries: readonly Entry[]) => 64 + entries.reduce((sum, { payload }) => sum + 48 + payload.length, 0);
const row = { kind: RowKind.truncate, term: 0, index: 5, extra: 0, entries: undefined } as const;

function framesOf(queue: WalQueue) {
  const frames: ReturnType<WalQueue['take']>[] = [];
  while (!queue.empty) frames.push(queue.take());
  return frames;
}

describe('the queue of the write-ahead log', () => {
  it('lets go of what was written, although a slow disk never empties it', async () => {
    const group = new WalGroup(A);
    const queue = new WalQueue(FRAME);
    const written = chainOf(200, { bytes: 1_500 }).flatMap((entry, at) => {
      queue.pushEntries(group, RowKind.entries, [entry]);
      if (at < 3) return [];
      const { records, bytes } = queue.take();
      queue.completed(bytes);
      return records.map((record) => new WeakRef(record));
    });
    await new Promise((resolve) => setImmediate(resolve));
    setFlagsFromString('--expose-gc');
    runInNewContext('gc()');
    expect(written.filter((record) => record.deref() !== undefined).length).toBeLessThan(10);
    expect(framesOf(queue).map(({ records }) => records[0]?.index)).toEqual([198, 199, 200]);
  });

  it('fills each frame in order with as much as fits, and gives an oversized row its own frame', async () => {
    const all = chainOf(120, { bytes: 100 });
    const runs = fc.array(fc.integer({ min: 1, max: 25 }), { minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(runs, (counts) => {
        const group = new WalGroup(A);
        const queue = new WalQueue(FRAME);
        const pushed: Entry[] = [];
        for (const count of counts) {
          const entries = all.slice(0, count);
          queue.pushEntries(group, RowKind.entries, entries);
          pushed.push(...entries);
        }
        const { bytes } = queue;
        const frames = framesOf(queue);
        expect(frames.flatMap(({ records }) => records.flatMap(({ entries }) => entries ?? []))).toEqual(pushed);
        for (const [at, frame] of frames.entries()) {
          expect(frame.bytes).toBe(frame.records.reduce((sum, { entries = [] }) => sum + sizeOf(entries), 0));
          const next = frames[at + 1]?.records[0]?.bytes ?? Number.POSITIVE_INFINITY;
          expect(frame.records.length === 1 || frame.bytes <= FRAME).toBe(true);
          expect(frame.bytes + next).toBeGreaterThan(FRAME);
        }
        expect(bytes).toBe(frames.reduce((sum, frame) => sum + frame.bytes, 0));
      }),
      { numRuns: 50, seed: 1 },
    );
  });

  it('makes one row of consecutive entries, with their first index and count, and no row for no entries', () => {
    const entries = chainOf(30, { bytes: 100, term: 3 });
    const queue = new WalQueue(FRAME);
    const group = new WalGroup(A);
    queue.pushEntries(group, RowKind.moved, []);
    expect(queue.empty).toBe(true);
    queue.pushEntries(group, RowKind.moved, [...entries.slice(0, 3), ...entries.slice(5, 25)]);
    const rows = framesOf(queue).flatMap(({ records }) => records);
    // 13 entries of 148 bytes fit a frame.
    expect(rows.map(({ kind, term, index, extra }) => [kind, term, index, extra])).toEqual([
      [RowKind.moved, 3, 1, 3],
      [RowKind.moved, 3, 6, 13],
      [RowKind.moved, 3, 19, 7],
    ]);
  });

  it('resolves only the waiters whose frame is durable, and a failure rejects all others, in flight or queued', () => {
    const queue = new WalQueue(FRAME);
    const told: string[] = [];
    const waiter = (name: string) => ({
      resolve: () => void told.push(`${name} durable`),
      reject: ({ message }: Error) => void told.push(`${name}: ${message}`),
    });
    const add = (name: string) => {
      queue.push({ ...row, group: new WalGroup(A) });
      queue.pushBarrier(waiter(name));
    };
    add('first');
    add('second');
    expect([queue.bytes, queue.empty]).toEqual([128, false]);
    const { bytes, records } = queue.take();
    expect([bytes, records.length, queue.empty, queue.bytes]).toEqual([128, 4, true, 128]);
    add('third');
    expect(told).toEqual([]);
    queue.completed(bytes);
    expect(told.splice(0)).toEqual(['first durable', 'second durable']);
    expect(queue.bytes).toBe(64);
    queue.take();
    add('fourth');
    queue.failAll(new Error('EIO'));
    expect(told).toEqual(['third: EIO', 'fourth: EIO']);
    expect(queue.empty).toBe(true);
  });
});

describe('a group in the write-ahead log', () => {
  const entries = chainOf(20);
  /** Entries 1 to 12, four in each of the files 1 to 3. */
  function filled(): WalGroup {
    const group = new WalGroup(A);
    for (const [at, entry] of entries.slice(0, 12).entries()) group.append(entry, 1 + Math.floor(at / 4));
    return group;
  }
  const indexes = (some: readonly Entry[]) => some.map(({ index }) => index);
  const runs = (group: WalGroup) => [1, 2, 3, 4].map((generation) => group.runsIn(generation).map(indexes));

  it('tracks the entries that are stored nowhere else, and the files that hold them', () => {
    expect(indexes(filled().liveEntries)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
    expect(runs(filled())).toEqual([[[1, 2, 3, 4]], [[5, 6, 7, 8]], [[9, 10, 11, 12]], []]);
    expect(() => filled().append(entries[13] as Entry, 3)).toThrow('consecutive');
  });

  it.each([
    [0, []],
    [1, [1]],
    [11, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]],
    [15, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]],
  ])('truncated after entry %i has %j, and continues from there', (index, left) => {
    const group = filled();
    group.truncate(index);
    expect(indexes(group.liveEntries)).toEqual(left);
    if (index < 12) {
      group.append(entries[index] as Entry, 4);
      expect(runs(group)[3]).toEqual([[index + 1]]);
    }
    const empty = new WalGroup(A);
    empty.truncate(index);
    expect(empty.liveEntries).toEqual([]);
  });

  it('permanently releases entries that are in segments, except those that must be moved out of a file', () => {
    const group = filled();
    group.release(7);
    expect(indexes(group.liveEntries)).toEqual([8, 9, 10, 11, 12]);
    group.release(3);
    group.append(entries[6] as Entry, 4);
    expect(indexes(group.liveEntries)).toEqual([8, 9, 10, 11, 12]);
    group.release(11, 3);
    expect(indexes(group.liveEntries)).toEqual([9, 10, 11, 12]);
    // If the group had released everything up to 11, this entry would be ignored.
    group.truncate(8);
    group.append(entries[8] as Entry, 4);
    expect(runs(group)).toEqual([[], [], [], [[9]]]);
    group.release(20);
    group.append(entries[19] as Entry, 4);
    expect(group.liveEntries).toEqual([]);
  });

  it('records that entries moved to a newer file, unless they were replaced meanwhile', () => {
    const group = filled();
    const moved = group.liveEntries.slice(2, 6);
    group.truncate(4);
    const others = chainOf(3, { after: entries[3], term: 2 });
    for (const entry of others) group.append(entry, 3);
    group.moved(moved, 4);
    expect(runs(group)).toEqual([[[1, 2]], [], [[5, 6, 7]], [[3, 4]]]);
    expect(bytesOf(group.liveEntries)).toEqual(bytesOf([...entries.slice(0, 4), ...others]));
    group.release(7);
    group.moved(moved, 4);
    expect(group.liveEntries).toEqual([]);
  });
});
