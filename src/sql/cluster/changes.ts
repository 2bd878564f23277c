/**
 * Runs a statement that changes the catalog, with the work before its edits (setting start offsets) and after them (stopping queries,
 * deleting a topic, waiting for the repair of one).
 */

import { resolveRanges } from '../../admin/scans.ts';
import { fetchInstances } from '../../admin/streams.ts';
import { pause } from '../../base/pause.ts';
import type { Catalog, CatalogEdit, PersistentQuery } from '../catalog/catalog.ts';
import { type CatalogStatement, prepareChange } from '../statements/change.ts';
import type { CatalogChange, StatementContext } from '../statements/context.ts';
import { OTHER_TOPIC_ADVICE } from '../statements/earlier-results.ts';
import { withErrorPlace } from '../statements/storage.ts';
import type { CatalogControl } from './catalog-control.ts';
import type { CatalogLog } from './catalog-log.ts';
import type { EngineContext } from './options.ts';
import { spanEditsOf } from './result-spans.ts';
import { ResultWriters } from './result-writers.ts';
import type { ClusterTopics } from './topics.ts';

/** What is needed to run a statement that changes the catalog. `site` has the options and services of this worker's SQL engine. */
interface ChangeDependencies {
  readonly site: EngineContext;
  readonly catalogLog: CatalogLog;
  readonly control: CatalogControl;
  readonly topics: ClusterTopics;
}

/** The client ids of the running instances of persistent queries, keyed by each query's application name. */
type InstanceIds = ReadonlyMap<string, ReadonlySet<string>>;

const POLL_MS = 25;
/** The extra time for which a dead worker may remain in its groups after its session has timed out. */
const MARGIN_MS = 2_000;
const REPAIR_WAIT_MS = 20_000;

export function applyStatement(parts: ChangeDependencies, statement: CatalogStatement, context: StatementContext): Promise<CatalogChange> {
  const draft = (current: StatementContext) => prepareChange(statement, current, (edits) => parts.catalogLog.checkRoom(edits));
  return withErrorPlace('target' in statement ? statement.target : statement, () => applyChange(parts, draft, context));
}

/**
 * Stores a change. Resolves when no instance still runs a plan that the change has stopped or replaced, or after a timeout if a worker does
 * not react.
 */
export async function applyChange(
  { site, catalogLog, control, topics }: ChangeDependencies,
  draft: (context: StatementContext) => Promise<CatalogChange>,
  context: StatementContext,
): Promise<CatalogChange> {
  await control.requireWritable(context.signal);
  const make = async (catalog: Catalog) => {
    const change = await draft({ ...context, catalog });
    await skipToEnd(topics, change, context.signal);
    const spans = await spanEditsOf(site.client, catalog, change, context.signal);
    const edits = [...change.edits.map((edit) => withRepairer(edit, site.workerId)), ...spans];
    return { ...change, edits, outdated: await fetchInstanceIds(site, outdatedBy(change, catalog), context.signal) };
  };
  const change = await catalogLog.change(make, context.signal);
  // The change is stored, so the remaining steps use the engine's signal and continue even if the caller disconnects.
  await untilGone(site, change.outdated).catch(() => {});
  if (change.deletedTopic !== undefined) await topics.delete(change.deletedTopic, site.signal);
  const query = catalogLog.catalog.queries.get(change.queryId ?? '');
  const repair = queryIn(change)?.repair;
  if (query === undefined || repair === undefined) return change;
  const warnings = repair.isTakeover ? await warningsOfOtherRows(site, catalogLog.catalog, query) : [];
  if (!query.isPaused) await untilRepaired(site, catalogLog, query);
  return { ...change, warnings: [...warnings, ...(change.warnings ?? [])] };
}

function queryIn({ edits }: CatalogChange): PersistentQuery | undefined {
  return edits.flatMap(([, entry]) => (entry !== null && 'query' in entry ? entry.query : []))[0];
}

/** Names the worker that tries a query's pending repair first. */
function withRepairer(edit: CatalogEdit, worker: string): CatalogEdit {
  const [key, entry] = edit;
  if (entry === null || !('query' in entry) || entry.query.repair === undefined) return edit;
  return [key, { ...entry, query: { ...entry.query, repair: { ...entry.query.repair, worker } } }];
}

async function warningsOfOtherRows({ client, signal }: EngineContext, catalog: Catalog, query: PersistentQuery) {
  const check = async () => (await ResultWriters.fetch(client, catalog, query, signal)).hasOtherRows(signal);
  // The statement has succeeded, so a check that fails must not look like its failure.
  const has = await check().then(
    (hasRows) => hasRows && 'has',
    () => 'may have',
  );
  if (has === false) return [];
  const rows = `The topic ${query.plan.sink?.topic} ${has} rows that no recent query wrote.`;
  return [{ message: `${rows} They stay, and its readers get them beside the result. ${OTHER_TOPIC_ADVICE}` }];
}

/** Waits for a repair, so that the caller's next statement does not read the earlier results. A long one continues in the background. */
async function untilRepaired({ environment, signal }: EngineContext, catalogLog: CatalogLog, { id }: PersistentQuery): Promise<void> {
  const deadline = environment.monotonicMs() + REPAIR_WAIT_MS;
  while (catalogLog.catalog.queries.get(id)?.repair !== undefined && environment.monotonicMs() < deadline && !signal.aborted)
    await pause(environment, POLL_MS, signal);
}

async function skipToEnd(topics: ClusterTopics, change: CatalogChange, signal: AbortSignal): Promise<void> {
  const { client } = topics.site;
  const { skippedTopics = [] } = change;
  const query = queryIn(change);
  if (query === undefined || skippedTopics.length === 0) return;
  const endsOf = async (topic: string) => {
    const ranges = await resolveRanges(client, topic, topics.partitionsOf(topic), {}, signal);
    return ranges.map(({ partition, to }) => ({ topic, partition, offset: to }));
  };
  const offsets = await Promise.all([...new Set(skippedTopics)].map(endsOf));
  await client.admin.groups.resetOffsets(query.application, offsets.flat(), { signal });
}

function outdatedBy({ edits }: CatalogChange, catalog: Catalog): PersistentQuery[] {
  const next = new Map(edits);
  return [...catalog.queries.values()].filter(({ id, revision }) => {
    const entry = next.get(`query/${id}`);
    return entry === null || (entry !== undefined && 'query' in entry && (entry.query.isPaused || entry.query.revision !== revision));
  });
}

async function fetchInstanceIds({ client }: EngineContext, queries: readonly PersistentQuery[], signal: AbortSignal): Promise<InstanceIds> {
  const idsOf = async ({ application }: PersistentQuery) => {
    const members = await fetchInstances(client, application, signal);
    return [application, new Set(members.map(({ clientId }) => clientId))] as const;
  };
  return new Map(await Promise.all(queries.map(idsOf)));
}

async function untilGone({ client, environment, sessionTimeoutMs, signal }: EngineContext, instances: InstanceIds): Promise<void> {
  const deadline = environment.monotonicMs() + sessionTimeoutMs + MARGIN_MS;
  for (const [application, ids] of instances) {
    const isLeft = async () => (await fetchInstances(client, application, signal)).some(({ clientId }) => ids.has(clientId));
    while (ids.size > 0 && environment.monotonicMs() < deadline && (await isLeft())) await pause(environment, POLL_MS, signal);
  }
}
