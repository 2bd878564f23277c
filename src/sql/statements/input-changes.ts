/** Finds the ways in which a query's inputs have changed since it was planned, or would now be read differently. */
import type { PersistentQuery } from '../catalog/catalog.ts';
import { columnsIn, type Source } from '../catalog/source.ts';
import { traitsOf } from '../formats/check.ts';
import { NO_USAGE } from '../formats/json-columns.ts';
import { mayUse } from '../formats/layout.ts';
import { GuessedTopic } from '../guess/topic.ts';
import type { Plan, SourceStep } from '../ksql/plan/steps.ts';
import { splitsZeros } from '../ksql/plan/versions.ts';
import { nameText } from '../syntax/names.ts';
import type { StatementContext } from './context.ts';
import { columnTextOf, neededColumnsOf, sourceStepsOf } from './definitions.ts';
import { findComparisonFlaw, findEventsFlaw, findTypeFlaw, type InputFlaw, mayMeanRows } from './input-flaws.ts';
import { namedDialect } from './settings.ts';
import { findMisfit, keepsKey } from './view-rules.ts';

/** A change of an input, after which the query's statement may give another plan. */
export interface InputChange {
  /** A sentence that says why the stored plan would give wrong rows. Undefined if that plan can continue. */
  readonly problem: string | undefined;
  readonly flaw?: InputFlaw | undefined;
}

const HARMLESS: InputChange = { problem: undefined };
const TWO_ZEROS: InputChange = { problem: undefined, flaw: { kind: 'type', text: 'It counts -0 and 0 as two values.' } };

export async function findInputChanges({ plan, target }: PersistentQuery, context: StatementContext): Promise<InputChange[]> {
  const changes: (InputChange | undefined)[] = [];
  if (namedDialect(plan.settings) !== 'ksqldb' && splitsZeros(plan)) changes.push(TWO_ZEROS);
  for (const step of sourceStepsOf(plan.root))
    changes.push(step.source.isView ? findViewChange(step, plan, target, context) : await findTopicChange(step, plan, context));
  return changes.filter((change) => change !== undefined);
}

export function missingColumnText(topic: string, column: string): string {
  return `The table of ${topic} has lost the column ${column}, which the query reads.`;
}

function findViewChange(step: SourceStep, plan: Plan, target: string, { catalog }: StatementContext): InputChange | undefined {
  const current = catalog.sources.get(step.source.name);
  if (current === undefined || isSameShape(step.source, current)) return undefined;
  const misfit = findMisfit(step, current, plan);
  if (misfit !== undefined) return { problem: `${current.name} was replaced. ${nameText(target)} ${misfit}.` };
  return { problem: undefined, flaw: findComparisonFlaw(step, current, plan) };
}

async function findTopicChange(step: SourceStep, plan: Plan, context: StatementContext): Promise<InputChange | undefined> {
  const { source } = step;
  const { topic, guess, capture, value } = source;
  if (guess === undefined) return undefined;
  const { hasEnvelope, usesSchemas, name: format } = value.format;
  const mayMisread = capture === undefined && ((hasEnvelope && !usesSchemas) || traitsOf(format).usesRegistry);
  const mayCountEvents = mayMeanRows(step, plan);
  if (!(capture?.hasSchema || mayMisread || mayCountEvents || guess.wasEmpty || guess.refusesChangeEvents)) return undefined;
  const guessed = await GuessedTopic.open(topic, NO_USAGE, context, { prefersRows: true });
  const { captured, isEmpty } = guessed;
  if (isEmpty) return undefined;
  if (captured !== undefined && guess.refusesChangeEvents)
    return { problem: `The topic ${topic} was empty when the query was created, and has turned out to hold change events.` };
  const ofEvents = mayCountEvents && captured !== undefined ? findEventsFlaw(guess, captured) : undefined;
  const flaw = ofEvents ?? (mayMisread ? findTypeFlaw(step, guessed.source(source.name), guess, plan) : undefined);
  if (flaw !== undefined) return { problem: undefined, flaw };
  if (capture === undefined) return guess.wasEmpty ? HARMLESS : undefined;
  if (!captured?.source.capture?.hasSchema || isSameShape(source, captured.source)) return undefined;
  const spellings = new Set(captured.source.columns.map(({ spelling }) => spelling));
  const needed = neededColumnsOf(step).flatMap(({ spelling }) => spelling ?? []);
  const missing = needed.find((spelling) => mayUse(guess, spelling) && !spellings.has(spelling));
  if (missing !== undefined) return { problem: missingColumnText(topic, missing) };
  // Only a view relies on the key's columns. Other queries identify a row by the whole key.
  const hasLostKey = plan.view !== undefined && !keepsKey(source, captured.source);
  if (hasLostKey) return { problem: `The table of ${topic} has another primary key than when the view was created.` };
  return { problem: undefined, flaw: findComparisonFlaw(step, captured.source, plan) ?? findTypeFlaw(step, captured.source, guess, plan) };
}

function isSameShape(one: Source, other: Source): boolean {
  const shapeOf = (source: Source) => JSON.stringify([source.uniqueBy, columnsIn(source, 'value').map(columnTextOf)]);
  return shapeOf(one) === shapeOf(other);
}
