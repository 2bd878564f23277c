/** SHOW and LIST. */

import { Rights } from '../../admin/rights.ts';
import { unless } from '../../admin/streams.ts';
import { concurrently } from '../../base/concurrently.ts';
import type { QueryInfo, TopicInfo } from '../../contracts/sql-http.ts';
import type { PushListing } from '../cluster/engine.ts';
import { SETTINGS } from '../statements/settings.ts';
import type { StatementOf } from '../syntax/tree.ts';
import { typeText } from '../types.ts';
import type { StatementRequest, StatementResult } from './call.ts';
import { listConnectors, listPlugins } from './connectors.ts';
import { persistentDescription, pushDescription } from './explanations.ts';
import { kindOf } from './functions.ts';
import { byName, fetchQueryStatuses, queryInfoOf, schemaOf, sourceInfoOf, sourcesIn } from './shapes.ts';
import { describeAll } from './sources.ts';
import { listViews } from './views.ts';

const GROUPS_AT_ONCE = 16;

export async function show({ what, isExtended, scope }: StatementOf<'show'>, running: StatementRequest): Promise<StatementResult> {
  const context = () => running.parts.engine.context(running.call);
  switch (what) {
    case 'STREAMS':
    case 'TABLES': {
      const sourceKind = what === 'STREAMS' ? 'STREAM' : 'TABLE';
      if (isExtended) return describeAll({ sourceKind, isExtended }, running);
      const sources = sourcesIn((await context()).catalog, sourceKind).map(sourceInfoOf);
      return what === 'STREAMS' ? { '@type': 'streams', streams: sources } : { '@type': 'tables', tables: sources };
    }
    case 'MATERIALIZED VIEWS':
      return listViews(running);
    case 'QUERIES':
      return listQueries(isExtended, running);
    case 'TOPICS':
      return listTopics(isExtended, running);
    case 'TYPES': {
      const { types } = (await context()).catalog;
      const listed = Array.from(types, ([name, type]) => [name, { ...schemaOf(type), typeText: typeText(type) }]);
      return { '@type': 'type_list', types: Object.fromEntries(listed) };
    }
    case 'FUNCTIONS': {
      const all = byName((await context()).functions.values());
      return {
        '@type': 'function_names',
        functions: all.map((each) => ({ name: each.name, type: kindOf(each), category: each.category })),
      };
    }
    case 'PROPERTIES':
      return listProperties(running);
    case 'VARIABLES':
      return { '@type': 'variables', variables: Array.from(running.session.variables, ([name, value]) => ({ name, value })) };
    case 'CONNECTORS':
      return listConnectors(scope?.toLowerCase(), running);
    case 'CONNECTOR PLUGINS':
      return listPlugins(running);
  }
}

async function listQueries(isExtended: boolean, { parts: { engine }, call }: StatementRequest): Promise<StatementResult> {
  const { catalog } = await engine.context(call);
  const [persistent, pushed] = await Promise.all([fetchQueryStatuses(engine, catalog.queries.values(), call), engine.pushQueries(call)]);
  if (!isExtended) return { '@type': 'queries', queries: [...persistent.map(queryInfoOf), ...pushed.map(pushInfoOf)] };
  const queryDescriptions = [...persistent.map(persistentDescription), ...pushed.map((each) => pushDescription(each, engine.workerId))];
  return { '@type': 'query_descriptions', queryDescriptions };
}

function pushInfoOf({ id, statement }: PushListing): QueryInfo {
  return { id, queryString: statement, queryType: 'PUSH', state: 'RUNNING', sinks: [], sinkKafkaTopics: [], statusCount: { RUNNING: 1 } };
}

async function listTopics(isExtended: boolean, running: StatementRequest): Promise<StatementResult> {
  const listed = await running.parts.engine.topics(running.call);
  const topics = listed.map(({ name, partitions, replicas }): TopicInfo => ({ name, replicaInfo: new Array(partitions).fill(replicas) }));
  if (!isExtended) return { '@type': 'kafka_topics', topics };
  const groups = await consumersByTopic(running);
  const counted = topics.map((topic) => {
    const sizes = groups.get(topic.name) ?? [];
    return { ...topic, consumerCount: sizes.reduce((sum, size) => sum + size, 0), consumerGroupCount: sizes.length };
  });
  return { '@type': 'kafka_topics_extended', topics: counted };
}

/** For each topic, how many members read it in each of the groups that the caller may describe. */
async function consumersByTopic({ parts, call: { caller, signal } }: StatementRequest): Promise<Map<string, number[]>> {
  const { client } = parts;
  const rights = new Rights(parts, caller);
  const sizes = new Map<string, number[]>();
  const active = (await client.admin.groups.list({ signal, recent: true })).filter(({ members }) => members > 0);
  await concurrently(active, GROUPS_AT_ONCE, async ({ group }) => {
    if (!(await rights.allows('describe', 'group', group, signal))) return;
    const { members } = await client.admin.groups.describe(group, { signal }).catch(unless('GROUP_ID_NOT_FOUND', { members: [] }));
    const topics = members.flatMap(({ assigned }) => [...new Set(assigned.map(({ topic }) => topic))]);
    for (const [topic, readers] of Map.groupBy(topics, String)) sizes.getOrInsert(topic, []).push(readers.length);
  });
  return sizes;
}

function listProperties({ session: { settings } }: StatementRequest): StatementResult {
  const names = [...SETTINGS.keys()].sort();
  return {
    '@type': 'properties',
    properties: names.map((name) => ({ name, scope: 'KSQL', value: settings[name] ?? SETTINGS.get(name)?.fallback ?? null })),
    overwrittenProperties: names.filter((name) => name in settings),
    defaultProperties: names.filter((name) => !(name in settings)),
  };
}
