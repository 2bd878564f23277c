/** PostgreSQL's types with random values, and how a reader of Debezium's JSON gets their text back. It shares no code with a connector. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import { EXTREMES, TYPES } from '../postgresql/all-types.ts';

/** JSON in which each number is its text. */
export type Json = string | boolean | null | Json[] | { [name: string]: Json };
type Draw = (random: SeededRandom) => string;

const MORE_VALUES: Readonly<Record<string, readonly string[]>> = {
  real: ['-0', '1e-45'],
  'double precision': ['-0', '5e-324'],
  'numeric(5, -2)': ['1234500'],
  'varbit(1)': ['0', '1'],
  varbit: ['00110001', '', '0'],
  '"char"': ['a'],
  name: ['pg_class'],
  interval: ['infinity', '-178000000 years', '-00:00:00.000001'],
  jsonb: ['"text"', 'null', '1e30'],
  jsonpath: ['$.a[*] ? (@ > 1)'],
  tsquery: ['fat & (rat | cat)'],
  int4multirange: ['{[1,3),[5,9)}', '{}'],
  xid8: ['18446744073709551615'],
  point: ['(-0,1e300)', '(NaN,Infinity)'],
  polygon: ['((0,0),(1,0),(1,1),(0,0))', '((1,1))'],
  'integer[]': ['{{1,2},{3,NULL}}'],
  'mood[]': ['{sad,NULL}'],
  'box[]': ['{(3,4),(1,2);(1,1),(0,0)}'],
  'hstore[]': ['{"a=>1",NULL}'],
  'pair[]': ['{"(1,x)",NULL}'],
  'money[]': ['{1.50}'],
  'bit(3)[]': ['{001}'],
  'point[]': ['{"(1,2)"}'],
};

