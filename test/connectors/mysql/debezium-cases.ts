/** The tables, changes and settings with which debezium.long.test.ts compares. */
import type { Kind } from './server.ts';

/** Literals for each type. */
type Values = Readonly<Record<string, readonly string[]>>;

const TEXTS = [`'a'`, `''`, `'é€ '`];
const BYTES = [`x'00ff80'`, `''`, `x'6100'`];
const geometry = (text: string) => [`ST_GeomFromText('${text}')`];

const SHARED: Values = {
  'tinyint(2)': ['true', 'false'],
  'tinyint(1)': ['1', '0', '5'],
  tinyint: ['-128', '127'],
  'tinyint unsigned': ['0', '255'],
  smallint: ['-32768', '32767'],
  'smallint unsigned': ['0', '65535'],
  mediumint: ['-8388608', '8388607'],
  'mediumint unsigned': ['0', '16777215'],
  int: ['-2147483648', '2147483647'],
  'integer unsigned': ['0', '4294967295'],
  'int(5) zerofill': ['42'],
  bigint: ['-9223372036854775808', '9223372036854775807'],
  'bigint unsigned': ['0', '9223372036854775807'],
  decimal: ['0', '-9999999999'],
  'numeric(10,2)': ['1.50', '-0.01', '0'],
  'decimal(40,20)': ['12345678901234567890.12345678901234567891', '-0.00000000000000000001'],
  'decimal(5,2) unsigned': ['999.99'],
  float: ['1.5', '1.1', '-3e38'],
  'float(30)': ['1.1'],
  'float(7,2)': ['12.25'],
  double: ['1.1', '-1.7e308', '0'],
  real: ['2.5'],
  bit: ['1', '0'],
  'bit(10)': [`b'1000000001'`, '0'],
  'bit(64)': ['18446744073709551615', '1'],
  date: [`'2024-02-29'`, `'1000-01-01'`, `'9999-12-31'`],
  time: [`'12:34:56'`, `'00:00:00'`],
  'time(3)': [`'23:59:59.999'`],
  'time(6)': [`'01:02:03.000004'`],
  datetime: [`'2024-02-29 12:34:56'`, `'1969-12-31 23:59:59'`],
  'datetime(3)': [`'2024-02-29 12:34:56.120'`],
  'datetime(6)': [`'2024-02-29 12:34:56.123456'`, `'1969-12-31 23:59:59.999999'`],
  timestamp: [`'2024-02-29 12:34:56'`, `'1970-01-01 00:00:01'`],
  'timestamp(3)': [`'2024-02-29 12:34:56.120'`, `'2024-02-29 12:34:56'`],
  'timestamp(6)': [`'2038-01-19 03:14:07.999999'`, `'2024-02-29 12:34:56.100000'`],
  year: ['2024', '1901', '2155'],
  'char(5)': TEXTS,
  'char(100)': TEXTS,
  'varchar(300)': [...TEXTS, `'😀'`],
  'varchar(10) charset latin1': TEXTS,
  'varchar(10) charset utf16': TEXTS,
  'nvarchar(10)': TEXTS,
  tinytext: TEXTS,
  text: TEXTS,
  mediumtext: TEXTS,
  longtext: TEXTS,
  'binary(4)': BYTES,
  'varbinary(10)': BYTES,
  tinyblob: BYTES,
  blob: BYTES,
  mediumblob: BYTES,
  longblob: BYTES,
  [`enum('a','b c','é')`]: [`'a'`, `'é'`],
  [`set('x','y','z')`]: [`'x,z'`, `''`],
  json: [`'{"a": [1, 2.5, "é", null, true], "bb": {}}'`, `'"text"'`, `'12345678901234567890'`, `'[]'`],
  geometry: [...geometry('POINT(1 2)'), `ST_GeomFromText('LINESTRING(0 0,1 1)', 3857)`],
  point: geometry('POINT(1.5 -2)'),
  linestring: geometry('LINESTRING(0 0,1 1)'),
  polygon: geometry('POLYGON((0 0,1 0,1 1,0 0))'),
  multipoint: geometry('MULTIPOINT(0 0,1 1)'),
  geometrycollection: geometry('GEOMETRYCOLLECTION(POINT(1 1))'),
};

export const TYPES: Readonly<Record<Kind, Values>> = {
  MySQL: { ...SHARED, 'vector(2)': [`STRING_TO_VECTOR('[1.5,-2]')`] },
  MariaDB: { ...SHARED, uuid: [`'123e4567-e89b-12d3-a456-426614174000'`] },
};

