/** Writes a JSON value in Avro's binary encoding. */
import { FlotillaError } from '../../base/errors.ts';
import { formatValue, quoted } from '../../base/format-value.ts';
import { type JsonNode, plainOf, stepText } from '../json-text.ts';
import { MAX_DEPTH } from '../types.ts';
import { ByteWriter } from './byte-writer.ts';
import { type AvroType, described, type Field, listed, type RecordType, type Shape, type UnionType } from './model.ts';

/** Trying the branches of nested unions, and defaults that hold defaults, can take exponential time. */
const MAX_STEPS = 2_000_000;
const CHARACTERS_PER_STEP = 32;
/** The cost of a branch that did not fit, or of a default within a default. */
const STEPS_PER_DETOUR = 10;
const NOT_FINITE = new Set<unknown>(['NaN', 'Infinity', '-Infinity']);

/**
 * Trying a union's branches produces many mismatches, so they are returned instead of thrown, and their text is built only when it is
 * shown.
 */
interface Mismatch {
  readonly steps: (string | number)[];
  readonly reason: () => string;
}

/**
 * A schema's default names no branch of a union, and may have fields that the record lacks. Java's check of a default also takes any
 * string for an enum, for bytes and for a fixed type.
 */
type Mode = 'value' | 'default' | 'check-default';

/** Throws INVALID_RECORD. */
export function encode(type: AvroType, value: unknown): Uint8Array {
  const encoder = new Encoder('value');
  const found = encoder.write(type, value, 0);
  if (found === undefined) return encoder.out.written();
  throw new FlotillaError('INVALID_RECORD', `$${found.steps.reverse().map(stepText).join('')}: ${found.reason()}.`);
}

/** Describes the first default that does not fit its field, if there is one. */
export function defaultProblem(defaults: ReadonlyMap<Field, string>): string | undefined {
  const encoder = new Encoder('check-default');
  for (const [field, path] of defaults) {
    const found = encoder.write(field.type, defaultValue(field), 0);
    if (found !== undefined) return `At ${path}: the default of the field ${quoted(field.name)} does not fit its type: ${found.reason()}.`;
  }
  return undefined;
}

class Encoder {
  readonly out = new ByteWriter();
  #mode: Mode;
  #steps = 0;

  constructor(mode: Mode) {
    this.#mode = mode;
  }

  write(type: AvroType, value: unknown, depth: number): Mismatch | undefined {
    this.#steps += typeof value === 'string' || value instanceof Uint8Array ? 1 + value.length / CHARACTERS_PER_STEP : 1;
    if (this.#steps > MAX_STEPS)
      return mismatch(() => `the value takes more than ${MAX_STEPS} steps to encode. Make it smaller, or name the branches of its unions`);
    if (depth > MAX_DEPTH) return mismatch(() => `the value is nested deeper than ${MAX_DEPTH} levels`);
    if (type.kind === 'union') return this.#union(type, value, depth);
    if (type.kind === 'record' && isPlainObject(value)) return this.#record(type, value, depth + 1);
    if (type.kind === 'map' && isPlainObject(value)) return this.#map(type.element, value, depth + 1);
    if (type.kind === 'array' && Array.isArray(value)) return this.#array(type.element, value, depth + 1);
    return this.#scalar(type, value) ? undefined : unexpected(type, value);
  }

  #scalar(type: AvroType, value: unknown): boolean {
    const { out } = this;
    if (this.#mode === 'check-default' && ['enum', 'bytes', 'fixed'].includes(type.kind)) return typeof value === 'string';
    switch (type.kind) {
      case 'null':
        return value === null;
      case 'boolean':
        out.byte(value === true ? 1 : 0);
        return typeof value === 'boolean';
      case 'int':
      case 'long':
      case 'enum': {
        const whole = type.kind === 'enum' ? type.positions.get(value as string) : this.#whole(type.kind, value);
        if (whole !== undefined) out.long(whole);
        return whole !== undefined;
      }
      case 'float':
      case 'double': {
        if (typeof value !== 'number' && typeof value !== 'bigint' && !NOT_FINITE.has(value)) return false;
        const number = Number(value);
        out.float(number, type.kind === 'float' ? 4 : 8);
        return type.kind === 'double' || !Number.isFinite(number) || Number.isFinite(Math.fround(number));
      }
      case 'string':
        if (typeof value !== 'string' || !value.isWellFormed()) return false;
        out.string(value);
        return true;
      case 'bytes':
      case 'fixed':
        if (!(value instanceof Uint8Array) && (typeof value !== 'string' || /[\u0100-\uffff]/.test(value))) return false;
        if (type.kind === 'bytes') out.long(value.length);
        if (typeof value === 'string') out.latin1(value);
        else out.raw(value);
        return type.kind !== 'fixed' || value.length === type.size;
      default:
        return false;
    }
  }

  #whole(kind: 'int' | 'long', value: unknown): number | bigint | undefined {
    if (typeof value === 'number') return (kind === 'int' ? (value | 0) === value : Number.isSafeInteger(value)) ? value : undefined;
    const isDigits = kind === 'long' && this.#mode === 'value' && typeof value === 'string' && /^-?\d{1,19}$/.test(value);
    const big = isDigits ? BigInt(value) : value;
    return typeof big === 'bigint' && BigInt.asIntN(kind === 'int' ? 32 : 64, big) === big ? big : undefined;
  }

