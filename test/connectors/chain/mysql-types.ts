/** Every type of MySQL, with its extreme values as literals. */
import type { Database } from '../lake/databases.ts';
import { MYSQL_TYPES } from '../lake/types.ts';
import * as forms from './forms.ts';
import type { SqlTypes } from './sql-source.ts';

const TEXTS = ["''", "'plain'", `'é€😀 "quoted" \\\\ it''s\\n'`, "' a '", "'a\\0b'"];
const BYTES = ["x''", "x'00fbff80'"];
const shape = (text: string, srid = 0) => `ST_GeomFromText('${text}', ${srid})`;
const integers = (type: string, bits: bigint) => ({
  [type]: [String(-(2n ** (bits - 1n))), String(2n ** (bits - 1n) - 1n)],
  [`${type} unsigned`]: ['0', String(2n ** (bits - 1n)), String(2n ** bits - 1n)],
});

const EXTREMES: Readonly<Record<string, readonly string[]>> = {
  ...integers('tinyint', 8n),
  ...integers('smallint', 16n),
  ...integers('mediumint', 24n),
  ...integers('int', 32n),
  ...integers('bigint', 64n),
  'int(5) zerofill': ['42'],
  boolean: ['0', '1', '-128'],
  'decimal(9, 2)': ['-9999999.99', '0'],
  'decimal(34, 10)': [`-${'9'.repeat(24)}.${'9'.repeat(10)}`, '0.0000000001'],
  'decimal(65, 30)': ['1.5', `-${'9'.repeat(35)}.${'9'.repeat(30)}`],
  float: ['0.1', '-3.4e38', '1.2345678', '1e-38'],
  'float(7, 2)': ['1.1'],
  'double precision': ['0.1', '1.7976931348623157e308', '5e-324', '100'],
  'bit(1)': ['0', '1'],
  'bit(10)': ['0', '513'],
  'bit(64)': ['1', '18446744073709551615'],
  year: ['0', '1901', '2155'],
  date: ["'2024-02-29'", "'0050-01-01'", "'1582-10-10'", "'9999-12-31'", "'0000-01-01'", "'0000-00-00'"],
  time: ["'13:14:15'", "'-838:59:59'", "'838:59:59'"],
  'time(6)': ["'23:59:59.999999'", "'-00:00:00.000001'"],
  datetime: ["'2024-03-31 02:30:00'", "'0001-01-01 00:00:00'", "'9999-12-31 23:59:59'"],
  'datetime(6)': ["'1969-12-31 23:59:59.999999'", "'0099-01-01 00:00:00.000001'", "'9999-12-31 23:59:59.999999'", "'2024-00-05'"],
  timestamp: ["'1970-01-01 00:00:01'", "'2038-01-19 03:14:07'"],
  'timestamp(6)': ["'2024-10-27 00:30:00.000001'"],
  'char(30)': TEXTS,
  'varchar(60)': TEXTS,
  'varchar(20) character set latin1': ["'é€'"],
  'varchar(20) character set sjis': ["'日本語'"],
  ...Object.fromEntries(['tinytext', 'text', 'mediumtext', 'longtext'].map((type) => [type, TEXTS.slice(0, 3)])),
  'binary(4)': BYTES,
  'varbinary(40)': BYTES,
  ...Object.fromEntries(['tinyblob', 'blob', 'mediumblob', 'longblob'].map((type) => [type, BYTES])),
  "enum('new', 'paid')": ["'new'", "'paid'"],
  "enum('😀', '?', '1')": ['1', '2', '3'],
  "set('a', 'b', 'c')": ["''", "'c,a'"],
  json: [`'{"b": 1, "a": [18446744073709551615, 1.5e300, null]}'`, "'[]'", `'"é"'`, "'null'"],
  'vector(3)': ["STRING_TO_VECTOR('[1.5,-2,0.25]')"],
  geometry: [shape('POINT(1 2)', 4326), shape('LINESTRING(0 0,1 1)')],
  point: [shape('POINT(1.5 -1e300)')],
  linestring: [shape('LINESTRING(0 0,1 1)')],
  polygon: [shape('POLYGON((0 0,1 0,1 1,0 0))')],
  multipoint: [shape('MULTIPOINT(0 0,1 1)')],
  multilinestring: [shape('MULTILINESTRING((0 0,1 1))')],
  multipolygon: [shape('MULTIPOLYGON(((0 0,1 0,1 1,0 0)))')],
  geometrycollection: [shape('GEOMETRYCOLLECTION(POINT(1 2))'), shape('GEOMETRYCOLLECTION EMPTY')],
};
/** The server's help has pages under these names too, but they are other names of the types above, or no types. */
const SYNONYMS = ['auto_increment', 'integer', 'dec'];
const SHAPES = /geometry|point|linestring|polygon/;

const lakeType = (type: string) => MYSQL_TYPES.all.find(({ sql }) => sql === type);

function formOf(type: string): forms.Form {
  if (SHAPES.test(type)) return forms.geometry;
  if (/^(?:\w*int\b|boolean|decimal|year)/.test(type)) return forms.exact;
  if (/^(?:datetime|timestamp)/.test(type)) return forms.instant(type.includes('(6)') ? 1n : 1_000n);
  if (/binary|blob/.test(type)) return forms.bytes;
  const { bits, date, double, float, json } = forms;
  const others = { time: forms.time(1n), vector: forms.listOf(float), bit: bits, date, double, float, json };
  return others[/^\w+/.exec(type)?.[0] ?? ''] ?? forms.text;
}

/** Returns the types in the server's help that are not drawn. It lists all but JSON and the shapes. */
async function missingTypes(database: Database): Promise<string[]> {
  const pages = await database.rows(`SELECT lower(substring_index(page.name, ' ', 1))
    FROM mysql.help_topic AS page JOIN mysql.help_category AS category USING (help_category_id) WHERE category.name = 'Data Types'`);
  if (pages.length === 0) throw new Error('The server has no help.');
  const drawn = Object.keys(EXTREMES).map((type) => /^\w+/.exec(type)?.[0]);
  return pages.map(String).filter((name) => !drawn.includes(name) && !SYNONYMS.includes(name));
}

export const MYSQL: SqlTypes = {
  dialect: 'mysql',
  all: Object.keys(EXTREMES),
  extremesOf: (type) => EXTREMES[type] ?? [],
  // The other tests draw times of day that are not in a day too.
  draw: (random, type) => (type === 'time(6)' ? undefined : lakeType(type)?.draw(random)),
  literalOf: String,
  widerOf: (type) => lakeType(type)?.wider?.sql,
  takesDefault: (type) => !SHAPES.test(type) && !/text|blob|json|vector/.test(type),
  formOf,
  missingTypes,
};
