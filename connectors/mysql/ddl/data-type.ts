// Reads a column's type, and works out the type that the server makes of it.

import { type CharsetChoice, maxBytesOf } from './charsets.ts';
import { type Dialect, UnsupportedDdlError } from './dialect.ts';
import type { TokenReader } from './reader.ts';
import type { Column, DataType } from './table.ts';
import type { Token } from './tokens.ts';

/** The other names of each type. */
const ALIASES: Readonly<Record<DataType, readonly string[]>> = {
  tinyint: ['INT1', 'BOOL', 'BOOLEAN'],
  smallint: ['INT2'],
  mediumint: ['INT3', 'MIDDLEINT'],
  int: ['INT4', 'INTEGER'],
  bigint: ['INT8', 'SERIAL'],
  decimal: ['DEC', 'NUMERIC', 'FIXED', 'NUMBER'],
  float: ['FLOAT4'],
  double: ['FLOAT8', 'DOUBLE PRECISION', 'REAL'],
  bit: [],
  date: [],
  time: [],
  datetime: [],
  timestamp: [],
  year: ['SQL_TSI_YEAR'],
  char: ['CHARACTER', 'NCHAR', 'NATIONAL CHAR', 'NATIONAL CHARACTER'],
  varchar: [
    ...['VARCHARACTER', 'VARCHAR2', 'CHAR VARYING', 'CHARACTER VARYING', 'NVARCHAR', 'NCHAR VARCHAR', 'NCHAR VARCHARACTER'],
    ...['NCHAR VARYING', 'NATIONAL VARCHAR', 'NATIONAL VARCHARACTER', 'NATIONAL CHAR VARYING', 'NATIONAL CHARACTER VARYING'],
  ],
  tinytext: [],
  text: [],
  mediumtext: ['LONG', 'LONG VARCHAR', 'LONG VARCHARACTER', 'LONG CHAR VARYING', 'LONG CHARACTER VARYING'],
  longtext: ['CLOB'],
  enum: [],
  set: [],
  json: [],
  binary: [],
  varbinary: ['RAW'],
  tinyblob: [],
  blob: [],
  mediumblob: ['LONG VARBINARY'],
  longblob: [],
  geometry: [],
  point: [],
  linestring: [],
  polygon: [],
  multipoint: [],
  multilinestring: [],
  multipolygon: [],
  geometrycollection: ['GEOMCOLLECTION'],
  vector: [],
  uuid: [],
  inet4: [],
  inet6: [],
};

const TYPES = new Map(
  Object.entries(ALIASES).flatMap(([type, aliases]) => [type.toUpperCase(), ...aliases].map((name) => [name, type as DataType] as const)),
);
const LONGEST_NAMES_FIRST = [...TYPES.keys()].sort((a, b) => b.length - a.length);

/** Pairs each text type with its binary counterpart. `capacity` is the maximum size of a TEXT or BLOB, in bytes. */
const STRINGS: readonly { text: DataType; bytes: DataType; capacity?: number }[] = [
  { text: 'char', bytes: 'binary' },
  { text: 'varchar', bytes: 'varbinary' },
  { text: 'tinytext', bytes: 'tinyblob', capacity: 2 ** 8 - 1 },
  { text: 'text', bytes: 'blob', capacity: 2 ** 16 - 1 },
  { text: 'mediumtext', bytes: 'mediumblob', capacity: 2 ** 24 - 1 },
  { text: 'longtext', bytes: 'longblob', capacity: 2 ** 32 - 1 },
];
const DEFAULT_LENGTHS: Partial<Record<DataType, number>> = { char: 1, binary: 1, bit: 1, vector: 2048 };
const MAX_FLOAT_PRECISION = 24;

/** A column's type as the statement wrote it. For TEXT and BLOB, `length` is the minimum that the column must hold. */
export interface WrittenType extends CharsetChoice, Pick<Column, 'type' | 'declaredType' | 'length' | 'scale'> {
  labels?: Token[];
}

/** A column's type as the server stores it, which may differ from the type that the statement wrote. */
type ResolvedType = Pick<Column, 'type' | 'declaredType' | 'length' | 'scale' | 'charset' | 'labels'>;

