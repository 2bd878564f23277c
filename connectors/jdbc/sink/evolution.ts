/** Alters a table so that it takes a batch's rows: its mark, its key, and the types of its columns. `Tables` adds the columns. */
import { ConnectorError, OutageError, type SinkContext } from 'flotilla/connect';
import { refuseRetypedView } from '../../common/table-records.ts';
import type { WiderType } from '../copies.ts';
import { type Column, type Connection, quotedName, StatementRefusedError, type StatementShape, type TableName } from '../dialect.ts';
import type { Columns } from './columns.ts';
import { changeKey, declaresKey, followsKey, isSameKey, keyTypesOf } from './keys.ts';
import { isExclusive, isMarkOf, parseMark, type TableMark, withMark } from './marks.ts';
import type { Cell, SinkRow } from './rows.ts';
import type { SinkConfig } from './settings.ts';
import type { Tables } from './tables.ts';
import { widerTypeOf } from './widening.ts';

/** A change that a row needs of a column. Without `wider`, the column must allow null. */
interface ColumnChange {
  readonly column: Column;
  readonly wider?: WiderType;
  readonly isKey: boolean;
}

const MAX_REMEMBERED = 10_000;
const OLD_KEY = "The record has an earlier key than its table. A resync of the source's table writes its row again.";

/** Runs on one connection, outside of a transaction. Each change is decided again under the table's lock, because other tasks alter too. */
export class Evolution {
  readonly #context: SinkContext<SinkConfig>;
  readonly #connection: Connection;
  readonly #tables: Tables;
  /** The changes of columns that were refused or did not help, as when a column has the database's widest type. */
  readonly #futile = new Set<string>();
  /** By table, the newest timestamp of a record that had the table's key. */
  readonly #newest = new Map<string, number>();

  constructor(context: SinkContext<SinkConfig>, connection: Connection, tables: Tables) {
    this.#context = context;
    this.#connection = connection;
    this.#tables = tables;
  }

