/** Statements on one table, and whether each makes it stale. */

import { SETTINGS } from '../../../../connectors/mysql/config.ts';
import { buildFilters } from '../../../../connectors/mysql/filters.ts';
import { ConfigReader } from '../../../../src/connect/config/reader.ts';

export function settingsOf(given = {}) {
  const login = { 'database.hostname': 'localhost', 'database.user': 'flotilla', 'topic.prefix': 'db' };
  const config = new ConfigReader({ ...login, ...given }).read(SETTINGS, '');
  return { config, filters: buildFilters(config) };
}

/** The key 0 is there because a copy of the table could number it anew. */
const PLAIN = `CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, a int, b varchar(5) NOT NULL DEFAULT 'x', secret int, KEY i (a));
  SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'; INSERT INTO t VALUES (0, NULL, 'é ', 1), (1, 0, '', 2), (7, -5, 'abcde', 3)`;
const withRows = (definition: string) => `CREATE TABLE t ${definition}; INSERT INTO t (id) VALUES (1), (2), (7)`;
const RANGES = withRows(
  '(id int PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION p0 VALUES LESS THAN (5), PARTITION p1 VALUES LESS THAN (9))',
);
const LISTS = withRows('(id int PRIMARY KEY) PARTITION BY LIST (id) (PARTITION p0 VALUES IN (1, 2, 7))');
const HASHES = withRows('(id int PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 3');
const GENERATED = withRows('(id int PRIMARY KEY, g int AS (id * 2) STORED)');
const KEYLESS = withRows('(id int NOT NULL)');

/** The settings with which the cases run. */
export const GIVEN = { 'column.exclude.list': '.*\\.secret', 'table.include.list': '.*\\.t' };

const alter = (table: string, clauses: string) => clauses.split(/\s*\|\s*/).map((clause) => [table, `ALTER TABLE t ${clause}`]);

/** Each case is the statements that create the table `t`, and a statement that follows. */
export const HARMLESS = [
  ...alter(
    PLAIN,
    `ADD INDEX j (b) | ADD UNIQUE u (a) | ADD FULLTEXT (b) | DROP INDEX i | RENAME INDEX i TO j | COMMENT 'x' | FORCE
    | ENGINE = InnoDB | ENGINE = MyISAM | ROW_FORMAT = COMPACT | AUTO_INCREMENT = 99 | ALGORITHM = COPY, ADD INDEX j (b) | ORDER BY b
    | DEFAULT CHARSET = latin1 | CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin | ADD CHECK (a < 9) | DISABLE KEYS
    | ADD c text | ADD c int DEFAULT NULL FIRST | ADD c timestamp NULL | ADD (c json, d date) | ALTER a SET DEFAULT 3
    | MODIFY a bigint | MODIFY a int COMMENT 'x' AFTER b | MODIFY b varchar(300) NOT NULL | MODIFY b text | ALTER b SET DEFAULT 'y'
    | MODIFY id int NOT NULL | DROP secret | MODIFY secret tinyint NOT NULL | PARTITION BY HASH (id) PARTITIONS 2`,
  ),
  ...['CREATE INDEX j ON t (b)', 'DROP INDEX i ON t', 'OPTIMIZE TABLE t', 'ANALYZE TABLE t', 'REPAIR TABLE t'].map((sql) => [PLAIN, sql]),
  ...['CREATE TABLE u LIKE t', 'CREATE TABLE IF NOT EXISTS t (a int)', 'CREATE VIEW v AS SELECT 1'].map((sql) => [PLAIN, sql]),
  ...alter(
    RANGES,
    `ADD PARTITION (PARTITION p2 VALUES LESS THAN (20)) | REBUILD PARTITION p0 | OPTIMIZE PARTITION p0 | REMOVE PARTITIONING
    | REORGANIZE PARTITION p0, p1 INTO (PARTITION q0 VALUES LESS THAN (2), PARTITION q1 VALUES LESS THAN MAXVALUE) | ANALYZE PARTITION p0`,
  ),
  ...alter(HASHES, 'COALESCE PARTITION 1 | ADD PARTITION PARTITIONS 2'),
  ...alter(GENERATED, 'ADD INDEX (g) | ADD c int | FORCE'),
  ...alter(withRows('(id varchar(5) PRIMARY KEY)'), 'MODIFY id varchar(50)'),
];

