/** Looks up the sink's target tables on one database connection, and creates them or adds columns to them. */
import { ConnectorError, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { PartialCopyGuard } from '../../common/earlier-records.ts';
import { requireKnownTypes } from '../../common/schemaless.ts';
import { isCaptured } from '../../common/table-records.ts';
import { type Connection, type NewColumn, quotedName, type TableName } from '../dialect.ts';
import { type Columns, describeTable } from './columns.ts';
import { keyTypesOf } from './keys.ts';
import type { Mapping } from './mapping.ts';
import { newMark, withMark } from './marks.ts';
import type { Cell, SinkRow } from './rows.ts';
import type { SinkConfig } from './settings.ts';

const MAX_KNOWN_TABLES = 1_000;

/**
 * Returns true if the table needs a column for this value. A null without a schema needs none: no column type can be derived from it, and
 * omitting it loses nothing.
 */
export function needsColumn({ schema, value }: Cell): boolean {
  return schema !== undefined || value !== null;
}

export function missingTable(table: TableName): ConnectorError {
  return new ConnectorError(`The table ${quotedName(table)} does not exist. Create it, or set auto.create=true.`);
}

/**
 * Caches the columns of tables for one connection, and runs DDL when rows need more. The cache may be stale, so the writer calls
 * {@link forget} after a refused statement.
 */
export class Tables {
  readonly #context: SinkContext<SinkConfig>;
  readonly #connection: Connection;
  readonly #known = new Map<string, Columns>();
  readonly #seen: Set<string>;
  readonly #mapping: Mapping;
  readonly #guard: PartialCopyGuard;

  /** @param seen The names of the tables that this session or an earlier one has found. */
  constructor(context: SinkContext<SinkConfig>, connection: Connection, seen: Set<string>, mapping: Mapping) {
    this.#mapping = mapping;
    this.#guard = new PartialCopyGuard(context, (record) => [mapping.targetOf(record)]);
    this.#seen = seen;
    this.#context = context;
    this.#connection = connection;
  }

  forget(): void {
    this.#known.clear();
  }

  /** Returns a table's columns from the cache, if it has them. */
  async find(table: TableName): Promise<Columns | undefined> {
    return this.#known.get(quotedName(table)) ?? this.describe(table);
  }

  /**
   * Returns the table's columns, after adding those that the `written` rows need and the configuration allows. Returns undefined if there
   * is no table and no row to make one from. Call it outside of a transaction.
   */
  async prepare(table: TableName, written: readonly SinkRow[]): Promise<Columns | undefined> {
    const { config } = this.#context;
    const hasAll = (columns: Columns) => written.every(({ cells }) => cells.every((cell) => columns.get(cell.name) || !needsColumn(cell)));
    const known = this.#known.get(quotedName(table));
    if (known !== undefined && hasAll(known)) return known;
    const found = await this.describe(table);
    if (found === undefined && !config['auto.create']) throw missingTable(table);
    const wasDropped = found === undefined && this.#seen.has(quotedName(table));
    if (found === undefined) await this.#refusePartialCopy(table, written[0]?.record);
    if (wasDropped) this.#warnOfDropped(quotedName(table));
    if (found !== undefined && (hasAll(found) || !config['auto.evolve'])) return found;
    const captured = written.filter(({ record }) => isCaptured(record));
    const newValues = captured.flatMap(({ record, cells }) => cells.flatMap((cell) => (found?.get(cell.name) ? [] : { ...cell, record })));
    await requireKnownTypes(this.#context, newValues);
    await this.#connection.sink.defining(table, () => this.#define(table, written));
    return this.describe(table);
  }

  async #refusePartialCopy(table: TableName, first: SinkRecord | undefined): Promise<void> {
    const { config } = this.#context;
    if (first === undefined || !config.isCopy || config['insert.mode'] !== 'upsert') return;
    const exists = async () => (await this.describe(table)) !== undefined;
    await this.#guard.check({ id: this.#mapping.targetOf(first), title: `The table ${quotedName(table)}`, first, exists });
  }

  #warnOfDropped(name: string): void {
    const advice = 'To fill it, stop the connector and delete its offsets.';
    this.#context.warn(`dropped ${name}`, `The table ${name} was dropped or renamed. The new one lacks the earlier rows. ${advice}`);
    this.#context.reportLoss({
      kind: 'lost',
      unit: 'gap',
      place: `the table ${name}`,
      cause: 'A table was dropped or renamed. The new one lacks the earlier rows.',
      remedy: advice,
      warning: `dropped ${name}`,
    });
    // Forget the table, so that a retry does not report the same loss again.
    this.#seen.delete(name);
  }

  async #define(table: TableName, rows: readonly SinkRow[]): Promise<void> {
    const { config, log } = this.#context;
    const dialect = this.#connection.sink;
    // Describe the table again under the lock, because another task may have created or extended it.
    const present = await this.describe(table);
    if (present !== undefined && !config['auto.evolve']) return;
    const added = new Map<string, NewColumn>();
    let first: SinkRow | undefined;
    for (const row of rows) {
      const missing = row.cells.filter(
        (cell) => needsColumn(cell) && !present?.get(cell.name) && !added.has(dialect.identityOf(cell.name)),
      );
      const columns = missing.flatMap((cell) => this.#columnFor(cell, first === undefined));
      // Skip a row whose columns cannot all be created. It is rejected later, and must not keep the other rows from getting their columns.
      if (columns.length < missing.length || (present?.all.length ?? 0) + added.size + columns.length > dialect.maxColumns) continue;
      for (const column of columns) added.set(dialect.identityOf(column.name), column);
      first ??= row;
    }
    if (first === undefined || added.size === 0) return;
    const columns = [...added.values()];
    const { key, record } = first;
    const mark = newMark(this.#context, {
      topic: record.origin.topic,
      names: this.#mapping.namesOf(record),
      key,
      keyTypes: keyTypesOf(record),
      keySince: record.timestamp,
    });
    await dialect.define(table, columns, present ? undefined : { key, comment: withMark('', mark) });
    log.info(present ? 'jdbc.columns-added' : 'jdbc.table-created', { table: quotedName(table), columns: columns.map(({ name }) => name) });
  }

  /**
   * Returns the new column for a value, or none if the database would refuse it. Only the first row's columns can be NOT NULL, because that
   * row has no values for columns that later rows add.
   */
  #columnFor(cell: Cell, isFirstRow: boolean): NewColumn[] {
    const { name, schema, isKey } = cell;
    const definition = this.#connection.sink.definitionOf(name, cell, isKey, this.#mapping.keepsTypes);
    const isRequired = isFirstRow && schema !== undefined && !schema.optional && (schema.default ?? null) === null;
    return definition === undefined ? [] : [{ name, definition, isRequired }];
  }

  /** Fetches a table's columns, and caches them. */
  async describe(table: TableName): Promise<Columns | undefined> {
    const columns = await describeTable(this.#connection, table);
    if (columns === undefined) return undefined;
    if (this.#known.size >= MAX_KNOWN_TABLES) this.forget();
    this.#known.set(quotedName(table), columns);
    if (this.#seen.size < MAX_KNOWN_TABLES) this.#seen.add(quotedName(table));
    return columns;
  }
}