export function readType(reader: TokenReader): WrittenType {
  const schema = reader.keyword(1) === '.' ? reader.identifier().toLowerCase() : undefined;
  if (schema !== undefined) reader.next();
  const declaredType = schema === undefined ? reader.expect(...LONGEST_NAMES_FIRST) : reader.identifier().toUpperCase();
  const named = TYPES.get(declaredType) ?? reader.fail();
  if (named === 'enum' || named === 'set') return { type: named, declaredType, labels: reader.listInParentheses(() => reader.next()) };
  const [length, scale] = reader.sees('(') ? reader.listInParentheses(() => reader.integer()) : [];
  const type = typeInDialect(named, declaredType, length !== undefined, schema, reader.dialect);
  const charset = /^(NATIONAL|NCHAR|NVARCHAR)/.test(declaredType) ? 'utf8mb3' : named !== type && named === 'json' ? 'utf8mb4' : undefined;
  // The server describes a BOOLEAN as TINYINT(1). A record's type must not depend on whether a snapshot or the log gave the definition.
  if (declaredType.startsWith('BOOL')) return { declaredType: 'TINYINT', ...withDimensions(type, 1, undefined) };
  return { declaredType, ...withDimensions(type, length, scale), ...(charset && { charset }) };
}

/**
 * Returns the type that a name means in this server and `sql_mode`. `schema` is MariaDB's way to choose the dialect for one type, as in
 * `mariadb_schema.date`.
 */
function typeInDialect(type: DataType, name: string, hasLength: boolean, schema: string | undefined, dialect: Dialect): DataType {
  const isIn = (mode: 'ORACLE' | 'MAXDB') => (schema === undefined ? dialect.hasMode(mode) : schema === `${mode.toLowerCase()}_schema`);
  if (name === 'REAL' && dialect.hasMode('REAL_AS_FLOAT')) return 'float';
  if (name === 'NUMBER' && !hasLength) return 'double';
  if (type === 'timestamp' && isIn('MAXDB')) return 'datetime';
  if (!dialect.isMariadb) return type;
  if (type === 'date' && isIn('ORACLE')) return 'datetime';
  if (type === 'blob' && !hasLength && isIn('ORACLE')) return 'longblob';
  return type === 'json' ? 'longtext' : type;
}

function withDimensions(type: DataType, first: number | undefined, scale: number | undefined): Pick<Column, 'type' | 'length' | 'scale'> {
  if (type === 'decimal') return { type, length: first || 10, scale: scale ?? 0 };
  if (type === 'time' || type === 'datetime' || type === 'timestamp') return { type, scale: first ?? 0 };
  if (type === 'float' && scale === undefined) return { type: (first ?? 0) > MAX_FLOAT_PRECISION ? 'double' : 'float' };
  const length = type === 'bit' ? first || 1 : (first ?? DEFAULT_LENGTHS[type]);
  return { type, ...(length !== undefined && { length }), ...(scale !== undefined && { scale }) };
}

/** Determines a type's character set, and from that its final string type. `convertTo` overrides the column's own character set. */
export function resolveType(written: WrittenType, tableCharset: string, convertTo: string | undefined, dialect: Dialect): ResolvedType {
  const { labels, charset: chosen, ...plain } = written;
  const own = STRINGS.some(({ bytes }) => bytes === written.type) ? 'binary' : chosen === 'default' ? undefined : chosen;
  const charset = own === 'binary' ? own : (convertTo ?? own ?? tableCharset);
  if (labels) return { ...plain, charset, labels: labels.map((label) => labelOf(label, charset)) };
  return stringType(plain, charset, dialect);
}

/** Returns the column after CONVERT TO CHARACTER SET, which enlarges a TEXT so that it holds as many characters as before. */
export function convertColumn(column: Column, charset: string, dialect: Dialect): Column {
  const { charset: before, length: _, ...rest } = column;
  if (before === undefined || before === 'binary') return column;
  if (column.labels?.some((label) => !hasSameBytes(label, before, charset)))
    throw new UnsupportedDdlError(`CONVERT TO CHARACTER SET garbles the labels of ${column.name}: the server keeps their bytes.`);
  if (column.labels) return { ...column, charset };
  const type = column.length === undefined ? 'text' : column.type;
  return { ...rest, ...stringType({ type, declaredType: column.declaredType, length: charactersOf(column) }, charset, dialect) };
}