/** The values that Debezium's form of a type cannot hold, by the name with which `text.types` keeps them. */
const INEXACT: Readonly<Record<string, { readonly types: RegExp; readonly values: RegExp }>> = {
  numeric: { types: /^(?:numeric|price)/, values: /NaN|\.\d*0\b/ },
  _int4: { types: /^integer\[/, values: /^(?:\[|\{\{)/ },
};

export const ALL_TYPES = Object.keys({ ...TYPES, ...EXTREMES, ...MORE_VALUES });
export const INEXACT_TYPES = Object.keys(INEXACT);

const listOf = (length: number, draw: () => unknown) => Array.from({ length }, draw);
const hex = (random: SeededRandom, length: number) => listOf(length, () => random.below(16).toString(16)).join('');
const digits = (random: SeededRandom, length: number, base = 10) => listOf(length, () => random.below(base)).join('');
const double: Draw = (random) => String(random.between(-1, 1) * 10 ** (random.below(60) - 30));
const instant: Draw = (random) => new Date(random.between(-6e13, 2e14)).toISOString().replace('Z', digits(random, 3));
const points: Draw = (random) => `(${listOf(200, () => `(${random.uint32()},${random.below(99)})`)})`;

/** The first that matches a type counts. The long values are stored outside of their rows. */
const DRAWS: readonly (readonly [RegExp, Draw])[] = [
  [/^(?:integer|oid)$/, (random) => String(random.below(2 ** 31))],
  [/^bigint$/, (random) => `-${digits(random, 18)}`],
  [/^(?:real|double precision)$/, double],
  [/^(?:numeric\(10, 3\)|money|price|numeric\(5, 2\))$/, (random) => `-${digits(random, 3)}.${digits(random, 1)}1`],
  [/^numeric$/, (random) => `${digits(random, 30)}.${digits(random, 30)}1`],
  [/^bit\(12\)$/, (random) => digits(random, 12, 2)],
  [/^(?:date|timestamp(?:tz)?(?:\(\d\))?)$/, instant],
  [/^time(?:\(\d\))?$/, (random) => instant(random).slice(11)],
  [/^timetz\[\]$/, (random) => `{${instant(random).slice(11)}+00}`],
  [/^interval$/, (random) => `${random.below(99) - 50} months ${random.below(99) - 50} days -${digits(random, 11)} microseconds`],
  [/^uuid$/, (random) => hex(random, 32)],
  [/^(?:text|citext|xml)$/, (random) => hex(random, 3_000)],
  [/^bytea$/, (random) => `\\x${hex(random, 6_000)}`],
  [/^varbit$/, (random) => `1${digits(random, 20_000, 2)}`],
  [/^jsonb?$/, (random) => `{"a": "${hex(random, 3_000)}"}`],
  [/^hstore$/, (random) => `a=>${hex(random, 3_000)}`],
  [/^pair$/, (random) => `(1,${hex(random, 3_000)})`],
  [/^tsvector$/, (random) => listOf(100, () => hex(random, 30)).join(' ')],
  [/^(?:path|polygon)$/, points],
  [/^(?:text|uuid)\[\]$/, (random) => `{${listOf(150, () => hex(random, 32))}}`],
  [/^(?:integer|bigint|real|numeric|numeric\(6, 2\))\[\]$/, (random) => `{${listOf(600, () => random.below(999))}}`],
  [/^boolean\[\]$/, (random) => `{${listOf(2_200, () => random.below(2))}}`],
];

/** Returns the values at a type's edges. */
export function edgesOf(type: string): string[] {
  return [...new Set([TYPES, EXTREMES, MORE_VALUES].flatMap((values) => values[type] ?? []))];
}

/** Returns a random value, if the type has others than its edges. */
export function drawValue(random: SeededRandom, type: string): string | undefined {
  return DRAWS.find(([types]) => types.test(type))?.[1](random);
}

/** The values of the types for a source with these `text.types`. */
export class Values {
  readonly #textTypes: readonly string[];

  constructor(textTypes: readonly string[]) {
    this.#textTypes = textTypes;
  }

  /** The values at a type's edges. */
  edges(type: string): string[] {
    const inexact = this.#isText(type) ? undefined : Object.values(INEXACT).find(({ types }) => types.test(type));
    return edgesOf(type).filter((value) => !inexact?.values.test(value));
  }

  draw(random: SeededRandom, type: string): string {
    const edges = this.edges(type);
    const draw = DRAWS.find(([types]) => types.test(type))?.[1];
    return draw !== undefined && (edges.length === 0 || random.chance(0.5)) ? draw(random) : random.pick(edges);
  }

  /** Returns text that PostgreSQL reads as the type. */
  textOf(json: Json, type: string): string | null {
    if (json === null) return null;
    if (Array.isArray(json) && type.endsWith('[]'))
      return `{${json.map((each) => quoted(this.textOf(each, type.slice(0, -2)))).join(type === 'box[]' ? ';' : ',')}}`;
    return this.#isText(type) || typeof json === 'boolean' ? String(json).replace('true', '1').replace('false', '0') : decoded(json, type);
  }

  #isText(type: string): boolean {
    return this.#textTypes.some((name) => INEXACT[name]?.types.test(type));
  }
}

const bytesOf = (json: Json | undefined) => Buffer.from(String(json), 'base64');
const quoted = (text: Json) => (text === null ? 'NULL' : `"${String(text).replace(/["\\]/g, '\\$&')}"`);
const DAY = 86_400_000_000n;
const JULIAN_1970 = 2_440_588n;

function decoded(json: Json, type: string): string {
  const fields = json as Record<string, Json>;
  const micros = () => BigInt(String(json)) * (/\([0-3]\)/.test(type) ? 1_000n : 1n);
  const infinity = String(json).startsWith('-') ? '-infinity' : 'infinity';
  switch (type.replace(/\(.*/, '')) {
    case 'bytea':
      return `\\x${bytesOf(json).toString('hex')}`;
    case 'bit':
      return bitsOf(json).padStart(Number(type.slice(4, -1)), '0');
    case 'numeric':
      return typeof json === 'string' ? json : `${signed(bytesOf(fields['value']))}e${-Number(fields['scale'])}`;
    case 'date':
      return Math.abs(Number(json)) > 2.146e9 ? infinity : `J${BigInt(String(json)) + JULIAN_1970}`;
    case 'time':
      return clockOf(micros());
    case 'timestamp': {
      const count = micros() + JULIAN_1970 * DAY;
      return Math.abs(Number(json)) > 9.2e18 ? infinity : `J${count / DAY} ${clockOf(count % DAY)}`;
    }
    case 'timestamptz':
      return String(json).replace(/^\+|^-(\d+)(.*)/, (_, year, rest) =>
        year ? `${String(Number(year) + 1).padStart(4, '0')}${rest} BC` : '',
      );
    case 'hstore':
      return String(Object.entries<Json>(typeof json === 'string' ? JSON.parse(json) : json).map((pair) => pair.map(quoted).join('=>')));
    case 'vector':
    case 'halfvec':
      return `[${(json as Json[]).map(Number)}]`;
    case 'sparsevec':
      return `{${(fields['vector'] as Json[][]).map((pair) => pair.map(Number).join(':'))}}/${fields['dimensions']}`;
    default:
      return typeof json === 'string' ? json : shapeOf(fields, type);
  }
}

function bitsOf(json: Json): string {
  return bytesOf(json)
    .reduce((bits, byte) => byte.toString(2).padStart(8, '0') + bits, '')
    .replace(/^0+/, '');
}

function signed(bytes: Buffer): bigint {
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString('hex')}`));
}

function clockOf(micros: bigint): string {
  return `${micros / 3_600_000_000n}:${(micros / 60_000_000n) % 60n}:${(Number(micros % 60_000_000n) / 1e6).toFixed(6)}`;
}

export function shapeOf({ x, y, a, b, c, center, radius, wkb, extensions }: Record<string, Json>, type: string): string {
  if (type === 'point') return `${x},${y}`;
  if (type === 'line') return `{${[a, b, c]}}`;
  if (type === 'circle') return `${shapeOf(center as Record<string, Json>, 'point')},${radius}`;
  if (type.startsWith('geo')) return bytesOf(wkb).toString('hex').toUpperCase();
  const numbers = [...new Float64Array(Uint8Array.from(bytesOf(wkb).subarray(type === 'box' || type === 'polygon' ? 13 : 9)).buffer)];
  if (type === 'box') return String(numbers.slice(0, 6).toSpliced(2, 2));
  if (type === 'polygon') return String(numbers.slice(0, Math.max(2, numbers.length - 2)));
  return (extensions as Record<string, Json>)['closed'] === 'true' ? `(${numbers})` : `[${numbers}]`;
}
