/** CREATE … AS SELECT and INSERT INTO … SELECT. */

import { reachable } from '../../base/reachable.ts';
import type { QueryWarning } from '../../contracts/sql-http.ts';
import { edits, isCreator, isSameUser, type PersistentQuery } from '../catalog/catalog.ts';
import { columnsIn, layoutOf, type Source, type SourceColumn } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { openEncoder } from '../execution/encoder.ts';
import type { Dialect } from '../expressions/checked.ts';
import { nullKeyOf } from '../formats/null-keys.ts';
import { FieldNotes } from '../guess/notes.ts';
import { withLastingLookups } from '../ksql/plan/lookup-tables.ts';
import { type PersistentQueryPlan, planPersistentQuery } from '../ksql/plan/query.ts';
import { inheritFrom, stateLostBy } from '../ksql/plan/replacement.ts';
import { dialectOfPlan, hasNullGroups, kindOf, type Plan, sourcesOf, stepsOf } from '../ksql/plan/steps.ts';
import { withVersion } from '../ksql/plan/versions.ts';
import { topicRetentionOf } from '../ksql/plan/windows.ts';
import type { StatementOf } from '../syntax/tree.ts';
import { isSameType } from '../types.ts';
import { withLoadedLookups } from './backlog.ts';
import type { CatalogChange, NewTopic, StatementContext } from './context.ts';
import { isSameDefinition, jsonWithout } from './definitions.ts';
import { checkContinuation, checkTakeover, planContinuation, planTakeover } from './earlier-results.ts';
import { errorHandlingOf } from './error-handling.ts';
import { fitToSink } from './insert-select.ts';
import { checkReplacement, commandIdOf, findExisting, newQuery, requireControl, skipExisting } from './lifecycle.ts';
import { PROPERTIES, Properties } from './properties.ts';
import { requireOn, sourceNamed } from './refusals.ts';
import { type ResolvedQuery, resolveQuery } from './resolve.ts';
import { DIALECT, namedDialect, OFFSET_RESET, readsExistingRecords, type Settings, TOPIC_PREFIX } from './settings.ts';
import { checkInsertTarget, checkNewName } from './shadowing.ts';
import { checkFormats, chooseEncoding, chooseFormat, parseTimestampColumn, planMissingTopic } from './storage.ts';

/** A parsed statement that starts a persistent query: CREATE … AS SELECT or INSERT INTO … SELECT. */
type PersistentStatement = StatementOf<'createAs' | 'insertSelect'>;

/** A persistent query that has been planned but not yet created. */
export interface PreparedPersistentQuery {
  readonly plan: Plan & { readonly sink: Source };
  /** The result's topic that must be created, or undefined if it exists. */
  readonly missing: NewTopic | undefined;
  readonly warnings: readonly QueryWarning[];
}

/** Plans the statement without changing anything, which is all that EXPLAIN needs. The caller needs `right` on the result's topic. */
export async function prepare(
  statement: PersistentStatement,
  context: StatementContext,
  right: 'describe' | 'write' = 'describe',
): Promise<PreparedPersistentQuery> {
  const properties = new Properties(statement.properties, PROPERTIES[statement.kind]);
  const replaced = statement.kind === 'createAs' ? context.catalog.creatorOf(statement.target.name)?.plan : undefined;
  const givesStream = statement.kind === 'insertSelect' || statement.sourceKind === 'STREAM';
  const resolution = await resolveQuery(statement.query, context, { isPull: false, givesStream, replaced });
  const { dialect } = resolution;
  const planned = withFractionMarks(await planCompatibly(replaced, resolution), resolution);
  const isWhole = (source: Source) => isReadFromStart(source, context.settings);
  const stored = replaced === undefined ? { ...planned, root: await withLoadedLookups(planned.root, isWhole, context) } : planned;
  const warnings = [...resolution.warnings(), ...new FieldNotes().warningsOf(sourcesOf(stored.root))];
  const settings = withDialectOf(replaced, context.settings);
  const shared = { dialect: dialect.name, ...errorHandlingOf(properties, settings) };
  if (statement.kind === 'insertSelect') {
    const sink = await resolveWritableSource(statement.target, context);
    // Checks the right first, because the error for mismatched columns lists the target's columns.
    await requireOn(sink, [right], context);
    await checkInsertTarget(sink, context);
    return { plan: withVersion({ ...shared, sink, root: fitToSink(stored, sink, statement.query) }), missing: undefined, warnings };
  }
  const kind = kindOf(stored.root);
  if (kind !== statement.sourceKind)
    throw new SqlError(`This query gives a ${kind.toLowerCase()}. Write CREATE ${kind}.`, statement.target);
  const ttlMs = properties.duration('TTL');
  const root = ttlMs === undefined ? stored.root : withLastingLookups(stored.root);
  if (ttlMs !== undefined && (kind === 'STREAM' || stepsOf(root).some((step) => step.kind === 'rank') || stored.window))
    throw properties.refusal('TTL', 'TTL is for a table without windows or ranks. Streams have RETENTION_MS, and windows RETENTION.');
  const existing = context.catalog.sources.get(statement.target.name);
  const sink = withNullKey(buildSink(statement, stored, properties, context), stored, existing);
  const { partitions = 1 } = (await context.topics.describe((sourcesOf(root)[0] as Source).topic)) ?? {};
  const retentionMs = statement.query.window?.retentionMs ?? (stored.window && topicRetentionOf(root));
  await context.topics.require(right, sink.topic);
  const missing = await planMissingTopic(sink, properties, context, { partitions, retentionMs });
  return { plan: withVersion({ ...shared, root, sink, timestamp: sink.timestamp, ttlMs }, replaced), missing, warnings };
}

