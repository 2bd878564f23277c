/** Keeps one revision of a persistent query running on this worker. After a failure it tries again, less and less often. */

import { Rights } from '../../admin/rights.ts';
import { abortable } from '../../base/abort.ts';
import { exponentialMs, withJitter } from '../../base/backoff.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { STATE_PATH } from '../../contracts/sql-http.ts';
import { runTogether } from '../../streams/runtime/follower.ts';
import { StreamsInstance } from '../../streams/runtime/instance.ts';
import { instanceSettings } from '../../streams/runtime/settings.ts';
import type { Failure } from '../../streams/task/policy.ts';
import { isCreator, type PersistentQuery } from '../catalog/catalog.ts';
import { withStoredRules } from '../ksql/plan/versions.ts';
import { buildTopology } from '../ksql/topology/build.ts';
import type { StoredTable } from '../pull/data.ts';
import type { CatalogControl } from './catalog-control.ts';
import type { CatalogLog } from './catalog-log.ts';
import { delaysOf, upstreamOf } from './chains.ts';
import type { FailureLog } from './failure-log.ts';
import { InputWatch, type InputWatchDependencies } from './input-watch.ts';
import type { EngineContext } from './options.ts';
import type { LoggedQuery, ProcessingLog } from './processing-log.ts';
import { QueryReports } from './query-reports.ts';
import { requireAccess, topicAccessOf, watchAccess } from './rights.ts';
import { openStoredTable } from './stored-tables.ts';
import { holdsRows, openStoredView } from './stored-views.ts';
import { repairTopic } from './topic-repair.ts';
import { type BuildingInstance, completeBuild } from './view-builds.ts';

const CHECK_MS = 1_000;

const FIRST_RETRY_MS = 500;
const MAX_RETRY_MS = 10_000;
/** A query that has run for this long without a failure counts as recovered. */
const RECOVERY_MS = 5_000;

/** What is needed to keep a persistent query running. `site` has the SQL engine's options and shared services. */
export interface RunnerDependencies extends InputWatchDependencies {
  readonly control: CatalogControl;
  readonly processingLog: ProcessingLog;
  /** Called when a query has stopped because its owner was removed, and the catalog does not say so yet. */
  readonly onOwnerRemoved: () => void;
}

/**
 * Runs one revision of a query until `stop`. It alternates between an attempt, during which `running` is set once the instance has started,
 * and a wait with exponential backoff. A stopped runner never starts again.
 */
export class Runner {
  readonly query: PersistentQuery;
  /** Resolves after {@link stop}, when the last commit is done and the local state is closed. */
  readonly ended: Promise<void>;
  /** The streams instance and its result table. Set while the instance is in its group. */
  running: { readonly instance: StreamsInstance<unknown>; readonly table: StoredTable | undefined } | undefined;
  readonly #site: EngineContext;
  readonly #catalogLog: CatalogLog;
  readonly #control: CatalogControl;
  readonly #onOwnerRemoved: () => void;
  readonly #failures: FailureLog;
  readonly #processingLog: ProcessingLog;
  readonly #logged: LoggedQuery;
  readonly #reports: QueryReports;
  readonly #inputs: InputWatch;
  readonly #stopping = new AbortController();
  #failuresInRow = 0;
  /** True once a failure has been retried because an input may have changed, until the query has recovered. */
  #hasRetriedForInputs = false;

