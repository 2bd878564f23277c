/**
 * Handles the SQL statements in the binlog. A statement can change table definitions, produce records, or change rows without row events,
 * which makes their table stale.
 */
import { ConnectorError, type SourceRecord } from 'flotilla/connect';
import { type Event, formatPosition } from './binlog/event.ts';
import type { Catalog } from './catalog.ts';
import { qualified, quoted } from './connection.ts';
import { applyStatement, type Statement, type StatementChange, type TableName, tableChanges } from './ddl/index.ts';
import type { ChangeOrigin } from './events.ts';
import { dottedName, isBuiltIn, recordKeyOf } from './filters.ts';
import { problemsOf, showTableFindings, tableFindings } from './findings.ts';
import { GAPS, reportGap } from './gaps.ts';
import type { Snapshots } from './incremental/snapshots.ts';
import { decodeStatement } from './lookahead.ts';
import { type Progress, STATEMENTS } from './progress.ts';
import type { Relations } from './relations.ts';
import type { Session } from './session.ts';
import { lacksChanges, requireLoggedTables } from './unlogged.ts';

const SKIP_UNREADABLE = 'schema.history.internal.skip.unparseable.ddl';
const INDIRECT_CHANGES = 'It names only other tables, but their triggers, views or functions may have changed captured ones.';

/** Handles the SQL statements in the binlog: updates the catalog, produces records, and marks tables as stale. */
export class Statements {
  readonly #session: Session;
  readonly #catalog: Catalog;
  readonly #relations: Relations;
  readonly #progress: Progress;
  readonly #snapshots: Snapshots;

  constructor(session: Session, catalog: Catalog, relations: Relations, progress: Progress, snapshots: Snapshots) {
    this.#session = session;
    this.#catalog = catalog;
    this.#relations = relations;
    this.#progress = progress;
    this.#snapshots = snapshots;
  }

  /** Adds the statement's records to `records`. */
  async apply(records: SourceRecord[], event: Event, origin: ChangeOrigin): Promise<void> {
    const session = this.#session;
    const catalog = this.#catalog;
    if (!this.#progress.isNew(STATEMENTS, 0)) return;
    const statement = await decodeStatement(session, event);
    const changes = applyStatement(catalog.definitions, statement, session.filters.follows);
    if (changes.length === 0) return;
    catalog.note(changes);
    this.#snapshots.note(changes);
    this.#relations.forget();
    for (const change of changes) {
      this.#snapshots.stale.follow(change);
      if (change.kind === 'dml') this.#checkDml(change.names, event);
      else if (change.kind === 'unreadable') this.#checkUnreadable(change.reason, event);
      else if (change.kind === 'truncate') await this.#truncate(records, change.name, event, origin);
      else if (change.kind === 'unlogged-rows') this.#countGap(change.name, `Rows came or went by ${change.cause}, which logs none.`);
      else if (change.kind === 'drop' && !change.wasMissing) this.#countGap(change.name, 'A table was dropped, which gives no deletes.');
      else if (change.kind === 'rename') this.#checkRename(change);
      else if (change.kind === 'alter') await this.#checkCollations(change);
    }
    await this.#checkTables(changes);
    if (session.config['include.schema.changes']) for (const change of changes) this.#announce(records, statement, change, changes, origin);
  }

  /** Checks all tables again if a statement has changed one that a check objects to, before or after. */
  async #checkTables(changes: readonly StatementChange[]): Promise<void> {
    const session = this.#session;
    const { definitions } = this.#catalog;
    const versions = changes.flatMap((change) => ['table' in change && change.table, 'previous' in change && change.previous]);
    const touched = versions.filter((table) => typeof table === 'object');
    if (problemsOf(tableFindings(session, touched)).length > 0) showTableFindings(session, definitions.tables());
    if (touched.some((table) => lacksChanges(session, table)))
      await requireLoggedTables(session, this.#snapshots.stale, definitions.tables());
  }

  /** A statement for other tables may have changed any captured one too, because the binlog does not say what it has set off. */
  #checkDml(names: readonly TableName[], event: Event): void {
    const session = this.#session;
    const { stale } = this.#snapshots;
    const tables = names.filter(session.filters.captures);
    if (tables.length > 0 || names.length === 0) reportGap(session, stale, GAPS.statement, { event, tables });
    else if (!names.every(isHousekeeping)) reportGap(session, stale, GAPS.statement, { event, detail: INDIRECT_CHANGES });
  }

