import { describe, expect, it } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import {
  FrameBuffer,
  frameBytes,
  frameIntact,
  getUint53,
  type NewFrame,
  type NewRow,
  putUint53,
  RowKind,
  readHeader,
  readRows,
  refuseNewer,
} from '../../../src/storage/wal/frame.ts';
import { A, chainOf, checksums, groupKey } from '../fixture.ts';

const { crc32 } = checksums;

/** Concatenates numbers, each with its width in bits. */
function fields(...numbers: readonly (readonly [bits: 8 | 16 | 32 | 64, value: number])[]): Uint8Array {
  return concat(
    numbers.map(([bits, value]) => {
      const bytes = new Uint8Array(8);
      new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
      return bytes.subarray(8 - bits / 8);
    }),
  );
}

/** Builds the frame from the specification at the top of wal/frame.ts. */
function specified(frame: NewFrame, rows: readonly NewRow[]): Uint8Array {
  const bodies = rows.map(({ entries = [] }) => concat(entries.flatMap(({ header, payload }) => [header, payload])));
  const body = concat(bodies);
  let position = 64 + rows.length * 64;
  const directory = concat(
    rows.map(({ group, kind, damaged, term, index, extra, sequence }, at) => {
      const bytes = bodies[at]?.length ?? 0;
      const numbers = fields([8, kind], [8, damaged ? 1 : 0], [16, 0], [32, term], [64, index], [64, extra], [64, sequence]);
      const row = concat([Buffer.from(group, 'latin1'), numbers, fields([32, position], [32, bytes])]);
      position += bytes;
      return row;
    }),
  );
  const length = Math.ceil((2 * (64 + directory.length) + body.length) / 4096) * 4096;
  const { firstOfFile, generation, oldestGeneration, lsn, durableUpTo, previousChecksum, nonce } = frame;
  const start = concat([
    Buffer.from('FLWF'),
    fields([16, 1], [16, firstOfFile ? 1 : 0], [32, generation], [32, oldestGeneration], [64, lsn], [64, durableUpTo], [32, length]),
    fields([32, rows.length], [32, previousChecksum], [32, nonce], [32, crc32(directory)], [32, body.length]),
  ]);
  const summed = concat([start, fields([32, crc32(concat([start, directory, body]))])]);
  const header = concat([summed, fields([32, crc32(summed)])]);
  const zeros = new Uint8Array(length - 2 * (64 + directory.length) - body.length);
  return concat([header, directory, body, zeros, directory, header]);
}

const frame: NewFrame = {
  firstOfFile: false,
  generation: 0x01020304,
  oldestGeneration: 0x01020300,
  lsn: 2 ** 52 + 5,
  durableUpTo: 2 ** 33 + 1,
  previousChecksum: 0xfeedface,
  nonce: 0x89abcdef,
};
const row = (more: Partial<NewRow>): NewRow => {
  const plain = { group: A, kind: RowKind.hardState, damaged: false, term: 7, index: 2 ** 40 + 3, extra: 2 ** 35 + 9, sequence: 2 ** 34 };
  return { ...plain, entries: undefined, ...more };
};
const large = chainOf(40, { bytes: 3_000 });
const frames: [string, NewFrame, NewRow[]][] = [
  ['with only a mark', frame, []],
  ['larger than the ones before', { ...frame, firstOfFile: true }, [row({ kind: RowKind.entries, entries: large, index: 1, extra: 40 })]],
  [
    'with several rows, in the buffer of a larger one',
    { ...frame, lsn: 1 },
    [row({ damaged: true }), row({ kind: RowKind.moved, entries: large.slice(0, 2) }), row({ group: groupKey(300), kind: RowKind.forget })],
  ],
  ['that fills its pages', frame, Array.from({ length: 31 }, () => row({}))],
  ['that needs one byte more', frame, [row({ entries: chainOf(1, { bytes: 4096 - 4 * 64 - 48 + 1 }) })]],
];

