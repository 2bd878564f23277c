/** The order and the equality of values, as Java's `compareTo` and `equals` have them. */
import { assert } from '../../base/assert.ts';
import { isSameBytes } from '../../base/bytes.ts';
import type { Decimal } from '../../values/decimal.ts';
import { toLatin1 } from '../../values/scalars.ts';
import { rulesOf } from '../collations/rules.ts';
import { heldTime, type Interval, isCollated, type MapType, type Numeric, type SqlType, type Struct, type Value } from '../types.ts';
import { compareCodePoints, comparePrimitives } from './code-points.ts';
import { intervalLength } from './intervals.ts';
import { compareIsoTimes, exactIsoTime } from './iso-times.ts';
import { compareJson, jsonIdentity, keyOrderOf } from './json-values.ts';
import { compareNumerics } from './numerics.ts';

export type Comparator = (a: Value, b: Value) => number;
export type Equality = (a: Value, b: Value) => boolean;
/** A primitive that stands for a value as the key of a Map or a Set. See {@link identityOf}. */
export type Identity = string | number | bigint | boolean | null;
export type ValueMap = Map<Value, Value>;

const COMPARATORS: Readonly<Partial<Record<SqlType['kind'], (a: never, b: never) => number>>> = {
  DECIMAL: compareDecimals,
  BYTES: compareBytes,
  NUMERIC: compareNumerics,
  INTERVAL: (a: Interval, b: Interval) => Math.sign(intervalLength(a) - intervalLength(b)),
};

const COLLATED: typeof COMPARATORS = {
  STRING: compareCodePoints,
  BYTES: (a: Uint8Array, b: Uint8Array) => comparePrimitives(toLatin1(a), toLatin1(b)),
};

export function isOrderable({ kind }: SqlType): boolean {
  return kind !== 'ARRAY' && kind !== 'MAP' && kind !== 'STRUCT';
}

/** Whether the values of a type are JavaScript primitives that `===` and `<` compare correctly. */
export function isPrimitive(type: SqlType): boolean {
  if (type.kind === 'STRING') return rulesOf(type).identity === undefined && rulesOf(type).sortKey === undefined;
  return isOrderable(type) && type.kind !== 'JSON' && !(type.kind in COMPARATORS);
}

/**
 * Returns the comparator for non-null values of a type. Without a collation, strings are ordered by UTF-16 code units, and bytes are
 * signed. -0.0 is below 0.0, and NaN is above all numbers.
 */
export function comparatorOf(type: SqlType): Comparator {
  assert(isOrderable(type), 'the type has no order', type);
  if (type.kind === 'DOUBLE') return compareDoubles as Comparator;
  if (heldTime(type) !== undefined) return compareIsoTimes as Comparator;
  if (type.kind === 'JSON') return jsonComparatorOf(type);
  const { sortKey } = rulesOf(type);
  if (sortKey !== undefined) return (a, b) => comparePrimitives(sortKey(a as string), sortKey(b as string));
  if (isCollated(type)) return COLLATED[type.kind] as Comparator;
  return (COMPARATORS[type.kind] ?? comparePrimitives) as Comparator;
}

function jsonComparatorOf(type: SqlType): Comparator {
  const keyOrder = keyOrderOf(type);
  const compareTexts = isCollated(type) ? compareCodePoints : comparePrimitives;
  return (a, b) => compareJson(a as string, b as string, keyOrder, compareTexts);
}

function compareDoubles(a: number, b: number): number {
  if (a < b) return -1;
  if (a > b) return 1;
  if (Object.is(a, b)) return 0;
  if (a === b) return Object.is(a, -0) ? -1 : 1;
  return Number.isNaN(a) ? 1 : -1;
}

function compareDecimals(a: Decimal, b: Decimal): number {
  return a.scale === b.scale ? comparePrimitives(a.unscaled, b.unscaled) : a.compare(b);
}

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let at = 0; at < shared; at++) if (a[at] !== b[at]) return comparePrimitives((a[at] as number) << 24, (b[at] as number) << 24);
  return comparePrimitives(a.length, b.length);
}

/**
 * Returns the equality test for a type. Null equals null and NaN equals NaN, but -0.0 is not 0.0. The order of a map's entries is ignored.
 */
export function equalityOf(type: SqlType): Equality {
  if (heldTime(type) !== undefined) return (a, b) => a === b || timeIdentity(a) === timeIdentity(b);
  if (type.kind === 'STRING' && !isPrimitive(type)) {
    const identity = identityOf(type);
    return (a, b) => a === b || identity(a) === identity(b);
  }
  if (isPrimitive(type)) return type.kind === 'DOUBLE' ? Object.is : (a, b) => a === b;
  const isEqual = objectEquality(type);
  return (a, b) => a === b || (a !== null && b !== null && isEqual(a as never, b as never));
}

