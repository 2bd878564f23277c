/**
 * Copies the existing documents of a MongoDB deployment, and then reads its change stream. A position is one of:
 *
 *   { _id }                                   after this resume token, as JSON text
 *   { time }                                  after this cluster time, as the digits of its 64 bits
 *   { time, copy, _id?, namespace?, after? }  in the copy, which shows that time
 *
 * history.ts adds its members to each. `removed` names the last collection that was dropped or renamed, so that its warning stays.
 */
import { ConnectorError, type Problem, type SourceContext, type Struct } from 'flotilla/connect';
import type { ChangeStreamOptions } from 'mongodb';
import { type DocumentFields, decode } from '../bson.ts';
import { CommandRefusedError, type Connection } from '../connection.ts';
import { ChangeStream } from './change-stream.ts';
import { checkCollections, removalLoss, removalWarning, removedBy } from './collections.ts';
import { type CopyPosition, InitialCopy } from './copy.ts';
import { HISTORY_LOST, History, HistoryLost } from './history.ts';
import { refuseTimeSeries, watchForTimeSeries } from './time-series.ts';
import type { WatchOptions } from './watch.ts';

/** The context that the worker gives a source task, with any type of configuration. */
type Context = SourceContext<unknown>;

/** A batch of change events, and the position after them. The initial copy of existing documents presents them as insert events. */
export interface EventBatch {
  readonly events: readonly DocumentFields[];
  readonly position: Struct;
  /** Whether the server has invalidated the stream after these events. A new stream follows. */
  readonly hasEnded?: boolean | undefined;
}

/** A batch of events. `removed` names the last collection that the batch shows to be dropped or renamed, if any. */
type EventBatchWithRemoval = EventBatch & { readonly removed?: string | undefined };

/** How often an idle stream stores its resume token, so that the stored token does not fall out of the oplog. */
const IDLE_OFFSET_MS = 10_000;
const TOO_LARGE = 10_334;

/**
 * Yields the initial copy of the existing documents, if the position asks for one, and then the changes. `first` supplies the position if
 * none is stored.
 * @throws HistoryLost, and the errors of `Connection.answer`.
 */
export async function* capture(
  context: Context,
  connection: Connection,
  watch: WatchOptions,
  stored: Struct | undefined,
  first: () => Promise<Struct>,
): AsyncGenerator<EventBatch> {
  try {
    const history = new History(watch, connection, stored);
    await history.require();
    const [absence] = await checkCollections(watch, connection);
    context.warn('absent', absence?.message);
    const checkTimeSeries = watchForTimeSeries(context, watch, connection);
    await checkTimeSeries();
    let removed = stored?.['removed']?.toString();
    context.warn('removed', removalWarning(watch, removed));
    for await (const batch of copyAndStream(context, connection, watch, stored, first)) {
      const { events, position, hasEnded } = batch;
      await history.require();
      await checkTimeSeries();
      const last = events.at(-1);
      if (last !== undefined && !position['copy']) history.note(last);
      if (last !== undefined) context.warn('absent', undefined);
      removed = batch.removed ?? removed;
      context.warn('removed', removalWarning(watch, removed));
      if (batch.removed !== undefined) context.reportLoss(removalLoss(watch, batch.removed));
      yield { events, position: { ...position, ...history.marks, ...(removed && { removed }) }, hasEnded };
    }
  } catch (error) {
    throw withAdvice(watch, error);
  }
}

/**
 * Checks that the change stream can be opened, and returns warnings. `stagesKey` is the configuration key to name if the server refuses the
 * stream.
 * @throws ConnectorError
 */
export async function checkCapture(connection: Connection, watch: WatchOptions, stagesKey: string): Promise<Problem[]> {
  await fetchClusterTime(connection);
  await connection.requireActions(watch.database, watch.collection, ['find', 'changeStream'], watch.keys.database);
  const warnings = await checkCollections(watch, connection);
  await refuseTimeSeries(watch, connection);
  await new ChangeStream(watch, connection, {}).next().catch((error: unknown) => {
    throw error instanceof CommandRefusedError ? new ConnectorError(error.message, { key: stagesKey }) : error;
  });
  return warnings;
}

