/**
 * Resolves the names in FROM to streams, tables, or else topics. That needs calls to the brokers, so it is done before planning, which is
 * synchronous.
 */

import { quotedCommand } from '../../base/command-line.ts';
import { isTopicName } from '../../base/group-name.ts';
import type { QueryWarning } from '../../contracts/sql-http.ts';
import { itemsOf } from '../binding/table-functions.ts';
import type { Source } from '../catalog/source.ts';
import { SqlError, suggestion } from '../errors.ts';
import type { Checked, Dialect } from '../expressions/checked.ts';
import { NO_USAGE } from '../formats/json-columns.ts';
import { ambiguityWarnings } from '../guess/ambiguities.ts';
import { CapturedReadings } from '../guess/captured-readings.ts';
import type { CapturedTable } from '../guess/captured-table.ts';
import { mixedFieldWarnings } from '../guess/notes.ts';
import { NumberTypeAnalysis } from '../guess/number-types.ts';
import { planGuessed } from '../guess/planning.ts';
import { GuessedTopic } from '../guess/topic.ts';
import { analyzeUsage } from '../guess/usage.ts';
import type { Resolve } from '../ksql/plan/query.ts';
import { type Plan, sourcesOf } from '../ksql/plan/steps.ts';
import { withFieldDots } from '../syntax/dots.ts';
import type { Expression, FromItem, Name, Query } from '../syntax/tree.ts';
import { fromItemsOf, queriesIn } from '../syntax/walk.ts';
import { dialectOf, type StatementContext } from './context.ts';
import { checkHasAllRows } from './history.ts';
import { sourcesReadBy } from './query-sources.ts';
import { fetchVisibleCatalog, requireOn } from './refusals.ts';
import { findShadowedTopic, shadowedTopicError } from './shadowing.ts';

/** An item of FROM that names a stream, a table or a topic. */
type NamedSource = FromItem & { readonly kind: 'source' };

const MAX_NAMES = 100;

export interface ResolveOptions {
  readonly isPull: boolean;
  /** True if the result must be a stream. The query then reads a captured topic's events. See `guess/captured-readings.ts`. */
  readonly givesStream?: boolean;
  /** The plan that OR REPLACE replaces. */
  readonly replaced?: Plan | undefined;
}

/** A query whose sources and dialect are resolved, ready to be planned. */
export interface ResolvedQuery {
  /** The query to plan, in which `a.b` has been resolved to a column of a source or a field of a struct. */
  readonly query: Query;
  readonly dialect: Dialect;
  readonly resolve: Resolve;
  /**
   * Calls `plan` and returns its result. If planning fails on an unknown field of an undeclared topic, the topic's records are searched for
   * that field, and `plan` is called again.
   */
  planned<Result>(plan: (query: Query, dialect: Dialect, resolve: Resolve) => Result): Promise<Result>;
  /** Returns warnings about places where the latest plan may not do what the query's author means. */
  warnings(): QueryWarning[];
  /** Returns an analysis of which expressions of the latest plan could be integers in PostgreSQL. */
  integers(): NumberTypeAnalysis;
}

