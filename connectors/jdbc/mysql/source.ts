/** The source's statements for MySQL and MariaDB. */
import { randomInt, randomUUID } from 'node:crypto';
import { ConnectorError, type Context, OutageError } from 'flotilla/connect';
import {
  type Cursor,
  type Order,
  Refusal,
  type ResultColumn,
  type Row,
  type Selection,
  type Session,
  type SourceDialect,
  type Start,
  type Text,
  WHOLE_ROW,
} from '../dialect.ts';
import type { Zone } from '../time.ts';
import { literal, quoted, stringLiteral, textOf } from './sql.ts';

interface Reader extends Session {
  isInTransaction: boolean;
  cursor(text: string): Cursor;
}

interface Term {
  readonly sql: string;
  readonly type: string;
}

/** A date with a month or day of zero is ordered as this one. */
const EARLIEST = '0001-01-01';
const CLOCK = "CONCAT(UTC_TIMESTAMP(6), '+00')";
/** InnoDB renews its list of transactions only after nobody has read it for 100 ms. */
const LIST_KEPT_MS = 100;
const MAX_LOOKS = 20;
/** A transaction that holds no lock and runs nothing can only write later, with a later timestamp and id. */
const transactionsMarked = (mark: string) => `
  SELECT /* ${mark} */ CONCAT(trx_mysql_thread_id, ' ', trx_started), trx_mysql_thread_id,
    trx_mysql_thread_id = CONNECTION_ID(), INSTR(trx_query, '${mark}') > 0
  FROM information_schema.INNODB_TRX
  WHERE trx_mysql_thread_id = CONNECTION_ID()
    OR trx_is_read_only = 0 AND trx_autocommit_non_locking = 0 AND (trx_lock_structs > 0 OR trx_rows_modified > 0 OR trx_query IS NOT NULL)`;

export class MysqlSource implements SourceDialect {
  readonly #session: Reader;
  readonly #database: string;
  readonly #zone: Zone;
  readonly #context: Context<unknown>;
  /** The tables and queries in which timestamps of zero were found. */
  readonly #withZeros = new Set<string>();

  constructor(session: Reader, database: string, zone: Zone, context: Context<unknown>) {
    this.#session = session;
    this.#database = database;
    this.#zone = zone;
    this.#context = context;
  }

  async tables(schemaPattern: string, catalogPattern: string): Promise<readonly Row[]> {
    const pattern = catalogPattern || schemaPattern;
    const chosen = pattern || !this.#database ? `LIKE ${stringLiteral(pattern || '%')}` : `= ${stringLiteral(this.#database)}`;
    const { rows } = await this.#session.query(`
      SELECT table_schema, table_name, table_schema, IF(table_type = 'VIEW', 'VIEW', 'TABLE') FROM information_schema.tables
      WHERE table_schema ${chosen} AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED', 'VIEW') ORDER BY 1, 2`);
    return rows.map((row) => row.map(textOf));
  }

  /** At READ COMMITTED the snapshot has no effect, but it makes InnoDB list the transaction. */
  async begin(): Promise<void> {
    await this.#session.query('START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT');
    this.#session.isInTransaction = true;
  }

  async readAll({ from, query, suffix, columns }: Selection): Promise<Cursor> {
    const whole = query === '' ? `${from} AS q\n${suffix}` : `(${query}\n${suffix}\n) AS q`;
    return this.#session.cursor(`SELECT ${columns.map(exactly).join(', ')} FROM ${whole}`);
  }

