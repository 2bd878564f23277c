/** Turns a view's plan into a streams topology. */

import { must } from '../../../base/assert.ts';
import { VIEW_HEADER } from '../../../contracts/sql-state.ts';
import { Graph } from '../../../streams/dsl/graph.ts';
import { DEFAULT_QUIET_AFTER_MS } from '../../../streams/merge/merge.ts';
import type { Definition } from '../../../streams/runtime/definition.ts';
import { bytesOf } from '../../../streams/state/binary.ts';
import { computedKeys } from '../../../streams/state/keys.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import type { Node } from '../../../streams/topology/node.ts';
import { layoutOf, type Source } from '../../catalog/source.ts';
import { writerOf } from '../../catalog/view-records.ts';
import { policiesOf } from '../../execution/error-policy.ts';
import { compileRow } from '../../execution/evaluation.ts';
import type { Runtime } from '../../expressions/checked.ts';
import { openWriter } from '../../formats/index.ts';
import { JsonNulls } from '../../formats/json-nulls.ts';
import type { Plan } from '../../ksql/plan/steps.ts';
import type { BuildOptions } from '../../ksql/topology/options.ts';
import type { Row } from '../../types.ts';
import { type Exchange, exchangesOf, inputsOf, type StatefulStep, stepsOf, type ViewPlan, type ViewStep } from '../plan/steps.ts';
import { Aggregate } from './aggregate.ts';
import { type Change, digestOf, groupIdOf, type RowCodec, rowCodecOf } from './changes.ts';
import { columnHeadersOf } from './column-types.ts';
import { addExchange, type ExchangeSpec } from './exchange.ts';
import { compileViewRow, type FinalGrouping, finalGroupingOf, GroupedResult } from './grouped-result.ts';
import { compileJoinId, Join } from './join.ts';
import { addNode, type OperatorContext, type ViewGraph } from './operator.ts';
import { addStatefulNode, type Output, type StatefulOperator } from './output.ts';
import { recordKeysOf } from './record-keys.ts';
import { Result, type ViewTopic } from './result.ts';
import { type ResultRows, resultRowsCodecOf } from './result-rows.ts';
import { addScan } from './scan.ts';
import { Sessions } from './sessions.ts';
import { createStatelessOperator } from './stateless.ts';
import { addStrayReader } from './strays.ts';
import { TemporalFilter } from './temporal-filter.ts';
import { TopN } from './top-n.ts';

/** The name of the store with the view's rows. */
export const RESULT_STORE = 'result';
/** The limit on a record of a changelog. A page of a tree holds several rows of the largest size. */
const MAX_CHANGELOG_BYTES = 32 << 20;

/** Builds the topology of a plan that has a view. @throws as `buildTopology` */
export async function buildViewTopology(plan: Plan, options: BuildOptions): Promise<Definition> {
  const { application, functions, host, notes } = options;
  const policies = policiesOf(plan, options);
  const view = must(plan.view, 'the plan is that of a view');
  const graph = new Graph(application);
  const runtime = { functions, host, settings: plan.settings, onTruncatedTime: notes?.truncationListenerIn(plan.dialect) };
  const viewGraph: ViewGraph = {
    graph,
    runtime,
    partitions: view.partitions,
    onError: policies.onError,
    hasCaughtUp: options.hasCaughtUp ?? (() => true),
    trial: { current: undefined },
  };
  const nodes = new Map<ViewStep, Node>();
  const grouping = view.isPartitionedByKey ? finalGroupingOf(view.root) : undefined;
  // The result's node runs the final grouping itself.
  const resultInput = grouping?.aggregate.exchange.input ?? view.root;
  for (const step of stepsOf(resultInput)) {
    const parents = inputsOf(step).map((input) => nodes.get(input) as Node);
    nodes.set(step, step.kind === 'scan' ? await addScan(viewGraph, step, options) : addStep(viewGraph, step, parents));
  }
  const codec = resultRowsCodecOf(grouping && compileViewRow(grouping, runtime));
  const topic = await openViewTopic(view, must(plan.sink, 'a view has a topic'), codec, options);
  const result = addResult(viewGraph, nodes.get(resultInput) as Node, grouping, topic, writerOf(application));
  graph.complete();
  const { topicKeys, globals, repartitions } = graph;
  return {
    topology: { application, topicKeys, nodes: graph.nodes, globals, repartitions, maxChangelogBytes: MAX_CHANGELOG_BYTES },
    tables: new Map([[RESULT_STORE, { graph, node: result, keys: computedKeys, stored: { values: codec as Codec } }]]),
    policies,
    idleAfterMs: undefined,
    quietAfterMs: DEFAULT_QUIET_AFTER_MS,
    maxTimeAheadMs: undefined,
    drop: [],
  };
}

