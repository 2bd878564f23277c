/** One run of the task: decides where to start, takes a snapshot if one is due, and then streams. */
import { ConnectorError, type SourceBatch, type SourceContext } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { IncrementalSnapshots } from '../common/debezium/incremental/snapshots.ts';
import { storedRevision } from '../common/debezium/resync/corrections.ts';
import { mayContinueFromNow } from '../common/debezium/resync/lost-position.ts';
import { SHARED_TOPIC, type TopicNames } from '../common/debezium/topic-names.ts';
import { describeServer, listTables, walLevelProblem } from './catalog.ts';
import { CatalogMonitor } from './catalog-monitor.ts';
import { type Config, takesSnapshots } from './config.ts';
import { Connection } from './connection.ts';
import { Events } from './events.ts';
import { failoverWarning } from './failover.ts';
import { buildFilters, tableListsOf } from './filters.ts';
import { readHistory } from './history.ts';
import { SnapshotTables } from './incremental/tables.ts';
import { findUnreadKeyless } from './keyless.ts';
import { GAP, PositionLost, reportLostChanges, START_OVER, withAdvice } from './lost-position.ts';
import { type Position, parseOffset, type TableCoverage } from './position.ts';
import { narrowPublication, preparePublication } from './publication/prepare.ts';
import { newestEntryOf, type Publication } from './publication/publication.ts';
import { resumePosition } from './resume.ts';
import type { Session, SlotSession } from './session.ts';
import { claimSlot, createSlot, currentLsn, dropSlot, enableFailover, type Slot, untilFree } from './slot.ts';
import { readSnapshot } from './snapshot.ts';
import { findLateTables } from './staleness/coverage.ts';
import { JOINED, StaleDetector } from './staleness/detector.ts';
import { readCatalogs } from './staleness/reading.ts';
import { streamChanges } from './stream.ts';
import type { StreamSession } from './stream-session.ts';

/** The pause before a task continues after a lost position, so that one which is lost again and again does not keep the server busy. */
const RECOVERY_PAUSE_MS = 1_000;

/** The parts of a session that outlast a lost position, because they hold state that is newer than the offsets at the task's start. */
type LastingSession = Omit<StreamSession, 'isViaRoot' | 'origin'>;

export async function* capture(context: SourceContext<Config>, topics: TopicNames): AsyncGenerator<SourceBatch> {
  const { config, log, warn, reportLoss } = context;
  const partition = { server: config['topic.prefix'] };
  const offset = context.offset(partition);
  const stored = offset && parseOffset(offset);
  if (offset !== undefined && stored === undefined) throw new ConnectorError(`The stored offset has no valid lsn. ${START_OVER}`);
  using sql = await Connection.open(context);
  const server = await describeServer(sql);
  const filters = buildFilters(config);
  const events = new Events(context);
  const session: Session = {
    context,
    config,
    log,
    warn,
    reportLoss,
    sql,
    server,
    partition,
    filters,
    events,
    topics,
    moneyScale: server.moneyScale,
  };
  const mixed = await topics.reserve((await listTables(sql)).filter(filters.table));
  if (config['snapshot.mode'] === 'initial_only') {
    if (stored === undefined || stored.snapshotFrom !== undefined) yield* snapshotOnly(session);
    return;
  }
  const problem = walLevelProblem(server);
  if (problem !== undefined) throw new ConnectorError(problem);
  yield* captureFromSlot({ ...session, history: await readHistory(context) }, stored, mixed.map(dotted));
}

/** `mixed` names the tables that have shared a topic until this run. */
async function* captureFromSlot(start: SlotSession, stored: Position | undefined, mixed: readonly string[]): AsyncGenerator<SourceBatch> {
  const { context } = start;
  const slot = await claimSlot(start, stored !== undefined);
  // Warn about absent standbys now, because the next step may read the slot, which blocks until they return.
  start.warn('failover', await failoverWarning(start, slot));
  const detector = new StaleDetector(start);
  const snapshotTables = new SnapshotTables(start, detector);
  using snapshots = new IncrementalSnapshots(context, snapshotTables);
  for (const table of mixed) snapshots.markStale(table, SHARED_TOPIC);
  snapshotTables.onRead = (table) => snapshots.markRepaired(table, JOINED);
  const session = { ...start, detector, watch: new CatalogMonitor(start, detector), snapshots, snapshotTables };
  for (let batches = captureFromOffset(session, slot, stored); ; batches = captureFromNow(session)) {
    try {
      return yield* batches;
    } catch (error) {
      if (!(error instanceof PositionLost)) throw error;
      if (!(await mayContinueFromNow(context))) throw withAdvice(context.name, error);
      reportLostChanges(start, snapshotTables.position || (stored?.commit ?? 0), error.message, 'resync');
      await context.sleep(RECOVERY_PAUSE_MS);
    }
  }
}

