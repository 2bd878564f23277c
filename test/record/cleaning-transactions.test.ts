import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { concat } from '../../src/base/bytes.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { AbortedRanges, packAborted } from '../../src/record/aborted-ranges.ts';
import { readBatchHeader, splitBatches } from '../../src/record/batch.ts';
import { BatchCleaner } from '../../src/record/cleaning.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { anyStep, readCommitted, type Step, TransactionalLog } from './transactional-log.ts';

const steps = fc.array(anyStep, { minLength: 5, maxLength: 30, size: 'max' });

function endedLog(written: readonly Step[]): TransactionalLog {
  const log = new TransactionalLog();
  for (const step of written) log.add(step);
  log.abortAll();
  return log;
}

function cleaned({ batches, aborted }: TransactionalLog, markerFloor: number, tombstoneFloor = 0, oldMarkers?): Uint8Array[] {
  const transactions = { aborted: packAborted(aborted), markerFloor, oldMarkers };
  const cleaning = new BatchCleaner({ compression: new CompressionTable(), crc32c }, { mapBytes: 1_000, tombstoneFloor, transactions });
  cleaning.note(concat(batches));
  // Each batch is its own run, so a marker depends on batches in earlier runs.
  return batches.flatMap((batch) => splitBatches(cleaning.clean(batch)));
}

describe('aborted ranges', () => {
  it('contain the first to the last offset, for their own producer only', async () => {
    await fc.assert(
      fc.property(steps, (written) => {
        const { aborted, nextOffset } = endedLog(written);
        const ranges = new AbortedRanges(packAborted(aborted));
        const asked = [0, 1, 2, 3, 4].flatMap((id) => Array.from({ length: nextOffset + 1 }, (_, offset) => [id, offset] as const));
        const expected = asked.filter(([id, offset]) =>
          aborted.some(({ producerId, firstOffset, lastOffset }) => producerId === id && firstOffset <= offset && offset <= lastOffset),
        );
        expect(asked.filter(([id, offset]) => ranges.has(id, offset))).toEqual(expected);
      }),
      { numRuns: 30 },
    );
  });
});

describe('cleaning with transactions', () => {
  it('keeps the newest committed record of each key, and no aborted one', async () => {
    await fc.assert(
      fc.property(steps, fc.nat(60), (written, markerFloor) => {
        const log = endedLog(written);
        const committed = readCommitted(log.batches, log.aborted);
        const newest = committed.filter((record) => committed.findLast(({ key }) => key === record.key) === record);
        expect(readCommitted(cleaned(log, markerFloor), [])).toEqual(newest);
      }),
      { numRuns: 100 },
    );
  });

  it('keeps a marker if it is at or above the marker floor, or a record of its transaction remains', async () => {
    await fc.assert(
      fc.property(steps, fc.nat(60), fc.nat(60), (written, markerFloor, tombstoneFloor) => {
        const log = endedLog(written);
        const left = cleaned(log, markerFloor, tombstoneFloor).map((batch) => readBatchHeader(batch));
        const all = log.batches.map((batch) => readBatchHeader(batch));
        const markers = all.filter(({ isControl }) => isControl);
        const markerOf = ({ producerId, baseOffset }: (typeof all)[number]) =>
          markers.find((marker) => marker.producerId === producerId && marker.baseOffset > baseOffset);
        const needed = new Set(left.filter(({ isControl }) => !isControl).map(markerOf));
        const expected = markers.filter((marker) => marker.baseOffset >= markerFloor || needed.has(marker));
        expect(left.filter(({ isControl }) => isControl)).toEqual(expected);
      }),
      { numRuns: 100 },
    );
  });

  it('removes the markers above the floor too if they are old', async () => {
    await fc.assert(
      fc.property(steps, fc.nat(60), (written, offset) => {
        const log = endedLog(written);
        const markers = log.batches.map((batch) => readBatchHeader(batch)).filter(({ isControl }) => isControl);
        const times = markers.map(({ maxTimestamp }) => maxTimestamp);
        expect(cleaned(log, 0, 0, { offset, timeMs: Math.max(...times) + 1 })).toEqual(cleaned(log, offset));
        expect(cleaned(log, 0, 0, { offset, timeMs: Math.min(...times) })).toEqual(cleaned(log, 0));
      }),
      { numRuns: 100 },
    );
  });

  it('reduces many small transactions on one key to one record and one marker', () => {
    const writes = [{ key: 'a', deletes: false }];
    const transaction = (at: number): Step[] => [
      { producerId: 1, writes },
      { producerId: 1, outcome: at % 2 === 0 ? 'commit' : 'abort' },
    ];
    const log = endedLog(Array.from({ length: 200 }, (_, at) => transaction(at)).flat());
    expect(cleaned(log, log.nextOffset).map((batch) => readBatchHeader(batch).baseOffset)).toEqual([396, 397]);
  });
});
