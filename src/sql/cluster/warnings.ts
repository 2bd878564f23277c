/**
 * Explains why the rows of a source may be out of date or incomplete. The warnings name no upstream query, which the reader may have no
 * right to see.
 */
import { many } from '../../base/format-value.ts';
import { byApplication, type IncidentEntry, sumOfLosses } from '../../contracts/incidents.ts';
import type { QueryWarning } from '../../contracts/sql-http.ts';
import type { PersistentQuery } from '../catalog/catalog.ts';
import { isResult, type Source } from '../catalog/source.ts';
import type { CatalogLog } from './catalog-log.ts';
import type { FailureLog } from './failure-log.ts';
import type { LazyLog } from './lazy-log.ts';
import type { EngineContext } from './options.ts';
import type { PersistentQueries } from './persistent.ts';
import { topicAccessOf } from './rights.ts';

/** What is needed to find out whether a source's rows are out of date. `site` has the SQL engine's options and shared services. */
interface WarningDependencies {
  readonly site: EngineContext;
  readonly catalogLog: CatalogLog;
  readonly failures: FailureLog;
  readonly incidents: LazyLog<IncidentEntry>;
  readonly persistent: PersistentQueries;
}

interface SourceState {
  readonly warnings: readonly QueryWarning[];
  readonly failure: string | undefined;
}

/** The longest time for which warnings are cached. A failure can expire by its age, without any change in the logs. */
const KEEP_MS = 5_000;
const VIEW_LOSS_ADVICE =
  " The processing log says why. This warning stays until CREATE OR REPLACE with ON_ERROR = 'fail' computes the view again.";
const STATES = { PAUSED: 'is paused', ERROR: 'has failed', RUNNING: undefined };

/**
 * Computes warnings from this worker's copies of the logs, without calling a broker. They are cached per source until a log changes or
 * KEEP_MS passes.
 */
export class SourceWarnings {
  readonly #parts: WarningDependencies;
  #cache = { version: -1, bySource: new WeakMap<Source, SourceState>() };

  constructor(parts: WarningDependencies) {
    this.#parts = parts;
  }

  of(source: Source): readonly QueryWarning[] {
    return this.#stateOf(source).warnings;
  }

  /** Returns a sentence if the source is a table whose rows are out of date because a query has failed. */
  failureOf(source: Source): string | undefined {
    return this.#stateOf(source).failure;
  }

  #stateOf(source: Source): SourceState {
    const { site, catalogLog, failures, incidents } = this.#parts;
    // The cache's version is the sum of the logs' versions and a time period. None of them ever decreases, so the sum changes whenever one
    // does.
    const version = catalogLog.version + failures.version + incidents.version + Math.floor(site.environment.monotonicMs() / KEEP_MS);
    if (version !== this.#cache.version) this.#cache = { version, bySource: new WeakMap() };
    const known = this.#cache.bySource.get(source);
    if (known !== undefined) return known;
    const found = this.#find(source);
    this.#cache.bySource.set(source, found);
    return found;
  }

  ofAll(sources: readonly Source[]): QueryWarning[] {
    return [...new Map(sources.flatMap((source) => this.of(source)).map((warning) => [warning.message, warning])).values()];
  }

  conditionOf(query: PersistentQuery): 'failing' | 'incomplete' | 'sound' {
    const { persistent, incidents } = this.#parts;
    if (persistent.stateOf(query) === 'ERROR') return 'failing';
    const entries = byApplication(incidents.entries).get(query.application) ?? [];
    const losses = sumOfLosses(entries.map((entry) => entry.losses));
    return Object.values(losses).some((loss) => (loss?.count ?? 0) > 0) ? 'incomplete' : 'sound';
  }

  #find({ name, topic, kind }: Source): SourceState {
    const { catalogLog, persistent, incidents } = this.#parts;
    const { sources, queries } = catalogLog.catalog;
    const writing = [...queries.values()].filter(({ build }) => build !== 'replacing');
    const writers = Map.groupBy(writing, ({ plan }) => plan.sink?.topic);
    const topics = new Set([topic]);
    // A set's iterator also visits what is added meanwhile.
    for (const each of topics)
      for (const { plan } of writers.get(each) ?? []) for (const read of topicAccessOf(plan).read) topics.add(read);
    const feeding = [...topics].flatMap((each) => writers.get(each) ?? []);
    const isOwn = ({ target, isInsert }: PersistentQuery) => target === name && !isInsert;
    const subjectOf = (query: PersistentQuery) => (isOwn(query) ? `its query ${query.id}` : 'a query upstream');
    const ended = [...sources.values()].filter((each) => topics.has(each.topic) && !writers.has(each.topic) && isResult(each));
    const [stopped] = [
      ...feeding
        .filter((query) => persistent.stateOf(query) !== 'RUNNING')
        .map((query) => `${subjectOf(query)} ${STATES[persistent.stateOf(query)]}`),
      ...ended.map((each) => `${each.topic === topic ? 'its query' : 'a query upstream'} was terminated`),
    ];
    const failed = feeding.find((query) => kind === 'TABLE' && persistent.stateOf(query) === 'ERROR');
    const advice = failed && isOwn(failed) ? `EXPLAIN ${failed.id} says why.` : 'SHOW QUERIES lists it.';
    const failure = failed && `${name} is out of date, because ${subjectOf(failed)} has failed. ${advice}`;
    const warnings: QueryWarning[] = [];
    if (stopped !== undefined) warnings.push({ kind: 'stopped', message: `${name} may be out of date, because ${stopped}.` });
    const filling = feeding.find(({ build }) => build === 'filling');
    if (filling !== undefined)
      warnings.push({ kind: 'incomplete', message: `${name} may be incomplete, because ${subjectOf(filling)} has not caught up yet.` });
    const entries = byApplication(incidents.entries);
    const truncating = feeding.find(({ application, revision }) =>
      entries.get(application)?.some((entry) => entry.hasTruncatedTime && entry.revision === revision),
    );
    if (truncating !== undefined) {
      const message = `${name} may be inexact, because ${subjectOf(truncating)} has dropped a time's digits beyond milliseconds.`;
      warnings.push({ kind: 'ambiguous', message });
    }
    // The query of a SOURCE TABLE has no sink.
    for (const query of [...(writers.get(undefined)?.filter(isOwn) ?? []), ...feeding]) {
      const losses = sumOfLosses(entries.get(query.application)?.map((entry) => entry.losses) ?? []);
      const count = Object.values(losses).reduce((sum, loss) => sum + (loss?.count ?? 0), 0);
      if (count === 0) continue;
      const values = losses.skipped === undefined ? '' : ' That includes records of which only a value failed, and is null.';
      const what = `${subjectOf(query)} has skipped or lost ${isOwn(query) ? many(count, 'record') : 'records'}`;
      const remedy = isOwn(query) && query.plan.view !== undefined ? VIEW_LOSS_ADVICE : '';
      warnings.push({ kind: 'incomplete', message: `${name} may be incomplete, because ${what}.${values}${remedy}` });
      break;
    }
    return { warnings, failure };
  }
}
