/** One run of the task: decides where to start, takes a snapshot if one is due, and then streams. */

import { ConnectorError, type SourceBatch, type SourceContext } from 'flotilla/connect';
import { lostPositionAdvice, mayContinueFromNow } from '../common/debezium/resync/lost-position.ts';
import { NO_OFFSET } from '../common/debezium/topic-contents.ts';
import { SHARED_TOPIC, type TopicNames } from '../common/debezium/topic-names.ts';
import { untilStored } from '../common/until-stored.ts';
import { FIRST_POSITION } from './binlog/dump.ts';
import { Catalog } from './catalog.ts';
import { type Config, takesSnapshots } from './config.ts';
import type { Table, TableName } from './ddl/index.ts';
import { listTables } from './describe.ts';
import { dottedName, inSchema, parseCaptureFilter, recordKeyOf } from './filters.ts';
import { showServerFindings, showTableFindings } from './findings.ts';
import type { Flavor } from './gtids.ts';
import { Snapshots } from './incremental/snapshots.ts';
import { completeDefinitions } from './lookahead.ts';
import { type Position, parseOffset, START_OVER } from './position.ts';
import { PositionLost, resumePosition } from './resume.ts';
import { binlogProblem, listBinlogFiles, withGtids } from './server.ts';
import { Session } from './session.ts';
import { announceTables, readSnapshot } from './snapshot.ts';
import { openView, type SnapshotView } from './snapshot-view.ts';
import type { StaleMarks } from './stale/marks.ts';
import { streamChanges } from './stream.ts';
import { checkServerLogging, requireLoggedTables } from './unlogged.ts';

export async function* capture(context: SourceContext<Config>, connector: Flavor, topics: TopicNames): AsyncGenerator<SourceBatch> {
  const { 'snapshot.mode': mode, 'topic.prefix': server } = context.config;
  const offset = context.offset({ server });
  const stored = offset && parseOffset(offset);
  if (offset !== undefined && stored === undefined) throw new ConnectorError(`The stored offset is malformed. ${START_OVER}`);
  if (mode === 'initial_only' && stored !== undefined && stored.snapshotFrom === undefined) return;
  if (mode.endsWith('recovery') && stored === undefined)
    throw new ConnectorError(`With snapshot.mode=${mode}, the connector needs an offset. Set one, or choose another mode.`);
  const session = await Session.open(context, connector, topics);
  const catalog = new Catalog(session);
  for await (const batch of captureInMode(session, catalog, stored)) {
    catalog.handOver(batch);
    yield batch;
  }
}

/** Runs what `snapshot.mode` asks for. */
async function* captureInMode(session: Session, catalog: Catalog, stored: Position | undefined): AsyncGenerator<SourceBatch> {
  const problem = binlogProblem(session.server);
  using snapshots = new Snapshots(session, catalog);
  await reserveTopics(session, snapshots.stale);
  if (session.config['snapshot.mode'] === 'initial_only') {
    const earlier =
      stored && problem === undefined ? await resume(session, catalog, snapshots.stale, stored).catch(adviseReset) : undefined;
    yield* snapshot(session, catalog, snapshots, earlier);
    return;
  }
  if (problem !== undefined) throw new ConnectorError(problem);
  await showServerFindings(session);
  await snapshots.checkSignalTable();
  let batches = captureFrom(session, catalog, snapshots, stored);
  for (let losses = 0; ; losses++)
    try {
      return yield* batches;
    } catch (error) {
      if (!(error instanceof PositionLost)) throw error;
      // A second loss fails the task. Otherwise a binlog that expires sooner than a snapshot ends would cause one snapshot after another.
      const next = losses === 0 ? await replaceLostPosition(session, catalog, snapshots, error) : undefined;
      if (next === undefined) throw new ConnectorError(`${error.message} ${lostPositionAdvice(session.context.name)}`, { cause: error });
      batches = next;
    }
}

