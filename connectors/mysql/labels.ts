/** Recovers the labels of an ENUM or a SET that SHOW CREATE TABLE garbles. It shows each character beyond U+FFFF as a question mark. */
import { type Connection, qualified, quoted } from './connection.ts';
import type { Column, Table } from './ddl/index.ts';

const WIDE_CHARSETS = /^(?:utf8mb4|utf16|utf32|gb18030)/;

/** Whether a question mark in one of the column's labels may stand for another character, such as an emoji. */
export function hasDoubtfulLabels({ charset = '', labels = [] }: Column): boolean {
  return WIDE_CHARSETS.test(charset) && labels.some((label) => label.includes('?'));
}

/** Returns a definition from SHOW CREATE TABLE with the labels that the table really has. */
export async function withExactLabels(sql: Connection, table: Table): Promise<Table> {
  const columns: Column[] = [];
  for (const column of table.columns)
    columns.push(hasDoubtfulLabels(column) ? { ...column, labels: await fetchLabels(sql, table, column) } : column);
  return { ...table, columns };
}

/**
 * Lets the server turn the number of each doubtful label into its text. A recursive query does that without a row of the table and with
 * only the right to select: its first row gives `label` the column's type, and the server converts the later rows to that type.
 */
async function fetchLabels(sql: Connection, table: Table, { name, type, labels = [] }: Column): Promise<string[]> {
  const numberOf = (at: number) => (type === 'set' ? 1n << BigInt(at) : at + 1);
  const doubtful = labels.flatMap((label, at) => (label.includes('?') ? `SELECT ${at} AS place, ${numberOf(at)} AS number` : []));
  const rows = await sql.query(`WITH RECURSIVE typed (place, label) AS (
      SELECT CAST(-1 AS DECIMAL(10)), t.${quoted(name)} FROM (SELECT 1) AS one LEFT JOIN ${qualified(table)} AS t ON FALSE
      UNION ALL
      SELECT doubtful.place, doubtful.number FROM typed, (${doubtful.join(' UNION ALL ')}) AS doubtful WHERE typed.place = -1
    ) SELECT place, label FROM typed`);
  const exact = new Map(rows.map(([place, label]) => [Number(place), label]));
  return labels.map((label, at) => exact.get(at) ?? label);
}
