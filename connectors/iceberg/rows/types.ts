/** Infers the Iceberg type for Connect's data. The fields of an inferred type have no ids yet. */
import { type Data, Decimal, JsonNumber, LOGICAL, type Schema, type Struct, type Value } from 'flotilla/connect';
import { VARIABLE_DECIMAL } from '../../common/schemaless.ts';
import { isObject } from '../../common/structs.ts';
import { temporalOf } from '../../common/temporal.ts';
import { type Field, nested, parsePrimitive, struct, type Type } from '../format/schema.ts';
import { BITS, bitsType } from './bits.ts';

/**
 * Provisional types for values without a schema: a null, a 32-bit integer, and any other number that is not a safe integer. They never
 * widen an existing column.
 */
export const GUESS = { nothing: 'nothing', smallInteger: 'small integer', fraction: 'fraction' } as const;
export const MAX_PRECISION = 38;

const PRIMITIVES = {
  boolean: 'boolean',
  int8: 'int',
  int16: 'int',
  int32: 'int',
  int64: 'long',
  float: 'float',
  double: 'double',
} as const;

const field = (name: string, required: boolean, type: Type): Field => ({ id: 0, name, required, type });

export function fieldIn({ schema, value }: Data, name: string): Data {
  return {
    schema: schema?.fields?.find((each) => each.name === name)?.schema,
    value: isObject(value) && Object.hasOwn(value, name) ? (value[name] ?? null) : null,
  };
}

/**
 * Returns the type for a schema, or guesses it from the value if there is no schema. `mergeTypes` combines the types of a list's or a map's
 * elements.
 */
export function inferType({ schema, value }: Data, mergeTypes: (a: Type, b: Type) => Type): Type {
  return schema === undefined ? guessType(value, mergeTypes) : typeFromSchema(schema);
}

/** Types of one family hold the same kind of values. Booleans count as numbers, as in MySQL. */
export function familyOf(type: Type): 'number' | 'time' | 'text' | 'binary' | 'nested' {
  if (typeof type !== 'string') return 'nested';
  const { kind } = parsePrimitive(type);
  if (['boolean', 'int', 'long', 'float', 'double', 'decimal'].includes(kind)) return 'number';
  if (['date', 'timestamp', 'timestamptz'].includes(kind)) return 'time';
  return kind === 'binary' || kind === 'fixed' ? 'binary' : 'text';
}

/**
 * Whether a column would give the values of a schema another meaning, as an integer column does to dates. Text can say any value but bytes,
 * and a binary column can hold any text.
 */
export function changesMeaning(column: string, schema: Schema): boolean {
  const own = familyOf(column);
  const declared = familyOf(typeFromSchema(schema));
  return own === 'text' ? declared === 'binary' : own !== 'binary' && own !== declared;
}

function typeFromSchema(schema: Schema): Type {
  const temporal = temporalOf(schema)?.type;
  // Times of day are stored as strings, because Spark cannot read a table that has a column of the type `time`.
  if (temporal !== undefined) return temporal === 'time' ? 'string' : temporal;
  if (schema.name === LOGICAL.decimal) {
    const precision = Number(schema.parameters?.['connect.decimal.precision']) || MAX_PRECISION;
    return decimalType(precision, Math.max(0, Number(schema.parameters?.['scale'] ?? 0)));
  }
  if (schema.name === BITS && schema.type === 'bytes') return bitsType(schema);
  if (schema.name === VARIABLE_DECIMAL || schema.type === 'string') return 'string';
  const child = (name: string, each: Schema): Field => ({
    ...field(name, !each.optional, typeFromSchema(each)),
    ...(each.doc && { doc: each.doc }),
  });
  if (schema.type === 'struct') return struct((schema.fields ?? []).map(({ name, schema }) => child(name, schema)));
  if (schema.type === 'array') return nested('list', [child('element', schema.items as Schema)]);
  if (schema.type === 'map') return nested('map', [child('key', schema.keys as Schema), child('value', schema.values as Schema)]);
  return schema.type === 'bytes' ? 'binary' : PRIMITIVES[schema.type];
}

/** Returns the Iceberg type for a decimal, which is `string` if it may have more digits than Iceberg allows. */
function decimalType(precision: number, scale: number): string {
  return precision > MAX_PRECISION || scale > precision ? 'string' : `decimal(${precision}, ${scale})`;
}

function guessType(value: Value, mergeTypes: (a: Type, b: Type) => Type): Type {
  if (value === null) return GUESS.nothing;
  if (typeof value === 'boolean' || typeof value === 'string') return typeof value;
  if (typeof value === 'number') return (value | 0) === value ? GUESS.smallInteger : Number.isSafeInteger(value) ? 'long' : GUESS.fraction;
  if (typeof value === 'bigint' || value instanceof JsonNumber) {
    const text = value instanceof JsonNumber ? value.text : String(value);
    return /^-?\d{1,19}$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? 'long' : 'string';
  }
  if (value instanceof Decimal) return decimalType(Math.max(MAX_PRECISION, value.precision), value.scale);
  if (value instanceof Uint8Array) return 'binary';
  if (value instanceof Date) return 'timestamptz';
  const common = (name: string, values: readonly Value[]) =>
    field(
      name,
      !values.includes(null),
      values.reduce<Type>((type, each) => mergeTypes(type, guessType(each, mergeTypes)), GUESS.nothing),
    );
  if (Array.isArray(value)) return nested('list', [common('element', value)]);
  if (value instanceof Map) return nested('map', [common('key', [...value.keys()]), common('value', [...value.values()])]);
  return struct(Object.entries(value as Struct).map(([name, each = null]) => field(name, each !== null, guessType(each, mergeTypes))));
}
