/** Which tables, columns and messages are captured. As in Debezium, a pattern must match a whole name, and ignores the letter case. */
import { compilePattern } from 'flotilla/connect';
import type { Config } from './config.ts';

export interface TableName {
  readonly schema: string;
  readonly name: string;
}

export interface Filters {
  table(table: TableName): boolean;
  /** Returns the patterns of `table.include.list` that match none of these tables. */
  unmatched(tables: readonly TableName[]): string[];
  snapshot(table: TableName): boolean;
  column(table: TableName, column: string): boolean;
  message(prefix: string): boolean;
  /** Returns those of the columns that `message.key.columns` chooses, in its order. */
  key(table: TableName, columns: readonly string[]): string[];
}

export const dotted = ({ schema, name }: TableName) => `${schema}.${name}`;

/** Splits at the commas that are not escaped and not in brackets, as in `a{1,2}`. */
export function splitPatterns(list: string): string[] {
  const patterns: string[] = [];
  let start = 0;
  for (let at = 0, depth = 0; at < list.length; at++) {
    const character = list.charAt(at);
    if (character === '\\') at++;
    else if ('([{'.includes(character)) depth++;
    else if (')]}'.includes(character)) depth = Math.max(0, depth - 1);
    else if (character === ',' && depth === 0) {
      patterns.push(list.slice(start, at));
      start = at + 1;
    }
  }
  return [...patterns, list.slice(start)].flatMap((pattern) => pattern.trim() || []);
}

/** Turns `message.key.columns` into one pattern for each column. Returns undefined if it is malformed. */
export function keyRulesOf(list: string): string[] | undefined {
  const entries = list.split(';').flatMap((entry) => (entry.trim() === '' ? [] : [entry.split(':')]));
  if (entries.some((parts) => parts.length !== 2 || parts.some((part) => part.trim() === ''))) return undefined;
  return entries.flatMap(([table = '', columns = '']) => columns.split(',').map((column) => `${table.trim()}.${column.trim()}`));
}

const TABLE_LISTS = ['schema.include.list', 'schema.exclude.list', 'table.include.list', 'table.exclude.list'] as const;

/** Returns the keys that choose the tables, as the text of a URL's query. */
export function tableListsOf(config: Config): string {
  return String(new URLSearchParams(TABLE_LISTS.filter((key) => config[key] !== '').map((key): [string, string] => [key, config[key]])));
}

/** Takes what {@link tableListsOf} has returned. */
export function tableFilterOf(lists: string): Filters['table'] {
  const values = new URLSearchParams(lists);
  const listsOf = (kind: string) => filterOf(values.get(`${kind}.include.list`) ?? '', values.get(`${kind}.exclude.list`) ?? '');
  const [schemas, tables] = [listsOf('schema'), listsOf('table')];
  return (table) => !isBuiltIn(table) && schemas(table.schema) && tables(dotted(table));
}

export function filtersOf(config: Config): Filters {
  const listsOf = (kind: 'column' | 'message.prefix') => filterOf(config[`${kind}.include.list`], config[`${kind}.exclude.list`]);
  const columns = listsOf('column');
  const snapshots = filterOf(config['snapshot.include.collection.list'], '');
  const keys = (keyRulesOf(config['message.key.columns']) ?? []).map(compile);
  const included = splitPatterns(config['table.include.list']).map((text) => ({ text, pattern: compile(text) }));
  return {
    table: tableFilterOf(tableListsOf(config)),
    unmatched: (all) => included.filter(({ pattern }) => !all.some((table) => pattern.matches(dotted(table)))).map(({ text }) => text),
    snapshot: (table) => snapshots(dotted(table)),
    column: (table, column) => columns(`${dotted(table)}.${column}`),
    message: listsOf('message.prefix'),
    key: (table, names) => [...new Set(keys.flatMap((rule) => names.filter((name) => rule.matches(`${dotted(table)}.${name}`))))],
  };
}

/** PostGIS installs spatial_ref_sys. */
const isBuiltIn = ({ schema, name }: TableName) => /^(?:pg_|information_schema$)/.test(schema) || name === 'spatial_ref_sys';
const compile = (pattern: string) => compilePattern(pattern, { ignoreCase: true });

function filterOf(include: string, exclude: string): (name: string) => boolean {
  const [included, excluded] = [splitPatterns(include).map(compile), splitPatterns(exclude).map(compile)];
  return (name) => (included.length === 0 || included.some((each) => each.matches(name))) && !excluded.some((each) => each.matches(name));
}
