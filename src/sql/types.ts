/** SQL's types and values. A type is plain JSON, so that a stored plan can hold it. */
import type { Decimal } from '../values/decimal.ts';
import type { NativeText } from '../values/native-text.ts';

/** The names of the basic SQL types that have no parameters. */
export type SimpleKind = 'BOOLEAN' | 'INTEGER' | 'BIGINT' | 'DOUBLE' | 'STRING' | 'BYTES' | 'DATE' | 'TIME' | 'TIMESTAMP';

/** The SQL dialect whose rules a statement follows where ksqlDB and PostgreSQL disagree. */
export type DialectName = 'ksqldb' | 'postgresql';

/**
 * A type without parameters. Its optional fields are marks, which change how a value compares or converts, but not its representation.
 * `typeText` and `isSameType` ignore marks.
 */
export interface ScalarType {
  readonly kind: SimpleKind | 'NUMERIC' | 'INTERVAL' | 'JSON';
  /**
   * Set on a STRING whose values were all ISO dates or times in the records sampled to infer its type. A value keeps its text, but
   * compares, sorts and casts as the type named here.
   */
  readonly holds?: 'DATE' | 'TIMESTAMP';
  /** Set on a STRING that compares by the rules of the database that it was captured from. See `collations/README.md`. */
  readonly native?: NativeText | undefined;
  /**
   * True for "guessed JSON": the JSON type given to a field whose real type could not be inferred from sample records. When such a value is
   * converted to text, a JSON string loses its quotes.
   */
  readonly isGuessed?: true;
  /**
   * True for a field that is typed as JSON because the sampled records had values of several types in it. Each value is read as a string,
   * so that 5 and "5" are equal.
   */
  readonly isMixed?: true;
  /** For a field whose type was inferred as JSON: the members that its objects are known to have, which a query can name with a dot. */
  readonly members?: readonly Column[];
  /**
   * What the sampled records held in a field that was inferred as NUMERIC: fractions, integers beyond 53 bits (`long`), or integers beyond
   * 64 bits (`huge`). Binary formats choose the field's encoding by this.
   */
  readonly sampled?: 'fractions' | 'long' | 'huge';
  /**
   * Marks a TIMESTAMP that is a local time without a zone, like PostgreSQL's `timestamp`. An unmarked one is like `timestamptz`. Also marks
   * a STRING whose sample had only times without a zone.
   */
  readonly isLocal?: true;
  /** Marks a DOUBLE that is a 32-bit float in its source. See `expressions/standard/reals.ts`. */
  readonly isReal?: true;
  /** Marks a TIME or a TIMESTAMP that nobody declared, in a field that can have finer digits. A value that has those fails. */
  readonly isFromSchema?: true;
  /** True for a STRING whose sampled values had times with digits beyond milliseconds. The flag only causes warnings. */
  readonly hasMicroseconds?: true;
  /** True for a STRING whose sampled values were all numbers in quotes, such as prices. The flag only causes warnings. */
  readonly hasNumbers?: true;
  /**
   * Set on a STRING, BYTES or JSON while it is being sorted, to select PostgreSQL's "C" collation: texts compare by code points, and bytes
   * as unsigned. A column's type never has it.
   */
  readonly collation?: 'C';
  /**
   * True for JSON in a running plan that lacks `jsonKeyOrder`. Object keys of equal length then sort by UTF-16 code units, as in Java. The
   * flag is set at run time, and never stored in a plan.
   */
  readonly hasJavaKeyOrder?: true;
  /** True for a DOUBLE whose -0 is a group of its own, in a running plan that lacks `mergesZeros`. It is never stored either. */
  readonly hasSignedZero?: true;
}

export interface DecimalType {
  readonly kind: 'DECIMAL';
  readonly precision: number;
  readonly scale: number;
}

export interface ArrayType {
  readonly kind: 'ARRAY';
  readonly element: SqlType;
}

export interface MapType {
  readonly kind: 'MAP';
  readonly key: SqlType;
  readonly value: SqlType;
}

export interface StructType {
  readonly kind: 'STRUCT';
  readonly fields: readonly Column[];
}

/** Any SQL type. Only the literal NULL has the kind NULL, and no column does. */
export type SqlType = ScalarType | { readonly kind: 'NULL' } | DecimalType | ArrayType | MapType | StructType;

export interface Column {
  readonly name: string;
  readonly type: SqlType;
  /**
   * The field's name as it is written in the records. Set only if the column was inferred from a topic that no CREATE statement declares.
   */
  readonly spelling?: string | undefined;
}

/**
 * The values of `src/values`. Any value may be null, and none is changed once it is made.
 *
 *   INTEGER, DOUBLE   a number
 *   BIGINT            a number if it is a safe integer, and otherwise a bigint
 *   DECIMAL           a Decimal with the scale of its type
 *   NUMERIC           a number if that number's shortest text is the value, and otherwise a Decimal without trailing zeros; never -0
 *   INTERVAL          an {@link Interval}
 *   JSON              its text, without white space
 *   DATE              days since 1970
 *   TIME, TIMESTAMP   milliseconds since midnight and since 1970, as a number
 *   MAP               a Map
 *   STRUCT            an object with all its fields
 */
