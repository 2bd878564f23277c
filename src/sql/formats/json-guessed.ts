/**
 * Reads JSON records whose columns were inferred from a sample. It decodes only what the query uses. A value that does not fit its inferred
 * type is reported, and becomes null.
 */
import { Mismatch } from '../../schema/mismatch.ts';
import { isReserved } from '../catalog/source.ts';
import { RowError } from '../errors.ts';
import { numericText } from '../expressions/numerics.ts';
import { type Column, isGuessedJson, type SqlType, STRING, type Value } from '../types.ts';
import { type Convert, fieldFinder, orNull, type StoredType } from './codec.ts';
import { logicalTypeOf, needsSchema } from './connect/logical-types.ts';
import { retyping } from './connect/retyping.ts';
import { payloadStyle } from './connect/schema.ts';
import { CLOSE_OBJECT, COLON, GIVE_UP, JsonInput, LETTER_N, NO_BYTES, OPEN_OBJECT } from './json-input.ts';
import { arrayScanner, mapScanner, ObjectScanner, type Scan, scannerOf, structScanner } from './json-scanner.ts';
import { exactStyle, type JsonReader, MAX_JSON_DEPTH } from './json-text.ts';
import type { GuessContext, Layout, Reader } from './layout.ts';
import { unfit } from './row-errors.ts';

/**
 * Creates the reader for records that are JSON objects with one member per column. The reader throws a RowError for any other record,
 * unless the query needs no column. `stored` is the type of the records, if they are the payloads of one of Connect's schemas.
 */
export function guessedJsonReader(
  { columns, format }: Layout,
  needed: ReadonlySet<number> | undefined,
  guessing: GuessContext,
  stored?: StoredType,
): Reader['read'] {
  const isUnused = needed?.size === 0;
  const object = guessedObjectScanner(columns, needed, guessing, stored);
  const input = new JsonInput(MAX_JSON_DEPTH);
  const record = (row: Value[], at: number): boolean => {
    const isObject = input.peek() === OPEN_OBJECT;
    if (isObject) object.scan(input, row, at);
    else input.word('null');
    return isObject;
  };
  return (bytes, row, at) => {
    try {
      const first = input.begin(bytes);
      const isInside = format.hasEnvelope === true && first === OPEN_OBJECT && seekPayload(input);
      if (isUnused && guessing.guess.aliases === undefined && input.peek() !== LETTER_N) return true;
      const hasRow = record(row, at);
      if (!isInside) input.end();
      return hasRow;
    } catch (error) {
      if (error !== GIVE_UP) throw error;
      if (isUnused && guessing.guess.aliases !== undefined) return true;
      throw new RowError('The value is not a JSON object.');
    } finally {
      input.bytes = NO_BYTES;
    }
  };
}

/** Creates the scanner for a JSON object with one member per column. `needed` has the positions of the used columns. Default: all. */
export function guessedObjectScanner(
  columns: readonly Column[],
  needed: ReadonlySet<number> | undefined,
  guessing: GuessContext,
  stored?: StoredType,
): ObjectScanner {
  return new GuessedScannerBuilder(guessing).object(columns, '', (index) => needed?.has(index) ?? true, guessing.guess.hasStar, stored);
}

/**
 * Validates the object at the input, and moves to the value of its member `payload`, as in Connect's envelope. Without such a member, it
 * returns false and stays at the object's start.
 */
export function seekPayload(input: JsonInput): boolean {
  const start = input.at;
  let payload = start;
  for (let hasMore = input.open(CLOSE_OBJECT); hasMore; hasMore = input.next(CLOSE_OBJECT)) {
    const name = input.string();
    input.expect(COLON);
    if (name === 'payload') payload = input.at;
    input.skip(0);
  }
  input.end();
  input.at = payload;
  return payload !== start;
}

export function pathTo(parent: string, name: string): string {
  return parent === '' ? name : `${parent}.${name}`;
}

/**
 * Builds the functions that read inferred columns straight from JSON bytes. They skip the fields that the query does not use, and report
 * where records differ from the inferred types.
 */
class GuessedScannerBuilder {
  readonly #guessing: GuessContext;
  readonly #names: ReadonlySet<string>;
  readonly #partial: ReadonlySet<string>;

  constructor(guessing: GuessContext) {
    this.#guessing = guessing;
    this.#names = new Set(guessing.guess.names);
    this.#partial = new Set(guessing.guess.partial);
  }

