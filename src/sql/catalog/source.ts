/** A stream or a table: a topic with columns. It is plain JSON, and the catalog and plans store it. */

import type { Caller } from '../../admin/rights.ts';
import { byIdentity } from '../../base/cache.ts';
import type { WindowCalendar } from '../../base/period.ts';
import type { FormatChoice, Guess, Layout } from '../formats/layout.ts';
import { tokensOf } from '../syntax/lexer.ts';
import type { SourceKind } from '../syntax/tree.ts';
import { BIGINT, type Column, INTEGER } from '../types.ts';

export interface SourceColumn extends Column {
  readonly role: 'key' | 'value' | 'header';
  /** For a header column, the name of the record header that it holds. If not set, the column holds all headers. */
  readonly header?: string | undefined;
  /**
   * True for a NUMERIC column of a query's result whose type in PostgreSQL would not be an integer type. It is used only to choose
   * warnings.
   */
  readonly isFractional?: true;
  /** True for a key column that only identifies a row, because the value has all the row's columns. `*` leaves it out. */
  readonly isHidden?: true;
}

/** How a key or a value is serialized. `isWrapped` is false if its only column is written bare, without a record around it. */
export interface Encoding {
  readonly format: FormatChoice;
  readonly isWrapped: boolean;
}

/** The window of a key, which is needed to decode the key's bytes. Sessions have no size. */
export interface KeyWindow {
  readonly kind: 'TUMBLING' | 'HOPPING' | 'SESSION';
  readonly sizeMs?: number | undefined;
  /** Set for calendar windows. The calendar then gives the bounds, and `sizeMs` is only nominal. */
  readonly calendar?: WindowCalendar | undefined;
}

/** The column from which rows take their time, with the pattern for parsing it if it is text. */
export interface TimestampColumn {
  readonly column: string;
  readonly format?: string | undefined;
  /** True if the column has the type JSON, so that each value may be a string or a number. */
  readonly isJson?: true;
}

/** Marks a table whose topic holds Debezium's change events. Its value columns are the fields of each event's `after`. */
export interface Capture {
  /** True if the columns come from the schema of the events. Otherwise they were guessed from sampled rows. */
  readonly hasSchema: boolean;
  /** Set if the events come from MongoDB, so that `after` is a text in Extended JSON. */
  readonly hasDocuments?: true;
}

/** A stream or a table: a topic with columns and formats. */
export interface Source {
  readonly name: string;
  readonly kind: SourceKind;
  readonly topic: string;
  /** The key columns come first. */
  readonly columns: readonly SourceColumn[];
  readonly key: Encoding;
  readonly value: Encoding;
  readonly window?: KeyWindow | undefined;
  readonly timestamp?: TimestampColumn | undefined;
  /** True for a table whose topic uses a special record key for the GROUP BY group whose key is null. See `formats/null-keys.ts`. */
  readonly hasNullKey?: true;
  /** For a table with a hidden key: the names of the value columns that identify a row, if there are such columns. */
  readonly uniqueBy?: readonly string[] | undefined;
  /** Set if an undeclared topic of change events is read as the rows of its table. Such a source also has a `guess`. */
  readonly capture?: Capture | undefined;
  /** True for a materialized view. */
  readonly isView?: true;
  /** For a view, the number of its query. Readers ignore the records of the queries that it has replaced. See `view-records.ts`. */
  readonly generation?: number | undefined;
  /** True if the source cannot be written to, as after CREATE SOURCE STREAM or CREATE SOURCE TABLE. */
  readonly isReadOnly?: boolean | undefined;
  /** The principal that created the source. Undefined for a query's result. */
  readonly owner?: string | undefined;
  /**
   * The user who declared the source. If an unrelated topic has the same name, this user's rights on that topic decide whether the source
   * may hide it. Read it with `declarerOf`, because earlier releases did not store it.
   */
  readonly declarer?: Caller | undefined;
  /**
   * For a topic that is queried without a declaration, how its columns were inferred from sampled records. Plans of earlier releases lack
   * it.
   */
  readonly guess?: Guess | undefined;
  /** The CREATE statement's text. Empty for a topic that is read without a declaration. */
  readonly statement: string;
}

export const PSEUDO_COLUMNS: readonly Column[] = [
  { name: 'ROWTIME', type: BIGINT },
  { name: 'ROWPARTITION', type: INTEGER },
  { name: 'ROWOFFSET', type: BIGINT },
];

export const WINDOW_BOUNDS: readonly Column[] = [
  { name: 'WINDOWSTART', type: BIGINT },
  { name: 'WINDOWEND', type: BIGINT },
];

/** Whether the source was created by CREATE … AS SELECT. */
export const isResult = byIdentity(({ statement }: Source) =>
  tokensOf(statement).some(({ kind, value }) => kind === 'word' && value === 'SELECT'),
);

export function isReserved(name: string): boolean {
  return [...PSEUDO_COLUMNS, ...WINDOW_BOUNDS].some((column) => column.name === name);
}

export function columnsIn({ columns }: Pick<Source, 'columns'>, role: SourceColumn['role']): SourceColumn[] {
  return columns.filter((column) => column.role === role);
}

/** Returns the columns by which a row of the table's state can be looked up, each with its index in `columns`. */
export function lookupColumnsOf(source: Source): (SourceColumn & { readonly at: number })[] {
  if (source.isView) return uniqueColumnsIn(source);
  return source.columns.map((column, at) => ({ ...column, at })).filter(({ role }) => role === 'key');
}

/** Returns the columns that `uniqueBy` names, each with its index in `columns`. */
export function uniqueColumnsIn(source: Source): (SourceColumn & { readonly at: number })[] {
  const columns = source.columns.map((column, at) => ({ ...column, at }));
  return source.uniqueBy?.flatMap((name) => columns.find((column) => column.name === name) ?? []) ?? [];
}

export function layoutOf(source: Source, part: 'key' | 'value'): Layout {
  const columns = columnsIn(source, part).map(({ name, type, spelling }) => ({ name, type, ...(spelling !== undefined && { spelling }) }));
  return { topic: source.topic, part, source: source.name, columns, ...source[part] };
}

/**
 * Returns the index of a source's first own column in its rows. A row has the pseudo columns, then the window's bounds if the key has a
 * window, and then the source's columns.
 */
export function firstColumnOf({ window }: Pick<Source, 'window'>): number {
  return PSEUDO_COLUMNS.length + (window === undefined ? 0 : WINDOW_BOUNDS.length);
}

/** Returns the word for a source in a message. */
export function nounOf({ kind, isView }: Source): string {
  return isView ? 'view' : kind.toLowerCase();
}