/** Keeps the dialect that a replaced query's author asked for by name, unless this session names one. */
function withDialectOf(replaced: Plan | undefined, settings: Settings): Settings {
  const named = replaced && namedDialect(replaced.settings);
  return named === undefined ? settings : { [DIALECT]: named, ...settings };
}

/** The planning options that reproduce the behaviour of earlier releases, to try in order when a query must keep an older plan's state. */
const EARLIER_RULES: readonly Partial<Dialect>[] = [
  { keepsJavaOrder: true },
  { keepsFirstConversions: true },
  { keepsJavaOrder: true, keepsFirstConversions: true },
];

/** Plans a query. One that replaces another is planned by the rules of an earlier release if the old state or columns require them. */
async function planCompatibly(replaced: Plan | undefined, { planned }: ResolvedQuery): Promise<PersistentQueryPlan> {
  if (replaced === undefined) return planned(planPersistentQuery);
  const fits = ({ root, columns }: PersistentQueryPlan) =>
    stateLostBy(replaced, { ...replaced, root }) === undefined &&
    columns.every(({ type }, at) => isSameType(type, replaced.sink?.columns[at]?.type ?? type));
  const planBy = async (rules: Partial<Dialect>) => {
    const stored = await planned((query, dialect, resolve) => planPersistentQuery(query, { ...dialect, ...rules }, resolve));
    return { ...stored, root: inheritFrom(replaced, stored.root) };
  };
  for (const rules of [{}, ...EARLIER_RULES].flatMap((each) => [each, { ...each, keepsKsqldbTimes: true }])) {
    try {
      const stored = await planBy(rules);
      if (fits(stored)) return stored;
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
    }
  }
  // No option gives a plan that can keep the old state. Returns the plan under the current rules, which the caller compares with the old
  // one to explain why it refuses the replacement.
  return planBy({});
}

/**
 * Marks the NUMERIC columns that could not be integers in PostgreSQL, so that dividing them later needs no warning about integer division.
 */
function withFractionMarks(stored: PersistentQueryPlan, resolution: ResolvedQuery): PersistentQueryPlan {
  const integers = resolution.integers();
  const columns = stored.columns.map((column, at): SourceColumn => {
    const expression = stored.expressions[at];
    const isFractional = column.type.kind === 'NUMERIC' && expression !== undefined && !integers.mayBeInteger(expression);
    return isFractional ? { ...column, isFractional } : column;
  });
  return { ...stored, columns };
}

/**
 * Sets `hasNullKey` on a result table that can have a GROUP BY group whose key is null. With OR REPLACE, the table keeps its old setting,
 * because the queries that read it depend on that setting.
 */
function withNullKey(sink: Source, { root }: PersistentQueryPlan, existing: Source | undefined): Source {
  const isNeeded = existing === undefined ? sink.kind === 'TABLE' && hasNullGroups(root) : existing.hasNullKey;
  return isNeeded && nullKeyOf(layoutOf(sink, 'key')) !== undefined ? { ...sink, hasNullKey: true } : sink;
}

