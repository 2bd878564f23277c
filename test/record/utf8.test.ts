import { expect, test } from 'vitest';
import { readUtf8, utf8Size, writeUtf8 } from '../../src/record/utf8.ts';

/** Returns all sequences of `length` values. */
function combinations(values: readonly number[], length: number): number[][] {
  if (length === 0) return [[]];
  return combinations(values, length - 1).flatMap((start) => values.map((value) => [...start, value]));
}

/** Writes the text between two guard bytes, which must not change. */
function written(text: string): Buffer {
  const bytes = Buffer.alloc(utf8Size(text) + 2, '.');
  const end = writeUtf8(bytes, 1, text);
  return end === bytes.length - 1 ? bytes : Buffer.from(`ends at ${end}`);
}

test('text is encoded like TextEncoder and read back, also at encoding boundaries and with lone surrogates', () => {
  const units = [0x41, 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xe000, 0xffff];
  const encoder = new TextEncoder();
  const wrong = combinations(units, 3)
    .map((each) => String.fromCharCode(...each))
    .filter((text) => !written(text).equals(encoder.encode(`.${text}.`)) || readUtf8(encoder.encode(text)) !== text.toWellFormed());
  expect(wrong).toEqual([]);
});

test('invalid bytes are decoded like TextDecoder, except for the number of U+FFFD characters', () => {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  const once = (text: string) => text.replaceAll(/\ufffd+/g, '\ufffd');
  const first = [0x41, 0x80, 0xbf, 0xc0, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf3, 0xf4, 0xf5, 0xff];
  const following = [0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc2];
  const wrong = first
    .flatMap((byte) => [0, 1, 2, 3].flatMap((length) => combinations(following, length).map((rest) => Uint8Array.of(byte, ...rest))))
    .filter((bytes) => once(readUtf8(bytes)) !== once(decoder.decode(bytes)));
  expect(wrong).toEqual([]);
});

test('each invalid lead byte and each incomplete character becomes one U+FFFD', () => {
  const marks = (...bytes: number[]) => readUtf8(Uint8Array.from(bytes)).split('\ufffd').length - 1;
  expect([marks(0x80), marks(0xc1, 0x80), marks(0xf5, 0x80, 0x80, 0x80), marks(0xff, 0xff)]).toEqual([1, 2, 4, 2]);
  expect([marks(0xc2), marks(0xe1, 0x80), marks(0xf1, 0x80, 0x80), marks(0xf4, 0x90, 0x80, 0x80)]).toEqual([1, 1, 1, 1]);
});
