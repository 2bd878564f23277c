/** The steps that keep tables, hold changes back, call services, or run the user's processor. */

import { exponentialMs } from '../../base/backoff.ts';
import { formatValue } from '../../base/format-value.ts';
import { allowsRetry, DEFAULT_ATTEMPTS, DEFAULT_BACKOFF_MS, DEFAULT_MAX_BACKOFF_MS } from '../../base/handler-retries.ts';
import type { RetryOptions } from '../../client/index.ts';
import type { Retry } from '../operators/async-map.ts';
import { AsyncMap, type AsyncShape } from '../operators/async-map.ts';
import { type ProcessorSetup, UserProcessor } from '../operators/processor.ts';
import { Suppress } from '../operators/suppress.ts';
import { LatestTable } from '../operators/table.ts';
import { VersionedTable } from '../operators/versioned.ts';
import { binaryOf } from '../state/binary.ts';
import { computedKeys, type KeyFormat } from '../state/keys.ts';
import { type Codec, structuredValues, valuesOf } from '../state/values.ts';
import { type Step, type TimeUse, topicMirror } from '../topology/node.ts';
import { countOf, invalid, millisecondsOf } from '../topology/quantities.ts';
import { checkFunction, checkOptions, type Flow, type Graph, storesBehind, type TableFlow } from './graph.ts';
import { synchronous } from './results.ts';
import { toStream } from './stateless.ts';
import { byKey, checkTopic, codecOf, readTopic, repartition, type TimeOf } from './topics.ts';

/** The options object that the user passed to a step, before it is validated. */
export type Options = Readonly<Record<string, unknown>> | undefined;

const DEFAULT_CONCURRENCY = 16;
const DEFAULT_TIMEOUT = '30s';

/** The parsed option `ttl` of a table, with the store layout and the use of event time that follow from it. */
interface Expiry {
  readonly ttlMs: number | undefined;
  readonly layout: string;
  readonly time: TimeUse | undefined;
}

/**
 * Parses the option `ttl`. A ttl changes the store's layout (the description that a deploy compares to detect incompatible state), because
 * rows that were written without a ttl are not in the expiry queue.
 */
export function parseTtl(ttl: unknown, layout: string): Expiry {
  if (ttl === undefined) return { ttlMs: undefined, layout, time: undefined };
  return { ttlMs: millisecondsOf(ttl, 'ttl', 1), layout: `${layout} with a ttl`, time: { canBeLate: false } };
}

/** How a table's store keeps its rows. `mirrors` names the topics and stores from which the rows are derived. */
interface TableShape {
  readonly values: Codec;
  /** True if the store keeps each value as the raw bytes of its input record, instead of encoding the decoded value again. */
  readonly isRaw: boolean;
  readonly mirrors: readonly string[];
}

function addTable(flow: Flow, name: string, { values, isRaw, mirrors }: TableShape, { ttl, history }: NonNullable<Options>): TableFlow {
  if (ttl !== undefined && history !== undefined) throw invalid(`The table '${name}' can have a ttl or a history, but not both.`);
  const { graph, node: parent, keys } = byKey(flow, name, { keys: computedKeys, values });
  const historyMs = history === undefined ? undefined : millisecondsOf(history, 'history');
  const { ttlMs, layout, time: expiry } = parseTtl(ttl, historyMs === undefined ? 'table' : `table with a history of ${historyMs} ms`);
  const time = historyMs === undefined ? expiry : { canBeLate: true };
  const create = (step: Step) => {
    const textOf = isRaw ? () => (step.origin?.value ? binaryOf(step.origin.value) : undefined) : undefined;
    return historyMs === undefined
      ? new LatestTable(step, { keys, values, ttlMs }, textOf)
      : new VersionedTable(step, { keys, values }, historyMs, textOf);
  };
  return {
    graph,
    keys,
    historyMs,
    stored: { values },
    node: graph.add({ kind: 'table', name, parents: [parent], layout, mirrors, time, create }),
  };
}

/** Builds `from.table`. Where it can, the store keeps the topic's raw bytes, because a serde's output may not be valid as its input. */
export function sourceTable(graph: Graph, given: unknown, options: Options): TableFlow {
  const topic = checkTopic(given, 'from.table');
  const known = ['name', 'time', 'ttl', 'history', 'repartition'];
  const { name = topic.name, time, repartition: isRepartitioned = false, ...rest } = checkOptions(options, known, 'from.table');
  const isRaw = !isRepartitioned && topic.key.registry === undefined && topic.value.registry === undefined;
  const flow = readTopic(graph, topic, time === undefined ? undefined : (synchronous(time, 'time') as TimeOf), true);
  const values = isRaw ? valuesOf(topic.value) : structuredValues;
  const shape = { values, isRaw, mirrors: [topicMirror(topic.name)] };
  return addTable(isRepartitioned ? { ...flow, keys: undefined } : flow, graph.claim(name, 'from.table'), shape, rest);
}

