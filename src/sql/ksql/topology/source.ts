/** Builds the nodes that read a stream or a table, and a table's state store. */

import { SUPERSEDED_HEADER } from '../../../contracts/table-topics.ts';
import type { TableFlow } from '../../../streams/dsl/graph.ts';
import { byKey } from '../../../streams/dsl/topics.ts';
import { LatestTable } from '../../../streams/operators/table.ts';
import { binaryOf, bytesOf } from '../../../streams/state/binary.ts';
import { computedKeys, windowedKeys } from '../../../streams/state/keys.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import { type Item, sourceItemOf } from '../../../streams/topology/item.ts';
import type { Source as NodeSource, Step as TaskStep } from '../../../streams/topology/node.ts';
import { columnsIn, firstColumnOf, layoutOf } from '../../catalog/source.ts';
import { NULL_GROUP, nullKeyIn, topicKeys, withoutEscapes } from '../../execution/keys.ts';
import { RowDecoder } from '../../execution/records.ts';
import { openWriter } from '../../formats/index.ts';
import { nullKeyOf } from '../../formats/null-keys.ts';
import type { Row } from '../../types.ts';
import { dialectOfPlan, type SourceStep, stepsOf } from '../plan/steps.ts';
import type { BuildContext, BuiltStep } from './context.ts';
import { isLoaded, LOADED_HEADERS } from './loaded-rows.ts';
import type { BuildOptions } from './options.ts';
import { addStreamNode } from './stateless.ts';
import { escalateTimeError } from './time-errors.ts';

export async function buildSource(
  building: BuildContext,
  step: SourceStep,
  { registry, signal, notes, schemas }: BuildOptions,
): Promise<BuiltStep> {
  const { graph, plan, failures } = building;
  const { source, name, isPlaced, loaded } = step;
  const isTable = source.kind === 'TABLE';
  const decoder = await RowDecoder.open(source, step.needed, registry, signal, {
    hasFirstRules: plan.rules === undefined,
    dialect: dialectOfPlan(plan),
    listener: notes?.listenerOf(source),
    schemas,
  });
  // Remembers the error of each item that has a value which does not fit its column's inferred type. The error is reported only when the
  // item is passed on, because a record may also be decoded earlier, just for its time.
  const misfits = new WeakMap<Item, Error>();
  const isText = source.key.format.name === 'KAFKA' && columnsIn(source, 'key')[0]?.type.kind === 'STRING';
  const gathersKeyless = stepsOf(plan.root).some(
    (each) => each.kind === 'aggregate' && each.keepsNullKeys && !each.moves && stepsOf(each).includes(step),
  );
  const nullKey = gathersKeyless ? nullKeyOf(layoutOf(source, 'key')) : nullKeyIn(source);
  const ownKeys = async () =>
    isText ? computedKeys : topicKeys(decoder.keyReader, await openWriter(layoutOf(source, 'key'), registry, signal), nullKey);
  const keys = isPlaced ? await ownKeys() : undefined;
  const isFirst: NodeSource['isFirst'] = loaded && ((record, partition) => isLoaded(loaded, record, partition));
  const read: NodeSource['read'] = (record, needsId, partition) => {
    try {
      const { key, row, timestamp, misfit } = decoder.decode(record, record.partition ?? partition);
      if (key === null && isTable) return undefined;
      const headers = isFirst?.(record, partition) ? LOADED_HEADERS : record.headers;
      const item = sourceItemOf(key, needsId && key !== null ? keys?.idOf(key) : undefined, row, timestamp, headers);
      if (misfit !== undefined) misfits.set(item, misfit);
      return item;
    } catch (error) {
      throw escalateTimeError(plan, error);
    }
  };
  const partitionKeyOf =
    keys !== undefined && source.key.format.name === 'JSON'
      ? (key: Uint8Array) => (graph.topicKeys.comparesBytes ? graph.topicKeys.checked(key) : withoutEscapes(keys, key))
      : undefined;
  const spec = {
    topic: source.topic,
    isTable,
    hasOwnTime: source.timestamp !== undefined,
    load: decoder.load,
    partitionKeyOf,
    keylessKey: gathersKeyless && keys !== undefined ? bytesOf(keys.idOf(NULL_GROUP)) : undefined,
    isFirst,
    read,
  };
  const node = graph.add({ kind: 'source', parents: [], source: spec, create: (task) => ({ process: (item) => task.forward(item) }) });
  const reportMisfit = (item: Item) => {
    if (misfits.has(item)) failures.report(misfits.get(item));
    return item;
  };
  const records =
    source.guess === undefined ? { graph, node, keys } : addStreamNode(building, { graph, node, keys }, 'decode', reportMisfit);
  if (!isTable) return { flow: records };
  const values = paddingCodec(firstColumnOf(source) + source.columns.length);
  const current = isPlaced ? records : addStreamNode(building, records, 'decode', withoutOldKeyForms);
  const placed = byKey(current, name, {
    keys: source.window ? windowedKeys(computedKeys) : computedKeys,
    values,
    needsKey: true,
  });
  const ttlMs = step.ignoresTtl ? undefined : plan.ttlMs;
  const create = (task: TaskStep) => new LatestTable(task, { keys: placed.keys, values, ttlMs });
  const stored = { values, ...(source.window && { windowKeys: computedKeys }) };
  const time = ttlMs === undefined ? undefined : { canBeLate: false };
  const table: TableFlow = {
    graph,
    keys: placed.keys,
    stored,
    node: graph.add({ kind: 'table', name, parents: [placed.node], layout: 'table', time, create }),
  };
  return { flow: table, materialized: { table, rowOf: (row) => row as Row } };
}

/** Drops a tombstone for the old bytes of a key whose row lives on in another partition, because the table merges the partitions. */
function withoutOldKeyForms(item: Item): Item | undefined {
  if (item.value !== null) return item;
  const mark = item.headers.find(({ key }) => key === SUPERSEDED_HEADER)?.value;
  return mark && binaryOf(mark) === 'equal' ? undefined : item;
}

/** Returns a codec that pads stored rows with nulls to `width`. A row that was stored before ALTER added columns is shorter. */
function paddingCodec(width: number): Codec {
  return {
    encode: structuredValues.encode,
    decode(text) {
      const row = structuredValues.decode(text) as Row;
      while (row.length < width) row.push(null);
      return row;
    },
  };
}
