/** Gives the rows of a materialized view a schema, from the header in which the view names the types of its columns. */
import { isSameBytes } from '../../../base/bytes.ts';
import { isObject } from '../../../base/json/exact.ts';
import { Mismatch } from '../../../schema/mismatch.ts';
import type { Decimal } from '../../../values/decimal.ts';
import { parseText } from '../../../values/json/format.ts';
import { utf8Of } from '../../../values/primitives.ts';
import { refuse } from '../../../values/refusals.ts';
import type { Data, Schema, Value } from '../../api/record.ts';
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

  /** Converts a row of plain JSON. @throws DataError if the header or the row is not one of a view */
  read(header: Uint8Array, row: Value): Data {
    try {
      const { schema, read } = this.#known.find((each) => isSameBytes(each.header, header)) ?? this.#compile(header);
      return { schema, value: read(row) };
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

function schemaOf(type: unknown): Schema {
  if (Array.isArray(type)) return { type: 'array', optional: true, items: schemaOf(type[0]) };
  if (isObject(type))
    return { type: 'struct', optional: true, fields: Object.entries(type).map(([name, inner]) => ({ name, schema: schemaOf(inner) })) };
  const [, precision = '', scale] = /^decimal\((\d+),(\d+)\)$/.exec(String(type)) ?? [];
  const scalar = scale === undefined ? SCALARS.get(type) : { ...logicalSchema('decimal'), parameters: { scale, [PRECISION]: precision } };
  return { ...(scalar ?? refuse("the type of a view's column", type)), optional: true };
}
