/** Detects missing, dropped and renamed collections. When a collection is dropped or renamed, its documents get no change events. */
import { ConnectorError, type Loss, type Problem } from 'flotilla/connect';
import type { DocumentFields } from '../bson.ts';
import type { Connection } from '../connection.ts';
import { namespaceOf, type WatchOptions } from './watch.ts';

/** The `operationType` of each event that removes documents without events of their own. */
export const REMOVALS: ReadonlySet<unknown> = new Set(['drop', 'rename', 'dropDatabase']);
const REMOVAL_CAUSE = 'A collection was dropped, renamed or replaced. Its documents got no events for that, so a copy differs now.';

const nameOf = (database: unknown, collection: unknown) => [database, collection].filter(Boolean).join('.');

/**
 * Returns a warning if the configured database or collection does not exist yet.
 * @throws ConnectorError if it is a view or a time series, which has no change stream
 */
export async function checkCollections({ database, collection, keys }: WatchOptions, connection: Connection): Promise<Problem[]> {
  if (database === '') return [];
  const filter = collection === '' ? { type: 'collection' } : { name: collection };
  const cursor = connection.client.db(database).listCollections(filter, { nameOnly: true, authorizedCollections: true });
  const [found] = await connection.answer(cursor.toArray());
  const key = collection === '' ? keys.database : keys.collection;
  const name = nameOf(database, collection);
  if (found === undefined) return [{ key, message: `${name} does not exist, so no changes come until it is created. Check ${key}.` }];
  if (found.type === 'collection') return [];
  throw new ConnectorError(`${name} is a view or a time series, and has no change stream. Name a collection.`, { key });
}

/** Returns the name of the last captured collection or database that these events show to be dropped or renamed, if any. */
export function removedBy(
  { database, collection, captures }: WatchOptions,
  events: readonly DocumentFields[],
  hasEnded: boolean,
): string | undefined {
  if (hasEnded) return nameOf(database, collection);
  const removals = events.filter((event) => REMOVALS.has(event.get('operationType')));
  // Check a rename's target too, because the rename replaces that collection.
  const names = removals.flatMap((event) => [event.get('to'), event.get('ns')].map(namespaceOf));
  return names.findLast((name) => name !== undefined && captures(name));
}

export function removalWarning({ advice }: WatchOptions, removed: string | undefined): string | undefined {
  if (removed === undefined) return undefined;
  const what = `${removed} was dropped, renamed or replaced. Its documents got no events for that, so a copy differs now.`;
  return `${what} To copy again, ${advice.copyAgain}. To accept it, take \`removed\` out of the offset.`;
}

export function removalLoss({ advice }: WatchOptions, place: string): Loss {
  return {
    kind: 'lost',
    unit: 'gap',
    place,
    cause: REMOVAL_CAUSE,
    remedy: `To copy again, ${advice.copyAgain}.`,
    warning: 'removed',
  };
}
