/** Decides whether a value stays the same in its column, and otherwise which type holds both it and the column's other values. */
import type { Schema } from 'flotilla/connect';
import type { WiderType } from '../copies.ts';
import type { Column } from '../dialect.ts';
import { parseTimestamp } from '../time.ts';
import { bitLengthOf, bitsOf } from './debezium.ts';
import type { Cell } from './rows.ts';
import { columnTypeOf, digitsOf } from './values.ts';

/** The numbers that a column holds exactly. */
export type NumberRange =
  | { readonly kind: 'integer'; readonly bits: number; readonly isSigned: boolean }
  | { readonly kind: 'decimal'; readonly digits: number; readonly scale: number }
  | { readonly kind: 'float'; readonly isSingle: boolean };

/** Returns the type that the column needs for a value that is not null, or undefined if the value fits. */
type ValueCheck = (cell: Cell) => WiderType | undefined;

const INTEGER_BITS = new Map(Object.entries({ tinyint: 8, smallint: 16, mediumint: 24, int: 32, integer: 32, bigint: 64 }));
const GIVEN_BITS = new Map(Object.entries({ int2: 16, int4: 32, int8: 64 }));
const DECIMAL = /^(?:numeric|decimal)(?:\((\d+),(\d+)\))?(?: unsigned)?$/i;
const PLAIN_INTEGER = /^-?(?:0|[1-9]\d*)$/;
const PLAIN_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/;
/** The scale for a float in a decimal column. It is MySQL's limit. */
const FLOAT_SCALE = 30;
const TEXT: WiderType = { type: 'text' };
/** By a column's type, the test for texts that it reads as the same value. */
const READS: Readonly<Record<string, (text: string) => boolean>> = {
  bool: (text) => text === 'true' || text === 'false',
  date: (text) => /^\d{4}-\d\d-\d\d$/.test(text),
  time: (text) => /^\d\d:\d\d(?::\d\d(?:\.\d+)?)?$/.test(text),
  timestamp: (text) => parseTimestamp(text) !== undefined,
  timestamptz: (text) => parseTimestamp(text) !== undefined,
  uuid: (text) => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(text),
  json: isJson,
  jsonb: isJson,
};
/** By a field's type, the columns of {@link READS} that hold its values. The field's type is missing if the sink cannot tell. */
const HOLDERS: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(['int2', 'int4', 'int8', 'numeric', 'float4', 'float8', 'jsonb'].map((type) => [type, ['json', 'jsonb']])),
  bool: ['bool', 'json', 'jsonb'],
  date: ['date', 'timestamp', 'timestamptz'],
  time: ['time'],
  timestamp: ['timestamp', 'timestamptz'],
  timestamptz: ['timestamp', 'timestamptz'],
  uuid: ['uuid'],
};

/** The last check of each column. Most values need none, which the schema alone shows. */
const checks = new WeakMap<Column, { readonly schema: Schema; readonly check: ValueCheck | undefined }>();

/**
 * Returns the type that a column needs for this value, or undefined if it is to stay as it is. Only a value with a schema counts, because
 * one bad record without a schema must not change a table.
 *
 * `isOwn` says that the sink has created the table. In another table, somebody has chosen each type, so only a column of integers or
 * decimals grows, and only for such a number.
 */
export function widerTypeOf(cell: Cell, column: Column, isOwn: boolean): WiderType | undefined {
  const { schema, value } = cell;
  if (schema === undefined || value === null || column.isGenerated) return undefined;
  let known = checks.get(column);
  if (known?.schema !== schema) {
    known = { schema, check: checkOf(cell, column, isOwn) };
    checks.set(column, known);
  }
  return known.check?.(cell);
}

function checkOf(cell: Cell, column: Column, isOwn: boolean): ValueCheck | undefined {
  const { type: given, isArray } = columnTypeOf(cell, cell.isKey);
  if (isArray || column.isArray) return undefined;
  const range = rangeOf(column);
  const isExact = GIVEN_BITS.has(given) || given === 'numeric';
  if (!isOwn) return isExact && range !== undefined && range.kind !== 'float' ? numberCheck(given, range) : undefined;
  if (column.type === 'bytea') return undefined;
  if (given === 'bytea') return () => ({ type: 'bytea' });
  if (given === 'bit' || given === 'varbit') return bitsCheck(cell, column, range);
  if (given === 'text') return textCheck(column, range);
  if (range !== undefined && (isExact || given.startsWith('float'))) return numberCheck(given, range);
  if (given === 'bool' && column.declared === 'tinyint(1)') return undefined;
  if (column.type === 'date' && (given === 'timestamp' || given === 'timestamptz')) return () => ({ type: given });
  const isOtherKind = range !== undefined || Object.hasOwn(READS, column.type);
  return isOtherKind && HOLDERS[given]?.includes(column.type) === false ? () => TEXT : undefined;
}

