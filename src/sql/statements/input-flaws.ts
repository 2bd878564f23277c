/** Compares the columns that a stored plan reads with what their schemas say now, and finds those that can give it wrong results. */

import type { Source } from '../catalog/source.ts';
import { innerNativeOf } from '../collations/checks.ts';
import { rulesOf } from '../collations/rules.ts';
import type { Checked } from '../expressions/checked.ts';
import { operatorOf } from '../expressions/standard/nodes.ts';
import { BARE_NAMES } from '../formats/infer-columns.ts';
import { type Guess, mayUse } from '../formats/layout.ts';
import type { CapturedTable } from '../guess/captured-table.ts';
import { objectsIn } from '../ksql/plan/objects-in.ts';
import { type Plan, type SourceStep, stepsOf } from '../ksql/plan/steps.ts';
import { type Column, isCollated, isReal, isSameType, type SqlType } from '../types.ts';
import { neededColumnsOf } from './definitions.ts';

/** A way in which a running plan differs from its inputs without failing. */
export interface InputFlaw {
  readonly kind: 'comparison' | 'type' | 'events';
  /** A sentence about the query. */
  readonly text: string;
}

const MISREADINGS = {
  decimal: (column: string) => `It reads the decimals in ${column} as base64.`,
  real: (column: string) => `It does not compute with the reals in ${column} as the database does.`,
  time: (column: string) => `It drops the digits below a millisecond from the times in ${column}.`,
};
type Misreading = keyof typeof MISREADINGS;

/** Finds a text that the plan may compare by other rules than its database has now. */
export function findComparisonFlaw(step: SourceStep, current: Source, plan: Plan): InputFlaw | undefined {
  const changed = neededColumnsOf(step).find((column) => {
    const now = typeIn(current.columns, column);
    if (now === undefined || !isSameType(column.type, now)) return false;
    const before = innerNativeOf(column.type);
    const after = innerNativeOf(now);
    if (before?.type === after?.type && before?.collation === after?.collation) return false;
    const hasOwnEquality = [before, after].some((native) => {
      const { identity, lacks } = rulesOf({ kind: 'STRING', native });
      return identity !== undefined || lacks === 'equality';
    });
    return hasOwnEquality || ordersTexts(plan);
  });
  return changed && { kind: 'comparison', text: `It does not compare ${changed.name} of ${current.topic} as the database does.` };
}

/** Finds a column that an earlier release has given another type than its schema calls for. */
export function findTypeFlaw(step: SourceStep, current: Source, guess: Guess, plan: Plan): InputFlaw | undefined {
  const { hasEnvelope, usesSchemas, name: format } = step.source.value.format;
  const misreadingIn = (columns: readonly Column[], currentColumns: readonly Column[]) =>
    columns
      .filter((column) => mayUse(guess, column.spelling ?? column.name))
      .flatMap((column) => misreadingOf(column.type, typeIn(currentColumns, column)) ?? [])[0];
  const misreadingOf = (type: SqlType, now: SqlType | undefined): Misreading | undefined => {
    if (now === undefined) return undefined;
    if (type.kind === 'ARRAY' && now.kind === 'ARRAY') return misreadingOf(type.element, now.element);
    if (type.kind === 'STRUCT' && now.kind === 'STRUCT') return misreadingIn(type.fields, now.fields);
    if (hasEnvelope && !usesSchemas && now.kind === 'NUMERIC' && type.kind !== 'NUMERIC') return 'decimal';
    if (isReal(now) && !isReal(type) && computesWith(type, plan)) return 'real';
    const isOwnTime = type.kind === 'TIME' || type.kind === 'TIMESTAMP';
    return format === 'PROTOBUF' && isOwnTime && now.kind === 'STRING' ? 'time' : undefined;
  };
  for (const column of neededColumnsOf(step)) {
    const misreading = misreadingIn([column], current.columns);
    if (misreading !== undefined) return { kind: 'type', text: MISREADINGS[misreading](`${column.name} of ${current.topic}`) };
  }
  return undefined;
}

/** Whether a step may be one that an earlier release has planned on the change events of a table, where this one reads its rows. */
export function mayMeanRows({ source }: SourceStep, { root, sink, view }: Plan): boolean {
  // Only a stream can have windows.
  const hasWindows = stepsOf(root).some((step) => (step.kind === 'aggregate' && step.window) || (step.kind === 'join' && step.within));
  return source.kind === 'STREAM' && view === undefined && sink?.kind === 'TABLE' && !hasWindows;
}

/** Finds out that a query which {@link mayMeanRows} counts change events, although it names none of their fields. */
export function findEventsFlaw({ names }: Guess, { source, hasKey, eventFields }: CapturedTable): InputFlaw | undefined {
  if (!hasKey || names.some((name) => eventFields.has(name) || name === BARE_NAMES.key)) return undefined;
  return { kind: 'events', text: `It counts the change events of ${source.topic}, and not the rows of their table.` };
}

/** Whether a plan has an expression with an operand of this kind of type. If not, it only copies such values. */
function computesWith({ kind }: SqlType, plan: Plan): boolean {
  return (objectsIn(plan) as { readonly args?: readonly Checked[] }[]).some(({ args }) => args?.some(({ type }) => type.kind === kind));
}

function typeIn(columns: readonly Column[], { name, spelling }: Column): SqlType | undefined {
  return columns.find((column) => (spelling === undefined ? column.name === name : column.spelling === spelling))?.type;
}

/** Whether any expression in a plan, or in a part of one, sorts texts or compares them by their order. */
function ordersTexts(part: unknown): boolean {
  if (typeof part !== 'object' || part === null) return false;
  const node = part as Checked & { readonly args?: readonly Checked[] };
  if (node.type?.kind === 'STRING' && isCollated(node.type)) return true;
  const isOrdering = /^(?:[<>]=?|between|symmetric)$/.test(operatorOf(node));
  return (isOrdering && node.args?.[0]?.type.kind === 'STRING') || Object.values(part).some(ordersTexts);
}
