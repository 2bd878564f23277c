/** Derives stored types from the schemas that Connect's JSON converter writes into its envelope. */
import type { JsonNode, JsonObject } from '../../../base/json/tree.ts';
import { MAX_DIGITS } from '../../../values/decimal.ts';
import { arrayOf, BIGINT, BOOLEAN, BYTES, DOUBLE, decimalOf, INTEGER, JSON_TYPE, mapOf, REAL, STRING, structOf } from '../../types.ts';
import { CONNECT_NAMES, type StoredType } from '../codec.ts';
import { storedStyle } from '../json-forms.ts';
import { exactStyle, type JsonReader } from '../json-text.ts';
import { withConnectNames } from './native-texts.ts';

const SCALARS = new Map<JsonNode | undefined, StoredType>([
  ['boolean', BOOLEAN],
  ['int8', INTEGER],
  ['int16', INTEGER],
  ['int32', INTEGER],
  ['int64', BIGINT],
  ['float', REAL],
  ['double', DOUBLE],
  ['string', STRING],
  ['bytes', BYTES],
]);
const TIME_KINDS = ['DATE', 'TIME', 'TIMESTAMP'] as const;

/** Returns the type that a schema describes, or undefined if the JSON is not one of Connect's schemas. */
export function storedTypeOf(schema: JsonNode | undefined): StoredType | undefined {
  if (!(schema instanceof Map)) return undefined;
  const type = physicalTypeOf(schema);
  const name = schema.get('name');
  if (type === undefined) return undefined;
  if (name === CONNECT_NAMES.DECIMAL) return decimalTypeOf(schema);
  const kind = TIME_KINDS.find((each) => CONNECT_NAMES[each] === name);
  return kind === undefined ? withConnectNames(type, name, schema.get('parameters')) : { kind };
}

/** The style for reading a payload as its stored type. A decimal may be base64 or a number, and no integer is truncated. */
export function payloadStyle(type: StoredType, usual: JsonReader): JsonReader {
  return type.form === 'base64' ? storedStyle(type, usual) : exactStyle(type, usual);
}

function physicalTypeOf(schema: JsonObject): StoredType | undefined {
  const type = schema.get('type');
  const partOf = (part: JsonNode | undefined) => storedTypeOf(part) ?? JSON_TYPE;
  if (type === 'array') return arrayOf(partOf(schema.get('items')));
  // A map whose keys are not strings is written as a list of pairs. SQL has no such map, so it stays JSON.
  if (type === 'map') return partOf(schema.get('keys')).kind === 'STRING' ? mapOf(STRING, partOf(schema.get('values'))) : JSON_TYPE;
  if (type !== 'struct') return SCALARS.get(type);
  const fields = schema.get('fields');
  if (!Array.isArray(fields)) return undefined;
  const columns = fields.flatMap((field) => {
    const name = field instanceof Map ? field.get('field') : undefined;
    return typeof name === 'string' ? { name, type: partOf(field) } : [];
  });
  return structOf(columns);
}

function decimalTypeOf(schema: JsonObject): StoredType {
  const parameters = schema.get('parameters');
  const scale = Number(parameters instanceof Map ? parameters.get('scale') : undefined);
  return Number.isInteger(scale) && Math.abs(scale) <= MAX_DIGITS ? { ...decimalOf(MAX_DIGITS, scale), form: 'base64' } : BYTES;
}