  /** Starts the runner. It first waits for `previous`, the end of the same application's last runner on this worker. */
  constructor(parts: RunnerDependencies, query: PersistentQuery, previous: Promise<void> | undefined) {
    const { site, catalogLog, control, failures, processingLog, onOwnerRemoved } = parts;
    this.query = query;
    this.#inputs = new InputWatch(parts, query);
    this.#site = site;
    this.#catalogLog = catalogLog;
    this.#control = control;
    this.#onOwnerRemoved = onOwnerRemoved;
    this.#failures = failures;
    this.#processingLog = processingLog;
    this.#logged = { id: query.id, owner: query.owner, read: topicAccessOf(query.plan).read, sink: query.plan.sink?.topic };
    this.#reports = new QueryReports(site, query);
    this.ended = this.#run(previous);
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /** Whether the view's query has ended its work, and waits for a new plan of its statement to be built. */
  get awaitsRebuild(): boolean {
    return this.running === undefined && this.#inputs.isRebuilding;
  }

  stop(): void {
    this.running = undefined;
    this.#stopping.abort();
  }

  async #run(previous: Promise<void> | undefined): Promise<void> {
    const { environment } = this.#site;
    const { signal } = this.#stopping;
    await previous;
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      try {
        await this.#attempt(signal);
      } catch (error) {
        // A reversal makes the query's topics read-only. That is no failure: the refresh finds it out, and stops this runner.
        if (hasCode(error, 'INVALID_REQUEST')) await abortable(this.#control.refresh(), signal).catch(() => {});
        if (signal.aborted) break;
        const isNoted = this.#catalogLog.catalog.queries.get(this.query.id)?.isOwnerRemoved;
        if (hasCode(error, 'OWNER_REMOVED') && !isNoted) this.#onOwnerRemoved();
        // Retries a first failed start without reporting it, because a broker may not know the query's new topics yet. So does a failure
        // that a changed input may have caused, because the next attempt may start a rebuild.
        const mayRebuild = this.#inputs.hasNews && !this.#hasRetriedForInputs;
        this.#hasRetriedForInputs ||= mayRebuild;
        const isRetried = mayRebuild || (isFirst && this.running === undefined);
        this.running = undefined;
        if (isRetried) {
          await pause(environment, FIRST_RETRY_MS / 2, signal);
          continue;
        }
        if (!this.#inputs.isRebuilding) this.#report(error);
      }
      this.running = undefined;
      const waitMs = exponentialMs(this.#failuresInRow++, FIRST_RETRY_MS, MAX_RETRY_MS);
      await pause(environment, withJitter(waitMs, environment.uint32() / 2 ** 32), signal);
    }
    void this.#failures.recovered(this.query);
    await this.#reports.flush(this.#inputs.flaws);
  }

  #report(error: unknown): void {
    this.#site.log.error('sql.query-failed', { query: this.query.id, error });
    void this.#failures.failed(this.query, error);
    if (this.#failuresInRow === 0) this.#processingLog.queryStopped(this.#logged, error);
  }

  async #attempt(signal: AbortSignal): Promise<void> {
    const site = this.#site;
    const { client, platform, functions, host, directory, limits, url, incidents } = site;
    const { plan, application, revision, owner } = this.query;
    const access = topicAccessOf(plan);
    await requireAccess(site, owner, access, signal);
    await this.#inputs.check(signal);
    const registry = new Rights(site, owner).registry(signal);
    const onFailure = (failure: Failure) => this.#processingLog.rowFailed(this.#logged, failure);
    let hasCaughtUp = false;
    const built = await buildTopology(plan, {
      application,
      queryId: this.query.id,
      functions,
      host,
      registry,
      signal,
      ordersSink: true,
      notes: this.#reports.notes,
      schemas: this.#inputs,
      onFailure,
      isLive: () => this.#isLive(),
      hasCaughtUp: () => hasCaughtUp || this.#catalogLog.catalog.queries.get(this.query.id)?.build === undefined,
    });
    if (this.query.repair !== undefined)
      return repairTopic({ site, catalogLog: this.#catalogLog }, this.query, { built, registry, signal });
    const writersOf = (topic: string) => upstreamOf(this.#catalogLog.catalog, topic, application);
    const delays = delaysOf(this.#catalogLog.catalog, plan.root);
    const resultTopic = isCreator(this.query) ? plan.sink?.topic : undefined;
    const definition = { ...built.definition, revision, incidents, writersOf, delays, resultTopic };
    const given = { directory, memory: limits.persistentMemoryBytes, sessionTimeout: site.sessionTimeoutMs };
    const settings = instanceSettings({ ...given, url: new URL(STATE_PATH + application, url).href });
    await using instance = await StreamsInstance.start(definition, client, platform, settings, signal);
    instance.ended.catch(() => {});
    if (signal.aborted) return;
    const { view, sink } = withStoredRules(plan);
    const table =
      view && sink ? openStoredView(definition, instance.asker, sink, view, host) : openStoredTable(built, instance.asker, sink);
    this.running = { instance, table };
    const untilEnded = (stop: AbortSignal) =>
      abortable(instance.ended, stop).then(() => {
        throw new Error("The worker's client is closed.");
      });
    const building: BuildingInstance = {
      isRunning: () => instance.tasks.length > 0 && instance.tasks.every(({ state }) => state !== 'restoring'),
      onCaughtUp() {
        hasCaughtUp = true;
      },
      holdsRows: (stop) => holdsRows(definition, instance.asker, stop),
    };
    const jobs = [
      untilEnded,
      (stop: AbortSignal) => watchAccess(site, owner, access, stop),
      (stop: AbortSignal) => this.#watchHealth(instance, stop),
      (stop: AbortSignal) => this.#inputs.follow(stop),
      (stop: AbortSignal) => completeBuild({ site, catalogLog: this.#catalogLog }, this.query, building, stop),
    ];
    if (view !== undefined) jobs.push((stop) => watchInputIds(site, this.query, stop));
    await runTogether(jobs, signal);
  }

  /** Whether the query may write to its topic. A view's replacement may once the catalog has switched to it, which needs no restart. */
  #isLive(): boolean {
    const current = this.#catalogLog.catalog.queries.get(this.query.id);
    return this.query.build !== 'replacing' || (current !== undefined && current.build === undefined);
  }

  async #watchHealth(instance: StreamsInstance<unknown>, signal: AbortSignal): Promise<void> {
    const { environment } = this.#site;
    const isRestoring = () => instance.tasks.some(({ state }) => state === 'restoring');
    // A query counts as recovered only after a full period in which it was not restoring state. A record that makes it fail is reached only
    // after the restore.
    for (let wasRestoring = false; ; wasRestoring = isRestoring()) {
      await pause(environment, RECOVERY_MS, signal);
      if (signal.aborted) return;
      await this.#reports.flush(this.#inputs.flaws);
      if (wasRestoring || isRestoring()) continue;
      this.#failuresInRow = 0;
      this.#hasRetriedForInputs = false;
      void this.#failures.recovered(this.query);
    }
  }
}

/** Whether the error, or one of its causes, has this code. */
function hasCode(error: unknown, code: FlotillaError['code']): boolean {
  return error instanceof FlotillaError && (error.code === code || hasCode(error.cause, code));
}

/**
 * Stops a view whose input topic was deleted and created again. The view would otherwise count the records of both topics.
 *
 * Checks the inputs' ids until the signal fires. @throws FlotillaError QUERY_FAILED if an input is no longer the same topic
 */
async function watchInputIds(site: EngineContext, query: PersistentQuery, signal: AbortSignal): Promise<void> {
  const { client, environment } = site;
  const ids = new Map(Object.entries(query.inputIds ?? {}));
  while (!signal.aborted) {
    // The client learns a new id when it reads the topic, so the brokers are asked only then.
    const names = [...ids].filter(([name, id]) => (client.knownTopicId(name) ?? id) !== id).map(([name]) => name);
    const topics = names.length === 0 ? [] : await client.admin.listTopics({ names, signal });
    for (const { name, topicId, mirror, promotedAtMs } of topics) {
      // A link's copy of a topic has another id, but the same records at the same offsets.
      const isCopy = mirror !== undefined || promotedAtMs !== undefined;
      if (topicId !== ids.get(name) && !isCopy) throw recreatedInputError(name, query);
      ids.set(name, topicId);
    }
    await pause(environment, CHECK_MS, signal);
  }
}

function recreatedInputError(topic: string, { target }: PersistentQuery): FlotillaError {
  const cause = `The topic ${topic} was deleted and created again, and ${target} still has rows from the old one.`;
  return new FlotillaError('QUERY_FAILED', `${cause} Run CREATE OR REPLACE MATERIALIZED VIEW to compute the view again.`);
}
