/**
 * Keeps a persistent query in step with inputs that change: a topic that gets its first record, a captured table that is migrated, and a
 * view that is replaced. A view is then planned again, and replaces itself. A query that cannot do so stops before it gives wrong rows.
 */
import { onAbort } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { Wakeup } from '../../streams/runtime/wakeup.ts';
import type { Catalog, PersistentQuery } from '../catalog/catalog.ts';
import { SqlError } from '../errors.ts';
import type { SchemaListener } from '../execution/records.ts';
import { sourcesOf } from '../ksql/plan/steps.ts';
import type { StatementContext } from '../statements/context.ts';
import { rebuildView, replanView } from '../statements/create-view.ts';
import { findInputChanges, missingColumnText } from '../statements/input-changes.ts';
import type { InputFlaw } from '../statements/input-flaws.ts';
import type { EngineCall } from './calls.ts';
import { CapturedEnds } from './captured-ends.ts';
import type { CatalogLog } from './catalog-log.ts';
import type { FailureLog } from './failure-log.ts';
import type { EngineContext } from './options.ts';

export interface InputWatchDependencies {
  readonly site: EngineContext;
  readonly catalogLog: CatalogLog;
  readonly failures: FailureLog;
  readonly contextOf: (call: EngineCall) => StatementContext;
}

const IDLE_MS = 60_000;
/** The time for which a check waits, so that it sees more than the first of many new records. */
const SETTLE_MS = 200;
const NEW_QUERY_ADVICE = 'Drop its result, and create it again.';
const REBUILD_ADVICE = 'The view continues when its replacement is built. SHOW MATERIALIZED VIEWS lists that.';

/** Watches the inputs of one revision of a query, through all its attempts. */
export class InputWatch implements SchemaListener {
  /** The flaws that the last check has found, unless the view mends them by itself. */
  flaws: readonly InputFlaw[] = [];
  readonly #parts: InputWatchDependencies;
  readonly #query: PersistentQuery;
  readonly #wakeup: Wakeup;
  #checkedEnds: CapturedEnds | undefined;
  #hasNews = false;
  #hasSeenField = false;

  constructor(parts: InputWatchDependencies, query: PersistentQuery) {
    this.#parts = parts;
    this.#query = query;
    this.#wakeup = new Wakeup(parts.site.environment);
  }

  /** Whether an input may have changed since the last check. */
  get hasNews(): boolean {
    return this.#hasNews;
  }

  /** Whether a new plan of the same statement is being built, and has not failed. */
  get isRebuilding(): boolean {
    const { catalogLog, failures } = this.#parts;
    const replacement = this.#replacementIn(catalogLog.catalog);
    return replacement?.statement === this.#query.statement && !replacement.isPaused && failures.failingOn(replacement).length === 0;
  }

  readonly onNewSchema = (): void => {
    this.#hasNews = true;
    this.#wakeup.wake();
  };

  readonly onNewField = (): void => {
    if (!this.#hasSeenField) this.onNewSchema();
    this.#hasSeenField = true;
  };

  onMissingColumn(topic: string, partition: number, offset: number, column: string): void {
    if (this.#checkedEnds?.isOld(topic, partition, offset)) return;
    this.onNewSchema();
    throw new FlotillaError('QUERY_FAILED', missingColumnText(topic, column));
  }

  /** Checks the inputs whenever one may have changed, until the signal fires. @throws as {@link check} */
  async follow(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const { site, catalogLog } = this.#parts;
    const views = sourcesOf(this.#query.plan.root).filter(({ isView }) => isView);
    let generations = '';
    const compareViews = () => {
      const current = views.map(({ name }) => catalogLog.catalog.sources.get(name)?.generation).join();
      if (current !== generations) this.onNewSchema();
      generations = current;
    };
    const releases = [catalogLog.watch(compareViews), onAbort(signal, this.#wakeup.wake)];
    try {
      for (compareViews(); !signal.aborted; await this.#wakeup.wait(IDLE_MS)) {
        if (!this.#hasNews) continue;
        await pause(site.environment, SETTLE_MS, signal);
        if (signal.aborted) return;
        await this.check(signal).catch((error: unknown) => {
          if (signal.aborted) return;
          if (!(error instanceof FlotillaError && error.retriable)) throw error;
          this.onNewSchema();
        });
      }
    } finally {
      for (const release of releases) release();
    }
  }

  /**
   * Compares the inputs with the plan, and starts a view's replacement if they differ.
   * @throws FlotillaError QUERY_FAILED if the plan cannot continue
   */
  async check(signal: AbortSignal): Promise<void> {
    const { owner, plan } = this.#query;
    this.#hasNews = false;
    const context = this.#parts.contextOf({ caller: owner, settings: plan.settings, signal });
    // Fetches the ends first, so that the sample is at least as new as they are.
    const ends = await CapturedEnds.fetch(this.#parts.site.client, plan.root, context);
    const changes = await findInputChanges(this.#query, context);
    const problem = changes.find((change) => change.problem !== undefined)?.problem;
    const mayRebuild = plan.view !== undefined && (changes.length > 0 || this.#hasSeenField);
    const refusal = mayRebuild ? await this.#rebuild(context) : undefined;
    if (problem !== undefined) {
      const advice = mayRebuild ? REBUILD_ADVICE : NEW_QUERY_ADVICE;
      throw new FlotillaError('QUERY_FAILED', `${problem} ${refusal === undefined ? advice : refusalText(refusal)}`);
    }
    const flaws = changes.flatMap(({ flaw }) => flaw ?? []);
    const comparison = flaws.find(({ kind }) => kind === 'comparison');
    if (comparison !== undefined && refusal !== undefined) await this.#requirePlan(comparison, context);
    this.flaws = mayRebuild && refusal === undefined ? [] : flaws;
    this.#checkedEnds = ends;
  }

  /** Stops a view whose statement is refused now. One that only lacks its history goes on, and health reports its flaw. */
  async #requirePlan(flaw: InputFlaw, context: StatementContext): Promise<void> {
    try {
      await replanView(this.#query, context);
    } catch (error) {
      throw error instanceof SqlError ? new FlotillaError('QUERY_FAILED', `${flaw.text} ${refusalText(error)}`) : error;
    }
  }

  /** Starts a replacement, unless the view has one or needs none. Returns the error if it is refused. */
  async #rebuild(context: StatementContext): Promise<SqlError | undefined> {
    const { site, catalogLog } = this.#parts;
    const { id, target } = this.#query;
    const draft = async (catalog: Catalog) => {
      const isWanted = catalog.queries.has(id) && this.#replacementIn(catalog) === undefined;
      const change = isWanted ? await rebuildView(this.#query, { ...context, catalog }) : undefined;
      catalogLog.checkRoom(change?.edits ?? []);
      await change?.provision?.();
      return change ?? { edits: [], queryId: undefined };
    };
    try {
      const { queryId } = await catalogLog.change(draft, context.signal);
      if (queryId !== undefined) site.log.info('sql.view-rebuilding', { query: queryId, view: target });
      return undefined;
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      return error;
    }
  }

  #replacementIn(catalog: Catalog): PersistentQuery | undefined {
    const replacement = catalog.replacementOf(this.#query.target);
    return replacement?.id === this.#query.id ? undefined : replacement;
  }
}

function refusalText({ message }: SqlError): string {
  return `The view cannot be built again by itself: ${message} Change it with CREATE OR REPLACE MATERIALIZED VIEW.`;
}
