/** The nodes that read and write topics. */
import { formatValue } from '../../base/format-value.ts';
import { RecordTypeError, type Serde, type Topic } from '../../client/index.ts';
import { binaryOf, bytesOf, dataOf, textOf } from '../state/binary.ts';
import { TopicKeys } from '../state/json-keys.ts';
import { computedKeys, idOfSpelling, type KeyFormat, keyEncoderOf, spellingOf } from '../state/keys.ts';
import { type Codec, structuredValues, valuesOf } from '../state/values.ts';
import { KEYLESS_RECORD } from '../task/losses.ts';
import { type Item, itemOf, sourceItemOf } from '../topology/item.ts';
import type { Node, Source, SourceRecord, Step } from '../topology/node.ts';
import { invalid, timestampOf } from '../topology/quantities.ts';
import type { Flow, GlobalFlow, Graph } from './graph.ts';

/** The application's function that returns a record's event time (the option `time`). */
export type TimeOf = (value: unknown, key: unknown, timestamp: number) => unknown;
type RecordPart = 'key' | 'value';

export function checkTopic(given: unknown, method: string): Topic {
  const { name, key, value } = Object(given) as Partial<Topic>;
  if (typeof name === 'string' && typeof key?.decode === 'function' && typeof value?.decode === 'function') return given as Topic;
  throw invalid(`${method} needs a topic from defineTopic, not ${formatValue(given)}.`);
}

/** Returns the codec for a step's option `value`. */
export function codecOf(serde: unknown): Codec {
  const { encode, registry } = Object(serde) as Partial<Serde<unknown>>;
  if (serde !== undefined && typeof encode !== 'function') throw invalid(`A serde such as json() is needed, not ${formatValue(serde)}.`);
  if (registry !== undefined) throw invalid("A step's state cannot use the schema registry. Leave the serde out, or pass another.");
  return valuesOf(serde as Serde<unknown> | undefined);
}

function registryTopicOf(topic: Topic): Topic | undefined {
  return topic.key.registry === undefined && topic.value.registry === undefined ? undefined : topic;
}

function decode(topic: Topic, record: SourceRecord, part: RecordPart): unknown {
  if (record.decoded !== undefined) return record.decoded[part];
  try {
    return topic[part].decode(record[part]);
  } catch (cause) {
    throw new RecordTypeError(topic.name, part, cause, ` at offset ${record.offset}`);
  }
}

function sourceNode(graph: Graph, source: Source): Node {
  return graph.add({ kind: 'source', parents: [], source, create: (step) => ({ process: (item) => step.forward(item) }) });
}

function idOfRead(keys: KeyFormat, key: unknown, bytes: Uint8Array): string {
  const spelling = binaryOf(bytes);
  const id = idOfSpelling(keys, spelling);
  if (id !== spelling) keys.spelling?.note?.(key, spelling);
  return id;
}

function idBytesOf(keys: KeyFormat, bytes: Uint8Array): Uint8Array {
  const spelling = binaryOf(bytes);
  const id = idOfSpelling(keys, spelling);
  return id === spelling ? bytes : bytesOf(id);
}

/** Adds a source node for a user's topic. In a table, a record may lack its key or its value whatever the topic's types say. */
export function readTopic(graph: Graph, topic: Topic, timeOf: TimeOf | undefined, isTable: boolean): Flow {
  // Keys that use the schema registry get no key format, which makes stateful steps repartition them. Their bytes include the schema's id,
  // so equal keys can have different bytes.
  const keys = topic.key.registry === undefined ? graph.topicKeys.of(topic.key) : undefined;
  const node = sourceNode(graph, {
    topic: topic.name,
    registryTopic: registryTopicOf(topic),
    isTable,
    hasOwnTime: timeOf !== undefined,
    partitionKeyOf: keys?.spelling && ((key) => idBytesOf(keys, key)),
    read(record, needsId) {
      if (isTable && record.key === null) return undefined;
      const isDelete = isTable && record.value === null;
      const key = decode(topic, record, 'key');
      const value = isDelete ? null : decode(topic, record, 'value');
      const id = needsId && keys !== undefined && record.key !== null ? idOfRead(keys, key, record.key) : undefined;
      const time = timeOf === undefined || isDelete ? record.timestamp : timeOf(value, key, record.timestamp);
      return sourceItemOf(key, id, value, timestampOf(time), record.headers);
    },
  });
  return { graph, node, keys };
}

