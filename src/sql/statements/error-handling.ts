/** The properties that say what a persistent query does with records that fail. */
import type { CatalogEdit } from '../catalog/catalog.ts';
import type { Plan } from '../ksql/plan/steps.ts';
import type { StatementContext } from './context.ts';
import type { Properties } from './properties.ts';
import { ON_ERROR, type Settings } from './settings.ts';

/** Returns the parts of a plan that ON_ERROR and DEAD_LETTER_TOPIC set. ON_ERROR overrides the setting of that meaning. */
export function errorHandlingOf(properties: Properties, settings: Settings): Pick<Plan, 'settings' | 'deadLetterTopic'> {
  const deadLetterTopic = properties.topic('DEAD_LETTER_TOPIC');
  const onError = properties.word('ON_ERROR', ['FAIL', 'SKIP'])?.toLowerCase();
  if (onError === undefined) return { settings, deadLetterTopic };
  if (deadLetterTopic !== undefined)
    throw properties.refusal('ON_ERROR', 'A query with a DEAD_LETTER_TOPIC continues. Leave ON_ERROR out.');
  return { settings: { ...settings, [ON_ERROR]: onError }, deadLetterTopic };
}

/** Returns the dead-letter topics of the plans that the edits add or change. */
export function newDeadLetterTopicsIn(changes: readonly CatalogEdit[], { catalog }: StatementContext): string[] {
  return changes.flatMap(([, entry]) => {
    if (entry === null || !('query' in entry)) return [];
    const { id, plan } = entry.query;
    return plan === catalog.queries.get(id)?.plan ? [] : (plan.deadLetterTopic ?? []);
  });
}
