/**
 * The JSON of Kafka Connect's JsonConverter with `schemas.enable=true`: `{ "schema": …, "payload": … }`.
 *
 * A schema has `type`, `optional`, and perhaps `name`, `parameters` and `default`. A struct has `fields`, each a schema with `field`. An
 * array has `items`, and a map `keys` and `values`. Bytes are base64, and a map whose keys are not strings is a list of pairs. The `name`
 * marks a logical type. Those that Connect lacks have Debezium's names, and a union is a struct, as for Confluent's Avro converter.
 */
import { fromLenientBase64, toBase64 } from '../../base/base64.ts';
import { isObject } from '../../base/json/exact.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { checked } from '../check.ts';
import { Decimal } from '../decimal.ts';
import { accepted, ValueError } from '../errors.ts';
import { utf8Bytes, utf8Of } from '../primitives.ts';
import { fitted } from '../scalars.ts';
import { timeText } from '../times.ts';
import { type Branch, type Format, JSON_TYPE, required, type Struct, type Type, type Value, type Variant } from '../types.ts';
import { type ConnectSchema, connectSchemaOf, isZonedText, NAMES, typeOfConnect } from './connect-schema.ts';
import { PLAIN, parseText } from './format.ts';
import { fromJson } from './read.ts';
import { toJson } from './write.ts';

/** It reads an envelope with any schema whose values fit the type. Throws INVALID_SCHEMA if Connect has no such type. */
export function envelopeFormat(type: Type): Format {
  const schema = JSON.stringify(connectSchemaOf(type, payloadOf));
  return {
    type,
    read: (bytes) => fromJson(type, open(bytes).json, PLAIN),
    write: (value) => utf8Bytes(`{"schema":${schema},"payload":${JSON.stringify(payloadOf(type, checked(type, value)))}}`),
  };
}

/** Reads an envelope by its own schema. Throws a `ValueError`. */
export function readEnvelope(bytes: Uint8Array): { readonly type: Type; readonly value: Value } {
  const { type, json } = open(bytes);
  return { type, value: fromJson(type, json, PLAIN) };
}

function open(bytes: Uint8Array): { readonly type: Type; readonly json: unknown } {
  const envelope = parseText(utf8Of(bytes));
  if (!isObject(envelope) || Object.keys(envelope).sort().join() !== 'payload,schema')
    throw new ValueError(new Mismatch('expected an envelope with exactly the fields schema and payload. Read plain JSON as JSON'));
  const { schema, payload } = envelope as { readonly schema: ConnectSchema | null; readonly payload: unknown };
  return schema === null ? { type: JSON_TYPE, json: payload } : { type: typeOfConnect(schema, plainOf), json: plainOf(schema, payload) };
}

function payloadOf(declared: Type, value: Value): unknown {
  const type = required(declared);
  if (value === null) return null;
  switch (type.kind) {
    case 'struct':
      return Object.fromEntries(
        Array.from(type.fields, ([name, field]) => [name, payloadOf(field.type, (value as Struct)[name] as Value)]),
      );
    case 'array':
      return (value as Value[]).map((item) => payloadOf(type.element, item));
    case 'map': {
      const pairs = Array.from(value as Map<Value, Value>, ([key, item]) => [payloadOf(type.key, key), payloadOf(type.value, item)]);
      return connectSchemaOf(type.key, payloadOf).type === 'string' ? Object.fromEntries(pairs) : pairs;
    }
    case 'union': {
      const { name, type: inner } = type.branches[(value as Variant).branch] as Branch;
      return { [name]: payloadOf(inner, (value as Variant).value) };
    }
    case 'decimal': {
      const decimal = fitted(value as Decimal, type) as Decimal;
      return type.scale === undefined ? { scale: decimal.scale, value: toBase64(decimal.toBytes()) } : toBase64(decimal.toBytes());
    }
    case 'json':
      return JSON.stringify(value);
    default:
      if (isZonedText(type))
        return accepted(timeText(type, value as number | bigint) ?? new Mismatch(`the timestamp ${value} has no text`));
      return toJson(type, value, type.kind === 'bytes' || type.kind === 'uuid' ? PLAIN : { exact: PLAIN.exact });
  }
}

/** Returns a payload in the readable form. What does not fit its schema is left for `fromJson` to refuse. */
function plainOf(schema: ConnectSchema, payload: unknown): unknown {
  if (payload === null || payload === undefined) return payload;
  if (schema.name === NAMES.json && typeof payload === 'string') return parseText(payload);
  if (schema.name === NAMES.decimal) return decimalText(payload, schema.parameters?.['scale']);
  if (schema.name === NAMES.anyDecimal && isObject(payload)) return decimalText(payload['value'], payload['scale']);
  const { fields, items, keys, values } = schema;
  if (fields !== undefined && isObject(payload)) return plainStruct(schema, payload);
  if (items !== undefined && Array.isArray(payload)) return payload.map((item) => plainOf(items, item));
  if (keys !== undefined && values !== undefined) return plainMap(keys, values, payload);
  const type = required(typeOfConnect({ ...schema, default: undefined }, plainOf));
  if (!('unit' in type) || typeof payload === 'string') return payload;
  // The reader's type may count in another unit.
  return timeText(type, fromJson(type, payload) as number | bigint) ?? payload;
}

function plainStruct({ name, fields = [] }: ConnectSchema, payload: Readonly<Record<string, unknown>>): unknown {
  const members = new Map(Object.entries(payload));
  for (const field of fields) {
    const keepsNull = field.optional && (members.has(field.field) || field.default === undefined);
    members.set(field.field, plainOf(field, members.get(field.field)) ?? (keepsNull ? null : undefined));
  }
  const set = [...members].filter(([, member]) => name !== NAMES.union || member !== null);
  return set.length === 0 && name === NAMES.union ? null : Object.fromEntries(set);
}

function plainMap(keys: ConnectSchema, values: ConnectSchema, payload: unknown): unknown {
  const pairs: unknown = isObject(payload) ? Object.entries(payload) : payload;
  if (!Array.isArray(pairs) || !pairs.every(Array.isArray)) return payload;
  const plain = pairs.map(([key, value]) => [plainOf(keys, key), plainOf(values, value)]);
  return typeOfConnect(keys, plainOf).kind === 'string' ? Object.fromEntries(plain) : plain;
}

/** With `decimal.format=NUMERIC`, the payload is a number already. */
function decimalText(payload: unknown, scale: unknown): unknown {
  if (typeof payload !== 'string') return payload;
  const bytes = fromLenientBase64(payload);
  const decimal = bytes && /^-?\d+$/.test(String(scale)) ? Decimal.fromBytes(bytes, Number(scale)) : undefined;
  if (decimal === undefined) throw new ValueError(new Mismatch('a decimal is not base64, has no scale, or is too long'));
  return String(decimal);
}
