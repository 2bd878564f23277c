import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  ByteReader,
  ByteWriter,
  decodeRecords,
  encodeRecords,
  MalformedRecordError,
  type RawRecord,
  type RecordCodec,
  UnknownRecordError,
} from '../../src/rsm/codec.ts';
import { array, bytesOf, oneOf, optional, record, recordCodec, settings, string, struct, u32, uuid, varint } from '../../src/rsm/layout.ts';

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const UUID = '000102030405060708090a0b0c0dfeff';
const raw: RecordCodec<RawRecord> = { encode: (record) => record, decode: (record) => record };

describe('record codec', () => {
  test('integers, strings and maps survive the round trip', async () => {
    await fc.assert(
      fc.property(fc.maxSafeNat(), fc.string({ unit: 'grapheme' }), fc.dictionary(fc.string(), fc.string()), (number, text, dictionary) => {
        const map = new Map(Object.entries(dictionary));
        const layout = struct({ number: varint, text: string, map: settings, low: u32 });
        const value = { number, text, map, low: number % 2 ** 32 };
        const reader = new ByteReader(bytesOf(layout, value));
        expect(layout.read(reader)).toEqual(value);
        reader.end();
      }),
    );
  });

  test('a leading byte order mark survives the round trip', () => {
    expect(new ByteReader(new ByteWriter().string('\ufeffbilling').finish()).string()).toBe('\ufeffbilling');
  });

  test('records survive the round trip, and truncation is detected unless it falls between two records', async () => {
    const record = fc.record({ type: fc.nat(0xffff), version: fc.nat(0xff), body: fc.uint8Array({ maxLength: 20 }) });
    await fc.assert(
      fc.property(fc.array(record, { maxLength: 5 }), fc.nat(), (records, cut) => {
        const bytes = encodeRecords(raw, records);
        expect(decodeRecords(raw, bytes)).toEqual(records);
        const length = cut % (bytes.length + 1);
        try {
          const decoded = decodeRecords(raw, bytes.subarray(0, length));
          expect(encodeRecords(raw, decoded)).toHaveLength(length);
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedRecordError);
        }
      }),
    );
  });

  test('a damaged count does not cause a huge allocation', () => {
    expect(() => new ByteReader(new ByteWriter().varint(Number.MAX_SAFE_INTEGER).finish()).count(1)).toThrow(MalformedRecordError);
    expect(() => new ByteReader(new Uint8Array(9).fill(0xff)).varint()).toThrow(MalformedRecordError);
  });

  test('golden: the bytes in the log never change', () => {
    const body = new ByteWriter()
      .varint(0)
      .varint(127)
      .varint(128)
      .varint(300)
      .varint(2 ** 32)
      .varint(Number.MAX_SAFE_INTEGER);
    expect(hex(body.finish())).toBe('007f8001ac028080808010ffffffffffffff0f');
    const rest = new ByteWriter().u8(0xab).u16(0x1234).u32(0xdeadbeef).string('é').uuid(UUID);
    expect(hex(rest.finish())).toBe(`ab1234deadbeef02c3a9${UUID}`);
    expect(hex(encodeRecords(raw, [{ type: 0x102, version: 3, body: new Uint8Array([9, 8]) }]))).toBe('010203000000020908');
  });

  test('equal maps have equal bytes, in whatever order they were filled', () => {
    const entries = [['b', '1'] as const, ['a', '2'] as const, ['c', ''] as const];
    const bytes = bytesOf(settings, new Map(entries));
    expect(bytesOf(settings, new Map(entries.toReversed()))).toEqual(bytes);
    expect(hex(bytes)).toBe('0301610132016201310163' + '00');
  });

  test('written bytes are complete at any size, and do not change when more are written', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 700 }), { maxLength: 8 }), (parts) => {
        const writer = new ByteWriter();
        const written = parts.map((part) => [writer.bytes(part).finish(), part] as const);
        let whole: number[] = [];
        for (const [bytes, part] of written) {
          whole = [...whole, ...part];
          expect([...bytes]).toEqual(whole);
        }
      }),
    );
  });

  test.each<[string, string, (reader: ByteReader) => unknown, RegExp]>([
    ['a number that is cut off', '80', (reader) => reader.varint(), /ends after 1 bytes/],
    ['a number above 2^53 - 1', '8080808080808010', (reader) => reader.varint(), /above 2\^53/],
    ['a number of too many bytes', '808080808080808000', (reader) => reader.varint(), /above 2\^53/],
    ['a string that is cut off', '036162', (reader) => reader.string(), /3 bytes are needed, but only 2 are left/],
    ['a string that is not UTF-8', '02c328', (reader) => reader.string(), /not UTF-8/],
    ['a UUID that is cut off', '00'.repeat(15), (reader) => reader.uuid(), /16 bytes are needed, but only 15 are left/],
    ['an item count that exceeds the remaining bytes', '030000000000', (reader) => reader.count(2), /3 items do not fit in 5 bytes/],
    ['a map size that exceeds the remaining bytes', '020000' + '00', settings.read, /2 items do not fit in 3 bytes/],
    ['input with trailing bytes', '0102', (reader) => [reader.u8(), reader.end()], /1 bytes after the end/],
    ['a header that is cut off', '000100000000', (reader) => decodeRecords(raw, reader.bytes(6)), /6 bytes are too few/],
  ])('%s is reported as malformed, with the reason', (_what, bytes, read, message) => {
    const reader = new ByteReader(new Uint8Array(Buffer.from(bytes, 'hex')));
    expect(() => read(reader)).toThrow(expect.objectContaining({ name: 'MalformedRecordError', message: expect.stringMatching(message) }));
  });

  test('an item count that exactly fits the remaining bytes is accepted', () => {
    expect(new ByteReader(new Uint8Array([3, 0, 0, 0, 0, 0, 0])).count(2)).toBe(3);
    expect(settings.read(new ByteReader(new Uint8Array([2, 0, 0, 0, 0])))).toEqual(new Map([['', '']]));
  });

  test('values that cannot be encoded are rejected', () => {
    for (const number of [-1, 0.5, 2 ** 53]) expect(() => new ByteWriter().varint(number)).toThrow(/unsigned safe integer/);
    expect(() => new ByteWriter().uuid('0102')).toThrow(/32 hex digits/);
  });
});