/** Adds a global table. Its rows are stored as the topic's raw bytes, except for registry serdes, which only a consumer can decode. */
export function readGlobal(graph: Graph, topic: Topic): GlobalFlow {
  const { name } = topic;
  if (graph.globals.some((other) => other.name === name)) throw invalid(`${name} is read as a global table twice. Use one for both.`);
  const isRawKey = topic.key.registry === undefined;
  const isRawValue = topic.value.registry === undefined;
  // A global table always compares JSON keys in canonical form, even in an application whose older state compares them by bytes. That is
  // safe, because the table can be rebuilt from its topic.
  const keys = isRawKey ? new TopicKeys().of(topic.key) : computedKeys;
  graph.globals.push({
    name,
    topic: name,
    registryTopic: registryTopicOf(topic),
    // A table with JSON keys gets a new name for its local store. An older release filled the store of the old name with raw key bytes
    // instead of their canonical form.
    localName: keys.spelling === undefined ? `${name}/global` : `${name}/global-json`,
    changeOf(record) {
      if (record.key === null) throw KEYLESS_RECORD;
      // Decodes the key and the value now, so that a bad row fails here, and not in the records that look it up.
      const decodedKey = decode(topic, record, 'key');
      const value = record.value && decode(topic, record, 'value');
      const key = isRawKey ? idOfSpelling(keys, binaryOf(record.key)) : computedKeys.idOf(decodedKey);
      if (record.value === null) return { key, value: null };
      return { key, value: isRawValue ? binaryOf(record.value) : structuredValues.encode(value) };
    },
  });
  return { graph, name, keys, values: valuesOf(isRawValue ? topic.value : undefined) };
}

/** Returns the serde's encode function. For the SDK's `string()` and `json()` that returns text instead of bytes, to save an allocation. */
function encoderOf(serde: Serde<unknown>): (value: unknown) => unknown {
  const { toText } = serde.encode as { readonly toText?: (value: unknown) => string };
  return toText ?? ((value) => (serde.registry ?? serde).encode(value));
}

/** Adds a sink node for a user's topic. A null key or value is written as null, whatever the topic's types say. */
export function writeTopic({ graph, node, keys }: Flow, topic: Topic): void {
  const encoders = { key: keyEncoderOf(topic.key) ?? encoderOf(topic.key), value: encoderOf(topic.value) };
  const encode = (part: RecordPart, value: unknown) => {
    try {
      const data = value === null ? null : encoders[part](value);
      if (data === null || typeof data === 'string' || data instanceof Uint8Array) return data;
      throw new TypeError(`The serde returned ${formatValue(data)} instead of bytes.`);
    } catch (cause) {
      throw new RecordTypeError(topic.name, part, cause);
    }
  };
  const isTyped = registryTopicOf(topic) !== undefined;
  const hasSameKeys = topic.key.registry === undefined && keys === graph.topicKeys.of(topic.key);
  const create = (step: Step) => ({
    process({ key, id, value, timestamp, headers, kind }: Item) {
      if (kind === 'expiry') return;
      const keyData = hasSameKeys && id !== undefined ? dataOf(spellingOf(keys, key, id)) : encode('key', key);
      const output = { topic: topic.name, key: keyData, value: encode('value', value), timestamp, headers, partition: undefined };
      step.send(isTyped ? { ...output, typed: { topic, key, value } } : output);
    },
  });
  // For a topic with registry serdes, the producer encodes a record only at the commit. `usesOld` then keeps aggregates from being changed
  // in place before that.
  graph.add({ kind: 'to', parents: [node], sink: topic.name, usesOld: isTyped, create });
}

/** How the records of a repartition topic are encoded, and how many partitions it has. */
export interface Repartition {
  readonly keys: KeyFormat;
  readonly values: Codec;
  readonly partitions?: number | undefined;
  /** If true, records without a key are dropped instead of sent, because the next step cannot use them. */
  readonly needsKey?: boolean;
}

/**
 * Sends a stream through an internal repartition topic, and returns the stream that reads it. A record in that topic has the key as the
 * format `keys` encodes it, and the UTF-8 of the encoded value.
 */
export function repartition(
  flow: Flow,
  name: string,
  { keys, values, partitions, needsKey = false }: Repartition,
): Flow & { keys: KeyFormat } {
  const { graph } = flow;
  const topic = graph.repartitionTopic(name, partitions);
  const create = (step: Step) => ({
    process({ key, id: known, value, timestamp, headers }: Item) {
      const kept = flow.keys === keys ? known : undefined;
      const spelling = kept === undefined && key === null ? undefined : spellingOf(keys, key, kept);
      if (spelling === undefined && needsKey) return step.dropped();
      const id = kept ?? (spelling && idOfSpelling(keys, spelling));
      const placed = id === undefined ? undefined : (keys.partitionIdOf?.(id) ?? (id === spelling ? undefined : id));
      const partition = placed === undefined ? undefined : step.partitionOf(topic, bytesOf(placed));
      const text = value === null ? null : values.encode(value);
      step.send({ topic, key: spelling === undefined ? null : dataOf(spelling), value: text, timestamp, headers, partition });
    },
  });
  graph.add({ kind: 'repartition', name, parents: [flow.node], sink: topic, create });
  const node = sourceNode(graph, {
    topic,
    read({ key, value, timestamp, headers }) {
      const spelling = key === null ? undefined : binaryOf(key);
      const id = spelling && idOfSpelling(keys, spelling);
      return itemOf(spelling === undefined ? null : keys.keyOf(spelling), id, value && values.decode(textOf(value)), timestamp, headers);
    },
  });
  return { graph, node, keys };
}

/** Returns the flow as it is if its keys match their partitions, and otherwise sends it through a topic. */
export function byKey(flow: Flow, name: string, options: Repartition): Flow & { keys: KeyFormat } {
  const { keys } = flow;
  return keys === undefined ? repartition(flow, name, options) : { ...flow, keys };
}
