/**
 * `flotilla/client/schemas`: serdes of the schema registry. They write and read what Confluent's serializers do.
 *
 * The first `send` to a topic registers the schema or looks it up, and throws `IncompatibleSchemaError` if the subject refuses it. Readers fetch
 * the schema that a record was written with before they hand the record out. If the serde can't read it, `record.value` throws `RecordTypeError`.
 */
import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { optionalPackage } from '../../platform/optional-package.ts';
import { readStrictly } from '../admin/input.ts';
import { objectLike, refused } from '../options/values.ts';
import type { Serde } from '../topics/serdes.ts';
import { avroSerdeFormat } from './avro.ts';
import { jsonSerdeFormat } from './json-schema.ts';
import { protobufSerdeFormat } from './protobuf.ts';
import { ownSchema, type ReferencedSchema, referenceList, registrySerde, type SchemaSerdeOptions, serdeReads } from './serde.ts';

export type { ReferencedSchema, SchemaSerdeOptions };

export interface JsonSchemaOptions extends SchemaSerdeOptions {
  /** The schemas that this one uses. Default: none. */
  readonly references?: readonly ReferencedSchema[] | undefined;
}

export interface AvroOptions extends JsonSchemaOptions {
  /** The options of avsc's `Type.forSchema`, such as `logicalTypes` and `wrapUnions`. Default: none. */
  readonly avsc?: object | undefined;
}

/**
 * Avro, with the package `avsc`. Records of older and newer versions are read in the shape of this schema. `T` is a promise of yours.
 *
 * ```ts
 * const orders = defineTopic('orders', { key: string(), value: avro<Order>(orderSchema) });
 * ```
 * @param schema the text, or the parsed JSON
 * @throws FlotillaError INVALID_SCHEMA, INVALID_REQUEST (an option is wrong, or avsc is not installed)
 */
export function avro<T = unknown>(schema: string | object, options?: AvroOptions): Serde<T> {
  const typeOptions = (value: unknown, name: string) => objectLike(value, name, '{ logicalTypes }');
  const read = readStrictly<AvroOptions>('options', options, { ...serdeReads, references: referenceList, avsc: typeOptions });
  return registrySerde(avroSerdeFormat(optionalPackage('avsc', 'avro()'), ownSchema(schema, read.references), read.avsc), read);
}

/**
 * JSON Schema. One with `pattern` or `patternProperties` needs the package `re2js`.
 * Values are checked when they are sent and when they are read. `T` is a promise of yours.
 * @param schema the text, or the parsed JSON
 * @throws FlotillaError INVALID_SCHEMA, INVALID_REQUEST (an option is wrong, or re2js is not installed)
 */
export function jsonSchema<T = unknown>(schema: string | object, options?: JsonSchemaOptions): Serde<T> {
  if ('~standard' in Object(schema)) throw refused('the schema', 'a JSON Schema, as z.toJSONSchema() makes one', schema);
  const read = readStrictly<JsonSchemaOptions>('options', options, { ...serdeReads, references: referenceList });
  const re2 = () => optionalPackage<typeof import('re2js')>('re2js', 'a JSON Schema with patterns').RE2JS;
  return registrySerde(jsonSerdeFormat(re2, ownSchema(schema, read.references)), read);
}

/**
 * Messages of a schema that protoc-gen-es generated. The message's file is the schema. Each file that it imports is a reference, with the
 * file's name as its subject.
 * @throws FlotillaError INVALID_REQUEST
 */
export function protobuf<Schema extends DescMessage>(
  schema: Schema,
  options?: SchemaSerdeOptions,
): Serde<MessageShape<Schema>, MessageInitShape<Schema>> {
  if (schema?.kind !== 'message')
    throw refused('the schema', "a message's schema that protoc-gen-es generated, such as OrderSchema", schema);
  return registrySerde(protobufSerdeFormat(schema), readStrictly<SchemaSerdeOptions>('options', options, serdeReads));
}