/** Returns a copy of the table whose keys are written in another format. */
export function rekeyTable(table: TableFlow, name: string, keys: KeyFormat): TableFlow {
  const values = structuredValues;
  const flow = repartition(toStream(table), table.graph.claim(name, 'join'), { keys, values });
  return addTable(flow, name, { values, isRaw: false, mirrors: storesBehind(table.node) }, {});
}

export function toTable(flow: Flow, name: unknown, options: Options): TableFlow {
  const { value, ...rest } = checkOptions(options, ['value', 'ttl', 'history'], 'toTable');
  return addTable(flow, flow.graph.claim(name, 'toTable'), { values: codecOf(value), isRaw: false, mirrors: [] }, rest);
}

export function suppress({ graph, node: parent, keys }: TableFlow, given: unknown, options: Options): TableFlow {
  const name = graph.claim(given, 'suppress');
  const { for: limit, maxKeys, value } = checkOptions(options, ['for', 'maxKeys', 'value'], 'suppress');
  const limitMs = millisecondsOf(limit, "The option 'for' of suppress");
  const suppression = { limitMs, maxKeys: maxKeys === undefined ? Number.POSITIVE_INFINITY : countOf(maxKeys, 'maxKeys', 1) };
  const values = codecOf(value);
  const create = (step: Step) => new Suppress(step, { keys, values }, suppression);
  const time = { canBeLate: false, holdsRecords: true, delayMs: limitMs };
  const node = graph.add({ kind: 'suppress', name, parents: [parent], layout: 'suppression', time, create });
  return { graph, keys, stored: { values }, node };
}

export function mapAsync({ graph, node: parent, keys }: Flow, given: unknown, call: AsyncShape['call'], options: Options): Flow {
  const name = graph.claim(given, 'mapAsync');
  if (typeof call !== 'function') checkFunction(call, 'mapAsync');
  const read = checkOptions(options, ['concurrency', 'timeout', 'retry', 'value'], 'mapAsync');
  const concurrency = countOf(read['concurrency'] ?? DEFAULT_CONCURRENCY, 'concurrency', 1);
  const timeoutMs = millisecondsOf(read['timeout'] ?? DEFAULT_TIMEOUT, 'timeout', 1);
  const retry = new AsyncRetry(read['retry'] as RetryOptions | undefined);
  const shape = { keys, values: codecOf(read['value']), concurrency, timeoutMs, retry, call };
  const create = (step: Step) => new AsyncMap(step, shape);
  const node = graph.add({ kind: 'mapAsync', name, parents: [parent], layout: 'async calls', isAsync: true, ignoresOrder: true, create });
  return { graph, keys, node };
}

export function process(flow: Flow, given: unknown, setUp: ProcessorSetup, options: Options): Flow {
  const { graph } = flow;
  const name = graph.claim(given, 'process');
  checkFunction(setUp, 'process');
  const { node: parent } = byKey(flow, name, { keys: computedKeys, values: codecOf(checkOptions(options, ['value'], 'process')['value']) });
  const create = (step: Step) => new UserProcessor(step, setUp);
  const time = { canBeLate: true, holdsRecords: true, setsTimestamps: true };
  return { graph, keys: undefined, node: graph.add({ kind: 'process', name, parents: [parent], layout: 'processor', time, create }) };
}

/** Parses the option `retry` of `mapAsync`. It has the same fields and defaults as the retry option of the SDK's subscriptions. */
class AsyncRetry implements Retry {
  readonly attempts: number;
  readonly #backoffMs: number;
  readonly #maxBackoffMs: number;
  readonly #when: RetryOptions['when'];

  /** Without options, a call has one attempt. @throws FlotillaError STREAMS_INVALID_TOPOLOGY */
  constructor(options: RetryOptions = { attempts: 1 }) {
    const read = checkOptions(options, ['attempts', 'backoffMs', 'maxBackoffMs', 'when'], 'retry');
    const { attempts = DEFAULT_ATTEMPTS, backoffMs = DEFAULT_BACKOFF_MS, maxBackoffMs = DEFAULT_MAX_BACKOFF_MS, when } = read;
    if (when !== undefined && typeof when !== 'function') throw invalid(`retry.when must be a function, not ${formatValue(when)}.`);
    this.attempts = attempts === Number.POSITIVE_INFINITY ? attempts : countOf(attempts, 'retry.attempts', 1);
    this.#backoffMs = millisecondsOf(backoffMs, 'retry.backoffMs');
    this.#maxBackoffMs = millisecondsOf(maxBackoffMs, 'retry.maxBackoffMs');
    this.#when = when;
  }

  delayMsAfter(attempt: number, error: unknown): number | undefined {
    if (attempt >= this.attempts || !allowsRetry(this.#when, error)) return undefined;
    return exponentialMs(attempt - 1, this.#backoffMs, this.#maxBackoffMs);
  }
}
