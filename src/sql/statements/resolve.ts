/** Finds what the names in FROM stand for: a stream, a table, or else a topic. Planning is synchronous, so this comes first. */

import { isTopicName } from '../../base/group-name.ts';
import type { Source, SourceColumn } from '../catalog/source.ts';
import { SqlError, suggestion } from '../errors.ts';
import { inferTopic } from '../formats/index.ts';
import type { Layout } from '../formats/layout.ts';
import type { Resolve } from '../plan/query.ts';
import type { Resolved } from '../plan/relation.ts';
import type { FromItem, Name, Query } from '../syntax/tree.ts';
import { queriesIn } from '../syntax/walk.ts';
import type { Context } from './context.ts';
import { standInError, topicHiddenBy } from './namesakes.ts';

type Named = FromItem & { readonly kind: 'source' };

const MAX_NAMES = 100;

/** It also checks that the caller may read each topic. A name that WITH defines may fail here, so a refusal waits until it is used. */
export async function resolverOf(root: Query, context: Context): Promise<Resolve> {
  const found = new Map<string, Resolved | Error>();
  const keyOf = ({ name, spelling }: Named) => JSON.stringify([name, spelling]);
  for (const { from, joins } of [root, ...queriesIn(root)]) {
    for (const item of [from, ...joins.map(({ right }) => right)]) {
      if (item?.kind !== 'source' || found.has(keyOf(item))) continue;
      if (found.size === MAX_NAMES) throw new SqlError(`A query can read at most ${MAX_NAMES} sources.`, item);
      found.set(keyOf(item), await resolve(item, context).catch((error: Error) => error));
    }
  }
  return (item) => {
    const resolved = found.get(keyOf(item)) as Resolved | Error;
    if (resolved instanceof Error) throw resolved;
    return resolved;
  };
}

async function resolve(item: Named, context: Context): Promise<Resolved> {
  const source = (await declared(item, context)) ?? (await undeclared(item, context));
  await context.topics.require('read', source.topic);
  const facts = await context.topics.describe(source.topic);
  if (facts !== undefined) return { source, partitions: facts.partitions };
  const grant = await workersGrant(source.topic, context);
  throw new SqlError(`The topic ${source.topic} of ${source.name} was deleted. Create it again.${grant}`, item);
}

/** A topic that the worker's login may not describe looks as if it did not exist. */
async function workersGrant(topic: string, { authorizer }: Context): Promise<string> {
  if (!isTopicName(topic) || !(await authorizer?.isBeyondWorker(topic))) return '';
  return ` If the topic exists, the worker's login needs a right on it: \`flotilla acl add WORKER read topic:${topic}\`.`;
}

/** Returns undefined if the name stands for a topic. */
async function declared({ name, spelling }: Named, context: Context): Promise<Source | undefined> {
  const source = context.catalog.sources.get(name);
  const topic = source && (await topicHiddenBy(source, 'write', context));
  if (source === undefined || topic === undefined || source.topic === spelling) return source;
  // A caller who cannot see the declaration means the topic.
  if (!(await context.authorizer?.allows(context.owner, 'describe', source.topic))) return undefined;
  throw standInError(source, topic, 'write', context);
}

/** Returns the stream that a topic without a declaration stands for. */
export async function undeclared(item: Name & Pick<Named, 'spelling'>, context: Context): Promise<Source> {
  const { catalog, topics, signal } = context;
  const names = isTopicName(item.spelling) ? await topics.names() : [];
  const [topic, other] = names.includes(item.spelling)
    ? [item.spelling]
    : names.filter((name) => name.toUpperCase() === item.name.toUpperCase());
  if (topic === undefined) {
    const advice = suggestion(item.name, [...names, ...catalog.sources.keys()]) + (await workersGrant(item.spelling, context));
    throw new SqlError(`There is no stream, table or topic ${item.spelling}.${advice}`, item);
  }
  if (other !== undefined) throw new SqlError(`The topics ${topic} and ${other} differ only in case. Write one of them exactly.`, item);
  const records = await topics.sample(topic);
  const samples = { topic, keys: records.map(({ key }) => key), values: records.map(({ value }) => value) };
  const { key, value } = await inferTopic(samples, topics.registry, signal);
  const columnsOf = ({ columns, part }: Layout) => columns.map((each): SourceColumn => ({ ...each, role: part }));
  return {
    ...{ name: item.name, kind: 'STREAM', topic, columns: [...columnsOf(key), ...columnsOf(value)], statement: '' },
    key: { format: key.format, isWrapped: key.isWrapped },
    value: { format: value.format, isWrapped: value.isWrapped },
  };
}
