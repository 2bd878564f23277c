/** Turns a Protobuf message's type into one of Connect's schemas, and its messages into Connect's values. */
import { type DescEnum, type DescField, type DescMessage, type DescOneof, type Registry, ScalarType } from '@bufbuild/protobuf';
import type { ReflectMessage } from '@bufbuild/protobuf/reflect';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { Mismatch } from '../../../schema/mismatch.ts';
import {
  connectNamesIn,
  extraNanosOf,
  isWrapper,
  type LogicalMessage,
  logicalMessageOf,
  nanosOf,
  paramsOf,
  symbolFinder,
} from '../../../values/protobuf/confluent.ts';
import { mapItems, refuse } from '../../../values/refusals.ts';
import { isInteger } from '../../../values/scalars.ts';
import { structReader } from '../../../values/structs.ts';
import { timeText } from '../../../values/times.ts';
import { int64Of, type Value as ModelValue } from '../../../values/types.ts';
import type { Field, Schema, SchemaType, Value } from '../../api/record.ts';
import type { ProtobufConfig } from '../registry/keys.ts';
import { Expansion, logicalSchema, PRECISION, UnsupportedSchema, withParameters } from '../registry/mapping.ts';
import { ENUM, TAG, TYPE, UNION } from './messages.ts';

/** A Connect schema, with the function that converts a Protobuf value to it. */
export interface MappedType<Given = unknown> {
  readonly schema: Schema;
  convert(given: Given): Value;
}

/** A field of a Connect struct, with the function that reads its value from a Protobuf message. */
type MappedField = Field & MappedType<ReflectMessage>;

export class FromMessage {
  readonly #config: ProtobufConfig;
  readonly #registry: Registry;
  readonly #expansion = new Expansion();

  constructor(registry: Registry, config: ProtobufConfig) {
    this.#config = config;
    this.#registry = registry;
  }

  /** @throws UnsupportedSchema */
  root(type: DescMessage): MappedType<ReflectMessage> {
    return this.#config['wrapper.for.raw.primitives'] && isWrapper(type) ? unwrapped(type) : this.#message(type);
  }

  #message(type: DescMessage): MappedType<ReflectMessage> {
    return this.#expansion.enter(type, () => {
      const unions = type.oneofs.flatMap((oneof, at) =>
        this.#config['flatten.unions'] ? oneof.fields.map((field) => this.#field(field)) : this.#union(oneof, at),
      );
      const others = type.fields.filter(({ oneof }) => oneof === undefined).map((field) => this.#field(field));
      return structOf(this.#nameOf(type), [...unions, ...others]);
    });
  }

  #union(oneof: DescOneof, position: number): MappedField {
    const name = this.#config['enhanced.protobuf.schema.support'] ? `${oneof.parent.typeName}.${oneof.name}` : oneof.name;
    const { schema, convert } = structOf(
      UNION + name,
      oneof.fields.map((field) => this.#field(field)),
    );
    return {
      name: this.#config['generate.index.for.unions'] ? `${oneof.name}_${position}` : oneof.name,
      schema: { ...schema, optional: true },
      convert: (message) => (message.oneofCase(oneof) === undefined ? null : convert(message)),
    };
  }

  #field(field: DescField): MappedField {
    const config = this.#config;
    const { schema, convert } = this.#expansion.enter(field, () => this.#collection(field) ?? this.#item(field));
    const hasKeyword =
      field.presence === FeatureSet_FieldPresence.EXPLICIT && (field.proto.proto3Optional || config['optional.for.proto2']);
    const mayBeUnset = field.oneof !== undefined || (!config['generate.struct.for.nulls'] && (field.fieldKind === 'message' || hasKeyword));
    return {
      name: field.name,
      schema: this.#tagged(schema, field.number, mayBeUnset || field.fieldKind !== 'scalar'),
      convert: (message) => (mayBeUnset && !message.isSet(field) ? null : convert(message.get(field))),
    };
  }

  /**
   * Adds the Protobuf field number to a field's schema, and decides whether the field is optional. Without `optional.for.nullables` or
   * `wrapper.for.nullables`, every field is optional, because the message cannot show which fields may have been null.
   */
  #tagged(schema: Schema, tag: number, mayBeNull: boolean): Schema {
    const isOptional = mayBeNull || !(this.#config['optional.for.nullables'] || this.#config['wrapper.for.nullables']);
    return withParameters({ ...schema, ...(isOptional && { optional: true }) }, { [TAG]: String(tag) });
  }

  #collection(field: DescField): MappedType | undefined {
    if (field.fieldKind === 'map') {
      const key = scalarOf(field.mapKey, {});
      const item = this.#item(field);
      const name = this.#config['enhanced.protobuf.schema.support'] ? `${field.parent.typeName}.${field.name}` : field.name;
      return {
        schema: {
          type: 'map',
          name,
          keys: this.#tagged(key.schema, 1, false),
          values: this.#tagged(item.schema, 2, field.mapKind !== 'scalar'),
        },
        convert: (map: Iterable<[unknown, unknown]>) =>
          new Map(mapItems(map, (each) => [key.convert(each[0]), item.convert(each[1])] as const)),
      };
    }
    if (field.fieldKind !== 'list') return undefined;
    const item = this.#item(field);
    const convert = (list: Iterable<unknown>) => mapItems(list, item.convert);
    const [key, value, third] = item.schema.fields ?? [];
    const isEntry = field.message?.name.endsWith('Entry') && key?.name === 'key' && value?.name === 'value' && third === undefined;
    if (!isEntry) return { schema: { type: 'array', items: { ...item.schema, optional: true } }, convert };
    const name = item.schema.name?.replace(/\w+$/, (last) =>
      last
        .slice(0, -'Entry'.length)
        .replace(/\B[A-Z]/g, '_$&')
        .toLowerCase(),
    );
    return {
      schema: { type: 'map', name, keys: key.schema, values: value.schema },
      convert: (list: Iterable<unknown>) =>
        new Map((convert(list) as { key: Value; value: Value }[]).map((each) => [each.key, each.value])),
    };
  }

  #item(field: DescField): MappedType {
    if (field.enum !== undefined) return this.#enum(field.enum);
    const params = paramsOf(field, this.#registry);
    if (field.message === undefined) return withConnectNames(scalarOf(field.scalar, params), params);
    const unwraps = this.#config['wrapper.for.nullables'] || this.#config['wrapper.for.raw.primitives'];
    if (unwraps && isWrapper(field.message)) return unwrapped(field.message);
    const logical = logicalMessageOf(field.message);
    if (logical === undefined) return this.#message(field.message);
    if (logical.kind === 'time' || logical.kind === 'timestamp') return timeOf(logical, logical.kind, this.#config['time.precision.mode']);
    const { scale = '0', precision } = params;
    const digits = logical.kind === 'decimal' ? { scale, ...(precision !== undefined && { [PRECISION]: precision }) } : {};
    return {
      schema: withParameters(logicalSchema(logical.kind), digits),
      convert: (each: ReflectMessage) => logical.valueOf(each.message),
    };
  }

  #enum(type: DescEnum): MappedType {
    const symbols = Object.fromEntries(type.values.map(({ name, number }) => [`${ENUM}.${name}`, String(number)]));
    const described = { name: this.#nameOf(type), parameters: { [ENUM]: type.name, ...symbols } };
    if (this.#config['int.for.enums']) return { schema: { type: 'int32', ...described }, convert: (number: number) => number };
    return { schema: { type: 'string', ...described }, convert: symbolFinder(type) };
  }

  #nameOf({ name, typeName }: DescMessage | DescEnum): string {
    return this.#config['enhanced.protobuf.schema.support'] ? typeName : name;
  }
}

