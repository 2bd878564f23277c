/** Decides what becomes of a record that cannot be read, or a row on which an expression fails, and words the error that stops a query. */
import { sentenceOf } from '../../base/errors.ts';
import { failureTextOf, type Policies, QueryFailedError, UnskippableError } from '../../streams/task/policy.ts';
import { Decimal } from '../../values/decimal.ts';
import { RowError } from '../errors.ts';
import { dialectOfPlan, type Plan, type Step } from '../ksql/plan/steps.ts';
import type { BuildOptions } from '../ksql/topology/options.ts';
import { ON_ERROR, type Settings, THROW_ON_BAD_TIME } from '../statements/settings.ts';
import { nameText } from '../syntax/names.ts';
import type { DialectName, Row, Value } from '../types.ts';
import { TimestampError } from './records.ts';

export const SKIP_ADVICE = `To continue past such records, first run SET '${ON_ERROR}' = 'skip'.`;

const LATE_FOR_WINDOW = new RowError(
  'The row is further out of order than the default grace allows. Give the query a GRACE PERIOD, which drops the rows that are later than it.',
);
const LATE_FOR_JOIN = new RowError(
  'The row came after its partners were written as unmatched or forgotten. Give the query a GRACE PERIOD, which says how long rows wait for each other.',
);
const LATE_FOR_LOOKUP = new RowError("The table's row has changed since this row's time, and that version of it is not kept any more.");

const MAX_VALUE_CHARS = 40;
const MAX_SHOWN_VALUES = 12;

/** Whether a query continues after a failure. ksqlDB does by default. */
export function skipsFailures(dialect: DialectName, settings: Settings): boolean {
  const usual = dialect === 'ksqldb' ? 'skip' : 'fail';
  return (settings[ON_ERROR] ?? usual) === 'skip';
}

/** Whether the error is an invalid time, and ksqlDB's setting for those asks to drop the row. */
export function isDroppedTime(error: unknown, settings: Settings): boolean {
  return error instanceof TimestampError && settings[THROW_ON_BAD_TIME] === 'false';
}

export function errorPolicyOf(plan: Plan): Policies['onError'] {
  if (plan.deadLetterTopic !== undefined) return { deadLetter: plan.deadLetterTopic };
  return skipsFailures(dialectOfPlan(plan), plan.settings) ? 'skip' : 'fail';
}

/** Returns the errors of the steps for which the query does not say how late a row may be. See `Policies.lateErrors`. */
export function lateErrorsOf(steps: readonly Step[]): Map<string, Error> {
  const errors = new Map<string, Error>();
  for (const step of steps) {
    if (step.kind === 'aggregate' && step.window?.isGraceImplied) errors.set(step.name, LATE_FOR_WINDOW);
    if (step.kind === 'join' && step.within?.isGraceImplied) errors.set(step.name, LATE_FOR_JOIN);
    if (step.kind === 'join' && step.keepsVersions) errors.set(step.name, LATE_FOR_LOOKUP);
  }
  return errors;
}

/** Returns the stream engine's policies for a streaming query or a view. */
export function policiesOf(plan: Plan, { queryId, onFailure }: Pick<BuildOptions, 'queryId' | 'onFailure'>): Policies {
  return {
    onError: errorPolicyOf(plan),
    onLate: 'skip',
    onFailure,
    stopErrorOf(place, error) {
      if (isDroppedTime(error, plan.settings)) return undefined;
      const advice = adviceFor(queryId, error instanceof UnskippableError);
      return new QueryFailedError(`${failureTextOf(place, error)} ${advice}`, place, error);
    },
  };
}

function adviceFor(queryId: string | undefined, needsDeadLetters: boolean): string {
  if (queryId === undefined) return needsDeadLetters ? 'Change the query.' : SKIP_ADVICE;
  const resume = `RESUME ${nameText(queryId)} WITH`;
  const keeping = `To set such records aside and continue, run ${resume} (DEAD_LETTER_TOPIC = 'failed').`;
  return needsDeadLetters ? keeping : `${keeping} To skip them, run ${resume} (ON_ERROR = 'SKIP').`;
}

/** Adds the values of a row to its error, for a row that no record's position identifies. */
export function withRowValues(error: unknown, row: Row | undefined): unknown {
  const values = row?.filter((value) => value !== null).slice(0, MAX_SHOWN_VALUES) ?? [];
  if (values.length === 0) return error;
  return new RowError(`${sentenceOf(error)} The row has the values ${values.map(shortTextOf).join(', ')}.`);
}

function shortTextOf(value: Value): string {
  if (typeof value === 'string') return `'${value.slice(0, MAX_VALUE_CHARS)}'`;
  return typeof value !== 'object' || value instanceof Decimal ? String(value).slice(0, MAX_VALUE_CHARS) : '…';
}
