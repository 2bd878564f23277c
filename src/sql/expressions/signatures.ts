/** Parses the signatures of SQL functions, such as `(ARRAY<T>, (T) => U) => ARRAY<U>`. `functions/definition.ts` describes the syntax. */
import { assert } from '../../base/assert.ts';
import { decimalOf, type SqlType } from '../types.ts';
import { SIMPLE_TYPES } from './type-names.ts';

/** The type of a parameter or a result in a signature. It may contain type variables and wildcards. */
export type TypePattern =
  | { readonly kind: 'type'; readonly type: SqlType }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'ANY' | 'DECIMAL' | 'STRUCT' | 'UNIT' | '?' }
  | { readonly kind: 'array'; readonly element: TypePattern }
  | { readonly kind: 'map'; readonly key: TypePattern; readonly value: TypePattern }
  | { readonly kind: 'struct'; readonly fields: readonly { readonly name: string; readonly pattern: TypePattern }[] }
  | Signature;

/** A parsed signature of a function, or of a lambda parameter, which has the same shape. */
export interface Signature {
  readonly kind: 'lambda';
  readonly parameters: readonly TypePattern[];
  /** The position of the parameter with `...`, or -1. */
  readonly repeated: number;
  readonly result: TypePattern;
}

const TOKEN = /`(?:[^`]|``)*`|\w+|=>|\.\.\.|\S/g;
const parsed = new Map<string, Signature>();

/** Parses a signature, and caches the result. @throws InvariantError if the text is malformed. */
export function parseSignature(text: string): Signature {
  return parsed.getOrInsertComputed(text, () => new SignatureReader(text).whole());
}

/** Returns a pattern for each argument, or undefined if the signature does not take that many. */
export function parametersFor({ parameters, repeated }: Signature, count: number): readonly TypePattern[] | undefined {
  if (repeated < 0) return parameters.length === count ? parameters : undefined;
  const repeats = count - (parameters.length - 1);
  if (repeats < 0) return undefined;
  const middle = new Array<TypePattern>(repeats).fill(parameters[repeated] as TypePattern);
  return [...parameters.slice(0, repeated), ...middle, ...parameters.slice(repeated + 1)];
}

/** A recursive descent parser for one signature. The remaining tokens are kept in reverse order, so that `pop` takes the next. */
class SignatureReader {
  readonly #text: string;
  readonly #tokens: string[];

  constructor(text: string) {
    this.#text = text;
    this.#tokens = [...(text.match(TOKEN) ?? [])].reverse();
  }

  whole(): Signature {
    this.#expect('(');
    const signature = this.#signature();
    this.#require(this.#tokens.length === 0);
    return signature;
  }

  #signature(): Signature {
    let repeated = -1;
    const parameters = this.#list(')', (at) => {
      const pattern = this.#pattern();
      if (!this.#take('...')) return pattern;
      this.#require(repeated < 0);
      repeated = at;
      return pattern;
    });
    this.#expect('=>');
    return { kind: 'lambda', parameters, repeated, result: this.#pattern() };
  }

  #pattern(): TypePattern {
    const word = this.#next();
    if (word === '(') return this.#signature();
    if (/^[T-W]$/.test(word)) return { kind: 'variable', name: word };
    if (word === 'DECIMAL' && this.#take('(')) {
      const [precision = 0, scale = -1] = this.#list(')', () => Number(this.#next()));
      this.#require(precision > 0 && scale >= 0);
      return { kind: 'type', type: decimalOf(precision, scale) };
    }
    if (word === 'STRUCT' && this.#take('<')) {
      const nameOf = (token: string) => (token.startsWith('`') ? token.slice(1, -1).replaceAll('``', '`') : token.toUpperCase());
      return { kind: 'struct', fields: this.#list('>', () => ({ name: nameOf(this.#next()), pattern: this.#pattern() })) };
    }
    if (word === 'ANY' || word === 'DECIMAL' || word === 'STRUCT' || word === 'UNIT' || word === '?') return { kind: word };
    if (word === 'NUMERIC' || word === 'INTERVAL' || word === 'JSON') return { kind: 'type', type: { kind: word } };
    const type = SIMPLE_TYPES.get(word);
    return type === undefined ? this.#container(word) : { kind: 'type', type };
  }

  #container(word: string): TypePattern {
    this.#expect('<');
    const parts = this.#list('>', () => this.#pattern());
    this.#require((word === 'ARRAY' && parts.length === 1) || (word === 'MAP' && parts.length === 2));
    const [first, second] = parts as [TypePattern, TypePattern];
    return word === 'ARRAY' ? { kind: 'array', element: first } : { kind: 'map', key: first, value: second };
  }

  #list<Item>(end: string, read: (at: number) => Item): Item[] {
    const items: Item[] = [];
    while (!this.#take(end)) {
      if (items.length > 0) this.#expect(',');
      items.push(read(items.length));
    }
    return items;
  }

  #next(): string {
    this.#require(this.#tokens.length > 0);
    return this.#tokens.pop() as string;
  }

  #take(token: string): boolean {
    if (this.#tokens.at(-1) !== token) return false;
    this.#tokens.pop();
    return true;
  }

  #expect(token: string): void {
    this.#require(this.#take(token));
  }

  #require(condition: boolean): void {
    assert(condition, 'a signature is malformed', this.#text);
  }
}
