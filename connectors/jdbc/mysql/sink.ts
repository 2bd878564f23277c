/** The sink's statements for MySQL and MariaDB. Their values are literals, because a prepared statement has a fixed number of rows. */
import { createHash } from 'node:crypto';
import { ConnectorError, type Data, DataError, OutageError } from 'flotilla/connect';
import type { ColumnType, NewColumn, NewTable, Session, SinkDialect, StatementShape, TableName, TextRow } from '../dialect.ts';
import { quotedName, StatementRefusedError, sequenceRefusal } from '../dialect.ts';
import { notATable } from '../sink/names.ts';
import { columnTypeOf, textOf } from '../sink/values.ts';
import { parseTimestamp, type Zone } from '../time.ts';
import { MysqlCopies } from './copies.ts';
import { bytesTypeOf, decimalTypeOf, MAX_SCALE, nativeColumnOf, storedBytesOf, textTypeOf } from './native-types.ts';
import { fromUtc, SessionZone } from './session-zone.ts';
import { columnsOf, literal, qualified, quoted, stringLiteral, textOf as textOfCell } from './sql.ts';

/** A connection to MySQL or MariaDB, as the sink's statements use it. */
interface SinkSession extends Session {
  readonly isMariaDb: boolean;
  checkWritable(): Promise<void>;
}

/** The columns of a table's unique indexes in lower case, by the indexes' names. */
type UniqueIndexes = ReadonlyMap<string, readonly string[]>;

const MAX_LOOKUPS = 200;
const MAX_NAME = 64;
/** The most characters of values in one statement, which is well below the default `max_allowed_packet`. */
const MAX_STATEMENT_LENGTH = 1 << 20;
const SYSTEM_SCHEMAS = /^(?:mysql|sys|information_schema|performance_schema)$/i;
/** By PostgreSQL's type name: the MySQL column type, and the type by which its values are formatted. Any other type becomes text. */
const COLUMNS: Readonly<Record<string, readonly [string, string]>> = {
  bool: ['BOOLEAN', 'int8'],
  int2: ['SMALLINT', 'int8'],
  int4: ['INT', 'int8'],
  int8: ['BIGINT', 'int8'],
  float4: ['FLOAT', 'float8'],
  float8: ['DOUBLE', 'float8'],
  date: ['DATE', 'date'],
  time: ['TIME(6)', 'time'],
  timestamp: ['DATETIME(6)', 'timestamp'],
  timestamptz: ['DATETIME(6)', 'timestamp'],
  jsonb: ['JSON', 'json'],
};

export class MysqlSink implements SinkDialect {
  readonly maxColumns = 1_000;
  readonly copies: MysqlCopies;
  readonly #session: SinkSession;
  readonly #sessionZone: SessionZone;
  readonly #database: string;
  readonly #zone: Zone;
  /** The unique indexes of each table, cached for one transaction. */
  readonly #indexes = new Map<string, UniqueIndexes>();

  constructor(session: SinkSession, database: string, zone: Zone) {
    this.copies = new MysqlCopies(session, database);
    this.#session = session;
    this.#sessionZone = new SessionZone(session, zone);
    this.#database = database;
    this.#zone = zone;
  }

