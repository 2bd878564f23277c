/** Reads and prints the JSON text of a schema without loss. `JSON.parse` would round large numbers and reorder numeric keys. */
import { FlotillaError } from '../base/errors.ts';
import { quoted } from '../base/format-value.ts';
import { MAX_DEPTH, MAX_SCHEMA_LENGTH } from './types.ts';

export class JsonNumber {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

export type JsonObject = Map<string, JsonNode>;
export type JsonNode = null | boolean | string | JsonNumber | JsonNode[] | JsonObject;

/** One schema level takes up to four JSON levels: a record, its fields, a field and a union. */
const MAX_JSON_DEPTH = 4 * MAX_DEPTH + 4;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const WORDS = [
  ['true', true],
  ['false', false],
  ['null', null],
] as const;

/** Skips a byte order mark and comments, as Avro's parser does. If a key occurs twice, the last one wins. Throws INVALID_SCHEMA. */
export function parseJson(text: string): JsonNode {
  if (text.length > MAX_SCHEMA_LENGTH)
    throw new FlotillaError('INVALID_SCHEMA', `The schema has ${text.length} characters, and the limit is ${MAX_SCHEMA_LENGTH}.`);
  return new JsonReader(text.replace(/^\ufeff/, '')).whole();
}

class JsonReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  whole(): JsonNode {
    const node = this.#value(0);
    if (this.#peek() !== undefined) this.#expected('the end');
    return node;
  }

  #value(depth: number): JsonNode {
    const first = this.#peek();
    if (first === '"') return this.#string();
    if (first === '[' || first === '{') {
      if (depth >= MAX_JSON_DEPTH) throw new FlotillaError('INVALID_SCHEMA', `The schema is nested deeper than ${MAX_DEPTH} levels.`);
      this.#at++;
      return first === '[' ? this.#array(depth + 1) : this.#object(depth + 1);
    }
    for (const [word, value] of WORDS) {
      if (!this.#text.startsWith(word, this.#at)) continue;
      this.#at += word.length;
      return value;
    }
    NUMBER.lastIndex = this.#at;
    const digits = NUMBER.exec(this.#text)?.[0] ?? this.#expected('a value');
    this.#at += digits.length;
    return new JsonNumber(digits);
  }

  #array(depth: number): JsonNode[] {
    const items: JsonNode[] = [];
    if (this.#take(']')) return items;
    do items.push(this.#value(depth));
    while (this.#take(','));
    return this.#take(']') ? items : this.#expected("',' or ']'");
  }

  #object(depth: number): JsonObject {
    const members: JsonObject = new Map();
    if (this.#take('}')) return members;
    do {
      const key = this.#peek() === '"' ? this.#string() : this.#expected('a key in double quotes');
      if (!this.#take(':')) this.#expected("':'");
      members.set(key, this.#value(depth));
    } while (this.#take(','));
    return this.#take('}') ? members : this.#expected("',' or '}'");
  }

  #string(): string {
    const text = this.#text;
    let end = this.#at + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
    try {
      const value: string = JSON.parse(text.slice(this.#at, end + 1));
      this.#at = end + 1;
      return value;
    } catch {
      return this.#expected('a string with a closing quote, valid escapes and no line break');
    }
  }

  #take(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#at++;
    return true;
  }

  #peek(): string | undefined {
    const text = this.#text;
    for (;;) {
      const next = text[this.#at];
      if (next === ' ' || next === '\n' || next === '\r' || next === '\t') this.#at++;
      else if (next === '/' && text[this.#at + 1] === '/') this.#at = text.indexOf('\n', this.#at) + 1 || text.length;
      else if (next === '/' && text[this.#at + 1] === '*') {
        const end = text.indexOf('*/', this.#at + 2);
        this.#at = end < 0 ? this.#expected("a comment that ends with '*/'") : end + 2;
      } else return next;
    }
  }

  #expected(what: string): never {
    const lines = this.#text.slice(0, this.#at).split('\n');
    const found = this.#at < this.#text.length ? quoted(this.#text.slice(this.#at, this.#at + 20)) : 'the end';
    const place = `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
    throw new FlotillaError('INVALID_SCHEMA', `The schema is not JSON: expected ${what} at ${place}, found ${found}.`);
  }
}

/** Prints without white space. */
export function printJson(node: JsonNode): string {
  if (node instanceof JsonNumber) return node.text;
  if (Array.isArray(node)) return `[${node.map(printJson).join(',')}]`;
  if (!(node instanceof Map)) return JSON.stringify(node);
  return `{${[...node].map(([key, value]) => `${JSON.stringify(key)}:${printJson(value)}`).join(',')}}`;
}

/** Sorts the keys, and gives equal fractions the same spelling. */
export function normalizedJson(node: JsonNode): JsonNode {
  if (node instanceof JsonNumber) return new JsonNumber(usualSpelling(node.text));
  if (Array.isArray(node)) return node.map(normalizedJson);
  return node instanceof Map ? new Map(normalizedMembers(node)) : node;
}

export function normalizedMembers(object: JsonObject): [string, JsonNode][] {
  return [...object].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, value]) => [key, normalizedJson(value)]);
}

/** `1.50` and `15e-1` become `1.5`. A number that a double may not hold exactly stays as it is. */
function usualSpelling(text: string): string {
  if (text.length > 16 || !/[.eE]/.test(text) || /[eE][+-]?\d{3}/.test(text)) return text;
  const shortest = String(Number(text));
  return /[.e]/.test(shortest) ? shortest : `${shortest}.0`;
}

/** Returns the same as `JSON.parse`, except that `number` may keep a large number exact. */
export function plainOf(node: JsonNode, number: (text: string) => unknown = Number): unknown {
  if (node instanceof JsonNumber) return number(node.text);
  if (Array.isArray(node)) return node.map((item) => plainOf(item, number));
  return node instanceof Map ? Object.fromEntries([...node].map(([key, value]) => [key, plainOf(value, number)])) : node;
}

/** Formats a path step for messages: `.total`, `[2]`, `['a b']`. */
export function stepText(step: string | number): string {
  if (typeof step === 'number') return `[${step}]`;
  return /^[A-Za-z_]\w{0,59}$/.test(step) ? `.${step}` : `[${quoted(step)}]`;
}
