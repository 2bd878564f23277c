/**
 * Makes a table's topic agree with its new query, before that query writes anything. The statement only stores `repair` with the query.
 * Any worker may then do the work, and start again after a crash, and no worker starts the query until the catalog says that it is done.
 *
 * Corrections are written under the catalog's transactional id, after a check that the repair is still pending. So a worker that is slow
 * cannot write over the results of a query that has started meanwhile.
 */
import { LogWriter } from '../../admin/log-writer.ts';
import { abortError } from '../../base/abort.ts';
import { withJitter } from '../../base/backoff.ts';
import { pause } from '../../base/pause.ts';
import type { Producer, Transaction } from '../../client/index.ts';
import { type Catalog, edits, type PersistentQuery } from '../catalog/catalog.ts';
import { CATALOG_WRITER } from '../catalog/names.ts';
import { openEncoder } from '../execution/encoder.ts';
import type { Registry } from '../formats/layout.ts';
import { dialectOfPlan } from '../ksql/plan/steps.ts';
import type { QueryTopology } from '../ksql/topology/build.ts';
import type { CatalogLog } from './catalog-log.ts';
import { type Correction, Corrections } from './corrections.ts';
import type { EngineContext } from './options.ts';
import { ResultWriters } from './result-writers.ts';

interface RepairDependencies {
  readonly site: EngineContext;
  readonly catalogLog: CatalogLog;
}

const POLL_MS = 50;
/** How long the other workers leave a repair to the one that ran the statement. */
const HEAD_START_MS = 20_000;
/** A transaction holds up changes of the catalog, so it is kept short. */
const RECORDS_PER_TRANSACTION = 10_000;
const BYTES_PER_TRANSACTION = 8 << 20;

/**
 * Resolves when the query's repair is done. That gives the query a new revision, so the caller must not run this one.
 * @throws FlotillaError REQUEST_TIMED_OUT if the earlier query does not stop, and the errors of the brokers
 */
export async function repairTopic(
  parts: RepairDependencies,
  query: PersistentQuery,
  { built, registry, signal }: { readonly built: QueryTopology; readonly registry: Registry; readonly signal: AbortSignal },
): Promise<void> {
  const { site, catalogLog } = parts;
  const { client, environment } = site;
  const { sink } = query.plan;
  if (sink === undefined) return;
  if (query.repair?.worker !== site.workerId)
    await pause(environment, withJitter(HEAD_START_MS, environment.uint32() / 2 ** 32), signal, abortError);
  const writers = await stopEarlierWriters(parts, query, signal);
  const encode = await openEncoder(sink, dialectOfPlan(query.plan), registry, signal);
  const { partitions } = await client.admin.describeTopic(sink.topic, { signal });
  const maxBytes = site.limits.queryMemoryBytes;
  const corrections = new Corrections({ client, query, built, encode, writers, signal, maxBytes }, partitions.length);
  const writer = new LogWriter(site, catalogLog, CATALOG_WRITER, "SQL's catalog");
  const write = (work: (tx: Transaction) => Promise<unknown>) =>
    writer.change(async (producer: Producer) => {
      if (pendingIn(catalogLog.catalog, query) !== undefined) await producer.transaction(work, { signal });
    }, signal);
  for await (const share of corrections.compute()) {
    // The offset makes the producer accept any timestamp, as for a record that is copied from a topic.
    const records = share.map((correction) => ({ ...correction, offset: 0 }));
    for (const chunk of chunksOf(records)) await write((tx) => Promise.all(chunk.map((each) => tx.send(sink.topic, each))));
  }
  if (corrections.skipped.length > 0)
    await write(async (tx) => tx.commitOffsets({ group: query.application, offsets: corrections.skipped }));
  await catalogLog.change(async (catalog) => ({ edits: completionOf(pendingIn(catalog, query)) }), signal);
}

/** Returns the query as the catalog has it, if this revision of it still waits for its repair. */
function pendingIn(catalog: Catalog, { id, application, revision }: PersistentQuery): PersistentQuery | undefined {
  const current = catalog.queries.get(id);
  return current?.application === application && current.revision === revision && current.repair !== undefined ? current : undefined;
}

function completionOf(query: PersistentQuery | undefined) {
  if (query?.repair === undefined) return [];
  return [edits.query(query.id, { ...query, repair: undefined, revision: query.revision + 1 })];
}

/** Waits until no earlier query or plan can write the topic any more. */
async function stopEarlierWriters(
  { site, catalogLog }: RepairDependencies,
  query: PersistentQuery,
  signal: AbortSignal,
): Promise<ResultWriters> {
  const { client, environment, sessionTimeoutMs } = site;
  const writers = await ResultWriters.fetch(client, catalogLog.catalog, query, signal);
  const applications = await writers.findApplications(signal);
  const deadline = environment.monotonicMs() + 2 * sessionTimeoutMs;
  while (environment.monotonicMs() < deadline && (await writers.hasInstances(applications, signal)))
    await pause(environment, POLL_MS, signal, abortError);
  await writers.fence(applications, signal);
  return writers;
}

function* chunksOf(corrections: readonly Correction[]): Generator<Correction[]> {
  let chunk: Correction[] = [];
  let bytes = 0;
  for (const correction of corrections) {
    chunk.push(correction);
    bytes += correction.key.length + (correction.value?.length ?? 0);
    if (chunk.length < RECORDS_PER_TRANSACTION && bytes < BYTES_PER_TRANSACTION) continue;
    yield chunk;
    chunk = [];
    bytes = 0;
  }
  if (chunk.length > 0) yield chunk;
}
