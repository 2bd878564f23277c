/**
 * Converts a Connect value for a primitive Iceberg column. Rounding is allowed for times and floats, and is reported. A value that would
 * change in any other way is refused.
 */
import { isUtf8 } from 'node:buffer';
import { DataError, Decimal, JsonNumber, plainJson, type Schema, type Struct, type Value } from 'flotilla/connect';
import { VARIABLE_DECIMAL } from '../../common/schemaless.ts';
import {
  DAY_MICROS,
  formatTemporal,
  INFINITE_DAYS,
  INFINITE_MICROS,
  parseTime,
  parseTimestamp,
  type RoundedMicros,
  temporalOf,
  toMicros,
} from '../../common/temporal.ts';
import { type Datum, type Long, longOf, parsePrimitive } from '../format/schema.ts';
import { bufferOf } from '../format/values.ts';
import { BITS, bitsToDigits, bitsToNumber } from './bits.ts';

/** Converts a value for one primitive column. Returns undefined if the value does not fit. */
export type ScalarConverter = (value: NonNullable<Value>) => Datum | undefined;

/**
 * The limit for a timestamp that is a number without a unit: the end of the year 9999, in milliseconds. Such a number is read as
 * milliseconds, as in Apache's sink. A larger one is refused, because it must be in another unit.
 */
const MAX_PLAIN_MILLIS = 253_402_300_800_000;

/** `onRounded` is called for each value that loses digits. */
export function createScalarConverter(type: string, schema: Schema | undefined, onRounded: () => void): ScalarConverter {
  const { kind, size, scale } = parsePrimitive(type);
  const decimal = (value: Value) => toDecimal(unpackNumber(schema, value));
  // Integer columns accept booleans, because MySQL's BOOLEAN arrives as an integer in a snapshot, and as a boolean after an ALTER TABLE.
  const integer = (value: Value, bits: number) => (typeof value === 'boolean' ? Number(value) : toInteger(decimal(value), bits));
  const exact = (found: RoundedMicros | undefined) => {
    if (found?.isRounded) onRounded();
    return found?.micros;
  };
  switch (kind) {
    case 'boolean':
      return (value) => (typeof value === 'boolean' ? value : BOOLEANS.get(typeof value === 'string' ? value.toLowerCase() : value));
    case 'int':
      return (value) => (typeof value === 'number' && (value | 0) === value ? value | 0 : integer(value, 32));
    case 'long':
      return (value) => (Number.isSafeInteger(value) ? (value as number) + 0 : integer(value, 64));
    case 'float':
    case 'double':
      return createFloatConverter(kind === 'float', decimal, onRounded);
    case 'decimal': {
      const limit = 10n ** BigInt(size);
      return (value) => {
        const unscaled = decimal(value)?.withScale(scale)?.unscaled;
        return unscaled !== undefined && unscaled < limit && unscaled > -limit ? unscaled : undefined;
      };
    }
    case 'date':
      return createDateConverter(schema);
    case 'time':
      return (value) => {
        const micros = exact(typeof value === 'string' ? parseTime(value) : countToMicros(value, temporalOf(schema)?.unit ?? 1_000));
        return typeof micros === 'number' && micros >= 0 && micros < DAY_MICROS ? micros : undefined;
      };
    case 'timestamp':
    case 'timestamptz': {
      const read = createInstantParser(schema);
      return (value) => exact(read(value));
    }
    case 'string':
      return createTextConverter(schema, exact);
    case 'uuid':
      return (value) =>
        withLength(typeof value === 'string' && UUID.test(value) ? Buffer.from(value.replaceAll('-', ''), 'hex') : value, 16);
    case 'fixed':
      return (value) => withLength(value, size);
    case 'binary': {
      const text = createTextConverter(schema, exact);
      return (value) => bytesOf(value instanceof Uint8Array ? value : text(value));
    }
    default:
      return () => undefined;
  }
}

const UUID = /^[\da-f]{8}(?:-?[\da-f]{4}){3}-?[\da-f]{12}$/i;
const BOOLEANS = new Map<Value, boolean>([
  ['true', true],
  ['false', false],
  [1, true],
  [0, false],
]);

function bytesOf(value: Datum | undefined): Uint8Array | undefined {
  return value instanceof Uint8Array || typeof value === 'string' ? bufferOf(value) : undefined;
}

function withLength(value: Value, length: number): Uint8Array | undefined {
  return value instanceof Uint8Array && value.length === length ? value : undefined;
}

/** Returns the number in a value of one of Debezium's packed types, and any other value as it is. */
function unpackNumber(schema: Schema | undefined, value: Value): Value {
  if (schema?.name === VARIABLE_DECIMAL) return variableDecimal(value);
  return schema?.name === BITS && value instanceof Uint8Array ? bitsToNumber(value) : value;
}

