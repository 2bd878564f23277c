/** Builds the topology's nodes for joins of streams and tables. */
import { type ForeignId, Publisher, Resolver, subscriber } from '../operators/foreign-key-join.ts';
import { delayJoin, lookupJoin } from '../operators/lookup-join.ts';
import { type Joiner, type JoinType, StreamJoin, type StreamJoinShape, type UnmatchedRule, waitMsOf } from '../operators/stream-join.ts';
import { TableJoin } from '../operators/table-join.ts';
import { structuredValues } from '../state/values.ts';
import type { Item } from '../topology/item.ts';
import { DEFAULT_HISTORY_MS, shareTopic } from '../topology/lookups.ts';
import type { Step, TimeUse } from '../topology/node.ts';
import { invalid, millisecondsOf } from '../topology/quantities.ts';
import { copartition } from './copartition.ts';
import { checkOptions, type Flow, type GlobalFlow, storesBehind, type TableFlow } from './graph.ts';
import { synchronous } from './results.ts';
import { type Options, rekeyTable } from './stateful.ts';
import type { UserFunction } from './stateless.ts';
import { codecOf, repartition } from './topics.ts';

/** The arguments that all joins share. */
export interface Join {
  readonly type: JoinType;
  /** The name of the API method, such as `leftJoin`. */
  readonly kind: string;
  readonly name: string;
  readonly joiner: Joiner;
  readonly options: Options;
  /**
   * Only SQL sets these two options. `unmatched` says when an unmatched record is emitted, which by default is after the grace (see
   * `StreamJoinShape`). `repeatsDeletes` passes on a delete even if the result had no such row (see `TableShape`).
   */
  readonly unmatched?: UnmatchedRule | undefined;
  readonly repeatsDeletes?: boolean | undefined;
}

export function joinStreams(left: Flow, right: Flow, { type, kind, name, joiner, options, unmatched }: Join): Flow {
  const read = checkOptions(options, ['within', 'grace', 'left', 'right'], kind);
  const { within } = read;
  const { before, after } =
    typeof within === 'object' && within !== null ? (within as NonNullable<Options>) : { before: within, after: within };
  const [beforeMs, afterMs] = [before, after].map((span) => millisecondsOf(span, `The option 'within' of ${kind}`)) as [number, number];
  const graceMs = millisecondsOf(read['grace'], `The option 'grace' of ${kind}`);
  const values = [codecOf(read['left']), codecOf(read['right'])] as const;
  const { keys, parents, checked } = copartition([
    { flow: left, name: `${name}-left`, values: values[0], needsKey: type === 'inner' },
    { flow: right, name: `${name}-right`, values: values[1], needsKey: type !== 'outer' },
  ]);
  const layout = `${type} join of streams from ${beforeMs} ms before to ${afterMs} ms after, with a grace of ${graceMs} ms`;
  const times = { beforeMs, afterMs, graceMs, ...(unmatched ?? { waitMs: graceMs }) };
  const create = checked((step) => new StreamJoin(step, { type, keys, values, joiner, ...times }));
  const time = joinTimeUse({ ...times, keepsUnmatched: type !== 'inner' });
  return { graph: left.graph, keys, node: left.graph.add({ kind, name, parents, layout, time, create }) };
}

/** Returns how a join of streams depends on event time. An unmatched record is emitted only after its window and the grace have ended. */
export function joinTimeUse(
  join: Pick<StreamJoinShape, 'beforeMs' | 'afterMs' | 'graceMs' | keyof UnmatchedRule> & { readonly keepsUnmatched: boolean },
): TimeUse {
  const holdsRecords = join.keepsUnmatched && join.isEager !== true;
  const delayMs = holdsRecords ? Math.max(join.beforeMs, join.afterMs) + waitMsOf(join) + 2 : 0;
  return { canBeLate: true, includesEnd: true, holdsRecords, delayMs };
}

export function joinTable(stream: Flow, table: TableFlow, { type, kind, name, joiner, options }: Join): Flow {
  const { grace, history, value } = checkOptions(options, ['grace', 'history', 'value'], kind);
  const graceMs = grace === undefined ? undefined : millisecondsOf(grace, `The option 'grace' of ${kind}`);
  if (graceMs !== undefined && graceMs >= (table.historyMs ?? 0))
    throw invalid(`The join '${name}' has a grace, so its table needs a history that is longer than the grace.`);
  if (history !== undefined && table.historyMs !== undefined)
    throw invalid(`The table of the join '${name}' has a history of its own. Leave out the join's.`);
  const historyMs = lookupHistoryOf(stream, table, history);
  const isByTime = historyMs !== undefined || table.historyMs !== undefined;
  const values = codecOf(value);
  const { keys, parents, checked } = copartition([{ flow: stream, name, values, needsKey: type === 'inner' }], table.keys);
  const create = checked((step) => {
    const read = step.readerOf(table.node);
    const lookUp = ({ id, key, timestamp }: Item) =>
      id === undefined ? undefined : read(id, key, isByTime ? timestamp : undefined)?.value;
    const join = lookupJoin(step, { isLeft: type === 'left', joiner, lookUp });
    return graceMs === undefined ? join : delayJoin(step, join, graceMs, keys, values);
  });
  const time = { canBeLate: false, holdsRecords: true, includesEnd: true, delayMs: (graceMs ?? 0) + 1 };
  const state = graceMs === undefined ? {} : { layout: 'records that wait for a table', time };
  const lookup = { tables: [table.node], historyMs, isHistoryImplied: historyMs !== undefined && history === undefined };
  return { graph: stream.graph, keys, node: stream.graph.add({ kind, name, parents, ...lookup, ...state, create }) };
}

