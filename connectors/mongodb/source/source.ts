/**
 * MongoDB's own MongoSourceConnector. Its offset is one of:
 *
 *   { _id }                             after this resume token, as JSON text. The original has the same.
 *   { time }                            after this cluster time, as the digits of its 64 bits
 *   { time, copy, namespace?, after? }  in the first copy, which shows that time
 */
import { ConnectorError, defineSource, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import type { ChangeStreamOptions, Document } from 'mongodb';
import { decode, type Fields } from '../bson.ts';
import { Connection, checkOn, Refusal } from '../connection.ts';
import { Documents } from '../documents.ts';
import { parseUri } from '../settings.ts';
import { Copy, type Place } from './copy.ts';
import { recordMaker } from './records.ts';
import { SOURCE, type SourceConfig, secondsOf, sourceProblems } from './settings.ts';

type Context = SourceContext<SourceConfig>;
type Events = { readonly events: readonly Fields[]; readonly offset: Struct };

const AWAIT_MS = 1_000;
/** A quiet stream stores its token this often, so that the token stays within the oplog. */
const IDLE_OFFSET_MS = 10_000;
/** ChangeStreamFatalError and ChangeStreamHistoryLost. */
const HISTORY_LOST = [280, 286];
const TOO_LARGE = 10_334;

export const mongodbSource = defineSource({
  name: 'mongodb-source',
  classes: ['com.mongodb.kafka.connect.MongoSourceConnector'],
  doc: "Writes the changes of MongoDB's collections to topics, after a first copy if you want one.",
  config: SOURCE,
  guarantee: 'exactly-once',
  check: sourceProblems,
  validate: (context) =>
    checkOn(context, async (connection) => {
      const { database, collection } = context.config;
      await clusterTime(connection);
      await connection.requireActions(database, collection, ['find', 'changeStream']);
      const stream = watch(context.config, connection, {});
      await connection.answer(stream.tryNext()).catch((error: unknown) => {
        throw error instanceof Refusal && error.key === undefined ? new ConnectorError(error.message, { key: 'pipeline' }) : error;
      });
    }),
  checkOffset: (_, { _id, time }) =>
    /^\{\s*"_data"\s*:\s*"\w+"\s*\}$/.test(String(_id)) || /^\d{1,20}$/.test(String(time))
      ? undefined
      : 'The offset needs an `_id` with a resume token as JSON text, such as "{\\"_data\\": \\"8263…\\"}".',
  async *read(context): AsyncGenerator<SourceBatch> {
    const partition = { ns: partitionName(context.config) };
    const connection = await Connection.open(context);
    try {
      const recordsOf = recordMaker(connection.library, context.config);
      for await (const { events, offset } of eventsFrom(context, connection, context.offset(partition)))
        yield { records: events.flatMap(recordsOf), partition, offset };
    } catch (error) {
      throw withAdvice(error);
    } finally {
      connection.close();
    }
  },
});

async function* eventsFrom(context: Context, connection: Connection, stored: Struct | undefined): AsyncGenerator<Events> {
  const { Timestamp } = connection.library;
  // The original does not store how far its copy has got.
  let offset = stored?.['copy'] && !stored['time'] ? undefined : stored;
  if (offset === undefined) {
    offset = await firstOffset(context.config, connection);
    yield { events: [], offset };
  }
  const time = String(offset['time']);
  if (offset['copy']) {
    const copy = new Copy(context, connection, new Timestamp(BigInt(time)));
    for await (const { events, place } of copy.pages(offset['namespace'] ? (offset as unknown as Place) : undefined))
      yield { events: events.map((event) => decode(connection.library, event)), offset: { time, copy: 'true', ...place } };
    yield { events: [], offset: { time } };
    context.log.info('mongodb.copied');
  }
  const token = offset['_id'];
  let start: ChangeStreamOptions = token
    ? { startAfter: JSON.parse(String(token)) }
    : { startAtOperationTime: new Timestamp(BigInt(time) + 1n) };
  for (;;) start = { startAfter: yield* follow(context, connection, start) };
}

/** Returns the last token when the collection is dropped or renamed, which ends a stream. */
async function* follow(
  { config, clock, reportLag }: Context,
  connection: Connection,
  start: ChangeStreamOptions,
): AsyncGenerator<Events, unknown> {
  const stream = watch(config, connection, start);
  for (let storedMs = clock.monotonicMs(); ; ) {
    const events: Fields[] = [];
    for (let event = await connection.answer(stream.tryNext()); event !== null; ) {
      events.push(decode(connection.library, event['bson'][0]));
      event = stream.bufferedCount() > 0 ? await stream.tryNext() : null;
    }
    const last = events.at(-1);
    const wallTime = last?.get('wallTime');
    reportLag(wallTime instanceof Date ? clock.wallMs() - wallTime.getTime() : 0);
    const token = stream.resumeToken as { readonly _data: string } | null;
    if (token && (last !== undefined || stream.closed || clock.monotonicMs() - storedMs >= IDLE_OFFSET_MS)) {
      storedMs = clock.monotonicMs();
      yield { events, offset: { _id: `{"_data": "${token._data}"}` } };
    }
    if (stream.closed || last?.get('operationType') === 'invalidate') {
      await connection.answer(stream.close());
      return token;
    }
  }
}

function watch(config: SourceConfig, { client, library }: Connection, start: ChangeStreamOptions) {
  const { database, collection, 'change.stream.full.document': after, 'change.stream.full.document.before.change': before } = config;
  const fullDocument = after === 'default' && config['publish.full.document.only'] ? 'updateLookup' : after;
  const options: ChangeStreamOptions = {
    ...{ ...start, fieldsAsRaw: { bson: true }, maxAwaitTimeMS: AWAIT_MS, batchSize: config['poll.max.batch.size'] },
    ...(fullDocument !== 'default' && { fullDocument }),
    ...(before !== 'default' && { fullDocumentBeforeChange: before }),
    ...(config['change.stream.show.expanded.events'] && { showExpandedEvents: true }),
  };
  // The driver must read each event's token, and leaves only the documents within a list as BSON.
  const pipeline = [...(new Documents(library).parse(config.pipeline || '[]') as Document[]), { $project: { bson: ['$$ROOT'] } }];
  if (collection !== '') return client.db(database).collection(collection).watch<Document, Document>(pipeline, options);
  return (database === '' ? client : client.db(database)).watch<Document, Document>(pipeline, options);
}

async function firstOffset(config: SourceConfig, connection: Connection): Promise<Struct> {
  if (config['startup.mode'] === 'timestamp') {
    const seconds = Math.max(1, secondsOf(config['startup.mode.timestamp.start.at.operation.time']));
    return { time: String(BigInt(seconds) << 32n) };
  }
  const copies = config['startup.mode'] === 'copy_existing' || config['copy.existing'];
  return { time: await clusterTime(connection), ...(copies && { copy: 'true' }) };
}

async function clusterTime(connection: Connection): Promise<string> {
  const { operationTime } = await connection.command('admin', { hello: 1 });
  if (operationTime !== undefined) return String(operationTime.toBigInt());
  const advice = 'Start it with --replSet and run rs.initiate(). One member is enough.';
  throw new ConnectorError(`${connection.place} is no replica set, so it has no change streams. ${advice}`, { key: 'connection.uri' });
}

function partitionName({ 'offset.partition.name': name, 'connection.uri': uri, database, collection }: SourceConfig): string {
  const { scheme, hosts } = parseUri(uri);
  return name || `${scheme}://${hosts.toSorted().join(',')}/${database}${collection && `.${collection}`}`;
}

/** The original goes on at the newest change if `errors.tolerance` is `all`, and so loses changes without a sign. */
function withAdvice(error: unknown): unknown {
  if (!(error instanceof Refusal)) return error;
  if (error.serverCode === TOO_LARGE)
    return new ConnectorError(`${error.message} An event has more than 16 MiB. Leave fields out with pipeline.`);
  if (!HISTORY_LOST.includes(error.serverCode)) return error;
  return new ConnectorError(
    `${error.message} If the offset has left the oplog, changes are lost: reset the offsets, and use startup.mode=copy_existing.`,
  );
}
