/**
 * Reduces a value to its meaning, so that a record's value and a copy's value are equal exactly if they say the same. For example, the
 * decimal 1.50 means the same as the text `1.5` in a numeric column, and a JSON document does not depend on its white space.
 */
import { type JsonNode, JsonNumber, parseTree } from '../../base/json/tree.ts';
import { Decimal } from '../../values/decimal.ts';
import { utf8Bytes } from '../../values/primitives.ts';
import { LOGICAL, type Schema, type Value } from '../api/record.ts';
import type { ComparedType } from '../api/verify.ts';
import { plainJson } from '../converters/json/write.ts';
import { BITS, bitsOf, floatOf, numberOf, VARIABLE_DECIMAL } from './numbers.ts';
import { createTimeReader, formatTime, timeKindOf } from './times.ts';

/** What a value means. A bigint is a time in nanoseconds. A value that does not fit its column's type means its own text. */
export type Meaning = number | bigint | string | Uint8Array;

/** Returns the meaning of a value that is not null. */
export type MeaningReader = (value: NonNullable<Value>) => Meaning;

export const TEXT: ComparedType = { kind: 'text' };
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const MAX_JSON_DEPTH = 1_000;
/** The types by which text is compared if it comes from a field with this logical type, or else with this plain type. */
const TEXT_KINDS = new Map<string | undefined, 'number' | 'float' | 'bits' | 'json'>([
  [BITS, 'bits'],
  [LOGICAL.decimal, 'number'],
  [VARIABLE_DECIMAL, 'number'],
  ['io.debezium.data.Json', 'json'],
  ['double', 'number'],
  ['float', 'float'],
  ['array', 'json'],
  ['map', 'json'],
  ['struct', 'json'],
]);

/**
 * Returns the type by which to compare a column that is filled from a field with this schema. A text column may hold a time, a decimal or
 * JSON, which have several spellings. A column for doubles may hold floats with all their digits, or with few.
 */
export function refineType(type: ComparedType, schema: Schema | undefined): ComparedType {
  if (schema === undefined) return type;
  switch (type.kind) {
    case 'text':
      return { kind: timeKindOf(schema) ?? TEXT_KINDS.get(schema.name) ?? TEXT_KINDS.get(schema.type) ?? 'text' };
    case 'number':
      return schema.type === 'float' ? { kind: 'float' } : type;
    case 'bits':
      // A record has a bit string of varying length as text, in which leading zeros count.
      return schema.type === 'string' ? TEXT : type;
    case 'list':
      return { ...type, items: refineType(type.items, schema.items) };
    case 'map':
      return { ...type, keys: refineType(type.keys, schema.keys), values: refineType(type.values, schema.values) };
    case 'struct':
      return { ...type, fields: type.fields.map(({ name, type }) => ({ name, type: refineType(type, fieldSchema(schema, name)) })) };
    default:
      return type;
  }
}

/** Returns the reader for values of a column: those of records with the schema `schema`, or with `isStored` those of the copy. */
export function createMeaningReader(type: ComparedType, schema: Schema | undefined, isStored: boolean): MeaningReader {
  const read = createTypedReader(type, schema, isStored);
  return (value) => read(value) ?? textOf(value, schema);
}

/**
 * Whether a record's value says the same as the database's own form of it, which is usually text. A source uses it in `SourceTable.scan`,
 * to notice the values that its records alter. The returned function takes values with the schema `schema`.
 */
export function createValueCheck(type: ComparedType, schema: Schema | undefined): (value: Value, own: NonNullable<Value>) => boolean {
  const readValue = createMeaningReader(type, schema, false);
  const readOwn = createMeaningReader(type, undefined, true);
  return (value, own) => {
    if (value === null) return false;
    const recorded = readValue(value);
    const stored = readOwn(own);
    return recorded === stored || spell(recorded) === spell(stored);
  };
}

/** Returns a meaning as text that no other meaning of the same type has. */
export function spell(meaning: Meaning): string {
  return meaning instanceof Uint8Array ? `0x${meaning.toHex()}` : String(meaning);
}

/** Rewrites the result of {@link spell} for people. */
export function display({ kind }: ComparedType, spelled: string): string {
  const isTime = kind === 'date' || kind === 'time' || kind === 'interval' || kind === 'timestamp' || kind === 'instant';
  if (isTime && /^-?\d+$/.test(spelled)) return formatTime(kind, BigInt(spelled));
  return kind === 'uuid' ? spelled.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5') : spelled;
}

/** Whether a value has anything but nulls and empty containers. A sink cannot infer a column for those, and loses nothing without one. */
export function hasContent(value: Value | undefined): boolean {
  if (value === null || value === undefined) return false;
  return Array.isArray(value) ? value.some(hasContent) : (entriesOf(value)?.some(([, each]) => hasContent(each)) ?? true);
}