/** Values that only some of the modes can hold. */
const EXTREMES: Values = {
  'bigint unsigned': ['18446744073709551615'],
  'time(6)': [`'-838:59:59'`, `'838:59:59'`, `'-00:00:01.5'`],
  date: [`'0000-00-00'`, `'2024-00-00'`],
  datetime: [`'0000-00-00 00:00:00'`, `'9999-12-31 23:59:59'`],
  timestamp: [`'0000-00-00 00:00:00'`],
  [`enum('a,b','it''s')`]: [`'a,b'`, `'it''s'`, `'none'`],
};

const DEFAULTS = [
  ...['int DEFAULT -5', `int NOT NULL DEFAULT '7'`, 'bigint unsigned DEFAULT 9', 'tinyint DEFAULT 1', 'tinyint(1) NOT NULL DEFAULT 0'],
  ...['decimal(6,2) DEFAULT 1.5', 'double DEFAULT 1e3', 'float DEFAULT 1.5', `bit DEFAULT b'1'`, `bit(10) DEFAULT b'101'`],
  ...[`varchar(9) DEFAULT 'a b'`, `char(3) NOT NULL DEFAULT ''`, `varbinary(4) DEFAULT 'ab'`, 'varchar(3) DEFAULT NULL'],
  ...[`enum('a','b') DEFAULT 'b'`, `set('a','b') DEFAULT 'a,b'`, `date DEFAULT '2020-01-02'`, `time DEFAULT '01:02:03'`],
  ...[`datetime DEFAULT '2020-01-02 03:04:05'`, `datetime(6) NOT NULL DEFAULT '2020-01-02 03:04:05.678'`, 'year DEFAULT 2020'],
  ...[`date NOT NULL DEFAULT '0000-00-00'`, `datetime DEFAULT '0000-00-00 00:00:00'`, 'int DEFAULT (1 + 1)'],
  ...['timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP', 'datetime(3) DEFAULT NOW(3) ON UPDATE NOW(3)'],
];

export const columnOf = (type: string) => type.replaceAll(/\W+/g, '_').concat('_c');
const columnsOf = (types: Values, more: string) => Object.keys(types).map((type) => `${columnOf(type)} ${type} ${more}`);

/** Rows that have each value at least once. */
function insertAll(table: string, types: Values, firstId: number): string {
  const lists = Object.values(types);
  const row = (_: unknown, at: number) => `(${firstId + at}, ${lists.map((values) => values[at % values.length]).join()})`;
  return `INSERT INTO ${table} VALUES ${Array.from({ length: Math.max(...lists.map(({ length }) => length)) }, row).join()}`;
}

/** Made once for the snapshot, which reads SHOW CREATE TABLE, and once in the binlog, which has the text as it is here. */
const typedTables = (kind: Kind, suffix: string) => [
  `CREATE TABLE defaults${suffix} (id int PRIMARY KEY, ${DEFAULTS.map((column, at) => `c${at} ${column}`).join()})`,
  `CREATE TABLE extremes${suffix} (id int PRIMARY KEY, ${columnsOf(EXTREMES, 'NULL')})`,
  `CREATE TABLE required${suffix} (id int PRIMARY KEY, ${columnsOf(TYPES[kind], 'NOT NULL')})`,
  `CREATE TABLE types${suffix} (id int PRIMARY KEY, ${columnsOf(TYPES[kind], 'NULL')})`,
  `INSERT INTO defaults${suffix} (id) VALUES (1)`,
  insertAll(`extremes${suffix}`, EXTREMES, 1),
  insertAll(`required${suffix}`, TYPES[kind], 1),
  insertAll(`types${suffix}`, TYPES[kind], 1),
  `INSERT INTO types${suffix} (id) VALUES (0)`,
];

export const LAST_ID = 987654321;

export const tablesOf = (kind: Kind) => [
  'CREATE TABLE `1 odd-näme` (`the id` int PRIMARY KEY, `2nd_é` text)',
  'CREATE TABLE indexed (a int NOT NULL, b varchar(9) NOT NULL, c int, UNIQUE KEY by_b (b, a))',
  'CREATE TABLE keyless (a int, b text)',
  `CREATE TABLE pairs (a int, b varchar(9), c int NOT NULL DEFAULT 4 COMMENT 'four', note text, PRIMARY KEY (b, a)) COMMENT 'two'`,
  'CREATE TABLE zz_end (id int AUTO_INCREMENT PRIMARY KEY)',
  ...typedTables(kind, ''),
  "INSERT INTO `1 odd-näme` VALUES (1, 'a'), (2, 'b')",
  `INSERT INTO indexed VALUES (1, 'a', 1)`,
  `INSERT INTO keyless VALUES (1, 'a')`,
  `INSERT INTO pairs VALUES (1, 'a', 1, 'a')`,
  `INSERT INTO zz_end VALUES (1), (${LAST_ID})`,
];