function variableDecimal(struct: Value): Decimal {
  const { scale, value } = struct as Struct;
  const decimal = value instanceof Uint8Array ? Decimal.fromBytes(value, Number(scale)) : undefined;
  if (decimal === undefined) throw new DataError('A decimal has no bytes, or too many digits.');
  return decimal;
}

function toDecimal(value: Value): Decimal | undefined {
  if (value instanceof Decimal) return value;
  if (value instanceof JsonNumber) return Decimal.parse(value.text);
  // Refuse text with leading zeros, such as a postal code, because a number would lose them.
  if (typeof value === 'string' && /^[+-]?0\d/.test(value)) return undefined;
  return typeof value === 'object' || typeof value === 'boolean' ? undefined : Decimal.parse(String(value));
}

function toInteger(decimal: Decimal | undefined, bits: number): Long | undefined {
  const whole = decimal?.withScale(0)?.unscaled;
  return whole !== undefined && BigInt.asIntN(bits, whole) === whole ? longOf(whole) : undefined;
}

/**
 * Returns a converter to float or double. A value counts as rounded unless the stored number prints as the same digits, as 1.1 does in both
 * types.
 */
function createFloatConverter(isFloat: boolean, decimal: (value: Value) => Decimal | undefined, onRounded: () => void): ScalarConverter {
  return (value) => {
    if (typeof value === 'number' && (!isFloat || !Number.isFinite(value) || Math.fround(value) === value)) return value;
    if (value === 'NaN' || value === 'Infinity' || value === '-Infinity') return Number(value);
    const given = decimal(value);
    const stored = isFloat ? Math.fround(Number(String(given))) : Number(String(given));
    if (given === undefined || !Number.isFinite(stored)) return undefined;
    const digits = String(given.unscaled).replace(/^-|0+$/g, '').length;
    if (Decimal.parse(stored.toPrecision(Math.min(100, Math.max(1, digits))))?.compare(given) !== 0) onRounded();
    return stored;
  };
}

function countToMicros(value: Value, unit: number): RoundedMicros | undefined {
  return typeof value === 'bigint' || Number.isInteger(value) ? toMicros(value as Long, unit) : undefined;
}

function createInstantParser(schema: Schema | undefined): (value: Value) => RoundedMicros | undefined {
  const temporal = temporalOf(schema);
  return (value) => {
    if (typeof value === 'string') return parseTimestamp(value);
    if (temporal?.unit !== undefined) return temporal.type === 'time' ? undefined : countToMicros(value, temporal.unit);
    const millis = value instanceof Date ? value.getTime() : value;
    return typeof millis === 'number' && Math.abs(millis) < MAX_PLAIN_MILLIS ? countToMicros(millis, 1_000) : undefined;
  };
}

function createDateConverter(schema: Schema | undefined): ScalarConverter {
  const read = createInstantParser(schema);
  const isDays = (temporalOf(schema)?.type ?? 'date') === 'date';
  return (value) => {
    if (isDays && typeof value === 'number') return (value | 0) === value ? value | 0 : undefined;
    const found = read(value);
    if (found === undefined || found.isRounded) return undefined;
    const micros = BigInt(found.micros);
    if (micros === INFINITE_MICROS || micros === -INFINITE_MICROS) return INFINITE_DAYS[micros > 0n ? 0 : 1];
    return micros % BigInt(DAY_MICROS) === 0n ? Number(micros / BigInt(DAY_MICROS)) : undefined;
  };
}

/**
 * Returns a converter to a string column, which accepts values of any type. A struct, a list or a map becomes JSON. Bytes fit only if
 * they are UTF-8, because any encoding of them would be another value.
 */
function createTextConverter(schema: Schema | undefined, exact: (found: RoundedMicros | undefined) => Long | undefined): ScalarConverter {
  const temporal = temporalOf(schema);
  return (value) => {
    if (typeof value === 'string') return value.isWellFormed() ? value : undefined;
    if (temporal?.unit !== undefined) {
      const micros = exact(countToMicros(value, temporal.unit));
      return micros === undefined ? undefined : formatTemporal(temporal, micros);
    }
    if (schema?.name === VARIABLE_DECIMAL) return String(variableDecimal(value));
    if (typeof value !== 'object' || value instanceof Decimal) return String(value);
    if (value instanceof Uint8Array && schema?.name === BITS) return bitsToDigits(schema, value);
    if (value instanceof Uint8Array) return isUtf8(value) ? bufferOf(value).toString() : undefined;
    return value instanceof Date ? value.toJSON() : plainJson(schema, value);
  };
}
