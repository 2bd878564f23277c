/**
 * Adds the generated columns that the stream lacks. PostgreSQL sends no virtual column, and no stored one before version 18. Their
 * expressions are immutable and use only their own row, so the server can compute them again from a change's values.
 */
import { ConnectorError } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { type Connection, literal, quoted } from './connection.ts';
import type { ChangedRows, Relation, Tuple } from './pgoutput.ts';

/** A column of a table, as the catalogs have it now. */
interface Attribute {
  readonly number: number;
  readonly name: string;
  readonly type: number;
  readonly modifier: number;
  /** Its type and its collation, as they follow `::` in SQL. */
  readonly cast: string;
  /** Null unless the column is generated. */
  readonly expression: string | null;
  /** The numbers of the columns that the expression uses. */
  readonly inputs: readonly number[];
  /** Whether its type and its expression run only the code of PostgreSQL and of extensions. */
  readonly isTrusted: boolean;
}

/** A generated column that the stream lacks. */
interface UnsentColumn extends Attribute {
  /** Its index among all columns. */
  readonly at: number;
  /** The columns that it is computed from, with their indexes in the stream's tuples. Undefined if it cannot be computed. */
  readonly sources: readonly (Attribute & { readonly sentAt: number })[] | undefined;
}

/** PostgreSQL's own objects have lower OIDs. */
const FIRST_USER_OID = 16_384;

// A table's owner can write functions and the checks of domains. Those must not run with the rights of the connector's user.
const ATTRIBUTES = String.raw`
  SELECT attnum AS number, attname AS name, atttypid AS type, atttypmod AS modifier, pg_get_expr(adbin, adrelid) AS expression,
    concat(format_type(atttypid, atttypmod), ' COLLATE ' || nullif(attcollation, 0)::regcollation) AS "cast",
    ARRAY(SELECT DISTINCT found[1]::int FROM regexp_matches(adbin::text, ':varattno (-?\d+)', 'g') found) AS inputs,
    (atttypid < ${FIRST_USER_OID} OR typtype IN ('b', 'e') AND typelem = 0) AND coalesce(adbin::text, '') !~ 'COERCETODOMAIN' AND NOT EXISTS (
      SELECT FROM regexp_matches(adbin::text, 'funcid (\d+)', 'g') found, pg_proc p, pg_language l
      WHERE p.oid = found[1]::oid AND p.oid >= ${FIRST_USER_OID} AND l.oid = prolang AND lanname NOT IN ('c', 'internal')) AS "isTrusted"
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum AND attgenerated <> ''
  WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = $1 AND attgenerated <> '')
  ORDER BY attnum`;

/** The generated columns that the changes after one Relation message lack. */
export class GeneratedColumns {
  /** The message with those columns in their places. */
  readonly relation: Relation;
  readonly #columns: readonly UnsentColumn[];

  private constructor(relation: Relation, columns: readonly UnsentColumn[]) {
    this.relation = relation;
    this.#columns = columns;
  }

  /** Finds the generated columns that `isWanted` accepts and the stream does not send. Returns undefined if there are none. */
  static async find(sql: Connection, sent: Relation, isWanted: (name: string) => boolean): Promise<GeneratedColumns | undefined> {
    const attributes = await sql.query<Attribute>('read the generated columns of a table', ATTRIBUTES, [sent.oid]);
    const sourceOf = (number: number) => {
      const input = attributes.find((attribute) => attribute.number === number);
      const sentAt = sent.columns.findIndex(({ name, type }) => name === input?.name && type === input.type);
      return input?.isTrusted && sentAt >= 0 ? { ...input, sentAt } : [];
    };
    const all = [...sent.columns];
    const unsent: UnsentColumn[] = [];
    let at = 0;
    for (const attribute of attributes) {
      const { name, type, modifier, expression, inputs, isTrusted } = attribute;
      const found = all.findIndex((column) => column.name === name);
      if (found >= 0) at = Math.max(at, found + 1);
      if (found >= 0 || expression === null || !isWanted(name)) continue;
      const sources = inputs.flatMap(sourceOf);
      const isComputed = isTrusted && sources.length === inputs.length;
      all.splice(at, 0, { name, type, modifier, isIdentity: isComputed && sent.identity === 'f' });
      unsent.push({ ...attribute, at: at++, sources: isComputed ? sources : undefined });
    }
    return unsent.length === 0 ? undefined : new GeneratedColumns({ ...sent, columns: all }, unsent);
  }

  /**
   * Returns the changes with the columns of {@link relation}. A value that cannot be computed is undefined in a new row, so that it is read
   * from the table like a large value. That happens if its expression is not trusted, or needs a large value that was not sent.
   */
  async complete<Change extends ChangedRows>(sql: Connection, changes: readonly Change[]): Promise<Change[]> {
    const hasOldRows = this.relation.identity === 'f';
    const olds = changes.map(({ before }) => (hasOldRows ? before : undefined));
    const news = changes.map(({ after }, row) => after?.map((text, at) => (text === undefined ? olds[row]?.[at] : text)));
    const completed = changes.map((change) => ({ ...change, before: change.before?.slice(), after: change.after?.slice() }));
    for (const column of this.#columns) {
      const values = await this.#compute(sql, column, [...olds, ...news]);
      for (const [row, { before, after }] of completed.entries()) {
        before?.splice(column.at, 0, hasOldRows ? values[row] : null);
        after?.splice(column.at, 0, values[changes.length + row]);
      }
    }
    return completed;
  }

  /** Returns a column's value for each row. */
  async #compute(sql: Connection, { expression, cast, sources }: UnsentColumn, rows: readonly (Tuple | undefined)[]): Promise<Tuple> {
    if (sources === undefined) return [];
    const given = rows.flatMap((row, number) => {
      const texts = sources.map(({ sentAt }) => row?.[sentAt]);
      if (row === undefined || texts.includes(undefined)) return [];
      return `(${[number, ...texts.map((text) => (typeof text === 'string' ? literal(text) : 'NULL'))]})`;
    });
    if (given.length === 0) return [];
    const inputs = sources.map((source, at) => `column${at + 2}::${source.cast} AS ${quoted(source.name)}`);
    // OFFSET 0 keeps the inputs from being inlined, where their collations would count as explicit ones, and could conflict.
    const value = `SELECT (${expression})::${cast} FROM (SELECT ${inputs} OFFSET 0) inputs`;
    const values: Tuple[number][] = [];
    const groups = [given];
    for (const group of groups) {
      try {
        const query = `SELECT column1, (${value}) FROM (VALUES ${group}) given`;
        const computed = await sql.allRows(`compute a column of ${dotted(this.relation)}`, query);
        for (const [number, text] of computed) values[Number(number)] = text;
      } catch (error) {
        // The expression may fail for a change from before the column was added, or for any write to a virtual column, because the server
        // has never evaluated it there. Halve the group to find those rows. Their values stay unknown, and are read from the table.
        if (!(error instanceof ConnectorError)) throw error;
        const half = group.length >> 1;
        if (half > 0) groups.push(group.slice(0, half), group.slice(half));
      }
    }
    return values;
  }
}
