/**
 * A source that is compatible with Debezium's MongoDbConnector in its configuration, records and offsets. It reads the change stream in the
 * same way as `mongodb-source`.
 */

import { ConnectorError, defineSource, type Problem, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import { dotted } from '../../common/debezium/filters.ts';
import { isSnapshotPartition, signalProblem, snapshotOffsetProblem } from '../../common/debezium/incremental/keys.ts';
import { IncrementalSnapshots } from '../../common/debezium/incremental/snapshots.ts';
import { withRevision } from '../../common/debezium/resync/corrections.ts';
import { lostPositionAdvice, mayContinueFromNow } from '../../common/debezium/resync/lost-position.ts';
import { describeChangeEvent } from '../../common/debezium/row-kinds.ts';
import { hasRecords, NO_OFFSET } from '../../common/debezium/topic-contents.ts';
import { isTopicPartition, SHARED_TOPIC, TopicNames, topicOffsetProblem } from '../../common/debezium/topic-names.ts';
import { formatNames } from '../../common/names.ts';
import { checkCapture, fetchClusterTime } from '../capture/capture.ts';
import { listNamespaces } from '../capture/copy.ts';
import { HistoryLost } from '../capture/history.ts';
import type { WatchOptions } from '../capture/watch.ts';
import { Connection, checkOn } from '../connection.ts';
import { readBatches, type Session, type Start } from './batches.ts';
import { CollectionChunks } from './chunks.ts';
import { offsetProblem, parseOffset, partitionOf } from './offsets.ts';
import { DocumentRecords, splitNamespace } from './records.ts';
import { accessOf, type Config, problemsOf, SETTINGS, warningsOf } from './settings.ts';
import { openTable } from './source-table.ts';
import { collectionsOffsetProblem, isCollectionsPartition, StaleCollections } from './stale-collections.ts';
import { TwinIds } from './twins.ts';
import { buildWatchOptions, matchersOf } from './watch.ts';

type Context = SourceContext<Config>;

const LONG_SLEEP_MS = 3_600_000;
const GAP = { kind: 'lost', unit: 'gap', remedy: 'A resync repairs the copies of each collection. Keep a longer oplog.' } as const;
const GAP_CAUSES = {
  snapshot:
    'MongoDB no longer had the changes after the offset, so the connector took a new snapshot. It has no events for deleted documents.',
  resync: 'MongoDB no longer had the changes after the offset, so the connector continued from now.',
};

const ADDED = 'It was added to the lists, so its topic lacks its documents.';

const takesSnapshots = ({ 'snapshot.mode': mode }: Config) => mode !== 'no_data' && mode !== 'never';
const snapshotsAgain = (config: Config) => config['snapshot.mode'] === 'when_needed' || config['snapshot.mode'] === 'always';

export const mongodbChanges = defineSource({
  name: 'mongodb-changes',
  classes: ['io.debezium.connector.mongodb.MongoDbConnector'],
  doc: "Captures the changes of MongoDB's collections, with Debezium's configuration and records.",
  config: SETTINGS,
  guarantee: (config) => (snapshotsAgain(config) ? 'at-least-once' : 'exactly-once'),
  check: problemsOf,
  openTable,
  validate: (context) =>
    checkOn(context, accessOf(context.config), async (connection) => {
      const watch = buildWatchOptions(connection.library, context.config);
      const absent = await checkCapture(connection, watch, context.config['cursor.pipeline'] ? 'cursor.pipeline' : 'capture.mode');
      return [...(absent.length > 0 ? absent : await checkIncludeLists(context.config, connection, watch)), ...warningsOf(context.config)];
    }),
  describeRow(record, config) {
    const kind = describeChangeEvent(record, {});
    // In the other modes, an update has only the changed fields.
    return kind === undefined || config['capture.mode'].includes('update_full') ? kind : 'change';
  },
  checkSignal: signalProblem,
  checkOffset(partition, offset, config) {
    const server = config['topic.prefix'];
    if (isTopicPartition(partition, server)) return topicOffsetProblem(offset);
    if (isSnapshotPartition(partition, server)) return snapshotOffsetProblem(offset);
    if (isCollectionsPartition(partition, server)) return collectionsOffsetProblem(offset);
    return partition['server_id'] === server ? offsetProblem(offset) : `The partition must be ${JSON.stringify(partitionOf(config))}.`;
  },
  async *read(context): AsyncGenerator<SourceBatch> {
    const connection = await Connection.open(context, accessOf(context.config));
    try {
      const topics = new TopicNames(context);
      yield* topics.storedWith(withRevision(context, run(context, connection, topics)));
    } finally {
      connection.close();
    }
    for (;;) await context.sleep(LONG_SLEEP_MS);
  },
});

/** One run of the task. It ends only with `initial_only`. */
async function* run(context: Context, connection: Connection, topics: TopicNames): AsyncGenerator<SourceBatch> {
  const { config } = context;
  const watch = buildWatchOptions(connection.library, config);
  const records = new DocumentRecords(connection.library, context, watch, topics);
  const twins = new TwinIds(connection, watch.captures);
  const chunks = new CollectionChunks({ config, connection, watch, topics, records, twins });
  const existing = await chunks.tables();
  const mixed = await topics.reserve(existing.map(splitNamespace));
  const stored = storedPosition(context);
  if (config['snapshot.mode'] === 'initial_only' && stored !== undefined && !stored['copy']) return;
  using snapshots = new IncrementalSnapshots(context, chunks);
  for (const collection of mixed) snapshots.markStale(dotted(collection), SHARED_TOPIC);
  if (stored === undefined && config['snapshot.mode'] !== 'initial_only')
    for (const namespace of existing) if (await hasRecords(context, chunks.topicOf(namespace))) snapshots.markStale(namespace, NO_OFFSET);
  const stale = new StaleCollections(context, { captures: watch.captures, list: () => chunks.tables() }, snapshots, existing);
  // With no_data, an added collection needs only the changes from now on, unless its topic has older ones.
  for (const namespace of stored === undefined ? [] : stale.added)
    if (takesSnapshots(config) || (await hasRecords(context, chunks.topicOf(namespace)))) snapshots.markStale(namespace, ADDED);
  const removed = context.offset(partitionOf(config))?.['removed'];
  if (typeof removed === 'string') await stale.markUnknown('It was dropped, renamed or replaced.', [removed]);
  const checkLists = () => checkIncludeLists(config, connection, watch);
  const session: Session = { context, connection, watch, records, chunks, snapshots, stale, twins, checkIncludeLists: checkLists };
  for (let start: Start = { stored, first: () => firstPosition(context, connection), hasGap: false }; ;) {
    try {
      return yield* readBatches(session, start);
    } catch (error) {
      if (!(error instanceof HistoryLost)) throw error;
      start = await recover(context, connection, error);
    }
  }
}

/** Returns where to start after a lost position. @throws ConnectorError if the task may not continue without the lost changes */
async function recover(context: Context, connection: Connection, cause: HistoryLost): Promise<Start> {
  const isStreaming = context.config['snapshot.mode'] !== 'initial_only';
  const isResynced = isStreaming && (await mayContinueFromNow(context));
  if (!isResynced && !snapshotsAgain(context.config))
    throw isStreaming ? new ConnectorError(`${cause.message} ${lostPositionAdvice(context.name)}`, { cause }) : cause;
  context.reportLoss({ ...GAP, cause: GAP_CAUSES[isResynced ? 'resync' : 'snapshot'], place: connection.place, detail: cause.message });
  const now = async () => ({ time: await fetchClusterTime(connection) });
  return { stored: undefined, first: isResynced ? now : () => firstPosition(context, connection), hasGap: true };
}

/** Returns a warning if an include list has an entry that matches nothing, as after a typing error. */
async function checkIncludeLists(config: Config, connection: Connection, watch: WatchOptions): Promise<Problem[]> {
  if (config['database.include.list'] === '' && config['collection.include.list'] === '') return [];
  const namespaces = await listNamespaces(watch, connection);
  const captured = namespaces.filter(watch.captures);
  return (['database.include.list', 'collection.include.list'] as const).flatMap((key) => {
    const idle = [...matchersOf(config, key)].filter(([, matches]) => !captured.some(matches)).map(([entry]) => entry);
    const form = key.startsWith('collection') ? ' A collection is named as database.collection.' : '';
    return idle.length === 0 ? [] : { key, message: `No captured collection matches ${formatNames(idle)} yet. Check ${key}.${form}` };
  });
}

/**
 * Returns the stored position, if any. It also looks under the partitions of older Debezium releases, which include the replica set's name.
 */
function storedPosition({ config, offset, offsets }: Context): Struct | undefined {
  const partition = partitionOf(config);
  const older = offsets().filter((each) => each.partition['server_id'] === partition.server_id);
  if (offset(partition) === undefined && older.length > 1)
    throw new ConnectorError(`There is an offset for each shard. Set the earliest \`sec\` and \`ord\` for ${JSON.stringify(partition)}.`);
  const stored = offset(partition) ?? older[0]?.offset;
  if (stored === undefined) return undefined;
  const problem = offsetProblem(stored);
  if (problem !== undefined) throw new ConnectorError(`${problem} Stop the connector, and set or reset its offset.`);
  // With snapshot.mode=always, copy again but keep the position. The changes since then follow the copy, so no delete is missed.
  return { ...parseOffset(stored), ...(config['snapshot.mode'] === 'always' && { copy: 'true' }) };
}

async function firstPosition({ config, sleep }: Context, connection: Connection): Promise<Struct> {
  const start = config['capture.start.op.time'];
  if (!takesSnapshots(config)) return { time: /^\d/.test(start) ? String(BigInt(start) - 1n) : await fetchClusterTime(connection) };
  if (config['snapshot.delay.ms'] > 0) await sleep(config['snapshot.delay.ms']);
  return { time: await fetchClusterTime(connection), copy: 'true' };
}