  /**
   * Fails the task at a statement that cannot be parsed, unless the user allows skipping it. If it is skipped, every table is stale, and
   * its definition is marked unknown, so that it is fetched from the server again.
   */
  #checkUnreadable(reason: string, event: Event): void {
    const what = `The connector cannot tell which tables the statement at ${formatPosition(event)} changes. ${reason}`;
    if (!this.#session.config[SKIP_UNREADABLE]) throw new ConnectorError(`${what} To continue, set ${SKIP_UNREADABLE}=true.`);
    this.#snapshots.stale.markAll(`The connector cannot tell which tables the statement at ${formatPosition(event)} changes.`);
    for (const table of this.#catalog.definitions.tables()) this.#catalog.forget(table);
  }

  async #truncate(records: SourceRecord[], name: TableName, event: Event, origin: ChangeOrigin): Promise<void> {
    const { filters, events } = this.#session;
    if (!filters.captures(name)) return;
    const definition = this.#catalog.definitions.table(name) ?? (await this.#relations.lookUp(name, this.#progress.place));
    if (typeof definition === 'string')
      return reportGap(this.#session, this.#snapshots.stale, GAPS.columns, { event, tables: [name], detail: definition });
    const table = await this.#relations.captured(definition);
    events.addTruncate(records, table, events.source(definition.database, definition.name, origin));
  }

  /**
   * Resyncs a table if a text column has a new collation, because views learn the collation only from records. A table without a key is
   * skipped, since no view reads it.
   */
  async #checkCollations({ previous, table, details }: StatementChange & { kind: 'alter' }): Promise<void> {
    const session = this.#session;
    const { filters, collations } = session;
    const redefined = details.redefinedColumns.map((name) => name.toLowerCase());
    const texts = previous.columns.flatMap(({ name, charset }) => (charset === undefined ? [] : name.toLowerCase()));
    const suspects = texts.filter((name) => redefined.includes(name));
    if (suspects.length === 0 || !filters.captures(table) || recordKeyOf(filters, table).length === 0) return;
    const before = collations.lastOf(table);
    if (before === undefined) return this.#snapshots.stale.markWritten([table], 'One of its texts may have a new collation.');
    const after = await session.withConnection((sql) => collations.fetch(sql, table));
    const changed = suspects.find((name) => before.has(name) && before.get(name) !== after.get(name));
    if (changed !== undefined) this.#snapshots.stale.mark(table, `Its column ${changed} has a new collation.`);
  }

  #checkRename({ name, from }: StatementChange & { kind: 'rename' }): void {
    // An unfinished snapshot continues in name order, so it could miss a renamed table. Restart it from the first table.
    if (this.#progress.snapshotFrom !== undefined && this.#session.filters.captures(name)) this.#progress.snapshotFrom = '';
    this.#countGap(from, 'A table was renamed, which gives no deletes under its old name.');
    this.#countGap(name, 'A table was renamed, and its new topic lacks the rows that it had.');
  }

  /** Counts rows that came or went without records. A resync repairs the copies, but consumers never get those changes. */
  #countGap(name: TableName, cause: string): void {
    const { filters, context } = this.#session;
    if (!filters.captures(name)) return;
    context.reportLoss({ kind: 'ignored', unit: 'gap', place: dottedName(name), cause, remedy: 'A resync repairs the copies.' });
  }

  /**
   * Adds the schema change record for one effect of a statement. As in Debezium, a statement gets a record for each table or database that
   * it changes.
   */
  #announce(
    records: SourceRecord[],
    statement: Statement,
    change: StatementChange,
    all: readonly StatementChange[],
    origin: ChangeOrigin,
  ): void {
    const { filters, events } = this.#session;
    if (change.kind === 'dml' || change.kind === 'unreadable' || change.kind === 'truncate' || change.kind === 'unlogged-rows') return;
    if (change.kind === 'drop-database' || 'database' in change) {
      const database = 'database' in change ? change.database.name : change.name;
      if (filters.database(database)) records.push(events.schemaChange(database, statement.sql, [], events.source(database, null, origin)));
      return;
    }
    const { database } = change.name;
    const isFollowed = filters.follows(change.name) || (change.kind === 'rename' && filters.follows(change.from));
    if (!isFollowed || all.some(({ kind }) => kind === 'drop-database')) return;
    const tables = new Set(all.flatMap((each) => ('name' in each && typeof each.name === 'object' ? each.name.name : [])));
    const source = events.source(database, [...tables].join(), origin);
    records.push(events.schemaChange(database, ddlOf(statement, change, all.length), tableChanges([change]), source));
  }
}

/** Hosted servers write their heartbeats to built-in databases as statements, and pt-table-checksum does so with its own table. */
function isHousekeeping(table: TableName): boolean {
  return isBuiltIn(table.database) || dottedName(table) === 'percona.checksums';
}

/** Returns the DDL for one change's record. A DROP or RENAME of several tables is split, so that a consumer can run each record's DDL. */
function ddlOf({ sql, database }: Statement, change: StatementChange, changes: number): string {
  if (change.kind === 'drop')
    return `DROP TABLE ${/\b(?:IF\s+EXISTS|OR\s+REPLACE)\b/i.test(sql) ? 'IF EXISTS ' : ''}${qualified(change.name)}`;
  if (change.kind !== 'rename' || changes === 1) return sql;
  const asWritten = (part: string) => (/^\w+$/.test(part) && !sql.includes(quoted(part)) ? part : quoted(part));
  const nameOf = (table: TableName) => (table.database === database ? [table.name] : [table.database, table.name]).map(asWritten).join('.');
  return `RENAME TABLE ${nameOf(change.from)} TO ${nameOf(change.name)}`;
}
