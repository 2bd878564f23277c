/** CREATE MATERIALIZED VIEW. Decides whether a view's statement needs a new query, also when it runs again or its inputs have changed. */
import { type CatalogEdit, edits, isCreator, isSameUser, type PersistentQuery } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { errorPolicyOf } from '../execution/error-policy.ts';
import { PLAN_VERSION, type Plan, sourcesOf } from '../ksql/plan/steps.ts';
import { parseStatement } from '../syntax/parser.ts';
import type { CatalogChange, StatementContext } from './context.ts';
import { isSameDefinition, isSameReading } from './definitions.ts';
import { commandIdOf, findExisting, requireControl, skipExisting } from './lifecycle.ts';
import { checkNoCycle } from './persistent.ts';
import { ON_ERROR } from './settings.ts';
import { type CreateView, type PreparedView, prepareView, startView } from './views.ts';

export async function createView(statement: CreateView, context: StatementContext): Promise<CatalogChange> {
  const { catalog } = context;
  const { name } = statement.target;
  const creation = { ...statement, kind: 'createAs', sourceKind: 'TABLE' } as const;
  const existing = findExisting(creation, context);
  if (existing !== undefined && !existing.isView)
    throw new SqlError(`${name} is a ${existing.kind.toLowerCase()}, and not a view. Drop it first, or choose another name.`);
  if (existing !== undefined && statement.ifNotExists) return skipExisting(creation, existing, context);
  if (existing !== undefined) await requireControl(existing, context);
  const same = catalog.writersOf(name).findLast((query) => isSameDefinition(statement, query));
  if (same !== undefined) return deployAgain(statement, same, context);
  return startView(statement, await prepareView(statement, context, 'write'), context);
}

/**
 * Runs a statement that a query of the view has already. The query keeps its state, unless it needs a rebuild and its inputs still have
 * their history.
 */
async function deployAgain(statement: CreateView, query: PersistentQuery, context: StatementContext): Promise<CatalogChange> {
  const condition = context.conditionOf?.(query) ?? 'sound';
  const isSameOwner = isSameUser(query.owner, context.owner);
  try {
    const given = await prepareView(statement, context, 'write');
    const prepared = namesErrorHandling(given.plan) ? given : keepingErrorHandling(given, query);
    const { plan } = prepared;
    const policy = errorPolicyOf(plan);
    const isSamePolicy = JSON.stringify(policy) === JSON.stringify(errorPolicyOf(query.plan));
    const lacksRecords = condition === 'incomplete' && policy === 'fail';
    const isOutdated = !isSameReading(query.plan, plan) || (await hasRecreatedInput(query, context));
    // Another owner or policy may be all that a failing query needs.
    const isStuck = condition === 'failing' && isSameOwner;
    if (lacksRecords || (isSamePolicy && (isOutdated || isStuck))) return await startView(statement, prepared, context, query);
    if (isSameOwner && isSamePolicy) return keepView(query, undefined, context);
    checkNoCycle(plan, context);
    const changed = { ...query, plan: withErrorHandlingOf(query.plan, plan), owner: context.owner, isOwnerRemoved: undefined };
    return keepView(query, changed, context);
  } catch (error) {
    if (!(error instanceof SqlError) || condition === 'failing' || !isSameOwner) throw error;
    const message = `The view was not computed again. ${error.message}`;
    return { ...keepView(query, undefined, context), warnings: [{ message }] };
  }
}

async function hasRecreatedInput({ inputIds = {} }: PersistentQuery, { topics }: StatementContext): Promise<boolean> {
  const current = (await topics.idsOf?.(Object.keys(inputIds))) ?? {};
  return Object.entries(inputIds).some(([topic, id]) => current[topic] !== id);
}

/** Lets a query continue with its state, and cancels a replacement with another definition. `changed` is its new revision, if any. */
function keepView(query: PersistentQuery, changed: PersistentQuery | undefined, { catalog }: StatementContext): CatalogChange {
  const { id, target } = query;
  const changes: CatalogEdit[] = [];
  const sentences = [`The view ${target} has this definition already, and keeps its rows.`];
  const replacement = catalog.replacementOf(target);
  if (replacement !== undefined && replacement.id !== id) {
    changes.push(edits.query(replacement.id, null));
    sentences.push(`Its replacement ${replacement.id} is canceled.`);
  }
  if (changed !== undefined) {
    changes.push(edits.query(id, { ...changed, revision: query.revision + 1 }));
    if (isCreator(query)) changes.push(edits.source(target, { ...(catalog.sources.get(target) as Source), declarer: changed.owner }));
    const isHandedOver = !isSameUser(query.owner, changed.owner);
    sentences.push(isHandedOver ? `It now belongs to ${changed.owner.principal}.` : 'It now handles failed records as the statement says.');
  }
  return { edits: changes, commandId: commandIdOf('TABLE', target, 'create'), queryId: id, message: sentences.join(' ') };
}

/** Plans a view's statement again, as its inputs are now, and without FORCE. @throws SqlError */
export async function replanView(query: PersistentQuery, context: StatementContext) {
  const stored = parseStatement(query.statement) as CreateView;
  const statement = { ...stored, properties: stored.properties.filter(({ name }) => name.toUpperCase() !== 'FORCE') };
  const prepared = keepingErrorHandling(await prepareView(statement, context, 'write'), query);
  return { statement, prepared };
}

/**
 * Returns the change that starts a view's replacement by a new plan of its statement, or undefined if the plan is the same. It never
 * accepts a loss of history, even if the statement once did.
 * @throws SqlError
 */
export async function rebuildView(query: PersistentQuery, context: StatementContext): Promise<CatalogChange | undefined> {
  const { statement, prepared } = await replanView(query, context);
  if (isSameReading(query.plan, prepared.plan)) return undefined;
  if (await hasRecreatedInput(query, context)) throw new SqlError('One of its topics was created again.');
  const topics = new Set(sourcesOf(query.plan.root).map(({ topic }) => topic));
  const other = sourcesOf(prepared.plan.root).find(({ topic }) => !topics.has(topic));
  if (other !== undefined) throw new SqlError(`The name ${other.name} now stands for another topic.`);
  return startView(statement, prepared, context, query);
}

/** Whether a plan's statement or session has said what a failed record does. */
function namesErrorHandling({ settings, deadLetterTopic }: Plan): boolean {
  return deadLetterTopic !== undefined || settings[ON_ERROR] !== undefined;
}

/** Returns the plan with the error handling of another. */
function withErrorHandlingOf<Own extends Plan>(plan: Own, other: Plan): Own {
  const { [ON_ERROR]: _, ...others } = plan.settings;
  const onError = other.settings[ON_ERROR];
  const settings = onError === undefined ? others : { ...others, [ON_ERROR]: onError };
  return { ...plan, settings, deadLetterTopic: other.deadLetterTopic, version: PLAN_VERSION };
}

/** Gives a view's new plan the error handling that its query has now, which RESUME may have changed. */
function keepingErrorHandling(prepared: PreparedView, query: PersistentQuery): PreparedView {
  return { ...prepared, plan: withErrorHandlingOf(prepared.plan, query.plan) };
}