const ROW_CHANGES = [
  'INSERT INTO defaults (id) VALUES (2); DELETE FROM defaults; DELETE FROM required WHERE id = 1',
  'UPDATE `1 odd-näme` SET `the id` = `the id` + 10',
  `BEGIN; UPDATE indexed SET c = 2; UPDATE indexed SET a = 2; DELETE FROM indexed; COMMIT`,
  `UPDATE keyless SET b = 'b'; DELETE FROM keyless; INSERT INTO keyless VALUES (2, 'c'), (3, 'd')`,
  `UPDATE pairs SET c = 2; UPDATE pairs SET note = 'b'; UPDATE pairs SET b = 'b c'; DELETE FROM pairs`,
  'TRUNCATE keyless',
];

const SCHEMA_CHANGES = [
  `ALTER TABLE pairs ADD d varchar(5) DEFAULT 'new' FIRST, DROP c; INSERT INTO pairs (a, b) VALUES (5, 'e')`,
  `ALTER TABLE pairs CHANGE d e char(7) CHARACTER SET latin1 NOT NULL AFTER a; INSERT INTO pairs (a, b, e) VALUES (6, 'f', 'é')`,
  `ALTER TABLE pairs DROP PRIMARY KEY, ADD PRIMARY KEY (a); UPDATE pairs SET note = 'c'`,
  `CREATE INDEX by_e ON pairs (e); DROP INDEX by_e ON pairs`,
  `CREATE UNIQUE INDEX by_a ON keyless (a); INSERT INTO keyless VALUES (4, 'e')`,
  'CREATE TABLE computed (id serial, a int, b int AS (a + 1), c int AS (a + 2) STORED, d int INVISIBLE)',
  'INSERT INTO computed (a, d) VALUES (1, 2)',
  `CREATE TABLE copied LIKE pairs; ALTER TABLE copied ADD f int; RENAME TABLE pairs TO old, copied TO pairs`,
  `INSERT INTO pairs (a, b, e, f) VALUES (7, 'g', 'h', 8); ALTER TABLE old RENAME TO older; DROP TABLE older`,
  'CREATE TABLE selected AS SELECT a, f FROM pairs; DROP TABLE IF EXISTS selected, computed',
  'CREATE VIEW seen AS SELECT 1 AS a; DROP VIEW seen',
  'CREATE TRIGGER fired BEFORE INSERT ON keyless FOR EACH ROW SET NEW.a = NEW.a',
  'CREATE TABLE western (id int PRIMARY KEY, a text) CHARSET latin1; ALTER TABLE western ADD b text',
  `INSERT INTO western VALUES (1, 'é', 'ü')`,
];

export const changesOf = (kind: Kind) => [
  insertAll('types', TYPES[kind], 11),
  insertAll('extremes', EXTREMES, 11),
  'UPDATE types SET int_c = 7 WHERE id < 11',
  ...typedTables(kind, '_later'),
  ...ROW_CHANGES,
  ...SCHEMA_CHANGES,
];

/** Debezium's defaults, where ours differ. */
export const DEBEZIUM_DEFAULTS = {
  'bigint.unsigned.handling.mode': 'long',
  'enable.time.adjuster': true,
  'event.converting.failure.handling.mode': 'warn',
};

export const MODES: readonly Readonly<Record<string, string | boolean>>[] = [
  { 'skipped.operations': 'none' },
  {
    'decimal.handling.mode': 'string',
    'time.precision.mode': 'connect',
    'binary.handling.mode': 'hex',
    'bigint.unsigned.handling.mode': 'precise',
    'tombstones.on.delete': false,
    'schema.name.adjustment.mode': 'avro',
    'field.name.adjustment.mode': 'avro',
    'skip.messages.without.change': true,
    'column.exclude.list': '.*\\.pairs\\.note',
    'message.key.columns': '.*\\.keyless:b,a',
    'table.exclude.list': '.*\\.extremes.*',
    'include.schema.changes': false,
  },
  {
    'decimal.handling.mode': 'double',
    'binary.handling.mode': 'base64',
    'skipped.operations': 'u',
    'extended.headers.enabled': false,
    'table.include.list': '.*\\.(types|defaults|keyless|zz_end)',
    'topic.delimiter': '-',
  },
];
