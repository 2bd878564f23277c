/** How readers see entries that are not yet in a segment. */
import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { LogTail } from '../../../src/storage/log/tail.ts';
import { chainOf, last, nextEntry } from '../fixture.ts';

/** Some written entries, followed by waiting ones: batches of several sizes and times, mixed with two no-ops and a command. */
const written = chainOf(5, { records: 2 });
const waiting: Entry[] = [];
for (let i = 0; i < 12; i++) {
  const after = waiting.at(-1) ?? last(written);
  if (i % 5 === 2) waiting.push(nextEntry(after, { kind: EntryKind.noop }));
  else if (i === 8) waiting.push(nextEntry(after, { records: 0, payload: new Uint8Array(70) }));
  else waiting.push(nextEntry(after, { bytes: 100 + 40 * (i % 3), records: 1 + (i % 3), timestamp: 1_000 + ((i * 5) % 12) }));
}
const batches = waiting.filter(({ recordCount }) => recordCount > 0);
const start = last(written).nextOffset;
const end = last(waiting).nextOffset;

function tailOf(entries: readonly Entry[]): LogTail {
  const tail = new LogTail();
  for (const entry of entries) tail.push(entry);
  return tail;
}

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);
const sizeOf = (entry: Entry) => 48 + entry.payload.length;
const sum = (sizes: readonly number[]) => sizes.reduce((total, size) => total + size, 0);

/** Returns the first entry, and as many more as fit in `maxBytes`. */
function within(entries: readonly Entry[], maxBytes: number, size: (entry: Entry) => number): Entry[] {
  const count = entries.findIndex((_, at) => at > 0 && sum(entries.slice(0, at + 1).map(size)) > maxBytes);
  return count < 0 ? [...entries] : entries.slice(0, count);
}

describe('the unwritten tail of a log', () => {
  const tail = tailOf(waiting);

  it('is read between any two offsets as whole batches, at least one and otherwise within the byte limit', () => {
    for (const from of range(start - 1, end)) {
      for (const until of range(from, end + 1)) {
        const due = batches.filter(({ nextOffset }) => nextOffset > from && nextOffset <= until);
        for (const maxBytes of [1, 240, 241, 10_000]) {
          const given = within(due, maxBytes, ({ payload }) => payload.length);
          const run = tail.read(from, until, maxBytes);
          if (run.chunks.length !== given.length || run.chunks.some((chunk, at) => chunk !== given[at]?.payload))
            expect.fail(`${from} to ${until}, ${maxBytes} bytes: ${run.chunks.length} batches, not ${given.length}`);
          expect([run.bytes, run.nextOffset]).toEqual([sum(run.chunks.map(({ length }) => length)), given.at(-1)?.nextOffset ?? from]);
        }
      }
    }
  });

  it('visits the headers of its batches until the visitor stops', () => {
    const seen = (from: number, until: number, most: number) => {
      const offsets: number[] = [];
      tail.visitHeaders(from, until, (header, nextOffset) => {
        expect(header).toHaveLength(61);
        return offsets.push(nextOffset) < most;
      });
      return offsets;
    };
    for (const from of range(start, end)) {
      const due = batches.filter(({ nextOffset }) => nextOffset > from && nextOffset <= end - 2).map(({ nextOffset }) => nextOffset);
      expect(seen(from, end - 2, 100)).toEqual(due);
      expect(seen(from, end - 2, 2)).toEqual(due.slice(0, 2));
    }
  });

  it('returns entries for followers from any index', () => {
    for (const [at, { index }] of waiting.entries()) {
      for (const maxBytes of [1, 300, 400, 10_000])
        expect(tail.entriesFrom(index, maxBytes)).toEqual(within(waiting.slice(at), maxBytes, sizeOf));
    }
  });

  it('finds the first batch at or after a time, starting from an offset', () => {
    const timeOf = ({ payload }: Entry) => Number(new DataView(payload.buffer).getBigInt64(35));
    for (const from of range(start, end)) {
      for (const time of range(999, 1_012)) {
        const found = batches.find((entry) => entry.nextOffset > from && timeOf(entry) >= time);
        expect(tail.offsetForTime(time, from)).toBe(found && found.nextOffset - found.recordCount);
      }
    }
  });

  it('is written in runs of at least one entry, limited by size and by the end of the segment', () => {
    const first = waiting[0]?.index ?? 0;
    const sizes = waiting.map(sizeOf);
    expect(tail.run(first, 10_000).entries).toEqual(waiting.slice(0, 1));
    expect(tail.run(first + 3, 10_000).last).toBe(waiting[3]);
    expect(tail.run(first + 3, 0).entries).toHaveLength(1);
    expect(tail.run(first + 3, sum(sizes.slice(0, 2))).entries).toHaveLength(2);
    expect(tail.run(first + 3, sum(sizes.slice(0, 2)) + 1).entries).toHaveLength(3);

    const left = tailOf(waiting);
    expect([left.firstIndex, left.lastIndex, left.bytes]).toEqual([first, first + 11, sum(sizes)]);
    left.drop(left.run(first + 3, 10_000));
    expect([left.firstIndex, left.lastIndex, left.bytes]).toEqual([first + 4, first + 11, sum(sizes.slice(4))]);
    left.drop(left.run(first + 11, 10_000));
    expect([left.firstIndex, left.lastIndex, left.bytes]).toEqual([Number.POSITIVE_INFINITY, undefined, 0]);
    expect(() => left.run(first + 11, 10_000)).toThrow('entries are pending');
  });

  it('needs no segment file while it has at most four election no-ops', () => {
    const noops = (count: number) => {
      const entries: Entry[] = [];
      while (entries.length < count) entries.push(nextEntry(entries.at(-1), { kind: EntryKind.noop }));
      return entries;
    };
    expect([0, 1, 4, 5].map((count) => tailOf(noops(count)).isSmall)).toEqual([true, true, true, false]);
    expect(tailOf([...noops(1), nextEntry(last(noops(1)))]).isSmall).toBe(false);
  });

  it('fails reads with the reason once it is retired, instead of returning nothing', () => {
    const retired = tailOf(waiting);
    const error = new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'deleted');
    retired.retire(error);
    expect([retired.bytes, retired.lastIndex, retired.isSmall]).toEqual([0, undefined, true]);
    for (const read of [
      () => retired.read(start, end, 1),
      () => retired.visitHeaders(start, end, () => true),
      () => retired.offsetForTime(0, start),
    ])
      expect(read).toThrow(error);
  });
});
