import { describe, expect, test } from 'vitest';
import { decodeText, recodeToUtf8 } from '../../../src/cli/files/text.ts';

const text = 'orders,0,4\r\nGrüße,1,5\n';
const utf16 = Buffer.from(text, 'utf16le');

describe('decoding a text file', () => {
  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte order mark', Buffer.concat([Buffer.from([0xef, 0xbb, 0xbf]), Buffer.from(text)])],
    ['UTF-16, little endian', Buffer.concat([Buffer.from([0xff, 0xfe]), utf16])],
    ['UTF-16, big endian', Buffer.concat([Buffer.from([0xfe, 0xff]), Buffer.from(utf16).swap16()])],
  ])('%s', (_what, bytes) => expect(decodeText(bytes, 'offsets.csv')).toBe(text));

  test('decodes an empty file and a single character', () => {
    expect([decodeText(new Uint8Array(), 'a'), decodeText(Buffer.from('7'), 'a')]).toEqual(['', '7']);
  });

  test('keeps a second byte order mark as a character', () => {
    expect(decodeText(Buffer.from('\ufeff\ufeffa'), 'a')).toBe('\ufeffa');
  });

  test.each([
    ['UTF-16 without a byte order mark', Buffer.from('a,1\n', 'utf16le')],
    ['UTF-32', Buffer.from('fffe000061000000', 'hex')],
  ])('refuses %s', (_what, bytes) =>
    expect(() => decodeText(bytes, 'a.csv')).toThrow(/^a.csv has NUL characters, .* Save the file as UTF-8/),
  );

  test('refuses other encodings with the line number', () => {
    expect(() => decodeText(Buffer.from('a\nGr\xfc\xdfe\n', 'latin1'), 'offsets.csv')).toThrow(
      'offsets.csv, line 2, is not UTF-8 text. Save the file as UTF-8.',
    );
  });
});

describe('a stream of lines', () => {
  /** Returns the output when the input arrives in chunks of `size` bytes. */
  const passed = async (bytes: Uint8Array, size: number): Promise<Buffer> => {
    async function* pieces() {
      for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
    }
    const out: Uint8Array[] = [];
    for await (const piece of recodeToUtf8(pieces())) out.push(piece);
    return Buffer.concat(out);
  };

  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${text}`)],
    ['UTF-16, little endian', Buffer.concat([Buffer.from([0xff, 0xfe]), utf16])],
    ['UTF-16, big endian', Buffer.concat([Buffer.from([0xfe, 0xff]), Buffer.from(utf16).swap16()])],
  ])('%s becomes UTF-8 without a byte order mark, for any chunk size', async (_what, bytes) => {
    for (const size of [1, 2, 3, 7, 1000]) expect((await passed(bytes, size)).toString()).toBe(text);
  });

  test.each([[[]], [[7]], [[0xef]], [[0xef, 0xbb]], [[0xff, 0]], [[0, 255, 0, 10]], [[0x61, 0, 0x62, 10, 0xff, 0xfe, 0]], [[0, 0, 1, 2]]])(
    'passes other bytes through unchanged: %j',
    async (bytes) => {
      for (const size of [1, 3, 1000]) expect([...(await passed(Uint8Array.from(bytes), size))]).toEqual(bytes);
    },
  );

  test('is refused if it ends in the middle of a character', async () => {
    const bytes = Buffer.concat([Buffer.from([0xff, 0xfe]), utf16]);
    await expect(passed(bytes.subarray(0, -1), 1000)).rejects.toThrow('The input starts as UTF-16LE text, but is invalid from here on');
  });
});
