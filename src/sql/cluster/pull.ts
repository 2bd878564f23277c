/** Runs pull queries on the cluster's topics and on the state of persistent queries. */

import { readBatches, resolveRanges, SCAN_BYTES } from '../../admin/scans.ts';
import { FlotillaError } from '../../base/errors.ts';
import { nextTurn } from '../../streams/runtime/wakeup.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { skipsFailures } from '../execution/error-policy.ts';
import type { PullDataSource } from '../pull/data.ts';
import type { PullPlan, PullRun } from '../pull/query.ts';
import { dialectOf, type StatementContext } from '../statements/context.ts';
import { ON_ERROR } from '../statements/settings.ts';
import type { Query } from '../syntax/tree.ts';
import { queriesIn } from '../syntax/walk.ts';
import type { ResultBatch } from './calls.ts';
import type { PreparedQuery, QuerySlot } from './open-queries.ts';
import type { PersistentQueries } from './persistent.ts';
import type { ProcessingLog } from './processing-log.ts';
import { watchAccess } from './rights.ts';
import type { ClusterTopics } from './topics.ts';
import type { SourceWarnings } from './warnings.ts';

interface PullDependencies {
  readonly topics: ClusterTopics;
  readonly persistent: PersistentQueries;
  readonly processingLog: ProcessingLog;
}

/** Whether every table that the query reads is in the state store of a running persistent query. Such a query needs no broker. */
export function readsOnlyState(root: Query, catalog: Catalog, persistent: PersistentQueries): boolean {
  return [root, ...queriesIn(root)]
    .flatMap(({ from, joins }) => [from, ...joins.map(({ right }) => right)])
    .every((item) => item?.kind !== 'source' || persistent.storedTable(catalog, item.name) !== undefined);
}

/** @throws FlotillaError QUERY_FAILED if a query that feeds one of the plan's tables has failed, unless the session skips failures */
export function refuseFailedSources({ sources }: PullPlan, context: StatementContext, warnings: SourceWarnings): void {
  const [failure] = sources.flatMap((source) => warnings.failureOf(source) ?? []);
  if (failure === undefined || skipsFailures(dialectOf(context).name, context.settings)) return;
  throw new FlotillaError('QUERY_FAILED', `${failure} To read its last rows, first run SET '${ON_ERROR}' = 'skip'.`);
}

export function createDataSource(
  { topics, persistent, processingLog }: PullDependencies,
  catalog: Catalog,
  slot: QuerySlot,
): PullDataSource {
  const { site } = topics;
  const { client, environment } = site;
  const watched = new Set<string>();
  const watch = (topic: string) => {
    if (!watched.has(topic)) watchAccess(site, slot.owner, { read: [topic], write: [] }, slot.signal).catch(slot.close);
    watched.add(topic);
  };
  return {
    async *records(topic, extent, signal) {
      watch(topic);
      const ranges = await resolveRanges(client, topic, topics.partitionsOf(topic), extent, signal);
      slot.buffer(SCAN_BYTES);
      try {
        yield* readBatches(client, topic, ranges, signal);
      } finally {
        slot.buffer(-SCAN_BYTES);
      }
    },
    stored({ name, statement, topic }) {
      if (statement === '') return undefined;
      const table = persistent.storedTable(catalog, name) ?? persistent.startingView(catalog, name);
      if (table === undefined) return undefined;
      return {
        // Unlike a scan, a lookup does not watch the caller's rights, because it ends at once.
        get: (key, span, signal) => table.get(key, span, signal),
        scan(range, signal) {
          watch(topic);
          return table.scan(range, signal);
        },
      };
    },
    unreadable(topic, partition, record, error) {
      const failure = { step: 'source', topic, partition, offset: record.offset, record, error };
      processingLog.rowFailed({ id: slot.id, owner: slot.owner, read: [topic] }, failure);
    },
    yield: () => nextTurn(environment),
    nowMs: () => environment.monotonicMs(),
  };
}

export function preparePull(plan: PullPlan, data: PullDataSource, slot: QuerySlot, warnings?: SourceWarnings): PreparedQuery {
  let run: PullRun | undefined;
  async function* batches(): AsyncGenerator<ResultBatch> {
    let hasRows = false;
    try {
      run = plan.run(data, slot, slot.signal);
      for await (const rows of run) {
        hasRows = true;
        yield { rows };
      }
    } catch (error) {
      if (slot.signal.aborted || !(error instanceof FlotillaError && error.code === 'CLOSED')) throw error;
      // A view's query also ends when it is replaced. Its topic then gets rows that the plan was not made for.
      if (hasRows || plan.sources.some(({ isView }) => isView))
        throw new FlotillaError('QUERY_FAILED', 'The query that keeps the table has just stopped. Ask again.', { cause: error });
      run = plan.run({ ...data, stored: () => undefined }, slot, slot.signal);
      for await (const rows of run) yield { rows };
    }
  }
  return {
    columns: plan.columns,
    readsStream: plan.sources.some(({ kind }) => kind === 'STREAM'),
    topics: [],
    batches: batches(),
    failures: () => ({ count: run?.failedRows ?? 0, first: run?.firstFailure }),
    warnings: () => [...(warnings?.ofAll(plan.sources) ?? []), ...plan.warnings, ...(run?.warnings ?? [])],
  };
}
