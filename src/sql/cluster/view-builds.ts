/** Notices when the query of a new or replacing view has caught up with its inputs, and lets statements wait for that. */

import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { Upstream } from '../../streams/merge/upstream.ts';
import type { Catalog, PersistentQuery } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import type { CatalogChange } from '../statements/context.ts';
import { finishBuild } from '../statements/views.ts';
import type { QueryStatus } from './calls.ts';
import type { CatalogLog } from './catalog-log.ts';
import type { EngineContext } from './options.ts';

/** How long a statement waits for a view. A longer build continues in the background. */
export const BUILD_WAIT_MS = 30_000;
const POLL_MS = 50;
const RETRY_MS = 500;
/** The time in which a task that has just started commits the rows that need no input, such as that of a COUNT(*) over nothing. */
const FIRST_COMMIT_MS = 200;

interface BuildDependencies {
  readonly site: EngineContext;
  readonly catalogLog: CatalogLog;
}

interface WaitDependencies extends BuildDependencies {
  readonly persistent: {
    stateOf(query: PersistentQuery): QueryStatus['state'];
    isStarting(catalog: Catalog, name: string): boolean;
  };
}

/** What a build needs of its query's instance on this worker. */
export interface BuildingInstance {
  /** Whether this worker's tasks have started. */
  isRunning(): boolean;
  /** Called when the query has processed the records that its inputs had. The rows that it holds back can stop it from then on. */
  onCaughtUp(): void;
  holdsRows(signal: AbortSignal): Promise<boolean>;
}

function isFilling(catalog: Catalog, name: string): boolean {
  return catalog.creatorOf(name)?.build === 'filling';
}

/**
 * Waits until the query has processed all records that its inputs have now, and holds back no failed row. Then ends its build in the
 * catalog. Every worker that runs the query does this, and the first one stores the change.
 */
export async function completeBuild(
  { site, catalogLog }: BuildDependencies,
  query: PersistentQuery,
  instance: BuildingInstance,
  signal: AbortSignal,
): Promise<void> {
  const { client, environment, log } = site;
  const isBuilding = () => !signal.aborted && catalogLog.catalog.queries.get(query.id)?.build !== undefined;
  const upstream = new Upstream(client, environment, () => [query.application]);
  const hasFillingInput = () => query.sources.some((name) => isFilling(catalogLog.catalog, name));
  while (isBuilding() && (!instance.isRunning() || hasFillingInput())) await pause(environment, POLL_MS, signal);
  while (isBuilding()) {
    try {
      await pause(environment, FIRST_COMMIT_MS, signal);
      await upstream.flushed(query.target, signal);
      instance.onCaughtUp();
      if (await instance.holdsRows(signal)) continue;
      const { edits } = await catalogLog.change(async (catalog) => ({ edits: finishBuild(catalog, query) }), signal);
      if (edits.length > 0) log.info('sql.view-built', { query: query.id, view: query.target });
      return;
    } catch (error) {
      if (signal.aborted) return;
      const mayPass = error instanceof FlotillaError && (error.retriable || error.code === 'UNKNOWN_TOPIC_ID');
      if (!mayPass) throw error;
      await pause(environment, RETRY_MS, signal);
    }
  }
}

/**
 * Waits until the view of a CREATE statement is built, its query fails, or {@link BUILD_WAIT_MS} have passed. Returns the change with
 * the message for the user.
 * @throws SqlError if another statement has dropped the view, or has canceled or replaced its new query
 * @throws FlotillaError QUERY_FAILED if the query has failed, so that a script does not go on without its view
 */
export async function awaitBuild(parts: WaitDependencies, change: CatalogChange, signal: AbortSignal): Promise<CatalogChange> {
  const { catalogLog, persistent } = parts;
  const started = catalogLog.catalog.queries.get(change.queryId ?? '');
  // A view whose input changes meanwhile gets another query with the same statement.
  const current = () =>
    started && catalogLog.catalog.writersOf(started.target).findLast(({ statement }) => statement === started.statement);
  const isProgressing = (query = current()) => query?.build !== undefined && persistent.stateOf(query) === 'RUNNING';
  await waitWhile(parts, isProgressing, signal);
  const query = current();
  if (query === undefined) throw new SqlError(`Another statement has ended the query ${change.queryId} before its view was built.`);
  if (query.build === undefined) return change;
  if (persistent.stateOf(query) === 'ERROR')
    throw new FlotillaError('QUERY_FAILED', `The view ${query.target} is stored, but not built. ${progressOf(parts, query)}`);
  const meanwhile = query.build === 'replacing' ? 'The old version answers until then.' : 'It cannot be read until then.';
  const message = `The view ${query.target} is not built yet. ${meanwhile} ${progressOf(parts, query)}`;
  return { ...change, message: `Started the query ${query.id}.`, warnings: [...(change.warnings ?? []), { message }] };
}

/**
 * Waits until the views among a pull query's sources can answer. A new view lacks rows until it is built, and one whose query is starting
 * may yet be replaced. Returns false if there was nothing to wait for.
 * @throws FlotillaError QUERY_FAILED if a new view has stopped, or is not built within {@link BUILD_WAIT_MS}
 */
export async function awaitViews(
  parts: WaitDependencies,
  sources: readonly Source[],
  planned: Catalog,
  signal: AbortSignal,
): Promise<boolean> {
  const { catalogLog, persistent } = parts;
  const names = sources.filter(({ isView }) => isView).map(({ name }) => name);
  if (!names.some((name) => isFilling(planned, name) || persistent.isStarting(planned, name))) return false;
  await catalogLog.sync(signal);
  const unfilled = () => names.flatMap((name) => catalogLog.catalog.creatorOf(name) ?? []).find(({ build }) => build === 'filling');
  const isProgressing = (query = unfilled()) =>
    query === undefined ? names.some((name) => persistent.isStarting(catalogLog.catalog, name)) : persistent.stateOf(query) === 'RUNNING';
  await waitWhile(parts, isProgressing, signal);
  const query = unfilled();
  if (query !== undefined)
    throw new FlotillaError('QUERY_FAILED', `The view ${query.target} is not built yet. ${progressOf(parts, query)}`);
  return true;
}

async function waitWhile({ site }: BuildDependencies, isProgressing: () => boolean, signal: AbortSignal): Promise<void> {
  const { environment } = site;
  const deadlineMs = environment.monotonicMs() + BUILD_WAIT_MS;
  const mayWait = () => !signal.aborted && !site.signal.aborted && environment.monotonicMs() < deadlineMs;
  while (isProgressing() && mayWait()) await pause(environment, POLL_MS, signal);
}

function progressOf({ persistent }: WaitDependencies, query: PersistentQuery): string {
  const isRunning = persistent.stateOf(query) === 'RUNNING';
  return isRunning ? 'SHOW MATERIALIZED VIEWS shows its lag.' : `Its query has stopped, and EXPLAIN ${query.id} says why.`;
}
