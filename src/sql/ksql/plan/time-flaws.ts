/** Finds the joins and windows of a stored plan that were planned with ksqlDB's defaults, and so can give wrong results. */
import { DAY_MS } from '../../../java/calendar.ts';
import { isLookup } from './lookup-tables.ts';
import { type Plan, type PlannedWindow, stepsOf } from './steps.ts';

/** Returns a sentence for each flaw. `statement` is the query's text, because a plan does not show whether it stated a grace. */
export function timeFlawsOf({ root }: Plan, statement: string): string[] {
  const steps = stepsOf(root);
  const joins = steps.filter((step) => step.kind === 'join');
  const windows = steps.flatMap((step) => (step.kind === 'aggregate' ? (step.window ?? []) : []));
  const lacksGrace = ({ graceMs, isFinal, sizeMs }: PlannedWindow) => graceMs === 0 && (isFinal || sizeMs >= DAY_MS);
  const flaws = [
    joins.some(({ type, within }) => type !== 'inner' && within?.isEager) && 'It reports a row as unmatched before its partner can come.',
    joins.some((join) => isLookup(join) && !join.keepsVersions) && "It joins a late record with the table's newer row.",
    windows.some(lacksGrace) && !/\bGRACE\b/i.test(statement) && 'Its windows have no grace, so they drop rows that come out of order.',
  ];
  return flaws.filter((flaw) => typeof flaw === 'string');
}
