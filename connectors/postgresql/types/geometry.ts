/** PostgreSQL's geometric types and those of PostGIS. Most become well-known binary (WKB). */
import type { Schema } from 'flotilla/connect';
import { type Codec, fieldsOf, logical, optional } from '../../common/debezium/codec.ts';

const WKB_POINT = 1;
const WKB_LINE = 2;
const WKB_POLYGON = 3;
const HAS_SRID = 0x2000_0000;
const DOUBLE: Schema = { type: 'double' };
const STRING: Schema = { type: 'string' };
const SHAPE = { wkb: { type: 'bytes' }, srid: optional('int32') } as const;
const EXTENSIONS: Schema = { type: 'map', optional: true, keys: STRING, values: STRING };

const struct = (name: string, doc: string, fields: Record<string, Schema>, more: Partial<Schema> = { optional: true }) =>
  logical('struct', `data.geometry.${name}`, { doc, fields: fieldsOf(fields), ...more });

const POINT = struct('Point', 'Geometry (POINT)', { x: DOUBLE, y: DOUBLE, wkb: optional('bytes'), srid: optional('int32') }, {});
const GEOMETRY = struct('Geometry', 'Geometry', { ...SHAPE, extensions: EXTENSIONS }, { optional: true, version: 2 });
const GEOGRAPHY = struct('Geography', 'Geography', SHAPE, {});
const CIRCLE = struct('Circle', 'Geometry (CIRCLE)', { center: POINT, radius: DOUBLE });
const LINE = struct('Line', 'Geometry (LINE)', { a: DOUBLE, b: DOUBLE, c: DOUBLE });

const numbersOf = (text: string) => (text.match(/[^,()<>{}[\]]+/g) ?? []).map(Number);

/** Encodes a shape as little-endian WKB. `head` is the shape's type code, followed by its counts of rings and points. */
function wkbOf(head: readonly number[], coordinates: readonly number[]): Buffer {
  const wkb = Buffer.alloc(1 + 4 * head.length + 8 * coordinates.length);
  let at = wkb.writeUInt8(1);
  for (const number of head) at = wkb.writeUInt32LE(number, at);
  for (const coordinate of coordinates) at = wkb.writeDoubleLE(coordinate, at);
  return wkb;
}

function pointOf([x = 0, y = 0]: readonly number[]) {
  return { x, y, wkb: wkbOf([WKB_POINT], [x, y]), srid: null };
}

function shapeOf(type: string, coordinates: readonly number[], more: Record<string, string> = {}) {
  const head = type === 'box' || type === 'polygon' ? [WKB_POLYGON, 1] : [WKB_LINE];
  return { wkb: wkbOf([...head, coordinates.length / 2], coordinates), srid: null, extensions: new Map(Object.entries({ type, ...more })) };
}

function readBox(text: string) {
  const [x1 = 0, y1 = 0, x2 = 0, y2 = 0] = numbersOf(text);
  return shapeOf('box', [x1, y1, x1, y2, x2, y2, x2, y1, x1, y1]);
}

function readPath(text: string) {
  return shapeOf('path', numbersOf(text), { closed: String(text[0] === '(') });
}

/** A ring in WKB ends with its first point. That is added even if the polygon ends with it too, so that no two polygons look alike. */
function readPolygon(text: string) {
  const ring = numbersOf(text);
  return shapeOf('polygon', [...ring, ...ring.slice(0, 2)]);
}

function readLine(text: string) {
  const [a = 0, b = 0, c = 0] = numbersOf(text);
  return { a, b, c };
}

/** Parses a PostGIS value, whose text is extended WKB in hexadecimal, and extracts its SRID. */
function readPostgis(text: string) {
  const wkb = Buffer.from(text, 'hex');
  const int32 = (at: number) => (wkb[0] === 1 ? wkb.readInt32LE(at) : wkb.readInt32BE(at));
  return { wkb, srid: wkb.length >= 9 && int32(1) & HAS_SRID ? int32(5) : null };
}

const EMPTY_COLLECTION = '010700000000000000';

export const GEOMETRIC: Readonly<Record<string, Codec>> = {
  point: { schema: POINT, zero: '0,0', read: (text) => pointOf(numbersOf(text)) },
  box: { schema: GEOMETRY, zero: '0,0,1,1', read: readBox },
  lseg: { schema: GEOMETRY, zero: '0,0,1,0', read: (text) => shapeOf('lseg', numbersOf(text)) },
  path: { schema: GEOMETRY, zero: '0,0,1,0', absent: shapeOf('path', [0, 0, 1, 0]), read: readPath },
  polygon: { schema: GEOMETRY, zero: '0,0,1,0,0,1', read: readPolygon },
  circle: { schema: CIRCLE, zero: '0,0,0', read: (text) => ({ center: pointOf(numbersOf(text)), radius: numbersOf(text)[2] ?? 0 }) },
  line: { schema: LINE, zero: '0,1,0', read: readLine },
  geometry: { schema: GEOMETRY, zero: EMPTY_COLLECTION, read: readPostgis },
  geography: { schema: GEOGRAPHY, zero: EMPTY_COLLECTION, read: readPostgis },
};
