/**
 * The sink's statements for PostgreSQL. Values are sent as untyped parameters, so PostgreSQL parses each by its column's type and does not
 * silently truncate any.
 */
import { ConnectorError, type Data, DataError } from 'flotilla/connect';
import type {
  ColumnType,
  NewColumn,
  NewTable,
  QueryResult,
  Session,
  SinkDialect,
  StatementShape,
  TableName,
  TextRow,
  TextValue,
} from '../dialect.ts';
import { StatementRefusedError, sequenceRefusal, withColumns } from '../dialect.ts';
import { bitLengthOf } from '../sink/debezium.ts';
import { notATable } from '../sink/names.ts';
import { columnTypeOf, JSON_TEXT, textOf } from '../sink/values.ts';
import type { Zone } from '../time.ts';
import { columnsOf } from './catalog.ts';
import { PostgresqlCopies } from './copies.ts';
import { qualified, quoted, stringLiteral } from './sql.ts';

/** The protocol counts a statement's parameters in 16 bits. */
const MAX_PARAMETERS = 65_535;
/** PostgreSQL cuts longer names. */
const MAX_NAME_BYTES = 63;
const SYSTEM_COLUMNS = new Set(['tableoid', 'xmin', 'cmin', 'xmax', 'cmax', 'ctid']);
const BEGIN = 'BEGIN ISOLATION LEVEL READ COMMITTED';

export class PostgresqlSink implements SinkDialect {
  readonly maxColumns = 1_600;
  readonly copies: PostgresqlCopies;
  readonly #session: Session;
  readonly #zone: Zone;
  /** The session's database and schema. */
  #current: Promise<QueryResult> | undefined;

  constructor(session: Session, zone: Zone) {
    this.copies = new PostgresqlCopies(session);
    this.#session = session;
    this.#zone = zone;
  }