describe('declared values', () => {
  const job = struct({ id: varint, owner: optional(string), state: oneOf(['open', 'done'], 'state'), tags: array(string) });

  test('fields are stored in the order of their declaration, and other properties are not stored', () => {
    const value = { tags: ['a'], state: 'done', owner: undefined, id: 5 };
    const withMore = { ...value, more: 1 };
    expect(hex(bytesOf(job, withMore))).toBe('050001010161');
    expect(job.read(new ByteReader(bytesOf(job, value)))).toStrictEqual(value);
  });

  test('an unknown choice is refused by its name', () => {
    expect(() => job.read(new ByteReader(new Uint8Array([5, 0, 2, 0])))).toThrow('The state 2 is unknown.');
  });

  test("a list's length is checked against the least size of its items", () => {
    const list = array(struct({ id: uuid, count: varint }));
    expect(list.read(new ByteReader(new Uint8Array([1, ...new Uint8Array(17)])))).toHaveLength(1);
    expect(() => list.read(new ByteReader(new Uint8Array([1, ...new Uint8Array(16)])))).toThrow('1 items do not fit in 16 bytes.');
  });

  test('two records cannot share a number', () => {
    expect(() => recordCodec({ one: record(1, {}), other: record(1, {}) }, 0)).toThrow('its own number');
  });
});

describe('the codec of a state machine', () => {
  type Spoken = { readonly type: 'word'; readonly word: string } | { readonly type: 'pause'; readonly ms: number };
  const codec = recordCodec({ word: record(1, { word: string }), pause: record(7, { ms: varint }) }, 2);
  const body = new Uint8Array([5]);

  test('each record keeps its kind', () => {
    const spoken: Spoken[] = [
      { type: 'word', word: 'a' },
      { type: 'pause', ms: 5 },
    ];
    expect(spoken.map((record) => codec.encode(record))).toMatchObject([
      { type: 1, version: 2 },
      { type: 7, version: 2, body },
    ]);
    expect(decodeRecords(codec, encodeRecords(codec, spoken))).toEqual(spoken);
  });

  test('a kind or version from a newer release is distinguished from corruption', () => {
    for (const [type, version] of [
      [2, 2],
      [7, 1],
      [7, 3],
    ] as const) {
      expect(() => codec.decode({ type, version, body })).toThrow(new UnknownRecordError(type, version));
    }
    expect(new UnknownRecordError(7, 3)).toMatchObject({
      name: 'UnknownRecordError',
      message: expect.stringMatching(/type 7 version 3.*Upgrade/),
    });
    expect(() => codec.decode({ type: 7, version: 2, body: new Uint8Array([5, 5]) })).toThrow(MalformedRecordError);
    expect(() => codec.encode({ type: 'song' } as never)).toThrow(/record type.*song/);
  });
});
