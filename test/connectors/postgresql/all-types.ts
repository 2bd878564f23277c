/** Each type, with values at its edges, as SQL. */
export const SETUP = `
  CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree;
  CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
  CREATE DOMAIN price AS numeric(8, 2); CREATE DOMAIN code AS varchar(5); CREATE DOMAIN short_code AS code;
  CREATE TYPE pair AS (a int, b text);
  ${['vector', 'halfvec', 'sparsevec', 'geometry', 'geography'].map(mockType).join('\n')}`;

/** A mock of a type of pgvector or PostGIS. It has that type's name, and keeps the text that it is given. */
function mockType(name: string): string {
  return `CREATE TYPE ${name};
    CREATE FUNCTION ${name}_in(cstring) RETURNS ${name} AS 'textin' LANGUAGE internal IMMUTABLE STRICT;
    CREATE FUNCTION ${name}_out(${name}) RETURNS cstring AS 'textout' LANGUAGE internal IMMUTABLE STRICT;
    CREATE TYPE ${name} (INPUT = ${name}_in, OUTPUT = ${name}_out, LIKE = text);`;
}

const TEXTS = ['', 'plain', 'é€😀 "quoted" \\ it\'s\n'];
const STAMPS = ['2024-02-29 13:14:15.123456', '1969-12-31 23:59:59.9', '1970-01-01 00:00:00', '2200-01-01 00:00:00.01'];

export const TYPES: Readonly<Record<string, readonly string[]>> = {
  boolean: ['t', 'f'],
  smallint: ['-32768', '32767'],
  integer: ['-2147483648', '0', '2147483647'],
  bigint: ['-9223372036854775808', '9007199254740993', '9223372036854775807', '7'],
  oid: ['4294967295'],
  real: ['0.1', '-3.4e38', '1e-7', 'NaN', 'Infinity'],
  'double precision': ['0.1', '1.7976931348623157e308', '100', 'NaN', '-Infinity'],
  'numeric(10, 3)': ['-1234567.891', '0', '1.5'],
  'numeric(40)': ['9999999999999999999999999999999999999999'],
  numeric: ['1.500', '-0.000000000000000000001', '1200', '0.00'],
  money: ['1234567.89', '-0.05', '0'],
  price: ['12.5'],
  short_code: ['abc'],
  text: TEXTS,
  'varchar(30)': TEXTS,
  'char(5)': ['ab'],
  citext: ['MiXed'],
  bytea: ['\\x', '\\x00fbff80', '\\xfbefbe01'],
  'bit(1)': ['0', '1'],
  'bit(12)': ['101000000011', '000000000001', '000000000000'],
  'varbit(20)': ['1', '100000000'],
  varbit: ['1010101010101'],
  date: ['2024-02-29', '1969-12-31', '1600-03-01', '9999-12-31'],
  time: ['00:00:00', '13:14:15.123456', '23:59:59.9'],
  'time(3)': ['13:14:15.123'],
  'time(0)': ['13:14:15'],
  timetz: ['13:14:15.12+02', '23:30:00-05:30', '00:00:00+00'],
  timestamp: STAMPS,
  'timestamp(3)': STAMPS,
  'timestamp(0)': STAMPS,
  timestamptz: [...STAMPS, '2024-06-01 01:00:00+05:30', 'infinity', '-infinity'],
  'timestamptz(2)': STAMPS,
  'timestamptz(0)': STAMPS,
  interval: ['1 year 2 months 3 days 04:05:06.5', '-1 month 2 days -00:00:01.25', '0', '100 hours'],
  uuid: ['a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'],
  json: ['{"b": 1,  "a": [12345678901234567890]}', 'null'],
  jsonb: ['{"b": 1,  "a": [1.10]}'],
  xml: ['<a>b</a>'],
  mood: ['sad', 'happy'],
  hstore: ['"a \\"b"=>"1\\\\"', 'k=>NULL', ''],
  ltree: ['a.b.c'],
  tsvector: ['a fat cat'],
  inet: ['192.0.2.1/24', '2001:db8::1'],
  cidr: ['192.0.2.0/24'],
  macaddr: ['08:00:2b:01:02:03'],
  macaddr8: ['08:00:2b:01:02:03:04:05'],
  int4range: ['[1,5]', 'empty'],
  int8range: ['(,5)'],
  numrange: ['[1.5,2.5)'],
  daterange: ['[2024-01-01,2024-02-01)'],
  tsrange: ['[2024-01-01 10:00,)'],
  tstzrange: ['[2024-01-01 10:00+02,2024-01-02)'],
  point: ['(1.5,-2)'],
  box: ['(1,2),(3,4)'],
  lseg: ['[(1,2),(3,4)]'],
  path: ['[(1,2),(3,4),(5,6)]', '((1,2),(3,4))'],
  polygon: ['((0,0),(1,0),(1,1))'],
  circle: ['<(1,2),3>'],
  line: ['{1,-1,0.5}'],
  vector: ['[1,2.5,-3]'],
  halfvec: ['[1,0.5]'],
  sparsevec: ['{1:0.5,3:2}/5'],
  geometry: ['0101000020E6100000000000000000F03F0000000000000040', '0101000000000000000000F03F0000000000000040'],
  geography: ['0101000020E6100000000000000000F03F0000000000000040'],
  pair: ['(1,x)'],
  pg_lsn: ['16/B374D848'],
  'boolean[]': ['{t,f,NULL}'],
  'smallint[]': ['{1,-2}'],
  'integer[]': ['{}', '{1,NULL,3}', '[0:1]={4,5}'],
  'bigint[]': ['{9223372036854775807}'],
  'real[]': ['{0.1}'],
  'double precision[]': ['{0.1,1e100}'],
  'numeric(6, 2)[]': ['{1.5,NULL}'],
  'numeric[]': ['{1.50,100}'],
  'text[]': ['{a,"b c","NULL",NULL,"","q\\"\\\\,{}"}'],
  'varchar(5)[]': ['{a}'],
  'bytea[]': ['{"\\\\x00ff"}'],
  'date[]': ['{2024-02-29}'],
  'time[]': ['{13:14:15.123}'],
  'timetz[]': ['{13:14:15+02}'],
  'timestamp[]': ['{"2024-02-29 13:14:15.123456"}'],
  'timestamptz[]': ['{"2024-02-29 13:14:15.123456+02"}'],
  'uuid[]': ['{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}'],
  'jsonb[]': ['{"{\\"a\\": 1}"}'],
  'inet[]': ['{192.0.2.1}'],
  'int4range[]': ['{"[1,5)"}'],
  'mood[]': ['{sad,ok}'],
  'interval[]': ['{1 day}'],
};

