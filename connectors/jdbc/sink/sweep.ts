/**
 * Removes the stale rows of a topic's tables after a resync. In a table that has only this topic's rows, those are all rows without a
 * record since the mark. In any other table they are only the rows that the source has swept, because the rest may be somebody else's.
 */
import { ConnectorError, DataError, OutageError, type SinkContext, type SinkRecord, type SinkResync } from 'flotilla/connect';
import { openConnection } from '../database.ts';
import { type Connection, quotedName, StatementRefusedError, type TableName } from '../dialect.ts';
import { type Columns, describeTable } from './columns.ts';
import { refuseHistory } from './history.ts';
import { followsKey, isSameKey } from './keys.ts';
import type { Mapping } from './mapping.ts';
import { isExclusive, isMarkOf, MARK_START, newMark, parseMark, routeOf, type TableMark, withMark } from './marks.ts';
import { rowMaker, type SinkRow } from './rows.ts';
import type { SinkConfig } from './settings.ts';
import { type KeySetName, TableSweep } from './table-sweep.ts';

/** A table that the topic leads to. */
interface Destination {
  readonly columns: Columns;
  readonly sweep: TableSweep;
  /** The values of the placeholders in the table's name. */
  readonly names: readonly string[];
  /** Whether the source has swept a key that has other columns than the live rows' key. */
  hasOldKeys: boolean;
}

const MAX_TABLES = 1_000;
/** The column in which ExtractNewRecordState marks a deleted row. A table that has it keeps such rows on purpose. */
const SOFT_DELETE = '__deleted';

/** Implements `SinkDefinition.sweep`. It has a connection of its own, so the sink's writes continue. */
export async function sweep(resync: SinkResync, context: SinkContext<SinkConfig>, mapping: Mapping): Promise<void> {
  if (!context.config['delete.enabled']) return;
  const connection = await openConnection(context, 'primary');
  try {
    await new TopicSweep(resync, context, mapping, connection).run();
  } catch (error) {
    if (!(error instanceof StatementRefusedError)) throw error;
    if (error.kind === 'read-only') throw new OutageError(error.message);
    const reason = context.config['trim.sensitive.log'] ? `The SQLSTATE is ${error.sqlState}.` : error.message;
    throw new ConnectorError(`${reason} The sink's user must be able to create temporary tables, and to read and delete the table's rows.`);
  } finally {
    // This also drops the temporary tables.
    connection.close();
  }
}

class TopicSweep {
  readonly #resync: SinkResync;
  readonly #context: SinkContext<SinkConfig>;
  readonly #mapping: Mapping;
  readonly #connection: Connection;
  readonly #rowOf: (record: SinkRecord) => SinkRow;
  /** By the table's name. Null for a table that does not exist, or lacks the key's columns. */
  readonly #destinations = new Map<string, Destination | null>();
  readonly #tableByTarget = new Map<string, TableName>();
  /** Whether the row of some record since the mark is unknown, so that a row without a record may still be live. */
  #hasUnknownRows = false;
  #opened = 0;

  constructor(resync: SinkResync, context: SinkContext<SinkConfig>, mapping: Mapping, connection: Connection) {
    this.#resync = resync;
    this.#context = context;
    this.#mapping = mapping;
    this.#connection = connection;
    this.#rowOf = rowMaker(context, connection.sink, mapping);
  }

