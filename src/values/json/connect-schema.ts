/** Kafka Connect's schemas as a view of the model's types. envelope.ts describes their JSON. */
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { isObject } from '../../base/json/exact.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { MAX_DEPTH } from '../../schema/types.ts';
import { ValueError } from '../errors.ts';
import { acceptsNull, type Field, JSON_TYPE, lazyStruct, optional, required, type TimeType, type Type, type Value } from '../types.ts';
import { defaultOf, MAX_STEPS } from './read.ts';

export interface ConnectSchema {
  readonly type: string;
  readonly optional?: boolean;
  readonly name?: string;
  readonly version?: number;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly default?: unknown;
  readonly fields?: readonly (ConnectSchema & { readonly field: string })[];
  readonly items?: ConnectSchema;
  readonly keys?: ConnectSchema;
  readonly values?: ConnectSchema;
}

const CONNECT = 'org.apache.kafka.connect.data.';
export const NAMES = {
  decimal: `${CONNECT}Decimal`,
  anyDecimal: 'io.debezium.data.VariableScaleDecimal',
  json: 'io.debezium.data.Json',
  zoned: 'io.debezium.time.ZonedTimestamp',
  union: 'io.confluent.connect.avro.Union',
} as const;
const PRECISION = 'connect.decimal.precision';

/** Connect's type, its name if it is a logical type, and the model's type. The first match is the one that is written. */
const SCALARS: readonly (readonly [string, string | undefined, Type])[] = [
  ...(['boolean', 'int8', 'int16', 'int32', 'int64', 'string', 'bytes'] as const).map(
    (kind) => [kind, undefined, { kind } as Type] as const,
  ),
  ['float', undefined, { kind: 'float32' }],
  ['double', undefined, { kind: 'float64' }],
  ['int32', `${CONNECT}Date`, { kind: 'date' }],
  ['int32', `${CONNECT}Time`, { kind: 'time', unit: 'millis' }],
  ['int64', `${CONNECT}Timestamp`, { kind: 'timestamp', unit: 'millis' }],
  ['int32', 'io.debezium.time.Date', { kind: 'date' }],
  ['int32', 'io.debezium.time.Time', { kind: 'time', unit: 'millis' }],
  ['int64', 'io.debezium.time.MicroTime', { kind: 'time', unit: 'micros' }],
  ['int64', 'io.debezium.time.NanoTime', { kind: 'time', unit: 'nanos' }],
  ['int64', 'io.debezium.time.Timestamp', { kind: 'timestamp', unit: 'millis', isLocal: true }],
  ['int64', 'io.debezium.time.MicroTimestamp', { kind: 'timestamp', unit: 'micros', isLocal: true }],
  ['int64', 'io.debezium.time.NanoTimestamp', { kind: 'timestamp', unit: 'nanos', isLocal: true }],
  ['string', NAMES.zoned, { kind: 'timestamp', unit: 'micros' }],
  ['string', 'io.debezium.data.Uuid', { kind: 'uuid' }],
  ['string', NAMES.json, JSON_TYPE],
  ['struct', NAMES.anyDecimal, { kind: 'decimal' }],
];

/** Connect counts a timestamp only in milliseconds, so a finer one is written as text. */
export function isZonedText(type: Type): type is TimeType & { readonly unit: 'micros' | 'nanos' } {
  return type.kind === 'timestamp' && !type.isLocal && type.unit !== 'millis';
}

type ToPayload = (type: Type, value: Value) => unknown;

/** A struct is written out wherever it is used, so a short schema can have any number of parts. */
const MAX_PARTS = 100_000;

/** Throws INVALID_SCHEMA for a type that is recursive, only null, or too large. */
export function connectSchemaOf(declared: Type, payloadOf: ToPayload, enclosing: readonly Type[] = [], made = { parts: 0 }): ConnectSchema {
  if (++made.parts > MAX_PARTS || enclosing.length > MAX_DEPTH)
    throw new FlotillaError(
      'INVALID_SCHEMA',
      `As Connect's JSON, the type has more than ${MAX_PARTS} parts or ${MAX_DEPTH} levels. Use plain JSON.`,
    );
  const type = required(declared);
  const inner = (each: Type) => connectSchemaOf(each, payloadOf, [...enclosing, type], made);
  const common = { optional: acceptsNull(declared) };
  if (enclosing.includes(type) || type.kind === 'null')
    throw new FlotillaError(
      'INVALID_SCHEMA',
      "Connect's JSON cannot describe a type that holds itself, or that is only null. Use plain JSON.",
    );
  switch (type.kind) {
    case 'struct': {
      const fields = Array.from(type.fields.values(), (field) => ({
        ...inner(field.type),
        ...defaultIn(field, payloadOf),
        field: field.name,
      }));
      return { type: 'struct', fields, ...common, name: type.name };
    }
    case 'union': {
      const branches = type.branches.filter((branch) => branch.type.kind !== 'null');
      return {
        type: 'struct',
        fields: branches.map((each) => ({ ...inner(optional(each.type)), field: each.name })),
        ...common,
        name: NAMES.union,
      };
    }
    case 'array':
      return { type: 'array', items: inner(type.element), ...common };
    case 'map':
      return { type: 'map', keys: inner(type.key), values: inner(type.value), ...common };
    default:
      return { ...scalarSchema(type), ...common };
  }
}

