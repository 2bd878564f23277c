import { FlotillaError, messageOf } from '../../base/errors.ts';
import { shown } from '../../base/shown.ts';
import { A_TOPIC } from '../options/values.ts';
import { noValue } from './record-mistakes.ts';
import { fieldsOf, type RecordToSend } from './records.ts';
import { bytes, nullable, SchemaMismatch, type Serde } from './serdes.ts';
import type { SchemaIssue } from './standard-schema.ts';

/** A record for a typed topic. `key` may be left out where the topic's keys may be null. */
export type TypedRecord<Key = unknown, Value = unknown> = Omit<RecordToSend, 'key' | 'value'> & {
  readonly value: Value;
} & (null extends Key ? { readonly key?: Key | undefined } : { readonly key: Key });

/** The name of a topic with the types of its keys and values. Made by {@link defineTopic}. */
export interface Topic<Name extends string = string, Key = unknown, Value = unknown, KeyInput = Key, ValueInput = Value> {
  readonly name: Name;
  readonly key: Serde<Key, KeyInput>;
  readonly value: Serde<Value, ValueInput>;
}

/** A topic, as far as sending to it goes. */
export type SendableTopic<KeyInput = unknown, ValueInput = unknown> = Topic<string, unknown, unknown, KeyInput, ValueInput>;

/** Where a key or value doesn't fit its topic's type. `code` is INVALID_RECORD, `cause` what the serde threw. */
export class RecordTypeError extends FlotillaError {
  readonly topic: string;
  readonly part: 'key' | 'value';
  /** What the schema says against it; none where it isn't even JSON, or not UTF-8. */
  readonly issues: readonly SchemaIssue[];
  constructor(topic: string, part: 'key' | 'value', cause: unknown, place = '') {
    super('INVALID_RECORD', `${part} of a record ${place === '' ? 'for' : 'in'} ${topic}${place}: ${messageOf(cause)}`, { cause });
    this.topic = topic;
    this.part = part;
    this.issues = cause instanceof SchemaMismatch ? cause.issues : [];
  }
}

/**
 * Gives a topic types, for `send` and `subscribe`:
 *
 * ```ts
 * const orders = defineTopic('orders', { key: string(), value: json(z.object({ total: z.number() })) });
 * await producer.send(orders, { key: 'a', value: { total: 3 } });
 * ```
 * Default of key and value: bytes or null, as they are. Nothing is asked of the cluster: the topic need not exist.
 */
export function defineTopic<
  const Name extends string,
  Key = Uint8Array | null,
  Value = Uint8Array | null,
  KeyInput = Key,
  ValueInput = Value,
>(
  name: Name,
  serdes: { readonly key?: Serde<Key, KeyInput>; readonly value?: Serde<Value, ValueInput> } = {},
): Topic<Name, Key, Value, KeyInput, ValueInput> {
  if (typeof name !== 'string' || name === '') throw wrongTopic(name);
  const plain = nullable(bytes()) as Serde<unknown, unknown>;
  const { key = plain, value = plain } = serdes;
  const wrong = isSerde(serdes) ? serdes : [key, value].find((serde) => !isSerde(serde));
  if (wrong !== undefined) {
    throw new FlotillaError('INVALID_REQUEST', `the types of topic ${name} are like { key: string(), value: json() }, not ${shown(wrong)}`);
  }
  return { name, key: key as Serde<Key, KeyInput>, value: value as Serde<Value, ValueInput> };
}

function isSerde(given: unknown): boolean {
  return typeof (given as Partial<Serde<unknown>> | null)?.encode === 'function';
}

export function wrongTopic(given: unknown): FlotillaError {
  const { name, messages } = Object(given) as { readonly name?: unknown; readonly messages?: unknown };
  const remedy = messages !== undefined ? ': write send(topic, record)' : typeof name === 'string' ? ': give its name alone' : '';
  return new FlotillaError('INVALID_TOPIC_EXCEPTION', `topic is ${A_TOPIC} or what defineTopic made, not ${shown(given)}${remedy}`);
}

/**
 * The record as bytes. With serdes of the registry they still lack their ids: see `SchemaIds`.
 * @throws FlotillaError INVALID_TOPIC_EXCEPTION, INVALID_RECORD ({@link RecordTypeError})
 */
export function encodeRecord<KeyInput, ValueInput>(
  topic: SendableTopic<KeyInput, ValueInput>,
  given: TypedRecord<KeyInput, ValueInput>,
): RecordToSend {
  if (typeof topic?.name !== 'string' || !isSerde(topic.key) || !isSerde(topic.value)) throw wrongTopic(topic);
  const record = fieldsOf(given as RecordToSend);
  // The value first, since an object that is no record at all has no key either.
  let part: 'key' | 'value' = 'value';
  try {
    const value = encodeValue(topic.value, record.value as ValueInput, given);
    part = 'key';
    return { ...record, key: encodeKey(topic.key, record.key as KeyInput | undefined), value };
  } catch (cause) {
    throw new RecordTypeError(topic.name, part, cause);
  }
}

function encodeValue<Input>(serde: Serde<unknown, Input>, value: Input, given: object): Uint8Array | null {
  if (value === undefined && !('value' in given)) throw noValue(given);
  const bytes = (serde.registry ?? serde).encode(value) as Uint8Array | null | undefined;
  if (bytes === undefined) throw new TypeError('its encode gave nothing back');
  return bytes;
}

function encodeKey<Input>(serde: Serde<unknown, Input>, key: Input | undefined): Uint8Array | null {
  if (key !== undefined) return (serde.registry ?? serde).encode(key) ?? null;
  // Without a key it is read as null, which throws where that is none of the topic's keys.
  serde.decode(null);
  return null;
}
