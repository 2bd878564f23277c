/** The statements that change the catalog. Each creates the topics and schemas that it needs, and returns its edits. */

import { FlotillaError } from '../../base/errors.ts';
import { edits, keptBy, type PersistentQuery } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import { SqlError, suggestion } from '../errors.ts';
import { resolveType } from '../expressions/type-names.ts';
import { PLAN_VERSION, sourcesOf } from '../ksql/plan/steps.ts';
import type { Name, Property, Statement, StatementOf } from '../syntax/tree.ts';
import { typeText } from '../types.ts';
import type { CatalogChange, StatementContext } from './context.ts';
import { alter, create } from './create.ts';
import { createView } from './create-view.ts';
import { errorHandlingOf, newDeadLetterTopicsIn } from './error-handling.ts';
import { commandIdOf, requireControl, sourceOfKind } from './lifecycle.ts';
import { checkNoCycle, startQuery } from './persistent.ts';
import { PROPERTIES, Properties } from './properties.ts';
import { adviceToEnd, isRefusal, mayDescribe, queryNamed, sourceNamed, unnamedRefusal } from './refusals.ts';
import { withErrorPlace } from './storage.ts';
import { checkQueriesAgainstViews, refuseViewAsTarget } from './view-rules.ts';

const CHANGES = { create, alter, createAs: startQuery, insertSelect: startQuery, createView, drop, createType, dropType, control };

/** A statement that changes the catalog, such as CREATE, ALTER, DROP or TERMINATE. */
export type CatalogStatement = StatementOf<keyof typeof CHANGES>;

export function isCatalogStatement(statement: Statement): statement is CatalogStatement {
  return Object.hasOwn(CHANGES, statement.kind);
}

/**
 * Checks a statement, creates the topics and schemas that it needs, and returns its edits to the catalog. It is safe to call again after a
 * failure. `check` can reject the edits before any topic is created.
 * @throws SqlError, and what `context.topics` throws
 */
export function prepareChange(
  statement: CatalogStatement,
  context: StatementContext,
  check?: (edits: CatalogChange['edits']) => void,
): Promise<CatalogChange> {
  const run = CHANGES[statement.kind] as (statement: CatalogStatement, context: StatementContext) => CatalogChange | Promise<CatalogChange>;
  return withErrorPlace('target' in statement ? statement.target : statement, async () => {
    const isForStreamsAndTables = ['create', 'createAs', 'alter', 'insertSelect'].includes(statement.kind);
    if (isForStreamsAndTables && 'target' in statement) refuseViewAsTarget(statement.target.name, context.catalog);
    const change = await run(statement, context);
    checkQueriesAgainstViews(change.edits, context.catalog);
    const deadLetterTopics = newDeadLetterTopicsIn(change.edits, context);
    for (const topic of deadLetterTopics) await context.topics.require('write', topic);
    check?.(change.edits);
    await change.provision?.();
    for (const name of deadLetterTopics) await context.topics.create({ name, partitions: undefined, replicas: undefined, configs: {} });
    return change;
  });
}

async function drop(
  { target, sourceKind, isView, ifExists, deletesTopic }: StatementOf<'drop'>,
  context: StatementContext,
): Promise<CatalogChange> {
  const { catalog, topics } = context;
  const { name } = target;
  const commandId = commandIdOf(sourceKind, name, 'drop');
  if (ifExists && !catalog.sources.has(name))
    return { edits: [], commandId, message: `Source \`${name}\` does not exist.`, isSkipped: true };
  if (!isView) refuseViewAsTarget(name, catalog);
  const source = isView ? await viewNamed(target, context) : await sourceOfKind(target, sourceKind, context);
  const { topic } = source;
  await requireControl(source, context);
  const users = [...catalog.readersOf(name), ...catalog.writersOf(name).filter(({ isInsert }) => isInsert)];
  if (users.length > 0) throw new SqlError(`Queries use ${name}. First ${await adviceToEnd(users, 'terminate', context)}.`);
  if (deletesTopic && source.isReadOnly && !isView)
    throw new SqlError(`${name} is a SOURCE, so its topic cannot be deleted. Leave DELETE TOPIC out.`);
  const sharer = [...catalog.sources.values()].find((other) => other.topic === topic && other.name !== name);
  if (deletesTopic && sharer !== undefined) throw new SqlError(`${sharer.name} also uses the topic ${topic}. Drop it first.`);
  const own = catalog.writersOf(name);
  const others = deletesTopic ? [...catalog.queries.values()].filter((query) => !own.includes(query) && usesTopic(query, topic)) : [];
  if (others.length > 0) throw new SqlError(`Queries use the topic ${topic}. First ${await adviceToEnd(others, 'terminate', context)}.`);
  if (deletesTopic) await topics.require('delete', topic);
  return {
    edits: [edits.source(name, null), ...own.map(({ id }) => edits.query(id, null))],
    commandId,
    message: isView ? droppedViewMessage(source, deletesTopic) : `Source \`${name}\` (topic: ${topic}) was dropped.`,
    deletedTopic: deletesTopic ? topic : undefined,
  };
}

function droppedViewMessage({ name, topic }: Source, deletesTopic: boolean): string {
  return deletesTopic ? `Dropped the view ${name} and its topic.` : `Dropped the view ${name}. Its topic ${topic} remains.`;
}

