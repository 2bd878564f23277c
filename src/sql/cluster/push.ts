/** Runs a push query. Its whole topology runs in memory, as one partition, without topics or groups of its own. */

import { FlotillaError } from '../../base/errors.ts';
import { MemoryRun } from '../../streams/memory-run.ts';
import { PartitionTime } from '../../streams/task/partition-time.ts';
import type { Failure } from '../../streams/task/policy.ts';
import { TimeBound } from '../../streams/task/time-bound.ts';
import { loaderOf } from '../../streams/topology/plan.ts';
import { SKIP_ADVICE } from '../execution/error-policy.ts';
import type { Host } from '../functions/definition.ts';
import { FieldNotes } from '../guess/notes.ts';
import { type PushQueryPlan, planPushQuery } from '../ksql/plan/query.ts';
import { type Plan, sourcesOf, stepsOf } from '../ksql/plan/steps.ts';
import { withVersion } from '../ksql/plan/versions.ts';
import { buildTopology } from '../ksql/topology/build.ts';
import { withLoadedLookups } from '../statements/backlog.ts';
import type { StatementContext } from '../statements/context.ts';
import { resolveQuery } from '../statements/resolve.ts';
import { readsExistingRecords } from '../statements/settings.ts';
import type { Query } from '../syntax/tree.ts';
import type { ResultBatch } from './calls.ts';
import { CapturedEnds } from './captured-ends.ts';
import type { CatalogLog } from './catalog-log.ts';
import { delaysOf, upstreamOf } from './chains.ts';
import { Feed, type FeedTopic, type RecordConsumer } from './feed.ts';
import type { PreparedQuery, QuerySlot } from './open-queries.ts';
import type { ProcessingLog } from './processing-log.ts';
import { PushInputs } from './push-inputs.ts';
import { ResultBuffer } from './result-buffer.ts';
import { topicAccessOf } from './rights.ts';
import type { ClusterTopics } from './topics.ts';
import type { SourceWarnings } from './warnings.ts';

/** The size of the cache for decoded values of the query's state. */
const CACHE_BYTES = 256 << 10;
const LOST = 'Records were deleted before the query read them.';
const LATE = 'Rows came after their windows had closed. Give the query a longer GRACE PERIOD.';

interface PushDependencies {
  readonly topics: ClusterTopics;
  readonly catalogLog: CatalogLog;
  readonly processingLog: ProcessingLog;
  readonly warnings: SourceWarnings;
}

export async function preparePush(
  query: Query,
  context: StatementContext,
  parts: PushDependencies,
  slot: QuerySlot,
): Promise<PreparedQuery> {
  const { topics, catalogLog, processingLog, warnings } = parts;
  const { functions, host, settings, signal } = context;
  const resolution = await resolveQuery(query, context, { isPull: false });
  const pushed = await resolution.planned(planPushQuery);
  const ofPlan = resolution.warnings();
  const isEarliest = readsExistingRecords(settings);
  const { columns } = pushed;
  const root = await withLoadedLookups(pushed.root, () => isEarliest, context);
  const keyPlaces = keyPlacesOf(pushed);
  const results = new ResultBuffer(pushed, query.limit ?? Number.POSITIVE_INFINITY, slot);
  const { read } = topicAccessOf({ root });
  const onFailure = (failure: Failure) => processingLog.rowFailed({ id: slot.id, owner: slot.owner, read }, failure);
  const notes = new FieldNotes();
  const inputs = new PushInputs(root, await CapturedEnds.fetch(topics.site.client, root, context), catalogLog, slot);
  const building = { application: 'push', functions, host, registry: context.topics.registry, signal, notes, emit: results.add, onFailure };
  const plan: Plan = withVersion({ dialect: resolution.dialect.name, root, settings });
  const { definition } = await buildTopology(plan, { ...building, schemas: inputs });
  const isMerged = read.some((topic) => topics.partitionsOf(topic) > 1);
  const running = { partitionsOf: () => 1, nowMs: host.wallMs(), hasClock: true, isMerged, cacheBytes: CACHE_BYTES, written() {} };
  const run = new MemoryRun({ ...definition, delays: delaysOf(context.catalog, root) }, running);
  const isOrdered = stepsOf(root).some(({ kind }) => ['aggregate', 'join', 'rank'].includes(kind));
  const specs = read.map((topic) => feedTopicOf(run, topic, { isEarliest, isOrdered, clock: host, inputs }));
  const writersOf = (topic: string) => upstreamOf(catalogLog.catalog, topic);
  const feed = await Feed.open(topics, slot, specs, { quietAfterMs: definition.quietAfterMs, writersOf });
  let stateBytes = 0;
  const take: RecordConsumer = (record, isOld, watermark) => {
    results.isSilent = isOld;
    run.nowMs = host.wallMs();
    run.process(record, watermark);
    const bytes = run.stateBytes;
    slot.take(bytes - stateBytes);
    stateBytes = bytes;
    return !results.isFull;
  };
  async function* batches(): AsyncGenerator<ResultBatch> {
    while (results.left > 0) {
      const failure = await feed.next(take, run).then(undefined, (error: unknown) => ({ error }));
      if (feed.lost > 0 && definition.policies.onError === 'fail') throw new FlotillaError('QUERY_FAILED', `${LOST} ${SKIP_ADVICE}`);
      yield results.takeBatch();
      if (failure && results.left > 0) throw failure.error;
    }
  }
  const failures = () => {
    const { failed, late } = run.counts;
    return { count: failed + late + feed.lost, first: run.firstFailure ?? (feed.lost > 0 ? LOST : late > 0 ? LATE : undefined) };
  };
  return {
    columns,
    keyPlaces,
    isTable: results.isTable,
    topics: read,
    batches: batches(),
    failures,
    warnings: () => [...warnings.ofAll(sourcesOf(root)), ...ofPlan, ...notes.warningsOf(sourcesOf(root), ofPlan)],
  };
}

/**
 * Returns the result columns that show each part of the key. A window counts as part of the key, and one of its bounds is enough to
 * identify it.
 */
function keyPlacesOf({ keyPlaces, isKeyConstant, window, boundPlaces }: PushQueryPlan): PushQueryPlan['keyPlaces'] {
  const inner = isKeyConstant ? [] : keyPlaces;
  if (window === undefined) return inner;
  const shown = [boundPlaces.start, boundPlaces.end].filter((places) => places.length > 0);
  return [...inner, ...(shown.length > 0 ? shown : [[]])];
}

interface FeedTopicOptions {
  readonly isEarliest: boolean;
  /** Whether records must be read in the order of time. False if each result depends on only one record. */
  readonly isOrdered: boolean;
  readonly clock: Host;
  readonly inputs: PushInputs;
}

function feedTopicOf({ plan, timeBound }: MemoryRun, topic: string, { isEarliest, isOrdered, clock, inputs }: FeedTopicOptions): FeedTopic {
  const sources = plan.topology.nodes.flatMap(({ source }) => (source?.topic === topic ? source : []));
  const bound = new TimeBound(clock, timeBound.maxAheadMs);
  return {
    topic,
    from: isEarliest ? 'beginning' : sources.some(({ isTable }) => isTable) ? 'silent' : 'end',
    load: inputs.loaderOf(topic, loaderOf(sources)),
    timing: isOrdered ? plan.timing.ofTopic(topic) : undefined,
    timeOf: (partition) => new PartitionTime({ decoders: sources }, partition, false, bound),
  };
}
