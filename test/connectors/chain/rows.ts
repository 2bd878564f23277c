/** Reads the rows of a source or a copy. Every value becomes JSON whose numbers are text, with `\x` and hexadecimal digits for bytes. */
import { Binary, BSON } from 'mongodb';
import type { Json } from '../copy/types.ts';
import type { Database } from '../lake/databases.ts';

/** A row's values, by the names of its columns in lower case. */
export type Row = Readonly<Record<string, Json>>;
type Sql = Pick<Database, 'rows'>;

/** For each database, what selects a column without loss. `?` stands for the column, and the first pattern that matches its type counts. */
const SELECTIONS = {
  postgresql: [
    [/^bit$/, "'0b' || ?::text"],
    [/^_bit$/, "(SELECT json_agg('0b' || x::text) FROM unnest(?) AS x)"],
    [/^_hstore$/, '(SELECT json_agg(hstore_to_json(x)::text) FROM unnest(?) AS x HAVING ? IS NOT NULL)'],
    [
      /^_/,
      "(SELECT coalesce(json_agg(CASE WHEN num_nulls(x) = 0 THEN format('%s', x) END), '[]') FROM (SELECT unnest(?) AS x) AS items HAVING ? IS NOT NULL)",
    ],
    [/^hstore$/, 'hstore_to_json(?)'],
  ],
  mysql: [
    [/^bit$/, "concat('0b', bin(? + 0))"],
    [/binary|blob/, "concat('\\\\x', hex(?))"],
    [/^(?:float|double)$/, '? + 0e0'],
    [/^vector$/, 'vector_to_string(?)'],
    [
      /geom|point|linestring|polygon/,
      "if(? IS NULL, NULL, json_object('wkb', concat('\\\\x', substring(hex(?), 9)), 'srid', conv(hex(reverse(left(?, 4))), 16, 10)))",
    ],
  ],
} as const;

export type Dialect = keyof typeof SELECTIONS;

const CATALOGS = {
  postgresql: "table_name, column_name, udt_name FROM information_schema.columns WHERE table_schema = 'public'",
  mysql: 'table_name, column_name, data_type FROM information_schema.columns WHERE table_schema = database()',
};

/** Whether a sink has named a table, an index or a collection after this topic. Each sink replaces other characters. */
export function isNamedAfter(name: string, topic: string): boolean {
  return name.toLowerCase().endsWith(topic.split('.').at(-1)?.toLowerCase() ?? '');
}

/** Returns the rows of the table for a topic, or none if there is no such table. */
export async function readTable(sql: Sql, dialect: Dialect, topic: string, condition = 'true'): Promise<Row[]> {
  const quoted = (name: string | null | undefined) => (dialect === 'mysql' ? `\`${name}\`` : `"${name}"`);
  const all = await sql.rows(`SELECT ${CATALOGS[dialect]}`);
  const columns = all.filter(([table]) => isNamedAfter(String(table), topic));
  if (columns.length === 0) return [];
  const selections = columns.map(([, name, type]) => {
    const [, selection = '?'] = SELECTIONS[dialect].find(([types]) => types.test(String(type))) ?? [];
    return selection.replaceAll('?', quoted(name));
  });
  const rows = await sql.rows(`SELECT ${selections} FROM ${quoted(columns[0]?.[0])} WHERE ${condition}`);
  return rows.map((row) => rowOf(columns.map(([, name], at) => [String(name), row[at]])));
}

export function rowOf(fields: Iterable<readonly [string, unknown]>): Row {
  return Object.fromEntries(Array.from(fields, ([name, value]) => [name.toLowerCase(), jsonOf(value)]));
}

/** Converts a value of a driver or a reader. */
function jsonOf(value: unknown): Json {
  if (value === null || value === undefined || typeof value === 'boolean') return value ?? null;
  if (typeof value !== 'object') return String(value);
  if (Array.isArray(value)) return value.map(jsonOf);
  if (value instanceof Date) return value.toISOString();
  if (value instanceof Binary) return jsonOf(value.value());
  if (value instanceof Uint8Array) return `\\x${Buffer.from(value).toString('hex')}`;
  if (!('_bsontype' in value))
    return Object.fromEntries(Array.from(value instanceof Map ? value : Object.entries(value), ([name, each]) => [name, jsonOf(each)]));
  const isScalar = /^(?:Int32|Long|Double|Decimal128|ObjectId|BSONSymbol)$/.test(String(value._bsontype));
  return isScalar ? String(value) : jsonOf(BSON.EJSON.serialize(value, { legacy: true }));
}