/** Values that only some modes can hold. */
export const EXTREMES: Readonly<Record<string, readonly string[]>> = {
  date: ['infinity', '-infinity', '0044-03-15 BC', '0001-01-01', '1582-10-10', '12345-06-07'],
  timestamp: ['infinity', '-infinity', '0044-03-15 12:00:00 BC', '0001-01-01 00:00:00', '12345-06-07 08:09:10.111213'],
  'timestamp(3)': ['infinity', '-infinity'],
  timestamptz: ['0044-03-15 12:00:00+00 BC', '0001-01-01 00:00:00+00', '12345-06-07 08:09:10.111213+00'],
  time: ['24:00:00'],
  timetz: ['24:00:00+00'],
  numeric: ['NaN'],
  'numeric(5, 2)': ['NaN'],
};

/** A type, and its default. */
export const DEFAULTS: readonly string[] = [
  ...[
    'serial',
    'bigserial',
    'int GENERATED ALWAYS AS IDENTITY',
    'int DEFAULT -5',
    'smallint DEFAULT 7',
    'bigint DEFAULT 9223372036854775807',
  ],
  ...['boolean DEFAULT true', 'real DEFAULT 1.5', 'float8 DEFAULT -0.25', 'numeric(6, 2) DEFAULT 1.5', 'numeric DEFAULT 2'],
  ...[`text DEFAULT 'it''s'`, `varchar(9) DEFAULT 'a'`, `text DEFAULT md5('a')`, 'varchar(9) DEFAULT NULL', `mood DEFAULT 'ok'`],
  ...['uuid DEFAULT gen_random_uuid()', `jsonb DEFAULT '{"a": 1}'`, `bit(3) DEFAULT B'101'`, `interval DEFAULT '1 day'`],
  ...[`date DEFAULT '2024-02-29'`, 'date DEFAULT CURRENT_DATE', `time DEFAULT '10:00'`, `timestamp DEFAULT '2024-02-29 10:00'`],
  ...['timestamp DEFAULT now()', 'timestamptz DEFAULT CURRENT_TIMESTAMP', `timestamptz DEFAULT '2024-02-29 10:00+02'`],
  ...[`int[] DEFAULT '{1}'`, `bytea DEFAULT '\\x01'`, 'price DEFAULT 1'],
];
