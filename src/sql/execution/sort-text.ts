/**
 * Encodes the values of ORDER BY as ASCII text that sorts in the same order. State stores contain this text, so the encoding must never
 * change.
 *
 * A null is `!` or `~`. Any other value is `=`, then hex digits, and then `.`. In descending order, each digit d becomes 15 - d, and the
 * `.` becomes `z`.
 */

import { type JsonNode, JsonNumber } from '../../base/json/tree.ts';
import type { Decimal } from '../../values/decimal.ts';
import type { PlannedOrdering } from '../binding/ordering.ts';
import { rulesOf } from '../collations/rules.ts';
import { rankOfUnit } from '../expressions/code-points.ts';
import { intervalLength } from '../expressions/intervals.ts';
import { nanosecondsIn, parseIsoTime } from '../expressions/iso-times.ts';
import { keyOrderOf, numberIn, parseJsonTree, sortedMembers, type TextOrder } from '../expressions/json-values.ts';
import { decimalOfNumeric } from '../expressions/numerics.ts';
import { type Interval, isCollated, type Numeric, type Row, type SqlType, type Value } from '../types.ts';

const DIGITS = '0123456789abcdef';
const float = new DataView(new ArrayBuffer(8));

export function sortTextOf(orderBy: readonly PlannedOrdering[]): (values: Row) => string {
  const writers = orderBy.map(({ expression, isDescending, areNullsFirst }) => {
    const digitsOf = digitWriterOf(expression.type);
    return (value: Value) => {
      if (value === null) return areNullsFirst ? '!' : '~';
      const digits = digitsOf(value as never);
      return isDescending ? `=${invertDigits(digits)}z` : `=${digits}.`;
    };
  });
  return (values) => writers.map((write, at) => write(values[at] as Value)).join('');
}

function digitWriterOf(type: SqlType): (value: never) => string {
  const ofText = (text: string) => textDigits(text, isCollated(type) ? rankOfUnit : undefined);
  const { sortKey } = rulesOf(type);
  if (sortKey !== undefined) return (text: string) => textDigits(sortKey(text));
  switch (type.kind) {
    case 'STRING':
      return type.holds === undefined ? ofText : timeDigits;
    case 'NUMERIC':
      return numericDigits;
    case 'INTERVAL':
      return (interval: Interval) => numericDigits(intervalLength(interval));
    case 'JSON':
      return (json: string) => (json === '[]' ? '' : jsonDigits(parseJsonTree(json), keyOrderOf(type), ofText));
    case 'BYTES':
      return (bytes: Uint8Array) => bytes.toHex();
    case 'DECIMAL':
      return ({ unscaled }: Decimal) => (unscaled + 10n ** BigInt(type.precision)).toString(16).padStart(type.precision + 1, '0');
    case 'DOUBLE':
      return (value: number) => {
        float.setFloat64(0, value);
        const bits = Number.isNaN(value) ? 0x7ff8n << 48n : float.getBigInt64(0);
        return wholeDigits(bits < 0n ? bits ^ (2n ** 63n - 1n) : bits);
      };
    default:
      return wholeDigits;
  }
}

function wholeDigits(value: number | bigint | boolean): string {
  return (BigInt(value) + 2n ** 63n).toString(16).padStart(16, '0');
}

function invertDigits(digits: string): string {
  return Array.from(digits, (digit) => DIGITS[15 - DIGITS.indexOf(digit)]).join('');
}

function textDigits(text: string, rankOf = (unit: number) => unit): string {
  return Array.from({ length: text.length }, (_, at) => rankOf(text.charCodeAt(at)).toString(16).padStart(4, '0')).join('');
}

/** Encodes a string that holds a time, so that it sorts in the order of `compareIsoTimes`. */
function timeDigits(text: string): string {
  const time = parseIsoTime(text);
  if (time === undefined) return `${text < '0' ? 0 : 2}${textDigits(text)}`;
  return `1${wholeDigits(time)}${nanosecondsIn(text).toString(16).padStart(5, '0')}`;
}

/** Encodes a number as its sign, its exponent, each significant digit plus one, and a terminating 0. */
function numericDigits(value: Numeric): string {
  const { unscaled, scale } = decimalOfNumeric(value);
  if (unscaled === 0n) return '1';
  const digits = String(unscaled < 0n ? -unscaled : unscaled);
  const raised = Array.from(digits.replace(/0+$/, ''), (digit) => DIGITS[Number(digit) + 1]).join('');
  const size = `${(0x8000 + digits.length - scale).toString(16)}${raised}0`;
  return unscaled < 0n ? `0${invertDigits(size)}` : `2${size}`;
}

/** Encodes a JSON value as its kind and then its content. No encoding is a prefix of another, so items can be concatenated. */
function jsonDigits(node: JsonNode, keyOrder: TextOrder, ofText: (text: string) => string): string {
  if (node === null) return '0';
  if (typeof node === 'string') return `1${ofText(node).replace(/.{4}/g, '1$&')}0`;
  if (node instanceof JsonNumber) return `2${numericDigits(numberIn(node))}`;
  if (typeof node === 'boolean') return `3${Number(node)}`;
  if (!Array.isArray(node)) return `5${jsonDigits(sortedMembers(node, keyOrder), keyOrder, ofText)}`;
  return `4${wholeDigits(node.length)}${node.map((item) => jsonDigits(item, keyOrder, ofText)).join('')}`;
}
