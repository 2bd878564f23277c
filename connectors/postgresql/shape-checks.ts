/** Checks geometric values against the server's binary form of them. The connector reads their texts, so the two share no code. */
import type { Value } from 'flotilla/connect';
import type { ColumnCheck } from '../common/debezium/source-table.ts';

/** The fields that the records of all geometric types have between them. */
interface Shape {
  readonly x: number;
  readonly y: number;
  readonly wkb: Buffer;
  readonly extensions: ReadonlyMap<string, string>;
  readonly center: Shape;
  readonly radius: number;
  readonly a: number;
  readonly b: number;
  readonly c: number;
}

/** Where the coordinates begin in well-known binary. */
const LINE_START = 9;
const POLYGON_START = 13;
const DOUBLE_BYTES = 8;

/** For each type, the server's function that gives its binary form, and the numbers that this form has if the record is right. */
const FORMS: Readonly<Record<string, readonly [send: string, numbersOf: (shape: Shape) => number[]]>> = {
  point: ['point_send', ({ x, y }) => [x, y]],
  circle: ['circle_send', ({ center, radius }) => [center.x, center.y, radius]],
  line: ['line_send', ({ a, b, c }) => [a, b, c]],
  lseg: ['lseg_send', ({ wkb }) => doublesOf(wkb, LINE_START, true)],
  path: ['path_send', ({ wkb, extensions }) => [Number(extensions.get('closed') === 'true'), ...doublesOf(wkb, LINE_START, true)]],
  // A ring ends with its first point again.
  polygon: ['poly_send', ({ wkb }) => doublesOf(wkb, POLYGON_START, true).slice(0, -2)],
  // The first and the third point of the ring are opposite corners.
  box: ['box_send', ({ wkb }) => doublesOf(wkb, POLYGON_START, true).filter((_, at) => [0, 1, 4, 5].includes(at))],
};

/** Returns the check of a value of the type with this name, or undefined if that is no geometric type. */
export function checkOfShape(value: string, typeName: string): ColumnCheck | undefined {
  const shapeOf = (recorded: Value) => recorded as unknown as Shape;
  if (typeName === 'geometry' || typeName === 'geography')
    return { selection: value, type: { kind: 'bytes' }, parse: (hex) => Uint8Array.fromHex(hex), extract: (each) => shapeOf(each).wkb };
  const [send, numbersOf] = FORMS[typeName] ?? [];
  if (numbersOf === undefined) return undefined;
  return {
    selection: `encode(${send}(${value}), 'hex')`,
    type: { kind: 'list', items: { kind: 'number' } },
    parse(hex) {
      // The points of a path or a polygon follow their count. Before that, a path has a byte that says whether it is closed.
      const bytes = Buffer.from(hex, 'hex');
      const numbers = doublesOf(bytes, bytes.length % DOUBLE_BYTES, false);
      return typeName === 'path' ? [bytes.readUint8(), ...numbers] : numbers;
    },
    extract: (each) => numbersOf(shapeOf(each)),
  };
}

function doublesOf(bytes: Buffer, start: number, isLittleEndian: boolean): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset + start, bytes.length - start);
  return Array.from({ length: view.byteLength / DOUBLE_BYTES }, (_, at) => view.getFloat64(at * DOUBLE_BYTES, isLittleEndian));
}