export const STALE = [
  ...alter(
    PLAIN,
    `ADD c int DEFAULT 5 | ADD c int NOT NULL | ADD c int AS (a + 1) | ADD c int DEFAULT (a) | DROP a | DROP a, ADD a int
    | RENAME COLUMN a TO c | CHANGE a A int | CHANGE secret c int | CHANGE a secret int, CHANGE secret a int
    | MODIFY a int NOT NULL | MODIFY a tinyint | MODIFY a bigint unsigned | MODIFY a decimal(12, 2) | MODIFY a int AS (id) STORED
    | MODIFY b varchar(4) NOT NULL | MODIFY b char(9) NOT NULL | MODIFY b varbinary(20) NOT NULL
    | CONVERT TO CHARACTER SET ascii | MODIFY id bigint AUTO_INCREMENT | DROP PRIMARY KEY, ADD PRIMARY KEY (id, b) | ENGINE = BLACKHOLE
    | DISCARD TABLESPACE | RENAME TO u | ADD SYSTEM VERSIONING | FROBNICATE`,
  ),
  ...['TRUNCATE t', 'DROP TABLE t', 'CREATE OR REPLACE TABLE t (id int)', 'DROP DATABASE db'].map((sql) => [PLAIN, sql]),
  ...['ALTER IGNORE TABLE t ADD CHECK (id > 1)', 'RENAME TABLE t TO _t_del, _t_gho TO t'].map((sql) => [PLAIN, sql]),
  ...alter(RANGES, 'DROP PARTITION p0 | TRUNCATE PARTITION p0 | EXCHANGE PARTITION p0 WITH TABLE u | REPAIR PARTITION p0'),
  ...alter(LISTS, 'REORGANIZE PARTITION p0 INTO (PARTITION q0 VALUES IN (1))'),
  ...alter(GENERATED, 'MODIFY g int AS (id * 3) STORED'),
  ...alter(withRows('(id int PRIMARY KEY, at timestamp NULL, day date AS (DATE(at)) STORED)'), 'FORCE'),
  ...alter(KEYLESS, 'ADD PRIMARY KEY (id) | MODIFY id int AUTO_INCREMENT, ADD INDEX (id)'),
  [KEYLESS, 'CREATE UNIQUE INDEX u ON t (id)'],
  [withRows('(id int) ENGINE = MyISAM'), 'REPAIR TABLE t'],
];

const INTEGERS = '0, 1, 2, -128, 127, 255, -32768, 65535, 16777215, -2147483648, 4294967295, 9223372036854775807, 18446744073709551615';
const NUMBERS = '0, 1.255, -1.5, 16777217, 1e20';
const TEXTS = "'', 'a ', 'é', '😀', '1', 'b', 'a,b', REPEAT('é', 120), REPEAT('€', 30000), x'00ff'";
const TIMES = "'0000-00-00', '2024-02-29 23:59:59.999999', '0001-01-01', '10:11:12.5'";

/** Groups of column types, each with values at their limits. The server cuts those that a type cannot hold. */
export const TYPES = [
  [INTEGERS, 'tinyint | boolean | tinyint(1) | tinyint unsigned | smallint | mediumint unsigned | int | int(5) zerofill | int unsigned'],
  [INTEGERS, 'int unsigned | bigint | bigint unsigned | decimal(20) | year | bit(1) | bit(8) | bit(16)'],
  [NUMBERS, 'decimal(5,2) | decimal(30,2) | decimal(30,3) | decimal(5,2) unsigned | float | float(7,2) | float(9,2) | double'],
  [
    TEXTS,
    'char(3) | char(9) | varchar(3) | varchar(200) | tinytext | text | longtext | varchar(200) charset utf8mb3 | text charset utf8mb3',
  ],
  [TEXTS, 'varchar(9) | varchar(9) charset latin1 | binary(3) | binary(9) | varbinary(3) | varbinary(300) | tinyblob | blob'],
  [TEXTS, "enum('a','b') | enum('a','b','') | enum('b','a') | enum('a','b','1') | set('a','b') | set('a','b','c') | set('b','a')"],
  [TIMES, 'date | datetime | datetime(3) | datetime(6) | timestamp | timestamp(6) | time | time(6)'],
].map(([values, types]) => ({ values: values.split(/, (?!\d+\))/), types: types.split(' | ') }));
