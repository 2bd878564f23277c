/** Describes a plan, with one line for each step. A step's inputs stand below it, indented. */

import { fieldsOf } from '../binding/fields.ts';
import { nounOf } from '../catalog/source.ts';
import type { Runtime } from '../expressions/checked.ts';
import { nameText } from '../syntax/names.ts';
import { ScanBounds } from './scan-bounds.ts';
import { inputsOf } from './step-builders.ts';
import type { JoinStep, Plan, ScanStep, SetStep, Step, Subquery, UnaryStep } from './steps.ts';

const JOINS = { inner: 'Inner', left: 'Left', right: 'Right', outer: 'Full' };

/** Returns the text of EXPLAIN. `runtime` evaluates the constants in the bounds of scans; see `ScanBounds`. */
export function explainPlan({ root, subqueries }: Plan, runtime: Runtime): string {
  const linesOf = (step: Step, indent: string): string[] => {
    if (step.kind === 'single') return [`${indent}Make one row`];
    if (step.kind === 'scan') return [indent + scanText(step, new ScanBounds(step, runtime))];
    return [indent + stepText(step), ...inputsOf(step).flatMap((input) => linesOf(input, `${indent}  `))];
  };
  return [...subqueries.flatMap((each) => [titleOf(each), ...linesOf(each.root, '  ')]), ...linesOf(root, '')].join('\n');
}

function titleOf({ name, parameters }: Subquery): string {
  return `Run ${name} ${parameters.length === 0 ? 'first' : `for each value of ${countText(parameters, 'outer column')}`}`;
}

const countText = ({ length }: { readonly length: number }, noun: string) => `${length} ${noun}${length === 1 ? '' : 's'}`;

function stepText(step: UnaryStep | JoinStep | SetStep): string {
  switch (step.kind) {
    case 'join':
      return joinText(step);
    case 'set':
      return step.operator === 'UNION' ? 'Append' : `${step.operator}${step.isAll ? ' ALL' : ''} by hash; holds the later inputs`;
    case 'values':
      return `Make ${countText(step.rows, 'row')} of VALUES`;
    case 'lateral':
      return `${step.conditions ? 'Left' : 'Inner'} lateral join with ${step.calls.map(({ name }) => name).join(', ')}`;
    case 'apply':
      return `Apply ${step.calls.map(({ name }) => name).join(', ')}`;
    case 'filter':
      return `Filter by ${countText(step.conditions, 'condition')}`;
    case 'project':
      return 'Select';
    case 'explode':
      return `Make rows with ${step.calls.map(({ name }) => name).join(', ')}`;
    case 'windows':
      return 'Assign windows';
    case 'sessions':
      return `Assign sessions by ${countText(step.keys, 'key')}; holds all rows`;
    case 'group': {
      const zone = step.window?.calendar === undefined ? '' : ` in ${step.window.calendar.timeZone}`;
      const window = step.window === undefined ? '' : ` and ${step.window.kind} windows${zone}`;
      const sets = step.sets === undefined ? '' : ` in ${countText(step.sets, 'grouping set')}`;
      return `Group by ${countText(step.keys, 'key')}${sets}${window}, with ${countText(step.aggregates, 'aggregate')}; holds the groups`;
    }
    case 'over':
      return `Compute ${countText(step.calls, 'function')} with OVER; holds all rows`;
    case 'distinct':
      return 'Drop duplicates; holds the distinct rows';
    case 'sort':
      return `Sort; holds ${Number.isFinite(step.count) ? `the first ${countText({ length: step.count }, 'row')}` : 'all rows'}`;
    case 'limit':
      return [...(Number.isFinite(step.count) ? [`Limit ${step.count}`] : []), ...(step.offset > 0 ? [`Offset ${step.offset}`] : [])].join(
        '; ',
      );
  }
}

function joinText({ type, left: { keys }, within, conditions, isShared }: JoinStep): string {
  const parts = [
    `${JOINS[type]} join by ${keys.length === 0 ? 'nested loop' : `hash on ${countText(keys, 'key')}`}`,
    within && 'WITHIN',
    conditions.length > 0 && countText(conditions, 'other condition'),
    isShared ? 'holds the second input for all runs' : 'holds the second input',
  ];
  return parts.filter(Boolean).join('; ');
}

function scanText({ source, needed, conditions }: ScanStep, bounds: ScanBounds): string {
  const byPlace = new Map(fieldsOf(source, '', new Set()).map(({ index, name }) => [index, nameText(name)]));
  const names = needed.map((place) => byPlace.get(place));
  const parts = [
    `Read the ${nounOf(source)} ${nameText(source.name)}`,
    ...(source.kind === 'STREAM' ? streamParts(bounds) : tableParts(bounds)),
    `columns: ${names.join(', ') || 'none'}`,
    conditions.length > 0 && countText(conditions, 'condition'),
  ];
  return parts.filter(Boolean).join('; ');
}

function streamParts(bounds: ScanBounds): (string | false)[] {
  const { partitions, fromOffset, toOffset, fromTime } = bounds.extent();
  return [
    partitions !== undefined && `partitions: ${partitions.join(', ') || 'none'}`,
    fromOffset !== undefined && `from offset ${fromOffset}`,
    toOffset !== undefined && `before offset ${toOffset}`,
    fromTime !== undefined && `from time ${fromTime}`,
  ];
}

function tableParts(bounds: ScanBounds): (string | false)[] {
  const keys = bounds.keys();
  const { from, to, span } = bounds.range();
  return [
    keys !== undefined ? countText(keys, 'key') : from !== undefined || to !== undefined ? 'a range of keys' : 'all keys',
    span !== undefined && span.from > 0 && `window starts from ${span.from}`,
    span !== undefined && span.to < Number.MAX_SAFE_INTEGER && `window starts up to ${span.to}`,
  ];
}
