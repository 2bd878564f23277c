/** Tells a worker whether it must load the SQL engine. This file imports no part of the language, so the check is cheap. */

import type { Access } from '../../admin/compacted-log.ts';
import { withAnySignal } from '../../base/linked-signals.ts';
import { pause } from '../../base/pause.ts';
import { applicationIn, CATALOG_TOPIC } from '../../contracts/sql-state.ts';
import { LazyLog, POLL_MS } from './lazy-log.ts';

/** Whether the cluster needs a SQL engine: it has a persistent query, or a terminated query has left topics that must be deleted. */
export function hasQueries(access: Access, signal: AbortSignal): Promise<boolean> {
  return checkForQueries(access, new LazyLog(access, CATALOG_TOPIC), signal);
}

/** Resolves with true as soon as {@link hasQueries} would, or with false when the signal fires. It never rejects. */
export async function untilQueries(access: Access, signal: AbortSignal): Promise<boolean> {
  const catalog = new LazyLog(access, CATALOG_TOPIC);
  // If the cluster does not answer now, following the catalog finds its queries later.
  if (await checkForQueries(access, catalog, signal).catch(() => false)) return true;
  const found = new AbortController();
  catalog.watch(() => listsQuery(catalog) && found.abort());
  if (listsQuery(catalog)) return true;
  await withAnySignal([signal, found.signal], (stop) => Promise.all([catalog.follow(stop), watchReplacement(access, catalog, stop)]));
  return found.signal.aborted;
}

/** Lets the log notice if the catalog's topic is deleted, which makes room for a link's copy of another cluster's catalog. */
async function watchReplacement({ environment }: Access, catalog: LazyLog<unknown>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    // A call that fails is repeated in the next turn.
    if (catalog.exists) await catalog.describe(signal).catch(() => {});
    await pause(environment, POLL_MS, signal);
  }
}

async function checkForQueries({ client }: Access, catalog: LazyLog<unknown>, signal: AbortSignal): Promise<boolean> {
  const topics = await client.admin.listTopics({ signal });
  if (!topics.some(({ name }) => name === CATALOG_TOPIC)) return false;
  if (topics.some(({ name }) => applicationIn(name) !== undefined)) return true;
  await catalog.sync(signal);
  return listsQuery(catalog);
}

function listsQuery({ entries }: LazyLog<unknown>): boolean {
  return [...entries.keys()].some((key) => key.startsWith('query/'));
}
