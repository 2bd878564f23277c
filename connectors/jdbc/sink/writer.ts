/** Writes each batch in one transaction, without its bad rows. */

import { ConnectorError, DataError, isSweepRecord, OutageError, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { isViewRecord, KEY_COLUMN, withTextKey } from '../../common/table-records.ts';
import type { SharedConnection } from '../database.ts';
import { type Connection, quotedName, StatementRefusedError, type TableName } from '../dialect.ts';
import { Evolution } from './evolution.ts';
import { refuseHistory } from './history.ts';
import { followsKey, splitAtKeyChanges } from './keys.ts';
import type { Mapping } from './mapping.ts';
import { newMark, withMark } from './marks.ts';
import { rowMaker, type SinkRow } from './rows.ts';
import { IncompleteRowError, StatementRunner } from './runner.ts';
import type { SinkConfig } from './settings.ts';
import { type Statement, StatementBuilder } from './statements.ts';
import { Tables } from './tables.ts';
import { TopicColumns } from './topic-columns.ts';
import { TableWriters } from './writers.ts';

/**
 * The ways to write a batch, which are tried in this order. `whole` runs the statements as they are, and gives up if the database refuses
 * one. `narrowing` halves refused statements to find the bad rows. `immediate` also checks deferred constraints after each statement, to
 * find the rows that violate those, but then a row cannot refer to a later one.
 */
const PASSES = ['whole', 'narrowing', 'immediate'] as const;
type WritePass = (typeof PASSES)[number];
/** `hasTextKey` says that a view's rows are identified by the text of their keys in this table. */
type TableRows = { readonly table: TableName; readonly hasTextKey: boolean; readonly rows: SinkRow[] };
/** A connection, with what the sink knows about its tables. */
type WriterSession = { readonly connection: Connection; readonly tables: Tables; readonly evolution: Evolution };
/**
 * The records of a batch that could not be written, with their errors. A record with `isSkipped` is reported as skipped, not as rejected.
 */
type BadRecords = Map<SinkRecord['origin'], { readonly error: Error; readonly isSkipped?: boolean }>;

/**
 * Writes batches over one connection, which it reopens after any failure. A batch's good rows are committed together or not at all, and its
 * bad records are rejected before that commit.
 */
export class Writer {
  readonly #context: SinkContext<SinkConfig>;
  readonly #mapping: Mapping;
  readonly #runner: StatementRunner;
  readonly #seenTables = new Set<string>();
  readonly #writers: TableWriters;
  readonly #connection: SharedConnection;
  #session: WriterSession | undefined;

  constructor(context: SinkContext<SinkConfig>, mapping: Mapping, connection: SharedConnection) {
    this.#connection = connection;
    this.#mapping = mapping;
    this.#context = context;
    this.#runner = new StatementRunner(context.warn);
    this.#writers = new TableWriters(context);
  }

  /** Writes a batch in one transaction, or in one for each key if the key changes. It retries for as long as an outage lasts. */
  async write(records: readonly SinkRecord[]): Promise<void> {
    const { config } = this.#context;
    // Leave the deletes of a source's sweep to the sink's own. Their keys may be old spellings of rows that are live.
    const isLeft = (record: SinkRecord) => config['delete.enabled'] && isSweepRecord(record) && this.#mapping.isDelete(record);
    const due = records.filter((record) => !isLeft(record));
    for (const part of followsKey(config) ? splitAtKeyChanges(due) : [due]) if (part.length > 0) await this.#commit(part);
  }

  #commit(records: readonly SinkRecord[]): Promise<void> {
    const { retry, reject, skip, config } = this.#context;
    let rest = records;
    const attempt = async () => {
      const session = await this.#connect();
      const { connection } = session;
      try {
        const bad = await this.#stage(session, rest);
        // Reject before the commit, so that a task that fails at a bad record leaves none of its batch in the tables.
        for (const record of rest) {
          const fault = bad.get(record.origin);
          if (fault !== undefined) (fault.isSkipped ? skip : reject)(record, fault.error);
        }
        rest = rest.filter((record) => !bad.has(record.origin));
        await connection.query('COMMIT');
      } catch (error) {
        connection.close();
        throw error instanceof StatementRefusedError && error.kind === 'read-only' ? new OutageError(error.message) : error;
      }
    };
    return retry(attempt, { backoffMs: Math.max(1, config['retry.backoff.ms']) });
  }

  async #connect() {
    const connection = await this.#connection.get();
    if (this.#session?.connection === connection) return this.#session;
    const tables = new Tables(this.#context, connection, this.#seenTables, this.#mapping);
    this.#session = { connection, tables, evolution: new Evolution(this.#context, connection, tables) };
    return this.#session;
  }

  /** Writes the good rows in a transaction, which it leaves open for the caller to commit. Returns the bad records. */
  async #stage(session: WriterSession, records: readonly SinkRecord[], pass: WritePass = 'whole'): Promise<BadRecords> {
    const { connection, tables, evolution } = session;
    try {
      const bad: BadRecords = new Map();
      const statements = await this.#plan(session, records, bad);
      await connection.sink.begin();
      if (pass === 'immediate') await connection.sink.checkConstraints();
      for (const statement of statements)
        await (pass === 'whole' ? this.#runner.run(connection.sink, statement) : this.#narrow(session, statement, bad));
      await connection.sink.checkConstraints();
      await evolution.confirmKeys(statements.map(({ shape }) => shape));
      return bad;
    } catch (error) {
      if (!(error instanceof StatementRefusedError) || error.kind === 'read-only') throw error;
      const next = PASSES[PASSES.indexOf(pass) + 1];
      if (next === undefined || (pass !== 'whole' && error.kind !== 'row')) throw new ConnectorError(formatWithAdvice(error));
      await connection.query('ROLLBACK');
      // Clear the cached columns before the next attempt, because somebody may have changed or dropped a table.
      tables.forget();
      return this.#stage(session, records, next);
    }
  }

  async #plan(session: WriterSession, records: readonly SinkRecord[], bad: BadRecords): Promise<Statement[]> {
    const { config } = this.#context;
    const dialect = session.connection.sink;
    const setAside = (record: SinkRecord, error: unknown) => {
      if (!(error instanceof DataError)) throw error;
      bad.set(record.origin, { error });
    };
    const rowOf = rowMaker(this.#context, dialect, this.#mapping);
    const add = ({ rows, hasTextKey }: TableRows, record: SinkRecord) =>
      rows.push(rowOf(hasTextKey && isViewRecord(record) ? withTextKey(record) : record));
    const byTarget = new Map<string, TableRows>();
    const byTable = new Map<string, TableRows>();
    for (const record of records) {
      try {
        const target = this.#mapping.targetOf(record);
        const known = byTarget.get(target);
        if (known !== undefined) {
          add(known, record);
          continue;
        }
        const table = await this.#mapping.tableOf(record, dialect);
        const group = byTable.get(quotedName(table)) ?? { table, hasTextKey: await this.#hasTextKey(session, table), rows: [] };
        add(group, record);
        byTarget.set(target, group);
        byTable.set(quotedName(table), group);
      } catch (error) {
        setAside(record, error);
      }
    }
    const planned: Statement[][] = [];
    for (const group of byTable.values()) {
      const { table } = group;
      const admitted = await this.#admit(session, group, bad);
      const found = await session.tables.find(table);
      const key = admitted.find((row) => row.key.length > 0)?.key;
      if (found !== undefined && key !== undefined) await refuseHistory(config, dialect, table, found, key);
      const { columns, rows } = await session.evolution.prepare(table, admitted);
      const upserts = columns !== undefined && config['insert.mode'] === 'upsert';
      const lost = upserts ? await new TopicColumns(this.#context, this.#mapping, table, columns).follow(rows, rowOf) : undefined;
      const statements = new StatementBuilder(table, columns, config, dialect, lost);
      for (const row of rows) {
        try {
          statements.add(row);
        } catch (error) {
          setAside(row.record, error);
        }
      }
      planned.push(statements.all);
    }
    return planned.flat();
  }

  async #hasTextKey({ tables }: WriterSession, table: TableName): Promise<boolean> {
    if (!this.#context.config.choosesKey) return false;
    const columns = await tables.find(table);
    return columns === undefined || columns.get(KEY_COLUMN) !== undefined;
  }

  /** Returns the rows that belong in their table, and sets those aside whose table's name only collapses to the same. */
  async #admit({ tables }: WriterSession, { table, rows }: TableRows, bad: BadRecords): Promise<SinkRow[]> {
    const mark = (await tables.find(table))?.mark;
    let last: { readonly topic: string; readonly target: string; readonly error: Error | undefined } | undefined;
    return rows.filter(({ record }) => {
      const { topic } = record.origin;
      const target = this.#mapping.targetOf(record);
      if (last?.topic !== topic || last.target !== target)
        last = { topic, target, error: this.#writers.refusalOf(table, mark, { topic, names: this.#mapping.namesOf(record) }) };
      if (last.error !== undefined) bad.set(record.origin, { error: last.error });
      return last.error === undefined;
    });
  }

  /** Says how to continue if a table lacks the records' key because the source's key has changed. It sends no statement. */
  async #adviceForNewKey({ connection, tables }: WriterSession, { shape: { table }, rows: [first] }: Statement): Promise<string> {
    const columns = await tables.find(table);
    const key = (columns?.all ?? []).filter(({ isKey }) => isKey).map(({ name }) => name);
    // The task would replay the records with the old key, which the altered table refuses.
    const byHand =
      "If the source's key has changed, stop the connector, give the table that primary key, move the topic's offsets to its end, " +
      "resume the connector, and resync the source's table.";
    if (first === undefined || key.length === 0 || !followsKey(this.#context.config)) return byHand;
    const mark = newMark(this.#context, {
      topic: first.record.origin.topic,
      names: this.#mapping.namesOf(first.record),
      key,
      keyTypes: '',
      keySince: 0,
    });
    const claim = connection.sink.copies.commentStatement(table, withMark(columns?.comment ?? '', mark));
    return mark.exclusive
      ? `${byHand} If the table has only this topic's rows, it is enough to run this and restart the task: ${claim}`
      : byHand;
  }

  /** Runs a statement. If a row is refused, it retries each half in turn, so a few bad rows among thousands cost a few dozen statements. */
  async #narrow(session: WriterSession, statement: Statement, bad: BadRecords): Promise<void> {
    const { connection } = session;
    const { shape, rows } = statement;
    await connection.query('SAVEPOINT part');
    try {
      await this.#runner.run(connection.sink, statement);
      await connection.query('RELEASE SAVEPOINT part');
    } catch (error) {
      if (error instanceof StatementRefusedError && error.kind === 'no-key')
        throw new ConnectorError(`${formatWithAdvice(error)} ${await this.#adviceForNewKey(session, statement)}`);
      if (!(error instanceof StatementRefusedError && error.kind === 'row')) throw error;
      await connection.query('ROLLBACK TO SAVEPOINT part');
      await connection.query('RELEASE SAVEPOINT part');
      if (rows.length > 1) {
        await this.#narrow(session, { ...statement, rows: rows.slice(0, rows.length >> 1) }, bad);
        return this.#narrow(session, { ...statement, rows: rows.slice(rows.length >> 1) }, bad);
      }
      const reason = this.#context.config['trim.sensitive.log'] ? `The SQLSTATE is ${error.sqlState}.` : formatWithAdvice(error);
      const fault = new DataError(`The table ${quotedName(shape.table)} does not take the row. ${reason}`);
      for (const { record } of rows) bad.set(record.origin, { error: fault, isSkipped: error instanceof IncompleteRowError });
    }
  }
}

function formatWithAdvice({ message, advice }: StatementRefusedError): string {
  return `${message} ${advice ?? ''}`.trimEnd();
}
