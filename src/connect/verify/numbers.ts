/** The meaning of a number, whether it comes as an integer, a decimal, a float, a boolean or text. */
import { JsonNumber } from '../../base/json/tree.ts';
import { Decimal } from '../../values/decimal.ts';
import type { Schema, Struct, Value } from '../api/record.ts';

export const VARIABLE_DECIMAL = 'io.debezium.data.VariableScaleDecimal';
export const BITS = 'io.debezium.data.Bits';

const NUMBER = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,6}))?$/i;
/** A double holds every decimal number with this many digits. */
const EXACT_DIGITS = 15;
const EXACT_LIMIT = 10n ** BigInt(EXACT_DIGITS);
/** The powers of ten that a double holds exactly. */
const POWERS = Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));
/** This many digits identify every 32-bit float. */
const FLOAT_DIGITS = 9;
/** The other spellings of numbers. Those in capitals are Debezium's, with `decimal.handling.mode=string`. */
const WORDS = new Map<string, number>([
  ['true', 1],
  ['false', 0],
  ['NaN', Number.NaN],
  ['NAN', Number.NaN],
  ['Infinity', Infinity],
  ['POSITIVE_INFINITY', Infinity],
  ['-Infinity', -Infinity],
  ['NEGATIVE_INFINITY', -Infinity],
]);

/**
 * Returns one form for all spellings of a number: a double if that prints as the same digits, and otherwise text. Returns undefined if the
 * value is not a number.
 */
export function numberOf(value: Value, schema: Schema | undefined): number | string | undefined {
  if (typeof value === 'number') return value;
  if (typeof value === 'boolean') return Number(value);
  if (typeof value === 'string' || typeof value === 'bigint') return parseNumber(String(value));
  if (value instanceof Decimal) return decimalNumber(value);
  if (value instanceof JsonNumber) return parseNumber(value.text);
  if (schema?.name === BITS && value instanceof Uint8Array) return parseNumber(String(littleEndian(value)));
  if (schema?.name !== VARIABLE_DECIMAL) return undefined;
  const { scale, value: bytes } = value as Struct;
  const decimal = bytes instanceof Uint8Array ? Decimal.fromBytes(bytes, Number(scale)) : undefined;
  return decimal && decimalNumber(decimal);
}

/**
 * Returns the 32-bit float that a number stands for. Databases print a float with few digits, such as 0.1 for 0.10000000149. A number with
 * digits that the float lacks is returned as it is, so that it differs from its rounded copy.
 */
export function floatOf(number: number): number {
  const float = Math.fround(number);
  if (float === number || !Number.isFinite(float)) return number;
  const [mantissa = '', exponent] = Math.abs(number).toExponential().split('e');
  const digits = mantissa.replace('.', '').length;
  const lastPlace = 10 ** (Number(exponent) - digits + 1);
  return digits <= FLOAT_DIGITS && Math.abs(float - number) <= 0.500_01 * lastPlace ? float : number;
}

/** Returns the binary digits of a bit string, without leading zeros. Returns undefined if the value is none. */
export function bitsOf(value: Value): string | undefined {
  if (value instanceof Uint8Array) return littleEndian(value).toString(2);
  if (typeof value === 'boolean') return String(Number(value));
  return typeof value === 'string' && /^[01]*$/.test(value) ? value.replace(/^0+/, '') || '0' : undefined;
}

function littleEndian(bytes: Uint8Array): bigint {
  return BigInt(`0x0${Uint8Array.from(bytes).reverse().toHex()}`);
}

function decimalNumber(decimal: Decimal): number | string | undefined {
  const { unscaled, scale } = decimal;
  const divisor = POWERS[scale];
  const isExact = divisor !== undefined && unscaled < EXACT_LIMIT && unscaled > -EXACT_LIMIT;
  return isExact ? Number(unscaled) / divisor : parseNumber(String(decimal));
}

function parseNumber(text: string): number | string | undefined {
  if (!NUMBER.test(text)) return WORDS.get(text);
  const number = Number(text);
  if (text.length <= EXACT_DIGITS && Number.isFinite(number)) return number;
  const digits = withoutZeros(text);
  return Number.isFinite(number) && withoutZeros(String(number)) === digits ? number : digits;
}

/** Spells a number without an exponent where it is an integer of ordinary size, and without zeros that mean nothing. */
function withoutZeros(text: string): string {
  const [, sign, whole = '', fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  const padded = (whole + fraction).replace(/^0+/, '');
  let length = padded.length;
  while (padded[length - 1] === '0') length--;
  if (length === 0) return '0';
  const digits = `${sign === '-' ? '-' : ''}${padded.slice(0, length)}`;
  const power = Number(exponent) - fraction.length + padded.length - length;
  return power >= 0 && power < POWERS.length ? digits + '0'.repeat(power) : `${digits}e${power}`;
}
