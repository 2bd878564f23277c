/** A schema as SQL sees it: a type with the schema's own names, and the bytes of its values. */
import type { JsonNode } from '../../base/json/tree.ts';
import type { ParsedSchema, SchemaSource } from '../../schema/types.ts';
import { MAX_DIGITS } from '../../values/decimal.ts';
import { type Column, type DecimalType, decimalOf, type SqlType, type Value } from '../types.ts';
import type { Layout } from './layout.ts';

/**
 * A SQL type as a registered schema stores it, with details such as defaults. A schema type that SQL cannot represent gets the kind NULL.
 */
export type StoredType = SqlType & {
  /**
   *   float             a DOUBLE of 32 bits
   *   micros, nanos     a BIGINT that counts time in this unit
   *   fine              a TIME or a TIMESTAMP that can have nanoseconds, as `fine-times.ts` says
   *   union             a STRUCT with one field for each branch, of which one is set
   *   oneof             the same, for fields that Protobuf keeps in the enclosing message
   *   entries           a MAP that JSON holds as a list of keys and values
   *   base64            a DECIMAL that JSON holds as its unscaled bytes
   *   json              a NULL whose values are any JSON
   */
  readonly form?: 'float' | 'micros' | 'nanos' | 'fine' | 'union' | 'oneof' | 'entries' | 'base64' | 'json';
  /** The name that Connect's schema has, such as `io.debezium.time.Date`. See `connect/logical-types.ts`. */
  readonly logicalName?: string | undefined;
  /** True if the schema allows no null here, and has no default to use instead. Default: false. */
  readonly isRequired?: boolean;
  /** True if Protobuf writes a null here as zero or as empty. Default: false. */
  readonly losesNull?: boolean;
  /** Whether a JSON Schema lets its object lack this property. Default: false. */
  readonly isOmissible?: boolean;
  /** The value that a JSON Schema uses in place of a null that it does not allow, if any. */
  readonly default?: JsonNode | undefined;
};

/**
 * Reads and writes the bodies of one schema's records. A body is the bytes after the schema id. `read` and `write` throw a `Mismatch` or a
 * FlotillaError.
 */
export interface Codec {
  readonly type: StoredType;
  /** The full name of the record or the message. */
  readonly name: string | undefined;
  /** Whether the schema has a type that contains itself. The inner occurrence has the kind NULL. */
  readonly isRecursive: boolean;
  /** Whether the body is JSON that means the same without the schema. Default: false. */
  readonly isPlainJson?: boolean;
  read(body: Uint8Array): Value;
  write(value: Value): Uint8Array;
}

/** The codecs of one schema. There are several only for Protobuf, one per message. Both methods throw a FlotillaError. */
export interface Codecs {
  /** Returns the codec for the message of this name, or for the first message. */
  named(fullName: string | undefined): Codec;
  /** Returns the codec for the message that a record's body refers to. */
  of(body: Uint8Array): Codec;
}

/** The support for one kind of registered schema: Avro, JSON Schema or Protobuf. */
export interface SchemaFormatSupport {
  /** Returns the text of the schema that ksqlDB registers for the columns. */
  describe(layout: Layout): string;
  codecsOf(parsed: ParsedSchema, source: SchemaSource): Codecs;
}

/** Converts a value from one type or representation to another. */
export type Convert = (value: Value) => Value;

export const same = <Given>(value: Given) => value;

export function orNull<Given, Result>(convert: (value: Given) => Result): (value: Given | null) => Result | null {
  return convert === same ? (same as never) : (value) => (value === null ? null : convert(value));
}

export function soleCodec(codec: Codec): Codecs {
  return { named: () => codec, of: () => codec };
}

/** Whether SQL can represent a stored type. A struct always counts as supported, because its unsupported fields are left out. */
export function isSupported(type: SqlType): boolean {
  if (type.kind === 'ARRAY') return isSupported(type.element);
  if (type.kind !== 'MAP') return type.kind !== 'NULL';
  return ['STRING', 'INTEGER', 'BIGINT', 'BOOLEAN'].includes(type.key.kind) && isSupported(type.value);
}

/**
 * Returns a function that finds the schema's field for a column name. An exact match wins. Otherwise the column `USERID` finds the first
 * field such as `userId`.
 */
export function fieldFinder(fields: readonly Column[]): (name: string) => Column | undefined {
  const folded = fields.map((field) => [field.name.toUpperCase(), field] as const).reverse();
  const byName = new Map([...folded, ...fields.map((field) => [field.name, field] as const)]);
  return (name) => byName.get(name);
}

/** Connect's precision for a decimal that states none. */
const DEFAULT_PRECISION = 64;

/** Returns the DECIMAL type for a schema's precision and scale, given as numbers or as texts. Returns undefined if SQL has no such type. */
export function storedDecimal(precision: unknown, scale: unknown): DecimalType | undefined {
  const digits = Number(precision ?? DEFAULT_PRECISION);
  const after = Number(scale ?? 0);
  const isValid =
    Number.isInteger(digits) && Number.isInteger(after) && digits > 0 && digits <= MAX_DIGITS && after >= 0 && after <= digits;
  return isValid ? decimalOf(digits, after) : undefined;
}

/** Connect's names of the logical types. */
export const CONNECT_NAMES: Readonly<Partial<Record<SqlType['kind'], string>>> = {
  DECIMAL: 'org.apache.kafka.connect.data.Decimal',
  DATE: 'org.apache.kafka.connect.data.Date',
  TIME: 'org.apache.kafka.connect.data.Time',
  TIMESTAMP: 'org.apache.kafka.connect.data.Timestamp',
};

/** The annotations by which Confluent's converters know a logical type. */
export function connectAnnotations(type: SqlType): object {
  const parameters = type.kind === 'DECIMAL' ? { scale: `${type.scale}`, 'connect.decimal.precision': `${type.precision}` } : undefined;
  return { 'connect.version': 1, 'connect.parameters': parameters };
}
