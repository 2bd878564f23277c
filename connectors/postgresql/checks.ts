/** How PostgreSQL itself says what a column holds, so that `flotilla connect verify` does not depend on the codecs in `types/`. */

import type { Schema, Value } from 'flotilla/connect';
import type { ColumnCheck } from '../common/debezium/source-table.ts';
import { NUMBER_AND_TIME_KINDS } from '../common/postgresql/compared-kinds.ts';
import type { ColumnType } from './catalog.ts';
import type { Config } from './config.ts';
import { checkOfShape } from './shape-checks.ts';
import { isText } from './types/index.ts';

const KINDS = new Map(Object.entries(NUMBER_AND_TIME_KINDS));
const INTERVAL_PARTS = ['year', 'month', 'day', 'hour', 'minute', 'second'];

/**
 * Returns the check of a value whose record has `schema`. There is none for other types' texts if they may be encoded as bytes are.
 * @param value The SQL expression for the value.
 */
export function checkOf(value: string, type: ColumnType, schema: Schema, config: Config): ColumnCheck | undefined {
  if (isText(type, config)) return { selection: value, type: { kind: 'text' } };
  if (type.element !== undefined && schema.items !== undefined) return checkOfArray(value, type.element, schema.items, config);
  switch (type.name) {
    case 'bytea':
      return checkOfBytes(value, config['binary.handling.mode']);
    case 'bool':
      return { selection: `${value}::boolean::int`, type: { kind: 'number' } };
    case 'money':
      return { selection: `${value}::numeric`, type: { kind: 'number' } };
    case 'hstore':
      return { selection: `to_json(${value})`, type: { kind: 'json' } };
    case 'interval':
      return { selection: isoIntervalOf(value), type: { kind: 'interval' } };
    case 'vector':
    case 'halfvec':
      return { selection: value, type: { kind: 'list', items: { kind: 'float' } }, parse: JSON.parse };
    case 'sparsevec':
      return checkOfSparseVector(value);
    default: {
      const kind = KINDS.get(type.name);
      const isEncoded = config['include.unknown.datatypes'] && config['binary.handling.mode'] !== 'bytes';
      if (kind === undefined && schema.type === 'struct') return checkOfShape(value, type.name);
      if (kind === undefined && isEncoded) return undefined;
      return { selection: value, type: { kind: kind ?? 'text' } };
    }
  }
}

function checkOfBytes(bytes: string, mode: Config['binary.handling.mode']): ColumnCheck {
  const hex = `encode(${bytes}, 'hex')`;
  if (mode === 'bytes') return { selection: hex, type: { kind: 'bytes' }, parse: (text) => Uint8Array.fromHex(text) };
  // The server breaks base64 into lines, which `translate` joins again.
  const base64 = `translate(encode(${bytes}, 'base64'), '+/' || chr(10), '${mode === 'base64' ? '+/' : '-_'}')`;
  return { selection: mode === 'hex' ? hex : base64, type: { kind: 'text' } };
}

/** The server lists the index and the value of each element, and then the dimensions. */
function checkOfSparseVector(vector: string): ColumnCheck {
  return {
    selection: `to_json(array_remove(regexp_split_to_array(${vector}::text, '[{}:,/]+'), ''))`,
    type: { kind: 'list', items: { kind: 'float' } },
    parse: JSON.parse,
    extract(value) {
      const { vector, dimensions } = value as { vector: Map<number, number>; dimensions: number };
      return [...[...vector].flat(), dimensions];
    },
  };
}

/** The server takes the array apart, and gives a list of its elements' texts. An array that is no plain list stays one text. */
function checkOfArray(array: string, element: ColumnType, schema: Schema, config: Config): ColumnCheck | undefined {
  const check = element.element === undefined ? checkOf('item', element, schema, config) : undefined;
  if (check === undefined) return undefined;
  const texts = `SELECT CASE WHEN num_nulls(item) = 0 THEN format('%s', ${check.selection}) END FROM (SELECT unnest(${array}) AS item) items`;
  const selection = `CASE WHEN array_ndims(${array}) > 1 OR array_lower(${array}, 1) <> 1 THEN to_json(${array}::text)
    WHEN ${array} IS NOT NULL THEN to_json(ARRAY(${texts})) END`;
  const parse = (json: string): NonNullable<Value> => {
    const items = JSON.parse(json) as string | (string | null)[];
    return typeof items === 'string' ? items : items.map((text) => (text === null ? null : (check.parse?.(text) ?? text)));
  };
  const { extract: extractItem } = check;
  const extract = extractItem && ((items: Value) => (items as Value[]).map((item) => (item === null ? null : extractItem(item))));
  return { selection, type: { kind: 'list', items: check.type }, parse, extract };
}

function isoIntervalOf(interval: string): string {
  const parts = INTERVAL_PARTS.map((part) => `extract(${part} FROM ${interval})::numeric`);
  return `CASE WHEN isfinite(${interval}) THEN format('P%sY%sM%sDT%sH%sM%sS', ${parts}) ELSE ${interval}::text END`;
}
