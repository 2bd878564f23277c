/**
 * Kafka's SimpleHeaderConverter. It writes a header as text, and guesses the type when it reads one. Here a guess counts only if the value
 * is written back as the same text, so a header that passes through never changes.
 */

import { isDate, isMap } from '../../base/realms.ts';
import { MAX_DEPTH } from '../../schema/types.ts';
import { Decimal } from '../../values/decimal.ts';
import { tooDeep } from '../../values/errors.ts';
import { utf8Of } from '../../values/primitives.ts';
import { DAY_MS, instantOf } from '../../values/refusals.ts';
import { BITS, isInteger } from '../../values/scalars.ts';
import { int64Of } from '../../values/types.ts';
import { defineConverter } from '../api/plugin.ts';
import { type Data, LOGICAL, type Schema, type Struct, type Value } from '../api/record.ts';
import { dataError, fieldOf, isStruct, kindOf } from './fit.ts';
import { isTemporal, javaText } from './java-text.ts';
import { COMMON_KEYS } from './keys.ts';

/** The schema of a header that is not UTF-8. Its bytes are written back as they are, whereas other bytes become base64. */
const RAW: Schema = { type: 'bytes', name: 'flotilla.connect.RawHeader' };
const STRING: Schema = { type: 'string' };
const BOOLEAN: Schema = { type: 'boolean' };
/** The schemas that a numeric header can get, from the narrowest to the widest. */
const NUMBERS: readonly Schema[] = (['int8', 'int16', 'int32', 'int64', 'float'] as const).map((type) => ({ type }));
const WHOLE_DECIMAL: Schema = { type: 'bytes', name: LOGICAL.decimal, version: 1, parameters: { scale: '0' } };
const DATE: Schema = { type: 'int32', name: LOGICAL.date, version: 1 };
const TIME: Schema = { type: 'int32', name: LOGICAL.time, version: 1 };
const TIMESTAMP: Schema = { type: 'int64', name: LOGICAL.timestamp, version: 1 };
/** The longest header whose type is guessed. A longer one stays a string. */
const MAX_GUESSED = 65_536;
const CLOCK = String.raw`\d\d:\d\d:\d\d\.\d{3}Z`;
const TOKEN = new RegExp(
  String.raw`"(?:[^"\\]|\\["\\])*"|\d{4}-\d\d-\d\d(?:T${CLOCK})?|${CLOCK}|-?\d+(?:\.\d+(?:E-?\d+)?)?|true|false|null`,
  'y',
);

export const headerConverter = defineConverter({
  name: 'simple-header',
  classes: ['org.apache.kafka.connect.storage.SimpleHeaderConverter'],
  doc: 'Headers as text. It recognizes numbers, booleans, times, lists and maps.',
  config: COMMON_KEYS,
  create: () => ({ read: (_, bytes) => readHeader(bytes), write: (_, schema, value) => headerContent(schema, value) }),
});

/**
 * Returns a header's value as the default header converter writes it: text, or the original bytes if they were not UTF-8. A sink that
 * passes headers on uses this to get back what the producer sent.
 */
export function headerContent(schema: Schema | undefined, value: Value): string | Uint8Array | null {
  if (value === null || typeof value === 'string' || (value instanceof Uint8Array && schema?.name === RAW.name)) return value;
  try {
    return value instanceof Uint8Array ? value.toBase64() : formatNested(schema, value, 0);
  } catch (error) {
    throw dataError(error);
  }
}

function formatNested(schema: Schema | undefined, value: Value, depth: number): string {
  if (typeof value === 'string') return `"${value.replace(/["\\]/g, '\\$&')}"`;
  if (value instanceof Uint8Array) return `"${value.toBase64()}"`;
  if (isDate(value)) return timeText(instantOf('timestamp', value.getTime()));
  if (value !== null && isTemporal(schema)) return timeText(instantOf(kindOf(schema), value));
  if (depth >= MAX_DEPTH) throw tooDeep();
  const inner = (each: Schema | undefined, item: Value) => formatNested(each, item, depth + 1);
  if (Array.isArray(value)) return `[${value.map((item) => inner(schema?.items, item)).join(',')}]`;
  if (schema?.fields !== undefined && isStruct(value)) {
    const member = (name: string, each: Schema) => inner(each, fieldOf(value as Struct, name));
    return `{${schema.fields.map((field) => `${inner(STRING, field.name)}:${member(field.name, field.schema)}`).join(',')}}`;
  }
  const entries = isMap(value) ? [...value] : isStruct(value) ? Object.entries(value) : undefined;
  if (entries === undefined) return javaText(schema, value);
  return `{${entries.map(([key, item]) => `${inner(schema?.keys, key)}:${inner(schema?.values, item)}`).join(',')}}`;
}

