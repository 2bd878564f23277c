/**
 * A declared name hides the topics that have that name in any letter case. Whoever declared it could then feed rows to those who mean the
 * topic, or collect theirs. The topic may be younger than the declaration, and rights change, so every use of the name is checked.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { Catalog, Owner } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import type { Context } from './context.ts';
import { requireOn } from './refusals.ts';

/** Earlier releases stored only the principal, and for a query's result not even that. */
export function declarerOf(source: Source, catalog: Catalog, { host }: Owner): Owner {
  return source.declarer ?? catalog.creatorOf(source.name)?.owner ?? { principal: source.owner ?? 'User:ANONYMOUS', host };
}

/** Returns a topic that the caller may mean by the source's name, and on which its declarer lacks the right. */
export async function topicHiddenBy(source: Source, right: 'read' | 'write', context: Context): Promise<string | undefined> {
  const { catalog, owner: caller, authorizer } = context;
  const declarer = declarerOf(source, catalog, caller);
  if (authorizer === undefined || declarer.principal === caller.principal) return undefined;
  for (const topic of await authorizer.topicsNamed(source.name)) {
    if (topic === source.topic || (await authorizer.allows(declarer, right, topic))) continue;
    if (await authorizer.allows(caller, 'describe', topic)) return topic;
  }
  return undefined;
}

export function standInError(source: Source, topic: string, right: 'read' | 'write', { catalog, owner }: Context): FlotillaError {
  const { principal } = declarerOf(source, catalog, owner);
  const what = `${source.name} is a ${source.kind.toLowerCase()} on the topic ${source.topic}, and not the topic ${topic}.`;
  const advice = `Drop it, take it over with CREATE OR REPLACE, or declare the topic that you mean under another name.`;
  return new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `${what} Its owner ${principal} may not ${right} ${topic}. ${advice}`);
}

/** Rows that are meant for a topic must not reach somebody who may not read it. */
export async function checkInsertTarget(source: Source, context: Context): Promise<void> {
  const topic = await topicHiddenBy(source, 'read', context);
  if (topic !== undefined) throw standInError(source, topic, 'read', context);
}

/** A topic can always be declared under its own name, so that nobody can block that with a topic in another case. */
export async function checkNewName({ name, topic }: Source, { owner, authorizer }: Context): Promise<void> {
  if (authorizer === undefined || topic.toUpperCase() === name.toUpperCase()) return;
  for (const other of await authorizer.topicsNamed(name)) {
    if ((await authorizer.allows(owner, 'read', other)) || (await authorizer.allows(owner, 'write', other))) continue;
    const message = `${name} would stand for a topic that ${owner.principal} may neither read nor write. Choose another name.`;
    throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', message);
  }
}

/** After IF NOT EXISTS, a script takes the existing name for the topic that it has asked for. */
export async function checkExisting(existing: Source, wanted: string | undefined, context: Context): Promise<void> {
  const { catalog, owner, authorizer, topics } = context;
  const declarer = declarerOf(existing, catalog, owner);
  if (authorizer === undefined || wanted === undefined || wanted === existing.topic || declarer.principal === owner.principal) return;
  await topics.require('describe', wanted);
  await requireOn(existing, ['describe'], context);
  for (const right of ['read', 'write'] as const)
    if (!(await authorizer.allows(declarer, right, wanted))) throw standInError(existing, wanted, right, context);
}
