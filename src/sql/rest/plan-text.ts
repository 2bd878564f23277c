/** Writes a streaming plan for people to read: what each step does, what it stores, and where rows move between partitions. */
import { type Period, periodText } from '../../base/period.ts';
import { PSEUDO_COLUMNS, WINDOW_BOUNDS } from '../catalog/source.ts';
import { topicAccessOf } from '../cluster/rights.ts';
import type { Checked } from '../expressions/checked.ts';
import { type AggregateStep, inputsOf, type JoinStep, kindOf, type Plan, type Step, sourcesOf, stepsOf } from '../ksql/plan/steps.ts';
import { nameText } from '../syntax/names.ts';
import type { Column } from '../types.ts';
import { expressionText } from './expression-text.ts';

/** The parts of a streaming query's plan that EXPLAIN shows. */
type DescribablePlan = Pick<Plan, 'root' | 'view' | 'sink' | 'ttlMs' | 'deadLetterTopic'>;

interface StepDescription {
  readonly line: string;
  /** The text for each column of the step's row. */
  readonly names: readonly string[];
}

const UNITS = [
  ['DAY', 86_400_000],
  ['HOUR', 3_600_000],
  ['MINUTE', 60_000],
  ['SECOND', 1_000],
] as const;
const BOUNDS = WINDOW_BOUNDS.map(({ name }) => name);

/** Returns the plan as a tree of lines. The result comes first, and each step's inputs are indented below it. */
export function planText({ root, sink, ttlMs }: DescribablePlan, columns: readonly Column[]): string {
  const isJoined = sourcesOf(root).length > 1;
  const described = new Map<Step, StepDescription>();
  for (const step of stepsOf(root)) {
    const inputs = inputsOf(step).map((input) => described.get(input)?.names ?? []);
    described.set(step, describe(step, inputs, isJoined, step === root ? columns : []));
  }
  const linesOf = (step: Step, indent: string): string[] => [
    indent + [described.get(step)?.line, ...notesOf(step).map(([label, text]) => `[${label}: ${text}]`)].join(' '),
    ...inputsOf(step).flatMap((input) => linesOf(input, `${indent}  `)),
  ];
  if (sink === undefined) return `${linesOf(root, '').join('\n')}\n`;
  const expiry = ttlMs === undefined ? '' : `, rows expire after ${spanText(ttlMs)}`;
  return `${[`WRITE ${sink.kind} ${nameText(sink.name)} (topic ${sink.topic}${expiry})`, ...linesOf(root, '  ')].join('\n')}\n`;
}

export function topologyText({ root, view, sink, deadLetterTopic }: DescribablePlan): string {
  const steps = view === undefined ? stepsOf(root) : [];
  const lines = [
    `Reads: ${topicAccessOf({ root }).read.join(', ')}`,
    ...steps.flatMap((step) => notesOf(step).map(([label, text]) => `${'name' in step && step.name} ${label}: ${text}`)),
    ...(sink === undefined ? [] : [`Writes: ${sink.topic}`]),
    ...(deadLetterTopic === undefined ? [] : [`Dead letters: ${deadLetterTopic}`]),
  ];
  return `${lines.join('\n')}\n`;
}

