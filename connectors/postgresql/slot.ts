/** The replication slot, by which the server keeps the changes that are not yet confirmed. */
import { randomBytes } from 'node:crypto';
import { ConnectorError, type Context, OutageError } from 'flotilla/connect';
import type { Config } from './config.ts';
import { Connection, literal, quoted } from './connection.ts';
import { formatLsn, type Int64, type Position, parseLsn } from './position.ts';

export interface Slot {
  readonly confirmed: Int64;
  /** Whether the server has removed WAL or rows that the slot needs. */
  readonly isInvalid: boolean;
  readonly isActive: boolean;
}

export const START_OVER =
  'To start over with a new snapshot, stop the connector, delete its offsets, drop the slot if it exists, and resume the connector.';

export const CURRENT_LSN = 'CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END';

export function inUse(config: Config): OutageError {
  return new OutageError(
    `The replication slot ${config['slot.name']} is in use. The server frees the slot of a dead worker after wal_sender_timeout. ` +
      'If another connector uses it, give this one its own slot.name.',
  );
}

/** @throws ConnectorError if a slot of that name exists for something else */
export async function findSlot(sql: Connection, config: Config): Promise<Slot | undefined> {
  const name = config['slot.name'];
  const [row] = await sql.query<{ plugin: string | null; here: boolean; active: boolean; lsn: string | null; invalid: boolean }>(
    'look for the replication slot',
    // Older servers lack the column `conflicting` and `invalidation_reason`.
    `SELECT plugin, database = current_database() AS here, active, confirmed_flush_lsn AS lsn,
       wal_status = 'lost' OR restart_lsn IS NULL OR to_jsonb(s)->>'conflicting' = 'true'
         OR to_jsonb(s)->>'invalidation_reason' IS NOT NULL AS invalid
     FROM pg_replication_slots s WHERE slot_name = $1`,
    [name],
  );
  if (row === undefined) return undefined;
  if (!row.here) throw new ConnectorError(`The replication slot ${name} does not belong to this database. Choose another slot.name.`);
  if (row.plugin !== 'pgoutput')
    throw new ConnectorError(`The replication slot ${name} uses ${row.plugin}, and only pgoutput can be read. Choose another slot.name.`);
  return { confirmed: parseLsn(row.lsn ?? '0/0'), isInvalid: row.invalid === true, isActive: row.active };
}

/** Returns why the slot cannot deliver all changes from this position on, or undefined if it can. */
export async function gapOf(sql: Connection, config: Config, slot: Slot | undefined, { commit }: Position): Promise<string | undefined> {
  const [subject, offset] = [`The replication slot ${config['slot.name']}`, `the stored offset ${formatLsn(commit)}`];
  if (slot === undefined) return `${subject} does not exist, so the changes since ${offset} are lost.`;
  if (slot.isInvalid) return `${subject} was invalidated, so the changes since ${offset} are lost. Check max_slot_wal_keep_size.`;
  if (slot.confirmed > commit && config['offset.mismatch.strategy'] === 'trust_offset')
    return (
      `${subject} is at ${formatLsn(slot.confirmed)}, past ${offset}. Somebody has read, advanced or replaced it, so changes may be ` +
      'lost. To go on without them, set offset.mismatch.strategy=trust_slot.'
    );
  const [now] = await sql.query<{ lsn: string }>('read the current LSN', `SELECT ${CURRENT_LSN} AS lsn`);
  if (now !== undefined && parseLsn(now.lsn) < commit)
    return `The server's WAL ends at ${now.lsn}, before ${offset}. This is another server, or it was restored from a backup.`;
  return undefined;
}

export async function dropSlot(sql: Connection, config: Config): Promise<void> {
  await sql.query('drop the replication slot', 'SELECT pg_drop_replication_slot($1)', [config['slot.name']]);
}

/**
 * Creates a slot and returns the LSN at which it starts. The server first waits for the transactions that are writing.
 * @param reader Begins a transaction that sees exactly the commits before that LSN.
 * @param isTemporary The slot is only needed for that, since the connector has one.
 */
export async function createSlot(context: Context<Config>, reader?: Connection, isTemporary = false): Promise<Int64> {
  using replication = await Connection.open(context, 'replication');
  const name = isTemporary ? `flotilla_snapshot_${randomBytes(8).toString('hex')}` : context.config['slot.name'];
  const [created] = await replication.query<{ consistent_point: string; snapshot_name: string }>(
    `create the replication slot ${name}`,
    `CREATE_REPLICATION_SLOT ${quoted(name)} ${isTemporary ? 'TEMPORARY' : ''} LOGICAL pgoutput ${reader ? '' : 'NO'}EXPORT_SNAPSHOT`,
  );
  if (created === undefined) throw new OutageError('PostgreSQL did not describe the new replication slot.');
  await reader?.query(
    'begin the snapshot',
    `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT ${literal(created.snapshot_name)}`,
  );
  return parseLsn(created.consistent_point);
}
