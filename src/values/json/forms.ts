/** The ways to represent a typed value as JSON, or as a JavaScript value. The table is in docs/reference/values.md. */
import type { Format, Type, UnionType } from '../types.ts';

/**
 * - `standard`: as Avro's and Protobuf's own JSON, except that a decimal is a number.
 * - `readable`: decimals, dates, times and uuids as people write them, and bytes in base64.
 * - `raw`: as the schema stores them. Its logical types are ignored.
 */
export const forms = ['standard', 'readable', 'raw'] as const;
/** How logical types such as decimals and dates are written in JSON: `standard`, `readable` or `raw` (see {@link forms}). */
export type Form = (typeof forms)[number];

/** Options for how values are represented as JSON, or as JavaScript values. */
export interface Spelling {
  /**
   * How logical types such as decimals and dates are written (see {@link forms}). Default: `standard`. `raw` is written like `standard`,
   * but for a type that was built without its logical types.
   */
  readonly form?: Form | undefined;
  /**
   * True to use JavaScript values instead of JSON, as the SDK does, which follows the avsc library. Bytes stay bytes, and a large integer
   * is a bigint. A union's value is wrapped in an object that names its branch only if two branches have the same JavaScript type. Default:
   * false.
   */
  readonly isJavaScript?: boolean;
  /** Converts the digits of a 64-bit integer or a decimal that would otherwise be written as a string. */
  readonly exact?: ((digits: string) => unknown) | undefined;
}

/**
 * Converts the values of a registered schema between their encoded bytes and JSON. The bytes are a *body*: what follows the schema's id in
 * a record. All methods throw INVALID_RECORD.
 */
export interface Converter extends Format {
  toJson(body: Uint8Array, spelling?: Spelling): unknown;
  /** Encodes JSON, as `parseExact` returns it, to a body. */
  fromJson(json: unknown, form?: Form): Uint8Array;
}

export type JsonValueKind = 'null' | 'boolean' | 'number' | 'string' | 'array' | 'object';

/** The JSON type of each kind, as Avro stores it. */
const SHAPES: Readonly<Record<Type['kind'], JsonValueKind>> = {
  null: 'null',
  boolean: 'boolean',
  int8: 'number',
  int16: 'number',
  int32: 'number',
  int64: 'number',
  float32: 'number',
  float64: 'number',
  date: 'number',
  time: 'number',
  timestamp: 'number',
  string: 'string',
  enum: 'string',
  bytes: 'string',
  decimal: 'string',
  uuid: 'string',
  array: 'array',
  map: 'object',
  struct: 'object',
  union: 'object',
  json: 'object',
};

export function shapeOfType(type: Type): JsonValueKind {
  return type.kind === 'map' && type.key.kind !== 'string' ? 'array' : SHAPES[type.kind];
}

/** Lookup tables for choosing a union's branch. Branches are given by their positions. */
export interface UnionIndex {
  /** The position of each branch, by its name. */
  readonly positions: ReadonlyMap<string, number>;
  readonly byShape: ReadonlyMap<JsonValueKind, readonly number[]>;
  /** For each kind of JSON value, the branches that may accept such a value when it does not name its branch, best first. */
  readonly candidates: ReadonlyMap<JsonValueKind, readonly number[]>;
  /** The branches to try for a number that a double would round, with the floating-point ones last. */
  readonly exactFirst: readonly number[];
  /** For each form, whether a JavaScript value is wrapped in an object that names its branch. */
  readonly isWrapped: Readonly<Record<Form, boolean>>;
}

/** The order in which numeric branches are tried. Floats come last, because they round most numbers. */
const NUMBERS: readonly Type['kind'][] = ['int8', 'int16', 'int32', 'date', 'time', 'int64', 'timestamp', 'float64', 'float32'];
const indexes = new WeakMap<UnionType, UnionIndex>();

export function indexOf(union: UnionType): UnionIndex {
  const known = indexes.get(union);
  if (known !== undefined) return known;
  const types = union.branches.map(({ type }) => type);
  const byShape = new Map<JsonValueKind, number[]>();
  for (const [at, shape] of types.map(shapeOfType).entries()) byShape.getOrInsert(shape, []).push(at);
  const rank = (at: number) => rankOf(types[at] as Type);
  const numbers = (byShape.get('number') ?? []).toSorted((a, b) => rank(a) - rank(b));
  const strings = byShape.get('string') ?? [];
  const decimals = strings.filter((at) => types[at]?.kind === 'decimal');
  const isFloat = (at: number) => Number(types[at]?.kind.startsWith('float'));
  const isWrapped = new Set(types.map((type) => (isStoredAsBytes(type) ? 'bytes' : shapeOfType(type)))).size < types.length;
  const index: UnionIndex = {
    positions: new Map(union.branches.map(({ name }, at) => [name, at])),
    byShape,
    // Strings are also tried on the numeric branches, because a string may stand for a large integer, a date or NaN.
    candidates: new Map([...byShape, ['number', [...numbers, ...decimals]], ['string', [...strings, ...numbers]]]),
    exactFirst: [...numbers, ...decimals].toSorted((a, b) => isFloat(a) - isFloat(b)),
    isWrapped: { raw: isWrapped, standard: isWrapped, readable: isWrapped || types.filter(isReadAsText).length > 1 },
  };
  indexes.set(union, index);
  return index;
}

/**
 * Returns the rank of a numeric type, which decides the order in which a union's branches are tried: its position in {@link NUMBERS}. A
 * logical type ranks like the type that stores it, so that the same branch is chosen whether or not logical types are ignored.
 */
function rankOf(type: Type): number {
  return NUMBERS.indexOf(type.kind === 'time' && type.unit !== 'millis' ? 'int64' : type.kind);
}

function isStoredAsBytes(type: Type): boolean {
  return type.kind === 'bytes' || type.kind === 'decimal' || (type.kind === 'uuid' && type.isBinary === true);
}

function isReadAsText({ kind }: Type): boolean {
  return /^(?:string|enum|decimal|uuid|date|time|timestamp)$/.test(kind);
}