/** Resolves the sources and the dialect of a query, and checks that the caller may read each topic. */
export async function resolveQuery(given: Query, context: StatementContext, options: ResolveOptions): Promise<ResolvedQuery> {
  const { isPull, givesStream = false, replaced } = options;
  const prefersRows = !givesStream;
  const query = withFieldDots(given);
  const usage = analyzeUsage(query);
  const guesses = new Map<string, GuessedTopic>();
  const readings = new CapturedReadings(query, prefersRows);
  const resolve = await createResolver(query, context, async (topic) => {
    const earlier =
      replaced && sourcesOf(replaced.root).find((source) => source.topic === topic && source.statement === '' && !source.capture);
    const guess = guesses.get(topic) ?? (await GuessedTopic.open(topic, usage, context, { earlier, prefersRows }));
    guesses.set(topic, guess);
    return (item) => readings.sourceOf(item, guess);
  });
  const dialect = dialectOf(context, replaced);
  const topics = [...guesses.values()];
  const hasCapturedTopic = topics.some(({ captured }) => captured !== undefined);
  const checked = new Map<Expression, Checked>();
  const planned: ResolvedQuery['planned'] = async (plan) => {
    const attempt = (chosen: Dialect) => {
      checked.clear();
      return plan(query, { ...chosen, checked }, resolve);
    };
    const planIn = (chosen: Dialect) => planGuessed({ query, usage, isPull, topics, readings, plan: () => attempt(chosen) });
    const result = await planIn(dialect).catch((error: unknown) => {
      const other = error instanceof SqlError ? withArraySeries(query, dialect) : undefined;
      const fail = () => Promise.reject(readings.explain(error));
      return other === undefined ? fail() : planIn(other).catch(fail);
    });
    const tables = hasCapturedTopic ? [...sourcesReadBy(query, resolve)].filter(({ capture }) => capture !== undefined) : [];
    readings.checkKeys(tables);
    for (const topic of new Set(tables.map((table) => table.topic))) await checkHasAllRows(topic, context);
    return result;
  };
  const integers = () => new NumberTypeAnalysis(query, checked, [...sourcesReadBy(query, resolve)]);
  const warnings = () => {
    const sources = [...sourcesReadBy(query, resolve)];
    const ofSources = [...readings.warnings(sources), ...mixedFieldWarnings(sources, usage.names)];
    const isSearchCut = topics.some((topic) => topic.isSearchCut);
    if (dialect.name === 'ksqldb') return ofSources;
    return [...ofSources, ...ambiguityWarnings(query, checked, integers(), isSearchCut)];
  };
  return { query, dialect, resolve, planned, warnings, integers };
}

/**
 * Returns a dialect in which GENERATE_SERIES gives ksqlDB's array instead of PostgreSQL's rows, for a second attempt at a query that failed
 * to plan. Returns undefined if the query does not select that function.
 */
function withArraySeries(query: Query, dialect: Dialect): Dialect | undefined {
  const series = dialect.functions.get('GENERATE_SERIES');
  if (series === undefined || dialect.name !== 'postgresql') return undefined;
  const selects = (each: Query) => itemsOf(each).some((node) => node.kind === 'call' && node.name === series.name);
  if (![query, ...queriesIn(query)].some(selects)) return undefined;
  return { ...dialect, functions: new Map(dialect.functions).set(series.name, { ...series, standardVersion: undefined }) };
}

/** Samples an undeclared topic. Resolves with a function that returns the source which an item of FROM stands for at present. */
type GuessOpener = (topic: string) => Promise<(item: NamedSource) => Source>;

/**
 * Resolves all names in FROM in advance, and returns a synchronous lookup. An error is thrown only when its name is looked up, because the
 * name may turn out to be defined by WITH.
 */
async function createResolver(root: Query, context: StatementContext, guessOf: GuessOpener): Promise<Resolve> {
  const found = new Map<string, Resolve | Error>();
  const keyOf = ({ name, spelling }: NamedSource) => JSON.stringify([name, spelling]);
  for (const item of [root, ...queriesIn(root)].flatMap(fromItemsOf)) {
    if (item.kind !== 'source' || found.has(keyOf(item))) continue;
    if (found.size === MAX_NAMES) throw new SqlError(`A query can read at most ${MAX_NAMES} sources.`, item);
    found.set(keyOf(item), await resolve(item, context, guessOf).catch((error: Error) => error));
  }
  return (item) => {
    const resolved = found.get(keyOf(item)) as Resolve | Error;
    if (resolved instanceof Error) throw resolved;
    return resolved(item);
  };
}

/**
 * Resolves one name in FROM. It returns a function instead of the source itself, because an undeclared topic gains inferred columns while
 * the query is planned.
 */
