/** A tail that has copied its entries gives the same answers as before, and frees its memory when they leave. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { countReferences, release } from '../../../src/base/counted-buffers.ts';
import { entrySize } from '../../../src/entry/codec.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { BLOCK_MEMORY, ENTRY_MEMORY, LogTail } from '../../../src/storage/log/tail.ts';
import { WalGroup } from '../../../src/storage/wal/groups.ts';
import { A, chainOf, nextEntry } from '../fixture.ts';

const ALL = Number.POSITIVE_INFINITY;

/** Reads each field by its name, and copies the bytes. */
function fieldsOf(entry: Entry) {
  const { index, term, kind, nextOffset, recordCount, payloadChecksum, chainHigh, chainLow } = entry;
  const bytes = Buffer.concat([entry.header, entry.payload]).toString('hex');
  return { index, term, kind, nextOffset, recordCount, payloadChecksum, chainHigh, chainLow, bytes };
}

const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ bytes: fc.integer({ min: 70, max: 3_000 }), records: fc.integer({ min: 1, max: 3 }) }) },
  { weight: 1, arbitrary: fc.constantFrom('noop', 'command', 'election') },
  { weight: 3, arbitrary: fc.constant('hold') },
  { weight: 1, arbitrary: fc.record({ write: fc.nat(5) }) },
);

type Step = typeof step extends fc.Arbitrary<infer Each> ? Each : never;

function entryFor(each: Step, previous: Entry | undefined): Entry {
  if (each === 'command') return nextEntry(previous, { records: 0, payload: Uint8Array.of(1, 2, 3) });
  if (typeof each === 'object' && 'bytes' in each) return nextEntry(previous, each);
  return nextEntry(previous, { kind: EntryKind.noop, term: (previous?.term ?? 1) + Number(each === 'election') });
}

test('the tail and the write-ahead log keep every entry whole, however holds and writes alternate, and free each block at the end', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const tail = new LogTail();
      const group = new WalGroup(A);
      const expected: Entry[] = [];
      const blocks = new Set<ArrayBufferLike>();
      let previous: Entry | undefined;
      const write = (count: number) => {
        if (expected.length === 0) return;
        const run = tail.run(tail.firstIndex + count, ALL);
        expect(run.entries.map(fieldsOf)).toEqual(expected.splice(0, count + 1).map(fieldsOf));
        tail.drop(run);
        group.written(run.last.index);
      };
      for (const each of steps) {
        if (each === 'hold') {
          const copies = tail.copy();
          group.held(copies);
          for (const { payload } of copies) if (payload.length > 0) blocks.add(payload.buffer);
          expect(group.liveEntries.map(fieldsOf)).toEqual(expected.map(fieldsOf));
        } else if (typeof each === 'object' && 'write' in each) write(each.write);
        else {
          previous = entryFor(each, previous);
          expected.push(previous);
          tail.push(previous);
          group.append(previous, 1);
        }
        const read = tail.read(0, ALL, ALL);
        const batches = expected.flatMap(({ recordCount, payload }) => (recordCount > 0 ? [payload] : []));
        expect(Buffer.concat(read.chunks).equals(Buffer.concat(batches))).toBe(true);
        read.release?.();
      }
      write(expected.length);
      expect([tail.memory, [...blocks].filter(({ byteLength }) => byteLength > 0)]).toEqual([0, []]);
    }),
  );
});

test('a held entry outlives its message, and goes to a follower or a newer file with plain fields', () => {
  const [original] = chainOf(1) as [Entry];
  const received = { ...original, payload: new Uint8Array(original.payload) };
  countReferences(received.payload);
  const tail = new LogTail();
  const group = new WalGroup(A);
  tail.push(received);
  group.append(received, 7);
  group.held(tail.copy());
  release(received.payload);
  expect(received.payload).toHaveLength(0);
  expect([tail.entriesFrom(1, ALL), group.runsIn(7)]).toEqual([[original], [[original]]]);
});

test.each([1, 3, 10, 400])('the memory of a tail that was held %i times counts its blocks, whose spare room is small', (count) => {
  const tail = new LogTail();
  const blocks = new Set<ArrayBufferLike>();
  for (const entry of chainOf(count)) {
    tail.push(entry);
    for (const { payload } of tail.copy()) blocks.add(payload.buffer);
  }
  const allocated = [...blocks].reduce((sum, { byteLength }) => sum + byteLength, 0);
  expect(tail.memory).toBe(allocated + blocks.size * BLOCK_MEMORY + count * ENTRY_MEMORY);
  expect(allocated).toBeLessThanOrEqual(1.5 * count * entrySize(tail.last as Entry));
  expect(blocks.size).toBeLessThanOrEqual(10 + count / 20);
});