function numberCheck(given: string, range: NumberRange): ValueCheck | undefined {
  const bits = GIVEN_BITS.get(given);
  if (range.kind === 'integer' && range.isSigned && bits !== undefined && bits <= range.bits) return undefined;
  if (range.kind === 'decimal' && range.digits === Number.POSITIVE_INFINITY) return undefined;
  if (range.kind === 'float' && (given === 'float4' || (given === 'float8' && !range.isSingle))) return undefined;
  return (cell) => {
    const digits = digitsOf(cell);
    if (digits === undefined || holds(range, digits)) return undefined;
    const isNarrow = range.kind === 'integer' ? range.bits < 64 : range.kind === 'float';
    if (isNarrow && given.startsWith('float')) return { type: 'float8' };
    if (isNarrow && range.kind === 'integer' && bits !== undefined) return { type: bits <= 32 && range.bits < 32 ? 'int4' : 'int8' };
    if (given.startsWith('float') || range.kind === 'float') return { type: 'numeric', scale: FLOAT_SCALE };
    const declared = Number(cell.schema?.parameters?.['scale']) || 0;
    return { type: 'numeric', scale: Math.max(declared, shapeOf(digits)?.scale ?? 0, range.kind === 'decimal' ? range.scale : 0) };
  };
}

function textCheck({ type, declared }: Column, range: NumberRange | undefined): ValueCheck | undefined {
  const form = range?.kind === 'integer' ? PLAIN_INTEGER : PLAIN_NUMBER;
  const isNumber = range && ((text: string) => form.test(text) && holds(range, text));
  const reads = isNumber ?? READS[type];
  if (reads !== undefined) return ({ value }) => (typeof value === 'string' && !reads(value) ? TEXT : undefined);
  // In MySQL, a column that once was a part of the key has a limited length.
  if (declared !== 'varchar(255)') return undefined;
  return ({ value, isKey }) => (!isKey && typeof value === 'string' && value.length > 255 ? TEXT : undefined);
}

function bitsCheck({ schema }: Cell, column: Column, range: NumberRange | undefined): ValueCheck | undefined {
  if (column.type === 'bit') return column.declared === `bit(${bitLengthOf(schema)})` ? undefined : () => ({ type: 'varbit' });
  return range && ((cell) => (holds(range, String(bitsOf(cell) ?? 0)) ? undefined : { type: 'numeric' }));
}

export function rangeOf({ type, declared }: Column): NumberRange | undefined {
  if (type === 'float4' || type === 'float8') return { kind: 'float', isSingle: type === 'float4' || declared.startsWith('float') };
  const decimal = DECIMAL.exec(declared);
  if (decimal !== null) {
    const [, digits = Number.POSITIVE_INFINITY, scale = Number.POSITIVE_INFINITY] = decimal;
    return { kind: 'decimal', digits: Number(digits), scale: Number(scale) };
  }
  const [, word = '', length] = /^(\w+)(?:\((\d+)\))?(?: unsigned)?$/.exec(declared) ?? [];
  // MySQL's BIT holds numbers, and PostgreSQL's does not.
  if (word === 'bit' && type !== 'bit') return { kind: 'integer', bits: Number(length), isSigned: false };
  const bits = INTEGER_BITS.get(word);
  return bits === undefined ? undefined : { kind: 'integer', bits, isSigned: !declared.endsWith('unsigned') };
}

function holds(range: NumberRange, digits: string): boolean {
  const shape = shapeOf(digits);
  if (shape === undefined) return range.kind !== 'integer';
  if (range.kind === 'float') {
    const stored = shapeOf(String(range.isSingle ? Math.fround(Number(digits)) : Number(digits)));
    return stored?.significant === shape.significant && stored.whole === shape.whole;
  }
  if (range.kind === 'decimal') return shape.scale <= range.scale && !(shape.whole > range.digits - range.scale);
  if (shape.scale > 0 || shape.whole > 20) return false;
  const value = BigInt(`${digits.startsWith('-') ? '-' : ''}${shape.significant.padEnd(Math.max(1, shape.whole), '0')}`);
  return value === (range.isSigned ? BigInt.asIntN : BigInt.asUintN)(range.bits, value);
}

/** Returns a number's significant digits, and how many digits it needs before and after the point. Undefined unless it is finite. */
export function shapeOf(digits: string): { readonly significant: string; readonly whole: number; readonly scale: number } | undefined {
  const [, before, after = '', exponent = 0] = /^-?(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(digits) ?? [];
  if (before === undefined) return undefined;
  const all = before + after;
  const first = all.search(/[1-9]/);
  if (first < 0) return { significant: '', whole: 0, scale: 0 };
  let end = all.length;
  while (all[end - 1] === '0') end--;
  const point = before.length + Number(exponent);
  return { significant: all.slice(first, end), whole: point - first, scale: Math.max(0, end - point) };
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
