/** Finds the streams, tables and topics that a query reads. */
import type { Source } from '../catalog/source.ts';
import type { Resolve } from '../ksql/plan/query.ts';
import type { Expression, Query } from '../syntax/tree.ts';
import { partsOf } from '../syntax/walk.ts';

export function sourcesReadBy(query: Query, resolve: Resolve): Set<Source> {
  return sourcesIn(query, new Map(), resolve);
}

/**
 * Collects the sources that a query reads. A name that WITH defines hides a topic, so that a new topic of that name changes no result.
 * `views` counts the definitions of each name that are in scope.
 */
function sourcesIn(node: Query | Expression, views: Map<string, number>, resolve: Resolve, found = new Set<Source>()): Set<Source> {
  const named = 'kind' in node ? [] : node.with;
  for (const { name, query } of named) {
    sourcesIn(query, views, resolve, found);
    views.set(name, (views.get(name) ?? 0) + 1);
  }
  for (const item of 'kind' in node ? [] : [node.from, ...node.joins.map(({ right }) => right)]) {
    try {
      if (item?.kind === 'source' && !views.get(item.name)) found.add(resolve(item).source);
    } catch {
      // Ignores the error. The planner reports it again if it needs the source.
    }
  }
  for (const part of partsOf(node).slice(named.length)) sourcesIn(part, views, resolve, found);
  for (const { name } of named) views.set(name, (views.get(name) ?? 0) - 1);
  return found;
}
