/** The source's SQL text. `from` is a table's qualified name, or a query in parentheses. The query and the suffix are the user's SQL. */
import type { Text } from '../connection.ts';
import { quoted } from '../sql.ts';

export interface Statement {
  readonly text: string;
  readonly values: readonly Text[];
}

/** The name tells other sources that this transaction will write nothing. Each statement in it has a new snapshot. */
const READER = 'flotilla-jdbc-source';
export const BEGIN = `BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL application_name = '${READER}'`;
export const END = 'ROLLBACK';

/** Takes a pattern for the schemas. */
export const TABLES = `
  SELECT n.nspname, c.relname, current_database(), CASE c.relkind WHEN 'r' THEN 'TABLE' WHEN 'p' THEN 'PARTITIONED TABLE'
    WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'FOREIGN TABLE' END
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema' AND n.nspname LIKE $1
  ORDER BY 1, 2`;

/** A transaction keeps its first view of pg_stat_activity unless it is cleared. */
export const CLOCK = 'SELECT clock_timestamp(), pg_stat_clear_snapshot()';

/**
 * Takes whether only writers count, and returns the id, the process and the start of each open transaction in this database. Every user
 * sees the locks, but the start only of its own sessions. A transaction locks its own id from its start, and takes a RowExclusiveLock
 * before it writes to a table or draws from a sequence. Autovacuum has no user.
 */
export const OPEN_TRANSACTIONS = `
  SELECT DISTINCT l.virtualtransaction, a.pid, a.xact_start
  FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid
  WHERE a.datname = current_database() AND a.usesysid IS NOT NULL AND a.pid <> pg_backend_pid()
    AND a.application_name NOT IN ('${READER}', 'pg_dump')
    AND CASE WHEN $1 THEN l.mode = 'RowExclusiveLock' ELSE l.locktype = 'virtualxid' END`;
export const PREPARED_TRANSACTIONS =
  "SELECT 'prepared ' || transaction, NULL, NULL FROM pg_prepared_xacts WHERE database = current_database()";

/** The name of a tie-breaker that is a hash of the whole row. No column has this name. */
export const WHOLE_ROW = '';

/** The columns by which rows are read, in this order. */
export interface Order {
  /** The first that is not null counts. */
  readonly timestamps: readonly string[];
  readonly id: string | undefined;
  readonly tieBreakers: readonly string[];
}

/** Where a poll begins. */
export interface Start {
  /** Values for the first terms of the order. */
  readonly values: readonly Text[];
  /** How many of the rows with these values were read. Infinity is all. */
  readonly read: number;
}

/** The line break ends a comment in the query's last line. */
export function subquery(query: string): string {
  return `(${query}\n)`;
}

export function describe(from: string): string {
  return `SELECT * FROM ${from} AS q LIMIT 0`;
}

export function fetch(count: number): string {
  return `FETCH ${count} FROM rows`;
}

export function declareAll(from: string, query: string, suffix: string): Statement {
  return { text: `DECLARE rows NO SCROLL CURSOR FOR ${query || `SELECT * FROM ${from}`}\n${suffix}`, values: [] };
}

/** Each row has the terms of the order after its own columns. `end` is the first timestamp not to read, or else the last id to read. */
export function declareNew(from: string, order: Order, start: Start, end: string, suffix: string): Statement {
  const terms = termsOf(order);
  const last = `$${start.values.length + 1}`;
  const upTo = order.timestamps.length > 0 ? `${terms[0]} > '-infinity' AND ${terms[0]} < ${last}` : `${terms[0]} <= ${last}::int8`;
  const isAmongEquals = start.read > 0 && Number.isFinite(start.read);
  // Those rows are counted again, because some may be gone.
  const equals = `SELECT least(count(*), ${start.read}) FROM ${from} AS q WHERE ${compared(order, start, '=')}`;
  const select = `SELECT q.*, ${terms.join(', ')} FROM ${from} AS q WHERE ${after(order, start)} AND ${upTo} ORDER BY ${terms.join(', ')}`;
  return {
    text: `DECLARE rows NO SCROLL CURSOR FOR ${select} ${isAmongEquals ? `OFFSET (${equals})` : ''}\n${suffix}`,
    values: [...start.values, end],
  };
}

/** Returns the highest id after the start, and a time by which it was visible. */
export function highestId(from: string, order: Order, start: Start): Statement {
  return {
    text: `SELECT max(${termsOf(order)[0]}), clock_timestamp() FROM ${from} AS q WHERE ${after(order, start)}`,
    values: start.values,
  };
}

function termsOf({ timestamps, id, tieBreakers }: Order): string[] {
  const term = (name: string) => (name === WHOLE_ROW ? "encode(sha256(convert_to(ROW(q.*)::text, 'UTF8')), 'hex')" : `q.${quoted(name)}`);
  const times = timestamps.length > 1 ? [`coalesce(${timestamps.map(term).join(', ')})`] : timestamps.map(term);
  return [...times, ...(id === undefined ? [] : [term(id)]), ...tieBreakers.map(term)];
}

/** It also leaves out a null id, which has no place in the order. */
function after(order: Order, start: Start): string {
  const hasId = order.id === undefined ? 'true' : `q.${quoted(order.id)} IS NOT NULL`;
  return start.values.length === 0 ? hasId : `${hasId} AND ${compared(order, start, Number.isFinite(start.read) ? '>=' : '>')}`;
}

function compared(order: Order, { values }: Start, operator: string): string {
  const idAt = order.id === undefined ? -1 : Math.min(1, order.timestamps.length);
  const parameters = values.map((_, at) => `$${at + 1}${at === idAt ? '::int8' : ''}`);
  return `(${termsOf(order).slice(0, values.length).join(', ')}) ${operator} (${parameters.join(', ')})`;
}
