/** PostgreSQL's functions between text and bytes. */
import { isSameBytes } from '../../../base/bytes.ts';
import { RowError } from '../../errors.ts';
import { quoted } from '../../expressions/text.ts';
import { overload, perCall, scalarsOf, withParsedArguments } from '../declare.ts';
import type { ScalarOverload, SqlFunction } from '../definition.ts';
import { BASE64, type Encoding, HEX, RANDOM_UUID, UTF8 } from '../scalars/encodings.ts';

const scalar = scalarsOf('Bytes and encodings');
/** Base64 as PostgreSQL writes it, with a line break after every 76 characters, or 57 bytes. */
const BASE64_LINES: Encoding = { ...BASE64, toText: (bytes) => BASE64.toText(bytes).replace(/[^=]{76}/g, '$&\n') };
const toBytes = (text: string, encoding: Encoding) => encoding.toBytes(text);

export const ENCODING_FUNCTIONS: readonly SqlFunction[] = [
  scalar('OCTET_LENGTH', 'The number of bytes, of a text in UTF-8.', ...lengths(1)),
  scalar('BIT_LENGTH', 'Eight times OCTET_LENGTH.', ...lengths(8)),
  scalar(
    'ENCODE',
    "Writes bytes as `'hex'` or `'base64'`.",
    withParsedArguments('(BYTES, STRING) => STRING', { 1: encodingNamed }, (bytes: Uint8Array, encoding: Encoding) =>
      encoding.toText(bytes),
    ),
  ),
  scalar(
    'DECODE',
    "Reads bytes from `'hex'` or `'base64'`.",
    withParsedArguments('(STRING, STRING) => BYTES', { 1: encodingNamed }, toBytes),
  ),
  scalar('CONVERT_TO', "The bytes of a text in `'UTF8'`.", withParsedArguments('(STRING, STRING) => BYTES', { 1: charsetNamed }, toBytes)),
  scalar(
    'CONVERT_FROM',
    "The text of bytes in `'UTF8'`.",
    withParsedArguments('(BYTES, STRING) => STRING', { 1: charsetNamed }, validText),
  ),
  scalar(
    'MD5',
    'The MD5 hash of bytes.',
    perCall('(BYTES) => STRING', (site) => (bytes: Uint8Array) => site.host.md5(bytes).toHex()),
  ),
  scalar(
    'TO_HEX',
    "Writes a whole number in hex digits, and a negative one in two's complement.",
    overload('(INTEGER) => STRING', (x: number) => (x >>> 0).toString(16)),
    overload('(BIGINT) => STRING', (x: number | bigint) => BigInt.asUintN(64, BigInt(x)).toString(16)),
  ),
  scalar('GEN_RANDOM_UUID', 'A new random UUID for each row.', RANDOM_UUID),
];

function lengths(factor: number): ScalarOverload[] {
  return [
    overload('(STRING) => INTEGER', (text: string) => factor * UTF8.toBytes(text).length),
    overload('(BYTES) => INTEGER', (bytes: Uint8Array) => factor * bytes.length),
  ];
}

function encodingNamed(name: string): Encoding {
  if (/^hex$/i.test(name)) return HEX;
  if (/^base64$/i.test(name)) return BASE64_LINES;
  throw new RowError(`The encoding must be hex or base64, not ${quoted(name)}.`);
}

function charsetNamed(name: string): Encoding {
  if (/^utf-?8$/i.test(name)) return UTF8;
  throw new RowError(`The encoding must be UTF8, not ${quoted(name)}.`);
}

function validText(bytes: Uint8Array): string {
  const text = UTF8.toText(bytes);
  if (text.includes('\ufffd') && !isSameBytes(UTF8.toBytes(text), bytes)) throw new RowError('The bytes are not UTF-8.');
  return text;
}