/** Returns how long a lookup makes its table keep the versions of its rows, or undefined if it needs none kept. */
function lookupHistoryOf(stream: Flow, table: TableFlow, history: unknown): number | undefined {
  if (history === 'none' || table.historyMs !== undefined) return undefined;
  if (history !== undefined) return millisecondsOf(history, "The option 'history', unless it is 'none',");
  // A record that also changes the table, as in a running count, must see the rows in the order of its topic.
  return shareTopic(stream.graph, stream.node, table.node) ? undefined : DEFAULT_HISTORY_MS;
}

export function joinGlobal({ graph, node: parent, keys }: Flow, table: GlobalFlow, { type, kind, name, joiner, options }: Join): Flow {
  if (table.graph !== graph) throw invalid('A global table of another application cannot be used. Read its topic.');
  const on = synchronous(checkOptions(options, ['on'], kind)['on'], `The option 'on' of ${kind}`) as UserFunction;
  const create = (step: Step) => {
    const lookUp = ({ key, value }: Item) => {
      const rowKey = on(value, key) ?? null;
      const text = rowKey === null ? undefined : step.globalText(table.name, table.keys.idOf(rowKey));
      return text === undefined ? undefined : table.values.decode(text);
    };
    return lookupJoin(step, { isLeft: type === 'left', joiner, lookUp });
  };
  return { graph, keys, node: graph.add({ kind, name, parents: [parent], global: table.name, create }) };
}

export function joinTables(first: TableFlow, second: TableFlow, join: Join): TableFlow {
  const { type, kind, name, joiner, repeatsDeletes } = join;
  const { on, value } = checkOptions(join.options, type === 'outer' ? ['value'] : ['value', 'on'], kind);
  if (on !== undefined) return joinByForeignKey(first, second, join, synchronous(on, `The option 'on' of ${kind}`) as UserFunction);
  const values = codecOf(value);
  // If exactly one table has keys that are encoded as text, as keys from `selectKey` or `groupBy` are, repartition that table with the
  // other table's key serde, so that equal keys meet.
  const differ = first.keys.isText !== second.keys.isText;
  const left = differ && first.keys.isText ? rekeyTable(first, `${name}-left`, second.keys) : first;
  const right = differ && second.keys.isText ? rekeyTable(second, `${name}-right`, first.keys) : second;
  const { keys, parents, checked } = copartition([left, right].map((flow) => ({ flow, name, values, needsKey: true })));
  const create = checked((step) => {
    return new TableJoin(step, {
      keys,
      values,
      type,
      joiner,
      repeatsDeletes,
      readers: [step.readerOf(left.node), step.readerOf(right.node)],
    });
  });
  const node = left.graph.add({ kind, name, parents, layout: `${type} join of tables`, mirrors: parents.flatMap(storesBehind), create });
  return { graph: left.graph, keys, stored: { values }, node };
}

function joinByForeignKey(left: TableFlow, right: TableFlow, join: Join, on: UserFunction): TableFlow {
  const { type, kind, name, joiner, options, repeatsDeletes } = join;
  const { graph, keys } = left;
  const values = codecOf(options?.['value']);
  const rightValues = structuredValues;
  const foreignId: ForeignId = (value, key) => {
    const foreignKey = value === null ? null : (on(value, key) ?? null);
    return foreignKey === null ? null : right.keys.idOf(foreignKey);
  };
  const subscribing = graph.add({ kind: 'subscribe', parents: [left.node], usesOld: true, create: (step) => subscriber(step, foreignId) });
  const subscriptions = repartition({ graph, node: subscribing, keys: right.keys }, `${name}-subscriptions`, {
    keys: right.keys,
    values: structuredValues,
  });
  const publishing = graph.add({
    kind: 'publish',
    name: graph.claim(`${name}-subscribers`, kind),
    parents: [subscriptions.node, right.node],
    layout: 'subscribers of a foreign key',
    ignoresOrder: true,
    create: (step) => new Publisher(step, step.readerOf(right.node), rightValues),
  });
  const answers = repartition({ graph, node: publishing, keys }, `${name}-answers`, { keys, values: structuredValues });
  const create = (step: Step) =>
    new Resolver(step, {
      keys,
      values,
      isLeft: type === 'left',
      left: step.readerOf(left.node),
      rightValues,
      foreignId,
      joiner,
      repeatsDeletes,
    });
  const layout = `${type} join by a foreign key`;
  const mirrors = storesBehind(left.node);
  const node = graph.add({ kind, name, parents: [answers.node, left.node], layout, mirrors, ignoresOrder: true, create });
  return { graph, keys, stored: { values }, node };
}