export type Value = null | boolean | number | bigint | string | Uint8Array | Decimal | Value[] | Map<Value, Value> | Struct;
/** A value of a STRUCT type: its fields by name. */
export type Struct = { [field: string]: Value };
/** The values of one row, in the order of its columns. */
export type Row = Value[];
/** A value of the type NUMERIC. See {@link Value}. */
export type Numeric = number | Decimal;
/** A value of the type INTERVAL. Each part is an integer with its own sign. */
export type Interval = { readonly months: number; readonly days: number; readonly ms: number };

export const NULL: SqlType = { kind: 'NULL' };
export const BOOLEAN: SqlType = { kind: 'BOOLEAN' };
export const INTEGER: SqlType = { kind: 'INTEGER' };
export const BIGINT: SqlType = { kind: 'BIGINT' };
export const DOUBLE: SqlType = { kind: 'DOUBLE' };
export const REAL: SqlType = { kind: 'DOUBLE', isReal: true };
export const STRING: SqlType = { kind: 'STRING' };
export const BYTES: SqlType = { kind: 'BYTES' };
export const DATE: SqlType = { kind: 'DATE' };
export const TIME: SqlType = { kind: 'TIME' };
export const TIMESTAMP: SqlType = { kind: 'TIMESTAMP' };
export const NUMERIC: SqlType = { kind: 'NUMERIC' };
export const INTERVAL: SqlType = { kind: 'INTERVAL' };
export const JSON_TYPE: SqlType = { kind: 'JSON' };
export const GUESSED_JSON: SqlType = { kind: 'JSON', isGuessed: true };
export const ISO_DATE: SqlType = { kind: 'STRING', holds: 'DATE' };
export const ISO_TIMESTAMP: SqlType = { kind: 'STRING', holds: 'TIMESTAMP' };
export const TIME_TEXT: SqlType = { kind: 'STRING', native: { type: 'time' } };
export const LOCAL_TIMESTAMP: SqlType = { kind: 'TIMESTAMP', isLocal: true };

export const decimalOf = (precision: number, scale: number): DecimalType => ({ kind: 'DECIMAL', precision, scale });
export const arrayOf = (element: SqlType): ArrayType => ({ kind: 'ARRAY', element });
export const mapOf = (key: SqlType, value: SqlType): MapType => ({ kind: 'MAP', key, value });
export const structOf = (fields: readonly Column[]): StructType => ({ kind: 'STRUCT', fields });

/** Writes a type as ksqlDB's answers do, such as ``STRUCT<`A` DECIMAL(4, 2)>``. Equal types have equal texts. */
export function typeText(type: SqlType): string {
  switch (type.kind) {
    case 'DECIMAL':
      return `DECIMAL(${type.precision}, ${type.scale})`;
    case 'ARRAY':
      return `ARRAY<${typeText(type.element)}>`;
    case 'MAP':
      return `MAP<${typeText(type.key)}, ${typeText(type.value)}>`;
    case 'STRUCT':
      return `STRUCT<${type.fields.map(columnText).join(', ')}>`;
    default:
      return type.kind;
  }
}

export function columnText({ name, type }: Column): string {
  return `\`${name.replaceAll('`', '``')}\` ${typeText(type)}`;
}

export function isSameType(one: SqlType, other: SqlType): boolean {
  return one === other || typeText(one) === typeText(other);
}

/** Whether the type is of this kind, or holds one that is. */
export function containsKind(type: SqlType, kind: SqlType['kind']): boolean {
  if (type.kind === kind) return true;
  if (type.kind === 'ARRAY') return containsKind(type.element, kind);
  if (type.kind === 'MAP') return containsKind(type.key, kind) || containsKind(type.value, kind);
  return type.kind === 'STRUCT' && type.fields.some((field) => containsKind(field.type, kind));
}

/**
 * For a STRING that was inferred to hold ISO dates or times, returns that DATE or TIMESTAMP type. Returns undefined for all other types.
 */
export function heldTime(type: SqlType): SqlType | undefined {
  return type.kind === 'STRING' && type.holds !== undefined ? { kind: type.holds, ...(type.isLocal && { isLocal: true }) } : undefined;
}

export function isGuessedJson(type: SqlType): boolean {
  return type.kind === 'JSON' && type.isGuessed === true;
}

export function isReal(type: SqlType): boolean {
  return type.kind === 'DOUBLE' && type.isReal === true;
}

export function isLocalTime(type: SqlType): boolean {
  return type.kind === 'TIMESTAMP' && type.isLocal === true;
}

export function isCollated(type: SqlType): boolean {
  return 'collation' in type;
}
