import { describe, expect, it } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import { decodeEntry } from '../../../src/entry/codec.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import {
  entryOfRow,
  type IndexRow,
  intactRows,
  isHeadOf,
  PayloadFile,
  putIndexRow,
  putSparseRow,
  readIndexRow,
  SparseIndex,
} from '../../../src/storage/segment/rows.ts';
import { chainOf, checksums, nextEntry } from '../fixture.ts';

const { crc32 } = checksums;

const batch = nextEntry(chainOf(3)[2], { bytes: 200, records: 4, term: 9, timestamp: 5_000 });
const noop = nextEntry(batch, { kind: EntryKind.noop });
const command = nextEntry(noop, { records: 0, payload: new Uint8Array(30).fill(7) });

function rowOf(entry: Entry, timestampBefore: number, position = 0x01020304): Uint8Array {
  const bytes = new Uint8Array(100).fill(0xee);
  expect(putIndexRow(bytes, 10, entry, { position, timestampBefore })).toBe(greatest(entry, timestampBefore));
  expect([bytes[9], bytes[82]]).toEqual([0xee, 0xee]);
  return bytes.slice(10, 82);
}

const greatest = (entry: Entry, before: number) => (entry === batch ? Math.max(5_000, before) : before);

describe('the row of an entry', () => {
  it.each([
    ['batch', batch, -1, PayloadFile.log],
    ['batch after one with a later timestamp', batch, 6_000, PayloadFile.log],
    ['no-op at the start', noop, -1, PayloadFile.control],
    ['no-op after a batch', noop, 5_000, PayloadFile.control],
    ['command', command, 5_000, PayloadFile.log],
  ])('holds its header and payload position as specified: %s', (_name, entry, before, file) => {
    const bytes = rowOf(entry, before);
    const view = new DataView(bytes.buffer);
    const time = greatest(entry, before);
    expect(bytes.subarray(0, 48)).toEqual(entry.header);
    expect(view.getBigInt64(48)).toBe(BigInt(time));
    expect([view.getUint16(56), view.getUint16(58), view.getUint32(60)]).toEqual([4, file, 0x01020304]);
    expect([view.getUint32(64), view.getUint32(68)]).toEqual([crc32(entry.payload.subarray(0, 61)), crc32(bytes.subarray(0, 68))]);
    const row = readIndexRow(concat([new Uint8Array(5), bytes]), 5) as IndexRow;
    expect(row).toMatchObject({ maxTimestamp: time, isRunning: true, isSparse: false, file, position: 0x01020304, headBytes: 61 });
    expect(row.length).toBe(entry.payload.length);
    expect(entryOfRow(row, entry.payload)).toEqual(entry);
    expect(isHeadOf(row, entry.payload)).toBe(true);
    if (entry === batch) expect([59, 60, 61].map((at) => isHeadOf(row, batch.payload.with(at, 0xff)))).toEqual([false, false, true]);
  });

  it('is invalid if it is truncated or any byte is changed', () => {
    const bytes = rowOf(batch, -1);
    for (let at = 0; at < 72; at++) expect(readIndexRow(bytes.with(at, (bytes[at] ?? 0) ^ 0x10), 0), `byte ${at}`).toBeUndefined();
    expect(readIndexRow(bytes.subarray(0, 71), 0)).toBeUndefined();
    expect(readIndexRow(bytes, 1)).toBeUndefined();
  });

  /** Returns a row as an older or newer release would write it. */
  function ofVersion(version: number): Uint8Array {
    const bytes = rowOf(batch, -1);
    const view = new DataView(bytes.buffer);
    view.setUint16(56, version);
    view.setUint32(68, crc32(bytes.subarray(0, 68)));
    return bytes;
  }

  it.each([
    [0, { isRunning: false, isSparse: false, headBytes: 21 }],
    [2, { isRunning: true, isSparse: false, headBytes: 21 }],
    [3, { isRunning: true, isSparse: true, headBytes: 21 }],
    [4, { isRunning: true, isSparse: false, headBytes: 61 }],
    [5, { isRunning: true, isSparse: true, headBytes: 61 }],
  ])("of version %i is read with that version's properties", (version, says) => {
    expect(readIndexRow(ofVersion(version), 0)).toMatchObject(says);
  });

  it('from a newer release is refused', () => {
    expect(() => readIndexRow(ofVersion(6), 0)).toThrow(
      'A row of a segment was written by a newer release (format 6, this one reads up to 5)',
    );
  });
});

