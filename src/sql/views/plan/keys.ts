/** Finds the sets of columns that identify a step's rows. A view takes its key from them. */
import { columnsIn, firstColumnOf, WINDOW_BOUNDS } from '../../catalog/source.ts';
import { hasSpellings } from '../../collations/rules.ts';
import type { Checked } from '../../expressions/checked.ts';
import { operatorOf } from '../../expressions/standard/nodes.ts';
import { indexesFrom } from '../../relational/step-builders.ts';
import type { Exchange, JoinStep, ScanStep, TopNStep, ViewStep } from './steps.ts';

/** The indexes of columns in which no two rows are equal. An empty key means that there is at most one row. */
export type UniqueKey = readonly number[];

export interface KeyOptions {
  /** False to ignore the keys of other views, which CREATE OR REPLACE can change. */
  readonly trustsViews: boolean;
}

/** The most keys that are kept for a step. Each join could otherwise multiply their number. */
const MAX_KEYS = 8;
const EXACT_NUMBERS = ['INTEGER', 'BIGINT', 'DECIMAL', 'NUMERIC'];

/** Returns the step's unique keys, shortest first. */
export function uniqueKeysOf(step: ViewStep, options: KeyOptions): UniqueKey[] {
  return findKeys(step, options)
    .sort((a, b) => a.length - b.length)
    .slice(0, MAX_KEYS);
}

/** Whether the input has at most one row for each value of the exchange's keys. */
export function isUniqueOn({ input, keys }: Exchange, options: KeyOptions): boolean {
  return isCovered(uniqueKeysOf(input, options), keys);
}

function findKeys(step: ViewStep, options: KeyOptions): UniqueKey[] {
  switch (step.kind) {
    case 'scan':
      return keysOfScan(step, options);
    case 'filter':
      return uniqueKeysOf(step.input, options);
    case 'temporal-filter':
    case 'sessions':
      return uniqueKeysOf(step.exchange.input, options);
    case 'project': {
      const copied = step.items.map(copiedColumnOf);
      const moved = uniqueKeysOf(step.input, options).map((key) => key.map((column) => copied.indexOf(column)));
      return moved.filter((key) => !key.includes(-1));
    }
    case 'windows': {
      const keys = uniqueKeysOf(step.input, options);
      return step.spans.advanceMs >= step.spans.sizeMs ? keys : keys.map((key) => [...key, step.input.width]);
    }
    case 'aggregate':
      return [indexesFrom(0, step.exchange.keys.length)];
    case 'top-n':
      return keysOfTopN(step, options);
    case 'join':
      return keysOfJoin(step, options);
    default:
      return [];
  }
}

function keysOfScan({ source, table }: ScanStep, { trustsViews }: KeyOptions): UniqueKey[] {
  if (table === undefined || (source.isView && !trustsViews)) return [];
  const first = firstColumnOf(source);
  const keyColumns = columnsIn(source, 'key');
  if (keyColumns.some(({ isHidden }) => isHidden)) {
    const key = source.uniqueBy?.map((name) => first + source.columns.findIndex((column) => column.name === name));
    return key === undefined ? [] : [key];
  }
  const bounds = source.window === undefined ? 0 : WINDOW_BOUNDS.length;
  return [indexesFrom(first - bounds, bounds + keyColumns.length)];
}

function keysOfTopN({ exchange, ranking, offset, limit, width }: TopNStep, options: KeyOptions): UniqueKey[] {
  const ofInput = uniqueKeysOf(exchange.input, options);
  const group = exchange.keys.flatMap((key) => copiedColumnOf(key) ?? []);
  if (ranking !== 'ROW_NUMBER' || group.length < exchange.keys.length) return ofInput;
  return [limit - offset <= 1 ? group : [...group, width - 1], ...ofInput];
}

function keysOfJoin({ type, left, right }: JoinStep, options: KeyOptions): UniqueKey[] {
  const leftKeys = uniqueKeysOf(left.input, options);
  if (type === 'mark') return leftKeys;
  // In a full join, an unmatched row of each side could have null in all key columns.
  if (type === 'outer') return [];
  const ownRightKeys = uniqueKeysOf(right.input, options);
  const rightKeys = ownRightKeys.map((key) => key.map((column) => left.input.width + column));
  return [
    ...(type !== 'right' && isCovered(ownRightKeys, right.keys) ? leftKeys : []),
    ...(type !== 'left' && isCovered(leftKeys, left.keys) ? rightKeys : []),
    ...leftKeys.flatMap((leftKey) => rightKeys.map((rightKey) => [...leftKey, ...rightKey])),
  ];
}

/** Whether the expressions include all columns of one of the keys. */
function isCovered(keys: readonly UniqueKey[], expressions: readonly Checked[]): boolean {
  const columns = new Set(expressions.map(copiedColumnOf));
  return keys.some((key) => key.every((column) => columns.has(column)));
}

/** Returns the index of the column that an expression copies, or widens without merging any two values. */
function copiedColumnOf(expression: Checked): number | undefined {
  if (expression.kind === 'column') return expression.index;
  if (operatorOf(expression) !== 'coerce' || expression.kind === 'literal') return undefined;
  const operand = expression.args[0] as Checked;
  const from = EXACT_NUMBERS.indexOf(operand.type.kind);
  return from >= 0 && EXACT_NUMBERS.indexOf(expression.type.kind) > from ? copiedColumnOf(operand) : undefined;
}

/** Whether the step's rows come from a grouping by exactly these columns, in this order. They are then in the task that owns their key. */
export function isPartitionedBy(step: ViewStep, columns: UniqueKey): boolean {
  if (step.kind === 'filter') return isPartitionedBy(step.input, columns);
  // A group that can change the spelling of its key is not stored with its row, which derives its record key from the group.
  if (step.kind === 'aggregate' && step.exchange.keys.some(({ type }) => hasSpellings(type))) return false;
  if (step.kind === 'aggregate') return step.exchange.keys.length === columns.length && columns.every((column, at) => column === at);
  if (step.kind !== 'project') return false;
  const inner = columns.flatMap((column) => {
    const item = step.items[column];
    return item?.kind === 'column' ? item.index : [];
  });
  return inner.length === columns.length && isPartitionedBy(step.input, inner);
}
