/** Records as JSON, without loss, for Transforms.java. A value is null, a boolean, a string, or a pair of its Java type and its content. */
import { JsonNumber } from '../../../../src/base/json/tree.ts';
import { type ConnectRecord, type Data, LOGICAL, type Schema, type Struct, type Value } from '../../../../src/connect/api/record.ts';
import { DAY_MS } from '../../../../src/java/calendar.ts';
import { floatText } from '../../../../src/java/numbers.ts';
import { Decimal } from '../../../../src/values/decimal.ts';

type Encoded = null | boolean | string | readonly [type: string, content: unknown];
const TIMES: readonly unknown[] = [LOGICAL.date, LOGICAL.time, LOGICAL.timestamp];

export function encodeRecord({ topic, partition, offset, timestamp, ...record }: ConnectRecord) {
  return {
    topic,
    partition,
    offset,
    timestamp,
    key: encodeData({ schema: record.keySchema, value: record.key }),
    value: encodeData({ schema: record.valueSchema, value: record.value }),
    headers: record.headers.map((header) => ({ key: header.key, ...encodeData(header) })),
  };
}

function encodeData({ schema, value }: Data) {
  return { schema: schema && encodeSchema(schema), value: encodeValue(schema, value) };
}

function encodeSchema(schema: Schema): unknown {
  return {
    ...schema,
    optional: schema.optional ?? false,
    default: encodeValue(schema, schema.default ?? null) ?? undefined,
    fields: schema.fields?.map((field) => ({ ...field, schema: encodeSchema(field.schema) })),
    items: schema.items && encodeSchema(schema.items),
    keys: schema.keys && encodeSchema(schema.keys),
    values: schema.values && encodeSchema(schema.values),
  };
}

function encodeValue(schema: Schema | undefined, value: Value): Encoded {
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return value;
  if (value instanceof JsonNumber) return ['int64', value.text];
  if (value instanceof Decimal) return ['decimal', String(value)];
  if (value instanceof Date) return ['time', String(value.getTime())];
  if (value instanceof Uint8Array) return ['bytes', Buffer.from(value).toString('base64')];
  if (Array.isArray(value)) return ['list', value.map((item) => encodeValue(schema?.items, item))];
  if (typeof value !== 'object') {
    if (TIMES.includes(schema?.name)) return ['time', String(schema?.name === LOGICAL.date ? Number(value) * DAY_MS : value)];
    const isWhole = typeof value === 'bigint' || (Number.isSafeInteger(value) && !Object.is(value, -0));
    return [schema?.type ?? (isWhole ? 'int64' : 'double'), Object.is(value, -0) ? '-0' : String(value)];
  }
  const entries = (value instanceof Map ? [...value] : Object.entries(value)) as [string, Value][];
  if (schema?.fields === undefined) return ['map', entries.map(([key, item]) => [key, encodeValue(schema?.values, item)])];
  const contentOf = (name: string) => (Object.hasOwn(value, name) ? (value as Struct)[name]! : null);
  return ['struct', schema.fields.map((field) => [field.name, encodeValue(field.schema, contentOf(field.name))])];
}

/** Removes from an answer what has no meaning: the order of a map, the spelling of a number, and its width if it has no schema. */
export function comparable(answer: unknown): unknown {
  if (typeof answer !== 'object' || answer === null) return answer ?? undefined;
  if (Array.isArray(answer)) return answer.map(comparable);
  const members = Object.entries(answer).map(([key, part]) => {
    const isValue = Array.isArray(part) && (key === 'value' || key === 'default');
    const isTyped = key === 'default' || (answer as Data).schema !== undefined;
    return [key, isValue ? comparableValue(part as unknown as Encoded, isTyped) : comparable(part)];
  });
  return Object.fromEntries(members.filter(([, part]) => part !== undefined));
}

function comparableValue(value: Encoded, isTyped: boolean): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const [type, content] = value;
  if (type === 'list') return (content as Encoded[]).map((item) => comparableValue(item, isTyped));
  if (type === 'map' || type === 'struct') {
    const entries = (content as [string, Encoded][]).map(([key, item]) => [key, comparableValue(item, isTyped)] as const);
    return { [type]: type === 'map' ? entries.sort(([a], [b]) => (a < b ? -1 : 1)) : entries };
  }
  if (type !== 'float' && type !== 'double') return { [isTyped || !type.startsWith('int') ? type : 'number']: content };
  const number = Number(type === 'float' ? floatText(Number(content)) : content);
  return { [isTyped ? type : 'number']: Object.is(number, -0) ? '-0' : String(number) };
}
