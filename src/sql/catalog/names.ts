/** What SQL keeps in the cluster, besides `contracts/sql-state.ts`. These names are part of the stored format. No caller may use them. */

/** Whoever changes the catalog takes this transactional id, and so fences any other writer. */
export const CATALOG_WRITER = '__flotilla_sql_catalog';
/** Begins the names of the persistent queries' applications, and so of their topics, groups and folders. */
export const APPLICATION_PREFIX = '__flotilla_sql_query_';

/** `number` is the catalog's count of queries. An attempt that failed may have left offsets under it, so the name has a random part. */
export function applicationName(number: number, random: number): string {
  return `${APPLICATION_PREFIX}${number}_${random.toString(36)}`;
}

/** Returns the application to which a topic, a group, a folder or a key belongs, if any. */
export function applicationIn(name: string): { readonly application: string; readonly number: number } | undefined {
  const [own, number] = (name.startsWith(APPLICATION_PREFIX) && /^(\d+)_[0-9a-z]+/.exec(name.slice(APPLICATION_PREFIX.length))) || [];
  return own === undefined ? undefined : { application: APPLICATION_PREFIX + own, number: Number(number) };
}
