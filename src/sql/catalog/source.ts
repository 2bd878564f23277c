/** A stream or a table: a topic with columns. It is plain JSON, and the catalog and plans store it. */

import type { Caller } from '../../admin/rights.ts';
import { byIdentity } from '../../base/cache.ts';
import type { WindowCalendar } from '../../base/period.ts';
import type { FormatChoice, Guess, Layout } from '../formats/layout.ts';
import { tokensOf } from '../syntax/lexer.ts';
import type { SourceKind } from '../syntax/tree.ts';
import { BIGINT, type Column, type DialectName, INTEGER } from '../types.ts';

export interface SourceColumn extends Column {
  readonly role: 'key' | 'value' | 'header';
  /** The one header that the column holds. Without it, a header column holds them all. */
  readonly header?: string | undefined;
  /** On a NUMERIC of a query's result that would be no integer in PostgreSQL. It only decides warnings. */
  readonly isFractional?: true;
}

export interface Encoding {
  readonly format: FormatChoice;
  readonly isWrapped: boolean;
}

/** What a windowed key needs besides its bytes. Sessions have no size. */
export interface KeyWindow {
  readonly kind: 'TUMBLING' | 'HOPPING' | 'SESSION';
  readonly sizeMs?: number | undefined;
  /** If it is set, it gives the bounds, and `sizeMs` is only nominal. */
  readonly calendar?: WindowCalendar | undefined;
}

export interface TimestampColumn {
  readonly column: string;
  readonly format?: string | undefined;
  /** Set if the column is JSON, which holds a text or a number. */
  readonly isJson?: true;
}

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
  /** Set on the result of a query in PostgreSQL's dialect. Queries that read it follow that dialect too. */
  readonly dialect?: DialectName | undefined;
  /** Set on a table whose topic has a key for the group of null. See `formats/null-keys.ts`. */
  readonly hasNullKey?: true;
  /** Made by CREATE SOURCE. */
  readonly isReadOnly?: boolean | undefined;
  /** The principal that made it, unless it is a query's result. */
  readonly owner?: string | undefined;
  /** Whose rights decide what its name may stand for. Use `declarerOf`, because earlier releases did not store it. */
  readonly declarer?: Caller | undefined;
  /** Set for a topic that is read without a declaration, except in the plans of earlier releases. */
  readonly guess?: Guess | undefined;
  /** Empty for a topic that is read without a declaration. */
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

/** Whether CREATE … AS SELECT has made it. */
export const isResult = byIdentity(({ statement }: Source) =>
  tokensOf(statement).some(({ kind, value }) => kind === 'word' && value === 'SELECT'),
);

export function isReserved(name: string): boolean {
  return [...PSEUDO_COLUMNS, ...WINDOW_BOUNDS].some((column) => column.name === name);
}

export function columnsIn({ columns }: Pick<Source, 'columns'>, role: SourceColumn['role']): SourceColumn[] {
  return columns.filter((column) => column.role === role);
}

export function layoutOf(source: Source, part: 'key' | 'value'): Layout {
  const columns = columnsIn(source, part).map(({ name, type, spelling }) => ({ name, type, ...(spelling !== undefined && { spelling }) }));
  return { topic: source.topic, part, source: source.name, columns, ...source[part] };
}

/** A row of a source has the pseudo columns, the window's bounds if its keys have one, and from here on its own columns. */
export function firstColumnOf({ window }: Pick<Source, 'window'>): number {
  return PSEUDO_COLUMNS.length + (window === undefined ? 0 : WINDOW_BOUNDS.length);
}