/** Formats a time, a date or a timestamp. As in Kafka, the value decides which of the three forms is used, and not the schema. */
function timeText(date: Date): string {
  const ms = date.getTime();
  if (ms >= 0 && ms < DAY_MS) return date.toISOString().slice(-13);
  return ms % DAY_MS === 0 ? date.toISOString().slice(0, -14) : date.toISOString();
}

/** Returns the value that a header stands for. */
export function readHeader(bytes: Uint8Array | null): Data {
  if (bytes === null) return { value: null };
  let text: string;
  try {
    text = utf8Of(bytes);
  } catch {
    return { schema: RAW, value: bytes };
  }
  const guess = text.length <= MAX_GUESSED && /^(?:[-\d[{]|true$|false$)/.test(text) ? new HeaderParser(text).next(0) : undefined;
  return guess !== undefined && headerContent(guess.schema, guess.value) === text ? guess : { schema: STRING, value: text };
}

/** Parses a header's text into a typed value. It is lenient, because the caller writes the result back and compares it with the text. */
class HeaderParser {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  next(depth: number): Data | undefined {
    const first = this.#text[this.#at];
    if (first === '[' || first === '{') return depth < MAX_DEPTH - 1 ? this.#collection(first === '[' ? ']' : '}', depth) : undefined;
    TOKEN.lastIndex = this.#at;
    const [token] = TOKEN.exec(this.#text) ?? [];
    this.#at = TOKEN.lastIndex;
    return token === undefined ? undefined : scalarOf(token);
  }

  #collection(end: string, depth: number): Data | undefined {
    const parts: Data[] = [];
    for (let sign = this.#text[++this.#at] === end ? this.#text[this.#at++] : ''; sign !== end; sign = this.#text[this.#at++]) {
      const part = this.next(depth + 1);
      if (part === undefined) return undefined;
      parts.push(part);
    }
    if (end === ']') {
      const items = commonSchema(parts);
      return { schema: items && { type: 'array', items }, value: parts.map(({ value }) => value) };
    }
    const names = parts.filter((_, at) => at % 2 === 0);
    const members = parts.filter((_, at) => at % 2 === 1);
    const keys = commonSchema(names);
    const values = commonSchema(members);
    const value = new Map(names.map((name, at) => [name.value, members[at]?.value ?? null]));
    return { schema: keys && values && { type: 'map', keys, values }, value };
  }
}

function scalarOf(token: string): Data | undefined {
  if (token.startsWith('"')) return { schema: STRING, value: token.slice(1, -1).replace(/\\(.)/g, '$1') };
  if (/^[a-z]/.test(token)) return token === 'null' ? { value: null } : { schema: BOOLEAN, value: token === 'true' };
  if (/^-?\d+$/.test(token)) {
    const decimal = Decimal.parse(token);
    if (decimal === undefined) return undefined;
    const schema = NUMBERS.find(({ type }) => type !== 'float' && isInteger(decimal.unscaled, BITS[type as keyof typeof BITS]));
    return schema === undefined ? { schema: WHOLE_DECIMAL, value: decimal } : { schema, value: int64Of(decimal.unscaled) };
  }
  if (!Number.isNaN(Number(token))) return { schema: NUMBERS.at(-1), value: Math.fround(Number(token)) };
  const ms = Date.parse(token[2] === ':' ? `1970-01-01T${token}` : token);
  if (Number.isNaN(ms)) return undefined;
  return token.endsWith('Z') ? { schema: token[2] === ':' ? TIME : TIMESTAMP, value: ms } : { schema: DATE, value: ms / DAY_MS };
}

/** Returns the schema that fits all items of a collection, or undefined if there is none. */
function commonSchema(parts: readonly Data[]): Schema | undefined {
  const schemas = [...new Set(parts.filter(({ value }) => value !== null).map(({ schema }) => schema))];
  const areNumbers = schemas.every((schema) => NUMBERS.includes(schema as Schema));
  const areEqual = new Set(schemas.map((schema) => JSON.stringify(schema))).size === 1;
  const common = areNumbers ? NUMBERS.findLast((schema) => schemas.includes(schema)) : areEqual ? schemas[0] : undefined;
  return common && parts.some(({ value }) => value === null) ? { ...common, optional: true } : common;
}
