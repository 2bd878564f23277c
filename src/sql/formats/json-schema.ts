/** The format JSON_SR, by the rules of Confluent's converter, through which ksqlDB reads and writes it. */
import { type JsonNode, printJson } from '../../base/json/tree.ts';
import type { SchemaSource } from '../../schema/types.ts';
import type { Decimal } from '../../values/decimal.ts';
import { utf8Bytes } from '../../values/primitives.ts';
import type { SqlType, Struct, StructType, Value } from '../types.ts';
import { CONNECT_NAMES, type Codec, connectAnnotations, type SchemaFormatSupport, type StoredType, soleCodec } from './codec.ts';
import { storedStyle, untaggedWriter } from './json-forms.ts';
import { JsonSchemaTypes } from './json-schema-types.ts';
import { type JsonWriter, jsonReaderOf, jsonWriterOf, parseDocument } from './json-text.ts';
import type { Layout } from './layout.ts';
import { typeOf } from './rows.ts';
import { lenientText } from './scalars.ts';

/** For each SQL type that needs them, its `type` in JSON Schema and its `connect.type`. */
const SCALARS: Readonly<Partial<Record<SqlType['kind'], readonly [string, string]>>> = {
  INTEGER: ['integer', 'int32'],
  BIGINT: ['integer', 'int64'],
  DOUBLE: ['number', 'float64'],
  BYTES: ['string', 'bytes'],
  DECIMAL: ['number', 'bytes'],
  DATE: ['integer', 'int32'],
  TIME: ['integer', 'int32'],
  TIMESTAMP: ['integer', 'int64'],
};

export const jsonSchemaDialect: SchemaFormatSupport = { describe, codecsOf: (_, source) => soleCodec(createCodec(source)) };

function describe(layout: Layout): string {
  const type = typeOf(layout);
  const title = type.kind === 'STRUCT' && { title: layout.format.schemaFullName };
  const root = { ...nonNullSchema(type), ...title };
  return JSON.stringify(layout.isWrapped ? root : { oneOf: [{ type: 'null' }, root] });
}

function nullableSchema(type: SqlType): object {
  return { oneOf: [{ type: 'null' }, nonNullSchema(type)] };
}

function nonNullSchema(type: SqlType): object {
  if (type.kind === 'ARRAY') return { type: 'array', items: nullableSchema(type.element) };
  if (type.kind === 'MAP') return { type: 'object', 'connect.type': 'map', additionalProperties: nullableSchema(type.value) };
  if (type.kind === 'STRUCT') {
    const properties = type.fields.map((field, index) => [field.name, { 'connect.index': index, ...nullableSchema(field.type) }]);
    return { type: 'object', properties: Object.fromEntries(properties) };
  }
  const [json = type.kind.toLowerCase(), connect] = SCALARS[type.kind] ?? [];
  const title = CONNECT_NAMES[type.kind];
  return { type: json, title, ...(title !== undefined && connectAnnotations(type)), 'connect.type': connect };
}

function createCodec(source: SchemaSource): Codec {
  const types = new JsonSchemaTypes(source);
  const type = types.root();
  const read = jsonReaderOf(type, storedStyle);
  const write = jsonWriterOf(type, writeStyle);
  return {
    type,
    name: undefined,
    isRecursive: types.walk.isRecursive,
    isPlainJson: isPlain(type),
    read: (body) => read(parseDocument(lenientText(body))),
    write: (value) => utf8Bytes(write(value)),
  };
}

function isPlain(type: StoredType): boolean {
  if ((type.form !== undefined && type.form !== 'json') || type.default !== undefined) return false;
  if (type.kind === 'ARRAY' || type.kind === 'MAP') return isPlain(type.kind === 'ARRAY' ? type.element : type.value);
  return type.kind !== 'STRUCT' || type.fields.every((field) => isPlain(field.type));
}

function writeStyle(type: StoredType, usual: JsonWriter): JsonWriter {
  if (type.form === 'json') return (json) => printJson(json as JsonNode);
  if (type.form === 'base64') return (decimal) => `"${(decimal as Decimal).toBytes().toBase64()}"`;
  if (type.kind === 'MAP' && type.form === 'entries') {
    const key = jsonWriterOf(type.key, writeStyle);
    const item = jsonWriterOf(type.value, writeStyle);
    return (map) => `[${Array.from(map as Map<Value, Value>, (entry) => `{"key":${key(entry[0])},"value":${item(entry[1])}}`).join(',')}]`;
  }
  if (type.kind !== 'STRUCT') return usual;
  if (type.form === 'union') return untaggedWriter(type, writeStyle);
  const refusesNull = (field: StoredType) => field.isRequired || field.default !== undefined || field.form === 'json';
  return type.fields.some((field) => refusesNull(field.type)) ? sparseWriter(type, refusesNull) : usual;
}

/** Returns a struct's writer that replaces a null that the schema does not allow with the default, or leaves the property out. */
function sparseWriter({ fields }: StructType, refusesNull: (type: StoredType) => boolean): JsonWriter {
  const members = fields.map(({ name, type }) => {
    const { default: fallback } = type as StoredType;
    const ofNull = refusesNull(type) ? fallback !== undefined && printJson(fallback) : 'null';
    return { name, prefix: `${JSON.stringify(name)}:`, ofNull, write: jsonWriterOf(type, writeStyle) };
  });
  return (struct) => {
    const texts = members.flatMap(({ name, prefix, ofNull, write }) => {
      const value = (struct as Struct)[name] as Value;
      const text = value === null ? ofNull : write(value);
      return text === false ? [] : prefix + text;
    });
    return `{${texts.join(',')}}`;
  };
}
