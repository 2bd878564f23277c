/** Functions that convert between strings, bytes and numbers. */
import { fromLenientBase64 } from '../../../base/base64.ts';
import { quoted } from '../../../base/format-value.ts';
import { randomUuid } from '../../../base/ids.ts';
import { utf8Bytes } from '../../../values/primitives.ts';
import { fromLatin1, toLatin1, uuidBytes, uuidOf } from '../../../values/scalars.ts';
import { int64Of } from '../../../values/types.ts';
import { RowError } from '../../errors.ts';
import { checkLength } from '../../expressions/limits.ts';
import type { Value } from '../../types.ts';
import { overload, perCall, scalarsOf } from '../declare.ts';
import type { SqlFunction } from '../definition.ts';
import { withinLengthLimit } from './text.ts';

export interface Encoding {
  toBytes(text: string): Uint8Array;
  toText(bytes: Uint8Array): string;
}

const UUID_BYTES = 16;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** UTF-8 as in Java: an unpaired surrogate is encoded as `?`, and invalid bytes are decoded as U+FFFD. */
export const UTF8: Encoding = { toBytes: (text) => utf8Bytes(text.replace(/\p{Cs}/gu, '?')), toText: (bytes) => decoder.decode(bytes) };
const ASCII: Encoding = {
  toBytes: (text) => fromLatin1(text.replace(/\P{ASCII}/gu, '?')) as Uint8Array,
  toText: (bytes) => toLatin1(bytes).replace(/\P{ASCII}/gu, '\ufffd'),
};
export const HEX: Encoding = { toBytes: hexBytes, toText: (bytes) => encodeWithinLimit(2, bytes, () => bytes.toHex()) };
export const BASE64: Encoding = { toBytes: base64Bytes, toText: (bytes) => encodeWithinLimit(4 / 3, bytes, () => bytes.toBase64()) };
const ENCODINGS = new Map(Object.entries({ utf8: UTF8, ascii: ASCII, hex: HEX, base64: BASE64 }));

export const RANDOM_UUID = perCall('() => STRING', (site) => () => uuidOf(uuidBytes(randomUuid(() => site.host.uint32()))));

const scalar = scalarsOf('Bytes and encodings');

export const ENCODING_FUNCTIONS: readonly SqlFunction[] = [
  scalar(
    'TO_BYTES',
    "`TO_BYTES(text, encoding)` is the bytes that a text stands for. The encoding is `'utf8'`, `'ascii'`, `'hex'` or `'base64'`.",
    overload('(STRING, STRING) => BYTES', (text: string, name: string) => {
      const bytes = findEncoding(name).toBytes(text);
      checkLength(bytes.length);
      return bytes;
    }),
  ),
  scalar(
    'FROM_BYTES',
    '`FROM_BYTES(bytes, encoding)` is the reverse of TO_BYTES. It writes hex digits in upper case.',
    overload('(BYTES, STRING) => STRING', (bytes: Uint8Array, name: string) => {
      const encoding = findEncoding(name);
      return encoding === HEX ? HEX.toText(bytes).toUpperCase() : encoding.toText(bytes);
    }),
  ),
  scalar(
    'ENCODE',
    '`ENCODE(text, from, to)` reads a text in one encoding of TO_BYTES, and writes it in another. It writes hex digits in lower case, ' +
      "and also reads them as `0x1f` or `X'1f'`.",
    overload('(STRING, STRING, STRING) => STRING', encode),
  ),
  numberFromBytes('INT_FROM_BYTES', 'INTEGER', 4, (view, isLittle) => view.getInt32(0, isLittle)),
  numberFromBytes('BIGINT_FROM_BYTES', 'BIGINT', 8, (view, isLittle) => int64Of(view.getBigInt64(0, isLittle))),
  numberFromBytes('DOUBLE_FROM_BYTES', 'DOUBLE', 8, (view, isLittle) => view.getFloat64(0, isLittle)),
  scalar(
    'MD5',
    'The MD5 hash of a text in UTF-8, as 32 hex digits in lower case.',
    perCall('(STRING) => STRING', (site) => (text: string) => site.host.md5(UTF8.toBytes(text)).toHex()),
  ),
  scalar(
    'UUID',
    '`UUID()` is a new random UUID for each row. `UUID(bytes)` writes 16 bytes as a UUID, and is null for any other number of bytes.',
    RANDOM_UUID,
    overload('(BYTES) => STRING', (bytes: Uint8Array) => (bytes.length === UUID_BYTES ? uuidOf(bytes) : null)),
  ),
];

function findEncoding(name: string): Encoding {
  const encoding = ENCODINGS.get(name.toLowerCase());
  if (encoding === undefined) throw new RowError(`The encoding must be utf8, ascii, hex or base64, not ${quoted(name)}.`);
  return encoding;
}

function encodeWithinLimit(factor: number, bytes: Uint8Array, write: () => string): string {
  checkLength(factor * bytes.length);
  return write();
}

function encode(text: string, fromName: string, toName: string): string {
  const from = findEncoding(fromName);
  const to = findEncoding(toName);
  if (from === to) throw new RowError(`ENCODE needs two different encodings, but both are ${quoted(fromName)}.`);
  return withinLengthLimit(to.toText(from.toBytes(from === HEX ? bareHex(text) : text)));
}

function bareHex(text: string): string {
  if (text.startsWith('0x')) return (text.length % 2 === 0 ? '' : '0') + text.slice(2);
  return /^[xX]'.*'$/.test(text) ? text.slice(2, -1) : text;
}

function hexBytes(digits: string): Uint8Array {
  if (digits.length % 2 === 1 || /[^\da-f]/i.test(digits))
    throw new RowError(`${quoted(digits)} is not hex, with two digits for each byte.`);
  return Uint8Array.fromHex(digits);
}

/** Decodes base64 like Java's lenient decoders: it skips characters outside the alphabet, and stops at the padding. */
function base64Bytes(text: string): Uint8Array {
  const [beforePadding = ''] = text.split('=', 1);
  const bytes = fromLenientBase64(beforePadding.replace(/[^\w+/-]+/g, ''));
  if (bytes === undefined) throw new RowError(`${quoted(text)} is not base64.`);
  return bytes;
}

function numberFromBytes(name: string, type: string, size: number, read: (view: DataView, isLittle: boolean) => Value): SqlFunction {
  const body = (bytes: Uint8Array, order = 'BIG_ENDIAN') => {
    if (!/^(?:BIG|LITTLE)_ENDIAN$/i.test(order)) throw new RowError(`The order must be BIG_ENDIAN or LITTLE_ENDIAN, not ${quoted(order)}.`);
    if (bytes.length !== size) throw new RowError(`${name} needs ${size} bytes, not ${bytes.length}.`);
    return read(new DataView(bytes.buffer, bytes.byteOffset, size), order.toUpperCase() === 'LITTLE_ENDIAN');
  };
  return scalar(
    name,
    `\`${name}(bytes[, order])\` reads exactly ${size} bytes as a number. The order is \`'BIG_ENDIAN'\` (the default) or ` +
      `\`'LITTLE_ENDIAN'\`.`,
    overload(`(BYTES) => ${type}`, body),
    overload(`(BYTES, STRING) => ${type}`, body),
  );
}
