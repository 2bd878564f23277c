/** The implicit conversions that the checker adds. Literals are converted right away, at planning time. */

import { fromBase64 } from '../../base/base64.ts';
import { Decimal } from '../../values/decimal.ts';
import { fitted, isInteger } from '../../values/scalars.ts';
import { int64Of } from '../../values/types.ts';
import { type Place, RowError, SqlError } from '../errors.ts';
import {
  arrayOf,
  ISO_TIMESTAMP,
  isGuessedJson,
  isReal,
  isSameType,
  mapOf,
  NULL,
  type SqlType,
  type StructType,
  structOf,
  typeText,
} from '../types.ts';
import { type Cast, castOf, fieldTypes, parseBoolean, trimmed } from './casts.ts';
import type { Checked, CheckedLiteral, CheckedOperation } from './checked.ts';
import { isOrderable } from './compare.ts';
import { fromInteger } from './decimals.ts';
import { literalOf, numberLiteral, stringOf, valueOfLiteral } from './literals.ts';
import { widened } from './standard/reals.ts';
import { quoted } from './text.ts';
import { withWholeQuotients } from './whole-quotients.ts';
import { asDecimal, commonType, isNumeric, isTemporal, scalarWidens } from './widening.ts';

/**
 * Which implicit conversions are allowed in addition to widening. Under all rules, a NUMERIC converts to any number, and JSON to the
 * type that it holds. Such a conversion fails at run time on a value that does not fit.
 *
 *   argument     a string to a time, and a literal string to an interval or to JSON
 *   list         any literal to a string, and a literal string to a number, a boolean or a time
 *   assignment   all of those, any number to a DECIMAL, and base64 to BYTES.
 */
export type CoercionRules = 'widening' | 'argument' | 'list' | 'assignment';

/**
 * Converts an expression to a type implicitly. Returns undefined if the rules do not allow that.
 * @throws SqlError if a literal that must be a time is not one.
 */
export function converted(checked: Checked, type: SqlType, rules: CoercionRules, place: Place): Checked | undefined {
  if (isSameType(checked.type, type)) return forced(checked, type, place);
  if (isNull(checked)) return literalOf(null, type);
  if (checked.kind === 'literal') return convertLiteral(checked, type, rules, place);
  const isConstructor = checked.kind === 'array' || checked.kind === 'map' || checked.kind === 'struct';
  if (isConstructor) return convertConstructor(checked, type, rules, place);
  return converts(checked.type, type, rules) ? forced(withWholeQuotients(checked, type), type, place) : undefined;
}

/**
 * Whether the expression is a NULL literal, which may be retyped even if it already got a type from its neighbours. CAST(NULL AS type) is
 * not a literal, and keeps its type.
 */
export function isNull(checked: Checked): boolean {
  return checked.type.kind === 'NULL' || (checked.kind === 'literal' && checked.value === null);
}

/**
 * Converts an expression to a type, without checking the rules for implicit conversions. The caller must know that a cast exists. A literal
 * is converted at once.
 * @throws SqlError if a literal does not convert.
 */
export function forced(checked: Checked, type: SqlType, place: Place): Checked {
  if (isSameType(checked.type, type)) return isReal(type) ? checked : widened(checked);
  if (checked.kind !== 'literal' || (checked.value !== null && !isOrderable(type))) return { kind: 'coerce', type, args: [checked] };
  // Parse a string literal as an ISO time, which also accepts a space in place of the `T`.
  const from = checked.type.kind === 'STRING' && type.kind === 'TIMESTAMP' ? ISO_TIMESTAMP : checked.type;
  try {
    return literalOf((castOf(from, type) as Cast)(valueOfLiteral(checked)), type);
  } catch (error) {
    throw error instanceof RowError ? new SqlError(error.message, place) : error;
  }
}

function converts(from: SqlType, to: SqlType, rules: CoercionRules): boolean {
  if (from.kind === 'ARRAY' && to.kind === 'ARRAY') return converts(from.element, to.element, rules);
  if (from.kind === 'MAP' && to.kind === 'MAP') return converts(from.key, to.key, rules) && converts(from.value, to.value, rules);
  if (from.kind === 'STRUCT' && to.kind === 'STRUCT') {
    const wanted = fieldTypes(to);
    return from.fields.every(({ name, type }) => converts(type, wanted.get(name) ?? type, rules));
  }
  if (from.kind === 'JSON' || (from.kind === 'NUMERIC' && isNumeric(to))) return castOf(from, to) !== undefined;
  if (isGuessedJson(to) || (from.kind === 'DOUBLE' && to.kind === 'NUMERIC')) return rules === 'widening' || rules === 'assignment';
  if (from.kind === 'STRING' && isTemporal(to)) return from.holds !== undefined || rules === 'argument' || rules === 'assignment';
  return scalarWidens(from, to) || (rules === 'assignment' && isNumeric(from) && to.kind === 'DECIMAL');
}