async function resolve(item: NamedSource, context: StatementContext, guessOf: GuessOpener): Promise<Resolve> {
  const found = (await findDeclaredSource(item, context)) ?? (await findTopicOrBuiltIn(item, context));
  const topic = typeof found === 'string' ? found : found.topic;
  await (typeof found === 'string' ? context.topics.require('read', topic) : requireOn(found, ['read'], context));
  const facts = await context.topics.describe(topic);
  if (facts === undefined)
    throw new SqlError(`The topic ${topic} of ${item.name} was deleted. Create it again.${await workerRightsAdvice(topic, context)}`, item);
  const { partitions } = facts;
  if (typeof found !== 'string') return () => ({ source: found, partitions });
  const sourceOf = await guessOf(topic);
  return (use) => ({ source: sourceOf(use), partitions });
}

/**
 * Returns advice about the worker's own rights, or an empty string. A topic that the worker's login may not describe looks as if it did not
 * exist.
 */
async function workerRightsAdvice(topic: string, { authorizer }: StatementContext): Promise<string> {
  if (!isTopicName(topic) || !(await authorizer?.isBeyondWorker(topic))) return '';
  return ` If the topic exists, the worker's login needs a right on it: ${quotedCommand`flotilla acl add WORKER read topic:${topic}`}.`;
}

/** Returns the declared source of that name, or undefined if the name stands for a topic. */
async function findDeclaredSource({ name, spelling }: NamedSource, context: StatementContext): Promise<Source | undefined> {
  const source = context.catalog.sources.get(name);
  const topic = source && (await findShadowedTopic(source, 'write', context));
  if (source === undefined || topic === undefined || source.topic === spelling) return source;
  // The name matches both a declared source and a topic. A caller who may not describe the source's own topic cannot mean the source, so
  // use the topic.
  if (!(await context.authorizer?.allows(context.owner, 'describe', source.topic))) return undefined;
  throw shadowedTopicError(source, topic, 'write', context);
}

/** Returns the stream that a topic without a declaration stands for, and the captured table if its records are change events. */
export async function resolveUndeclaredSource(
  item: Name & Pick<NamedSource, 'spelling'>,
  context: StatementContext,
): Promise<{ readonly source: Source; readonly captured?: CapturedTable | undefined }> {
  const found = await findTopicOrBuiltIn(item, context);
  if (typeof found !== 'string') return { source: found };
  const topic = await GuessedTopic.open(found, NO_USAGE, context, { prefersRows: false });
  return { source: topic.source(item.name), captured: topic.captured };
}

async function findTopicOrBuiltIn(item: Name & Pick<NamedSource, 'spelling'>, context: StatementContext): Promise<string | Source> {
  const { catalog, topics, builtInStream } = context;
  const names = isTopicName(item.spelling) ? await topics.names() : [];
  const [topic, other] = names.includes(item.spelling)
    ? [item.spelling]
    : names.filter((name) => name.toUpperCase() === item.name.toUpperCase());
  const builtIn = await builtInStream?.(item.name);
  if (builtIn !== undefined && (topic ?? builtIn.topic) === builtIn.topic) return builtIn;
  if (topic === undefined) {
    // Suggests only sources that the caller may see. Finding those is costly, so it is skipped unless some source has a similar name. That
    // matters because every name that WITH defines also ends up here.
    const sources = suggestion(item.name, catalog.sources.keys()) === '' ? [] : (await fetchVisibleCatalog(context)).sources.keys();
    const advice = suggestion(item.name, [...names, ...sources]) + (await workerRightsAdvice(item.spelling, context));
    throw new SqlError(`There is no stream, table or topic ${item.spelling}.${advice}`, item);
  }
  if (other !== undefined) throw new SqlError(`The topics ${topic} and ${other} differ only in case. Write one of them exactly.`, item);
  return topic;
}
