import { describe, expect, test } from 'vitest';
import { VarintReader, varintSize, varlongSize, writeVarint, writeVarlong } from '../../src/record/varint.ts';
import { refusal } from '../refusal.ts';
import { text } from './fixtures.ts';

/** Encodes the value digit by digit, as the Protocol Buffers specification describes. */
function specified(value: number): Uint8Array {
  let zigzag = value < 0 ? -2n * BigInt(value) - 1n : 2n * BigInt(value);
  const bytes: number[] = [];
  for (; zigzag > 127n; zigzag /= 128n) bytes.push(Number(zigzag % 128n) + 128);
  return Uint8Array.of(...bytes, Number(zigzag));
}

/** Returns the numbers around each power of two up to 2^bits, and as many negative ones. */
function numbersUpTo(bits: number): number[] {
  const powers = Array.from({ length: bits + 1 }, (_, bit) => 2 ** bit);
  return [0, ...powers.flatMap((power) => [power - 1, power, power + 1, 1 - power, -power, -power - 1])];
}

const whole32 = numbersUpTo(31).filter((value) => value === (value | 0));
const safe = numbersUpTo(53).filter(Number.isSafeInteger);

describe.each([
  ['varint', whole32, varintSize, writeVarint, (reader: VarintReader) => reader.varint()],
  ['varlong', safe, varlongSize, writeVarlong, (reader: VarintReader) => reader.varlong()],
] as const)('a %s', (_name, values, sizeOf, write, read) => {
  test('is written as specified with its stated size, and read back, at any position', () => {
    const wrong = values.filter((value) => {
      const expected = specified(value);
      const end = 3 + expected.length;
      const bytes = Buffer.alloc(15, '.');
      const isWritten = sizeOf(value) === expected.length && write(bytes, 3, value) === end;
      const reader = new VarintReader(bytes, 3, end);
      const isRead = read(reader) === value && reader.position === end;
      return !isWritten || !isRead || !bytes.equals(Buffer.concat([Buffer.from('...'), expected, Buffer.alloc(15 - end, '.')]));
    });
    expect(wrong).toEqual([]);
  });

  test("that crosses the reader's end is refused, even if more bytes follow", () => {
    for (const value of [64, -65, 2 ** 30]) {
      const bytes = specified(value);
      for (let end = 0; end < bytes.length; end++) expect(() => read(new VarintReader(bytes, 0, end))).toThrow(/ends past its batch/);
    }
  });
});

describe('an overlong number', () => {
  const padded = (first: number, length: number) => Uint8Array.of(first | 0x80, ...Array(length - 2).fill(0x80), 0);

  test('is accepted up to five bytes for a varint and ten for a varlong', () => {
    for (let length = 2; length <= 5; length++) expect(new VarintReader(padded(9, length), 0, length).varint()).toBe(-5);
    for (let length = 2; length <= 10; length++) expect(new VarintReader(padded(9, length), 0, length).varlong()).toBe(-5);
    expect(() => new VarintReader(padded(9, 6), 0, 6).varint()).toThrow('A number in a record is longer than 32 bits.');
    expect(() => new VarintReader(padded(9, 11), 0, 11).varlong()).toThrow('A number in a record is beyond 2^53.');
  });

  test.each([
    ['a varint of 33 bits', 'varint', [0xff, 0xff, 0xff, 0xff, 0x10], 'longer than 32 bits'],
    ['the smallest varlong above 2^53', 'varlong', [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20], 'beyond 2^53'],
    ['the largest 64-bit varlong', 'varlong', [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01], 'beyond 2^53'],
  ] as const)('is refused as an invalid record if it is %s', (_name, kind, bytes, what) => {
    const read = () => new VarintReader(Uint8Array.from(bytes), 0, bytes.length)[kind]();
    expect(read).toThrow(refusal('INVALID_RECORD', what));
  });
});

describe('a reader', () => {
  const bytes = text('..source..');
  const reader = () => new VarintReader(bytes.subarray(1), 1, 7);

  test('returns bytes as views, and does not read past its end', () => {
    const all = reader();
    expect(Buffer.from(all.take(6)).toString()).toBe('source');
    expect(all.position).toBe(7);
    expect(all.take(0)).toHaveLength(0);
    expect(() => all.byte()).toThrow(/ends past its batch/);
    expect(reader().take(2).buffer).toBe(bytes.buffer);
    for (const length of [7, -1])
      expect(() => reader().take(length)).toThrow(/ends past its batch\. The producer that built it is at fault/);
  });

  test.each([
    ['source', 6, true],
    ['sour', 4, true],
    ['', 0, true],
    ['sour', 6, false],
    ['source', 4, false],
    ['Source', 6, false],
    ['sourcE', 6, false],
    ['source.', 7, false],
  ])('skip(%j, %i) returns %s, and advances only on a match', (name, length, passes) => {
    const at = reader();
    expect(at.skip(name, length)).toBe(passes);
    expect(at.position).toBe(passes ? 1 + length : 1);
  });

  test('matches only ASCII, so é does not match the byte with its code point', () => {
    expect(new VarintReader(Uint8Array.of(0xe9), 0, 1).skip('é', 1)).toBe(false);
    expect(new VarintReader(Uint8Array.of(0x7f), 0, 1).skip('\x7f', 1)).toBe(true);
    expect(new VarintReader(Uint8Array.of(0x80), 0, 1).skip('\x80', 1)).toBe(false);
  });
});