  async run(): Promise<void> {
    const { read, readSweeps, mayHaveLostKeys } = this.#resync;
    for await (const records of read()) await this.#collect(records, 'live');
    if (this.#destinations.size === 0) await this.#findMarkedTable();
    const needsSweptKeys = ![...this.#destinations.values()].some((each) => each !== null && this.#ownsAll(each.columns));
    if (needsSweptKeys) for await (const records of readSweeps()) await this.#collect(records, 'swept');
    const destinations = [...this.#destinations.values()].filter((each) => each !== null);
    for (const each of destinations) await (this.#ownsAll(each.columns) ? this.#sweepAll(each) : this.#sweepNamed(each));
    if (this.#destinations.size === 0 && mayHaveLostKeys) this.#reportStaleRows(`the table of the topic ${this.#resync.notice.topic}`);
  }

  #ownsAll(columns: Pick<Columns, 'mark' | 'get'>): boolean {
    const { topic, isShared } = this.#resync.notice;
    const isWhole = !isShared && !this.#hasUnknownRows && this.#destinations.size === 1;
    return isWhole && isExclusive(this.#context, topic, columns.mark) && columns.get(SOFT_DELETE) === undefined;
  }

  async #sweepAll({ columns, sweep }: Destination): Promise<void> {
    const { table, key } = sweep;
    const { sink } = this.#connection;
    const name = quotedName(table);
    const confirm = async () => {
      await this.#catchUp();
      // Another writer marks the table before its first row, so the mark is read after the rows have been locked.
      const mark = parseMark(await sink.copies.commentOf(table));
      if (!this.#ownsAll({ mark, get: columns.get })) throw new OutageError(`The table ${name} has got other rows during its sweep.`);
      if (followsKey(this.#context.config) && !isSameKey(key, mark?.key ?? [], sink.identityOf)) throw keyChanged(table);
    };
    await this.#inTransaction(confirm);
    await sweep.deleteKeyless(confirm);
    const candidates = await sweep.deleteStale('all', confirm);
    this.#context.log.info('jdbc.table-swept', { table: name, candidates });
    if (followsKey(this.#context.config) && !columns.all.some(({ isKey }) => isKey)) await this.#completeKey(table, key);
    for (const id of ['key', 'foreign']) this.#context.warn(`${id} ${name}`, undefined);
  }

  /** Gives a table its primary key again, now that the rows from before a change of the key are gone. */
  #completeKey(table: TableName, key: readonly string[]): Promise<void> {
    const { sink } = this.#connection;
    return sink.defining(table, async () => {
      const present = await describeTable(this.#connection, table);
      if (isSameKey(key, present?.mark?.key ?? [], sink.identityOf)) await sink.copies.completeKey(table, key);
    });
  }

  async #sweepNamed({ columns, sweep, names, hasOldKeys }: Destination): Promise<void> {
    const { notice, mayHaveLostKeys } = this.#resync;
    const { table, key } = sweep;
    const name = quotedName(table);
    await sweep.deleteStale('swept', () => this.#catchUp());
    const mayBeStale = mayHaveLostKeys || hasOldKeys;
    const isKnownAsShared = notice.isShared || this.#destinations.size > 1 || columns.get(SOFT_DELETE) !== undefined;
    if (!mayBeStale && (isKnownAsShared || columns.mark !== undefined)) return;
    const count = await sweep.countStale(() => this.#inTransaction(() => this.#catchUp()));
    const mark = newMark(this.#context, { topic: notice.topic, names, key, keyTypes: '', keySince: 0 });
    const claim = this.#connection.sink.copies.commentStatement(table, withMark(columns.comment, mark));
    const mayClaim = mark.exclusive && !isKnownAsShared && !this.#hasUnknownRows;
    const found = `The table ${name} has ${count} rows that the resync of ${notice.topic} has not written. They may be others' rows, so they stay.`;
    const advice = mayClaim ? `If the table is to have only this topic's rows, run this statement and resync again: ${claim}` : '';
    this.#context.warn(`foreign ${name}`, count === 0 ? undefined : `${found} ${advice}`.trimEnd());
    if (count > 0 && mayBeStale) this.#reportStaleRows(`the table ${name}`, `foreign ${name}`);
  }

  #reportStaleRows(place: string, warning?: string): void {
    this.#context.reportLoss({
      kind: 'lost',
      unit: 'gap',
      id: `stale ${this.#resync.notice.id} ${place}`,
      place,
      cause:
        'A table may keep rows that its source has deleted. The topic no longer has their keys, and the table may have other rows too.',
      remedy: "Compare the table with its source, and delete those rows. The sink's warnings say if a resync can do that.",
      warning,
    });
  }

  /** Finds the topic's table although no record leads to it, as after a truncation. It must be the only one with this sink's mark. */
  async #findMarkedTable(): Promise<void> {
    const { topic } = this.#resync.notice;
    const marked = (await this.#connection.sink.copies.tablesWithComment(MARK_START)).flatMap(({ table, comment }) => {
      const mark = parseMark(comment);
      // With another route, the configuration may have moved on to another table, and left this one as an archive.
      return isMarkOf(this.#context, topic, mark) && mark.route === routeOf(this.#context) ? { table, mark } : [];
    });
    const [only] = marked;
    if (only !== undefined && marked.length === 1) await this.#open(only.table, () => only.mark);
  }

  /** Adds the keys that the topic has got since the last read. Call it in a transaction. */
  async #catchUp(): Promise<void> {
    for await (const records of this.#resync.read()) await this.#add('live', await this.#rowsOf(records, 'live', false));
  }

  async #collect(records: readonly SinkRecord[], set: KeySetName): Promise<void> {
    const rows = await this.#rowsOf(records, set, true);
    await this.#inTransaction(() => this.#add(set, rows));
  }

  async #add(set: KeySetName, rows: ReadonlyMap<TableSweep, readonly SinkRow[]>): Promise<void> {
    for (const [sweep, own] of rows) await sweep.add(set, own);
  }

  /**
   * Returns the rows of the writes (`live`) or of the deletes (`swept`), by their tables. `mayOpen` is false in a transaction, where a new
   * table is only counted.
   */
  async #rowsOf(records: readonly SinkRecord[], set: KeySetName, mayOpen: boolean): Promise<Map<TableSweep, SinkRow[]>> {
    const rows = new Map<TableSweep, SinkRow[]>();
    for (const record of records) {
      const isDelete = this.#mapping.isDelete(record);
      const located = isDelete === (set === 'swept') ? await this.#locate(record, isDelete) : undefined;
      if (located === undefined || located.row.effect === 'truncate') continue;
      const { table, row } = located;
      const name = quotedName(table);
      if (!this.#destinations.has(name)) {
        this.#destinations.set(name, null);
        // A delete of the source's sweep may have an old key, so the mark knows better.
        const keyOf = ({ mark }: Columns) => (isDelete && followsKey(this.#context.config) ? mark?.key : undefined) ?? row.key;
        if (mayOpen) await this.#open(table, (columns) => ({ key: keyOf(columns), names: this.#mapping.namesOf(record) }));
      }
      const destination = this.#destinations.get(name);
      if (!destination) continue;
      const { sweep } = destination;
      if (isSameKey(row.key, sweep.key, this.#connection.sink.identityOf)) (rows.get(sweep) ?? rows.set(sweep, []).get(sweep))?.push(row);
      else if (isDelete) destination.hasOldKeys = true;
      else throw keyChanged(table);
    }
    return rows;
  }

  /** Returns a record's table and row, or undefined if it does not say which they are. */
  async #locate(record: SinkRecord, isDelete: boolean): Promise<{ readonly table: TableName; readonly row: SinkRow } | undefined> {
    try {
      const target = this.#mapping.targetOf(record);
      const table = this.#tableByTarget.get(target) ?? (await this.#mapping.tableOf(record, this.#connection.sink));
      this.#tableByTarget.set(target, table);
      return { table, row: this.#rowOf(record) };
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      this.#hasUnknownRows ||= !isDelete;
      return undefined;
    }
  }

  /** Begins the sweep of a table, unless it does not exist or lacks a column of the key. */
  async #open(table: TableName, identify: (columns: Columns) => Pick<TableMark, 'key' | 'names'>): Promise<void> {
    if (this.#destinations.size > MAX_TABLES) throw new ConnectorError(`The topic leads to over ${MAX_TABLES} tables.`);
    const columns = await describeTable(this.#connection, table);
    if (columns === undefined) return;
    const { key, names } = identify(columns);
    if (key.length === 0 || !key.every((name) => columns.get(name))) return;
    await refuseHistory(this.#context.config, this.#connection.sink, table, columns, key);
    const sweep = new TableSweep(this.#connection, table, columns, key, this.#opened++);
    await sweep.open();
    this.#destinations.set(quotedName(table), { columns, sweep, names, hasOldKeys: false });
  }

  async #inTransaction(work: () => Promise<void>): Promise<void> {
    await this.#connection.sink.begin();
    await work();
    await this.#connection.query('COMMIT');
  }
}

function keyChanged(table: TableName): ConnectorError {
  return new ConnectorError(`The key of the table ${quotedName(table)} has changed since the resync began. Another resync is needed.`);
}
