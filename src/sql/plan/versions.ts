/** Records in a plan by which revision of the evaluation rules it runs, so that an upgrade does not change what it computes. */

import { layoutOf } from '../catalog/source.ts';
import type { Checked } from '../expressions/checked.ts';
import { mayLackBytes } from '../formats/absent-bytes.ts';
import type { ScalarType } from '../types.ts';
import { objectsIn } from './objects-in.ts';
import { PLAN_VERSION, type Plan, type Step, sourcesOf } from './steps.ts';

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
