/** The steps that group and aggregate. */

import { FlotillaError } from '../../base/errors.ts';
import { formatValue } from '../../base/format-value.ts';
import { periodText } from '../../base/period.ts';
import { type Aggregator, type Fold, type GroupChange, StreamAggregate, TableAggregate } from '../operators/aggregate.ts';
import { SessionAggregate } from '../operators/sessions.ts';
import { SlidingAggregate } from '../operators/sliding-windows.ts';
import { attempt } from '../operators/table.ts';
import { TimeWindowAggregate } from '../operators/time-windows.ts';
import type { WindowShape } from '../operators/window-table.ts';
import { computedKeys, windowedKeys } from '../state/keys.ts';
import { type Codec, copyOf, isStructured, sizeBoundOf } from '../state/values.ts';
import { itemOf } from '../topology/item.ts';
import type { Operator, Step, TimeUse } from '../topology/node.ts';
import { invalid, millisecondsOf } from '../topology/quantities.ts';
import { checkingItems, copartition } from './copartition.ts';
import { checkOptions, type Flow, storesBehind, type TableFlow } from './graph.ts';
import { returningAggregate, synchronous } from './results.ts';
import { type Options, parseTtl } from './stateful.ts';
import type { UserFunction } from './stateless.ts';
import { codecOf, repartition } from './topics.ts';
import type { Windows } from './windows.ts';

/** A stream that is grouped by its keys. `values` is the codec for its values, used if its records must be repartitioned. */
export interface GroupedFlow {
  readonly flow: Flow;
  readonly values: Codec;
  /** True if a record without a key is dropped, as in ksqlDB. Otherwise it is a bad record. */
  readonly dropsKeyless?: boolean;
}

/** The error for a record or a row whose group is null. One instance serves them all, because there may be millions. */
export const NO_GROUP = new FlotillaError(
  'INVALID_RECORD',
  "The key to group by is null. Filter such records out first, or give them a group, as in `order.shop ?? 'unknown'`.",
);

/** Describes one of the methods `count`, `reduce` and `aggregate`: its name, its options and how it builds its aggregator. */
export interface AggregateMethod {
  readonly kind: string;
  readonly options: Options;
  /** The names of the options that are specific to this method. */
  readonly known: readonly string[];
  aggregatorOf(values: Codec, step: Step): Aggregator;
}

const sum: Fold = (a, b) => (a as number) + (b as number);
const COUNTER: Aggregator = {
  initial: () => 0,
  adders: [(count) => sum(count, 1, null)],
  subtract: (count) => sum(count, -1, null),
  merge: sum,
};

export function countMethod(options: Options): AggregateMethod {
  return { kind: 'count', options, known: [], aggregatorOf: () => COUNTER };
}

export function reduceMethod(given: Fold, options: Options): AggregateMethod {
  const reducer = returningAggregate(given, 'reduce');
  const aggregatorOf = (values: Codec): Aggregator => {
    // Copies the first value, because it may begin several windows, and the reducer may change each of their aggregates in place.
    const add: Fold = (aggregate, value, key) => (aggregate === null ? copyOf(values, value) : reducer(aggregate, value, key));
    return { initial: () => null, adders: [add], merge: add };
  };
  return { kind: 'reduce', options, known: ['value'], aggregatorOf };
}

/** Describes `aggregate`. `needed` names the functions that the options must have besides `initial`. A cogroup passes its own `adders`. */
export function aggregateMethod(options: Options, needed: readonly string[], adders?: readonly Fold[]): AggregateMethod {
  const given = (name: string) => returningAggregate(options?.[name], `The option '${name}' of aggregate`) as Fold;
  const { add, merge, subtract } = Object.fromEntries(needed.map((name) => [name, given(name)]));
  // Unlike the other functions, `initial` may return undefined, because an adder may expect that as its first aggregate.
  const initial = synchronous(options?.initial, "The option 'initial' of aggregate") as () => unknown;
  const aggregator = { initial, adders: adders ?? [add as Fold], merge, subtract };
  return { kind: 'aggregate', options, known: ['initial', 'value', ...needed], aggregatorOf: () => aggregator };
}

export function aggregate(
  groups: readonly [GroupedFlow, ...GroupedFlow[]],
  given: unknown,
  windows: Windows | undefined,
  folding: AggregateMethod,
): TableFlow {
  const { graph } = groups[0].flow;
  const { kind } = folding;
  const name = graph.claim(given, kind);
  const options = checkOptions(folding.options, [...folding.known, ...(windows === undefined ? ['ttl'] : ['emit', 'retention'])], kind);
  const { dropsKeyless = false } = groups[0];
  const sides = groups.map((group, at) => ({ ...group, name: at === 0 ? name : `${name}-${at + 1}`, needsKey: dropsKeyless }));
  const inputs = copartition(sides);
  const { keys, parents } = inputs;
  const checked = (create: (step: Step) => Operator) => inputs.checked(dropsKeyless ? create : (step) => failingKeyless(create(step)));
  const values = codecOf(options['value']);
  if (windows === undefined) {
    const { ttlMs, layout, time } = parseTtl(options['ttl'], kind);
    const create = checked((step) => new StreamAggregate(step, { keys, values, ttlMs }, folding.aggregatorOf(values, step)));
    const node = graph.add({ kind, name, parents, layout, time, ignoresOrder: kind === 'count', create });
    return { graph, keys, stored: { values }, node };
  }
  const { emit = 'updates', retention = 0 } = options;
  if (emit !== 'updates' && emit !== 'final') throw invalid(`emit must be 'updates' or 'final', not ${formatValue(emit)}.`);
  const shape = { keys, values, isFinal: emit === 'final', retentionMs: millisecondsOf(retention, 'retention') };
  const create = checked((step) => windowOperator(step, { ...shape, aggregator: folding.aggregatorOf(values, step) }, windows));
  const node = graph.add({
    kind,
    name,
    parents,
    layout: `${kind} in ${describe(windows)}`,
    time: windowTimeUse(windows, shape.isFinal),
    create,
  });
  return { graph, node, keys: windowedKeys(keys), stored: { values, windowKeys: keys } };
}