/** Returns a reader that gives undefined for a value that does not fit the type. */
function createTypedReader(
  type: ComparedType,
  schema: Schema | undefined,
  isStored: boolean,
): (value: NonNullable<Value>) => Meaning | undefined {
  switch (type.kind) {
    case 'text':
      return (value) => textOf(value, schema);
    case 'char':
      return (value) => withoutPadding(textOf(value, schema));
    case 'number':
      return (value) => numberOf(value, schema);
    case 'float':
      return (value) => {
        const number = numberOf(value, schema);
        return typeof number === 'number' ? floatOf(number) : number;
      };
    case 'bytes':
      return (value) => (value instanceof Uint8Array ? value : utf8Bytes(textOf(value, schema)));
    case 'bits':
      return bitsOf;
    case 'uuid':
      return (value) => (value instanceof Uint8Array ? value.toHex() : textOf(value, schema).replaceAll('-', '').toLowerCase());
    case 'json':
      return (value) => jsonMeaning(typeof value === 'string' ? value : plainJson(schema, value));
    case 'list': {
      const read = createMemberReader(type.items, schema?.items, isStored);
      return (value) => (Array.isArray(value) ? `[${value.map((item) => read(item))}]` : undefined);
    }
    case 'map': {
      const readKey = createMemberReader(type.keys, schema?.keys, isStored);
      const readValue = createMemberReader(type.values, schema?.values, isStored);
      return (value) => joinMembers(entriesOf(value)?.map(([key, each]) => `${readKey(key)}:${readValue(each)}`));
    }
    case 'struct':
      return createStructReader(type, schema, isStored);
    default:
      return createTimeReader(type, schema, isStored);
  }
}

/** Reads a struct's fields by name, in any letter case. A null means the same as a missing field. */
function createStructReader({ fields }: ComparedType & { kind: 'struct' }, schema: Schema | undefined, isStored: boolean) {
  const readers = new Map(
    fields.map(({ name, type }) => [name.toLowerCase(), createMemberReader(type, fieldSchema(schema, name) ?? schema?.values, isStored)]),
  );
  const memberOf = ([key, value]: readonly [Value, Value]) => {
    const name = String(key).toLowerCase();
    const read = readers.get(name);
    if (read === undefined) return hasContent(value) ? JSON.stringify(name) : [];
    return value === null ? [] : `${JSON.stringify(name)}:${read(value)}`;
  };
  return (value: NonNullable<Value>) => joinMembers(entriesOf(value)?.flatMap(memberOf));
}

/** Returns a reader for the members of a list, a map or a struct. It quotes them, so that they can be joined. */
function createMemberReader(type: ComparedType, schema: Schema | undefined, isStored: boolean): (value: Value | undefined) => string {
  const read = createMeaningReader(type, schema, isStored);
  return (value) => (value === null || value === undefined ? 'null' : JSON.stringify(spell(read(value))));
}

function joinMembers(members: string[] | undefined): string | undefined {
  return members && `{${members.sort()}}`;
}

function fieldSchema(schema: Schema | undefined, name: string): Schema | undefined {
  return schema?.fields?.find((field) => field.name.toLowerCase() === name.toLowerCase())?.schema;
}

/** Returns the entries of a map or the fields of a struct, or undefined for any other value. */
function entriesOf(value: NonNullable<Value>): (readonly [Value, Value])[] | undefined {
  if (value instanceof Map) return [...value];
  const isScalar = typeof value !== 'object' || [Uint8Array, Decimal, JsonNumber, Date, Array].some((type) => value instanceof type);
  return isScalar ? undefined : Object.entries(value);
}

function textOf(value: NonNullable<Value>, schema: Schema | undefined): string {
  if (typeof value === 'string') return value;
  if (typeof value !== 'object' || value instanceof Decimal) return String(value);
  return value instanceof Uint8Array ? decodeText(value) : plainJson(schema, value);
}

/** Bytes that are not UTF-8 are spelled as PostgreSQL does. */
function decodeText(bytes: Uint8Array): string {
  try {
    return UTF8.decode(bytes);
  } catch {
    return `\\x${bytes.toHex()}`;
  }
}

function withoutPadding(text: string): string {
  let length = text.length;
  while (text[length - 1] === ' ') length--;
  return text.slice(0, length);
}

/** Text that is not JSON counts as a JSON string, because a sink writes it to a JSON column as one. */
function jsonMeaning(text: string): string {
  try {
    return sortedJson(parseTree(text, MAX_JSON_DEPTH));
  } catch {
    return JSON.stringify(text);
  }
}

function sortedJson(node: JsonNode): string {
  if (node instanceof JsonNumber) return String(numberOf(node, undefined) ?? node.text);
  if (Array.isArray(node)) return `[${node.map(sortedJson)}]`;
  if (node instanceof Map) return `{${Array.from(node, ([name, member]) => `${JSON.stringify(name)}:${sortedJson(member)}`).sort()}}`;
  return JSON.stringify(node);
}
