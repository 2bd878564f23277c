/** Reads the `after` of change events into the columns of a captured table. A value that cannot be read is reported, and becomes null. */

import { isSameBytes } from '../../../base/bytes.ts';
import { Mismatch } from '../../../schema/mismatch.ts';
import { utf8Bytes } from '../../../values/primitives.ts';
import { isReserved } from '../../catalog/source.ts';
import { RowError } from '../../errors.ts';
import { type Column, heldTime, type SqlType, type Struct, type StructType, type Value } from '../../types.ts';
import type { Convert, StoredType } from '../codec.ts';
import { logicalTypeOf } from '../connect/logical-types.ts';
import { retyping } from '../connect/retyping.ts';
import { payloadStyle } from '../connect/schema.ts';
import { guessedObjectScanner } from '../json-guessed.ts';
import { GIVE_UP, type JsonInput, LETTER_N } from '../json-input.ts';
import { ObjectScanner, type Scan, scannerOf } from '../json-scanner.ts';
import { type GuessContext, mayUse } from '../layout.ts';

const TEXT = '__debezium_unavailable_value';
const BYTES = utf8Bytes(TEXT);
/** The placeholder in an array of UUIDs, which is the name-based UUID of its bytes. */
const UUID = 'b68a35a7-17ad-35b3-af2a-ae46edb4545a';
const TEXTS = [TEXT, UUID, BYTES.toBase64(), BYTES.toHex(), JSON.stringify({ [TEXT]: TEXT })];
/** A column whose type could not be guessed holds each string as JSON. */
const SPELLINGS: readonly string[] = [...TEXTS, ...TEXTS.map((text) => JSON.stringify(text))];

/** Reads the JSON object at the input into `row`, starting at `at`. */
export type RowScanner = (input: JsonInput, row: Value[], at: number) => void;

/** A column that the query uses, with its position among the table's columns. */
interface NeededColumn {
  readonly index: number;
  readonly spelling: string;
  readonly type: SqlType;
}

const PLAIN_KINDS: readonly SqlType['kind'][] = ['BOOLEAN', 'INTEGER', 'BIGINT', 'DOUBLE', 'STRING'];

/** Builds the readers of one query's columns, one for each schema that the events have. A column that a schema lacks is null. */
export class CapturedColumns {
  readonly #columns: readonly Column[];
  readonly #needed: readonly NeededColumn[];
  readonly #guessing: GuessContext;

  /** `needed` has the positions of the columns that the query uses. */
  constructor(columns: readonly Column[], needed: ReadonlySet<number>, guessing: GuessContext) {
    this.#columns = columns;
    this.#needed = columns.flatMap(({ name, spelling = name, type }, index) => (needed.has(index) ? { index, spelling, type } : []));
    this.#guessing = guessing;
  }