function structOf(name: string, members: readonly MappedField[]): MappedType<ReflectMessage> {
  const names = members.map((member) => member.name);
  if (new Set(names).size < names.length) throw new UnsupportedSchema();
  const read = structReader(
    names,
    members.map(({ convert }) => convert as (message: ReflectMessage) => ModelValue),
  );
  return {
    schema: { type: 'struct', name, fields: members.map(({ name, schema }) => ({ name, schema })) },
    convert: (each) => read(each) as Value,
  };
}

function timeOf(
  logical: LogicalMessage,
  kind: 'time' | 'timestamp',
  mode: ProtobufConfig['time.precision.mode'],
): MappedType<ReflectMessage> {
  if (mode === 'isostring') {
    const [name, zone] = kind === 'time' ? ['IsoTime', 'Z'] : ['ZonedTimestamp', ''];
    const convert = ({ message }: ReflectMessage) => {
      const text = timeText({ kind, unit: 'nanos' }, nanosOf(logical, message));
      return text === undefined ? refuse('a time before 24:00', message) : text + zone;
    };
    return { schema: { type: 'string', name: `io.debezium.time.${name}`, version: 1 }, convert };
  }
  const convert = ({ message }: ReflectMessage) => {
    if (mode === 'connect' || extraNanosOf(message) === 0) return logical.valueOf(message);
    throw new Mismatch(
      "the time has digits below a millisecond. Set the converter's time.precision.mode to isostring to keep them, or to connect to drop them",
    );
  };
  return { schema: logicalSchema(kind), convert };
}

function withConnectNames({ schema, convert }: MappedType, params: Readonly<Record<string, string>>): MappedType {
  const { name, parameters } = connectNamesIn(params);
  return { schema: withParameters({ ...schema, ...(name !== undefined && { name }) }, parameters), convert };
}

function unwrapped({ fields }: DescMessage): MappedType<ReflectMessage> {
  const [field] = fields;
  if (field?.fieldKind !== 'scalar') throw new UnsupportedSchema();
  const { schema, convert } = scalarOf(field.scalar, {});
  return { schema, convert: (message) => convert(message.get(field)) };
}

function scalarOf(scalar: ScalarType, params: Readonly<Record<string, string>>): MappedType {
  const name = ScalarType[scalar].toLowerCase();
  const convert = (value: unknown) => value as Value;
  if (!/\d/.test(name)) return { schema: { type: name === 'bool' ? 'boolean' : (name as SchemaType) }, convert };
  const narrow = params['connect.type'];
  const isInt32 = /^(?:s?int|sfixed)32$/.test(name);
  if (isInt32 && (narrow === 'int8' || narrow === 'int16')) return { schema: { type: narrow }, convert };
  const schema = withParameters({ type: isInt32 ? 'int32' : 'int64' }, name.startsWith('int') ? {} : { [TYPE]: name });
  return { schema, convert: name.endsWith('32') ? convert : signed64 };
}

function signed64(value: bigint): Value {
  return isInteger(BigInt(value), 64) ? int64Of(BigInt(value)) : refuse('a number below 2^63, which is all that an int64 holds', value);
}
