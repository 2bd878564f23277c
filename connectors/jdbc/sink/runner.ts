/** Runs the sink's statements, and makes sure that no row is silently skipped or written incompletely. */
import { ConnectorError, type Context } from 'flotilla/connect';
import { quotedName, type SinkDialect, StatementRefusedError, type StatementShape, type TextRow, withColumns } from '../dialect.ts';
import type { Statement } from './statements.ts';

const MAX_INCOMPLETE_ROWS = 10_000;

/**
 * The table has refused a new row that has a placeholder for an unsent value. The record is skipped instead of failing the task, because it
 * usually belongs to a row that a later record deletes, and a failed task would never reach that record.
 */
export class IncompleteRowError extends StatementRefusedError {}

/**
 * Runs the sink's statements. A change event may have a placeholder in place of a large value that the source did not send. The runner
 * tracks the rows that it inserted with such a placeholder, and keeps a warning for their table until each has been written in full or
 * deleted.
 */
export class StatementRunner {
  readonly #warn: Context<unknown>['warn'];
  /** The keys of the new rows that came with a placeholder, by table. */
  readonly #incomplete = new Map<string, Set<string>>();

  constructor(warn: Context<unknown>['warn']) {
    this.#warn = warn;
  }

  async run(dialect: SinkDialect, statement: Statement): Promise<void> {
    const { shape, unavailable } = statement;
    const rows = statement.rows.map(({ values }) => values);
    if (unavailable.length > 0) return this.#runInPart(dialect, shape, rows, unavailable);
    if (shape.action === 'insert-new') return insertNew(dialect, shape, rows);
    await dialect.run(shape, rows);
    this.#markComplete(shape, rows);
  }

  /**
   * Writes rows that lack some values: inserts the missing rows with placeholders, and then updates the known columns. An upsert cannot
   * just omit columns, because the database checks constraints on the new row before it finds the old one.
   */
  async #runInPart(dialect: SinkDialect, shape: StatementShape, rows: readonly TextRow[], unavailable: readonly string[]): Promise<void> {
    const missing = shape.action === 'upsert' ? await dialect.missing(shape, rows) : [];
    if (missing.length > 0) {
      this.#markIncomplete(shape, missing, unavailable);
      await dialect.run(shape, missing).catch((error: unknown) => {
        if (!(error instanceof StatementRefusedError && error.kind === 'row')) throw error;
        throw new IncompleteRowError(error.message, error.sqlState, 'row', `The record lacks its value of ${unavailable.join(', ')}.`);
      });
    }
    const known = shape.columns.filter((name) => !unavailable.includes(name));
    if (known.length > shape.key.length) await dialect.run(...withColumns({ ...shape, action: 'update' }, rows, known));
  }

  #markIncomplete(shape: StatementShape, rows: readonly TextRow[], unavailable: readonly string[]): void {
    const table = quotedName(shape.table);
    const keys = this.#incomplete.getOrInsertComputed(table, () => new Set());
    // Beyond the limit, remember an empty string instead of the key. No row has that key, so the warning then stays until the table is
    // truncated.
    for (const key of keysOf(shape, rows)) keys.add(keys.size < MAX_INCOMPLETE_ROWS ? key : '');
    this.#warn(
      `incomplete ${table}`,
      `The table ${table} lacks some rows' values of ${unavailable.join(', ')}: the records have unavailable.value.placeholder, and ` +
        "there was no row to keep the values from. Give the source's table REPLICA IDENTITY FULL, and take a new snapshot.",
    );
  }

  #markComplete(shape: StatementShape, rows: readonly TextRow[]): void {
    const table = quotedName(shape.table);
    const keys = this.#incomplete.get(table);
    if (keys === undefined) return;
    if (shape.action === 'truncate') keys.clear();
    for (const key of keysOf(shape, rows)) keys.delete(key);
    if (keys.size > 0) return;
    this.#incomplete.delete(table);
    this.#warn(`incomplete ${table}`, undefined);
  }
}

function keysOf(shape: StatementShape, rows: readonly TextRow[]): string[] {
  return withColumns(shape, rows, shape.key)[1].map((key) => JSON.stringify(key));
}

/**
 * Inserts rows that are keyed by topic, partition and offset, and fails if one exists with other values. A matching key does not prove that
 * the record is stored, because offsets restart when a topic is created again.
 */
async function insertNew(dialect: SinkDialect, shape: StatementShape, rows: readonly TextRow[]): Promise<void> {
  if (await dialect.insertNew(shape, rows)) return;
  throw new ConnectorError(
    `The table ${quotedName(shape.table)} has other values at the topic, partition and offset of a record. If the topic was created again, ` +
      'empty the table or change table.name.format. If the rows or the transforms were changed, set insert.mode=upsert to overwrite them.',
  );
}
