/** Fills a Protobuf message from Connect's data. Fields are matched by their names, so the message may come from any schema. */
import { create, type DescEnum, type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { isFieldError, type ReflectList, type ReflectMap, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { Mismatch, within } from '../../../schema/mismatch.ts';
import { isWrapper, logicalMessageOf } from '../../../values/protobuf/confluent.ts';
import { mapItems, mismatch, refuse } from '../../../values/refusals.ts';
import { isInteger } from '../../../values/scalars.ts';
import type { Field, Schema, Struct, Value } from '../../api/record.ts';
import { isStruct, kindOf, mapOf, ownOnly, withDefault } from '../fit.ts';
import type { ProtobufConfig } from '../registry/keys.ts';
import { entryFields } from '../registry/mapping.ts';
import { isUnion } from './messages.ts';
import { protoName } from './to-proto.ts';

/** Writes a non-null value into a message. */
type Fill = (message: ReflectMessage, value: Value) => void;

/** Returns a function that builds a message from a value. That function throws a `Mismatch` if the value does not fit. */
export function messageBuilder(schema: Schema, type: DescMessage, config: ProtobufConfig): (value: Value) => ReflectMessage {
  const logical = logicalMessageOf(type);
  if (logical?.kind === kindOf(schema)) return (value) => reflect(type, create(type, logical.membersOf(value)));
  const isWrapped = schema.type !== 'struct' && isWrapper(type);
  if (schema.type !== 'struct' && !isWrapped) throw new Mismatch(`a ${kindOf(schema)} cannot be written as the message ${type.typeName}`);
  const fill = structFiller(isWrapped ? [{ name: 'value', schema }] : (schema.fields ?? []), type, config);
  return (value) => {
    const message = reflect(type);
    fill(message, isWrapped ? { value } : value);
    return message;
  };
}

/** Returns a function that copies a struct's fields into a message. A field that the message lacks is left out. */
function structFiller(fields: readonly Field[], type: DescMessage, config: ProtobufConfig): Fill {
  const byName = new Map(type.fields.map((field) => [field.name, field]));
  const members = fields.flatMap(({ name, schema }) => {
    const field = byName.get(protoName(name, config));
    const fill = isUnion(schema) ? structFiller(schema.fields ?? [], type, config) : field && fieldFiller(schema, field, config);
    if (fill === undefined) return [];
    const checked = withDefault(schema, !config['ignore.default.for.nullables'], nullChecker(schema, field, config));
    return { name, fill, checked: ownOnly(name, checked) };
  });
  return (message, given) => {
    const struct: Struct = isStruct(given) ? given : refuse('a struct', given);
    for (const { name, fill, checked } of members) {
      try {
        const value = checked(struct[name] as Value);
        if (value !== null) fill(message, value);
      } catch (error) {
        throw within(name, isFieldError(error) ? mismatch("the type of the message's field", struct[name]) : error);
      }
    }
  };
}

/**
 * Returns a function that passes a value on, and refuses a null that the field cannot hold. A list or a plain scalar that is not set reads
 * as empty or zero, which is accepted only from a user who has set `optional.for.nullables`.
 */
function nullChecker(schema: Schema, field: DescField | undefined, config: ProtobufConfig): (value: Value) => Value {
  if (!schema.optional) return (value) => value ?? refuse('a value', null);
  const holdsNull = field === undefined || field.presence !== FeatureSet_FieldPresence.IMPLICIT;
  if (holdsNull || config['optional.for.nullables'] !== undefined) return (value) => value ?? null;
  return (value) => {
    if (value !== null && value !== undefined) return value;
    throw new Mismatch('this field of Protobuf cannot be null. Use Avro or JSON, or set optional.for.nullables=true to write it as empty');
  };
}

function fieldFiller(schema: Schema, field: DescField, config: ProtobufConfig): Fill {
  const { type, values } = schema;
  if (field.fieldKind === 'map' && type === 'map') {
    const item = itemConverter(values as Schema, field, config);
    const key = scalarConverter(field.mapKey);
    return (message, value) =>
      void mapItems(mapOf(value), (entry) => (message.get(field) as ReflectMap).set(key(entry[0]), item(entry[1])));
  }
  if (field.fieldKind === 'map' || (field.fieldKind === 'list') !== (type === 'array' || type === 'map'))
    throw new Mismatch(`the field ${field.name} is a ${field.fieldKind} in the message, and a ${type} in the record`);
  const entry = entryFields(schema);
  const item = itemConverter(type === 'map' ? { type: 'struct', fields: entry } : (schema.items ?? schema), field, config);
  if (field.fieldKind !== 'list') return (message, value) => message.set(field, item(value));
  return (message, value) => {
    const list = message.get(field) as ReflectList;
    const items = type === 'map' ? Array.from(mapOf(value), ([key, value]) => ({ key, value })) : value;
    mapItems(Array.isArray(items) ? items : refuse('an array', value), (each: Value) => {
      if (each === null) throw new Mismatch('a list in Protobuf cannot hold null');
      list.add(item(each));
    });
  };
}

function itemConverter(schema: Schema, field: DescField, config: ProtobufConfig): (value: Value) => unknown {
  if (field.message !== undefined) return messageBuilder(schema, field.message, config);
  return field.enum === undefined ? scalarConverter(field.scalar) : enumConverter(field.enum);
}

/** Returns the converter for a scalar field. The Protobuf library checks that the value fits. */
function scalarConverter(type: ScalarType | undefined): (value: Value) => unknown {
  if (type !== ScalarType.UINT64 && type !== ScalarType.FIXED64) return (value) => value;
  return (value) => (isInteger(value, 64) ? BigInt(value) : refuse('an int64', value));
}

function enumConverter({ name, values }: DescEnum): (value: Value) => unknown {
  const numbers = new Map<Value, number>(values.map((each) => [each.name, each.number]));
  const unknown = new RegExp(`^UNKNOWN_ENUM_VALUE_${name}_(-?\\d+)$`);
  return (value) => {
    if (typeof value === 'number') return value;
    return numbers.get(value) ?? Number(unknown.exec(String(value))?.[1] ?? refuse(`a symbol of the enum ${name}`, value));
  };
}
