/** Gives each persistent query that is not paused an instance on this worker. The instances of all workers share its tasks. */
import { throwIfAborted } from '../../base/abort.ts';
import { byIdentity } from '../../base/cache.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { type Catalog, isCreator, type PersistentQuery } from '../catalog/catalog.ts';
import type { StoredTable } from '../pull/data.ts';
import type { EngineMetrics, QueryStatus } from './calls.ts';
import { Runner, type RunnerDependencies } from './runner.ts';

/** How long a pull query waits for a view's query to start on this worker. */
const START_WAIT_MS = 30_000;
const START_POLL_MS = 50;

/** Maps the name of each stream or table to the query that created it. Cached per catalog. */
const keepersOf = byIdentity(
  ({ queries }: Catalog) => new Map([...queries.values()].filter(isCreator).map((query) => [query.target, query])),
);

/**
 * Keeps this worker's runners in step with the catalog. After `reconcile`, each query that is not paused has exactly one active runner, for
 * its current revision. A new runner starts only after its predecessor has ended.
 */
export class PersistentQueries {
  /** The runners by application name. A stopped runner stays here until it has ended or is replaced. */
  readonly runners = new Map<string, Runner>();
  readonly #parts: RunnerDependencies;
  readonly #onEnded: () => void;

  constructor(parts: RunnerDependencies, onEnded: () => void) {
    this.#parts = parts;
    this.#onEnded = onEnded;
  }

  /** Starts and stops runners, so that they fit the catalog. It stops them all if the engine is closing or the catalog is a copy. */
  reconcile(): void {
    const { site, catalogLog, control } = this.#parts;
    const queries = site.signal.aborted || !control.isOwn ? [] : [...catalogLog.catalog.queries.values()];
    const wanted = new Map(queries.filter(({ isPaused }) => !isPaused).map((query) => [query.application, query]));
    for (const [application, runner] of this.runners) if (wanted.get(application)?.revision !== runner.query.revision) runner.stop();
    for (const [application, query] of wanted) {
      const previous = this.runners.get(application);
      if (previous?.isStopped === false) continue;
      const runner = new Runner(this.#parts, query, previous?.ended);
      this.runners.set(application, runner);
      void runner.ended.then(() => {
        if (this.runners.get(application) === runner) this.runners.delete(application);
        this.#onEnded();
      });
    }
  }

  /**
   * Returns a table's state store, for pull queries. Returns undefined unless the query that maintains the table runs on this worker, in
   * its current revision, and is not failing on any worker.
   */
  storedTable(catalog: Catalog, name: string): StoredTable | undefined {
    const query = keepersOf(catalog).get(name);
    const runner = query && this.runners.get(query.application);
    if (query === undefined || runner?.query.revision !== query.revision || this.stateOf(query) !== 'RUNNING') return undefined;
    return runner.running?.table;
  }

  /**
   * Returns a table that waits until the view's query has started on this worker, or undefined if that query is paused, failing or
   * waits for a rebuild. The view's topic is no substitute meanwhile, because it lacks rows until a replacement has corrected it.
   */
  startingView(catalog: Catalog, name: string): StoredTable | undefined {
    const query = keepersOf(catalog).get(name);
    if (query?.plan.view === undefined || this.stateOf(query) !== 'RUNNING') return undefined;
    if (this.runners.get(query.application)?.awaitsRebuild) return undefined;
    const started = (signal: AbortSignal) => this.#awaitTable(catalog, query, signal);
    return {
      get: async (key, span, signal) => (await started(signal)).get(key, span, signal),
      async *scan(range, signal) {
        yield* (await started(signal)).scan(range, signal);
      },
    };
  }

  /** Whether a pull query of the view would have to wait until its query has started on this worker. */
  isStarting(catalog: Catalog, name: string): boolean {
    return this.storedTable(catalog, name) === undefined && this.startingView(catalog, name) !== undefined;
  }

  async #awaitTable(catalog: Catalog, query: PersistentQuery, signal: AbortSignal): Promise<StoredTable> {
    const { site, catalogLog } = this.#parts;
    const deadlineMs = site.environment.monotonicMs() + START_WAIT_MS;
    for (; ; throwIfAborted(signal)) {
      const table = this.storedTable(catalog, query.target);
      if (table !== undefined) return table;
      const current = catalogLog.catalog.queries.get(query.id);
      const isStarting = current?.revision === query.revision && this.stateOf(current) === 'RUNNING';
      if (!isStarting || site.environment.monotonicMs() >= deadlineMs)
        throw new FlotillaError('QUERY_FAILED', `The query of the view ${query.target} is not running on this worker. Ask again.`);
      await pause(site.environment, START_POLL_MS, signal);
    }
  }

  stateOf(query: PersistentQuery): QueryStatus['state'] {
    if (query.isPaused || this.#parts.control.isCopy) return 'PAUSED';
    return this.#parts.failures.failingOn(query).length > 0 ? 'ERROR' : 'RUNNING';
  }

  get metrics(): EngineMetrics['persistent'] {
    return [...this.#parts.catalogLog.catalog.queries.values()].map((query) => {
      const tasks = this.runners.get(query.application)?.running?.instance.tasks.filter(({ state }) => state === 'running') ?? [];
      return {
        id: query.id,
        state: this.stateOf(query),
        tasks: tasks.length,
        ...sumsOf(tasks, ['lag', 'records', 'failed', 'late', 'lost']),
      };
    });
  }
}

export function sumsOf<Name extends string>(tasks: readonly Partial<Record<NoInfer<Name>, number | undefined>>[], names: readonly Name[]) {
  return Object.fromEntries(names.map((name) => [name, tasks.reduce((sum, task) => sum + (task[name] ?? 0), 0)])) as Record<Name, number>;
}
