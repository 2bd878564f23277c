/**
 * A source that is compatible with MongoDB's own MongoSourceConnector. Its offset is a position in the initial copy or in the change
 * stream. The offset's `_id` is the resume token, as in that connector's offsets.
 */

import type { ConnectRecord, RowKind } from 'flotilla/connect';
import { ConnectorError, compilePattern, defineSource, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import { untilStored } from '../../common/until-stored.ts';
import type { DocumentFields } from '../bson.ts';
import { capture, checkCapture, fetchClusterTime } from '../capture/capture.ts';
import { removalWarning } from '../capture/collections.ts';
import { History } from '../capture/history.ts';
import { isSplit, type WatchOptions } from '../capture/watch.ts';
import { Connection, checkOn, type MongoDriver } from '../connection.ts';
import { DocumentConverter } from '../documents.ts';
import { accessOf, parseUri } from '../settings.ts';
import { recordMaker } from './records.ts';
import { copiesExisting, SOURCE, type SourceConfig, secondsOf, sourceProblems } from './settings.ts';

type Context = SourceContext<SourceConfig>;

const ADVICE = {
  copyAgain: 'stop the connector, reset its offsets, and use startup.mode=copy_existing',
  tooLarge: 'End pipeline with {"$changeStreamSplitLargeEvent": {}}, or leave fields out.',
  timeSeries: { key: 'pipeline', remedy: 'Name a collection, or leave it out with a $match on ns.coll in pipeline.' },
};

export const mongodbSource = defineSource({
  name: 'mongodb-source',
  classes: ['com.mongodb.kafka.connect.MongoSourceConnector'],
  doc: "Writes the changes of MongoDB's collections to topics, after a first copy if you want one.",
  config: SOURCE,
  guarantee: 'exactly-once',
  check: sourceProblems,
  describeRow: describeDocument,
  validate: (context) =>
    checkOn(context, accessOf(context.config), (connection) =>
      checkCapture(connection, buildWatchOptions(connection.library, context.config), 'pipeline'),
    ),
  checkOffset: (_, { _id, time }) =>
    /^\{\s*"_data"\s*:\s*"\w+"\s*\}$/.test(String(_id)) || /^\d{1,20}$/.test(String(time))
      ? undefined
      : 'The offset needs an `_id` with a resume token as JSON text, such as "{\\"_data\\": \\"8263…\\"}".',
  async *read(context): AsyncGenerator<SourceBatch> {
    const { config } = context;
    const partition = { ns: partitionName(config) };
    const connection = await Connection.open(context, accessOf(config));
    try {
      const watch = buildWatchOptions(connection.library, config);
      const recordsOf = recordMaker(connection.library, context);
      const stored = context.offset(partition) ?? (yield* moveOffset(context, connection, watch, partition));
      // Whole events show a removal to their readers. Bare documents cannot, so their topic would keep the removed ones.
      const refusalAt = (position: Struct | undefined) =>
        config['publish.full.document.only'] ? removalWarning(watch, position?.['removed']?.toString()) : undefined;
      const earlier = refusalAt(stored);
      if (earlier !== undefined) throw new ConnectorError(earlier);
      for await (const { events, position } of capture(context, connection, watch, stored, () => firstOffset(config, connection))) {
        const batch = { records: events.flatMap(recordsOf), partition, offset: position };
        const refusal = refusalAt(position);
        if (refusal === undefined) {
          yield batch;
          continue;
        }
        yield* untilStored(context, batch);
        throw new ConnectorError(refusal);
      }
    } finally {
      connection.close();
    }
  },
});

function buildWatchOptions(library: MongoDriver, config: SourceConfig): WatchOptions {
  const stagesOf = (text: string) => new DocumentConverter(library).parse(text || '[]') as DocumentFields[];
  const stages = stagesOf(config.pipeline);
  const copyStages = {
    documents: stagesOf(config['startup.mode.copy.existing.pipeline']),
    events: stages.filter((each) => !isSplit(each)),
  };
  const copied = compilePattern(`.*(?:${config['startup.mode.copy.existing.namespace.regex']}).*`);
  const after = config['change.stream.full.document'];
  return {
    database: config.database,
    collection: config.collection,
    keys: { database: 'database', collection: 'collection' },
    showsExpandedEvents: config['change.stream.show.expanded.events'],
    warnsOfRemovals: true,
    stages,
    after: after === 'default' && config['publish.full.document.only'] ? 'updateLookup' : after,
    before: config['change.stream.full.document.before.change'],
    batchSize: config['poll.max.batch.size'],
    captures: () => true,
    copies: (namespace) => copied.matches(namespace),
    copyStages: () => copyStages,
    advice: ADVICE,
  };
}

/**
 * Moves the offset to the current source partition, whose name includes the URI's hosts and so changes when they do. Returns the offset
 * that was stored under an earlier name, if it belongs to this server's history.
 */
async function* moveOffset(
  context: Context,
  connection: Connection,
  watch: WatchOptions,
  partition: Struct,
): AsyncGenerator<SourceBatch, Struct | undefined> {
  const watched = ({ ns }: Struct) => /^mongodb(?:\+srv)?:\/\/[^/]*(\/.*)/s.exec(String(ns))?.[1];
  if (context.config['offset.partition.name'] !== '') return undefined;
  for (const earlier of context.offsets().filter((each) => watched(each.partition) === watched(partition))) {
    if ((await new History(watch, connection, earlier.offset).compare()) === 'same') {
      context.warn('hosts', undefined);
      yield { records: [], partition, offset: earlier.offset };
      yield { records: [], partition: earlier.partition, offset: null };
      return earlier.offset;
    }
    const what = 'The hosts in connection.uri have changed, so the source has started again as startup.mode says.';
    context.warn('hosts', `${what} If the replica set is the same, set offset.partition.name to ${earlier.partition['ns']}.`);
  }
  return undefined;
}

async function firstOffset(config: SourceConfig, connection: Connection): Promise<Struct> {
  if (config['startup.mode'] === 'timestamp') {
    const seconds = Math.max(1, secondsOf(config['startup.mode.timestamp.start.at.operation.time']));
    return { time: String(BigInt(seconds) << 32n) };
  }
  return { time: await fetchClusterTime(connection), ...(copiesExisting(config) && { copy: 'true' }) };
}

function partitionName({ 'offset.partition.name': name, 'connection.uri': uri, database, collection }: SourceConfig): string {
  const { scheme, hosts } = parseUri(uri);
  return name || `${scheme}://${hosts.toSorted().join(',')}/${database}${collection && `.${collection}`}`;
}

/** Implements `describeRow`. All records of one configuration are of one kind. */
function describeDocument(_: ConnectRecord, config: SourceConfig): RowKind | undefined {
  if (!config['change.stream.document.key.as.key']) return undefined;
  const lookup = config['change.stream.full.document'];
  const hasDocuments = config['publish.full.document.only'] || lookup === 'updateLookup' || lookup === 'required';
  if (hasDocuments) return mergesCollections(config) ? 'change' : 'row';
  // Updates have only the changed fields. Without a first copy, no reader could build the collection from them.
  return config['startup.mode'] === 'copy_existing' || config['copy.existing'] ? 'change' : undefined;
}

/** Whether `topic.namespace.map` may send several collections to one topic, where their ids can clash. */
function mergesCollections(config: SourceConfig): boolean {
  const names: Record<string, string> = JSON.parse(config['topic.namespace.map'] || '{}');
  const targets = Object.values(names);
  return ('*' in names && config.collection === '') || new Set(targets).size < targets.length;
}
