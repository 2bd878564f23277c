/** The sink's statements for MySQL and MariaDB. Their values are literals, because a prepared statement has a fixed number of rows. */
import { createHash } from 'node:crypto';
import { ConnectorError, type Data, DataError, OutageError } from 'flotilla/connect';
import type { ColumnType, NewColumn, Row, Session, Shape, SinkDialect, TableName } from '../dialect.ts';
import { quotedName } from '../dialect.ts';
import { notATable } from '../sink/names.ts';
import { columnTypeOf, textOf } from '../sink/values.ts';
import type { Zone } from '../time.ts';
import { literal, qualified, quoted, stringLiteral, textOf as textOfCell } from './sql.ts';

const MAX_NAME = 64;
/** Far below any `max_allowed_packet`. */
const MAX_STATEMENT_LENGTH = 1 << 20;
const [MAX_DIGITS, MAX_SCALE] = [65, 30];
const SYSTEM_SCHEMAS = /^(?:mysql|sys|information_schema|performance_schema)$/i;
/** By PostgreSQL's type: the column, and the type that reads its values. Any other is text. */
const COLUMNS: Readonly<Record<string, readonly [string, string]>> = {
  ...{ bool: ['BOOLEAN', 'int8'], int2: ['SMALLINT', 'int8'], int4: ['INT', 'int8'], int8: ['BIGINT', 'int8'] },
  ...{ float4: ['FLOAT', 'float8'], float8: ['DOUBLE', 'float8'], date: ['DATE', 'date'], time: ['TIME(6)', 'time'] },
  ...{ timestamp: ['DATETIME(6)', 'timestamp'], timestamptz: ['DATETIME(6)', 'timestamp'], jsonb: ['JSON', 'json'] },
};

export class MysqlSink implements SinkDialect {
  readonly maxColumns = 1_000;
  readonly #session: Session & { readonly isMariaDb: boolean };
  readonly #database: string;
  readonly #zone: Zone;
  /** The tables and keys for which an index is known to exist. */
  readonly #indexed = new Set<string>();

  constructor(session: Session & { readonly isMariaDb: boolean }, database: string, zone: Zone) {
    this.#session = session;
    this.#database = database;
    this.#zone = zone;
  }

  identifierOf(given: string): string {
    // A name has only characters of 16 bits.
    if (given !== '' && given.length <= MAX_NAME && !/[\0\ud800-\udfff]|\s$/.test(given)) return given;
    throw new DataError(`MySQL does not allow the name ${JSON.stringify(given.slice(0, MAX_NAME))}. Rename it with a transform.`);
  }

  identityOf(column: string): string {
    return column.toLowerCase();
  }

