import { describe, expect, it } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import { type Entry, EntryKind } from '../../../src/raft/core/entry.ts';
import { batchLengthAt, batchMaxTimestampAt, maxTimestampOf, payloadIntact } from '../../../src/storage/payload.ts';
import { isOfRow, wholeBatches } from '../../../src/storage/segment/batches.ts';
import { type IndexRow, putIndexRow, readIndexRow } from '../../../src/storage/segment/rows.ts';
import { batchPayload, chainOf, checksums, nextEntry } from '../fixture.ts';

const { crc32 } = checksums;
const batches = chainOf(4, { records: 5, bytes: 100 });
const rows = batches.map((entry) => {
  const bytes = new Uint8Array(72);
  putIndexRow(bytes, 0, entry, { position: 0, timestampBefore: -1 }, crc32);
  return readIndexRow(bytes, 0, crc32) as IndexRow;
});
const stored = concat(batches.map(({ payload }) => payload));

/** Returns the part of these bytes that is served, up to an offset. */
const served = (bytes: Uint8Array, until = 20, some: readonly IndexRow[] = rows) => {
  const { bytes: length, nextOffset, damaged } = wholeBatches({ bytes, rows: some }, 3, until, checksums);
  return [length, nextOffset, damaged ? 'damaged' : 'sound'];
};

describe('the batches in a segment', () => {
  it('are served whole, up to the offset that the reader may see', () => {
    expect([20, 19, 10, 9, 5, 4].map((until) => served(stored, until))).toEqual([
      [400, 20, 'sound'],
      [300, 15, 'sound'],
      [200, 10, 'sound'],
      [100, 5, 'sound'],
      [100, 5, 'sound'],
      [0, 3, 'sound'],
    ]);
  });

  it('are left for the next read if they are cut short, but a short first batch is damage', () => {
    expect([399, 340, 301].map((end) => served(stored.subarray(0, end)))).toEqual(Array(3).fill([300, 15, 'sound']));
    for (const end of [99, 20]) expect(served(stored.subarray(0, end))).toEqual([0, 3, 'damaged']);
    expect(served(stored, 20, rows.slice(0, 2))).toEqual([200, 10, 'sound']);
  });

  it('are not served after a damaged one, whichever byte is damaged', () => {
    for (const at of [0, 7, 12, 20, 30, 60, 61, 99])
      expect(served(stored.with(200 + at, (stored[200 + at] ?? 0) ^ 4)), `byte ${at}`).toEqual([200, 10, 'damaged']);
  });

  it('each match exactly one row', () => {
    const isRow = (row: number, at: number) => isOfRow(rows[row] as IndexRow, stored, at, crc32);
    expect([isRow(0, 0), isRow(1, 100), isRow(1, 0), isRow(0, 100), isRow(3, 340)]).toEqual([true, true, false, false, false]);
    // Rows of earlier releases cover only 21 bytes, so the record count is compared.
    const [first] = rows as [IndexRow];
    const former = { ...first, headBytes: 21, headChecksum: crc32(stored.subarray(0, 21)) };
    expect([isOfRow(former, stored, 0, crc32), isOfRow(former, stored.with(26, 9), 0, crc32)]).toEqual([true, false]);
  });
});

describe('a payload', () => {
  const noop = nextEntry(batches[0], { kind: EntryKind.noop });
  const command = nextEntry(noop, { records: 0, payload: new Uint8Array(80).fill(9) });

  it('has a length only if its header is complete, and a timestamp of either sign', () => {
    expect([0, 39, 40].map((at) => batchLengthAt(stored.subarray(0, 100), at))).toEqual([100, expect.any(Number), undefined]);
    for (const time of [0, 2 ** 31, 2 ** 32 + 5, 2 ** 52]) expect(batchMaxTimestampAt(batchPayload(7, 1, 70, time), 0)).toBe(time);
    expect(batchMaxTimestampAt(new Uint8Array(61).fill(0xff), 0)).toBe(-1);
    expect([batches[0] as Entry, noop, command].map(maxTimestampOf)).toEqual([1_001, -1, -1]);
  });

  it('is verified against its entry: a batch by its own checksum, and a command by that of all its bytes', () => {
    const [batch] = batches as [Entry];
    for (const entry of [batch, noop, command]) expect(payloadIntact(entry, checksums)).toBe(true);
    expect(payloadIntact({ ...batch, payload: batch.payload.with(80, 1) }, checksums)).toBe(false);
    expect(payloadIntact({ ...command, payload: command.payload.with(3, 1) }, checksums)).toBe(false);
    // The leader stamps the bytes before byte 21.
    expect(payloadIntact({ ...batch, payload: batch.payload.with(3, 1) }, checksums)).toBe(true);
    expect(payloadIntact({ ...batch, payloadChecksum: crc32(batch.payload) }, checksums)).toBe(true);
  });
});
