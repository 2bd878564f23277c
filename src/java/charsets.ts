/** Java's character sets. As in Java, invalid bytes are read as U+FFFD, and a character that a set lacks is written as `?`. */
import { viewOf } from '../base/bytes.ts';

export interface Charset {
  decode(bytes: Uint8Array): string;
  encode(text: string): Uint8Array;
}

const REPLACEMENT = '\ufffd';
const BYTE_ORDER_MARK = '\ufeff';
const QUESTION_MARK = 0x3f;

const utf8Decoder = new TextDecoder('utf-8', { ignoreBOM: true });
export const UTF_8: Charset = { decode: (bytes) => utf8Decoder.decode(bytes), encode: (text) => new TextEncoder().encode(text) };

function utf16(order: 'be' | 'le'): Charset {
  const decoder = new TextDecoder(`utf-16${order}`, { ignoreBOM: true });
  return {
    decode: (bytes) => decoder.decode(bytes),
    encode(given) {
      const text = given.toWellFormed();
      const view = new DataView(new ArrayBuffer(2 * text.length));
      for (let at = 0; at < text.length; at++) view.setUint16(2 * at, text.charCodeAt(at), order === 'le');
      return new Uint8Array(view.buffer);
    },
  };
}

/** UTF-16 with a byte order mark. It reads either byte order by the mark, and writes big-endian text with a mark. */
function markedUtf16(): Charset {
  const big = utf16('be');
  const little = utf16('le');
  return {
    decode: (bytes) => withoutMark((hasLittleMark(bytes) ? little : big).decode(bytes)),
    encode: (text) => big.encode(text && BYTE_ORDER_MARK + text),
  };
}

/**
 * Creates the UTF-32 character set for a byte order. If `order` is undefined, decoding follows the text's byte order mark, and encoding
 * writes big-endian text without a mark.
 */
function utf32(order?: 'be' | 'le'): Charset {
  return {
    decode(bytes) {
      const isLittle = order === undefined ? hasLittleMark(bytes) : order === 'le';
      const view = viewOf(bytes);
      let text = '';
      for (let at = 0; at + 4 <= bytes.length; at += 4) {
        const point = view.getUint32(at, isLittle);
        text += point > 0x10ffff ? REPLACEMENT : String.fromCodePoint(point);
      }
      return withoutMark(text) + (bytes.length % 4 === 0 ? '' : REPLACEMENT);
    },
    encode(text) {
      const characters = [...text.toWellFormed()];
      const view = new DataView(new ArrayBuffer(4 * characters.length));
      for (const [at, character] of characters.entries()) view.setUint32(4 * at, character.codePointAt(0) ?? 0, order === 'le');
      return new Uint8Array(view.buffer);
    },
  };
}

function hasLittleMark(bytes: Uint8Array): boolean {
  return bytes[0] === 0xff && bytes[1] === 0xfe;
}

function withoutMark(text: string): string {
  return text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text;
}

/** Creates a single-byte character set that is ASCII below 128. `characterOf` gives the character for each higher byte. */
function singleByte(characterOf: (byte: number) => string): Charset {
  const characters = Array.from({ length: 0x100 }, (_, byte) => (byte < 0x80 ? String.fromCharCode(byte) : characterOf(byte)));
  const codes = new Map(characters.map((character, byte) => [character, byte]));
  codes.delete(REPLACEMENT);
  return {
    decode: (bytes) => bytes.reduce((text, byte) => text + characters[byte], ''),
    encode: (text) => Uint8Array.from(text, (character) => codes.get(character) ?? QUESTION_MARK),
  };
}

/** Decodes one byte with TextDecoder. */
function webCharacter(label: string, byte: number): string {
  return new TextDecoder(label).decode(Uint8Array.of(byte));
}

/**
 * Creates an ISO 8859 set. Bytes below 0xA0 map to themselves, because TextDecoder treats some ISO names as Windows sets, which have
 * letters there instead of control characters.
 */
function iso(label: string): Charset {
  return singleByte((byte) => (byte < 0xa0 ? String.fromCharCode(byte) : webCharacter(label, byte)));
}

/** Creates a code page. Its unassigned bytes become U+FFFD as in Java, while TextDecoder would give control characters. */
function codePage(label: string): Charset {
  return singleByte((byte) => webCharacter(label, byte).replace(/[\p{Cc}\p{Co}]/u, REPLACEMENT));
}

/** A supported character set: the function that creates it, its Java name, and its other names. */
type CharsetEntry = readonly [make: (name: string) => Charset, name: string, ...aliases: string[]];

/** The supported sets. Chinese, Japanese and Korean ones are left out, because Node's tables for them differ from Java's. */
const CHARSETS: readonly CharsetEntry[] = [
  [() => UTF_8, 'UTF-8'],
  [markedUtf16, 'UTF-16', 'Unicode', 'UnicodeBig'],
  [() => utf16('be'), 'UTF-16BE', 'UnicodeBigUnmarked'],
  [() => utf16('le'), 'UTF-16LE', 'UnicodeLittleUnmarked'],
  [() => utf32(), 'UTF-32'],
  [() => utf32('be'), 'UTF-32BE'],
  [() => utf32('le'), 'UTF-32LE'],
  [() => singleByte(() => REPLACEMENT), 'US-ASCII', 'ASCII'],
  [iso, 'ISO-8859-1', 'latin1'],
  [iso, 'ISO-8859-2', 'latin2'],
  [iso, 'ISO-8859-15', 'latin9'],
  ...[3, 4, 5, 6, 7, 8, 9, 13].map((part): CharsetEntry => [iso, `ISO-8859-${part}`]),
  ...[1250, 1251, 1252, 1253, 1254, 1255, 1256, 1257, 1258].map((page): CharsetEntry => [codePage, `windows-${page}`, `Cp${page}`]),
  [codePage, 'KOI8-R'],
  [codePage, 'IBM866', 'Cp866'],
];

export const CHARSET_NAMES: readonly string[] = CHARSETS.map(([, name]) => name);

const made = new Map<string, Charset>();

/** Looks up a character set by name, ignoring letter case, hyphens and underscores. Returns undefined for an unknown one. */
export function charsetOf(given: string): Charset | undefined {
  const plain = (name: string) => name.toLowerCase().replaceAll(/[-_]/g, '');
  const entry = CHARSETS.find(([, ...names]) => names.map(plain).includes(plain(given)));
  if (entry === undefined) return undefined;
  const [make, name] = entry;
  if (!made.has(name)) made.set(name, make(name));
  return made.get(name);
}