  async tableOf(parts: readonly string[]): Promise<TableName> {
    const [name, schema = this.#database] = parts.toReversed();
    if (schema === '') throw new ConnectorError('The URL names no database. Add one, or put it into table.name.format.');
    // A topic's name must not lead out of the database that the URL names.
    if (name === undefined || parts.length > 2 || SYSTEM_SCHEMAS.test(schema) || schema !== (this.#database || schema))
      throw notATable(parts, this.#database || schema);
    return { schema, name };
  }

  definitionOf(name: string, { schema, value }: Data, isKey: boolean): string | undefined {
    const [declared, type] = this.#columnOf({ schema, value }, isKey);
    const fallback = schema?.default ?? null;
    try {
      const rule = fallback === null ? '' : ` DEFAULT (${this.valueOf({ schema, value: fallback }, { type, isArray: false })})`;
      return `${quoted(name)} ${declared}${rule}`;
    } catch (error) {
      if (error instanceof DataError) return undefined;
      throw error;
    }
  }

  async defining(table: TableName, work: () => Promise<void>): Promise<void> {
    const lock = stringLiteral(`flotilla ${createHash('sha1').update(qualified(table)).digest('hex')}`);
    // While ALTER TABLE waits for its lock, everybody else waits behind it.
    await this.#session.query('SET lock_wait_timeout = 5');
    if ((await this.#session.query(`SELECT GET_LOCK(${lock}, 5)`)).rows[0]?.[0] !== '1')
      throw new OutageError(`Another task is changing the table ${quotedName(table)}.`);
    await work().finally(() => this.#session.query(`DO RELEASE_LOCK(${lock})`));
  }

  async define(table: TableName, columns: readonly NewColumn[], key: readonly string[] | undefined): Promise<void> {
    const parts = columns.map(({ definition, isRequired }) => definition + (isRequired && key !== undefined ? ' NOT NULL' : ''));
    if (key === undefined) await this.#session.query(`ALTER TABLE ${qualified(table)} ${parts.map((part) => `ADD ${part}`).join(', ')}`);
    else {
      const all = [...parts, ...(key.length > 0 ? [`PRIMARY KEY (${listOf(key)})`] : [])];
      await this.#session.query(`CREATE TABLE IF NOT EXISTS ${qualified(table)} (${all.join(', ')}) ENGINE = InnoDB CHARACTER SET utf8mb4`);
    }
  }

  valueOf(data: Data, column: ColumnType): string {
    return literal(textOf(data, column, this.#zone), column.type, this.#zone);
  }

  /** MySQL cannot give the rows of a list their columns' types, so an update has one row. */
  fits({ action }: Shape, rows: number, length: number): boolean {
    return action === 'update' ? rows === 1 : length <= MAX_STATEMENT_LENGTH;
  }

  async run(shape: Shape, rows: readonly Row[]): Promise<unknown> {
    if (shape.action === 'upsert') await this.#checkIndex(shape);
    return this.#session.query(statementOf(shape, rows));
  }

  begin(): Promise<unknown> {
    return this.#session.query('START TRANSACTION');
  }

  /** No constraint waits for the commit. */
  async checkConstraints(): Promise<void> {}

  #columnOf(data: Data, isKey: boolean): readonly [string, string] {
    const { type, isArray } = columnTypeOf(data, isKey);
    if (isArray) return ['JSON', 'json'];
    if (type === 'bytea') return [isKey ? 'VARBINARY(1020)' : 'LONGBLOB', type];
    if (type === 'interval' && data.schema?.type !== 'string') return ['BIGINT', 'int8'];
    const scale = Math.min(MAX_SCALE, Math.max(0, Number(data.schema?.parameters?.['scale'] ?? MAX_SCALE) || 0));
    if (type === 'numeric') return [`DECIMAL(${MAX_DIGITS}, ${scale})`, type];
    // The default collation would take keys for the same that differ in case, in accents or in spaces at their end.
    const exact = `VARCHAR(255) CHARACTER SET utf8mb4 COLLATE ${this.#session.isMariaDb ? 'utf8mb4_nopad_bin' : 'utf8mb4_0900_bin'}`;
    return COLUMNS[type] ?? [isKey ? exact : 'LONGTEXT CHARACTER SET utf8mb4', 'text'];
  }

  /** Without the index, an upsert would add a second row and say nothing. */
  async #checkIndex({ table, key }: Shape): Promise<void> {
    const namesOf = (columns: readonly string[]) => JSON.stringify(columns.map(this.identityOf).sort());
    if (this.#indexed.has(qualified(table) + namesOf(key))) return;
    const { rows } = await this.#session.query(`SHOW INDEX FROM ${qualified(table)} WHERE Non_unique = 0`);
    const indexes = [...Map.groupBy(rows, ([, , index]) => index).values()].map((parts) => namesOf(parts.map((row) => textOfCell(row[4]))));
    if (!indexes.includes(namesOf(key)))
      throw new ConnectorError(
        `An upsert needs a primary key or a unique index on exactly ${key.join(', ')} in ${quotedName(table)}. Check pk.fields.`,
      );
    this.#indexed.add(qualified(table) + namesOf(key));
  }
}

function statementOf({ action, table, columns, key }: Shape, rows: readonly Row[]): string {
  const target = qualified(table);
  const others = columns.filter((name) => !key.includes(name));
  if (action === 'update' || action === 'delete') {
    const pairs = (names: readonly string[], row: Row) => names.map((name) => `${quoted(name)} = ${row[columns.indexOf(name)]}`);
    const matches = rows.map((row) => `(${pairs(key, row).join(' AND ')})`).join(' OR ');
    return action === 'delete'
      ? `DELETE FROM ${target} WHERE ${matches}`
      : `UPDATE ${target} SET ${pairs(others, rows[0] ?? []).join(', ')} WHERE ${matches}`;
  }
  const insert = `INSERT INTO ${target} (${listOf(columns)}) VALUES (${rows.map((row) => row.join(',')).join('),(')})`;
  if (action === 'insert') return insert;
  const changes = action === 'upsert' ? others.map((name) => `${quoted(name)} = VALUES(${quoted(name)})`) : [];
  return `${insert} ON DUPLICATE KEY UPDATE ${changes.join(', ') || `${quoted(key[0] ?? '')} = ${quoted(key[0] ?? '')}`}`;
}

function listOf(names: readonly string[]): string {
  return names.map(quoted).join(', ');
}
