/** The formats PROTOBUF and PROTOBUF_NOSR, by the rules of Confluent's converter, through which ksqlDB reads and writes them. */

import { type DescEnum, type DescField, type DescMessage, type Registry, ScalarType } from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { byIdentity } from '../../base/cache.ts';
import { sentenceOf } from '../../base/errors.ts';
import type { ProtobufCodec } from '../../schema/protobuf/codec.ts';
import type { ProtobufSchema } from '../../schema/protobuf/format.ts';
import { readIndexes } from '../../schema/protobuf/message-indexes.ts';
import { checkWire } from '../../schema/protobuf/wire-check.ts';
import {
  connectNamesIn,
  extraNanosOf,
  isWrapper,
  logicalMessageOf,
  nanosOf,
  paramsOf,
  symbolFinder,
} from '../../values/protobuf/confluent.ts';
import { refuse } from '../../values/refusals.ts';
import { RowError } from '../errors.ts';
import { type SqlType, STRING, type Struct, type Value } from '../types.ts';
import { ABSENT_BYTES } from './absent-bytes.ts';
import { type Codec, type SchemaFormatSupport, storedDecimal } from './codec.ts';
import { withConnectNames } from './connect/native-texts.ts';
import { generateProtoFile } from './protobuf-schema.ts';
import {
  type FieldCodec,
  listFieldCodec,
  type MessageCodec,
  mapFieldCodec,
  messageCodec,
  nestedMessageCodec,
  scalarCodec,
  singleFieldCodec,
  skippedFieldCodec,
  type ValueCodec,
} from './protobuf-wire.ts';
import { lenientText } from './scalars.ts';
import { SchemaWalk } from './schema-walk.ts';

/** The most fields, set or not, in all messages of one record. A struct holds every field, so a small record can be large in memory. */
const MAX_FIELDS = 1_000_000;

export const protobufDialect: SchemaFormatSupport = {
  describe: generateProtoFile,
  codecsOf(parsed) {
    const schema = (parsed as ProtobufSchema).codec();
    const codecFor = byIdentity((message: DescMessage) => createCodec(schema, message));
    return { named: (fullName) => codecFor(schema.messageNamed(fullName)), of: (body) => codecFor(schema.open(body).message) };
  },
};

function createCodec(schema: ProtobufCodec, descriptor: DescMessage): Codec {
  const mapping = new ProtobufMapping(schema.registry);
  const message = mapping.message(descriptor) as MessageCodec;
  const prefix = schema.prefixOf(descriptor.typeName);
  return {
    type: message.type,
    name: descriptor.typeName,
    isRecursive: mapping.walk.isRecursive,
    read(body) {
      const bytes = body.subarray(readIndexes(body)?.length);
      const { mismatch, declaredFields } = checkWire(schema.registry, descriptor, bytes);
      if (mismatch !== undefined) throw new RowError(`The bytes do not fit their schema: ${mismatch}`);
      if (declaredFields > MAX_FIELDS) throw new RowError(`The record's messages have more than ${MAX_FIELDS} fields, set or not.`);
      try {
        return message.decode(new BinaryReader(bytes, (text) => lenientText(text)), bytes.length);
      } catch (error) {
        // The library rejects some overlong varints that `checkWire` accepts.
        throw error instanceof Error ? new RowError(`The bytes are not Protobuf: ${sentenceOf(error)}`) : error;
      }
    },
    write(value) {
      const output = new BinaryWriter().raw(prefix);
      message.encode(output, value as Struct);
      return output.finish();
    },
  };
}

/** Builds the codecs for Protobuf's message descriptors. `walk` bounds the work, and cuts off messages that contain themselves. */
class ProtobufMapping {
  readonly walk = new SchemaWalk();
  readonly #registry: Registry;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /** Returns the codec for a message, or undefined for a recursive occurrence inside the message itself. */
  message(descriptor: DescMessage): MessageCodec | undefined {
    const member = (field: DescField) => ({
      ...this.#member(field),
      oneof: field.oneof && `${field.oneof.name}_${descriptor.oneofs.indexOf(field.oneof)}`,
    });
    return this.walk.enter(descriptor, () =>
      messageCodec(descriptor.fields.map((field) => this.walk.enter(field, () => member(field)) as FieldCodec)),
    );
  }