async function viewNamed(name: Name, context: StatementContext): Promise<Source> {
  const source = await sourceNamed(name, context, `There is no view ${name.name}.`);
  if (source.isView) return source;
  throw new SqlError(`${source.name} is a ${source.kind.toLowerCase()}, and not a view. Write DROP ${source.kind}.`, name);
}

/** Whether the query reads the topic or writes dead letters to it. Neither needs a declared stream or table. */
function usesTopic({ plan }: PersistentQuery, topic: string): boolean {
  return plan.deadLetterTopic === topic || sourcesOf(plan.root).some((source) => source.topic === topic);
}

function createType({ target, type: node, ifNotExists }: StatementOf<'createType'>, { catalog, owner }: StatementContext): CatalogChange {
  const { name } = target;
  const commandId = commandIdOf('type', name, 'create');
  if (catalog.types.has(name) && ifNotExists) return { edits: [], commandId, message: `The type ${name} exists already.`, isSkipped: true };
  if (catalog.types.has(name)) throw new SqlError(`The type ${name} exists. Drop it first.`);
  const type = resolveType(node, catalog.types);
  return {
    edits: [edits.type(name, type, owner.principal)],
    commandId,
    message: `Registered custom type with name '${name}' and SQL type ${typeText(type)}`,
  };
}

async function dropType(
  { target: { name }, ifExists }: StatementOf<'dropType'>,
  { catalog, owner, authorizer }: StatementContext,
): Promise<CatalogChange> {
  // Only the type's owner or an administrator may drop it. Anyone else could recreate the name as a different type, which would change the
  // meaning of the owner's later statements.
  if ((catalog.typeOwners.get(name) ?? owner.principal) !== owner.principal) await authorizer?.requireAdministrator();
  const commandId = commandIdOf('type', name, 'drop');
  if (catalog.types.has(name)) return { edits: [edits.type(name, null)], commandId, message: `Dropped type '${name}'` };
  if (ifExists) return { edits: [], commandId, message: `Type '${name}' does not exist`, isSkipped: true };
  throw new SqlError(`There is no type ${name}.${suggestion(name, catalog.types.keys())}`);
}

const DONE = { TERMINATE: 'terminated', PAUSE: 'paused', RESUME: 'resumed' };

/** Runs TERMINATE, PAUSE or RESUME. The caller must own the query, or have the right to write its result topic. */
async function control({ action, queryId, properties }: StatementOf<'control'>, context: StatementContext): Promise<CatalogChange> {
  const { catalog, topics, owner } = context;
  const keepsSource = (query: PersistentQuery) => keptBy(query) === 'source-table';
  const endsView = (query: PersistentQuery) => action === 'TERMINATE' && keptBy(query) === 'view';
  const all = [...catalog.queries.values()].filter((query) => !keepsSource(query) && !endsView(query));
  const queries = queryId === undefined ? all : [await queryNamed(queryId, context)];
  for (const query of queries) {
    if (keepsSource(query) && properties === undefined)
      throw new SqlError(`${query.id} keeps a SOURCE TABLE. It ends with DROP TABLE ${query.target}.`);
    if (endsView(query)) throw new SqlError(`${query.id} keeps a view. It ends with DROP MATERIALIZED VIEW ${query.target}.`);
    if (query.owner.principal === owner.principal) continue;
    // The query of a SOURCE TABLE has no sink.
    const { topic } = query.plan.sink ?? (sourcesOf(query.plan.root)[0] as Source);
    await topics.require('write', topic).catch(async (error: unknown) => {
      if (!isRefusal(error) || (await mayDescribe(topic, context))) throw error;
      if (queryId !== undefined) throw unnamedRefusal(owner.principal, `write on the topic that ${queryId.name} writes`, 'EXPLAIN');
      const advice = 'Name each query instead. SHOW QUERIES lists them.';
      throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `ALL includes a query that ${owner.principal} may not control. ${advice}`);
    });
  }
  const changed = properties === undefined ? queries : [await withErrorHandling(queries[0] as PersistentQuery, properties, context)];
  return {
    edits: changed.map((query) => edits.query(query.id, action === 'TERMINATE' ? null : { ...query, isPaused: action === 'PAUSE' })),
    commandId: `${action.toLowerCase()}/${queryId === undefined ? 'ALL' : queries[0]?.id}/execute`,
    message: `Query ${DONE[action]}.`,
  };
}

/** Applies the properties of RESUME … WITH. The query keeps its state and its position. */
async function withErrorHandling(query: PersistentQuery, given: readonly Property[], context: StatementContext): Promise<PersistentQuery> {
  const handling = errorHandlingOf(new Properties(given, PROPERTIES.control), query.plan.settings);
  const plan = { ...query.plan, ...handling, version: PLAN_VERSION };
  // The query writes dead letters with its owner's rights, so the caller could otherwise get at records that it may not read.
  if (plan.deadLetterTopic !== undefined) for (const { topic } of sourcesOf(plan.root)) await context.topics.require('read', topic);
  checkNoCycle(plan, context);
  return { ...query, plan, revision: query.revision + 1 };
}
