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

test('reading keeps a leading byte order mark, and replaces invalid bytes', () => {
  expect(readUtf8(Uint8Array.fromHex('efbbbf41ff'))).toBe('\ufeffA\ufffd');
});