function convertLiteral(literal: CheckedLiteral, type: SqlType, rules: CoercionRules, place: Place): Checked | undefined {
  if (type.kind === 'DECIMAL' && asDecimal(literal.type) !== undefined) return convertExactly(literal, type);
  if (converts(literal.type, type, rules)) return forced(literal, type, place);
  if (rules !== 'widening' && literal.type.kind === 'STRING' && (type.kind === 'INTERVAL' || type.kind === 'JSON'))
    return forced(literal, type, place);
  if (rules !== 'list' && rules !== 'assignment') return undefined;
  if (type.kind === 'STRING') return castOf(literal.type, type) && forced(literal, type, place);
  const text = stringOf(literal);
  if (text === undefined) return undefined;
  if (isTemporal(type)) return forced(literal, type, place);
  const value = type.kind === 'BOOLEAN' ? parseBoolean(trimmed(text)) : type.kind === 'BYTES' ? bytesOf(text, rules) : undefined;
  if (value !== undefined) return literalOf(value, type);
  const number = numberLiteral(text);
  return number && (convertExactly(number, type) ?? converted(number, type, 'widening', place));
}

function bytesOf(text: string, rules: CoercionRules): Uint8Array | undefined {
  return rules === 'assignment' ? fromBase64(text) : undefined;
}

/**
 * Converts an INTEGER, BIGINT or DECIMAL literal to another of those types. Returns undefined if it would lose a digit, and for all other
 * nodes.
 */
export function convertExactly(checked: Checked, type: SqlType): Checked | undefined {
  if (checked.kind !== 'literal' || checked.value === null || !asDecimal(checked.type) || !asDecimal(type)) return undefined;
  const given = valueOfLiteral(checked);
  const decimal = given instanceof Decimal ? given : fromInteger(given as number | bigint);
  if (type.kind === 'DECIMAL') {
    const value = fitted(decimal, { ...type, kind: 'decimal' });
    return value && literalOf(value, type);
  }
  const whole = decimal.withScale(0)?.unscaled;
  return isInteger(whole, type.kind === 'INTEGER' ? 32 : 64) ? literalOf(int64Of(whole as bigint), type) : undefined;
}

/** Converts an ARRAY, MAP or STRUCT constructor item by item, so that the rules for literals apply to the literals in it. */
function convertConstructor(node: CheckedOperation, type: SqlType, rules: CoercionRules, place: Place): Checked | undefined {
  const convert = (part: Checked, to: SqlType) => converted(part, to, rules, place);
  let args: (Checked | undefined)[] = [undefined];
  if (node.kind === 'array' && type.kind === 'ARRAY') args = node.args.map((item) => convert(item, type.element));
  if (node.kind === 'map' && type.kind === 'MAP') args = node.args.map((part, at) => convert(part, at % 2 === 0 ? type.key : type.value));
  if (node.type.kind === 'STRUCT' && type.kind === 'STRUCT') {
    const given = fieldsOf(node);
    args = type.fields.map((field) => convert(given.get(field.name) ?? literalOf(null, NULL), field.type));
  }
  return args.every((arg) => arg !== undefined) ? { kind: node.kind, type, args } : undefined;
}

function fieldsOf({ type, args }: CheckedOperation): Map<string, Checked> {
  return new Map((type as StructType).fields.map(({ name }, at) => [name, args[at] as Checked]));
}

/**
 * Converts the items of IN, ARRAY or MAP to one type. The first item that is not NULL decides the kind of type, which is NULL if all items
 * are.
 * @throws SqlError at the location of an item that does not fit.
 */
export function unifiedList(items: readonly Checked[], places: readonly Place[]): { type: SqlType; items: Checked[] } {
  let type = NULL;
  const refuse = (item: Checked, at: number): never => {
    const text = stringOf(item);
    const given = text === undefined ? `This is ${typeText(item.type)}, which` : quoted(text);
    throw new SqlError(`${given} does not convert to ${typeText(type)}, the type of the values that it goes with.`, places[at]);
  };
  for (const [at, item] of items.entries()) type = widenListType(type, item) ?? refuse(item, at);
  return { type, items: items.map((item, at) => converted(item, type, 'list', places[at] as Place) ?? refuse(item, at)) };
}

/** Widens the type of a list so that it also holds `item`. Whether a literal really converts to that type is checked later. */
function widenListType(type: SqlType | undefined, item: Checked): SqlType | undefined {
  if (type === undefined || (isSameType(type, item.type) && !isReal(type))) return type;
  if (item.kind === 'literal' && type.kind !== 'NULL') {
    const text = stringOf(item);
    return commonType(type, (text === undefined ? item : (numberLiteral(text) ?? item)).type) ?? type;
  }
  if (item.kind === 'array' && type.kind === 'ARRAY') {
    const element = item.args.reduce(widenListType, type.element);
    return element && arrayOf(element);
  }
  if (item.kind === 'map' && type.kind === 'MAP') {
    const key = item.args.filter((_, at) => at % 2 === 0).reduce(widenListType, type.key);
    const value = item.args.filter((_, at) => at % 2 === 1).reduce(widenListType, type.value);
    return key && value && mapOf(key, value);
  }
  return item.kind === 'struct' && type.kind === 'STRUCT' ? widenStructType(type, item) : commonType(type, item.type);
}

function widenStructType(struct: StructType, item: CheckedOperation): SqlType | undefined {
  const fields = fieldTypes(struct);
  for (const [name, value] of fieldsOf(item)) {
    const type = widenListType(fields.get(name) ?? NULL, value);
    if (type === undefined) return undefined;
    fields.set(name, type);
  }
  return structOf(Array.from(fields, ([name, type]) => ({ name, type })));
}