  #record(type: RecordType, value: Record<string, unknown>, depth: number): Mismatch | undefined {
    const keys = this.#mode === 'value' ? this.#keys(value) : [];
    const unknown = keys.find((key) => !type.fields.has(key) && value[key] !== undefined);
    if (unknown !== undefined)
      return within(
        unknown,
        mismatch(() => `${described(type)} has no such field, only ${listed([...type.fields.keys()])}`),
      );
    for (const field of type.fields.values()) {
      const given = Object.hasOwn(value, field.name) ? value[field.name] : undefined;
      const found = given === undefined ? this.#default(field, depth) : this.write(field.type, given, depth);
      if (found !== undefined) return within(field.name, found);
    }
    return undefined;
  }

  #default(field: Field, depth: number): Mismatch | undefined {
    if (field.default === undefined) return mismatch(() => `the field is missing and has no default. Give ${expected(field.type)}`);
    const mode = this.#mode;
    if (mode !== 'value') this.#steps += STEPS_PER_DETOUR;
    if (mode === 'value') this.#mode = 'default';
    const found = this.write(field.type, defaultValue(field), depth);
    this.#mode = mode;
    if (found === undefined || mode !== 'value') return found;
    return mismatch(() => `the field is missing, and its default cannot be written: ${found.reason()}`);
  }

  #array(element: AvroType, items: readonly unknown[], depth: number): Mismatch | undefined {
    if (items.length > 0) this.out.long(items.length);
    for (let at = 0; at < items.length; at++) {
      const found = this.write(element, items[at], depth);
      if (found !== undefined) return within(at, found);
    }
    this.out.long(0);
    return undefined;
  }

  #map(element: AvroType, value: Record<string, unknown>, depth: number): Mismatch | undefined {
    const keys = this.#keys(value).filter((key) => value[key] !== undefined);
    if (keys.length > 0) this.out.long(keys.length);
    for (const key of keys) {
      const found = this.write(STRING, key, depth) ?? this.write(element, value[key], depth);
      if (found !== undefined) return within(key, found);
    }
    this.out.long(0);
    return undefined;
  }

  #keys(value: object): string[] {
    const keys = Object.keys(value);
    // An object with many keys is a hash table, and listing them is slow.
    this.#steps += keys.length > 100 ? keys.length * 2 : keys.length / 8;
    return keys;
  }

  #union(union: UnionType, value: unknown, depth: number): Mismatch | undefined {
    const start = this.out.length;
    const attempt = (position: number, content: unknown): Mismatch | undefined => {
      this.out.length = start;
      this.out.long(position);
      return this.write(union.branches[position] as AvroType, content, depth);
    };
    let furthest: Mismatch | undefined;
    if (this.#mode === 'value' && isPlainObject(value)) {
      const [label, another] = this.#keys(value);
      const position = label === undefined || another !== undefined ? undefined : union.positions.get(label);
      if (label !== undefined && position !== undefined) {
        furthest = attempt(position, value[label]);
        if (furthest === undefined) return undefined;
        within(label, furthest);
      }
    }
    for (const position of candidates(union, value)) {
      const found = attempt(position, value);
      if (found === undefined || this.#steps > MAX_STEPS) return found;
      this.#steps += STEPS_PER_DETOUR;
      if (furthest === undefined || found.steps.length > furthest.steps.length) furthest = found;
    }
    return furthest !== undefined && (furthest.steps.length > 0 || depth >= MAX_DEPTH) ? furthest : unexpected(union, value);
  }
}

const STRING: AvroType = { kind: 'string', properties: new Map() };
const defaultValues = new WeakMap<Field, unknown>();

function defaultValue(field: Field): unknown {
  if (!defaultValues.has(field)) defaultValues.set(field, plainOf(field.default as JsonNode, exactNumber));
  return defaultValues.get(field);
}

function exactNumber(text: string): number | bigint {
  return /^-?\d{16,19}$/.test(text) ? BigInt(text) : Number(text);
}

/** Yields the branches that may accept a bare value, best first. */
function* candidates(union: UnionType, value: unknown): Iterable<number> {
  const shape = shapeOf(value);
  if (shape !== 'number') yield* union.byShape.get(shape) ?? [];
  if (shape !== 'number' && shape !== 'string') return;
  // A float rounds most numbers, so it comes last. A string may stand for a large long, or for NaN.
  for (const label of ['int', 'long', 'double', 'float']) {
    const position = union.positions.get(label);
    if (position !== undefined) yield position;
  }
}

function shapeOf(value: unknown): Shape {
  if (value === null) return 'null';
  if (typeof value === 'boolean') return 'boolean';
  if (typeof value === 'number' || typeof value === 'bigint') return 'number';
  if (typeof value === 'string' || value instanceof Uint8Array) return 'string';
  return Array.isArray(value) ? 'array' : 'object';
}

/** A Map, a Date or a Promise has no own keys, and would be mistaken for an empty object. */
function isPlainObject(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]';
}

function expected(type: AvroType): string {
  switch (type.kind) {
    case 'int':
      return 'an int (a whole number of 32 bits)';
    case 'long':
      return 'a long (a whole number of 64 bits; beyond 2^53, its digits in a string)';
    case 'bytes':
      return 'bytes (a string of the characters U+0000 to U+00FF)';
    case 'fixed':
      return `${type.size} bytes (a string of the characters U+0000 to U+00FF)`;
    case 'enum':
      return `one of ${listed(type.symbols)}`;
    case 'union':
    case 'null':
      return described(type);
    default:
      return `${type.kind === 'array' ? 'an' : 'a'} ${described(type)}`;
  }
}

function unexpected(type: AvroType, value: unknown): Mismatch {
  return mismatch(() => {
    const isBroken = typeof value === 'string' && !value.isWellFormed();
    return `expected ${expected(type)}, got ${isBroken ? 'a string with half of a surrogate pair' : formatValue(value)}`;
  });
}

function mismatch(reason: () => string): Mismatch {
  return { steps: [], reason };
}

function within(step: string | number, found: Mismatch): Mismatch {
  found.steps.push(step);
  return found;
}