function addStep(view: ViewGraph, step: Exclude<ViewStep, { kind: 'scan' }>, parents: readonly Node[]): Node {
  const { kind } = step;
  if (step.kind === 'union')
    return addNode<Change>(view, { kind, parents }, (context) => ({ process: (change) => context.forward(change) }));
  if ('input' in step) return addNode(view, { kind, parents }, (context) => createStatelessOperator(step, context));
  const inputs = exchangesOf(step).map((exchange, side) => addExchange(view, parents[side] as Node, exchangeSpecOf(step, exchange, side)));
  const spec = { kind, name: step.name, parents: inputs, layout: `view ${kind}` };
  return addStatefulNode(view, spec, (context, output) => createStatefulOperator(step, context, output, view.partitions));
}

function codecOf({ input, kept }: Exchange): RowCodec {
  return rowCodecOf(kept, input.width);
}

function exchangeSpecOf(step: StatefulStep, exchange: Exchange, side: number): ExchangeSpec {
  const codec = codecOf(exchange);
  if (step.kind === 'join')
    return { name: `${step.name}-${side === 0 ? 'left' : 'right'}`, codec, compileId: (runtime) => compileJoinId(exchange, runtime) };
  if (step.kind === 'temporal-filter') return { name: step.name, codec, compileId: (runtime) => (_, text) => digestOf(text, runtime.host) };
  return { name: step.name, codec, compileId: (runtime) => compileGroupId(exchange, runtime) };
}

function compileGroupId({ keys }: Exchange, runtime: Runtime): (row: Row) => string {
  const valuesOf = compileRow(keys, runtime);
  const idOf = groupIdOf(
    keys.map(({ type }) => type),
    runtime.host,
  );
  return (row) => idOf(valuesOf(row));
}

function createStatefulOperator(step: StatefulStep, context: OperatorContext, output: Output, partitions: number): StatefulOperator {
  switch (step.kind) {
    case 'aggregate':
      return new Aggregate(context, output, step, codecOf(step.exchange), partitions);
    case 'join':
      return new Join(context, output, step);
    case 'top-n':
      return new TopN(context, output, step, codecOf(step.exchange));
    case 'sessions':
      return new Sessions(context, output, step, codecOf(step.exchange));
    case 'temporal-filter':
      return new TemporalFilter(context, output, step, codecOf(step.exchange));
  }
}

async function openViewTopic(plan: ViewPlan, sink: Source, codec: Codec<ResultRows>, options: BuildOptions): Promise<ViewTopic> {
  const { application, registry, signal, host, isLive = () => true } = options;
  const keys = recordKeysOf(sink, plan.keyColumns, host);
  const layout = layoutOf(sink, 'value');
  const writeValue = await openWriter(layout, registry, signal);
  const headers = [{ key: VIEW_HEADER, value: bytesOf(writerOf(application)) }, ...columnHeadersOf(sink, plan)];
  return { name: sink.topic, keys, codec, writeValue, headers, jsonNulls: JsonNulls.of(layout), isLive };
}

/** `parent` passes on the input of `grouping`, or without one the view's rows. */
function addResult(view: ViewGraph, parent: Node, grouping: FinalGrouping | undefined, topic: ViewTopic, writer: string): Node {
  const byKey: ExchangeSpec = { name: RESULT_STORE, codec: structuredValues as RowCodec, compileId: () => topic.keys.idOf };
  const exchange = grouping === undefined ? byKey : exchangeSpecOf(grouping.aggregate, grouping.aggregate.exchange, 0);
  const parents = [addExchange(view, parent, exchange), addStrayReader(view, topic.name, writer, topic.keys)];
  const spec = { kind: 'result', name: RESULT_STORE, parents, layout: 'view result', sink: topic.name };
  return addStatefulNode(view, spec, (context, output) =>
    grouping === undefined ? new Result(context, topic) : new GroupedResult(context, output, grouping, topic, view.partitions),
  );
}
