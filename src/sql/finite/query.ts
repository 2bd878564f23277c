/** Queries that end: every SELECT without EMIT, and DELETE. */
import { SqlError } from '../errors.ts';
import type { Context } from '../statements/context.ts';
import type { Query, StatementOf } from '../syntax/tree.ts';
import type { Column, Row } from '../types.ts';
import type { Data, Memory } from './data.ts';

export interface ResultColumn extends Column {
  /** True for a key column of the one source, or a bound of its window, as ksqlDB's pull answers mark them. */
  readonly isKey: boolean;
}

/** It reads only as its batches are asked for, and no batch is empty. It rejects with the signal's reason, or with QUERY_FAILED. */
export interface FiniteRun extends AsyncIterable<Row[]> {
  /** So far: the records that could not be read, and the rows on which an expression failed. */
  readonly failedRows: number;
  /** The message of the first of them. */
  readonly firstFailure: string | undefined;
}

/** It may be run many times, also at once. */
export interface FinitePlan {
  readonly columns: readonly ResultColumn[];
  /** One line for each step. */
  explain(): string;
  run(data: Data, memory: Memory, signal: AbortSignal): FiniteRun;
}

/** It checks that the caller may read each source. @throws SqlError, and what `context.topics` throws */
export async function planFinite(query: Query, _context: Context): Promise<FinitePlan> {
  throw new SqlError('Queries that end cannot run yet.', query);
}

/** Writes a tombstone for each row that matches, and resolves with their number. @throws SqlError, and what a run throws */
export async function deleteRows(statement: StatementOf<'delete'>, _context: Context, _data: Data, _memory: Memory): Promise<number> {
  throw new SqlError('DELETE cannot run yet.', statement);
}
