/** Builds the steps of a pull query, and visits their inputs and expressions. */

import { columnAt } from '../binding/fields.ts';
import type { Checked, CheckedCall } from '../expressions/checked.ts';
import type { JoinType } from '../syntax/tree.ts';
import { NULL } from '../types.ts';
import type { JoinSide, JoinStep, OverCall, OverFunction, Step } from './steps.ts';

export const SINGLE: Step = { kind: 'single', width: 0 };

export function addProjection(input: Step, items: readonly Checked[]): Step {
  return { kind: 'project', input, items, width: items.length };
}

/** Returns `count` consecutive column indexes, beginning with `first`. */
export function indexesFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** Returns a projection that copies the columns at the indexes `places`, whatever their types, and then appends `others`. */
export function rearrangeColumns(input: Step, places: readonly number[], others: readonly Checked[] = []): Step {
  const isSame = others.length === 0 && places.length === input.width && places.every((place, at) => place === at);
  return isSame ? input : addProjection(input, [...places.map((place) => columnAt(place, NULL)), ...others]);
}

/** Returns a join of the two steps that has no keys or conditions yet. */
export function joinOf(left: Step, right: Step, type: JoinType = 'inner'): JoinStep {
  const sideOf = (input: Step): JoinSide => ({ input, keys: [], time: undefined });
  return {
    kind: 'join',
    type,
    left: sideOf(left),
    right: sideOf(right),
    conditions: [],
    within: undefined,
    width: left.width + right.width,
  };
}

export function crossJoinOf(left: Step, right: Step): JoinStep {
  return { ...joinOf(left, right), isCross: true };
}

export function unionAllOf(inputs: readonly Step[], width: number): Step {
  return { kind: 'set', operator: 'UNION', isAll: true, inputs, keys: [], width };
}

export function addExplode(input: Step, calls: readonly CheckedCall[]): Step {
  return calls.length === 0 ? input : { kind: 'explode', input, calls, width: input.width + calls.length };
}

export function addLimit(input: Step, count = Number.POSITIVE_INFINITY, offset = 0): Step {
  return count === Number.POSITIVE_INFINITY && offset === 0 ? input : { kind: 'limit', input, offset, count, width: input.width };
}

export function inputsOf(step: Step): readonly Step[] {
  if (step.kind === 'join') return [step.left.input, step.right.input];
  return step.kind === 'set' ? step.inputs : 'input' in step ? [step.input] : [];
}

export function withInputs<Given extends Step>(step: Given, inputs: readonly Step[]): Given {
  const [input, second] = inputs;
  if (step.kind === 'join') return { ...step, left: { ...step.left, input }, right: { ...step.right, input: second } };
  return step.kind === 'set' ? { ...step, inputs } : input === undefined ? step : { ...step, input };
}

/** Returns what a step computes from its input's rows. */
export function expressionsOf(step: Step): readonly Checked[] {
  switch (step.kind) {
    case 'join':
      return [...step.left.keys, ...step.right.keys, ...step.conditions];
    case 'values':
      return step.rows.flat();
    case 'lateral':
      return [...step.calls, ...(step.conditions ?? [])];
    case 'scan':
    case 'filter':
      return step.conditions;
    case 'project':
      return step.items;
    case 'apply':
    case 'explode':
      return step.calls;
    case 'group':
      return [...step.keys, ...step.aggregates.map(({ call }) => call), ...(step.window ? [step.window.time] : [])];
    case 'over':
      return step.calls.flatMap(expressionsOfOverCall);
    case 'windows':
      return [step.time];
    case 'sessions':
      return [...step.keys, step.time];
    case 'set':
      return step.keys;
    case 'distinct':
      return [...step.keys, ...step.orderBy.map(({ expression }) => expression)];
    case 'sort':
      return step.orderBy.map(({ expression }) => expression);
    case 'single':
    case 'limit':
      return [];
  }
}

function expressionsOfOverCall({ function: called, keys, orderBy, frame }: OverCall): Checked[] {
  const limits = [frame.from, frame.to].flatMap((bound) => (bound.kind === 'RANGE' ? [bound.limit] : []));
  return [...argumentsOf(called), ...keys, ...orderBy.map(({ expression }) => expression), ...limits];
}

function argumentsOf(called: OverFunction): Checked[] {
  if (called.kind === 'nth') return [called.value];
  return called.kind === 'neighbour' ? [called.value, called.fallback] : called.kind === 'aggregate' ? [called.call] : [];
}