export async function startQuery(statement: PersistentStatement, context: StatementContext): Promise<CatalogChange> {
  const { catalog, topics, settings, signal } = context;
  const { name } = statement.target;
  const existing = statement.kind === 'createAs' ? findExisting(statement, context) : undefined;
  if (existing !== undefined && statement.kind === 'createAs' && statement.ifNotExists) return skipExisting(statement, existing, context);
  if (existing !== undefined) await requireControl(existing, context);
  const { plan, missing, warnings: ofPlan } = await prepare(statement, context, 'write');
  const { sink } = plan;
  const replaced = existing && catalog.creatorOf(name);
  const commandId = commandIdOf(sink.kind, name, 'create');
  const same = findSameQuery(statement, plan, context);
  if (same !== undefined) return { edits: [], commandId, queryId: same.id, message: `The query ${same.id} has this definition already.` };
  if (existing !== undefined) checkReplacement(existing, sink, context, true);
  const lost = replaced && stateLostBy(replaced.plan, plan);
  if (lost !== undefined)
    throw new SqlError(
      `OR REPLACE cannot keep the state of ${name}, because the new query changes ${lost}. Drop it, or choose a new name.`,
    );
  checkNoCycle(plan, context);
  if (statement.kind === 'createAs' && existing === undefined) await checkNewName(sink, context);
  const provision = async () => {
    await openEncoder(sink, dialectOfPlan(plan), topics.registry, signal);
    if (missing !== undefined) await topics.create(missing);
  };
  const read = sourcesOf(plan.root);
  const isTakeover = statement.kind === 'createAs' && missing === undefined;
  if (!acceptsEarlierResults(statement, settings)) {
    const streams = read.filter((source) => source.kind === 'STREAM' && isReadFromStart(source, settings));
    if (replaced !== undefined) checkContinuation(plan, replaced);
    else if (isTakeover) await checkTakeover(sink, streams, context);
  }
  const earlier = replaced ? planContinuation(plan, replaced) : isTakeover ? await planTakeover(plan, context) : undefined;
  const warnings = [...(earlier?.warnings ?? []), ...ofPlan];
  const draft = {
    statement: statement.text,
    target: name,
    plan,
    repair: earlier?.repair,
    sources: read.flatMap((each) => (each.statement === '' ? [] : each.name)),
  };
  const declared = statement.kind === 'createAs' ? [edits.source(name, { ...sink, declarer: context.owner })] : [];
  if (replaced !== undefined) {
    const edit = edits.query(replaced.id, { ...replaced, ...draft, revision: replaced.revision + 1, owner: context.owner });
    return {
      edits: [...declared, edit],
      commandId,
      queryId: replaced.id,
      message: `Replaced query with ID ${replaced.id}`,
      warnings,
      provision,
    };
  }
  const prefix = statement.kind === 'insertSelect' ? 'INSERTQUERY' : `${sink.kind === 'TABLE' ? 'CTAS' : 'CSAS'}_${name}`;
  const ranges = sink.kind === 'TABLE' && isTakeover ? await topics.offsetRanges?.(sink.topic) : undefined;
  const topicStart = sink.kind === 'TABLE' ? (ranges ?? []).map(({ to }) => to) : undefined;
  const started = newQuery(
    { ...draft, topicStart, prefix, id: statement.kind === 'insertSelect' ? queryIdOf(statement) : undefined },
    context,
  );
  const skipped = read.filter(({ topic }) => !read.some((each) => each.topic === topic && isReadFromStart(each, settings)));
  return {
    edits: [...declared, ...started.edits],
    commandId,
    queryId: started.id,
    message: `Created query with ID ${started.id}`,
    warnings,
    skippedTopics: skipped.map(({ topic }) => topic),
    provision,
  };
}

/** Returns the query that the statement would only start a second time, or replace by an equal one. */
function findSameQuery(
  statement: PersistentStatement,
  plan: Plan,
  { catalog, owner, settings }: StatementContext,
): PersistentQuery | undefined {
  const same = catalog.writersOf(statement.target.name).find((query) => isSameDefinition(statement, query));
  if (same === undefined || !isCreator(same)) return namedDialect(settings) === 'ksqldb' ? undefined : same;
  const textOf = (each: Plan) => jsonWithout(each, ['statement', 'guess']);
  return isSameUser(same.owner, owner) && textOf(same.plan) === textOf(plan) ? same : undefined;
}