  identifierOf(given: string, isFolded: boolean): string {
    if (given === '' || given.includes('\0') || !given.isWellFormed())
      throw new DataError(
        `PostgreSQL does not allow the name ${JSON.stringify(given.slice(0, MAX_NAME_BYTES))}. Rename it with a transform.`,
      );
    const name = isFolded ? given.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()) : given;
    if (Buffer.byteLength(name) <= MAX_NAME_BYTES) return name;
    return name.slice(0, new TextEncoder().encodeInto(name, new Uint8Array(MAX_NAME_BYTES)).read);
  }

  identityOf(column: string): string {
    return column;
  }

  async tableOf(parts: readonly string[]): Promise<TableName> {
    this.#current ??= this.#session.query('SELECT current_database(), current_schema()');
    const [own, first = null] = (await this.#current).rows[0] ?? [];
    const [name, schema = first, database = own] = parts.toReversed();
    if (name === undefined || parts.length > 3 || database !== own) throw notATable(parts, String(own));
    if (schema === null) throw new ConnectorError("No schema of the search path exists. Create one, or correct the URL's currentSchema.");
    if (schema.startsWith('pg_') || schema === 'information_schema')
      throw new ConnectorError(`The schema ${schema} belongs to PostgreSQL. Choose another one with table.name.format.`);
    return { schema, name };
  }

  definitionOf(name: string, data: Data, isKey: boolean, keepsTypes: boolean): string | undefined {
    const usual = columnTypeOf(data, isKey);
    // Prefer json, which keeps a document's exact text. A key stays jsonb, because json cannot be indexed.
    const column = keepsTypes && !isKey && data.schema?.name === JSON_TEXT ? { ...usual, type: 'json' } : usual;
    try {
      const text = this.valueOf({ schema: data.schema, value: data.schema?.default ?? null }, column);
      if (SYSTEM_COLUMNS.has(name) || text?.includes('\0')) return undefined;
      const rule = text === null ? '' : ` DEFAULT ${stringLiteral(text)}`;
      const length = column.type === 'bit' ? `(${bitLengthOf(data.schema?.items ?? data.schema)})` : '';
      return `${quoted(name)} ${column.type}${length}${column.isArray ? '[]' : ''}${rule}`;
    } catch (error) {
      if (error instanceof DataError) return undefined;
      throw error;
    }
  }

  async defining(table: TableName, work: () => Promise<void>): Promise<void> {
    // Limit the wait for locks, because all other queries on the table queue behind a waiting ALTER TABLE.
    await this.#session.query(`${BEGIN}; SET LOCAL lock_timeout = '5s'`);
    // Even CREATE TABLE IF NOT EXISTS fails when two sessions create a table at once.
    await this.#session.query("SELECT pg_advisory_xact_lock(hashtext('flotilla-jdbc-sink'), hashtext($1))", [table.name]);
    await work().catch(async (error: unknown) => {
      if (error instanceof StatementRefusedError) await this.#session.query('ROLLBACK');
      throw error;
    });
    await this.#session.query('COMMIT');
  }

  async define(table: TableName, columns: readonly NewColumn[], created: NewTable | undefined): Promise<void> {
    const key = created?.key;
    const added = columns.map(({ definition }) => `ADD COLUMN IF NOT EXISTS ${definition}`);
    const parts = columns.map(({ definition, isRequired }) => definition + (isRequired ? ' NOT NULL' : ''));
    if (key?.length) parts.push(`PRIMARY KEY (${listOf(key)})`);
    const target = qualified(table);
    await this.#session.query(key ? `CREATE TABLE ${target} (${parts.join(', ')})` : `ALTER TABLE ${target} ${added.join(', ')}`, []);
    if (created !== undefined) await this.#session.query(this.copies.commentStatement(table, created.comment), []);
  }

  valueOf(data: Data, column: ColumnType): TextValue {
    return textOf(data, column, this.#zone);
  }

  fits({ columns }: StatementShape, rows: number): boolean {
    return rows * columns.length <= MAX_PARAMETERS;
  }

  async run(shape: StatementShape, rows: readonly TextRow[]): Promise<QueryResult> {
    try {
      return await this.#session.query(buildStatement(shape, rows.length), rows.flat());
    } catch (error) {
      throw error instanceof StatementRefusedError && error.duplicate && !shape.columns.includes(error.duplicate)
        ? sequenceRefusal(error)
        : error;
    }
  }

  async insertNew(shape: StatementShape, rows: readonly TextRow[]): Promise<boolean> {
    if ((await this.run(shape, rows)).rows.length === rows.length) return true;
    const columns = ((await columnsOf(this.#session, shape.table)) ?? []).filter(({ name }) => shape.columns.includes(name));
    const { values, given, matches } = valuesOf(shape, rows.length);
    // Cast the new values so that they are rounded like the stored ones, and compare as text, because some types have no equality.
    const stored = columns.map(({ name }) => `t.${quoted(name)}`);
    const wanted = columns.map(({ name, declared }) => `${given(name)}::${declared}`);
    const others = `SELECT 1 FROM ${qualified(shape.table)} AS t, ${values} WHERE ${matches} AND ROW(${stored})::text <> ROW(${wanted})::text`;
    return (await this.#session.query(others, rows.flat())).rows.length === 0;
  }

  async isUnique(table: TableName, key: readonly string[]): Promise<boolean> {
    try {
      // The planner looks for the index as an upsert does, also behind a view.
      await this.#session.query(`EXPLAIN INSERT INTO ${qualified(table)} DEFAULT VALUES ON CONFLICT (${listOf(key)}) DO NOTHING`, []);
      return true;
    } catch (error) {
      if (error instanceof StatementRefusedError && error.kind === 'no-key') return false;
      throw error;
    }
  }

  async missing(shape: StatementShape, rows: readonly TextRow[]): Promise<TextRow[]> {
    const [keyShape, keys] = withColumns(shape, rows, shape.key);
    const { values, matches } = valuesOf(keyShape, rows.length);
    const found = await this.#session.query(
      `SELECT v.column1 FROM ${qualified(shape.table)} AS t, ${values} WHERE ${matches}`,
      keys.flat(),
    );
    const present = new Set(found.rows.map(([number]) => Number(number) - 1));
    return rows.filter((_, at) => !present.has(at));
  }

  begin(): Promise<unknown> {
    return this.#session.query(BEGIN);
  }

  checkConstraints(): Promise<unknown> {
    return this.#session.query('SET CONSTRAINTS ALL IMMEDIATE');
  }
}

function parametersOf({ columns }: StatementShape, rowCount: number): string[] {
  return Array.from({ length: rowCount }, (_, row) => columns.map((_, at) => `$${row * columns.length + at + 1}`).join(','));
}

/**
 * Builds the SQL for the rows as a VALUES list named `v`, whose first column numbers them from 1. `given` returns the expression for a
 * column of `v`, and `matches` is the condition that joins `v` to the target table `t` by key.
 */
function valuesOf(shape: StatementShape, rowCount: number) {
  const { table, columns, key } = shape;
  // A first row of nulls gives the parameters their types, and matches no key.
  const types = columns.map((name) => `(NULL::${qualified(table)}).${quoted(name)}`).join(',');
  const values = `(VALUES ${[types, ...parametersOf(shape, rowCount)].map((row, at) => `(${at},${row})`).join(',')}) AS v`;
  const given = (name: string) => `v.column${columns.indexOf(name) + 2}`;
  return { values, given, matches: key.map((name) => `t.${quoted(name)} = ${given(name)}`).join(' AND ') };
}

function buildStatement(shape: StatementShape, rowCount: number): string {
  const { action, table, columns, key } = shape;
  const target = qualified(table);
  if (action === 'truncate') return `TRUNCATE ${target}`;
  const others = columns.filter((name) => !key.includes(name));
  if (action !== 'update' && action !== 'delete') {
    // Write the record's own key even into an identity column, which a copy of a table may have too. If the database generated the key
    // instead, later changes would miss the row.
    const overriding = key.length > 0 ? ' OVERRIDING SYSTEM VALUE' : '';
    const insert = `INSERT INTO ${target} AS t (${listOf(columns)})${overriding} VALUES (${parametersOf(shape, rowCount).join('),(')})`;
    if (action === 'insert') return insert;
    if (action === 'insert-new') return `${insert} ON CONFLICT (${listOf(key)}) DO NOTHING RETURNING 1`;
    const changes = [...others, ...(shape.defaulted ?? [])].map((name) => `${quoted(name)} = EXCLUDED.${quoted(name)}`);
    return `${insert} ON CONFLICT (${listOf(key)}) DO ${changes.length > 0 ? `UPDATE SET ${changes.join(', ')}` : 'NOTHING'}`;
  }
  const { values, given, matches } = valuesOf(shape, rowCount);
  if (action === 'delete') return `DELETE FROM ${target} AS t USING ${values} WHERE ${matches}`;
  // Keep the last row of each key, because different texts, such as 1.0 and 1.00, can be the same key.
  const givenKey = key.map(given).join(', ');
  const latest = `(SELECT DISTINCT ON (${givenKey}) * FROM ${values} ORDER BY ${givenKey}, v.column1 DESC) AS v`;
  const changes = others.map((name) => `${quoted(name)} = ${given(name)}`).join(', ');
  return `UPDATE ${target} AS t SET ${changes} FROM ${latest} WHERE ${matches}`;
}

function listOf(names: readonly string[]): string {
  return names.map(quoted).join(', ');
}
