/** Describes how the columns of a record's key or value are stored in its bytes. */
import type { SchemaAdmin } from '../../client/index.ts';
import type { Column, Value } from '../types.ts';

export const FORMAT_NAMES = ['NONE', 'KAFKA', 'DELIMITED', 'JSON', 'JSON_SR', 'AVRO', 'PROTOBUF', 'PROTOBUF_NOSR'] as const;
/** The name of a serialization format for a record's key or value, such as `JSON` or `AVRO`. */
export type FormatName = (typeof FORMAT_NAMES)[number];

/**
 * A serialization format with its options from a WITH clause. A query's result inherits them, except for `schemaId` and the name of an Avro
 * record.
 */
export interface FormatChoice {
  readonly name: FormatName;
  /** The delimiter of the format DELIMITED, which is one character. Default: a comma. */
  readonly delimiter?: string | undefined;
  readonly schemaId?: number | undefined;
  readonly schemaFullName?: string | undefined;
  readonly nullableRepresentation?: 'OPTIONAL' | 'WRAPPER' | undefined;
  /**
   * For JSON: true if each record is Connect's envelope `{ schema, payload }`, with the data in `payload`. It is inferred, never set by
   * WITH. If it is not set, each record is tested for an envelope: see `connect/payloads.ts`.
   */
  readonly hasEnvelope?: boolean | undefined;
  /** With `hasEnvelope`: true if the envelopes' schemas have given the columns their types. Plans of earlier releases lack it. */
  readonly usesSchemas?: true;
  /**
   * For JSON: true if a number that does not fit its integer column fails the record, instead of losing digits. It is used for inferred
   * columns in plans that have no {@link Guess}.
   */
  readonly isSampled?: boolean | undefined;
}

/** The format and the columns of a source's key or value. It is plain JSON, because the catalog and plans store it. */
export interface Layout {
  readonly topic: string;
  readonly part: 'key' | 'value';
  /** The stream's or the table's name. */
  readonly source: string;
  readonly format: FormatChoice;
  readonly columns: readonly Column[];
  /** False if there is a single column that is stored as a bare value, without a record around it. */
  readonly isWrapped: boolean;
  /**
   * True if a reader or a writer must keep each value or fail, as outside ksqlDB's dialect, which reads 19.99 as the INT 19. It is not
   * stored. See `exact-layout.ts` for writers.
   */
  readonly isExact?: boolean;
}

/** Describes how a query uses a source whose columns were guessed from sampled records, instead of being declared. Plans store it. */
export interface Guess {
  /** All names in the query, in upper case. */
  readonly names: readonly string[];
  /** The subset of `names` that the query never uses as a whole value. For these, only the nested fields that it names need to be read. */
  readonly partial: readonly string[];
  /** Whether the query has a `*`. */
  readonly hasStar: boolean;
  /** The paths of the fields that the query names, and that no record had when it was planned. */
  readonly unseen: readonly string[];
  /** The GROUP BY names that were resolved as SELECT aliases, because no sampled record had a field of that name. */
  readonly aliases?: readonly string[];
  /**
   * True if the query was planned while the topic was empty, and is not written for change events. Such events then fail, because the
   * query would take them for rows.
   */
  readonly refusesChangeEvents?: true;
  /** True if the topic had no record when the query was planned, so that not even its format is known. */
  readonly wasEmpty?: true;
}

/** Whether a query may use a field of its source. A table's state also holds the columns that only a later version may use. */
export function mayUse({ hasStar, names }: Guess, field: string): boolean {
  return hasStar || names.includes(field.toUpperCase());
}

/**
 * Is notified when records differ from the columns that were inferred for them, possibly several times per path. A path uses the records'
 * own names, as in `customer.city`.
 */
export interface FieldListener {
  /** Called when a record has a field that the query names, but that no record had when the query was planned. */
  seen(path: string): void;
  /**
   * Called when a record has a field that has no column, but would have changed the result: the query selects all fields of its object, or
   * groups by an alias of the same name.
   */
  omitted(path: string): void;
}

/**
 * What a reader needs for columns that were inferred from a sample: how the query uses them, and callbacks for records that do not fit
 * them.
 */
export interface GuessContext {
  readonly guess: Guess;
  readonly listener: FieldListener | undefined;
  /** Called when a captured table's key or value has a schema that this reader has not met before. */
  readonly onNewSchema?: (() => void) | undefined;
  /** Called for each row of a captured table whose schema lacks a column that the query uses. That column is read as null. */
  readonly onMissingColumn?: ((column: string) => void) | undefined;
  /** Called with the reason for each value that does not fit its guessed type, and is read as null. */
  misfit(reason: string): void;
}

/** The schema registry calls that SQL's formats use. */
export type Registry = Pick<SchemaAdmin, 'register' | 'lookUp' | 'get' | 'byId'>;

/** Decodes the bytes of a key or a value into the columns of a row. */
export interface Reader {
  /**
   * Set if records carry a schema id. Call it before `read`: it returns a promise if this record's schema must be fetched first. The
   * promise rejects only if the registry cannot answer. A schema that does not exist makes `read` fail instead.
   */
  readonly load: ((bytes: Uint8Array, signal: AbortSignal) => Promise<void> | undefined) | undefined;
  /**
   * Puts the columns into `row`, from `at` on. Returns false, and leaves the row alone, if the bytes stand for null, as JSON's `null` does.
   * @throws RowError
   */
  read(bytes: Uint8Array, row: Value[], at: number): boolean;
}

/**
 * Encodes one value per column as a key or a value. A returned string is to be sent as UTF-8. A null in an unwrapped column gives null,
 * except that a DELIMITED value becomes an empty line.
 * @throws RowError
 */
export type Writer = (values: readonly Value[]) => Uint8Array | string | null;