  /** Returns the reader for rows that a registered schema has decoded. */
  structReader(stored: StructType): (after: Struct, row: Value[], at: number) => void {
    for (const { name } of stored.fields) this.#noteIfOmitted(name);
    const fields = this.#needed.flatMap((column) => {
      const type = storedTypeIn(stored, column);
      return type === undefined ? [] : { ...column, convert: this.#conversion(type, column) };
    });
    return this.#withSchemaNotes(stored, (after: Struct, row, at) => {
      for (const { index, spelling, convert } of fields) row[at + index] = convert(after[spelling] as Value);
    });
  }

  /** Returns the reader for JSON rows that have this schema. */
  typedScanner(stored: StructType): RowScanner {
    const scan = this.#rowScanner((column) => {
      const type = storedTypeIn(stored, column);
      return type && this.#valueScanner(type, column);
    });
    return this.#withSchemaNotes(stored, scan);
  }

  /** Returns the reader for JSON rows without a schema, if the columns came from one. Only values that need no schema can be read. */
  untypedScanner(): RowScanner {
    return this.#rowScanner((column) => {
      if (isPlain(column.type)) return this.#valueScanner(column.type, column);
      return (input, first) => {
        input.skip(0);
        return first === LETTER_N ? null : this.#misfit(`The column ${column.spelling} cannot be read without a schema.`);
      };
    });
  }

  /** Returns the reader for JSON rows without a schema, if the columns were guessed from such rows. */
  guessedScanner(): RowScanner {
    const needed = new Set(this.#needed.map(({ index }) => index));
    const object = guessedObjectScanner(this.#columns, needed, this.#guessing);
    return (input, row, at) => {
      object.scan(input, row, at);
      for (const column of this.#needed)
        if (isPlaceholder(row[at + column.index] as Value)) row[at + column.index] = this.#unavailable(column);
    };
  }

  /** Reports a new schema, and makes its reader report each row if the schema lacks a column. */
  #withSchemaNotes<Input>(stored: StructType, read: (input: Input, row: Value[], at: number) => void): typeof read {
    const { guess, onNewSchema, onMissingColumn } = this.#guessing;
    onNewSchema?.();
    const missing = this.#needed.find((column) => mayUse(guess, column.spelling) && storedTypeIn(stored, column) === undefined);
    if (missing === undefined) return read;
    return (input, row, at) => {
      onMissingColumn?.(missing.spelling);
      read(input, row, at);
    };
  }

  #rowScanner(scanOf: (column: NeededColumn) => Scan | undefined): RowScanner {
    const bindings = new Map(this.#needed.map((column) => [column.spelling, { index: column.index, scan: scanOf(column) }]));
    const object = new ObjectScanner(this.#columns.length, (name) => {
      this.#noteIfOmitted(name);
      return { index: -1, scan: undefined, ...bindings.get(name), onRepeat: 'replace' };
    });
    return (input, row, at) => object.scan(input, row, at);
  }

  #valueScanner(stored: StoredType, column: NeededColumn): Scan {
    const scan = scannerOf(stored, true, payloadStyle);
    const convert = this.#conversion(stored, column);
    return (input, first) => {
      const start = input.at;
      try {
        return convert(scan(input, first));
      } catch (error) {
        if (error !== GIVE_UP && !(error instanceof Mismatch)) throw error;
        // Skipping gives up again if the JSON is invalid, which fails the whole record.
        input.at = start;
        input.skip(0);
        return this.#misfit(`The column ${column.spelling} does not fit the record's own schema.`);
      }
    };
  }

  #conversion(stored: StoredType, column: NeededColumn): Convert {
    const { type, convert } = logicalTypeOf(stored);
    const retype = retyping(type, column.type);
    return (value) => {
      if (isPlaceholder(value)) return this.#unavailable(column);
      try {
        return retype(convert(value));
      } catch (error) {
        if (!(error instanceof Mismatch || error instanceof RowError)) throw error;
        const reason = error instanceof Mismatch ? `${error.reason}.` : error.message;
        return this.#misfit(`The column ${column.spelling} cannot be read: ${reason}`);
      }
    };
  }

  #unavailable({ spelling }: NeededColumn): null {
    const advice = 'Give the table REPLICA IDENTITY FULL, and then resync it with `flotilla connect resync`.';
    return this.#misfit(`The column ${spelling} has a placeholder for a large value that the database did not send again. ${advice}`);
  }

  #misfit(reason: string): null {
    this.#guessing.misfit(reason);
    return null;
  }

  /** Tells a query that selects `*` about a field that has no column, such as one that was added after the query was planned. */
  #noteIfOmitted(field: string): void {
    const { guess, listener } = this.#guessing;
    if (guess.hasStar && !isReserved(field) && !this.#columns.some(({ spelling }) => spelling === field)) listener?.omitted(field);
  }
}

function storedTypeIn({ fields }: StructType, { spelling }: NeededColumn): StoredType | undefined {
  return fields.find(({ name }) => name === spelling)?.type;
}

/** Whether JSON values of this type mean the same with and without a schema. */
function isPlain(type: SqlType): boolean {
  return type.kind === 'ARRAY' ? isPlain(type.element) : PLAIN_KINDS.includes(type.kind) && heldTime(type) === undefined;
}

/**
 * Recognizes Debezium's default placeholder. PostgreSQL does not send a large (TOAST) value that an update left unchanged, so change
 * capture writes a placeholder of the column's type instead.
 *
 * Whether a column's value, as its record stores it, is the placeholder.
 */
function isPlaceholder(value: Value): boolean {
  if (typeof value === 'string') return value.length >= TEXT.length && SPELLINGS.includes(value);
  if (value instanceof Uint8Array) return isSameBytes(value, BYTES);
  if (value instanceof Map) return value.get(TEXT) === TEXT;
  if (!Array.isArray(value)) return false;
  if (value.length === 1) return isPlaceholder(value[0] as Value);
  // An array of numbers has one item for each byte.
  return value.length === BYTES.length && value.every((item, at) => item === BYTES[at]);
}