function describe(
  step: Step,
  [input = [], right = []]: readonly (readonly string[])[],
  isJoined: boolean,
  columns: readonly Column[],
): StepDescription {
  const texts = (all: readonly Checked[]) => all.map((each) => expressionText(each, input));
  const appending = (words: string, added: string[]) => ({ line: `${words} ${added.join(', ') || 'NULL'}`, names: [...input, ...added] });
  switch (step.kind) {
    case 'source': {
      const { name, kind, topic, window, columns: own } = step.source;
      const all = [...PSEUDO_COLUMNS, ...(window === undefined ? [] : WINDOW_BOUNDS), ...own];
      const names = all.map((column) => (isJoined ? `${nameText(name)}.` : '') + nameText(column.name));
      return { line: `READ ${kind} ${nameText(name)} (topic ${topic})`, names };
    }
    case 'filter':
      return { line: `FILTER ${texts([step.condition])}`, names: input };
    case 'project': {
      const names = texts(step.items);
      const aliases = columns.map(({ name }) => nameText(name));
      return {
        line: `SELECT ${names.map((text, at) => ((aliases[at] ?? text) === text ? text : `${text} AS ${aliases[at]}`)).join(', ')}`,
        names,
      };
    }
    case 'explode':
      return appending('FLATTEN', texts(step.calls));
    case 'rekey':
      return appending('PARTITION BY', texts(step.keys));
    case 'aggregate': {
      const keys = texts(step.keys);
      const calls = texts(step.calls);
      const line = ['AGGREGATE', calls.join(', '), keys.length > 0 && `BY ${keys.join(', ')}`, windowText(step)].filter(Boolean).join(' ');
      return { line, names: [...keys, ...(step.window === undefined ? [] : BOUNDS), ...calls] };
    }
    case 'rank': {
      const order = step.orderBy.map(({ expression, isDescending }) => `${texts([expression])}${isDescending ? ' DESC' : ''}`);
      const groups = step.keys.length === 0 ? '' : ` FOR EACH ${texts(step.keys).join(', ')}`;
      return { line: `FIRST ${step.limit}${groups} BY ${order.join(', ')}`, names: [...input, 'ROW_NUMBER()'] };
    }
    case 'join':
      return describeJoin(step, input, right);
  }
}

function describeJoin(
  { type, left, right, within, isForeign }: JoinStep,
  leftNames: readonly string[],
  rightNames: readonly string[],
): StepDescription {
  const keys = left.keys.map((key) => expressionText(key, leftNames));
  const on = right.keys.map((key, at) => `${keys[at]} = ${expressionText(key, rightNames)}`).join(' AND ');
  const span = within && ` WITHIN (${spanText(within.beforeMs)}, ${spanText(within.afterMs)}) GRACE PERIOD ${spanText(within.graceMs)}`;
  return { line: `${type.toUpperCase()} JOIN ON ${on}${span ?? ''}`, names: [...leftNames, ...rightNames, ...(isForeign ? [] : keys)] };
}

function windowText({ window }: AggregateStep): string {
  if (window === undefined) return '';
  const { kind, sizeMs, advanceMs, graceMs, isFinal, calendar } = window;
  const textOf = (ms: number, period?: Period) => (period === undefined ? spanText(ms) : periodText(period).toUpperCase());
  const zone = calendar === undefined ? '' : `, TIME ZONE '${calendar.timeZone}'`;
  const advance = kind === 'HOPPING' ? `, ADVANCE BY ${textOf(advanceMs, calendar?.advance)}` : '';
  return `WINDOW ${kind} (${textOf(sizeMs, calendar?.size)}${advance}${zone}, GRACE PERIOD ${spanText(graceMs)})${isFinal ? ' EMIT FINAL' : ''}`;
}

/** Returns notes on what a step repartitions and what it stores. */
function notesOf(step: Step): (readonly [label: 'repartitions' | 'stores', text: string])[] {
  const notes = (moved: string | false, stored: string | false) =>
    [moved && (['repartitions', moved] as const), stored && (['stores', stored] as const)].filter((note) => typeof note === 'object');
  if (step.kind === 'source')
    return step.source.kind === 'TABLE' ? notes(!step.isPlaced && 'by the key', 'the latest row of each key') : [];
  if (step.kind === 'rank')
    return notes('by the group', kindOf(step.input) === 'TABLE' ? 'all rows of each group' : 'the first rows of each group');
  if (step.kind === 'aggregate')
    return notes(
      (step.moves || kindOf(step.input) === 'TABLE') && 'by the group',
      `a row for each group${step.window ? ' and window' : ''}`,
    );
  if (step.kind !== 'join') return [];
  if (step.isForeign) return notes('to the foreign key and back', 'which rows refer to each key, and the joined rows');
  const { left, right, within } = step;
  const moved = left.moves && right.moves ? 'both sides' : (left.moves && 'the left side') || (right.moves && 'the right side');
  if (within !== undefined) return notes(moved, 'the rows of both sides, while they can meet');
  const copied = [left, right].some((side) => side.moves && kindOf(side.input) === 'TABLE');
  return notes(moved, copied && 'a copy of each table that moves');
}

export function spanText(ms: number): string {
  const [unit, size] = UNITS.find(([, each]) => ms > 0 && ms % each === 0) ?? ['MILLISECOND', 1];
  return `${ms / size} ${unit}${ms === size ? '' : 'S'}`;
}