/**
 * Reproduces a quirk of MySQL 8. In a statement with CONVERT TO, a TEXT or BLOB column that is also redefined gets its size from the old
 * column, and not from the type that the statement names.
 */
export function resizeChanged(column: Column, written: WrittenType, old: Column, dialect: Dialect): Column {
  const isResized = /^(tiny|medium)?(text|blob)$/.test(written.type) && written.length === undefined;
  if (!isResized || dialect.isMariadb || dialect.server.version < 80_000) return column;
  const sized = { type: 'text', declaredType: column.declaredType, length: Math.max(1, charactersOf(old)) } as const;
  return { ...column, ...stringType(sized, column.charset ?? 'binary', dialect) };
}

function charactersOf({ name, type, length, charset = 'binary' }: Column): number {
  const kind = STRINGS.find(({ text, bytes }) => text === type || bytes === type);
  if (kind === undefined) throw new UnsupportedDdlError(`The size that CONVERT TO CHARACTER SET gives to ${name} is not known.`);
  return kind.capacity === undefined ? (length ?? 0) : Math.floor(kind.capacity / maxBytesOf(charset));
}

/** Returns the most bytes that a value of a text or binary column can have, or undefined for a column of another type. */
export function capacityOf({ type, length = 0, charset = 'binary' }: Column): number | undefined {
  const kind = STRINGS.find(({ text, bytes }) => text === type || bytes === type);
  return kind && (kind.capacity ?? length * maxBytesOf(charset));
}

function hasSameBytes(label: string, from: string, to: string): boolean {
  if (from === to || [from, to].every((charset) => /^(utf8|binary)/.test(charset))) return true;
  return Buffer.byteLength(label) === label.length && extendsAscii(from) && extendsAscii(to);
}

function extendsAscii(charset: string): boolean {
  return !/^(ucs2|utf16|utf32|swe7)/.test(charset);
}

function stringType(written: ResolvedType, charset: string, dialect: Dialect): ResolvedType {
  const { type, length } = written;
  let kind = STRINGS.find(({ text, bytes }) => text === type || bytes === type);
  if (kind === undefined) return written;
  const size = (length ?? 0) * maxBytesOf(charset);
  // Unless the mode is strict, a VARCHAR that is too long becomes a TEXT.
  const isTooLong = kind.text === 'varchar' && size > (dialect.isMariadb ? 65_532 : 65_535);
  if (isTooLong || (kind.text === 'text' && size > 0))
    kind = STRINGS.find(({ capacity = 0 }) => capacity >= Math.min(size, 2 ** 32 - 1)) ?? kind;
  const resolved = charset === 'binary' ? kind.bytes : kind.text;
  return {
    type: resolved,
    declaredType: written.declaredType,
    ...(kind.capacity === undefined && length !== undefined && { length }),
    ...(charset !== 'binary' && { charset }),
  };
}

function labelOf({ kind, text }: Token, charset: string): string {
  const label = kind === 'string' ? text : decodeLabel(kind, text, charset);
  return charset === 'binary' ? label : label.replace(/ +$/, '');
}

/** Decodes an ENUM or SET label that is written as a hex or bit literal, which stands for bytes in the column's character set. */
function decodeLabel(kind: Token['kind'], digits: string, charset: string): string {
  const hex = kind === 'bits' ? BigInt(`0b0${digits}`).toString(16) : digits;
  const bytes = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  const label = bytes.toString('utf8');
  const isAscii = bytes.every((byte) => byte < 0x80) && extendsAscii(charset);
  const isUtf8 = /^(utf8|binary)/.test(charset) && Buffer.from(label).equals(bytes);
  if ((kind === 'hex' || kind === 'bits') && (isAscii || isUtf8)) return label;
  throw new UnsupportedDdlError(`A label of an ENUM or SET is given as bytes that cannot be read as ${charset}.`);
}

/** Returns the type that a name usually means. A length, a character set or `sql_mode` can still change it. */
export function typeNamed(name: string): DataType | undefined {
  return TYPES.get(name);
}

/** Whether the type is a text or binary string. Only those can be indexed by a prefix. */
export function isString(type: DataType): boolean {
  return STRINGS.some(({ text, bytes }) => text === type || bytes === type);
}