/** Continues at the stored position, or begins if there is none. @throws PositionLost */
async function* captureFromOffset(
  start: LastingSession,
  found: Slot | undefined,
  stored: Position | undefined,
): AsyncGenerator<SourceBatch> {
  const { config, filters, detector } = start;
  // Fingerprints without a position are what remains if somebody has removed only that offset.
  const fresh = { position: undefined, hasGap: detector.fingerprints.baseline !== undefined };
  const { position, hasGap } = stored === undefined ? fresh : await resumePosition(start, found, stored);
  const slot = await prepareSlot(start, found);
  const { before, after } = await preparePublication(start, position !== undefined);
  const session = withPublication(start, after);
  let reading = await readCatalogs(session);
  detector.begin(reading, position === undefined ? new Set() : findLateTables(reading, coverageOf(session, position, before)));
  // The revision 0 has published all tables by default.
  if (storedRevision(session.context) === 0 && (await narrowPublication(session, reading.publication, reading.tables))) {
    const wide = reading;
    reading = await readCatalogs(session);
    detector.keepRoutes(wide, reading);
  }
  if (hasGap) detector.loseAll(reading, GAP);
  else if (stored === undefined) await detector.loseWritten(reading);
  const unread = findUnreadKeyless(session, reading, detector.fingerprints.tables).find(({ route }) => route !== '');
  const from =
    position === undefined || config['snapshot.mode'] === 'always' ? (position?.snapshotFrom ?? 0) : (position.snapshotFrom ?? unread?.oid);
  const isSnapshotDue = takesSnapshots(config) && from !== undefined;
  if (isSnapshotDue) {
    const read = [...reading.captured.values()].filter(({ fingerprint }) => fingerprint.oid >= from && filters.snapshot(fingerprint));
    detector.expectSnapshot(read, session.snapshots);
  }
  await session.watch.check(reading);
  const next = isSnapshotDue ? yield* snapshot(session, slot, position, from) : position;
  yield* streamChanges(session, { ...(next ?? { commit: slot?.confirmed ?? (await createSlot(session)) }), snapshotFrom: undefined });
}

/** Continues at the server's present position after a lost one. Every table is stale, and no snapshot is taken. @throws PositionLost */
async function* captureFromNow(start: LastingSession): AsyncGenerator<SourceBatch> {
  const slot = await prepareSlot(start, await untilFree(start));
  const session = withPublication(start, (await preparePublication(start, false)).after);
  const commit = slot === undefined ? await createSlot(session) : await currentLsn(session.sql);
  // Read the catalogs after choosing the position, so that they have every table whose first rows the stream lacks.
  const reading = await readCatalogs(session);
  session.detector.loseAll(reading, GAP);
  await session.watch.check(reading);
  yield* streamChanges(session, { commit });
}

/** Drops the slot if it is invalid, and otherwise applies the configuration to it. Returns it if it is usable. */
async function prepareSlot(session: SlotSession, slot: Slot | undefined): Promise<Slot | undefined> {
  if (slot?.isInvalid) await dropSlot(session.sql, session.config);
  else if (slot !== undefined) await enableFailover(session, slot);
  return slot?.isInvalid ? undefined : slot;
}

function withPublication(session: LastingSession, publication: Publication): StreamSession {
  const { config, history } = session;
  const coverage = { newestEntry: newestEntryOf(publication), lists: [tableListsOf(config)], late: [] };
  session.snapshotTables.isViaRoot = publication.isViaRoot;
  const origin = { timeline: history.current, publication: config['publication.name'], ...coverage };
  return { ...session, isViaRoot: publication.isViaRoot, origin };
}

/** Returns which tables a stored position has covered. `before` is the publication as this run found it. */
function coverageOf({ config }: Session, { origin }: Position, before: Publication): TableCoverage {
  const newestEntry = origin?.publication === config['publication.name'] ? origin.newestEntry : newestEntryOf(before);
  return { newestEntry, lists: origin?.lists ?? [], late: origin?.late ?? [] };
}

/** Takes a snapshot of the tables from the OID `from` on, and returns its position. The topics already reflect `earlier`, if given. */
async function* snapshot(session: StreamSession, slot: Slot | undefined, earlier: Position | undefined, from: number) {
  const { context, config, isViaRoot, origin } = session;
  await context.sleep(config['snapshot.delay.ms']);
  using reader = await Connection.open(context);
  const lsn = await createSlot(session, reader, slot !== undefined);
  // If the topics already have rows, first stream the changes up to the new snapshot. Otherwise a row that was deleted in between would
  // stay in its topic.
  if (earlier !== undefined) yield* streamChanges(session, { ...earlier, snapshotFrom: from }, lsn);
  const isResumed = earlier?.snapshotFrom !== undefined;
  yield* readSnapshot(session, { reader, lsn, from, isResumed, isViaRoot, origin, fingerprints: session.detector.fingerprints });
  reader.close();
  await context.sleep(config['streaming.delay.ms']);
  return { commit: lsn };
}

/** Takes the snapshot of `initial_only`. It creates no slot and no publication, so the server retains no WAL afterwards. */
async function* snapshotOnly(session: Session): AsyncGenerator<SourceBatch> {
  const { context, config, sql: reader } = session;
  await context.sleep(config['snapshot.delay.ms']);
  await reader.query('begin the snapshot', 'BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
  yield* readSnapshot(session, { reader, lsn: await currentLsn(reader), from: 0, isViaRoot: config['publish.via.partition.root'] });
}