  /**
   * Builds the scanner for an object. A field takes the last member with its exact spelling, or else the first in another letter case.
   * `isWhole` means that the query selects all fields.
   */
  object(
    fields: readonly Column[],
    path: string,
    isNeeded: (index: number) => boolean,
    isWhole: boolean,
    stored?: StoredType,
  ): ObjectScanner {
    const { guess, listener } = this.#guessing;
    const spellings = fields.map(({ name, spelling = name }) => spelling);
    const paths = spellings.map((spelling) => pathTo(path, spelling));
    const find = fieldFinder(stored?.kind === 'STRUCT' ? stored.fields : []);
    const scans = fields.map(({ name, spelling = name, type }, index) => {
      if (!isNeeded(index)) return undefined;
      const own = (find(spelling) ?? find(name))?.type;
      return this.#value(type, paths[index] as string, isWhole || !this.#partial.has(name.toUpperCase()), own);
    });
    const exact = new Map(spellings.map((spelling, index) => [spelling, index]));
    const folded = new Map(fields.map(({ name }, index) => [name, index]));
    return new ObjectScanner(fields.length, (name) => {
      const index = exact.get(name) ?? folded.get(name.toUpperCase()) ?? -1;
      const own = paths[index];
      if (own !== undefined && guess.unseen.includes(own)) listener?.seen(own);
      const isWanted = isWhole || (path === '' && guess.aliases?.includes(name.toUpperCase()));
      if (own === undefined && isWanted && !isReserved(pathTo(path, name))) listener?.omitted(pathTo(path, name));
      return { index, scan: scans[index], onRepeat: exact.has(name) ? 'replace' : 'skip' };
    });
  }

  #value(type: SqlType, path: string, isWhole: boolean, stored: StoredType | undefined): Scan {
    const misfit: Scan = (input, first) => {
      input.skip(0);
      if (first !== LETTER_N)
        this.#guessing.misfit(`The field ${path} has ${KINDS[String.fromCharCode(first)] ?? 'a number'} that is no ${type.kind}.`);
      return null;
    };
    if (stored !== undefined && needsSchema(stored)) return orElse(logicalScanner(stored, type), misfit);
    const item = stored?.kind === 'ARRAY' ? stored.element : stored?.kind === 'MAP' ? stored.value : undefined;
    if (type.kind === 'ARRAY') return arrayScanner(this.#value(type.element, path, isWhole, item), misfit);
    if (type.kind === 'MAP') return mapScanner(this.#value(type.value, path, isWhole, item), misfit);
    if (type.kind !== 'STRUCT') return orElse(scalarScanner(type), misfit);
    const isNeeded = (index: number) => isWhole || this.#names.has((type.fields[index] as Column).name.toUpperCase());
    return structScanner(type.fields, this.object(type.fields, path, isNeeded, isWhole, stored), misfit);
  }
}

/** How messages describe a JSON value, by its first character. Anything else is a number. */
const KINDS: Readonly<Record<string, string>> = { '"': 'a string', '{': 'an object', '[': 'an array', t: 'a boolean', f: 'a boolean' };

/**
 * Makes the reader of a numeric field reject strings such as postal codes and telephone numbers, whose leading `0` or `+` would be lost.
 */
function withoutCodes(type: SqlType, usual: JsonReader): JsonReader {
  return (json) => (typeof json === 'string' && /^(?:\+|0\d)/.test(json) ? unfit(type, json) : usual(json));
}

/** Reads a value by the record's own schema, and converts it to the column's type. */
function logicalScanner(stored: StoredType, wanted: SqlType): Scan {
  const { type, convert } = logicalTypeOf(stored);
  // A column that was planned before the first record, or from records without a schema, takes a time or bytes as they are written.
  const isUntyped = isGuessedJson(wanted) || (wanted.kind === 'STRING' && type.kind === 'BYTES');
  if (isUntyped && type.kind !== 'NUMERIC') return scalarScanner(wanted);
  const scan = scannerOf(stored, true, payloadStyle);
  const retype = isUntyped ? orNull(numericText as Convert) : retyping(type, wanted);
  return (input, first) => retype(convert(scan(input, first)));
}

function scalarScanner(type: SqlType): Scan {
  if (type.kind === 'NUMERIC') return scannerOf(type, true, withoutCodes);
  if (type.kind !== 'JSON' || !type.isMixed) return scannerOf(type, true, exactStyle);
  const scanText = scannerOf(STRING, true);
  return (input, first) => {
    const text = scanText(input, first);
    return text === null ? null : JSON.stringify(text);
  };
}

function orElse(scan: Scan, misfit: Scan): Scan {
  return (input, first) => {
    const start = input.at;
    try {
      return scan(input, first);
    } catch (error) {
      if (!(error instanceof Mismatch || error instanceof RowError)) throw error;
      input.at = start;
      return misfit(input, first);
    }
  };
}