function objectEquality(type: SqlType): (a: never, b: never) => boolean {
  switch (type.kind) {
    case 'DECIMAL':
    case 'NUMERIC':
    case 'INTERVAL':
    case 'JSON': {
      const compare = comparatorOf(type);
      return (a, b) => compare(a, b) === 0;
    }
    case 'ARRAY': {
      const isEqual = equalityOf(type.element);
      return (a: Value[], b: Value[]) => a.length === b.length && a.every((item, at) => isEqual(item, b[at] as Value));
    }
    case 'MAP':
      return mapEquality(type);
    case 'STRUCT': {
      const fields = type.fields.map(({ name, type }) => ({ name, isEqual: equalityOf(type) }));
      return (a: Struct, b: Struct) => fields.every(({ name, isEqual }) => isEqual(a[name] as Value, b[name] as Value));
    }
    default:
      return isSameBytes;
  }
}

function mapEquality(type: MapType): (a: ValueMap, b: ValueMap) => boolean {
  if (!isPrimitive(type.key)) {
    const identity = identityOf(type);
    return (a, b) => a.size === b.size && identity(a) === identity(b);
  }
  const isEqual = equalityOf(type.value);
  return (a, b) => a.size === b.size && [...a].every(([key, value]) => b.has(key) && isEqual(value, b.get(key) as Value));
}

/**
 * Returns the function that maps a value to a key for a Map or a Set. Two values have the same key exactly if {@link equalityOf} holds,
 * except that -0 has the key of 0 with `mergesZeros`.
 */
export function identityOf(type: SqlType, mergesZeros = false): (value: Value) => Identity {
  // A Map treats -0 and 0 as the same key, so -0 gets a key of its own.
  if (type.kind === 'DOUBLE' && (!mergesZeros || type.hasSignedZero)) return (value) => (Object.is(value, -0) ? '-0' : (value as Identity));
  if (heldTime(type) !== undefined) return timeIdentity;
  const { identity: ofText } = rulesOf(type);
  if (ofText === undefined && (type.kind === 'STRING' || isPrimitive(type))) return (value) => value as Identity;
  const identity = ofText ?? objectIdentity(type, mergesZeros);
  return (value) => (value === null ? null : identity(value as never));
}

function timeIdentity(text: Value): Identity {
  if (text === null) return null;
  const time = exactIsoTime(text as string) ?? `'${text}`;
  return typeof time === 'number' ? time : String(time);
}

function objectIdentity(type: SqlType, mergesZeros: boolean): (value: never) => Identity {
  switch (type.kind) {
    case 'DECIMAL':
      return (decimal: Decimal) => decimal.unscaled;
    case 'NUMERIC':
      return (value: Numeric) => (typeof value === 'number' ? value : String(value));
    case 'INTERVAL':
      return intervalLength;
    case 'JSON':
      return jsonIdentity;
    case 'ARRAY': {
      const part = identityEncoderFor(type.element, mergesZeros);
      return (items: Value[]) => items.map(part).join('');
    }
    case 'MAP': {
      const keyPart = identityEncoderFor(type.key, mergesZeros);
      const valuePart = identityEncoderFor(type.value, mergesZeros);
      const entriesOf = (map: ValueMap) => Array.from(map, ([key, value]) => keyPart(key) + valuePart(value));
      return (map: ValueMap) => entriesOf(map).sort().join('');
    }
    case 'STRUCT': {
      const fields = type.fields.map(({ name, type }) => ({ name, part: identityEncoderFor(type, mergesZeros) }));
      return (struct: Struct) => fields.map(({ name, part }) => part(struct[name] as Value)).join('');
    }
    default:
      return toLatin1;
  }
}

/** Returns the function that encodes one item of a container's identity. The length prefix keeps adjacent items from running together. */
function identityEncoderFor(type: SqlType, mergesZeros: boolean): (value: Value) => string {
  const identity = identityOf(type, mergesZeros);
  return (value) => {
    if (value === null) return '-';
    const text = String(identity(value));
    return `${text.length}:${text}`;
  };
}

/** Returns the function that builds a map from entries. The last of equal keys wins, also if the keys are objects. */
export function mapMakerOf(keyType: SqlType): (entries: readonly (readonly [Value, Value])[]) => ValueMap {
  if (isPrimitive(keyType)) return (entries) => new Map(entries);
  const identity = identityOf(keyType);
  return (entries) => new Map(new Map(entries.map((entry) => [identity(entry[0]), entry])).values());
}