/** Whether the user accepts a result that differs from the statement's SELECT, as ksqlDB always does. */
function acceptsEarlierResults({ kind, properties }: PersistentStatement, settings: Settings): boolean {
  return new Properties(properties, PROPERTIES[kind]).flag('FORCE') ?? namedDialect(settings) === 'ksqldb';
}

/**
 * Whether a new query reads a source from the beginning. A table is always read in full. ksqlDB has no undeclared topics, so its default
 * does not apply to them.
 */
function isReadFromStart({ kind, statement }: Source, settings: Settings): boolean {
  if (kind === 'TABLE') return true;
  return statement === '' ? settings[OFFSET_RESET] !== 'latest' : readsExistingRecords(settings);
}

function queryIdOf({ properties: given }: PersistentStatement): string | undefined {
  const properties = new Properties(given, PROPERTIES.insertSelect);
  const id = properties.text('QUERY_ID')?.toUpperCase();
  if (id === undefined || (/^\w{1,100}$/.test(id) && !/^(?:INSERTQUERY|CTAS|CSAS|CST)_|^ALL$/.test(id))) return id;
  throw properties.refusal('QUERY_ID', "QUERY_ID takes up to 100 letters, digits and '_', and must not look like a generated id.");
}

function buildSink(
  statement: StatementOf<'createAs'>,
  { root, columns, window }: PersistentQueryPlan,
  properties: Properties,
  { settings }: StatementContext,
): Source {
  const { name } = statement.target;
  const first = sourcesOf(root)[0] as Source;
  const keyCount = columnsIn({ columns }, 'key').length;
  const valueCount = columnsIn({ columns }, 'value').length;
  const keyFormat = chooseFormat(
    properties,
    'key',
    settings,
    first.key.format.name === 'NONE' && keyCount > 0 ? undefined : first.key.format,
  );
  if (statement.query.partitionBy[0]?.kind === 'null' && properties.has('KEY_FORMAT') && keyFormat.name !== 'NONE')
    throw properties.refusal('KEY_FORMAT', "PARTITION BY NULL removes the key. Leave KEY_FORMAT out, or set it to 'NONE'.");
  const sink: Source = {
    name,
    kind: statement.sourceKind,
    columns,
    window,
    statement: statement.text,
    timestamp: parseTimestampColumn(properties, columns),
    topic: properties.topic('KAFKA_TOPIC', (settings[TOPIC_PREFIX] ?? '') + name) as string,
    key: chooseEncoding(properties, 'key', keyFormat, keyCount, settings),
    value: chooseEncoding(properties, 'value', chooseFormat(properties, 'value', settings, first.value.format), valueCount, settings),
  };
  checkFormats(sink);
  return sink;
}

/** Returns a source that INSERT and DELETE may write. */
export async function resolveWritableSource(target: PersistentStatement['target'], context: StatementContext): Promise<Source> {
  const missing = `There is no stream or table ${target.name}. To write to a topic, declare it with CREATE STREAM or CREATE TABLE.`;
  const source = await sourceNamed(target, context, missing);
  if (source.isView) throw new SqlError(`${source.name} is a view, so it can only be read. Change the rows that it reads.`, target);
  if (source.isReadOnly) throw new SqlError(`${source.name} is a SOURCE, so it can only be read.`, target);
  if (columnsIn(source, 'header').length > 0) throw new SqlError(`${source.name} has header columns, so it can only be read.`, target);
  return source;
}

/** Refuses a query whose output would reach its own input, directly or through other queries, because it would write without end. */
export function checkNoCycle(plan: Plan, { catalog }: StatementContext): void {
  const writtenBy = ({ sink, deadLetterTopic }: Plan) => [sink?.topic ?? [], deadLetterTopic ?? []].flat();
  const readBy = ({ root }: Plan) => sourcesOf(root).map(({ topic }) => topic);
  const plans = Array.from(catalog.queries.values(), (query) => query.plan);
  const fedBy = (topic: string) => plans.filter((other) => readBy(other).includes(topic)).flatMap(writtenBy);
  const topic = reachable(writtenBy(plan), fedBy).find((each) => readBy(plan).includes(each));
  if (topic !== undefined) throw new SqlError(`The query would feed the topic ${topic}, which it reads, and so never rest.`);
}
