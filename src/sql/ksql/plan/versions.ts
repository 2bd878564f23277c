/** Records in a plan by which revision of the evaluation rules it runs, so that an upgrade does not change what it computes. */

import { layoutOf } from '../../catalog/source.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import { mayLackBytes } from '../../formats/absent-bytes.ts';
import type { ScalarType } from '../../types.ts';
import type { ViewAggregate, AggregateStep as ViewAggregateStep } from '../../views/plan/steps.ts';
import { objectsIn } from './objects-in.ts';
import { type AggregateStep, PLAN_VERSION, type Plan, type Step, sourcesOf } from './steps.ts';

/** Matches the overloads whose results depend on `Plan.rules`, written as the function's name followed by the signature. */
const REVISED_CALL = /^(?:(?:EXTRACTJSONFIELD|JSON_RECORDS|PARSE_DATE)\(|REDUCE\(MAP)/;

/**
 * Adds to a new plan its format version, and the fields that select evaluation rules (such as `rules`). For CREATE OR REPLACE,
 * `replaced` is the plan whose state the new one takes over. The new plan then keeps the rules by which that state was computed.
 */
export function withVersion<Draft extends Omit<Plan, 'version'>>(draft: Draft, replaced?: Plan): Draft & Plan {
  const keepsFirstRules = replaced !== undefined && replaced.rules === undefined && dependsOnRules(replaced.root);
  const keepsKeyOrder = replaced !== undefined && hasJavaKeyOrder(replaced);
  const mergesZeros = (replaced === undefined ? draft.dialect === 'postgresql' : replaced.mergesZeros) || undefined;
  const jsonKeyOrder = keepsKeyOrder ? undefined : 'C';
  return { version: PLAN_VERSION, ...draft, rules: keepsFirstRules ? undefined : 2, jsonKeyOrder, mergesZeros };
}

/**
 * Prepares a stored plan for running, by marking the types whose values its state compares by other rules than the present ones. See
 * `hasJavaKeyOrder` and `hasSignedZero` of a type.
 */
export function withStoredRules(plan: Plan): Plan {
  const marks = new Map<unknown, Partial<ScalarType>>();
  if (hasJavaKeyOrder(plan)) marks.set('JSON', { hasJavaKeyOrder: true });
  if (!plan.mergesZeros) marks.set('DOUBLE', { hasSignedZero: true });
  if (marks.size === 0) return plan;
  return JSON.parse(JSON.stringify(plan), (_, part) => (marks.has(part?.kind) ? { ...part, ...marks.get(part.kind) } : part));
}

/** Whether a stored plan keeps -0 and 0 apart in the keys of a GROUP BY or in a DISTINCT, where PostgreSQL's rules merge them. */
export function splitsZeros({ mergesZeros, root, view }: Plan): boolean {
  if (mergesZeros) return false;
  const compared = (objectsIn([root, view]) as ComparingPart[]).flatMap((part) => {
    if (part.kind === 'aggregate') return (part.exchange ?? part).keys ?? [];
    return part.isDistinct || part.clauses?.isDistinct ? ((part.call ?? part).args ?? []) : [];
  });
  const types = objectsIn(compared.map(({ type }) => type)) as Partial<ScalarType>[];
  return types.some(({ kind }) => kind === 'DOUBLE');
}

/** The fields that the aggregating steps and the aggregate calls of queries and views have between them. */
type ComparingPart = Partial<ViewAggregate & Pick<ViewAggregateStep, 'kind' | 'exchange'> & Pick<AggregateStep, 'keys'>> &
  Partial<Pick<CheckedCall, 'args' | 'clauses'>>;

function hasJavaKeyOrder({ jsonKeyOrder, root }: Plan): boolean {
  return jsonKeyOrder === undefined && hasJson(root);
}

function hasJson(root: Step): boolean {
  return objectsIn(root).some((part) => 'kind' in part && part.kind === 'JSON');
}

function dependsOnRules(root: Step): boolean {
  return sourcesOf(root).some((source) => mayLackBytes(layoutOf(source, 'value'))) || (objectsIn(root) as Checked[]).some(isRevised);
}

function isRevised(node: Checked): boolean {
  // A conversion from text to TIMESTAMP differs between the revisions of `Plan.rules`, because Flotilla's first release rejected the hour
  // 24.
  if (node.kind === 'cast' || node.kind === 'coerce') return node.type.kind === 'TIMESTAMP' && node.args[0]?.type.kind === 'STRING';
  return node.kind === 'call' && REVISED_CALL.test(node.name + node.signature);
}
