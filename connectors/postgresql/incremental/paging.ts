/** The statements that read a table in the order of its key. */
import { ConnectorError } from 'flotilla/connect';
import { type KeyCursor, noSuchColumn } from '../../common/debezium/incremental/reader.ts';
import { type Connection, literal, quoted } from '../connection.ts';

/** A column of the key by which an incremental snapshot reads a table in order. */
export interface KeyColumn {
  readonly name: string;
  /** The column's type, as SQL. For a domain, this is the base type. */
  readonly type: string;
  readonly isDomain: boolean;
  /** The schema that contains the type and its operators, as SQL. */
  readonly schema: string;
  readonly collation: number;
}

export async function describeKey(sql: Connection, table: { readonly oid: number }, names: readonly string[]): Promise<KeyColumn[]> {
  const found = await sql.query<KeyColumn>(
    'read the key of a table',
    `WITH RECURSIVE typed AS (
       SELECT attname, attcollation, atttypid AS type, false AS "isDomain" FROM pg_attribute
         WHERE attrelid = $1 AND attname = ANY ($2) AND attnum > 0
       UNION ALL SELECT attname, attcollation, typbasetype, true FROM typed JOIN pg_type ON oid = type WHERE typbasetype <> 0)
     SELECT attname AS name, format_type(oid, -1) AS type, "isDomain", typnamespace::regnamespace::text AS schema, attcollation AS collation
     FROM typed JOIN pg_type ON oid = type WHERE typbasetype = 0`,
    [table.oid, names],
  );
  return names.map((name) => {
    const column = found.find((each) => each.name === name);
    if (column === undefined) throw new ConnectorError(noSuchColumn(name));
    return column;
  });
}

/**
 * Adds the schemas of the key's types to the search path, so that their operators are found. Otherwise a citext would be sorted as citext
 * but compared as text, and rows would be skipped.
 */
export async function addOperatorSchemas(sql: Connection, key: readonly KeyColumn[]): Promise<void> {
  const schemas = [...new Set(key.map(({ schema }) => schema))].filter((schema) => schema !== 'pg_catalog');
  const query = `SELECT set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), ''), $1::text), false)
    WHERE strpos(current_setting('search_path') || ',', ', ' || $1 || ',') = 0`;
  for (const schema of schemas) await sql.query('set the search path', query, [schema]);
}

/** The expression that compares a key column. A domain is cast to its base type, because one over an enum has no operators. */
export const termOf = ({ name, type, isDomain }: KeyColumn) => `${quoted(name)}${isDomain ? `::${type}` : ''}`;

export function buildOrderBy(key: readonly KeyColumn[], direction: 'ASC' | 'DESC'): string {
  return `ORDER BY ${key.map(({ name }) => `${quoted(name)} ${direction}`).join(', ')}`;
}

/** Builds the condition for the rows within a cursor. The server compares the keys, so types and collations need no code here. */
export function buildRangeCondition(key: readonly KeyColumn[], { after, until }: KeyCursor): string {
  const columns = `(${key.map(termOf).join(', ')})`;
  const valuesOf = (texts: readonly string[]) => `(${key.map(({ type }, at) => `${literal(texts[at] ?? '')}::${type}`).join(', ')})`;
  return `${after.length === 0 ? '' : `${columns} > ${valuesOf(after)} AND `}${columns} <= ${valuesOf(until)}`;
}