/** Fails if the server does not log a captured table. It first stores that table as stale, because it lacks changes for good. */
async function* requireLoggingServer(
  session: Session,
  catalog: Catalog,
  stale: StaleMarks,
  position: Position | undefined,
): AsyncGenerator<SourceBatch> {
  const unlogged = await checkServerLogging(session);
  if (unlogged === undefined) return;
  if (position !== undefined) {
    for (const name of unlogged.tables) stale.mark(name, 'The server did not log its changes for a time.');
    yield* untilStored(session.context, await stale.withMarks(catalog.batch([], position)));
  }
  throw unlogged.error;
}

/** Checks the definitions with which a snapshot or the stream begins. */
async function checkTables(session: Session, stale: StaleMarks, tables: readonly Table[]): Promise<void> {
  showTableFindings(session, tables);
  if (session.config['snapshot.mode'] !== 'initial_only') await requireLoggedTables(session, stale, tables);
}

function adviseReset(error: unknown): never {
  throw error instanceof PositionLost ? new ConnectorError(`${error.message} ${START_OVER}`, { cause: error }) : error;
}

async function reserveTopics({ topics, filters, withConnection }: Session, stale: StaleMarks): Promise<void> {
  const tables = (await withConnection((sql) => listTables(sql, filters))).filter(filters.captures);
  for (const { schema, name } of await topics.reserve(tables.map(inSchema))) stale.mark({ database: schema, name }, SHARED_TOPIC);
}

/**
 * Marks all tables as stale, and returns the batches from a new position on: the present one if resyncs will read the rows, or else that of
 * a new snapshot. Returns undefined if neither the configuration nor a command allows that.
 */
async function replaceLostPosition(session: Session, catalog: Catalog, snapshots: Snapshots, { message }: PositionLost) {
  const { context, config } = session;
  const isResynced = await mayContinueFromNow(context);
  if (!isResynced && config['snapshot.mode'] !== 'when_needed' && config['snapshot.mode'] !== 'always') return undefined;
  const cause = 'The stored position was lost. The topics lack the changes since then, also the deletes.';
  context.reportLoss({ kind: 'lost', unit: 'gap', place: 'the binlog', cause, remedy: 'A resync repairs the copies.', detail: message });
  await snapshots.stale.markGap(catalog.storedTables, cause);
  return isResynced ? captureFromNow(session, catalog, snapshots) : captureFrom(session, catalog, snapshots, undefined);
}

async function* captureFromNow(session: Session, catalog: Catalog, snapshots: Snapshots): AsyncGenerator<SourceBatch> {
  const view = await openView(session, false);
  view[Symbol.dispose]();
  catalog.replace(view.definitions);
  yield* requireLoggingServer(session, catalog, snapshots.stale, view.position);
  await checkTables(session, snapshots.stale, view.definitions.tables());
  yield* streamChanges(session, catalog, snapshots, view.position);
}

async function* captureFrom(
  session: Session,
  catalog: Catalog,
  snapshots: Snapshots,
  stored: Position | undefined,
): AsyncGenerator<SourceBatch> {
  const { config } = session;
  let position = stored && (await resume(session, catalog, snapshots.stale, stored));
  yield* requireLoggingServer(session, catalog, snapshots.stale, position);
  if (position === undefined && config['snapshot.mode'] === 'never') {
    position = await findOldestPosition(session, catalog);
    await snapshots.stale.markWritten(catalog.definitions.tables(), NO_OFFSET);
  }
  const isDue = takesSnapshots(config) && (config['snapshot.mode'] === 'always' || position?.snapshotFrom !== undefined);
  if (position === undefined || isDue) {
    position = yield* snapshot(session, catalog, snapshots, position);
    await session.context.sleep(config['streaming.delay.ms']);
  } else await checkTables(session, snapshots.stale, catalog.definitions.tables());
  yield* streamChanges(session, catalog, snapshots, { ...position, snapshotFrom: undefined });
}

/**
 * Validates the stored position, and loads the table definitions that apply there into the catalog. Returns the position to continue from.
 */
