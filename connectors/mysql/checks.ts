/** How the server itself says what a column holds, so that `flotilla connect verify` does not depend on the codecs in `types/`. */
import type { ComparedType, Schema } from 'flotilla/connect';
import type { ColumnCheck } from '../common/debezium/source-table.ts';
import type { Config } from './config.ts';
import { quoted } from './connection.ts';
import type { Column, DataType } from './ddl/index.ts';
import type { Flavor } from './gtids.ts';
import { isBinary, isShape } from './types/cell.ts';

/** The types whose text means more than its characters. */
const KINDS: Partial<Record<DataType, Exclude<ComparedType['kind'], 'list' | 'map' | 'struct'>>> = {
  tinyint: 'number',
  smallint: 'number',
  mediumint: 'number',
  int: 'number',
  bigint: 'number',
  decimal: 'number',
  year: 'number',
  json: 'json',
  date: 'date',
  time: 'time',
  datetime: 'timestamp',
  timestamp: 'instant',
};

/** Returns the check of a column whose record has `schema`. */
export function checkOf({ name, type }: Column, schema: Schema, config: Config, flavor: Flavor): ColumnCheck {
  const column = quoted(name);
  if (isShape(type)) return checkOfShape(column, type === 'point', flavor);
  if (isBinary(type)) return checkOfBytes(column, config['binary.handling.mode']);
  if (type === 'bit') return { selection: `BIN(${column})`, type: { kind: 'bits' } };
  // The server prints a FLOAT, the elements of a VECTOR, and a DOUBLE with a declared scale, with too few digits.
  if (type === 'float' || type === 'double')
    return { selection: `${column} + 0e0`, type: { kind: schema.type === 'float' ? 'float' : 'number' } };
  if (type === 'vector') {
    const parse = (hex: string) => [...new Float32Array(Uint8Array.fromHex(hex).buffer)];
    return { selection: `HEX(${column})`, type: { kind: 'list', items: { kind: 'float' } }, parse };
  }
  return { selection: column, type: { kind: KINDS[type] ?? 'text' } };
}

function checkOfBytes(column: string, mode: Config['binary.handling.mode']): ColumnCheck {
  const hex = `LOWER(HEX(${column}))`;
  if (mode === 'bytes') return { selection: hex, type: { kind: 'bytes' }, parse: (text) => Uint8Array.fromHex(text) };
  const base64 = `REPLACE(TO_BASE64(${column}), CHAR(10 USING ascii), '')`;
  const selections = { hex, base64, 'base64-url-safe': `REPLACE(REPLACE(${base64}, '+', '-'), '/', '_')` };
  return { selection: selections[mode], type: { kind: 'text' } };
}

/** The server gives a JSON list of the shape's well-known binary, its SRID, and a point's coordinates. */
function checkOfShape(column: string, isPoint: boolean, flavor: Flavor): ColumnCheck {
  // Without an SRID, MySQL leaves the coordinates in their stored order.
  const shape = flavor === 'mysql' ? `ST_SRID(${column}, 0)` : column;
  const numbers = [`ST_SRID(${column})`, ...(isPoint ? [`ST_X(${shape})`, `ST_Y(${shape})`] : [])];
  // The existing rows of a table have no bytes in a NOT NULL column that was added later, and the server's functions refuse that.
  const empty = `JSON_ARRAY('', ${numbers.map(() => 0)})`;
  return {
    selection: `CASE WHEN LENGTH(${column}) = 0 THEN ${empty} WHEN LENGTH(${column}) > 0 THEN JSON_ARRAY(HEX(ST_AsBinary(${shape})), ${numbers}) END`,
    type: { kind: 'json' },
    extract(value) {
      const { wkb, srid, x, y } = value as { wkb: Uint8Array; srid: number | null; x: number; y: number };
      return JSON.stringify([wkb.toHex().toUpperCase(), srid ?? 0, ...(isPoint ? [x, y] : [])]);
    },
  };
}
