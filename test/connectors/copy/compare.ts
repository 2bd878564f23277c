/** Reads a table from a server or from files of changes, and says where two readings differ. */
import { gunzipSync } from 'node:zlib';
import type { PostgresqlServer } from '../postgresql-server.ts';
import { type Column, literal, type Table } from './tables.ts';
import type { Json, Values } from './types.ts';

/** PostgreSQL's text for each value, by the row's key. */
export type Rows = ReadonlyMap<string, readonly (string | null)[]>;

interface Line {
  readonly key: Json;
  readonly value: { readonly after: Record<string, Json> | null } | null;
  readonly metadata: { readonly topic: string; readonly partition: string; readonly offset: string };
}

export async function rowsOf(server: PostgresqlServer, table: Table, from = table.name): Promise<Rows> {
  const session = await server.connect();
  const { rows } = await session
    .query({ text: `SELECT * FROM ${from}`, rowMode: 'array', types: { getTypeParser: () => String } })
    .finally(() => session.end());
  return new Map(rows.map((row) => [row.slice(0, table.key.length).join(), row]));
}

/** Returns the records in the order of their offsets. A change of the sink's configuration may repeat some. */
export function linesOf(files: ReadonlyMap<string, Buffer>): Line[] {
  const withDigits = (_: string, value: unknown, context?: { source: string }) => (typeof value === 'number' ? context?.source : value);
  return [...files]
    .filter(([name]) => /\.json(?:\.gz)?$/.test(name))
    .flatMap(([name, bytes]) =>
      String(name.endsWith('.gz') ? gunzipSync(bytes) : bytes)
        .trim()
        .split('\n'),
    )
    .map((line): Line => JSON.parse(line, withDigits))
    .sort((a, b) => Number(a.metadata.offset) - Number(b.metadata.offset));
}

/** Applies a table's changes as any reader of Debezium's records must. The server only spells the values. */
export async function replayed(server: PostgresqlServer, table: Table, lines: readonly Line[], values: Values): Promise<Rows> {
  const rows = new Map<string, Record<string, Json>>();
  for (const { key, value } of lines.filter(({ metadata }) => metadata.topic.endsWith(`.${table.name}`))) {
    if (value?.after) rows.set(JSON.stringify(key), value.after);
    else rows.delete(JSON.stringify(key));
  }
  const tupleOf = (row: Record<string, Json>) =>
    `(${table.columns.map(({ name, type }) => `${literal(values.textOf(row[name] ?? null, type))}::${type}`)})`;
  return rows.size === 0 ? new Map() : rowsOf(server, table, `(VALUES ${Array.from(rows.values(), tupleOf)}) AS v`);
}

interface Described {
  readonly name: string;
  readonly columns: readonly Pick<Column, 'name' | 'type'>[];
}

export function differences(table: Described, original: Rows, copy: Rows): string[] {
  return [...new Set([...original.keys(), ...copy.keys()])].flatMap((key) => {
    const wanted = original.get(key);
    const found = copy.get(key);
    if (wanted === undefined || found === undefined) return `${table.name} ${wanted ? 'lacks' : 'still has'} the row ${key}`;
    const short = (text: string | null | undefined) => text?.slice(0, 60) ?? 'NULL';
    return table.columns.flatMap(({ name, type }, at) =>
      wanted[at] === found[at] ? [] : `${table.name}.${name} (${type}) of ${key} is ${short(found[at])}, not ${short(wanted[at])}`,
    );
  });
}
