/** Reads the table that a JDBC sink writes, for `flotilla connect verify`. */
import type { Context, CopyCell, SinkRecord, TableCopy, Value } from 'flotilla/connect';
import { openConnection } from '../database.ts';
import type { Connection, Cursor } from '../dialect.ts';
import { MysqlConnection } from '../mysql/connection.ts';
import type { Mapping } from '../sink/mapping.ts';
import { rowMaker } from '../sink/rows.ts';
import type { SinkConfig } from '../sink/settings.ts';
import { Zone } from '../time.ts';
import { type ColumnReader, mysqlReader, postgresqlReader } from './columns.ts';

const MAX_FETCH_ROWS = 2_000;
/** A fetch gets fewer rows if it would have more characters than this. */
const FETCH_LENGTH = 1 << 20;

/** Opens the table that `sample` goes to. It reads from the primary, because a standby may lack what the sink has written. */
export async function openCopy(context: Context<SinkConfig>, mapping: Mapping, sample: SinkRecord): Promise<TableCopy> {
  using failed = new DisposableStack();
  const connection = failed.adopt(await openConnection(context, 'primary'), (each) => each.close());
  const { identityOf } = connection.sink;
  const table = await mapping.tableOf(sample, connection.sink);
  const target = mapping.targetOf(sample);
  const zone = new Zone(context.config['db.timezone']);
  const readerOf = connection instanceof MysqlConnection ? mysqlReader : postgresqlReader;
  const described = await connection.columnsOf(table);
  // A default in the place of a null is a difference, so the expected rows keep their nulls.
  const rowOf = rowMaker({ ...context, config: { ...context.config, 'replace.null.with.default': false } }, connection.sink, mapping);
  const schemas = new Map(rowOf(sample).cells.map(({ name, schema }) => [identityOf(name), schema]));
  const columns = (described ?? []).map((column) => ({
    name: column.name,
    ...readerOf(column, zone, schemas.get(identityOf(column.name))),
  }));
  const byIdentity = new Map(columns.map((column) => [identityOf(column.name), column]));
  const byName = new Map(columns.map((column) => [column.name, column]));
  const find = (name: string) => byName.get(name) ?? byIdentity.get(identityOf(name));
  const key = rowOf(sample).key.map((name) => find(name)?.name ?? name);

  const toCopyCell = (cell: CopyCell): CopyCell => {
    const column = find(cell.name);
    if (column === undefined || cell.value === null) return column === undefined ? cell : { name: column.name, value: null };
    const value = column.prepare?.(cell) ?? cell.value;
    return value === cell.value && column.name === cell.name ? cell : { name: column.name, schema: cell.schema, value };
  };

  failed.move();
  return {
    name: `${table.schema}.${table.name}`,
    columns: columns.map(({ name, type }) => ({ name, type })),
    key,
    rowsOf(record) {
      // A tombstone has no `source` to choose a table by, and follows a delete that has one.
      if (record.value !== null && mapping.targetOf(record) !== target) return [];
      const { effect, cells } = rowOf(record);
      return effect === 'truncate' ? 'all' : [cells.map(toCopyCell)];
    },
    async *scan(names) {
      const readers = names.map((name) => byName.get(name) as ColumnReader);
      if (described !== undefined) yield* readRows(connection, connection.qualified(table), readers);
    },
    [Symbol.dispose]: connection.close,
  };
}

async function* readRows(connection: Connection, from: string, readers: readonly ColumnReader[]): AsyncGenerator<Value[][]> {
  await connection.source.begin();
  const fetch = await openCursor(connection, `SELECT ${readers.map(({ selection }) => selection).join(', ')} FROM ${from}`);
  for (let count = 1, isLast = false; !isLast;) {
    const rows = await fetch(count);
    let length = 1;
    for (const row of rows) for (const text of row) length += text?.length ?? 0;
    isLast = rows.length < count;
    count = Math.max(1, Math.min(MAX_FETCH_ROWS, 8 * count, Math.floor((count * FETCH_LENGTH) / length)));
    yield rows.map((row) => row.map((text, at) => (text === null ? null : (readers[at]?.parse?.(text) ?? text))));
  }
  await connection.query('ROLLBACK');
}

/** Runs a query in a session whose formats are fixed: MySQL's is in UTC, and PostgreSQL's prints intervals in ISO 8601. */
async function openCursor(connection: Connection, query: string): Promise<Cursor> {
  if (connection instanceof MysqlConnection) {
    await connection.query("SET time_zone = '+00:00'");
    return connection.cursor(query);
  }
  await connection.query("SET LOCAL IntervalStyle = 'iso_8601'");
  return connection.source.readAll({ from: '', query, suffix: '', columns: [] });
}
