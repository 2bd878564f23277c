/** Java's rules for numbers: how it prints, parses and narrows them. */
import { Decimal } from '../values/decimal.ts';
import { int64Of } from '../values/types.ts';

const FLOATING = /^[\0- ]*(?:([+-]?(?:NaN|Infinity))|([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)[fFdD]?)[\0- ]*$/;
const FLOAT_DIGITS = 9;

/** `Double.toString` since Java 19: `1.0`, `0.001`, `1.0E7`. */
export function doubleText(value: number): string {
  if (value === 0 || !Number.isFinite(value)) return specialText(value);
  const shortest = Math.abs(value).toExponential();
  // Java prints at least two digits, and chooses the two that are nearest to the exact value.
  const [digits, exponent] = digitsOf(shortest.includes('.') ? shortest : Math.abs(value).toExponential(1));
  return formatDigits(value, digits, exponent);
}

/** `Float.toString` since Java 19. The value is rounded to a float first. */
export function floatText(given: number): string {
  const value = Math.fround(given);
  if (value === 0 || !Number.isFinite(value)) return specialText(value);
  const [exact, exponent] = digitsOf(Math.abs(value).toExponential(40));
  for (let length = 2; ; length++) {
    const below = Number(exact.slice(0, length));
    const rest = exact.slice(length).replace(/0+$/, '');
    const isNearerAbove = rest === '5' ? below % 2 === 1 : rest > '5';
    for (const digits of isNearerAbove ? [below + 1, below] : [below, below + 1]) {
      if (length === FLOAT_DIGITS || nearestFloat(`${digits}e${exponent + 1 - length}`) === Math.abs(value))
        return formatDigits(value, String(digits), exponent + String(digits).length - length);
    }
  }
}

/** Formats like `BigDecimal.toString`, which uses an exponent for numbers below 0.000001. */
export function decimalText(decimal: Decimal): string {
  const exponent = decimal.precision - 1 - decimal.scale;
  return exponent >= -6 ? decimal.toString() : `${new Decimal(decimal.unscaled, decimal.precision - 1)}E${exponent}`;
}

/** Parses like `Long.parseLong`, or its equivalent for fewer bits. Returns undefined if the text is not a whole number, or does not fit. */
export function parseInteger(text: string, bits: number): number | bigint | undefined {
  const [, sign, digits] = /^([+-]?)0*([1-9]\d{0,18}|0)$/.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const value = BigInt(sign + digits);
  return BigInt.asIntN(bits, value) === value ? int64Of(value) : undefined;
}

/** `Float.parseFloat` or `Double.parseDouble`, without hexadecimal numbers. Returns undefined if the text is no number. */
export function parseFloating(text: string, bits: 32 | 64): number | undefined {
  const [, word, digits = word] = FLOATING.exec(text) ?? [];
  return digits === undefined ? undefined : bits === 32 ? nearestFloat(digits) : Number(digits);
}

/** Narrows as Java casts a long or a BigDecimal: it drops the fraction, and keeps the low bits. */
export function wrapped(value: number | bigint | Decimal, bits: number): number | bigint {
  if (typeof value === 'number') return bits === 64 ? value : (value << (32 - bits)) >> (32 - bits);
  return int64Of(BigInt.asIntN(bits, value instanceof Decimal ? value.unscaled / 10n ** BigInt(value.scale) : value));
}

/**
 * Converts a float or a double to an integer of `bits` bits, as a Java cast does. It drops the fraction, and clamps to the range of a long
 * or an int. For a short or a byte, it then keeps the low bits of that int.
 */
export function truncated(value: number, bits: number): number | bigint {
  if (Number.isNaN(value)) return 0;
  if (bits < 64) return wrapped(Math.max(-(2 ** 31), Math.min(2 ** 31 - 1, value)), bits);
  return clamped(BigInt(Math.trunc(Math.max(-(2 ** 63), Math.min(2 ** 63, value)))));
}

/** Clamps an integer to the range of a long. */
function clamped(value: bigint): number | bigint {
  return int64Of(BigInt.asIntN(64, value) === value ? value : value < 0n ? -(2n ** 63n) : 2n ** 63n - 1n);
}

/**
 * Parses digits to the nearest float. Rounding to a double first is wrong if that double lies halfway between two floats, so in that case
 * the digits decide.
 */
function nearestFloat(digits: string): number {
  const double = Number(digits);
  const float = Math.fround(double);
  const other = 2 * double - float;
  if (float === double || !Number.isFinite(float) || Math.fround(other) !== other) return float;
  const side = Decimal.parse(digits)?.compare(Decimal.parse(double.toExponential(100)) as Decimal) ?? 0;
  return side === 0 ? float : side > 0 ? Math.max(float, other) : Math.min(float, other);
}

function specialText(value: number): string {
  return value === 0 ? (Object.is(value, -0) ? '-0.0' : '0.0') : String(value);
}

function digitsOf(exponential: string): [digits: string, exponent: number] {
  const [mantissa = '', exponent] = exponential.split('e');
  return [mantissa.replace('.', ''), Number(exponent)];
}

function formatDigits(value: number, padded: string, exponent: number): string {
  const digits = padded.replace(/0+$/, '');
  const sign = value < 0 ? '-' : '';
  if (exponent < -3 || exponent >= 7) return `${sign}${digits[0]}.${digits.slice(1) || '0'}E${exponent}`;
  if (exponent < 0) return `${sign}0.${'0'.repeat(-exponent - 1)}${digits}`;
  return `${sign}${digits.slice(0, exponent + 1).padEnd(exponent + 1, '0')}.${digits.slice(exponent + 1) || '0'}`;
}