  /** Returns the table's columns after all changes, and the rows to write. The columns are undefined if there is no table. */
  async prepare(table: TableName, given: readonly SinkRow[]): Promise<{ columns: Columns | undefined; rows: readonly SinkRow[] }> {
    const writes = (rows: readonly SinkRow[]) => rows.filter(({ effect }) => effect === 'write');
    const found = (await this.#tables.find(table)) ?? (await this.#tables.prepare(table, writes(given)));
    if (found === undefined) return { columns: undefined, rows: given };
    await this.#share(table, found, given);
    const rows = await this.#followKey(table, given);
    let columns = await this.#tables.prepare(table, writes(rows));
    for (const row of this.#context.config['auto.evolve'] ? rows : []) {
      while (columns !== undefined && this.#changeFor(table, columns, row) !== undefined) columns = await this.#changeColumn(table, row);
    }
    return { columns, rows };
  }

  /**
   * Checks that no other task has changed the key of a table in which the open transaction has deleted rows. A delete by the old key would
   * remove live rows, and no index refuses it. The transaction's locks keep the key as it is until the commit.
   * @throws OutageError, after which the batch is planned again
   */
  async confirmKeys(shapes: readonly StatementShape[]): Promise<void> {
    if (!followsKey(this.#context.config)) return;
    const deletedIn = new Map(shapes.filter(({ action }) => action === 'delete').map(({ table }) => [quotedName(table), table]));
    for (const [name, table] of deletedIn) {
      const planned = (await this.#tables.find(table))?.mark;
      if (!planned?.exclusive) continue;
      const present = parseMark(await this.#connection.sink.copies.commentOf(table)) ?? planned;
      if (this.#differs(planned, present)) throw new OutageError(`Another task has changed the key of the table ${name}.`);
    }
  }

  /** Marks a table as shared before it gets the rows of a second topic or connector, which a resync of the first would delete. */
  async #share(table: TableName, found: Columns, rows: readonly SinkRow[]): Promise<void> {
    const isForeign = (mark: TableMark | undefined): mark is TableMark =>
      mark?.exclusive === true && rows.some(({ record }) => !isMarkOf(this.#context, record.origin.topic, mark));
    if (!isForeign(found.mark)) return;
    const share = async ({ comment, mark }: Columns) => {
      if (!isForeign(mark)) return;
      await this.#connection.query(this.#connection.sink.copies.commentStatement(table, withMark(comment, { ...mark, exclusive: false })));
    };
    const advice =
      "It is the copy of another topic, whose resync would delete this sink's rows. Remove its comment, or write to another table.";
    await this.#alter(table, share).catch(failWith(`The table ${quotedName(table)} cannot be marked as shared.`, advice));
  }

  /** Changes the table's key if the rows have a later one. Returns the rows without those that have an earlier one. */
  async #followKey(table: TableName, rows: readonly SinkRow[]): Promise<readonly SinkRow[]> {
    if (!followsKey(this.#context.config)) return rows;
    const name = quotedName(table);
    const markOf = (columns: Columns | undefined) =>
      isExclusive(this.#context, rows[0]?.record.origin.topic ?? '', columns?.mark) ? columns?.mark : undefined;
    const differs = ({ effect, key, record }: SinkRow, mark: TableMark) =>
      effect !== 'truncate' && this.#differs({ key, keyTypes: keyTypesOf(record) }, mark);
    let mark = markOf(await this.#tables.find(table));
    if (mark !== undefined && rows.some((row) => differs(row, mark as TableMark))) mark = markOf(await this.#tables.describe(table));
    if (mark === undefined) return rows;
    // Partitions are read at different speeds, so only the timestamps say which key is the later one.
    const isLater = (row: SinkRow, { keySince }: TableMark) => row.record.timestamp >= Math.max(keySince, this.#newest.get(name) ?? 0);
    const first = rows.find((row) => differs(row, mark as TableMark) && declaresKey(row.record) && isLater(row, mark as TableMark));
    if (first !== undefined) {
      await this.#tables.prepare(table, [first]);
      const change = async (columns: Columns) => {
        const present = markOf(columns);
        if (present !== undefined && differs(first, present) && isLater(first, present))
          await this.#changeKey(table, columns, present, first);
      };
      const advice = 'Remove the obstacle, and restart the task.';
      const failure = failWith(`The records' key is now ${first.key.join(', ')}, and the table ${name} cannot follow.`, advice);
      mark = markOf(await this.#alter(table, change).catch(failure));
    }
    if (this.#newest.size >= MAX_REMEMBERED) this.#newest.clear();
    let newest = this.#newest.get(name) ?? 0;
    const kept = rows.filter((row) => {
      if (mark === undefined || !differs(row, mark)) newest = Math.max(newest, row.record.timestamp);
      else if (row.effect === 'delete' || declaresKey(row.record)) return void this.#context.ignore(row.record, OLD_KEY);
      return true;
    });
    this.#newest.set(name, newest);
    return kept;
  }

  async #changeKey(table: TableName, columns: Columns, mark: TableMark, { key, cells, record }: SinkRow): Promise<void> {
    const { log, warn } = this.#context;
    const { copies } = this.#connection.sink;
    const name = quotedName(table);
    const next = { ...mark, key, keyTypes: keyTypesOf(record), keySince: record.timestamp };
    // If only the types differ, the columns are widened like any others.
    if (this.#isSameKey(key, mark.key))
      return void (await this.#connection.query(copies.commentStatement(table, withMark(columns.comment, next))));
    for (const cell of cells.filter(({ isKey }) => isKey)) {
      const column = columns.get(cell.name);
      if (column === undefined) throw new ConnectorError(`The table ${name} cannot get the column ${cell.name} of the records' new key.`);
      // MySQL cannot index its long types.
      if (/^long(?:text|blob)$/.test(column.declared)) await copies.widen(table, column, { type: column.type as 'text' | 'bytea' }, true);
    }
    const widened = (await this.#tables.describe(table)) ?? columns;
    const isComplete = await changeKey(this.#connection, table, widened, next);
    log.info('jdbc.key-changed', { table: name, key });
    const until = "They stay beside the new rows until a resync of the source's table has ended.";
    warn(`key ${name}`, isComplete ? undefined : `The table ${name} has got the key ${key.join(', ')}, which its old rows lack. ${until}`);
  }

  /** Returns the first change of a column that a row needs. */
  #changeFor(table: TableName, columns: Columns, { effect, cells, record }: SinkRow): ColumnChange | undefined {
    const isOwn = columns.mark !== undefined;
    const isNew = (change: ColumnChange) => !this.#futile.has(idOf(table, change));
    let required = 0;
    for (const cell of cells) {
      const column = columns.get(cell.name);
      if (column === undefined) continue;
      const wider = widerTypeOf(cell, column, isOwn);
      if (wider?.type === 'text' || wider?.type === 'bytea') refuseRetypedView(record, cell.schema, column.name);
      const change = wider && { column, wider, isKey: cell.isKey };
      if (change !== undefined && isNew(change)) return change;
      if (column.isRequired && cell.value !== null) required++;
    }
    // A column must allow null once its field is optional, or has been dropped.
    if (!isOwn || effect !== 'write' || required === countRequired(columns) || cells.some(({ schema }) => schema === undefined))
      return undefined;
    const isFilled = (column: Column) => (cell: Cell) =>
      columns.get(cell.name) === column && (cell.value !== null || !cell.schema?.optional);
    const unfilled = columns.all.filter((column) => needsValue(column) && !cells.some(isFilled(column)));
    return unfilled.map((column) => ({ column, isKey: false })).find(isNew);
  }

  /** Makes the next change that a row needs, and returns the table's columns after it. */
  async #changeColumn(table: TableName, row: SinkRow): Promise<Columns | undefined> {
    const { copies } = this.#connection.sink;
    let tried: (ColumnChange & { readonly isOwn: boolean }) | undefined;
    const change = async (columns: Columns) => {
      const needed = this.#changeFor(table, columns, row);
      if (needed === undefined) return;
      const { column, wider, isKey } = needed;
      tried = { ...needed, isOwn: columns.mark !== undefined };
      await (wider === undefined ? copies.allowNull(table, column) : copies.widen(table, column, wider, isKey));
      this.#context.log.info('jdbc.column-changed', { table: quotedName(table), column: column.name, type: wider?.type });
    };
    const columns = await this.#alter(table, change).catch((error: unknown) => {
      if (tried === undefined || !isRefusal(error)) throw error;
      // In somebody else's table, the sink may well lack the right. The value is then a bad record.
      if (!tried.isOwn) return this.#tables.describe(table);
      const wanted = tried.wider === undefined ? 'allow null' : `become ${tried.wider.type}`;
      const what = `The column ${tried.column.name} of ${quotedName(table)} must ${wanted} to take the records' values.`;
      return failWith(what, 'Alter the column yourself, and restart the task.')(error);
    });
    if (tried === undefined) return columns;
    const after = columns?.get(tried.column.name);
    const isUnchanged = after?.declared === tried.column.declared && after.isRequired === tried.column.isRequired;
    if (isUnchanged) this.#futile.add(idOf(table, tried));
    return columns;
  }

  /** Calls `change` under the table's lock, with its present columns. Returns the columns after it. */
  async #alter(table: TableName, change: (columns: Columns) => Promise<void>): Promise<Columns | undefined> {
    await this.#connection.sink.defining(table, async () => {
      const columns = await this.#tables.describe(table);
      if (columns !== undefined) await change(columns);
    });
    return this.#tables.describe(table);
  }

  #differs(a: Pick<TableMark, 'key' | 'keyTypes'>, b: TableMark): boolean {
    const hasOtherTypes = Boolean(a.keyTypes && b.keyTypes) && a.keyTypes !== b.keyTypes;
    return hasOtherTypes || !this.#isSameKey(a.key, b.key);
  }

  #isSameKey(a: readonly string[], b: readonly string[]): boolean {
    return isSameKey(a, b, this.#connection.sink.identityOf);
  }
}

/** Whether a new row is refused unless its record has a value for the column. */
function needsValue({ isRequired, isKey, isSerial, isGenerated, hasDefault }: Column): boolean {
  return isRequired && !isKey && !isSerial && !isGenerated && !hasDefault;
}

const requiredCounts = new WeakMap<Columns, number>();

function countRequired(columns: Columns): number {
  const count = requiredCounts.get(columns) ?? columns.all.filter(({ isRequired }) => isRequired).length;
  requiredCounts.set(columns, count);
  return count;
}

function idOf(table: TableName, { column, wider }: ColumnChange): string {
  return JSON.stringify([table.schema, table.name, column.name, column.declared, wider]);
}

function isRefusal(error: unknown): error is StatementRefusedError {
  return error instanceof StatementRefusedError && error.kind !== 'read-only';
}

/** Returns a handler that turns the database's refusal into the task's failure. No record is at fault for it. */
function failWith(what: string, advice: string): (error: unknown) => never {
  return (error) => {
    throw isRefusal(error) ? new ConnectorError(`${what} ${error.message} ${advice}`) : error;
  };
}
