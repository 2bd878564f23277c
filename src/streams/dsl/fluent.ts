/**
 * The fluent objects on which a topology's function calls its steps. They only delegate to the other files of this folder. Their types and
 * documentation are in types.ts. They are in one file because each returns the others.
 */
import { formatValue } from '../../base/format-value.ts';
import type { Fold } from '../operators/aggregate.ts';
import type { AsyncShape } from '../operators/async-map.ts';
import type { ProcessorSetup } from '../operators/processor.ts';
import type { Joiner, JoinType } from '../operators/stream-join.ts';
import { computedKeys } from '../state/keys.ts';
import { countOf, invalid } from '../topology/quantities.ts';
import {
  aggregate,
  aggregateMethod,
  aggregateTable,
  checkWindows,
  countMethod,
  type GroupedFlow,
  NO_GROUP,
  reduceMethod,
} from './aggregates.ts';
import { checkOptions, type Flow, type GlobalFlow, type Graph, type TableFlow } from './graph.ts';
import { type Join, joinGlobal, joinStreams, joinTable, joinTables } from './joins.ts';
import { returningAggregate, synchronous } from './results.ts';
import { mapAsync, type Options, process, sourceTable, suppress, toTable } from './stateful.ts';
import { derive, merge, split, toStream, transform, type UserFunction } from './stateless.ts';
import { checkTopic, codecOf, readGlobal, readTopic, repartition, type TimeOf, writeTopic } from './topics.ts';
import type { Sources } from './types.ts';
import type { Windows } from './windows.ts';

const streams = new WeakMap<object, Flow>();
const groups = new WeakMap<object, GroupedFlow>();
const tables = new WeakMap<object, TableFlow>();
const globals = new WeakMap<object, GlobalFlow>();

/** Returns the internal description behind a table or global table object of the public API, or undefined for any other value. */
export function tableBehind(given: unknown): TableFlow | GlobalFlow | undefined {
  return tables.get(Object(given)) ?? globals.get(Object(given));
}

function register<Behind>(known: WeakMap<object, Behind>, behind: Behind, methods: object): object {
  known.set(methods, behind);
  return methods;
}

function behind<Behind>(known: WeakMap<object, Behind>, given: unknown, method: string, wanted: string): Behind {
  const found = known.get(Object(given));
  if (found === undefined) throw invalid(`${method} needs ${wanted}, not ${formatValue(given)}.`);
  return found;
}

export function sourcesOf(graph: Graph): Sources {
  const sources = {
    stream(topic: unknown, options: Options) {
      const { time } = checkOptions(options, ['time'], 'from.stream');
      const timeOf = time === undefined ? undefined : (synchronous(time, 'time') as TimeOf);
      return streamOf(readTopic(graph, checkTopic(topic, 'from.stream'), timeOf, false));
    },
    table: (topic: unknown, options: Options) => tableOf(sourceTable(graph, topic, options)),
    globalTable(topic: unknown) {
      const flow = readGlobal(graph, checkTopic(topic, 'from.globalTable'));
      return register(globals, flow, { name: flow.name });
    },
  };
  return sources as Sources;
}

function joinsOf(graph: Graph, join: (other: unknown, shared: Join) => object) {
  const method = (kind: string, type: JoinType) => (name: unknown, other: unknown, joiner: Joiner, options: Options) =>
    join(other, { type, kind, name: graph.claim(name, kind), joiner: synchronous(joiner, kind), options });
  return { join: method('join', 'inner'), leftJoin: method('leftJoin', 'left'), outerJoin: method('outerJoin', 'outer') };
}