  async readNew({ from, suffix, columns }: Selection, order: Order, start: Start, end: string): Promise<Cursor> {
    const [given, ...others] = termsOf(columns, order) as [Term, ...Term[]];
    const isByTime = order.timestamps.length > 0;
    // No index serves this order, so it is used only until the rows with zeros have been read.
    const readsZeros = isByTime && (start.values[0] ?? EARLIEST).startsWith(EARLIEST) && (await this.#hasZeros(from, given));
    const first = readsZeros ? { ...given, sql: `IF(${isZero(given)}, CAST('${EARLIEST}' AS DATETIME(6)), ${given.sql})` } : given;
    const terms = [first, ...others];
    const bound = literal(end, first.type, this.#zone);
    const upTo = isByTime ? `NOT ${isZero(first)} AND ${first.sql} < ${bound}` : `${first.sql} <= ${bound}`;
    const list = terms.map(({ sql }) => sql).join(', ');
    const where = `${this.#after(terms, order, start)} AND ${upTo}`;
    const cursor = this.#session.cursor(
      `SELECT ${columns.map(exactly).join(', ')}, ${list} FROM ${from} AS q WHERE ${where} ORDER BY ${list}\n${suffix}`,
    );
    return hasCopies(order, start) ? withoutCopies(cursor, start) : cursor;
  }

  async highestId({ from, columns }: Selection, order: Order, start: Start): Promise<Row> {
    const terms = termsOf(columns, order);
    const { rows } = await this.#session.query(`SELECT MAX(${terms[0]?.sql}) FROM ${from} AS q WHERE ${this.#after(terms, order, start)}`);
    // In the same statement, the clock would show its start.
    return [rows[0]?.[0] ?? null, await this.clock()];
  }

  async clock(): Promise<Text> {
    return (await this.#session.query(`SELECT ${CLOCK}`)).rows[0]?.[0] ?? null;
  }

  /** A list is new if it shows this very statement. Its times have only seconds, in the machine's zone, so they serve only as names. */
  async openTransactions(): Promise<readonly Row[]> {
    const isOwn = !this.#session.isInTransaction;
    if (isOwn) await this.begin();
    for (let looks = 0; looks < MAX_LOOKS; looks++) {
      const { rows } = await this.#session.query(transactionsMarked(randomUUID())).catch(needsProcess);
      if (rows.some(([, , isThis, isNew]) => isThis === '1' && isNew === '1')) {
        if (isOwn) await this.#session.query('ROLLBACK');
        return rows.filter(([, , isThis]) => isThis !== '1').map(([id = null, thread = null]) => [id, thread, null]);
      }
      await this.#context.sleep(LIST_KEPT_MS + randomInt(10, 100 * (looks + 1)));
    }
    throw new OutageError(
      'MySQL does not renew its list of transactions, because it is read too often. Raise poll.interval.ms, or set late.commit.wait.ms=0.',
    );
  }

  /** `NOT NULL` does not keep them out. */
  async #hasZeros(from: string, time: Term): Promise<boolean> {
    if (this.#withZeros.has(from)) return true;
    const rows = Number((await this.#session.query(`SELECT COUNT(*) FROM ${from} AS q WHERE ${isZero(time)}`)).rows[0]?.[0]);
    if (rows === 0) return false;
    this.#context.log.warn('jdbc.rows-without-time', { table: from.startsWith('(') ? 'query' : from, rows });
    this.#withZeros.add(from);
    return true;
  }

  /** It also leaves out a null id, which has no place in the order. */
  #after(terms: readonly Term[], order: Order, start: Start): string {
    const hasId = order.id === undefined ? 'TRUE' : `q.${quoted(order.id)} IS NOT NULL`;
    const pairs = start.values.map((value, at) => [terms[at]?.sql, literal(value, terms[at]?.type ?? '', this.#zone)]);
    const last = start.read === 0 || hasCopies(order, start) ? '>=' : '>';
    // MySQL uses no index to compare lists.
    const compared = pairs.reduceRight(
      (rest, [term, value]) => (rest === '' ? `${term} ${last} ${value}` : `${term} >= ${value} AND (${term} > ${value} OR ${rest})`),
      '',
    );
    return compared === '' ? hasId : `${hasId} AND ${compared}`;
  }
}

function needsProcess(error: unknown): never {
  if (!(error instanceof Refusal && /PROCESS/.test(error.message))) throw error;
  throw new ConnectorError(
    `${error.message} The source looks at open transactions, so as not to miss their rows. Grant PROCESS, or set late.commit.wait.ms=0.`,
  );
}

function isZero({ sql }: Term): string {
  return `(${sql} < '${EARLIEST}' OR MONTH(${sql}) = 0 OR DAYOFMONTH(${sql}) = 0)`;
}

/** MySQL writes a float with six digits, and a double with all. */
function exactly({ name, type }: ResultColumn): string {
  return `q.${quoted(name)}${type === 'float4' ? ' + 0e0' : ''}`;
}

function termsOf(columns: readonly ResultColumn[], { timestamps, id, tieBreakers }: Order): Term[] {
  const termOf = (name: string): Term => {
    const column = columns.find((each) => each.name === name);
    const hashes = () => columns.map((each) => `IFNULL(SHA2(CAST(${exactly(each)} AS BINARY), 256), '')`).join(', ');
    if (column === undefined) return { sql: `SHA2(CONCAT_WS(',', ${hashes()}), 256)`, type: 'text' };
    // An enum sorts by its position, but compares by its text.
    return { sql: column.type === 'enum' ? `CAST(${exactly(column)} AS CHAR)` : exactly(column), type: column.type };
  };
  const times = timestamps.map(termOf);
  const type = times.some((each) => each.type === 'timestamptz') ? 'timestamptz' : 'timestamp';
  const time = times.length > 1 ? [{ sql: `COALESCE(${times.map(({ sql }) => sql).join(', ')})`, type }] : times;
  return [...time, ...(id === undefined ? [] : [termOf(id)]), ...tieBreakers.map(termOf)];
}

/** Only rows without a primary key can be equal in all terms. */
function hasCopies({ tieBreakers }: Order, { read }: Start): boolean {
  return tieBreakers[0] === WHOLE_ROW && read > 0 && Number.isFinite(read);
}

/** Leaves out the copies of the start's row that were read. Its hash is the last term. */
function withoutCopies(cursor: Cursor, { values, read }: Start): Cursor {
  let left = read;
  return async (count) => {
    const kept: Row[] = [];
    for (let isLast = false; kept.length < count && !isLast; ) {
      const wanted = count - kept.length;
      const rows = await cursor(wanted);
      isLast = rows.length < wanted;
      for (const row of rows) if (row.at(-1) !== values.at(-1) || left-- <= 0) kept.push(row);
    }
    return kept;
  };
}