function scalarSchema(type: Type): ConnectSchema {
  if (type.kind === 'enum') return { type: 'string' };
  if (isZonedText(type)) return { type: 'string', name: NAMES.zoned, version: 1, parameters: { unit: type.unit } };
  if (type.kind === 'decimal' && type.scale !== undefined) {
    const parameters = { scale: String(type.scale), ...(type.precision !== undefined && { [PRECISION]: String(type.precision) }) };
    return { type: 'bytes', name: NAMES.decimal, version: 1, parameters };
  }
  const key = (each: Type) => ('unit' in each ? `${each.kind} ${each.unit} ${each.isLocal ?? false}` : each.kind);
  const [stored = '', name] = SCALARS.find(([, , each]) => key(each) === key(type)) ?? [];
  const fields = [
    { type: 'int32', optional: false, field: 'scale' },
    { type: 'bytes', optional: false, field: 'value' },
  ];
  return { type: stored, ...(stored === 'struct' && { fields }), ...(name !== undefined && { name, version: 1 }) };
}

/** Connect would replace a null with the default, so an optional field gets none. */
function defaultIn(field: Field, payloadOf: ToPayload): { readonly default?: unknown } {
  const value = acceptsNull(field.type) ? undefined : field.default?.(0, { steps: MAX_STEPS });
  return value === undefined || value instanceof Mismatch ? {} : { default: payloadOf(field.type, value as Value) };
}

type ToPlain = (schema: ConnectSchema, payload: unknown) => unknown;

/** `plainOf` converts a default. Throws a `ValueError` if the JSON is not a schema. */
export function typeOfConnect(schema: ConnectSchema, plainOf: ToPlain): Type {
  if (!isObject(schema) || typeof schema.type !== 'string') throw notASchema('each schema needs a type');
  const type = requiredType(schema, plainOf);
  return schema.optional === true ? optional(type) : type;
}

function requiredType(schema: ConnectSchema, plainOf: ToPlain): Type {
  const { type, name, fields, parameters } = schema;
  const inner = (each: ConnectSchema | undefined) => typeOfConnect(each as ConnectSchema, plainOf);
  const scalar = SCALARS.find((each) => each[0] === type && each[1] === name) ?? SCALARS.find((each) => each[0] === type && !each[1]);
  if (type === 'bytes' && name === NAMES.decimal) {
    const [scale, precision] = [parameters?.['scale'], parameters?.[PRECISION]].map((text) =>
      /^\d{1,3}$/.test(`${text}`) ? Number(text) : undefined,
    );
    return { kind: 'decimal', ...(scale !== undefined && { scale }), ...(precision !== undefined && { precision }) };
  }
  if (name === NAMES.zoned && parameters?.['unit'] === 'nanos') return { kind: 'timestamp', unit: 'nanos' };
  if (scalar !== undefined) return scalar[2];
  if (type === 'array') return { kind: 'array', element: inner(schema.items) };
  if (type === 'map') return { kind: 'map', key: inner(schema.keys), value: inner(schema.values) };
  if (type !== 'struct') throw notASchema(`there is no type ${quoted(type)}`);
  if (!Array.isArray(fields) || !fields.every((each) => typeof each?.field === 'string'))
    throw notASchema('a struct needs fields with names');
  const members = fields.map((each): Field => {
    const fieldType = inner(each);
    return {
      name: each.field,
      type: fieldType,
      default: each.default === undefined ? undefined : defaultOf(fieldType, plainOf(each, each.default), 'readable'),
    };
  });
  if (name !== NAMES.union) return lazyStruct(typeof name === 'string' ? name : 'struct', () => members);
  return { kind: 'union', branches: members.map((member) => ({ name: member.name, type: required(member.type) })) };
}

function notASchema(reason: string): ValueError {
  return new ValueError(new Mismatch(`the envelope's schema is wrong: ${reason}`));
}
