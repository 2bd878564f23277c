/** Builds the last node of a topology, which writes results to the sink's topic or hands them to a push query. */

import type { RecordHeader } from '../../../client/index.ts';
import { JSON_NULLS_HEADER } from '../../../contracts/json-nulls.ts';
import { COLUMNS_HEADER } from '../../../contracts/sql-state.ts';
import type { Flow } from '../../../streams/dsl/graph.ts';
import { UnskippableError } from '../../../streams/task/policy.ts';
import type { Item } from '../../../streams/topology/item.ts';
import type { Output, Step as TaskStep } from '../../../streams/topology/node.ts';
import { columnsIn, layoutOf } from '../../catalog/source.ts';
import { openEncoder } from '../../execution/encoder.ts';
import { type Key, splitWindow } from '../../execution/keys.ts';
import { TimestampError, timeReaderOf } from '../../execution/records.ts';
import { JsonNulls } from '../../formats/json-nulls.ts';
import type { Row, Value } from '../../types.ts';
import { dialectOfPlan, kindOf, sourcesOf } from '../plan/steps.ts';
import type { BuildContext } from './context.ts';
import type { BuildOptions } from './options.ts';
import { nullGroupCheckOf, sinkKeysOf } from './sink-keys.ts';
import { escalateTimeError } from './time-errors.ts';

export async function buildSink(
  { graph, plan, failures }: BuildContext,
  { node }: Flow,
  { registry, signal, emit, ordersSink }: BuildOptions,
): Promise<void> {
  const { sink, timestamp: time } = plan;
  if (sink === undefined) {
    const process = ({ key, value, old, kind }: Item) =>
      void (kind === 'expiry' || emit?.(key as Key, value as Row | null, old as Row | null));
    const usesOld = kindOf(plan.root) === 'TABLE' && sourcesOf(plan.root).some(({ capture }) => capture !== undefined);
    if (emit !== undefined) graph.add({ kind: 'emit', parents: [node], usesOld, create: () => ({ process }) });
    return;
  }
  const { topic } = sink;
  const encode = await openEncoder(sink, dialectOfPlan(plan), registry, signal, failures.report);
  const timeAt = sink.columns.findIndex(({ name }) => name === time?.column);
  const readTime = time && timeReaderOf(time);
  const keyCount = sink.window === undefined ? columnsIn(sink, 'key').length : 0;
  // Rebuilds a missing key of several columns from the row. An outer join gives no key to a row with a null in one key column, and the
  // record's value does not contain the other key columns, so they would be lost.
  const keyIn = (row: Row | null): Key => {
    const values = keyCount > 1 ? row?.slice(0, keyCount) : undefined;
    return values?.some((value) => value !== null) ? values : null;
  };
  const checkNullGroup = nullGroupCheckOf(plan.root, sink);
  const firstValue = columnsIn(sink, 'key').length;
  const jsonNulls = JsonNulls.of(layoutOf(sink, 'value'), (at) => firstValue + at);
  const create = (task: TaskStep) => {
    const partitions = sink.window === undefined ? 0 : task.partitionsOf(topic);
    return {
      process(item: Item) {
        if (item.kind === 'expiry') return;
        checkNullGroup?.(item.key as Key);
        const row = item.value as Row | null;
        let output: Output;
        failures.clear();
        try {
          const timestamp = readTime === undefined || row === null ? item.timestamp : readTime(row[timeAt] as Value);
          const { key, value, partition } = encode((item.key as Key) ?? keyIn(row), row, partitions);
          const inherited = item.headers.some(describesValue) ? item.headers.filter((header) => !describesValue(header)) : item.headers;
          const headers = (row && jsonNulls?.headersOf(row, inherited)) ?? inherited;
          output = { topic, key, value, timestamp, headers, partition };
        } catch (error) {
          throw error instanceof TimestampError
            ? escalateTimeError(plan, error)
            : new UnskippableError(`A row cannot be written to ${topic}`, error);
        }
        failures.flush(task, item);
        task.send(output);
      },
    };
  };
  const partitionKeyOf = (key: Uint8Array) => (sink.window === undefined ? key : splitWindow(key, sink.window).key);
  const ordered = ordersSink ? { isTable: sink.kind === 'TABLE', keys: sinkKeysOf(plan.root, sink), partitionKeyOf } : undefined;
  graph.add({ kind: 'to', parents: [node], sink: topic, ordered, create });
}

/** Whether a header describes the columns of its own record. It would be wrong for a result, whose columns are others. */
function describesValue({ key }: RecordHeader): boolean {
  return key === COLUMNS_HEADER || key === JSON_NULLS_HEADER;
}
