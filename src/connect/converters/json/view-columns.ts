/** Gives the rows of a materialized view a schema, from the header in which the view names the types of its columns. */
import { isSameBytes } from '../../../base/bytes.ts';
import { isObject } from '../../../base/json/exact.ts';
import { type JsonPath, parseJsonNulls } from '../../../contracts/json-nulls.ts';
import { Mismatch } from '../../../schema/mismatch.ts';
import type { Decimal } from '../../../values/decimal.ts';
import { parseText } from '../../../values/json/format.ts';
import { utf8Of } from '../../../values/primitives.ts';
import { refuse } from '../../../values/refusals.ts';
import type { Data, Schema, Struct, Value } from '../../api/record.ts';
import { dataError } from '../fit.ts';
import { logicalSchema, PRECISION } from '../registry/mapping.ts';
import { jsonReader, type Read, type ReadStyle } from './read.ts';
import { natural } from './write.ts';

const debezium = (type: Schema['type'], name: string): Schema => ({ type, name: `io.debezium.${name}`, version: 1 });
const JSON_TEXT = debezium('string', 'data.Json');
const ANY_DECIMAL: Schema = {
  ...debezium('struct', 'data.VariableScaleDecimal'),
  fields: [
    { name: 'scale', schema: { type: 'int32' } },
    { name: 'value', schema: { type: 'bytes' } },
  ],
};

/** The schemas of the scalars in `ColumnType`, except for a decimal with a fixed scale. */
const SCALARS = new Map<unknown, Schema>([
  ...(['boolean', 'int32', 'int64', 'double', 'string', 'bytes'] as const).map((type) => [type, { type }] as const),
  ...(['date', 'time', 'timestamp'] as const).map((kind) => [kind, logicalSchema(kind)] as const),
  ['local-timestamp', debezium('int64', 'time.Timestamp')],
  ['iso-timestamp', debezium('string', 'time.ZonedTimestamp')],
  ['iso-local-timestamp', debezium('string', 'time.IsoTimestamp')],
  ['uuid', debezium('string', 'data.Uuid')],
  ['json', JSON_TEXT],
  ['numeric', ANY_DECIMAL],
]);

const readDecimal = jsonReader({ ...logicalSchema('decimal'), parameters: { scale: '0' } }, { replacesNull: false });

const STYLE: ReadStyle = {
  replacesNull: false,
  special({ name }) {
    if (name === JSON_TEXT.name) return (json) => natural.of(undefined)(json as Value);
    if (name !== ANY_DECIMAL.name) return undefined;
    return (json) => {
      const decimal = readDecimal(json) as Decimal;
      return { scale: decimal.scale, value: decimal.toBytes() };
    };
  },
};

/** The most headers that are remembered. A task reads few views, and each has one header until it is replaced. */
const CACHED_HEADERS = 100;

export class ViewRowReader {
  #known: { readonly header: Uint8Array; readonly schema: Schema; readonly read: Read }[] = [];

  /**
   * Converts a row of plain JSON.
   * @param jsonNulls the value of the header that says which nulls are JSON's, if the record has it.
   * @throws DataError if a header or the row is not one of a view
   */
  read(header: Uint8Array, row: Value, jsonNulls?: Uint8Array | null): Data {
    try {
      const { schema, read } = this.#known.find((each) => isSameBytes(each.header, header)) ?? this.#compile(header);
      const value = read(row);
      if (!jsonNulls) return { schema, value };
      const isNamed = parseJsonNulls(utf8Of(jsonNulls)) ?? refuse("a list of the paths of JSON's nulls", utf8Of(jsonNulls));
      return { schema, value: withJsonNulls(value, schema, [], isNamed) };
    } catch (error) {
      throw dataError(error instanceof SyntaxError ? new Mismatch("the header with the columns' types is not JSON") : error);
    }
  }

  #compile(header: Uint8Array) {
    const schema = { ...schemaOf(parseText(utf8Of(header))), optional: false };
    const compiled = { header: Uint8Array.from(header), schema, read: jsonReader(schema, STYLE) };
    this.#known = [compiled, ...this.#known.slice(0, CACHED_HEADERS - 1)];
    return compiled;
  }
}

/** Returns a copy of a value that has the text `null` at each named place of the type JSON. */
function withJsonNulls(value: Value, { name, items, fields }: Schema, path: JsonPath, isNamed: (path: JsonPath) => boolean): Value {
  if (value === null) return name === JSON_TEXT.name && isNamed(path) ? 'null' : null;
  const partOf = (part: Value, schema: Schema, step: string | number) => withJsonNulls(part, schema, [...path, step], isNamed);
  if (items !== undefined) return (value as Value[]).map((item, at) => partOf(item, items, at));
  if (fields === undefined) return value;
  return Object.fromEntries(fields.map((field) => [field.name, partOf((value as Struct)[field.name] as Value, field.schema, field.name)]));
}

function schemaOf(type: unknown): Schema {
  if (Array.isArray(type)) return { type: 'array', optional: true, items: schemaOf(type[0]) };
  if (isObject(type))
    return { type: 'struct', optional: true, fields: Object.entries(type).map(([name, inner]) => ({ name, schema: schemaOf(inner) })) };
  const [, precision = '', scale] = /^decimal\((\d+),(\d+)\)$/.exec(String(type)) ?? [];
  const scalar = scale === undefined ? SCALARS.get(type) : { ...logicalSchema('decimal'), parameters: { scale, [PRECISION]: precision } };
  return { ...(scalar ?? refuse("the type of a view's column", type)), optional: true };
}
