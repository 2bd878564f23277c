import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import { LOG_ORIGIN } from '../../../src/entry/chain.ts';
import { makeEntry } from '../../../src/entry/codec.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { batchLengthAt, batchMaxTimestampAt, maxTimestampOf, payloadIntact } from '../../../src/storage/payload.ts';
import { isOfRow, wholeBatches } from '../../../src/storage/segment/batches.ts';
import { type IndexRow, putIndexRow, readIndexRow } from '../../../src/storage/segment/rows.ts';
import { batchPayload, chainOf, checksums, nextEntry } from '../fixture.ts';

const { crc32, crc32c } = checksums;
const batches = chainOf(4, { records: 5, bytes: 100 });
const storedRows = batches.map(rowOf);
const rows = storedRows.map((bytes) => readIndexRow(bytes, 0) as IndexRow);
const stored = concat(batches.map(({ payload }) => payload));

function rowOf(entry: Entry): Uint8Array {
  const bytes = new Uint8Array(72);
  putIndexRow(bytes, 0, entry, { position: 0, timestampBefore: -1 });
  return bytes;
}

/** Returns the part of these bytes that is served, up to an offset. */
const served = (bytes: Uint8Array, until = 20, some: readonly Uint8Array[] = storedRows) => {
  const { bytes: length, nextOffset, damaged } = wholeBatches({ bytes, rows: some }, 3, until, crc32c);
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
    expect(served(stored, 20, storedRows.slice(0, 2))).toEqual([200, 10, 'sound']);
  });

  it('are not served after a damaged one, whichever byte is damaged', () => {
    for (let at = 0; at < 100; at++)
      expect(served(stored.with(200 + at, (stored[200 + at] ?? 0) ^ 4)), `byte ${at}`).toEqual([200, 10, 'damaged']);
  });

  it('are served up to the first changed byte, whatever their sizes and however many are damaged', async () => {
    const sizes = fc.array(fc.oneof(fc.integer({ min: 61, max: 300 }), fc.integer({ min: 61, max: 6_000 })), {
      minLength: 1,
      maxLength: 12,
    });
    const flips = fc.uniqueArray(fc.nat(), { maxLength: 4 });
    await fc.assert(
      fc.property(sizes, flips, fc.integer({ min: 1, max: 255 }), (lengths, places, bits) => {
        const entries: Entry[] = [];
        for (const bytes of lengths) {
          if (bytes % 3 === 0) entries.push(nextEntry(entries.at(-1), { kind: EntryKind.noop }));
          entries.push(nextEntry(entries.at(-1), { bytes, records: 1 + (bytes % 4) }));
        }
        const bytes = concat(entries.map(({ payload }) => payload));
        const damaged = new Set(places.map((place) => place % bytes.length));
        for (const at of damaged) bytes[at] = (bytes[at] as number) ^ bits;
        const due = { bytes: 0, nextOffset: 0, damaged: damaged.size > 0 };
        for (const { payload, nextOffset } of entries) {
          if (due.bytes + payload.length > Math.min(...damaged)) break;
          due.bytes += payload.length;
          due.nextOffset = nextOffset;
        }
        expect(wholeBatches({ bytes, rows: [concat(entries.map(rowOf))] }, 0, 1e9, crc32c)).toEqual(due);
      }),
    );
  });

  it('are not served if two have the same damage, or have swapped their records', () => {
    expect(served(stored.with(190, (stored[190] ?? 0) ^ 1).with(290, (stored[290] ?? 0) ^ 1))).toEqual([100, 5, 'damaged']);
    const swapped = stored.slice();
    swapped.set(stored.subarray(261, 300), 161);
    swapped.set(stored.subarray(161, 200), 261);
    expect(served(swapped)).toEqual([100, 5, 'damaged']);
  });

  it("are served by their row's checksum of the header if the entry has another checksum than the batch", () => {
    const other = batches.map((entry) => rowOf(makeEntry({ ...entry, payloadChecksum: crc32(entry.payload), previous: LOG_ORIGIN })));
    expect(served(stored, 20, other)).toEqual([400, 20, 'sound']);
    expect(served(stored.with(115, 9), 20, other)).toEqual([100, 5, 'damaged']);
  });

  it('are not served if an intact batch of another log has their place', () => {
    const foreign = stored.slice();
    foreign.set(batchPayload(5, 5, 100, 77), 100);
    expect(served(foreign)).toEqual([100, 5, 'damaged']);
  });

  it('take one call of the native checksum, however many they are', () => {
    const lengths: number[] = [];
    const counting = (bytes: Uint8Array) => {
      lengths.push(bytes.length);
      return crc32c(bytes);
    };
    expect(wholeBatches({ bytes: stored, rows: storedRows }, 0, 20, counting).bytes).toBe(400);
    expect(lengths).toEqual([400]);
  });

  it('each match exactly one row', () => {
    const isRow = (row: number, at: number) => isOfRow(rows[row] as IndexRow, stored, at);
    expect([isRow(0, 0), isRow(1, 100), isRow(1, 0), isRow(0, 100), isRow(3, 340)]).toEqual([true, true, false, false, false]);
    // Rows of earlier releases cover only 21 bytes, so the record count is compared.
    const [first] = rows as [IndexRow];
    const former = { ...first, headBytes: 21, headChecksum: crc32(stored.subarray(0, 21)) };
    expect([isOfRow(former, stored, 0), isOfRow(former, stored.with(26, 9), 0)]).toEqual([true, false]);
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
