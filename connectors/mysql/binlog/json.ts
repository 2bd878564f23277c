/** Turns MySQL's binary JSON into the text that the server prints, so that a change and a snapshot agree. */
import { Cursor } from './cursor.ts';
import { readDecimal } from './decimal.ts';
import { STORED } from './table-map.ts';
import { formatDatetime } from './times.ts';

const SMALL_OBJECT = 0;
const LARGE_OBJECT = 1;
const SMALL_ARRAY = 2;
const LARGE_ARRAY = 3;
const LITERAL = 4;
const INT16 = 5;
const UINT16 = 6;
const INT32 = 7;
const UINT32 = 8;
const INT64 = 9;
const UINT64 = 10;
const DOUBLE = 11;
const STRING = 12;
const OPAQUE = 15;
const LITERALS = ['null', 'true', 'false'];

/** Decodes a binary JSON value to text. An empty value is JSON's null, as in the server. */
export function jsonText(data: Buffer, start: number, end: number): string {
  return start === end ? 'null' : decodeValue(data, data.readUInt8(start), start + 1);
}

function decodeValue(data: Buffer, type: number, at: number): string {
  switch (type) {
    case SMALL_OBJECT:
    case LARGE_OBJECT:
      return `{${decodeMembers(data, at, type === LARGE_OBJECT ? 4 : 2, true)}}`;
    case SMALL_ARRAY:
    case LARGE_ARRAY:
      return `[${decodeMembers(data, at, type === LARGE_ARRAY ? 4 : 2, false)}]`;
    case LITERAL:
      return LITERALS[data.readUInt8(at)] ?? unknown(type);
    case INT16:
    case INT32:
      return String(data.readIntLE(at, type === INT16 ? 2 : 4));
    case UINT16:
    case UINT32:
      return String(data.readUIntLE(at, type === UINT16 ? 2 : 4));
    case INT64:
      return String(data.readBigInt64LE(at));
    case UINT64:
      return String(data.readBigUInt64LE(at));
    case DOUBLE:
      return doubleText(data.readDoubleLE(at));
    case STRING: {
      const cursor = new Cursor(data, at);
      return JSON.stringify(cursor.text(readLength(cursor)));
    }
    case OPAQUE:
      return opaqueText(new Cursor(data, at));
    default:
      return unknown(type);
  }
}

function unknown(type: number): never {
  throw new RangeError(`A JSON value has the unknown type ${type}.`);
}

/**
 * Returns the members of an object or array as text, without brackets. The container has a count and a size, then an entry for each key,
 * then one for each value. The count, size and offsets each take `width` bytes.
 */
function decodeMembers(data: Buffer, start: number, width: number, hasKeys: boolean): string {
  const count = data.readUIntLE(start, width);
  const keys = start + 2 * width;
  const values = hasKeys ? keys + count * (width + 2) : keys;
  let text = '';
  for (let index = 0; index < count; index++) {
    if (index > 0) text += ', ';
    if (hasKeys) {
      const entry = keys + index * (width + 2);
      const at = start + data.readUIntLE(entry, width);
      text += `${JSON.stringify(data.toString('utf8', at, at + data.readUInt16LE(entry + width)))}: `;
    }
    const entry = values + index * (width + 1);
    const type = data.readUInt8(entry);
    const isInEntry = type >= LITERAL && type <= (width === 4 ? UINT32 : UINT16);
    text += decodeValue(data, type, isInEntry ? entry + 1 : start + data.readUIntLE(entry + 1, width));
  }
  return text;
}

/** Reads a variable-length integer that has seven bits in each byte, lowest first. */
function readLength(cursor: Cursor): number {
  let length = 0;
  for (let factor = 1; ; factor *= 128) {
    const byte = cursor.byte();
    length += (byte & 0x7f) * factor;
    if (byte < 0x80) return length;
  }
}

/** Prints a double's shortest digits. The server uses an exponent below 1e-15, and for whole numbers from 1e15 on. */
function doubleText(number: number): string {
  const sign = number < 0 || Object.is(number, -0) ? '-' : '';
  const [mantissa = '', power] = Math.abs(number).toExponential().split('e');
  const exponent = Number(power);
  const digits = mantissa.replace('.', '');
  if (exponent < -15 || (exponent >= 15 && Number.isInteger(number))) return `${sign}${mantissa}e${exponent}`;
  if (exponent < 0) return `${sign}0.${'0'.repeat(-exponent - 1)}${digits}`;
  const whole = digits.slice(0, exponent + 1).padEnd(exponent + 1, '0');
  return `${sign}${whole}.${digits.slice(exponent + 1) || '0'}`;
}

/** Decodes a value whose type JSON lacks, such as DECIMAL or DATE, to the text that the server would print. */
function opaqueText(cursor: Cursor): string {
  const type = cursor.byte();
  const length = readLength(cursor);
  if (type === STORED.decimal) return readDecimal(cursor, cursor.byte(), cursor.byte());
  if (type !== STORED.date && type !== STORED.oldTime && type !== STORED.oldDatetime && type !== STORED.oldTimestamp)
    return JSON.stringify(
      `base64:type${type}:${cursor
        .bytes(length)
        .toString('base64')
        .replace(/.{76}(?=.)/g, '$&\n')}`,
    );
  const signed = BigInt.asIntN(64, cursor.uint64());
  const size = signed < 0n ? -signed : signed;
  const packed = Number(size >> 24n);
  const micros = Number(size & 0xff_ffffn);
  const text = formatDatetime(packed, micros, 6);
  if (type === STORED.oldTime) return `"${signed < 0n ? '-' : ''}${String(packed >> 12).padStart(2, '0')}${text.slice(13)}"`;
  return `"${type === STORED.date ? text.slice(0, 10) : text}"`;
}
