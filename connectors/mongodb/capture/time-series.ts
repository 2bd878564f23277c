/** Refuses to capture a time series. It has documents of its own, but the change stream leaves them out. */
import { ConnectorError, type Context } from 'flotilla/connect';
import { formatNames } from '../../common/names.ts';
import type { Connection } from '../connection.ts';
import { listNamespaces } from './copy.ts';
import { asInsertEvent } from './pages.ts';
import type { WatchOptions } from './watch.ts';

const MIN_INTERVAL_MS = 10_000;
/** A search lists every database, so the next one waits this many times as long as it took. */
const INTERVAL_FACTOR = 100;

/** @throws ConnectorError if the configuration captures a time series */
export async function refuseTimeSeries(watch: WatchOptions, connection: Connection): Promise<void> {
  const captured: string[] = [];
  for (const namespace of await listNamespaces(watch, connection, 'timeseries'))
    if (watch.copies(namespace) && (await passesPipeline(watch, connection, namespace))) captured.push(namespace);
  if (captured.length === 0) return;
  const { key, remedy } = watch.advice.timeSeries;
  throw new ConnectorError(`MongoDB has no change stream for the time series ${formatNames(captured)}. ${remedy}`, { key });
}

/** Returns a function that repeats {@link refuseTimeSeries} when that is due. No event announces a new time series. */
export function watchForTimeSeries({ clock }: Pick<Context<unknown>, 'clock'>, watch: WatchOptions, connection: Connection) {
  let dueMs = Number.NEGATIVE_INFINITY;
  return async (): Promise<void> => {
    const startMs = clock.monotonicMs();
    if (startMs < dueMs) return;
    await refuseTimeSeries(watch, connection);
    dueMs = startMs + Math.max(MIN_INTERVAL_MS, INTERVAL_FACTOR * (clock.monotonicMs() - startMs));
  };
}

/** Whether the user's pipeline would keep an insert into a collection. `$facet` makes up one document even if the collection is empty. */
async function passesPipeline(watch: WatchOptions, connection: Connection, namespace: string): Promise<boolean> {
  const { events } = watch.copyStages(namespace);
  if (events.length === 0) return true;
  const [db = '', coll = ''] = namespace.split(/\.(.*)/s);
  const madeUp = [{ $limit: 1 }, { $facet: { first: [{ $limit: 1 }] } }, { $replaceWith: { $ifNull: [{ $first: '$first' }, { _id: 0 }] } }];
  const command = { aggregate: coll, pipeline: [...madeUp, asInsertEvent({ db, coll }), ...events], cursor: {} };
  const kept = await connection.answer(connection.client.db(db).runCursorCommand(command).toArray());
  return kept.length > 0;
}
