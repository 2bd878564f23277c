/** The initial snapshot: reads the rows that already exist in the captured tables. */
import { ConnectorError, OutageError, type SourceBatch, type SourceRecord } from 'flotilla/connect';
import type { Int64 } from '../common/debezium/codec.ts';
import { dotted } from '../common/debezium/filters.ts';
import { overrideOf } from '../common/debezium/keys.ts';
import { repeatsOf, SnapshotMarks } from '../common/debezium/marks.ts';
import { describeTable, type ListedTable, listTables, withoutOverlap } from './catalog.ts';
import { type Connection, qualified, quoted, stateOf, type TextRow } from './connection.ts';
import { type PositionOrigin, toOffset } from './position.ts';
import { findRowSecurity, refuse } from './publication/refusals.ts';
import type { Session } from './session.ts';
import { SnapshotPages } from './snapshot-pages.ts';
import type { Fingerprints } from './staleness/stored.ts';
import { Table } from './table.ts';

/** The database state that an initial snapshot reads, and the table at which it starts. */
export interface Snapshot {
  /** A connection whose open transaction sees the database as it was at `lsn`. */
  readonly reader: Connection;
  readonly lsn: Int64;
  /** The OID of the first table to read. Tables with lower OIDs have been read already. */
  readonly from: number;
  /** Whether an earlier snapshot was interrupted at that table. */
  readonly isResumed?: boolean;
  /** True if the rows of partitions are reported under the name of their partitioned table. */
  readonly isViaRoot: boolean;
  /** The timeline, publication and captured tables to store in the offsets. Undefined for a snapshot without a replication slot. */
  readonly origin?: PositionOrigin;
  /** The tables' fingerprints, which are stored with the first batch. Undefined for a snapshot without a replication slot. */
  readonly fingerprints?: Fingerprints;
}

/**
 * Yields the rows of the captured tables in OID order. Each batch's offset names the table that is being read, and the last one marks the
 * snapshot as complete.
 */
export async function* readSnapshot(session: Session, snapshot: Snapshot): AsyncGenerator<SourceBatch> {
  const { reader, lsn, from, isViaRoot, origin, fingerprints } = snapshot;
  const { config, filters, events, partition, log } = session;
  const captured = withoutOverlap((await listTables(reader)).filter(filters.table), isViaRoot);
  const tables = captured.filter((table) => table.oid >= from && filters.snapshot(table));
  refuse(findRowSecurity(tables));
  if (config['snapshot.locking.mode'] === 'shared') for (const table of tables) await lock(reader, table);
  log.info('postgresql.snapshot-started', { tables: tables.length });
  const begun = tables.find(({ oid }) => oid === from);
  if (snapshot.isResumed && begun !== undefined) session.warn('snapshot repeats', repeatsOf(dotted(begun)));
  const [state] = await reader.query<{ id: string }>('begin the snapshot', 'SELECT pg_snapshot_xmax(pg_current_snapshot())::xid AS id');
  const transaction = { id: Number(state?.id), time: events.readClock(), previous: null };
  const marks = new SnapshotMarks((table: Table, row: TextRow, mark) =>
    events.read(table, row, events.source(table.description, transaction, lsn, mark)),
  );
  const pages = new SnapshotPages(marks, fingerprints);
  const batchOf = (records: readonly SourceRecord[], snapshotFrom?: number): SourceBatch => ({
    records,
    partition,
    offset: toOffset({ commit: lsn, snapshotFrom, origin }),
    otherOffsets: fingerprints?.takeChanges(),
  });
  for (const listed of tables) {
    await lock(reader, listed);
    const table = new Table(await describeTable(reader, listed), session);
    const rows = reader.rows(`read ${dotted(listed)}`, selectOf(session, listed, table)).batches(config['max.batch.size']);
    const isOverridden = overrideOf(config, dotted(listed)) !== undefined;
    for await (const records of pages.of(table, isOverridden ? withoutMisfits(table, rows) : rows)) {
      if (records.length > 0) yield batchOf(records, listed.oid);
      events.readClock();
    }
  }
  yield batchOf(pages.end());
  log.info('postgresql.snapshot-completed', { tables: tables.length });
}

/** Passes on the rows of a user's statement. It fails at a NULL in a required column, which would become that column's zero. */
async function* withoutMisfits(table: Table, batches: AsyncIterable<readonly TextRow[]>): AsyncGenerator<readonly TextRow[]> {
  for await (const rows of batches) {
    if (!rows.every((row) => table.fits(row)))
      throw new ConnectorError(
        `The statement for ${dotted(table.description)} in snapshot.select.statement.overrides gives NULL for a NOT NULL column, or a ` +
          'label that an enum lacks. Select a value, or name the column in column.exclude.list.',
      );
    yield rows;
  }
}

/**
 * Locks a table against ALTER TABLE. Throws an OutageError if the table was rewritten since the snapshot began, because it would look empty
 * to the snapshot's transaction. The retry then uses a newer snapshot.
 */
async function lock(reader: Connection, table: ListedTable): Promise<void> {
  const changed = new OutageError(`The table ${dotted(table)} was altered during the snapshot. The snapshot continues from a newer state.`);
  await reader.query(`read ${dotted(table)}`, `SELECT FROM ${sourceOf(table)} LIMIT 0`).catch((error: unknown) => {
    throw stateOf(error) === '42P01' || stateOf(error) === '3F000' ? changed : error;
  });
  // Detect a rewrite or a rename by comparing pg_class, which this transaction sees as of its snapshot, with `pg_relation_filenode` and the
  // cast to regclass, which see the current state.
  const rewritten = await reader.query(
    `read ${dotted(table)}`,
    `SELECT FROM pg_class WHERE oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree($1::oid)) || $1::oid)
       AND (relfilenode <> pg_relation_filenode(oid) OR $2::regclass <> $1::oid)`,
    [table.oid, qualified(table)],
  );
  if (rewritten.length > 0) throw changed;
}

/** The FROM item for a table. ONLY leaves out the tables that inherit from it, because those have their own topics. */
export const sourceOf = (table: ListedTable) => `${table.isPartitioned ? '' : 'ONLY '}${qualified(table)}`;

/** Builds the SELECT for a table. It has NULL in place of uncaptured columns, so the user needs no privilege to read those. */
function selectOf({ config }: Session, listed: ListedTable, { description, used }: Table): string {
  const columns = description.columns.map(({ name }, at) => (used.has(at) ? quoted(name) : 'NULL'));
  return `SELECT ${columns.join(', ')} FROM ${overrideOf(config, dotted(listed)) ?? sourceOf(listed)}`;
}
