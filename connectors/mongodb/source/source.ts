/**
 * MongoDB's own MongoSourceConnector. Its offset is one of:
 *
 *   { _id }                             after this resume token, as JSON text. The original has the same.
 *   { time }                            after this cluster time, as the digits of its 64 bits
 *   { time, copy, namespace?, after? }  in the first copy, which shows that time
 *
 * history.ts adds its members to each. `removed` names the last collection that was dropped or renamed, so that its warning stays.
 */
import { ConnectorError, defineSource, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import type { ChangeStreamOptions } from 'mongodb';
import { decode, type Fields } from '../bson.ts';
import { Connection, checkOn, Refusal } from '../connection.ts';
import { parseUri } from '../settings.ts';
import { ChangeStream } from './change-stream.ts';
import { checkCollections, removalLoss, removalWarning, removedBy } from './collections.ts';
import { Copy, type Place } from './copy.ts';
import { COPY_AGAIN, HISTORY_LOST, History } from './history.ts';
import { recordMaker } from './records.ts';
import { SOURCE, type SourceConfig, secondsOf, sourceProblems, sourceWarnings } from './settings.ts';

type Context = SourceContext<SourceConfig>;
type Events = { readonly events: readonly Fields[]; readonly offset: Struct; readonly removed?: string | undefined };

/** A quiet stream stores its token this often, so that the token stays within the oplog. */
const IDLE_OFFSET_MS = 10_000;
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
      const warnings = await checkCollections(context.config, connection);
      await new ChangeStream(context.config, connection, {}).next().catch((error: unknown) => {
        throw error instanceof Refusal ? new ConnectorError(error.message, { key: 'pipeline' }) : error;
      });
      return [...warnings, ...sourceWarnings(context.config)];
    }),
  checkOffset: (_, { _id, time }) =>
    /^\{\s*"_data"\s*:\s*"\w+"\s*\}$/.test(String(_id)) || /^\d{1,20}$/.test(String(time))
      ? undefined
      : 'The offset needs an `_id` with a resume token as JSON text, such as "{\\"_data\\": \\"8263…\\"}".',
  async *read(context): AsyncGenerator<SourceBatch> {
    const partition = { ns: partitionName(context.config) };
    const connection = await Connection.open(context);
    try {
      const recordsOf = recordMaker(connection.library, context);
      const stored = context.offset(partition) ?? (yield* moveOffset(context, connection, partition));
      const history = new History(context.config, connection, stored);
      await history.require();
      const [absence] = await checkCollections(context.config, connection);
      context.warn('absent', absence?.message);
      let removed = stored?.['removed']?.toString();
      context.warn('removed', removalWarning(removed));
      for await (const batch of eventsFrom(context, connection, stored)) {
        const { events, offset } = batch;
        await history.require();
        const last = events.at(-1);
        if (last !== undefined && !offset['copy']) history.note(last);
        if (last !== undefined) context.warn('absent', undefined);
        removed = batch.removed ?? removed;
        context.warn('removed', removalWarning(removed));
        if (batch.removed !== undefined) context.reportLoss(removalLoss(batch.removed));
        yield { records: events.flatMap(recordsOf), partition, offset: { ...offset, ...history.marks, ...(removed && { removed }) } };
      }
    } catch (error) {
      throw withAdvice(error);
    } finally {
      connection.close();
    }
  },
});

/** The partition's name has the URI's hosts, which change with the members. Returns the offset of the earlier name, if it is valid here. */
async function* moveOffset(context: Context, connection: Connection, partition: Struct): AsyncGenerator<SourceBatch, Struct | undefined> {
  const watched = ({ ns }: Struct) => /^mongodb(?:\+srv)?:\/\/[^/]*(\/.*)/s.exec(String(ns))?.[1];
  if (context.config['offset.partition.name'] !== '') return undefined;
  for (const earlier of context.offsets().filter((each) => watched(each.partition) === watched(partition))) {
    if ((await new History(context.config, connection, earlier.offset).compare()) === 'same') {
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
  const stream = new ChangeStream(config, connection, start);
  for (let storedMs = clock.monotonicMs(); ; ) {
    const events = await stream.next();
    const { token, hasEnded } = stream;
    const wallTime = events.at(-1)?.get('wallTime');
    reportLag(wallTime instanceof Date ? clock.wallMs() - wallTime.getTime() : 0);
    if (token && (events.length > 0 || hasEnded || clock.monotonicMs() - storedMs >= IDLE_OFFSET_MS)) {
      storedMs = clock.monotonicMs();
      yield { events, offset: { _id: `{"_data": "${token}"}` }, removed: removedBy(config, events, hasEnded) };
    }
    if (hasEnded) {
      await stream.close();
      return { _data: token };
    }
  }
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
    return new ConnectorError(
      `${error.message} An event has more than 16 MiB. End pipeline with {"$changeStreamSplitLargeEvent": {}}, or leave fields out.`,
    );
  if (!HISTORY_LOST.includes(error.serverCode)) return error;
  return new ConnectorError(`${error.message} If the offset has left the oplog, changes are lost: ${COPY_AGAIN}.`);
}
