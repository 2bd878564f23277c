/** Turns Connect's values, and JSON text with MongoDB's extensions, into the driver's documents. No number is rounded. */
import { DataError, Decimal, JsonNumber, LOGICAL, parseExact, type Schema, type Struct, type Value } from 'flotilla/connect';
import type { Document } from 'mongodb';
import type { Library } from './connection.ts';

const DAY_MS = 86_400_000;
/** MongoDB's limit. */
const MAX_DEPTH = 100;
const EXTENSION =
  /^\$(?:oid|date|number(?:Int|Long|Double|Decimal)|binary|uuid|timestamp|regularExpression|regex|minKey|maxKey|symbol|code|undefined)$/;
const MILLISECONDS = new Set<string | undefined>([LOGICAL.time, LOGICAL.timestamp]);

export function isDocument(value: unknown): value is Document {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

export class Documents {
  readonly #library: Library;

  constructor(library: Library) {
    this.#library = library;
  }

  /** A string is read as JSON, and bytes as BSON. `part` names it in a message. @throws DataError */
  of(part: string, schema: Schema | undefined, value: Value): Document {
    let document: unknown;
    try {
      if (typeof value === 'string') document = this.parse(value);
      else if (value instanceof Uint8Array) document = this.#library.BSON.deserialize(value, { promoteValues: false, bsonRegExp: true });
      else document = this.value(schema, value);
    } catch (error) {
      if (error instanceof DataError) throw error;
    }
    if (isDocument(document)) return document;
    throw new DataError(
      `The ${part} is no document: it must have fields, or be JSON text or BSON. Check ${part}.converter, or use HoistField.`,
    );
  }

  /** Reads JSON text, in which `{"$oid": …}` and its like stand for MongoDB's types. */
  parse(text: string): unknown {
    return this.#convert(undefined, parseExact(text, MAX_DEPTH) as Value, 0, true);
  }

  /** @throws DataError */
  value(schema: Schema | undefined, value: Value): unknown {
    return this.#convert(schema, value, 0, false);
  }

  #convert(schema: Schema | undefined, value: Value | undefined, depth: number, isExtended: boolean): unknown {
    if (typeof value === 'number' || typeof value === 'bigint') return this.#number(schema, value);
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array || value instanceof Date) return value ?? null;
    if (value instanceof JsonNumber)
      return /^-?\d+$/.test(value.text) ? this.#number(undefined, BigInt(value.text)) : this.#decimal(value.text);
    if (value instanceof Decimal) return this.#decimal(String(value));
    if (depth >= MAX_DEPTH) throw new DataError(`The document is nested deeper than ${MAX_DEPTH} levels.`);
    const inner = (each: Schema | undefined, item: Value | undefined) => this.#convert(each, item, depth + 1, isExtended);
    if (Array.isArray(value)) return value.map((item) => inner(schema?.items, item));
    if (value instanceof Map) return Object.fromEntries(Array.from(value, ([key, item]) => [nameOf(key), inner(schema?.values, item)]));
    const struct = value as Struct;
    const own = (name: string) => (Object.hasOwn(struct, name) ? struct[name] : null);
    if (schema?.fields) return Object.fromEntries(schema.fields.map((field) => [nameOf(field.name), inner(field.schema, own(field.name))]));
    const names = Object.keys(struct);
    const extension = isExtended && EXTENSION.test(names[0] ?? '') ? this.#extension(struct) : undefined;
    return extension === undefined ? Object.fromEntries(names.map((name) => [nameOf(name), inner(undefined, struct[name])])) : extension;
  }

  /** The original's default format is older than today's Extended JSON. It has these types in another form. */
  #extension(struct: Struct): unknown {
    const { BSON, Binary } = this.#library;
    const { $binary, $type, $date } = struct;
    if (typeof $binary === 'string') return Binary.createFromBase64($binary, Number.parseInt(String($type ?? 0), 16));
    return typeof $date === 'number' ? new Date($date) : BSON.EJSON.deserialize(struct, { relaxed: false });
  }

  #number(schema: Schema | undefined, value: number | bigint): unknown {
    const { Double, Long } = this.#library;
    if (schema?.name === LOGICAL.date || MILLISECONDS.has(schema?.name)) {
      const date = new Date(Number(value) * (schema?.name === LOGICAL.date ? DAY_MS : 1));
      if (Number.isNaN(date.getTime())) throw new DataError('A date is too far from 1970.');
      return date;
    }
    if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? Long.fromBigInt(value) : this.#decimal(String(value));
    if (schema?.type === 'double' || schema?.type === 'float') return new Double(value);
    // The driver would write a large whole number as a double.
    return schema?.type === 'int64' || (Number.isSafeInteger(value) && (value | 0) !== value) ? Long.fromNumber(value) : value;
  }

  #decimal(digits: string): unknown {
    try {
      return this.#library.Decimal128.fromString(digits);
    } catch {
      throw new DataError("A number has more than the 34 digits of MongoDB's decimals. Cast it to a string.");
    }
  }
}

/** The driver would take an object with the field `_bsontype` for one of its own. */
function nameOf(key: Value): string {
  if (typeof key === 'object' || (typeof key === 'string' && (key.includes('\0') || key === '_bsontype')))
    throw new DataError("A field's name is not text, has NUL, or is _bsontype.");
  return String(key);
}