function streamOf(flow: Flow): object {
  const { graph } = flow;
  const transforms = (['filter', 'mapValues', 'flatMapValues', 'map', 'flatMap', 'selectKey', 'peek'] as const).map((kind) => [
    kind,
    (given: UserFunction) => streamOf(transform(flow, kind, given)),
  ]);
  const grouped = (keyed: Flow, options: Options) =>
    groupOf({ flow: keyed, values: codecOf(checkOptions(options, ['value'], 'groupBy')['value']) });
  return register(streams, flow, {
    ...Object.fromEntries(transforms),
    ...joinsOf(graph, (other, join) => {
      const [table, global] = join.type === 'outer' ? [] : [tables.get(Object(other)), globals.get(Object(other))];
      if (table !== undefined) return streamOf(joinTable(flow, table, join));
      if (global !== undefined) return streamOf(joinGlobal(flow, global, join));
      return streamOf(
        joinStreams(flow, behind(streams, other, join.kind, join.type === 'outer' ? 'a stream' : 'a stream or a table'), join),
      );
    }),
    split(tests: Record<string, UserFunction>) {
      const branches = split(flow, Object.values(tests));
      return Object.fromEntries(Object.keys(tests).map((name, at) => [name, streamOf(branches[at] as Flow)]));
    },
    merge: (...others: unknown[]) => streamOf(merge([flow, ...others.map((other) => behind(streams, other, 'merge', 'a stream'))])),
    repartition(name: unknown, options: Options) {
      const { partitions, value } = checkOptions(options, ['partitions', 'value'], 'repartition');
      const count = partitions === undefined ? undefined : countOf(partitions, 'partitions', 1);
      const keys = flow.keys ?? computedKeys;
      return streamOf(repartition(flow, graph.claim(name, 'repartition'), { keys, values: codecOf(value), partitions: count }));
    },
    mapAsync: (name: unknown, call: AsyncShape['call'], options: Options) => streamOf(mapAsync(flow, name, call, options)),
    process: (name: unknown, setUp: ProcessorSetup, options: Options) => streamOf(process(flow, name, setUp, options)),
    groupByKey: (options: Options) => grouped(flow, options),
    groupBy: (select: UserFunction, options: Options) => grouped(transform(flow, 'selectKey', select), options),
    toTable: (name: unknown, options: Options) => tableOf(toTable(flow, name, options)),
    to: (topic: unknown) => writeTopic(flow, checkTopic(topic, 'to')),
  });
}

const mergeOf = (windows: Windows | undefined) => (windows?.type === 'session' ? ['merge'] : []);

function groupOf(group: GroupedFlow): object {
  const folds = (windows?: Windows) => ({
    count: (name: unknown, options: Options) => tableOf(aggregate([group], name, windows, countMethod(options))),
    reduce: (name: unknown, reducer: Fold, options: Options) => tableOf(aggregate([group], name, windows, reduceMethod(reducer, options))),
    aggregate: (name: unknown, options: Options) =>
      tableOf(aggregate([group], name, windows, aggregateMethod(options, ['add', ...mergeOf(windows)]))),
  });
  return register(groups, group, {
    ...folds(),
    window: (windows: unknown) => folds(checkWindows(windows)),
    cogroup: (add: Fold) => cogroupOf([group], [returningAggregate(add, 'cogroup')]),
  });
}

function cogroupOf(members: readonly [GroupedFlow, ...GroupedFlow[]], adders: readonly Fold[]): object {
  const folds = (windows?: Windows) => ({
    aggregate: (name: unknown, options: Options) =>
      tableOf(aggregate(members, name, windows, aggregateMethod(options, mergeOf(windows), adders))),
  });
  return {
    ...folds(),
    window: (windows: unknown) => folds(checkWindows(windows)),
    cogroup: (other: unknown, add: Fold) =>
      cogroupOf([...members, behind(groups, other, 'cogroup', 'a grouped stream')], [...adders, returningAggregate(add, 'cogroup')]),
  };
}

function tableOf(flow: TableFlow): object {
  return register(tables, flow, {
    ...joinsOf(flow.graph, (other, join) => tableOf(joinTables(flow, behind(tables, other, join.kind, 'a table'), join))),
    filter: (keep: UserFunction) => tableOf(derive(flow, 'filter', keep)),
    mapValues: (map: UserFunction) => tableOf(derive(flow, 'mapValues', map)),
    toStream: () => streamOf(toStream(flow)),
    to: (topic: unknown) => writeTopic(flow, checkTopic(topic, 'to')),
    suppress: (name: unknown, options: Options) => tableOf(suppress(flow, name, options)),
    groupBy(selector: UserFunction, options: Options) {
      const groupOfRow = synchronous(selector, 'groupBy');
      const select = (value: unknown, key: unknown) => {
        const group = groupOfRow(value, key);
        if (group === null || group === undefined) throw NO_GROUP;
        return group;
      };
      const rows = codecOf(checkOptions(options, ['value'], 'groupBy')['value']);
      return {
        count: (name: unknown) => tableOf(aggregateTable(flow, select, rows, name, countMethod(undefined))),
        aggregate: (name: unknown, given: Options) =>
          tableOf(aggregateTable(flow, select, rows, name, aggregateMethod(given, ['add', 'subtract']))),
      };
    },
  });
}
