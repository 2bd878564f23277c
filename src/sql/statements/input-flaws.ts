/** Compares the columns that a stored plan reads with what their schemas say now, and finds those that can give it wrong results. */
import type { Source } from '../catalog/source.ts';
import { innerNativeOf } from '../collations/checks.ts';
import { rulesOf } from '../collations/rules.ts';
import type { Checked } from '../expressions/checked.ts';
import { operatorOf } from '../expressions/standard/nodes.ts';
import { type Guess, mayUse } from '../formats/layout.ts';
import type { Plan, SourceStep } from '../plan/steps.ts';
import { type Column, isCollated, isSameType, type SqlType } from '../types.ts';
import { neededColumnsOf } from './definitions.ts';

/** A way in which a running plan differs from its inputs without failing. */
export interface InputFlaw {
  readonly kind: 'comparison' | 'decimal';
  /** A sentence about the query. */
  readonly text: string;
}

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

/** Finds a decimal that a plan misreads, because it was made from Connect's envelopes without their schemas. */
export function findDecimalFlaw(step: SourceStep, current: Source, guess: Guess): InputFlaw | undefined {
  const isMisread = (column: Column, columns: readonly Column[]) =>
    mayUse(guess, column.spelling ?? column.name) && hasMisreadDecimal(column.type, typeIn(columns, column));
  const hasMisreadDecimal = (type: SqlType, now: SqlType | undefined): boolean => {
    if (type.kind === 'ARRAY' && now?.kind === 'ARRAY') return hasMisreadDecimal(type.element, now.element);
    if (type.kind === 'STRUCT' && now?.kind === 'STRUCT') return type.fields.some((field) => isMisread(field, now.fields));
    return now?.kind === 'NUMERIC' && type.kind !== 'NUMERIC';
  };
  const misread = neededColumnsOf(step).find((column) => isMisread(column, current.columns));
  return misread && { kind: 'decimal', text: `It reads the decimals in ${misread.name} of ${current.topic} as base64.` };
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
