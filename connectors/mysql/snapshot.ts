/** The initial snapshot: reads the rows that already exist in the captured tables. */

import { isDeepStrictEqual } from 'node:util';
import { ConnectorError, type SourceBatch, type SourceRecord } from 'flotilla/connect';
import { assert } from '../common/assert.ts';
import { repeatsOf, SnapshotMarks } from '../common/debezium/marks.ts';
import { timeOf } from '../common/debezium/records.ts';
import type { Catalog } from './catalog.ts';
import { bytesOf, errnoOf, qualified, quoted } from './connection.ts';
import { type StatementChange, type TableName, tableChanges } from './ddl/index.ts';
import { describeTable, MISSING } from './describe.ts';
import type { ChangeOrigin } from './events.ts';
import { dottedName, inSchema } from './filters.ts';
import type { Session } from './session.ts';
import { alteredError, type SnapshotView } from './snapshot-view.ts';
import { CapturedTable } from './table.ts';
import type { CellRow } from './types/cell.ts';

/** The server's error for a table that was rebuilt or truncated after the transaction began. */
const REBUILT = 1412;
/**
 * A batch is yielded once it has this many bytes. A snapshot that is smaller than this is stored as one batch, so a crash cannot repeat
 * part of it.
 */
const BATCH_BYTES = 32 << 10;
/** A table without a key goes into one batch up to this size, because rows that a crash repeats would stay in copies twice. */
const KEYLESS_BATCH_BYTES = 8 << 20;
const KEYLESS_BATCH_ROWS = 50_000;
const ANNOUNCED_AT_ONCE = 100;

function originOf({ events }: Session, { position: { file, pos } }: SnapshotView): ChangeOrigin {
  return { time: timeOf(Math.floor(events.readClock().ms / 1_000) * 1e6), serverId: 0, gtid: null, file, pos, thread: null, query: null };
}

/**
 * Yields the rows of the captured tables in name order, starting with the table `from`. Each batch's offset names the table that is being
 * read, and the last one marks the snapshot as complete.
 */
export async function* readSnapshot(session: Session, catalog: Catalog, view: SnapshotView, from: string): AsyncGenerator<SourceBatch> {
  const { config, filters, events, context } = session;
  const isWanted = (name: TableName) => filters.captures(name) && filters.snapshot(inSchema(name)) && dottedName(name) >= from;
  const failure = view.failures.find(({ name }) => isWanted(name));
  if (failure !== undefined) throw new ConnectorError(`The table ${dottedName(failure.name)} cannot be captured. ${failure.reason}`);
  const tables = view.tables.map(({ table }) => table).filter((table) => isWanted(table) && !table.sequence);
  context.log.info('mysql.snapshot-started', { tables: tables.length });
  if (from !== '') context.warn('snapshot repeats', repeatsOf(from));
  session.assertConfirmed(view.reader);
  const origin = originOf(session, view);
  const marks = new SnapshotMarks((table: CapturedTable, row: CellRow, mark) =>
    events.read(table, row, events.source(table.definition.database, table.definition.name, origin, 0, mark)),
  );
  const records: SourceRecord[] = [];
  let bytes = 0;
  // Rolling back to this savepoint after each table releases its metadata lock, but keeps the transaction's snapshot.
  await view.reader.query('SAVEPOINT unlocked');
  for (const definition of tables) {
    const table = new CapturedTable(definition, session, await session.collations.fetch(view.reader, definition));
    assert(view.definitions.table(definition) === definition, `The definition of ${table.name} does not hold at the snapshot's position.`);
    await lockDefinition(session, view, table);
    try {
      for await (const raw of view.reader.rows(table.select).batches(config['max.batch.size'])) {
        events.readClock();
        const rows = raw.map((row) => table.rowOfResult(row));
        for (const record of marks.add(table, rows)) records.push(record);
        for (const row of raw) bytes += bytesOf(row);
        if (records.length < config['max.batch.size'] && bytes < BATCH_BYTES) continue;
        if (table.keySchema === undefined && bytes < KEYLESS_BATCH_BYTES && records.length < KEYLESS_BATCH_ROWS) continue;
        bytes = 0;
        yield catalog.batch(records.splice(0), { ...view.position, snapshotFrom: table.name });
      }
    } catch (error) {
      throw errnoOf(error) === REBUILT ? alteredError(definition) : error;
    }
    await view.reader.query('ROLLBACK TO unlocked');
  }
  await view.release();
  yield catalog.batch([...records, ...marks.end()], view.position);
  context.log.info('mysql.snapshot-completed', { tables: tables.length });
}

/** Takes the table's metadata lock, which blocks ALTER TABLE, and checks that the table has not been altered since the snapshot began. */
async function lockDefinition({ server }: Session, { reader }: SnapshotView, { definition }: CapturedTable): Promise<void> {
  await reader.query(`SELECT 1 FROM ${qualified(definition)} LIMIT 0`).catch((error) => {
    throw MISSING.includes(errnoOf(error)) ? alteredError(definition) : error;
  });
  const now = await describeTable(reader, server, definition);
  if (typeof now === 'string' || !isDeepStrictEqual(now.table.columns, definition.columns)) throw alteredError(definition);
}

/** Yields schema change records with the DDL that would create the tracked databases and tables, as Debezium's snapshot does. */
export function* announceTables(session: Session, catalog: Catalog, view: SnapshotView): Generator<SourceBatch> {
  const { events, server, config } = session;
  if (!config['include.schema.changes']) return;
  const origin = originOf(session, view);
  const recordOf = (database: string, ddl: string, change?: StatementChange & { readonly name: { readonly name: string } }) => {
    const source = events.source(database, change?.name.name ?? null, origin, 0, 'true');
    return events.schemaChange(database, ddl, change === undefined ? [] : tableChanges([change]), source);
  };
  const { character_set_server: charset, collation_server: collation } = server.variables;
  const records: SourceRecord[] = [recordOf('', `SET character_set_server=${charset}, collation_server=${collation}`)];
  for (const { table: name } of view.tables)
    records.push(recordOf(name.database, `DROP TABLE IF EXISTS ${qualified(name)}`, { kind: 'drop', name }));
  for (const [database, tables] of Map.groupBy(view.tables, ({ table }) => table.database)) {
    const locale = `CHARSET ${view.definitions.database(database)?.charset} COLLATE ${view.collations.get(database)}`;
    const name = quoted(database);
    for (const ddl of [`DROP DATABASE IF EXISTS ${name}`, `CREATE DATABASE ${name} ${locale}`, `USE ${name}`])
      records.push(recordOf(database, ddl));
    for (const { ddl, table } of tables) {
      records.push(recordOf(database, ddl, { kind: 'create', name: table, table }));
      if (records.length >= ANNOUNCED_AT_ONCE) yield catalog.batch(records.splice(0), { ...view.position, snapshotFrom: '' });
    }
  }
  yield catalog.batch(records, { ...view.position, snapshotFrom: '' });
}
