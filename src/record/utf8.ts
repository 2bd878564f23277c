/**
 * UTF-8 for header keys. They are short, so the writer here is four times as fast as TextEncoder. Lone surrogates and invalid bytes become
 * U+FFFD.
 */
import { TextDecoder } from '../base/text-codecs.ts';

const REPLACEMENT = 0xfffd;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function utf8Size(text: string): number {
  let size = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    if (unit < 0x800) size += 1;
    else {
      size += 2;
      // A surrogate pair is two code units and four bytes.
      if (isPairAt(text, i)) i++;
    }
  }
  return size;
}

/** Writes the text as UTF-8 at `at`, and returns the position after it. */
export function writeUtf8(bytes: Uint8Array, at: number, text: string): number {
  let position = at;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) {
      bytes[position++] = unit;
      continue;
    }
    let point = unit;
    if (isPairAt(text, i)) point = text.codePointAt(i++) as number;
    else if (unit >= 0xd800 && unit <= 0xdfff) point = REPLACEMENT;
    if (point < 0x800) bytes[position++] = 0xc0 | (point >> 6);
    else {
      if (point < 0x10000) bytes[position++] = 0xe0 | (point >> 12);
      else {
        bytes[position++] = 0xf0 | (point >> 18);
        bytes[position++] = 0x80 | ((point >> 12) & 0x3f);
      }
      bytes[position++] = 0x80 | ((point >> 6) & 0x3f);
    }
    bytes[position++] = 0x80 | (point & 0x3f);
  }
  return position;
}

function isPairAt(text: string, i: number): boolean {
  const high = text.charCodeAt(i);
  if (high < 0xd800 || high > 0xdbff) return false;
  const low = text.charCodeAt(i + 1);
  return low >= 0xdc00 && low <= 0xdfff;
}

export function readUtf8(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}