  #member(field: DescField): FieldCodec {
    const { name, number, message, presence } = field;
    const [key, value, third] = message?.fields ?? [];
    // Confluent writes a map as a list of messages with `key` and `value`, whose name ends in Entry.
    const isEntry = message?.name.endsWith('Entry') && key?.name === 'key' && value?.name === 'value' && third === undefined;
    if (field.fieldKind === 'list' && isEntry) {
      const entry = this.walk.enter(message?.proto, () => [this.#member(key), this.#member(value)] as const);
      return entry === undefined ? skippedFieldCodec(name, number) : mapFieldCodec(name, number, ...entry);
    }
    const item = 'delimitedEncoding' in field && field.delimitedEncoding ? undefined : this.#item(field);
    if (item === undefined) return skippedFieldCodec(name, number);
    if (field.fieldKind === 'list') return listFieldCodec(name, number, item, field.packed);
    if (field.fieldKind === 'map')
      return mapFieldCodec(
        name,
        number,
        singleFieldCodec('key', 1, scalarCodec(field.mapKey), 'implicit'),
        singleFieldCodec('value', 2, item, 'implicit'),
      );
    const { IMPLICIT, LEGACY_REQUIRED } = FeatureSet_FieldPresence;
    return singleFieldCodec(
      name,
      number,
      item,
      presence === IMPLICIT ? 'implicit' : presence === LEGACY_REQUIRED ? 'required' : 'explicit',
    );
  }

  #item(field: DescField): ValueCodec | undefined {
    if (field.enum !== undefined) return enumCodec(field.enum);
    if (field.message === undefined) {
      const scalar = scalarCodec(field.scalar);
      const { name, parameters } = connectNamesIn(paramsOf(field, this.#registry));
      return { ...scalar, type: withConnectNames(scalar.type, name, new Map(Object.entries(parameters))) };
    }
    const message = this.message(field.message);
    if (message === undefined) return undefined;
    if (isWrapper(field.message) && message.type.kind === 'STRUCT') {
      const unwrapped = ({ value = null }: Struct) => (value === ABSENT_BYTES ? new Uint8Array(0) : value);
      return nestedMessageCodec(message, message.type.fields[0]?.type, unwrapped, (value) => ({ value }));
    }
    const logical = logicalMessageOf(field.message);
    const type = logical?.kind === 'decimal' ? this.#decimal(field) : logical && ({ kind: logical.kind.toUpperCase() } as SqlType);
    if (logical === undefined || type === undefined) return nestedMessageCodec(message);
    const write = (value: Value) => logical.membersOf(value) as Struct;
    if (type.kind === 'TIME' || type.kind === 'TIMESTAMP') {
      const read = (members: Struct) => (extraNanosOf(members) === 0 ? logical.valueOf(members) : nanosOf(logical, members));
      return nestedMessageCodec(message, { ...type, form: 'fine' }, read, write);
    }
    const item = nestedMessageCodec(message, type, logical.valueOf, write);
    // Write a null in a list of dates as 1970-01-01, because the usual empty message is not a valid date.
    return type.kind === 'DATE' ? { ...item, write: (output, value) => item.write(output, value ?? 0) } : item;
  }

  #decimal(field: DescField): SqlType | undefined {
    const { precision, scale } = paramsOf(field, this.#registry);
    return storedDecimal(precision, scale);
  }
}

function enumCodec(type: DescEnum): ValueCodec {
  const { name, values } = type;
  const number = scalarCodec(ScalarType.INT32);
  const symbolOf = symbolFinder(type);
  const numbers = new Map<Value, number>(values.map((each) => [each.name, each.number]));
  const zero = values[0]?.name ?? '';
  return {
    type: STRING,
    wireType: number.wireType,
    zero,
    read: (input) => symbolOf(number.read(input) as number),
    write: (output, value) => number.write(output, numbers.get(value ?? zero) ?? refuse(`a symbol of the enum ${name}`, value)),
  };
}
