/** Turns Connect's values, and JSON text with MongoDB's extensions, into the driver's values. No number is rounded, and no field moves. */
import { DataError, Decimal, JsonNumber, LOGICAL, parseExact, parseOrdered, type Schema, type Struct, type Value } from 'flotilla/connect';
import { VARIABLE_DECIMAL, variableDecimalOf } from '../common/schemaless.ts';
import { type DocumentFields, decode, farDateError } from './bson.ts';
import type { MongoDriver } from './connection.ts';

const DAY_MS = 86_400_000;
/** The deepest nesting that MongoDB allows. */
const MAX_DEPTH = 100;
const EXTENSION =
  /^\$(?:oid|date|number(?:Int|Long|Double|Decimal)|binary|uuid|timestamp|regularExpression|regex|minKey|maxKey|symbol|code|undefined)$/;
const ZERO = new Decimal(0n, 0);
const MILLISECONDS = new Set<string | undefined>([LOGICAL.time, LOGICAL.timestamp]);

export class DocumentConverter {
  readonly #library: MongoDriver;

  constructor(library: MongoDriver) {
    this.#library = library;
  }

  /**
   * Converts a record's key or value to a document. A string is parsed as JSON, and bytes as BSON. `part` names the input in error
   * messages.
   * @throws DataError
   */
  of(part: string, schema: Schema | undefined, value: Value): DocumentFields {
    let document: unknown;
    try {
      if (typeof value === 'string') document = this.parse(value);
      else document = value instanceof Uint8Array ? decode(this.#library, value) : this.value(schema, value);
    } catch (error) {
      if (error instanceof DataError) throw error;
    }
    if (document instanceof Map) return document;
    throw new DataError(
      `The ${part} is no document: it must have fields, or be JSON text or BSON. Check ${part}.converter, or use HoistField.`,
    );
  }

  /** Parses Extended JSON, in which objects such as `{"$oid": …}` stand for MongoDB's types. */
  parse(text: string): unknown {
    return this.#convert(undefined, parseOrdered(text, MAX_DEPTH), 0, true);
  }

  /**
   * Converts a Connect value to the value that the driver writes.
   * @throws DataError
   */
  value(schema: Schema | undefined, value: Value): unknown {
    return this.#convert(schema, value, 0, false);
  }

  #convert(schema: Schema | undefined, value: Value | undefined, depth: number, isExtended: boolean): unknown {
    if (typeof value === 'number' || typeof value === 'bigint') return this.#number(schema, value);
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array || value instanceof Date) return value ?? null;
    if (value instanceof JsonNumber) return this.#parseNumber(value.text);
    if (value instanceof Decimal) return this.#decimal(String(value));
    if (schema?.name === VARIABLE_DECIMAL) return this.#decimal(String(variableDecimalOf({ schema, value })));
    if (depth >= MAX_DEPTH) throw new DataError(`The document is nested deeper than ${MAX_DEPTH} levels.`);
    const inner = (each: Schema | undefined, item: Value | undefined) => this.#convert(each, item, depth + 1, isExtended);
    if (Array.isArray(value)) return value.map((item) => inner(schema?.items, item));
    if (isExtended && value instanceof Map && EXTENSION.test(value.keys().next().value ?? '')) return this.#extension(value);
    const fields: DocumentFields = new Map();
    const struct = value as Struct;
    for (const { name, schema: each } of schema?.fields ?? [])
      fields.set(nameOf(name), inner(each, Object.hasOwn(struct, name) ? struct[name] : null));
    if (schema?.fields === undefined)
      for (const [key, item] of value instanceof Map ? value : Object.entries(struct)) fields.set(nameOf(key), inner(schema?.values, item));
    return fields;
  }

  /**
   * Converts an Extended JSON value. It also accepts the legacy forms of bytes and dates, which MongoDB's own connector writes by default.
   */
  #extension(fields: ReadonlyMap<Value, Value>): unknown {
    const { BSON, Binary } = this.#library;
    const plain = plainOf(fields) as Struct;
    const { $binary, $type, $date } = plain;
    if (typeof $binary === 'string') return Binary.createFromBase64($binary, Number.parseInt(String($type ?? 0), 16));
    const value = typeof $date === 'number' ? new Date($date) : BSON.EJSON.deserialize(plain, { relaxed: false });
    if (value instanceof Date && Number.isNaN(value.getTime())) throw farDateError();
    return value;
  }

  /**
   * Converts a JSON number from its text. A number with a point or an exponent becomes a double, even if it is whole. If a double would
   * round the number, it becomes a decimal.
   */
  #parseNumber(digits: string): unknown {
    if (/^-?\d+$/.test(digits)) return this.#number(undefined, digits.length < 16 ? Number(digits) : BigInt(digits));
    const number = Number(digits);
    const isExact =
      typeof parseExact(digits, 1) === 'number' || Decimal.parse(digits)?.compare(Decimal.parse(String(number)) ?? ZERO) === 0;
    return isExact ? new this.#library.Double(number) : this.#decimal(digits);
  }

  #number(schema: Schema | undefined, value: number | bigint): unknown {
    const { Double, Long } = this.#library;
    if (schema?.name === LOGICAL.date || MILLISECONDS.has(schema?.name)) {
      const date = new Date(Number(value) * (schema?.name === LOGICAL.date ? DAY_MS : 1));
      if (Number.isNaN(date.getTime())) throw farDateError();
      return date;
    }
    if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? Long.fromBigInt(value) : this.#decimal(String(value));
    if (schema?.type === 'double' || schema?.type === 'float') return new Double(value);
    // Use a Long for an integer beyond 32 bits, which the driver would otherwise write as a double.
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

function plainOf(value: Value): unknown {
  if (value instanceof JsonNumber) return Number(value.text);
  return value instanceof Map ? Object.fromEntries(Array.from(value, ([name, item]) => [name, plainOf(item)])) : value;
}

function nameOf(key: Value): string {
  if (typeof key === 'object' || (typeof key === 'string' && key.includes('\0')))
    throw new DataError("A field's name is not text, or has NUL.");
  return String(key);
}
