/** Analyzes chains of persistent queries: which queries write a query's input topics, and how long they can delay rows. */
import { windowTimeUse } from '../../streams/dsl/aggregates.ts';
import { joinTimeUse } from '../../streams/dsl/joins.ts';
import type { Catalog, PersistentQuery } from '../catalog/catalog.ts';
import { inputsOf, type Step, sourcesOf } from '../ksql/plan/steps.ts';
import { windowsOf } from '../ksql/topology/aggregates.ts';

function writersOfTopic({ queries }: Catalog, topic: string): PersistentQuery[] {
  return [...queries.values()].filter(({ plan, build }) => plan.sink?.topic === topic && build !== 'replacing');
}

/**
 * Returns the application names of all persistent queries that feed a topic, directly or through other queries, upstream ones first.
 * Returns none if the application `reader` is among them, because the queries of a loop would wait for each other.
 */
export function upstreamOf(catalog: Catalog, topic: string, reader?: string): string[] {
  const seen = new Set<PersistentQuery>();
  const before = (written: string): string[] =>
    writersOfTopic(catalog, written).flatMap((query) => {
      if (seen.has(query)) return [];
      seen.add(query);
      return [...sourcesOf(query.plan.root).flatMap((source) => before(source.topic)), query.application];
    });
  const applications = before(topic);
  return applications.some((application) => application === reader) ? [] : applications;
}

/**
 * Returns for each input topic of a query how long its upstream queries can delay a row, in event time. The query's windows stay open that
 * much longer.
 */
export function delaysOf(catalog: Catalog, root: Step): Map<string, number> {
  const delays = new Map<string, number>();
  const ofTopic = (topic: string): number => {
    if (!delays.has(topic)) {
      // A provisional 0 ends the recursion if the queries form a loop.
      delays.set(topic, 0);
      delays.set(topic, Math.max(0, ...writersOfTopic(catalog, topic).map(({ plan }) => after(plan.root))));
    }
    return delays.get(topic) ?? 0;
  };
  const after = (step: Step): number =>
    step.kind === 'source' ? ofTopic(step.source.topic) : Math.max(...inputsOf(step).map(after)) + delayOf(step);
  after(root);
  return delays;
}

function delayOf(step: Step): number {
  if (step.kind === 'join' && step.within !== undefined)
    return joinTimeUse({ ...step.within, keepsUnmatched: step.type !== 'inner' }).delayMs ?? 0;
  if (step.kind === 'aggregate' && step.window !== undefined)
    return windowTimeUse(windowsOf(step.window), step.window.isFinal).delayMs ?? 0;
  return 0;
}
