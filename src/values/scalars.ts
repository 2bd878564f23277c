/** The rules for scalar values that all formats share. */
import { type Decimal, MAX_DIGITS } from './decimal.ts';
import type { DecimalType, IntegerType } from './types.ts';

export const BITS: Readonly<Record<IntegerType['kind'], number>> = { int8: 8, int16: 16, int32: 32, int64: 64 };
/** Any decimal with this many digits survives a round trip through a double. */
export const DOUBLE_DIGITS = 15;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

export function isInteger(value: unknown, bits: number): value is number | bigint {
  if (typeof value === 'bigint') return BigInt.asIntN(bits, value) === value;
  if (bits === 64) return Number.isSafeInteger(value);
  return typeof value === 'number' && (value << (32 - bits)) >> (32 - bits) === value;
}

/** Whether the value is a number that a float32 can hold. Rounding is allowed, but overflowing to infinity is not. */
export function isFloat32(value: unknown): value is number {
  return typeof value === 'number' && (Number.isFinite(Math.fround(value)) || !Number.isFinite(value));
}

/** Returns a short decimal for a float32, if one rounds to it: 0.1 instead of 0.10000000149011612. */
export function shortFloat(value: number): number {
  const short = value === 0 ? value : Number(value.toPrecision(7));
  return Math.fround(short) === value ? short : value;
}

/** Returns the decimal with the type's scale, or undefined if it has too many digits. */
export function fitted(decimal: Decimal | undefined, { precision = MAX_DIGITS, scale }: DecimalType): Decimal | undefined {
  const scaled = scale === undefined ? decimal : decimal?.withScale(scale);
  return scaled !== undefined && scaled.precision <= precision ? scaled : undefined;
}

export function isUuid(value: unknown): value is string {
  return typeof value === 'string' && UUID.test(value);
}

export function uuidOf(bytes: Uint8Array): string {
  return bytes.toHex().replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

export function uuidBytes(uuid: string): Uint8Array {
  return Uint8Array.fromHex(uuid.replaceAll('-', ''));
}

/** Converts bytes to a string with one character per byte, as in Avro's JSON encoding. */
export function toLatin1(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += 4096) text += String.fromCharCode(...bytes.subarray(at, at + 4096));
  return text;
}

export function fromLatin1(text: string): Uint8Array | undefined {
  if (/[\u0100-\uffff]/.test(text)) return undefined;
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