describe('a flush frame', () => {
  const buffer = new FrameBuffer(crc32);

  it.each(frames)('%s is encoded as specified, and reads back', (_name, given, rows) => {
    const { bytes, checksum } = buffer.encode(given, rows);
    expect(Buffer.from(bytes).equals(specified(given, rows))).toBe(true);
    const body = rows.flatMap(({ entries = [] }) => entries).reduce((sum, { payload }) => sum + 48 + payload.length, 0);
    expect(bytes).toHaveLength(frameBytes(rows.length, body));
    // With other data before and after the frame.
    const file = concat([new Uint8Array(100).fill(1), bytes, new Uint8Array(100).fill(1)]);
    for (const at of [100, 100 + bytes.length - 64]) {
      const header = readHeader(file, at, crc32)!;
      expect(header).toMatchObject({ ...given, length: bytes.length, rowCount: rows.length, bodyLength: body, frameChecksum: checksum });
    }
    const header = readHeader(file, 100, crc32)!;
    expect(frameIntact(file, 100, header, crc32)).toBe(true);
    for (const at of [164, 100 + bytes.length - 64 * (rows.length + 1)]) {
      const read = readRows(file, at, header, crc32);
      expect(read?.map(({ position: _, bytes: __, ...rest }) => rest)).toEqual(rows.map(({ entries: _, ...rest }) => rest));
    }
  });

  it('is invalid if a byte is changed or it is truncated', () => {
    const rows = [row({ entries: large.slice(0, 1) }), row({})];
    const bytes = buffer.encode(frame, rows).bytes.slice();
    const header = readHeader(bytes, 0, crc32)!;
    const body = 64 + 2 * 64 + 3_048;
    for (const at of [0, 5, 8, 20, 55, 59, 60, 63]) expect(readHeader(bytes.with(at, (bytes[at] ?? 0) ^ 1), 0, crc32)).toBeUndefined();
    for (const at of [64, 191, 192, body - 1]) expect(frameIntact(bytes.with(at, (bytes[at] ?? 0) ^ 1), 0, header, crc32)).toBe(false);
    expect(frameIntact(bytes.with(body, 1), 0, header, crc32)).toBe(true);
    for (const at of [64, 191]) expect(readRows(bytes.with(at, (bytes[at] ?? 0) ^ 1), 64, header, crc32)).toBeUndefined();
    expect(frameIntact(bytes.subarray(0, -1), 0, header, crc32)).toBe(false);
    for (const at of [-1, bytes.length - 63]) expect(readHeader(bytes, at, crc32)).toBeUndefined();
    expect(readRows(bytes.subarray(0, 191), 64, header, crc32)).toBeUndefined();
    expect(readRows(bytes, -64, header, crc32)).toBeUndefined();
    expect(frameIntact(bytes, 0, { ...header, rowCount: 1_000 }, crc32)).toBe(false);
  });

  it('from a newer release is refused with advice, but noise and torn headers are not mistaken for one', () => {
    const { bytes } = buffer.encode(frame, []);
    const newer = bytes.slice(0, 64);
    newer[5] = 2;
    expect(() => refuseNewer(newer, crc32)).not.toThrow();
    newer.set(fields([32, crc32(newer.subarray(0, 60))]), 60);
    const message = 'A file of the write-ahead log was written by a newer release (format 2, this one reads up to 1). Start that release.';
    expect(() => refuseNewer(newer, crc32)).toThrow(expect.objectContaining({ code: 'DATA_DIRECTORY', message }));
    expect(readHeader(newer, 0, crc32)).toBeUndefined();
    for (const other of [newer.subarray(0, 63), bytes, new Uint8Array(64)]) expect(() => refuseNewer(other, crc32)).not.toThrow();
  });

  it('holds numbers below 2^53', () => {
    const view = new DataView(new ArrayBuffer(10));
    for (const value of [0, 1, 2 ** 32 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER]) {
      putUint53(view, 1, value);
      expect([Number(view.getBigUint64(1)), getUint53(view, 1)]).toEqual([value, value]);
    }
    view.setBigUint64(1, 2n ** 53n);
    expect(() => getUint53(view, 1)).toThrow('below 2^53');
  });
});