  identifierOf(given: string): string {
    // MySQL allows only characters of the Basic Multilingual Plane in names, so surrogates are refused.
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

  definitionOf(name: string, { schema, value }: Data, isKey: boolean, keepsTypes: boolean): string | undefined {
    const [declared, type] = (keepsTypes && nativeColumnOf(schema)) || this.#columnOf({ schema, value }, isKey);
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
    await this.#session.checkWritable();
    // Limit the wait for locks, because all other queries on the table queue behind a waiting ALTER TABLE.
    await this.#session.query('SET lock_wait_timeout = 5');
    if ((await this.#session.query(`SELECT GET_LOCK(${lock}, 5)`)).rows[0]?.[0] !== '1')
      throw new OutageError(`Another task is changing the table ${quotedName(table)}.`);
    await work().finally(() => this.#session.query(`DO RELEASE_LOCK(${lock})`));
  }

  async define(table: TableName, columns: readonly NewColumn[], created: NewTable | undefined): Promise<void> {
    const parts = columns.map(({ definition, isRequired }) => definition + (isRequired && created !== undefined ? ' NOT NULL' : ''));
    if (created === undefined)
      await this.#session.query(`ALTER TABLE ${qualified(table)} ${parts.map((part) => `ADD ${part}`).join(', ')}`);
    else {
      const all = [...parts, ...(created.key.length > 0 ? [`PRIMARY KEY (${listOf(created.key)})`] : [])];
      const options = `ENGINE = InnoDB CHARACTER SET utf8mb4 COMMENT = ${stringLiteral(created.comment)}`;
      await this.#session.query(`CREATE TABLE IF NOT EXISTS ${qualified(table)} (${all.join(', ')}) ${options}`);
    }
  }

  valueOf(data: Data, column: ColumnType): string {
    const stored = column.type === 'bytea' ? storedBytesOf(data.value) : undefined;
    const text = textOf(stored ? { value: stored } : data, column, this.#zone);
    const written = literal(text, column.type, this.#zone);
    const isInstant = column.type === 'timestamptz' && !this.#zone.isUtc && parseTimestamp(text ?? '') !== undefined;
    return isInstant ? fromUtc(written) : written;
  }

  fits(_shape: StatementShape, _rows: number, length: number): boolean {
    return length <= MAX_STATEMENT_LENGTH;
  }

  async run(shape: StatementShape, rows: readonly TextRow[]): Promise<void> {
    try {
      if (shape.action === 'upsert') return await this.#upsert(shape, rows);
      // Send one UPDATE for each row. A single UPDATE would have to join a list of rows, and MySQL cannot give the values in such a list
      // their columns' types.
      for (const part of shape.action === 'update' ? rows.map((row) => [row]) : [rows])
        await this.#session.query(buildStatement(shape, part));
    } catch (error) {
      if (!(error instanceof StatementRefusedError && error.duplicate)) throw error;
      const index = (await this.#indexesOf(shape.table)).get(error.duplicate);
      throw index?.length === 1 && (await this.#drawsValues(shape, index[0])) ? sequenceRefusal(error) : error;
    }
  }

  async insertNew(shape: StatementShape, rows: readonly TextRow[]): Promise<boolean> {
    try {
      await this.run({ ...shape, action: 'insert' }, rows);
      return true;
    } catch (error) {
      if (!(error instanceof StatementRefusedError && error.duplicate)) throw error;
    }
    const missing = await this.missing(shape, rows);
    if (missing.length > 0) await this.run({ ...shape, action: 'insert' }, missing);
    await this.#session.query('SET @differs = 0');
    await this.run(shape, rows);
    return (await this.#session.query('SELECT @differs')).rows[0]?.[0] === '0';
  }

  async isUnique(table: TableName, columns: readonly string[]): Promise<boolean> {
    const key = columns.map(this.identityOf);
    const indexes = [...(await this.#indexesOf(table)).values()];
    return indexes.some((index) => index.length === key.length && key.every((name) => index.includes(name)));
  }

  async missing(shape: StatementShape, rows: readonly TextRow[]): Promise<TextRow[]> {
    const missing: TextRow[] = [];
    for (let first = 0; first < rows.length; first += MAX_LOOKUPS) {
      const part = rows.slice(first, first + MAX_LOOKUPS);
      const lookups = part.map((row) => `EXISTS (SELECT 1 FROM ${qualified(shape.table)} WHERE ${matchOf(shape, row)}) AS found`);
      const [found] = (await this.#session.query(`SELECT ${lookups.join(', ')}`)).rows;
      missing.push(...part.filter((_, at) => found?.[at] !== '1'));
    }
    return missing;
  }

  async begin(): Promise<void> {
    this.#indexes.clear();
    await this.#session.checkWritable();
    // Defaults and triggers take their time from the session. A fixed offset keeps each instant unambiguous when the clocks are put back.
    await this.#sessionZone.use('offset');
    await this.#session.query('START TRANSACTION');
  }

  /** Does nothing, because MySQL has no deferred constraints. */
  async checkConstraints(): Promise<void> {}

  #columnOf(data: Data, isKey: boolean): readonly [string, string] {
    const { type, isArray } = columnTypeOf(data, isKey);
    if (isArray) return ['JSON', 'json'];
    if (type === 'bytea') return [bytesTypeOf(isKey), type];
    if (type === 'interval' && data.schema?.type !== 'string') return ['BIGINT', 'int8'];
    if (type === 'numeric') return [decimalTypeOf(Number(data.schema?.parameters?.['scale'] ?? MAX_SCALE) || 0), type];
    return COLUMNS[type] ?? [textTypeOf(isKey, this.#session.isMariaDb), 'text'];
  }

  /**
   * Upserts with ON DUPLICATE KEY UPDATE, which cannot name an index. Without a unique index on the key it would add a second row, and with
   * other unique indexes it could change a row that has another key. Both cases are refused.
   */
  async #upsert(shape: StatementShape, rows: readonly TextRow[]): Promise<void> {
    const { table } = shape;
    const key = shape.key.map(this.identityOf);
    const indexes = [...(await this.#indexesOf(table)).values()];
    const coversKey = (index: readonly string[]) => key.every((name) => index.includes(name));
    if (!(await this.isUnique(table, key)))
      throw new StatementRefusedError(
        `An upsert needs a primary key or a unique index on exactly ${shape.key.join(', ')} in ${quotedName(table)}.`,
        '42000',
        'no-key',
        'Check pk.fields.',
      );
    if (indexes.every(coversKey)) return void (await this.#session.query(buildStatement(shape, rows)));
    await this.#session.query('SET @differs = 0');
    await this.#session.query(`${buildStatement(shape, rows)}, ${comparison(shape, shape.key.map(isSameValue))}`);
    if ((await this.#session.query('SELECT @differs')).rows[0]?.[0] !== '0')
      throw new StatementRefusedError('A row with another key has the same value in a unique index.', '23000', 'row');
  }

  async #drawsValues({ table, columns }: StatementShape, column: string | undefined): Promise<boolean> {
    const isThis = (name: string) => this.identityOf(name) === column;
    return !columns.some(isThis) && ((await columnsOf(this.#session, table)) ?? []).some(({ name, isSerial }) => isSerial && isThis(name));
  }

  async #indexesOf(table: TableName): Promise<UniqueIndexes> {
    const known = this.#indexes.get(qualified(table));
    if (known !== undefined) return known;
    const { rows } = await this.#session.query(`SHOW INDEX FROM ${qualified(table)} WHERE Non_unique = 0`);
    const columnOf = (row: TextRow) => this.identityOf(textOfCell(row[4]));
    const byName = Map.groupBy(rows, ([, , name]) => textOfCell(name));
    const indexes = new Map(Array.from(byName, ([name, parts]) => [name, parts.map(columnOf)]));
    this.#indexes.set(qualified(table), indexes);
    return indexes;
  }
}

function pairsOf({ columns }: StatementShape, names: readonly string[], row: TextRow): string[] {
  return names.map((name) => `${quoted(name)} = ${row[columns.indexOf(name)]}`);
}

function matchOf(shape: StatementShape, row: TextRow): string {
  return `(${pairsOf(shape, shape.key, row).join(' AND ')})`;
}

function isSameValue(name: string): string {
  return `${quoted(name)} <=> VALUES(${quoted(name)})`;
}

/**
 * Builds an assignment that changes no column, but sets `@differs` to 1 unless all conditions hold. The comparison must happen inside ON
 * DUPLICATE KEY UPDATE, because only there are the new values converted to their columns' types.
 */
function comparison({ key: [first = ''] }: StatementShape, conditions: readonly string[]): string {
  return `${quoted(first)} = IF((@differs := IF(${conditions.join(' AND ')}, @differs, 1)) >= 0, ${quoted(first)}, NULL)`;
}

function buildStatement(shape: StatementShape, rows: readonly TextRow[]): string {
  const { action, table, columns, key } = shape;
  const target = qualified(table);
  // Use DELETE, because TRUNCATE would commit the transaction.
  if (action === 'truncate') return `DELETE FROM ${target}`;
  const others = columns.filter((name) => !key.includes(name));
  if (action === 'update' || action === 'delete') {
    const matches = rows.map((row) => matchOf(shape, row)).join(' OR ');
    return action === 'delete'
      ? `DELETE FROM ${target} WHERE ${matches}`
      : `UPDATE ${target} SET ${pairsOf(shape, others, rows[0] ?? []).join(', ')} WHERE ${matches}`;
  }
  const insert = `INSERT INTO ${target} (${listOf(columns)}) VALUES (${rows.map((row) => row.join(',')).join('),(')})`;
  if (action === 'insert') return insert;
  if (action === 'insert-new') return `${insert} ON DUPLICATE KEY UPDATE ${comparison(shape, columns.map(isSameValue))}`;
  const changes = [...others, ...(shape.defaulted ?? [])].map((name) => `${quoted(name)} = VALUES(${quoted(name)})`);
  return `${insert} ON DUPLICATE KEY UPDATE ${changes.join(', ') || `${quoted(key[0] ?? '')} = ${quoted(key[0] ?? '')}`}`;
}

function listOf(names: readonly string[]): string {
  return names.map(quoted).join(', ');
}