async function resume(session: Session, catalog: Catalog, stale: StaleMarks, stored: Position): Promise<Position> {
  const position = await resumePosition(session, stored);
  const { lists } = catalog;
  const isTrusted = catalog.restore(stored);
  if (isTrusted && lists === session.filters.lists) return position;
  // Without stored lists, the connector has not run yet and takes over from Debezium.
  if (!isTrusted && lists !== undefined)
    await stale.markGap(catalog.storedTables, 'The offset was moved, so changes may have been skipped.');
  await completeDefinitions(session, catalog.definitions, position);
  catalog.replace(catalog.definitions);
  if (lists === undefined || lists === session.filters.lists) return position;
  const { config } = session;
  const lacksRows = takesSnapshots(config) && config['snapshot.mode'] !== 'always' && position.snapshotFrom === undefined;
  await stale.markAdded(findUnlisted(catalog, lists), lacksRows);
  return position.snapshotFrom === undefined ? position : { ...position, snapshotFrom: '' };
}

/** Returns the tables that `lists`, an earlier version of the include and exclude lists, did not capture. */
function findUnlisted({ definitions }: Catalog, lists: string): TableName[] {
  const wasCaptured = parseCaptureFilter(lists);
  const tables = [...definitions.tables().filter(({ sequence }) => !sequence), ...definitions.unknownTables()];
  return tables.filter((name) => !wasCaptured(name));
}

/** Returns the start of the oldest binlog file, and loads the definitions that apply there into the catalog. */
async function findOldestPosition(session: Session, catalog: Catalog): Promise<Position> {
  const position = await session.withConnection(async (sql) => {
    const [file = ''] = await listBinlogFiles(sql);
    return withGtids(sql, session.server, { file, pos: FIRST_POSITION, origin: session.server.identity });
  });
  await completeDefinitions(session, catalog.definitions, position);
  catalog.replace(catalog.definitions);
  return position;
}

/**
 * Takes a snapshot, and returns its position. In a mode such as `no_data`, it reads only definitions. `earlier` is the position that the
 * topics already reflect, if any.
 */
async function* snapshot(
  session: Session,
  catalog: Catalog,
  snapshots: Snapshots,
  earlier: Position | undefined,
): AsyncGenerator<SourceBatch, Position> {
  const { context, config } = session;
  await context.sleep(config['snapshot.delay.ms']);
  using view = await openView(session, takesSnapshots(config));
  // If the topics already have rows, first stream the changes up to the new snapshot. Otherwise a row that was deleted in between would
  // stay in its topic.
  const begun = earlier && { ...earlier, snapshotFrom: earlier.snapshotFrom ?? '' };
  const from = (begun && (yield* streamChanges(session, catalog, snapshots, begun, view.position)).snapshotFrom) ?? '';
  catalog.replace(view.definitions);
  await checkTables(session, snapshots.stale, view.definitions.tables());
  if (earlier === undefined && config['snapshot.mode'] !== 'initial_only')
    await snapshots.stale.markWritten(view.definitions.tables(), NO_OFFSET);
  if (earlier?.snapshotFrom !== undefined) await markDoubledTables(session, snapshots.stale, view, from);
  yield* snapshots.stale.storedWith(readView(session, catalog, view, from));
  return view.position;
}

async function* readView(session: Session, catalog: Catalog, view: SnapshotView, from: string): AsyncGenerator<SourceBatch> {
  if (from === '') yield* announceTables(session, catalog, view);
  if (takesSnapshots(session.config)) yield* readSnapshot(session, catalog, view, from);
}

/** Marks the tables without a key of which an interrupted snapshot has stored rows that it now reads again. */
function markDoubledTables({ filters }: Session, stale: StaleMarks, { definitions }: SnapshotView, from: string): Promise<void> {
  const again = definitions.tables().filter((table) => dottedName(table) >= from && filters.snapshot(inSchema(table)));
  const keyless = again.filter((table) => recordKeyOf(filters, table).length === 0);
  return stale.markWritten(keyless, 'It has no key, and its snapshot was interrupted. So copies may have some rows twice.');
}
