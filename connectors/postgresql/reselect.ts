/**
 * Reads the large (TOAST) values that updates left unchanged, because PostgreSQL does not send those. They come from the table's current
 * rows. If a row has changed or gone since, a later change in the stream says so, and the last change of a row always finds its values.
 */
import { ConnectorError } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { type Connection, INSUFFICIENT_PRIVILEGE, literal, qualified, quoted, stateOf } from './connection.ts';
import { addOperatorSchemas, describeKey, termOf } from './incremental/paging.ts';
import type { Relation, Tuple } from './pgoutput.ts';

/** The new row of an update, and the indexes of the values that it lacks. */
export interface PartialRow {
  readonly row: Tuple;
  readonly places: readonly number[];
}

/** A row with all its values. `gone` means that no row has its key now, and `altered` that the table has another definition. */
export type Reselected = Tuple | 'gone' | 'altered';

/**
 * Completes rows of one table with a single query, and returns a result for each.
 * @param key The columns that identify a row.
 * @throws ConnectorError if the user may not read every row of the table
 */
export async function reselect(
  sql: Connection,
  relation: Relation,
  key: readonly string[],
  rows: readonly PartialRow[],
): Promise<Reselected[]> {
  try {
    return await selectRows(sql, relation, key, rows);
  } catch (error) {
    if (!(error instanceof ConnectorError) || stateOf(error) === INSUFFICIENT_PRIVILEGE) throw error;
    // The query names a table, a column or a type as it was at the time of the change.
    return rows.map(() => 'altered');
  }
}

async function selectRows(sql: Connection, relation: Relation, names: readonly string[], rows: readonly PartialRow[]) {
  const { oid, columns } = relation;
  const key = await describeKey(sql, relation, names);
  await addOperatorSchemas(sql, key);
  const keyAt = names.map((name) => columns.findIndex((column) => column.name === name));
  const keyOf = ({ row }: PartialRow) => key.map(({ type }, at) => `${literal(row[keyAt[at] as number] ?? '')}::${type}`);
  const given = rows.map((row, number) => `(${number}, ${keyOf(row)})`);
  const places = [...new Set(rows.flatMap((row) => row.places))];
  const wanted = places.flatMap((at) => columns[at] ?? []);
  const hasSameTypes = wanted.map(({ name, type }) => `pg_typeof(${quoted(name)})::oid = ${type}`).join(' AND ');
  // The condition on `tableoid` leaves out the tables that inherit from this one, which may have the same key. It keeps partitions.
  const query = `SELECT given.column1, found.* FROM (VALUES ${given}) given, LATERAL (
    SELECT ${hasSameTypes}, ${wanted.map(({ name }) => quoted(name))} FROM ${qualified(relation)} stored
    WHERE (${key.map((column) => `stored.${termOf(column)}`)}) = (${key.map((_, at) => `given.column${at + 2}`)})
      AND (tableoid = ${oid} OR pg_partition_root(tableoid) IS NOT NULL) LIMIT 1) found`;
  const results: Reselected[] = rows.map(() => 'gone');
  for (const [number, isUsable, ...texts] of await sql.allRows(`read the large values of ${dotted(relation)}`, query)) {
    const partial = rows[Number(number)] as PartialRow;
    const complete = partial.row.map((text, at) => (partial.places.includes(at) ? texts[places.indexOf(at)] : text));
    results[Number(number)] = isUsable === 't' ? complete : 'altered';
  }
  return results;
}
