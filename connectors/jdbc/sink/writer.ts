/** Writes each batch in one transaction, without its bad rows. */
import { ConnectorError, DataError, OutageError, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { Connection, Refusal } from '../connection.ts';
import { qualified, type TableName } from '../sql.ts';
import { Zone } from '../time.ts';
import { type Row, rowOf } from './rows.ts';
import type { SinkConfig } from './settings.ts';
import { BEGIN, CHECK_CONSTRAINTS, COMMIT, RELEASE, ROLLBACK, SAVEPOINT, statementOf, UNDO } from './sql.ts';
import { type Statement, Statements } from './statements.ts';
import { Tables } from './tables.ts';

/**
 * How a batch is tried, in this order. `whole` gives up at the first refusal. `narrowing` finds the bad rows. `immediate` also finds those
 * that break a deferred constraint, but then a row cannot refer to a later one.
 */
const PASSES = ['whole', 'narrowing', 'immediate'] as const;
type Pass = (typeof PASSES)[number];
type Bad = Map<SinkRecord, Error>;

/** One key in two spellings, a wrong value, a broken constraint or check option, a value past a limit, and a trigger's objection. */
const ABOUT_A_ROW = /^(?:21|22|23|44|54|P0)/;
/** The primary has become a standby, or its provider has stopped all writes for now. */
const READ_ONLY = '25006';
const ADVICE: Readonly<Record<string, string>> = {
  '23505': 'If records may come again or change a row, set insert.mode=upsert.',
  '42P10': "An upsert needs a primary key or a unique index on exactly the key's columns. Check pk.fields.",
  '428C9': 'Leave the field out with fields.whitelist.',
  '42501': 'Grant the right to the user.',
};

export class Writer {
  readonly #context: SinkContext<SinkConfig>;
  readonly #zone: Zone;
  #session: { readonly connection: Connection; readonly tables: Tables } | undefined;

  constructor(context: SinkContext<SinkConfig>) {
    this.#context = context;
    this.#zone = new Zone(context.config['db.timezone']);
  }

  /** Waits out outages. */
  write(records: readonly SinkRecord[]): Promise<void> {
    const { retry, reject, config } = this.#context;
    let rest = records;
    const attempt = async () => {
      const { connection, tables } = await this.#connect();
      try {
        const bad = await this.#stage(connection, tables, rest);
        // This comes before the commit, so a task that fails at a bad record leaves nothing of its batch.
        for (const record of rest) if (bad.has(record)) reject(record, bad.get(record) as Error);
        rest = rest.filter((record) => !bad.has(record));
        await connection.query(COMMIT);
      } catch (error) {
        connection.close();
        throw error;
      }
    };
    return retry(attempt, { backoffMs: Math.max(1, config['retry.backoff.ms']) });
  }

  close(): void {
    this.#session?.connection.close();
  }

  async #connect() {
    if (this.#session?.connection.isOpen) return this.#session;
    const connection = await Connection.open(this.#context, 'primary');
    this.#session = { connection, tables: new Tables(this.#context, connection, this.#zone) };
    return this.#session;
  }

  /** Leaves a transaction open that has the good rows, and returns the bad ones. */
  async #stage(connection: Connection, tables: Tables, records: readonly SinkRecord[], pass: Pass = 'whole'): Promise<Bad> {
    try {
      const bad: Bad = new Map();
      const statements = await this.#plan(tables, records, bad);
      await connection.query(pass === 'immediate' ? `${BEGIN}; ${CHECK_CONSTRAINTS}` : BEGIN);
      for (const statement of statements) await (pass === 'whole' ? run(connection, statement) : this.#narrow(connection, statement, bad));
      await connection.query(CHECK_CONSTRAINTS);
      return bad;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (error.sqlState === READ_ONLY) throw new OutageError(error.message);
      const next = PASSES[PASSES.indexOf(pass) + 1];
      if (next === undefined || (pass !== 'whole' && !ABOUT_A_ROW.test(error.sqlState))) throw new ConnectorError(advised(error));
      await connection.query(ROLLBACK);
      // Somebody may have changed or dropped a table.
      tables.forget();
      return this.#stage(connection, tables, records, next);
    }
  }

  async #plan(tables: Tables, records: readonly SinkRecord[], bad: Bad): Promise<Statement[]> {
    const { config } = this.#context;
    const setAside = (record: SinkRecord, error: unknown) => {
      if (!(error instanceof DataError)) throw error;
      bad.set(record, error);
    };
    const names = new Map<string, TableName>();
    const byTable = new Map<string, { readonly table: TableName; readonly rows: Row[] }>();
    for (const record of records) {
      try {
        const table = names.get(record.topic) ?? (await tables.nameOf(record.topic));
        const group = byTable.get(qualified(table)) ?? { table, rows: [] };
        group.rows.push(rowOf(record, config));
        names.set(record.topic, table);
        byTable.set(qualified(table), group);
      } catch (error) {
        setAside(record, error);
      }
    }
    const planned: Statement[][] = [];
    for (const { table, rows } of byTable.values()) {
      const statements = new Statements(table, await tables.prepare(table, rows), config, this.#zone);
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

  /** Runs a statement, or else each half of it. So a few bad rows among thousands cost a few dozen statements. */
  async #narrow(connection: Connection, { shape, rows }: Statement, bad: Bad): Promise<void> {
    await connection.query(SAVEPOINT);
    try {
      await run(connection, { shape, rows });
      await connection.query(RELEASE);
    } catch (error) {
      if (!(error instanceof Refusal && ABOUT_A_ROW.test(error.sqlState))) throw error;
      await connection.query(UNDO);
      if (rows.length > 1) {
        await this.#narrow(connection, { shape, rows: rows.slice(0, rows.length >> 1) }, bad);
        return this.#narrow(connection, { shape, rows: rows.slice(rows.length >> 1) }, bad);
      }
      const reason = this.#context.config['trim.sensitive.log'] ? `The SQLSTATE is ${error.sqlState}.` : advised(error);
      for (const { record } of rows) bad.set(record, new DataError(`The table ${qualified(shape.table)} does not take the row. ${reason}`));
    }
  }
}

function run(connection: Connection, { shape, rows }: Statement): Promise<unknown> {
  return connection.query(
    statementOf(shape, rows.length),
    rows.flatMap(({ values }) => values),
  );
}

function advised({ message, sqlState }: Refusal): string {
  return `${message} ${ADVICE[sqlState] ?? ''}`.trimEnd();
}
