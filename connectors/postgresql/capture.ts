/** One run of the task: decides where to start, takes a snapshot if one is due, and then streams. */
import { ConnectorError, type SourceBatch, type SourceContext } from 'flotilla/connect';
import { describeServer, listTables, walLevelProblem, withoutOverlap } from './catalog.ts';
import type { Config } from './config.ts';
import { Connection } from './connection.ts';
import { Events } from './events.ts';
import { filtersOf } from './filters.ts';
import { formatLsn, type Position, parseLsn, positionOf } from './position.ts';
import { preparePublication, warnAboutPublication } from './publication.ts';
import type { Session } from './session.ts';
import { CURRENT_LSN, createSlot, dropSlot, findSlot, gapOf, inUse, type Slot, START_OVER } from './slot.ts';
import { readSnapshot } from './snapshot.ts';
import { streamChanges } from './stream.ts';

export async function* capture(context: SourceContext<Config>): AsyncGenerator<SourceBatch> {
  const { config, log } = context;
  const mode = config['snapshot.mode'];
  const partition = { server: config['topic.prefix'] };
  const offset = context.offset(partition);
  const stored = offset && positionOf(offset);
  if (offset !== undefined && stored === undefined) throw new ConnectorError(`The stored offset has no valid lsn. ${START_OVER}`);
  using sql = await Connection.open(context);
  const server = await describeServer(sql);
  const [filters, events] = [filtersOf(config), new Events(context)];
  const session: Session = { context, config, log, sql, server, partition, filters, events, moneyScale: server.moneyScale };
  if (mode === 'initial_only') {
    if (stored === undefined || stored.snapshotFrom !== undefined) yield* snapshotOnly(session);
    return;
  }
  const problem = walLevelProblem(server);
  if (problem !== undefined) throw new ConnectorError(problem);
  const { slot, position } = await checkSlot(session, stored);
  const tables = await listTables(sql, filters);
  const isViaRoot = await preparePublication(context, sql, tables, position !== undefined);
  await warnAboutPublication(context, sql, withoutOverlap(tables, isViaRoot));
  if (mode === 'no_data' || mode === 'never') {
    yield* streamChanges(session, {
      commit: position?.commit ?? slot?.confirmed ?? (await createSlot(context)),
      partial: position?.partial,
    });
  } else if (mode === 'always' || position === undefined || position.snapshotFrom !== undefined) {
    yield* streamChanges(session, yield* snapshot(session, slot, position, isViaRoot));
  } else yield* streamChanges(session, position);
}

/** Returns the slot and the position if they can be used. @throws ConnectorError if changes are lost, unless that is allowed */
async function checkSlot(
  { sql, config, log }: Session,
  stored: Position | undefined,
): Promise<{ slot?: Slot | undefined; position?: Position }> {
  const slot = await findSlot(sql, config);
  if (slot?.isActive) throw inUse(config);
  const gap = stored && (await gapOf(sql, config, slot, stored));
  if (gap !== undefined && config['snapshot.mode'] !== 'when_needed') throw new ConnectorError(`${gap} ${START_OVER}`);
  if (gap !== undefined)
    log.warn('postgresql.changes-lost', { reason: gap, advice: 'A new snapshot follows. It does not report deletes.' });
  if (slot === undefined || slot.isInvalid) {
    if (slot !== undefined) await dropSlot(sql, config);
    return {};
  }
  if (stored === undefined || gap !== undefined) return { slot };
  if (slot.confirmed <= stored.commit) return { slot, position: stored };
  log.warn('postgresql.changes-skipped', { from: formatLsn(stored.commit), to: formatLsn(slot.confirmed) });
  return { slot, position: { ...stored, commit: slot.confirmed } };
}

/** Returns the position at which the snapshot was taken. */
async function* snapshot(session: Session, slot: Slot | undefined, earlier: Position | undefined, isViaRoot: boolean) {
  const { context, config } = session;
  const from = earlier?.snapshotFrom ?? 0;
  await context.sleep(config['snapshot.delay.ms']);
  using reader = await Connection.open(context);
  const lsn = await createSlot(context, reader, slot !== undefined);
  // The topics have rows of an earlier state. The changes up to the new state come first, or a deleted row would stay there.
  if (earlier !== undefined) yield* streamChanges(session, { ...earlier, snapshotFrom: from }, lsn);
  yield* readSnapshot(session, { reader, lsn, from, isViaRoot });
  reader.close();
  await context.sleep(config['streaming.delay.ms']);
  return { commit: lsn };
}

/** Needs no slot and no publication, so nothing holds WAL back afterwards. */
async function* snapshotOnly(session: Session): AsyncGenerator<SourceBatch> {
  const { context, config, sql: reader } = session;
  await context.sleep(config['snapshot.delay.ms']);
  await reader.query('begin the snapshot', 'BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
  const [now] = await reader.query<{ lsn: string }>('begin the snapshot', `SELECT ${CURRENT_LSN} AS lsn`);
  yield* readSnapshot(session, { reader, lsn: parseLsn(now?.lsn ?? '0/0'), from: 0, isViaRoot: config['publish.via.partition.root'] });
}