/** Makes an aggregate fail each record without a key, because its totals would silently lack them. */
function failingKeyless(operator: Operator): Operator {
  return checkingItems(operator, (item) => {
    if (item.id === undefined && item.value !== null) throw NO_GROUP;
  });
}

function windowOperator(step: Step, shape: WindowShape, windows: Windows): Operator {
  if (windows.type === 'time') return new TimeWindowAggregate(step, shape, windows);
  return windows.type === 'session' ? new SessionAggregate(step, shape, windows) : new SlidingAggregate(step, shape, windows);
}

/** The most that a time zone may set its clocks back within one window, which makes a calendar window that much longer. */
const CLOCK_CHANGE_MS = 3 * 3_600_000;

/**
 * Returns how a windowed aggregate depends on event time. A result has the timestamp of its window's last record, and the delete of a
 * merged session has that session's end, so both can be behind stream time.
 */
export function windowTimeUse(windows: Windows, isFinal: boolean): TimeUse {
  const use = { canBeLate: true, holdsRecords: isFinal };
  if (windows.type === 'session') return { ...use, includesEnd: true, delayMs: windows.gapMs + windows.graceMs + 1 };
  const extraMs = windows.type === 'sliding' ? 1 : windows.calendar === undefined ? 0 : CLOCK_CHANGE_MS;
  return { ...use, delayMs: isFinal ? windows.sizeMs + windows.graceMs + extraMs : 0 };
}

/**
 * Describes the windows as text for the store's layout, which a deploy compares to detect incompatible state. It includes the grace period,
 * because each open window is queued under its closing time.
 */
function describe(windows: Windows): string {
  const grace = `a grace of ${windows.graceMs} ms`;
  if (windows.type === 'session') return `sessions with a gap of ${windows.gapMs} ms and ${grace}`;
  if (windows.type === 'sliding') return `sliding windows of ${windows.sizeMs} ms with ${grace}`;
  if (windows.calendar === undefined) return `windows of ${windows.sizeMs} ms every ${windows.advanceMs} ms with ${grace}`;
  const { size, advance, timeZone } = windows.calendar;
  return `windows of ${periodText(size)} every ${periodText(advance)} in ${timeZone} with ${grace}`;
}

export function checkWindows(windows: unknown): Windows {
  if (['time', 'session', 'sliding'].includes(Object(windows).type)) return windows as Windows;
  throw invalid(`window needs tumbling(), hopping(), sliding() or session(), not ${formatValue(windows)}.`);
}

/** Returns a codec that writes a {@link GroupChange} as a JSON array of its two encoded rows. */
function groupChanges(values: Codec): Codec {
  return {
    encode: (change) => JSON.stringify((change as GroupChange).map((value) => (value === null ? null : values.encode(value)))),
    decode: (text) => (JSON.parse(text) as (string | null)[]).map((part) => (part === null ? null : values.decode(part))),
  };
}

export function aggregateTable(table: TableFlow, select: UserFunction, rows: Codec, given: unknown, folding: AggregateMethod): TableFlow {
  const { graph } = table;
  const { kind } = folding;
  const name = graph.claim(given, kind);
  const values = codecOf(checkOptions(folding.options, folding.known, kind)['value']);
  // Returns a row's group. It first checks that the row and the group can be encoded, and throws if not, so that the row joins no group.
  // Otherwise the later change that subtracts the row would fail too.
  const groupOf = (row: unknown, key: unknown) => {
    const group = select(row, key) ?? null;
    if (!Number.isFinite(sizeBoundOf(group))) computedKeys.idOf(group);
    if (group !== null && !(isStructured(rows) && Number.isFinite(sizeBoundOf(row)))) rows.encode(row);
    return group;
  };
  const regroup = (step: Step): Operator => ({
    process(item) {
      if (item.kind !== 'update') return;
      const { key, value, old, timestamp, headers } = item;
      const from = old === null ? null : attempt(step, () => groupOf(old, key));
      const to = value === null ? null : attempt(step, () => groupOf(value, key), item);
      const send = (group: unknown, moved: GroupChange) => step.forward(itemOf(group, undefined, moved, timestamp, headers));
      if (from !== null && to !== null && computedKeys.idOf(from) === computedKeys.idOf(to)) return send(to, [old, value]);
      if (from !== null) send(from, [old, null]);
      if (to !== null) send(to, [null, value]);
    },
  });
  const changes = { graph, keys: undefined, node: graph.add({ kind: 'groupBy', parents: [table.node], usesOld: true, create: regroup }) };
  const { node: parent, keys } = repartition(changes, name, { keys: computedKeys, values: groupChanges(rows) });
  const create = (step: Step) => new TableAggregate(step, { keys, values }, folding.aggregatorOf(values, step), rows);
  const mirrors = storesBehind(table.node);
  const node = graph.add({ kind, name, parents: [parent], layout: `${kind} of a table`, mirrors, ignoresOrder: kind === 'count', create });
  return { graph, keys, stored: { values }, node };
}