export async function fetchClusterTime(connection: Connection): Promise<string> {
  const { operationTime } = await connection.command('admin', { hello: 1 });
  if (operationTime !== undefined) return String(operationTime.toBigInt());
  const advice = 'Start it with --replSet and run rs.initiate(). One member is enough.';
  throw new ConnectorError(`${connection.place} is no replica set, so it has no change streams. ${advice}`, { key: connection.uriKey });
}

export function positionAfter(token: string): Struct {
  return { _id: `{"_data": "${token}"}` };
}

async function* copyAndStream(
  context: Context,
  connection: Connection,
  watch: WatchOptions,
  stored: Struct | undefined,
  first: () => Promise<Struct>,
): AsyncGenerator<EventBatchWithRemoval> {
  const { Timestamp } = connection.library;
  // Start over if the offset is from an unfinished copy by MongoDB's own connector, which does not store its progress.
  let position = stored?.['copy'] && !stored['time'] ? undefined : stored;
  if (position === undefined) {
    position = await first();
    yield { events: [], position };
  }
  const time = String(position['time']);
  const token = position['_id'];
  if (position['copy']) {
    const copy = new InitialCopy(context, connection, watch, new Timestamp(BigInt(time)));
    const next = token ? { _id: token } : { time };
    for await (const { events, place } of copy.pages(position['namespace'] ? (position as unknown as CopyPosition) : undefined))
      yield { events: events.map((event) => decode(connection.library, event)), position: { ...next, time, copy: 'true', ...place } };
    yield { events: [], position: next };
    context.log.info('mongodb.copied');
  }
  let start: ChangeStreamOptions = token
    ? { startAfter: JSON.parse(String(token)) }
    : { startAtOperationTime: new Timestamp(BigInt(time) + 1n) };
  for (;;) start = { startAfter: yield* follow(context, connection, watch, start) };
}

/**
 * Yields the batches of one change stream. The stream ends if its collection is dropped or renamed, and the last token is then returned.
 */
async function* follow(
  { clock, reportLag }: Context,
  connection: Connection,
  watch: WatchOptions,
  start: ChangeStreamOptions,
): AsyncGenerator<EventBatchWithRemoval, unknown> {
  const stream = new ChangeStream(watch, connection, start);
  const idleMs = Math.min(IDLE_OFFSET_MS, watch.idleMs ?? IDLE_OFFSET_MS);
  // The first answer is yielded even without events, because it shows that the server has accepted the position.
  for (let storedMs = -Infinity; ;) {
    const events = await stream.next();
    const { token, hasEnded } = stream;
    const wallTime = events.at(-1)?.get('wallTime');
    reportLag(wallTime instanceof Date ? clock.wallMs() - wallTime.getTime() : 0);
    if (token && (events.length > 0 || hasEnded || clock.monotonicMs() - storedMs >= idleMs)) {
      storedMs = clock.monotonicMs();
      const removed = watch.warnsOfRemovals ? removedBy(watch, events, hasEnded) : undefined;
      yield { events, position: positionAfter(token), hasEnded, removed };
    }
    if (hasEnded) {
      await stream.close();
      return { _data: token };
    }
  }
}

/**
 * Adds advice to the server's refusals. Lost history is always an error here. With `errors.tolerance=all`, MongoDB's own connector would
 * silently continue at the newest change.
 */
function withAdvice({ advice }: WatchOptions, error: unknown): unknown {
  if (!(error instanceof CommandRefusedError)) return error;
  if (error.serverCode === TOO_LARGE) return new ConnectorError(`${error.message} An event has more than 16 MiB. ${advice.tooLarge}`);
  if (!HISTORY_LOST.includes(error.serverCode)) return error;
  return new HistoryLost(`${error.message} If the offset has left the oplog, changes are lost: ${advice.copyAgain}.`);
}