describe('the row of a compacted batch', () => {
  const was = readIndexRow(rowOf(batch, -1), 0) as IndexRow;
  const sparse = (payload: Uint8Array, timestampBefore: number) => {
    const bytes = new Uint8Array(72);
    const maxTimestamp = putSparseRow(bytes, 0, was, payload, { position: 77, timestampBefore });
    const row = readIndexRow(bytes, 0) as IndexRow;
    expect(row).toMatchObject({ isSparse: true, position: 77, maxTimestamp, index: 4, term: 9, recordCount: 4, nextOffset: 7 });
    expect([row.chainHigh, row.chainLow]).toEqual([batch.chainHigh, batch.chainLow]);
    // Its header is a valid entry header.
    expect(decodeEntry(concat([row.header, payload]), 0)).toMatchObject({ index: 4, payloadChecksum: row.payloadChecksum });
    return row;
  };

  it('has the length and checksum of the remaining bytes, and the running maximum timestamp', () => {
    const left = nextEntry(chainOf(3)[2], { bytes: 90, records: 4, timestamp: 4_000 }).payload;
    const row = sparse(left, 3_000);
    expect(row).toMatchObject({ file: PayloadFile.log, length: 90, maxTimestamp: 4_000 });
    expect(row.payloadChecksum).toBe(new DataView(left.buffer).getUint32(17));
    expect(isHeadOf(row, left)).toBe(true);
    expect(sparse(left, 4_500).maxTimestamp).toBe(4_500);
  });

  it('marks a removed batch as gone, with no file and no timestamp of its own', () => {
    expect(sparse(new Uint8Array(), 3_000)).toMatchObject({ file: PayloadFile.gone, length: 0, payloadChecksum: 0, maxTimestamp: 3_000 });
    expect(sparse(new Uint8Array(), -1).maxTimestamp).toBe(-1);
  });
});

it('the in-memory index finds the block of 64 rows that holds an offset or a time', () => {
  const rows = Array.from({ length: 300 }, (_, i) => ({
    nextOffset: 3 * (i + 1),
    maxTimestamp: 100 + ((i * 7) % 50) + Math.floor(i / 50) * 20,
  }));
  const index = new SparseIndex();
  expect([index.blockOfOffset(0), index.blockOfTime(0), index.maxTimestamp]).toEqual([undefined, undefined, -1]);
  for (const row of rows) index.add(row);
  expect([index.rows, index.maxTimestamp]).toEqual([300, Math.max(...rows.map(({ maxTimestamp }) => maxTimestamp))]);
  const blockOf = (place: number) => (place < 0 ? undefined : Math.floor(place / 64));
  for (let offset = 0; offset <= 901; offset++)
    expect(index.blockOfOffset(offset)).toBe(blockOf(rows.findIndex(({ nextOffset }) => nextOffset > offset)));
  for (let time = 99; time < 260; time++)
    expect(index.blockOfTime(time)).toBe(blockOf(rows.findIndex(({ maxTimestamp }) => maxTimestamp >= time)));
});

describe('rows that are checked in one pass', () => {
  const stored = concat([batch, noop, command, batch].map((entry) => rowOf(entry, -1)));
  const intact = (bytes: Uint8Array) => intactRows(bytes, crc32).length / 72;

  it('end before the first that is damaged, whichever byte that is', () => {
    expect(intact(stored)).toBe(4);
    for (let at = 0; at < stored.length; at++) expect(intact(stored.with(at, (stored[at] ?? 0) ^ 0x10))).toBe(Math.floor(at / 72));
  });

  it('end before zeros, and before a row that is cut short', () => {
    expect(intact(stored.slice().fill(0, 144))).toBe(2);
    expect([0, 71, 72, 215].map((end) => intact(stored.subarray(0, end)))).toEqual([0, 0, 1, 2]);
  });
});
